package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// Fleet is what a Rollout's class and the Freezes allow.
type Fleet struct {
	gate.Freezes
	// Class is the Rollout's class. ClassRevision changes whenever the class may have changed the steps.
	Class         v1alpha1.ClassStatus
	ClassRevision string
	// Limit is the maxConcurrentReleases of the class. If it is not 0, a release needs a slot to begin.
	// After a decision that waits with WaitQueued, the caller tries to reserve one, and decides again.
	Limit int32
	// HasSlot and HasRevertSlot are true if a slot is reserved for an ordinary release, or for a revert.
	HasSlot, HasRevertSlot bool
	// Approvals are the approvals that the class requires.
	Approvals []v1alpha1.ClassApproval
}
