package predecessor

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// maxChain is the maximum length of status.wait.predecessor.chain.
const maxChain = 32

// Entry is an entry of spec.releaseAfter, and what was read for it.
type Entry struct {
	v1alpha1.Predecessor
	Status
}

// Status is all that matters about a predecessor. It omits the steps of a release, because hundreds of Rollouts
// may wait for it and would each have to be updated.
type Status struct {
	// State is empty if the predecessor is healthy and runs its latest version.
	State v1alpha1.PredecessorState
	// Cause is the reason of Ready if State is Waiting, the error if it is Unreachable, or the names in a Cycle.
	Cause string
	// Chain has its UID, then the UID of the one that it waits for, and so on.
	Chain  []types.UID
	Pushes []v1alpha1.Push
	// Released is the version hash of a Rollout's latest release, unless that was stopped.
	Released string
}

// StatusOf returns the Status of a Rollout or CassandraRollout.
func StatusOf(obj metav1.Object) Status {
	s := Status{Chain: []types.UID{obj.GetUID()}}
	switch o := obj.(type) {
	case *v1alpha1.Rollout:
		s.Pushes = o.Status.Pushes
		s.State, s.Cause = stateOf(o.Status.Conditions)
		if o.Status.Release.Cause == "" {
			s.Released = cmp.Or(o.Status.Record.VersionHash, o.Status.Record.Core)
		}
		if p := o.Status.Wait.Predecessor; p != nil {
			s.Chain = append(s.Chain, p.Chain[:min(len(p.Chain), maxChain-1)]...)
		}
	case *v1alpha1.CassandraRollout:
		s.Pushes = o.Status.Pushes
		s.State, s.Cause = stateOf(o.Status.Conditions)
	}
	return s
}

func stateOf(list []metav1.Condition) (state v1alpha1.PredecessorState, cause string) {
	released := conditions.Find(list, v1alpha1.ConditionReleased)
	switch {
	case conditions.Find(list, v1alpha1.ConditionDegraded).Status == metav1.ConditionTrue:
		return v1alpha1.PredecessorDegraded, ""
	case released.Status == metav1.ConditionTrue:
		return "", ""
	}
	switch released.Reason {
	case v1alpha1.ReasonRolledBack, v1alpha1.ReasonKnownBad:
		return v1alpha1.PredecessorRolledBack, ""
	case v1alpha1.ReasonReleasing, v1alpha1.ReasonWaitingForEvidence, v1alpha1.ReasonPromoting:
		return v1alpha1.PredecessorReleasing, ""
	default:
		return v1alpha1.PredecessorWaiting, released.Reason
	}
}
