package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// WaitReason identifies what a decision waits for.
type WaitReason string

// Waits in the first group need a user or evidence, and are recorded at once. Waits in the second are
// transient, and most are recorded only after 30 seconds. In the third, the Rollout is at rest.
const (
	WaitApproval                = WaitReason(gate.WaitApproval)
	WaitHold                    = WaitReason(gate.WaitHold)
	WaitAnalysis                = WaitReason(gate.WaitAnalysis)
	WaitMissingData             = WaitReason(gate.WaitMissingData)
	WaitTimedOut                = WaitReason(gate.WaitTimedOut)
	WaitShare                   = WaitReason(gate.WaitShare)
	WaitJob                     = WaitReason(gate.WaitJob)
	WaitJobBarred               = WaitReason(gate.WaitJobBarred)
	WaitPaused       WaitReason = "Paused"
	WaitObstacle     WaitReason = "Obstacle"
	WaitStuck        WaitReason = "Stuck"
	WaitScaledToZero WaitReason = "ScaledToZero"
	WaitProblem      WaitReason = "Problem"
	WaitHoldBypassed WaitReason = "HoldBypassed"
	// WaitFrozen is for a Freeze or a closed window.
	WaitFrozen WaitReason = "Frozen"
	// WaitPredecessor is for an entry of spec.releaseAfter.
	WaitPredecessor WaitReason = "Predecessor"
	// WaitQueued is for a release that lacks nothing but a slot.
	WaitQueued WaitReason = "Queued"
	// WaitTemplate is for a release that cannot go on while a newer template waits behind it.
	WaitTemplate WaitReason = "Template"
	// WaitRejected is for routes that the data plane rejects, or has rejected with Weir's change.
	WaitRejected WaitReason = "Rejected"
	// WaitStable is for a stable revision without pods while a rolled-back revision serves.
	WaitStable WaitReason = "Stable"
	// WaitPropagation is for a load balancer. It ends by itself, at a known time.
	WaitPropagation WaitReason = "Propagation"
	// WaitWrite is for a write that keeps failing.
	WaitWrite WaitReason = "Write"

	WaitPods      WaitReason = "Pods"
	WaitExposure  WaitReason = "Exposure"
	WaitPin       WaitReason = "Pin"
	WaitEndpoints WaitReason = "Endpoints"
	WaitDrain     WaitReason = "Drain"
	WaitHandOver  WaitReason = "HandOver"
	WaitWorkload  WaitReason = "Workload"
	WaitRemoval   WaitReason = "Removal"
	WaitFirst     WaitReason = "FirstVersion"
	WaitNewerRead WaitReason = "NewerRead"
	WaitLiveRead  WaitReason = "LiveRead"

	WaitNothing  WaitReason = "Nothing"
	WaitRevert   WaitReason = "Revert"
	WaitDeletion WaitReason = "Deletion"
)

// Waiting describes what a decision waits for.
type Waiting struct {
	Reason WaitReason
	// Message is one sentence for users.
	Message string
	// Summary, Cause and Remedy are the parts of a Message that does not suit a headline.
	Summary, Cause, Remedy string
	// Gate and Pod name what the wait is about, and Until is when it ends or times out. They are optional.
	Gate, Pod string
	Until     time.Time
	// Predecessor is set with WaitPredecessor.
	Predecessor *v1alpha1.PredecessorStatus
}

// actions holds writes, and what comes after them.
type actions struct {
	effects []Effect
	waiting Waiting
}

// do adds an effect, unless it is there already for any reason.
func (a *actions) do(e Effect) {
	for _, known := range a.effects {
		if known.Why = e.Why; known == e {
			return
		}
	}
	a.effects = append(a.effects, e)
}

// await sets what the decision waits for. It returns false, for use in return statements.
func (a *actions) await(reason WaitReason, message string) bool {
	return a.awaitAs(Waiting{Reason: reason, Message: message})
}

// awaitAs is like await, for a wait with more than a message.
func (a *actions) awaitAs(w Waiting) bool {
	a.waiting = w
	return false
}

// awaitBecause is like await, for a message that ends with a cause, which may be empty.
func (a *actions) awaitBecause(reason WaitReason, what, cause string) bool {
	return a.awaitAs(Waiting{Reason: reason, Message: what + words.Because(cause), Summary: "Waiting for " + what, Cause: cause})
}

// awaitGate waits for a gate. It returns false.
func (d *decider) awaitGate(g *gate.Gate) bool {
	w := &g.Wait
	return d.awaitAs(Waiting{Reason: WaitReason(w.Reason), Message: w.Message, Summary: g.Summary(), Cause: w.Cause, Remedy: w.Remedy, Gate: g.Name, Until: w.Until})
}

// suspension returns why no release may start or continue: a problem, spec.paused or a newer template. It
// returns the zero value if there is no such reason.
func (o *observation) suspension() Waiting {
	switch {
	case len(o.in.Problems) > 0 && !o.rollsWithoutRoutes():
		return Waiting{Reason: WaitProblem, Message: o.in.Problems[0].Message}
	case o.in.Rollout.Spec.Paused:
		return Waiting{Reason: WaitPaused, Message: "spec.paused to be false", Summary: "The Rollout is paused"}
	case o.rolls && o.queued() != "":
		return Waiting{
			Reason: WaitTemplate, Message: "its template to be pushed again, because capacity.type Replace cannot go on with a newer one",
			Summary: "A newer push has stopped the release", Cause: "capacity.type Replace cannot go on with a newer template",
			Remedy: "Push " + o.name(o.st.Canary.Revision) + " again",
		}
	default:
		return Waiting{}
	}
}

func (o *observation) isSuspended() bool { return o.suspension().Reason != "" }

func (a *actions) waitsFor(reasons ...WaitReason) bool {
	return slices.Contains(reasons, a.waiting.Reason)
}
