package gate

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// MaxSlotTime is how long a release keeps the slot of its class although a fault blocks it, and how long
// it can pass the slot on to versions that supersede it.
const MaxSlotTime = 2 * time.Hour

// Freezes says what the Freezes and the windows of a class forbid at one moment.
type Freezes struct {
	// NoStart is why no release may begin, and NoGrowth why none may leave its step. They are nil if
	// that is allowed. NoGrowth implies NoStart.
	NoStart, NoGrowth *Freeze
	// Until is when time alone next ends one of them, or zero for never.
	Until time.Time
}

// Freeze describes a Freeze or a closed window to users.
type Freeze struct {
	// WaitingFor completes "waits for", as in "Freeze sale to end at 2026-11-30T08:00Z".
	WaitingFor string
	// Reason is the spec.reason of a Freeze, or a sentence about Predecessor.
	Reason string
	// Event is WaitingFor without its time, and End is that time. Both are zero if it has none.
	Event string
	End   time.Time
	// Predecessor is set if an entry of spec.releaseAfter stops the release. Remedy then says what a person can do, if anything.
	Predecessor *v1alpha1.PredecessorStatus
	Remedy      string
	// Source is set if the release waits for that MetricSource to answer. Reason is then its error, and Remedy is set.
	Source string
}

// NextExpedite returns the oldest Approval that expedites the release of Subject.Next, or nil. For the
// current release, use Command.
func (a *Approvals) NextExpedite() *v1alpha1.Approval {
	return oldest(a.all, v1alpha1.ActionExpedite, a.namesNext)
}

// NextPromote is like NextExpedite, for an Approval that promotes that release once it has begun.
func (a *Approvals) NextPromote() *v1alpha1.Approval {
	return oldest(a.all, v1alpha1.ActionPromote, a.namesNext)
}

func (a *Approvals) namesNext(item *v1alpha1.Approval) bool {
	s := &item.Spec
	return s.Approver != nil && s.Release == a.subject.Release.Number+1 && s.Revision == a.subject.Next
}

// answerExpedite answers an Expedite of the current release.
func answerExpedite(item *v1alpha1.Approval, after *v1alpha1.ReleaseStatus) (Answer, bool) {
	switch same := after.Number == item.Spec.Release; {
	case same && after.ExpeditedBy != "":
		return expedited(item), true
	case same && after.Stage.GoesUp():
		return Answer{}, false
	default:
		return Answer{Reason: v1alpha1.ReasonNotAsked, Message: "the release has no steps left"}, true
	}
}

func expedited(item *v1alpha1.Approval) Answer {
	return Answer{Counted: true, Reason: v1alpha1.ReasonCounted, Message: fmt.Sprintf("release %d does not wait for Freezes, windows or the queue", item.Spec.Release)}
}
