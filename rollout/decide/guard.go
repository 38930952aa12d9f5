package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// maxLowerings is the loss of exposure within one release that fails it.
	maxLowerings = 3
	// unwatched is how late a deadline may be noticed. Later than that this
	// controller was away, and has not seen whether the release was on its way.
	unwatched = 30 * time.Second
)

// guard reduces exposure where it must. It runs first in every pass of a release and
// waits for nothing.
func (d *decider) guard() {
	switch {
	case d.stage == v1alpha1.StageAdopting && d.handedOver:
		return // The pods are the workload's, and nobody can take them away.
	case d.stage == v1alpha1.StageRollingBack:
		if d.deleting && d.st.Release.Cause != v1alpha1.CauseDeleted {
			d.edit().Release.Cause = v1alpha1.CauseDeleted
		}
		return
	}
	d.countFailures()
	switch end := d.ending(); {
	case end.cause == "":
	case end.live && !d.in.Fresh:
		d.needLive = true
		return
	default:
		d.rollBack(end)
		return
	}
	if d.stage == v1alpha1.StageAdopting {
		return
	}
	if d.verdict != nil && d.verdict.Lone {
		d.askSecondPod()
	}
	if d.isLate() && !d.overdue() {
		d.extendDeadline()
	}
	d.lower()
}

// extendDeadline moves a deadline that has passed without fault of the version. Pods that are
// younger than the step get the rest of their own time, and no more.
func (d *decider) extendDeadline() {
	until := d.deadline
	if c := d.canary; d.in.Fresh && c != nil && d.available < d.desiredSize() {
		if own := micro(c.Stalled.Add(d.patience)); own.After(d.in.Now) && own.Before(until) {
			until = own
		}
	}
	d.edit().Release.Deadline = until
}

// ending is why a release has to be rolled back.
type ending struct {
	cause   v1alpha1.Cause
	message string
	// live says that only live reads can show it.
	live bool
	// command is the Approval that asked for it, if one did.
	command v1alpha1.CommandStatus
	// recheck is the test of the stable version that is to follow, if any.
	recheck v1alpha1.RecheckStatus
}

// ending finds why the release under way has to be rolled back, the first
// reason in the order of precedence: what people did to the Rollout and the workload, what
// they or the analysis decided, a new template, what the canary's pods show.
func (d *decider) ending() ending {
	t, st := &d.in.Target, d.st
	// A template is news only in a generation after the one that was recorded.
	// Names of revisions also rest on the sets, so in the same generation only
	// live reads count.
	known := t.Generation <= st.Workload.ObservedGeneration
	switch refused, superseded := d.refusal(), d.superseded(known); {
	case d.deleting:
		return ending{cause: v1alpha1.CauseDeleted, message: "the Rollout is being deleted"}
	case t.UID == "":
		return ending{cause: v1alpha1.CauseTargetGone, message: "the workload does not exist any more", live: true}
	case t.UID != st.Workload.UID:
		return ending{cause: v1alpha1.CauseTargetGone, message: "the workload was deleted and created again", live: true}
	case d.takenOut:
		return ending{cause: v1alpha1.CauseUserAbort, message: d.takenOutText()}
	case refused.cause != "":
		return refused // Or a revert in the same moment would hide that the version has failed.
	case t.Revision == st.Stable.Revision:
		return ending{cause: v1alpha1.CauseReverted, message: "the template was reverted to the stable version", live: known}
	case t.Revision != st.Canary.Revision && superseded.cause != "":
		return superseded
	case d.in.Provider != st.Traffic.Provider && len(d.in.Problems) == 0:
		return ending{cause: v1alpha1.CauseSuperseded, live: true,
			message: fmt.Sprintf("the traffic provider changed from %s to %s", st.Traffic.Provider, d.in.Provider)}
	case d.stage == v1alpha1.StageAdopting && d.canary == nil:
		// That was somebody else, so the version is released anew.
		return ending{cause: v1alpha1.CauseSuperseded, message: "the canary's ReplicaSet was deleted", live: true}
	case d.stage == v1alpha1.StageAdopting:
		return ending{} // It has passed all its steps: nothing else ends it any more.
	}
	if failed := d.failedJob(); failed != "" {
		return ending{cause: v1alpha1.CauseFailed, message: failed, live: true} // At zero replicas it would not count.
	}
	if c := d.crash(); c != nil {
		return ending{cause: v1alpha1.CauseFailed, message: c.text()}
	}
	if failed := d.failuresText(); failed != "" {
		return ending{cause: v1alpha1.CauseFailed, message: failed}
	}
	if lost := d.exposureLost(); lost != "" && st.Record.Lowerings >= maxLowerings-1 && d.isOwnLoss() {
		return ending{cause: v1alpha1.CauseFailed, live: true,
			message: fmt.Sprintf("the canary lost its traffic %d times, most recently because %s", maxLowerings, lost)}
	}
	if d.isLate() && d.overdue() {
		return ending{cause: v1alpha1.CauseDeadlineExceeded, live: true, message: d.overdueText()}
	}
	return ending{}
}

// refusal returns the ending for an abort, a failed analysis or a rejected gate, if there is one.
func (d *decider) refusal() ending {
	if d.stage == v1alpha1.StageAdopting {
		return ending{}
	}
	if a := d.approvals.Command(v1alpha1.ActionAbort); a != nil {
		return ending{cause: v1alpha1.CauseUserAbort, command: gate.CommandOf(a),
			message: "aborted by " + a.Spec.Approver.Username + words.Because(words.Plain(a.Spec.Reason))}
	}
	if v := d.verdict; v != nil && v.Value == v1alpha1.VerdictFail && !d.in.Rollout.Spec.Analysis.Reports() && !d.mayClear() {
		return ending{cause: v1alpha1.CauseFailed, message: "the analysis failed: " + v.Message, recheck: d.recheckOf(v)}
	}
	if a := d.approvals.Rejection(d.st.Release.StepIndex); a != nil {
		return ending{cause: v1alpha1.CauseFailed, command: gate.CommandOf(a),
			message: fmt.Sprintf("gate %s was rejected by %s%s", a.Spec.Gate, a.Spec.Approver.Username, words.Because(words.Plain(a.Spec.Reason)))}
	}
	return ending{}
}

// isLate reports whether the recorded deadline has passed and the release is not where it
// ought to be. Nothing is late as long as nobody wants pods.
func (d *decider) isLate() bool {
	deadline := d.st.Release.Deadline
	if deadline == nil || d.in.Now.Before(deadline.Time) || d.in.Target.Replicas == 0 || d.in.Rollout.Spec.Paused || d.obstacle() != "" || len(d.in.Problems) > 0 {
		return false
	}
	return !d.in.Fresh || !d.isInForce() || d.available < d.desiredSize()
}

// overdue reports whether it speaks against the version that the release is late: pods that its
// ReplicaSet was asked for are not available. Anything else that a step waits for is up to Weir or
// the cluster. It does not count either if nobody has watched the deadline, or if the missing pods
// are young, since a node was drained or the workload scaled.
func (d *decider) overdue() bool {
	c := d.canary
	switch {
	case d.in.Now.Sub(d.st.Release.Deadline.Time) > unwatched, !d.finalizer:
		return false
	case !d.in.Fresh:
		return true
	case c == nil || c.Available >= min(c.Size, d.desiredSize()):
		return false
	default:
		return c.Stalled.IsZero() || !d.in.Now.Before(c.Stalled.Add(d.patience))
	}
}

// overdueText says what the version has failed to do in time, and how to give it longer.
func (d *decider) overdueText() string {
	text := fmt.Sprintf("%s was not ready within progressDeadline %s, with %d of %s available", d.stepText(), d.patience, d.available, words.Count(d.desiredSize(), "pod"))
	if d.canary != nil {
		text += words.Because(d.canary.Stuck)
	}
	return text + "; set spec.progressDeadline if it needs longer"
}

// exposureLost says in words what the canary's traffic has lost, while it serves by the
// rules: its pods, or a Service; empty if it has lost nothing.
func (d *decider) exposureLost() string {
	if d.st.Record.Lowered {
		return ""
	}
	serves := d.in.Route.exposes()
	if !d.routed {
		serves = d.st.Release.VerifiedAt != nil && d.st.Record.DesiredWeight > 0
	}
	if d.switched && d.st.Record.DesiredWeight > 0 {
		serves = serves || slices.ContainsFunc(d.users, func(b Backend) bool { return b.Revision == both || b.Revision == d.st.Canary.Revision })
	}
	if serves && d.available == 0 && d.in.Target.Replicas > 0 {
		return "it has no available pod"
	}
	if d.in.Route.exposes() {
		for i := range d.twins {
			if !d.twins[i].Exists && !d.twins[i].Beside {
				return "its Service " + d.twins[i].Name + " is gone"
			}
		}
	}
	return ""
}

// isOwnLoss reports whether the version has lost its exposure by itself. A drained node, a
// preemption or an autoscaler takes pods from any version, and an outage that stable has,
// too, shows nothing. Services that somebody deletes again and again count: the release
// would never end.
func (d *decider) isOwnLoss() bool {
	return d.available > 0 || d.canary != nil && d.canary.Faltering && !d.isStableWorse()
}

// isStableWorse reports whether most of stable's pods do not serve.
func (d *decider) isStableWorse() bool {
	return d.stable != nil && 2*d.stable.Available < d.stable.Size
}

// exposes reports whether any rule sends the canary anything.
func (r *Route) exposes() bool {
	return r != nil && (r.Weight > 0 || r.Extras != "" || r.Stray)
}

// exceeds reports whether any rule sends the canary more than a weight and extras.
func (r *Route) exceeds(weight int32, extras string) bool {
	return r != nil && (r.Weight > weight || r.Stray || r.Extras != "" && r.Extras != extras)
}

// rollBack records that the release is over. There is no way back from it.
func (d *decider) rollBack(e ending) {
	// tried: a step has been in force. met: the record has allowed users to reach the canary.
	// A step that was interrupted has no VerifiedAt, but the routes or ExposureSeq tell of it.
	pastSteps, was := d.stage != v1alpha1.StageProgressing, &d.st.Release
	interrupted := d.st.Record.ExposureSeq > d.st.Record.ReleaseSeq || d.in.Route.exposes()
	tried := pastSteps || was.VerifiedAt != nil || was.StepIndex > 0 || interrupted || was.PodFailures.LastTime != nil
	met := pastSteps || d.st.Record.DesiredWeight > 0 || d.st.Record.DesiredExtras != ""
	st := d.enter(v1alpha1.StageRollingBack)
	st.Record.Unmet = !met
	r := &st.Release
	r.Cause, r.Message, r.Command = e.cause, words.Clip(e.message, maxMessage), cmp.Or(e.command, r.Command)
	r.VerifiedAt, r.DrainUntil, r.Deadline, r.Recheck = nil, nil, d.deadline, e.recheck
	kind := EventNormal
	// A version that was not tried is let go with its Rollout: see leave.
	if isFailure(e.cause) || e.cause == v1alpha1.CauseDeleted && tried {
		r.FailedRevision = st.Canary.Revision
	}
	if e.cause != v1alpha1.CauseSuperseded && e.cause != v1alpha1.CauseReverted && e.cause != v1alpha1.CauseDeleted {
		kind = EventWarning
	}
	st.Record.DesiredWeight, st.Record.DesiredExtras = 0, ""
	st.Record.ExposureSeq = st.Record.Seq
	d.sawTarget()
	d.lowered = true
	d.event(kind, "RollingBack", "LowerExposure", fmt.Sprintf("Release %d of revision %s is rolled back: %s", r.Number, st.Canary.Revision, r.Message))
}

// lower takes exposure away within the release.
func (d *decider) lower() {
	if lost := d.exposureLost(); lost != "" {
		// The caches of routes and sets may be of different times: the weight of
		// now beside the pods of before it.
		if !d.in.Fresh {
			d.needLive = true
			return
		}
		d.stopClock()
		d.st.Record.Lowered = true
		if d.isOwnLoss() {
			d.st.Record.Lowerings++
		}
		d.event(EventWarning, "ExposureLowered", "LowerExposure", "The canary's traffic goes to stable because "+lost)
	} else if p := d.routeProblem(); p != nil && d.in.Route.exposes() && !d.st.Record.Lowered && d.stableAvailable > 0 {
		if !d.in.Fresh {
			d.needLive = true
			return
		}
		d.stopClock()
		d.st.Record.Lowered = true
		d.event(EventWarning, "ExposureLowered", "LowerExposure", "The canary's traffic goes to stable because Weir cannot check the routes: "+p.Message)
	} else if d.in.Target.Replicas == 0 && !d.st.Record.Asleep {
		if !d.in.Fresh {
			d.needLive = true // What counts for a hold may be gone, which the caches do not know.
			return
		}
		exposed := d.exposedSeconds()
		d.stopClock()
		d.st.Record.Lowered, d.st.Record.Asleep = true, true
		d.st.Release.Deadline, d.st.Release.ExposedSeconds = nil, exposed
	}
	if d.stage == v1alpha1.StageProgressing && d.st.Record.StepsGeneration != d.in.Rollout.Generation {
		d.followSteps()
		d.followApprovals()
	}
	if weight, extras := d.allowed(); d.in.Route.exceeds(weight, extras) {
		d.do(Effect{Kind: EffectSetWeight, Weight: weight, Extras: extras, Why: "the route carries more than is allowed"})
	}
}

// routeProblem returns a problem that keeps Weir from checking the routes, or nil.
func (d *decider) routeProblem() *Problem {
	i := slices.IndexFunc(d.in.Problems, func(p Problem) bool {
		return p.Reason == v1alpha1.ReasonUnsupported && p.Field == "spec.traffic.routeRefs"
	})
	if i < 0 {
		return nil
	}
	return &d.in.Problems[i]
}

// stopClock stops the clock of the step, since the allowed exposure goes down.
func (d *decider) stopClock() {
	d.forgetClock()
	d.st.Record.ExposureSeq = d.st.Record.Seq
	d.st.Release.Deadline = nil
	if d.in.Target.Replicas > 0 {
		d.st.Release.Deadline = d.deadline
	}
	d.lowered = true
}

// followSteps finds the release's place in steps that were edited. A lower
// weight holds at once; a higher one has to be reached by the gates.
func (d *decider) followSteps() {
	n, had := d.in.Target.Replicas, d.st.Record
	index := d.plan.locate(d.st.Release.StepName, d.st.Release.StepIndex, had.DesiredWeight, n)
	s := d.plan.at(index)
	// Without routes a number of pods is a weight only beside others.
	if weight := s.exposure(n, d.shielded); weight < had.DesiredWeight && (n > 0 || d.shielded) {
		d.stopClock()
		d.st.Record.DesiredWeight = weight
		d.event(EventNormal, "StepsEdited", "LowerExposure", "The current step was edited to give the canary less traffic; this applies immediately")
	}
	// What the step says instead of its extras has to be reached by the gates, as more weight has.
	if had.DesiredExtras != "" && had.DesiredExtras != s.extras.ID() {
		d.stopClock()
		d.st.Record.DesiredExtras = ""
		d.event(EventNormal, "StepsEdited", "LowerExposure", "The matches, mirror or fault of the current step were edited. The old ones are removed now; the new ones apply after the step's gates have passed")
	}
	if index != d.st.Release.StepIndex || s.name != d.st.Release.StepName {
		st := d.edit()
		st.Release.StepIndex, st.Release.StepName = index, s.name
	}
	if d.st != d.old {
		d.st.Record.StepsGeneration = d.in.Rollout.Generation
	}
}
