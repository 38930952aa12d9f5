package decide

import (
	"cmp"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// stableProofTime is how long a new step has to prove again that the stable version fails.
const stableProofTime = 5 * time.Minute

// A failure of the stable version outlasts the releases that do not end it. status.release.stableFailing has the
// proof that the new version does better, which lets that take a shortcut. status.release.watch.degraded has what was
// known before the release. If the release is not promoted, the watch goes on from either.

// followStableFailing records that only the stable version fails, for as long as it does. A failure that Weir ends by
// restarting the stable pods is left to reportStableFailure.
func (d *draft) followStableFailing() {
	r := &d.st.Release

	switch {
	case !d.stage.GoesUp():
	case d.hasStableRecovered():
		d.forgetStableFailure()
	case d.in.IsPruned: // The warning would repeat in each reconcile.
	case r.StableFailing == "" && r.StableFailure == "" && blamesStable(d.stepVerdict()):
		d.edit().Release.StableFailing = d.stableFinding()
		d.event(EventWarning, v1alpha1.ReasonStableFailing, "Observe", sentences(d.stableFailingText(), d.stableFailingOutcome()))
	}
}

// stableFailingOutcome says what a failure of only the stable version means for the release.
func (o *observation) stableFailingOutcome() string {
	if o.in.Rollout.Spec.Analysis.Reports() {
		return "The analysis only reports, so the release keeps its steps. If it is the fix, " + words.Command("promote", o.reference()) + " skips them"
	}

	return "Below 100%, the release now waits only for its approvals and smoke tests"
}

// stableFailure describes how the stable version is known to fail, or is empty.
func (o *observation) stableFailure() string {
	return cmp.Or(o.st.Release.StableFailing, o.st.Release.Watch.Degraded)
}

func (d *draft) forgetStableFailure() {
	if d.stableFailure() == "" {
		return
	}

	r := &d.edit().Release
	r.StableFailing = ""
	r.Watch.Degraded = ""
}

// endStableFailure records a promotion, whose history entry exists. If the new version fails too, the service stays degraded.
func (d *draft) endStableFailure() {
	st, failure := d.edit(), d.stableFailure()
	st.History[0].ReplacedFailing = failure != ""

	d.forgetStableFailure()
	if d.failsToo() {
		st.Release.Watch.Degraded = failure
	}
}

// failsToo reports whether the new version fails many requests. The analysis ends before the adoption, so the condition
// then keeps the answer.
func (o *observation) failsToo() bool {
	if o.old.Release.Stage == v1alpha1.StageAdopting {
		return conditionOf(o.old, v1alpha1.ConditionDegraded).Reason == v1alpha1.ReasonWorseThanBefore
	}

	return isFailing(o.verdict)
}

func isFailing(v *gate.Verdict) bool { return v != nil && v.IsFailing }

// resumeWatch has the watch follow a failure of the stable version, once no release runs any more.
func (d *draft) resumeWatch() {
	failure := d.stableFailure()
	if failure == "" || d.stage.UnderWay() || d.st.Release.Watch.StartTime != nil {
		return
	}

	r := &d.edit().Release
	r.StableFailing = ""
	r.Watch = v1alpha1.WatchStatus{StartTime: micro(d.in.Now), Degraded: failure}
}

// hasStableRecovered reports whether the analysis has had time and data to show that stable fails, and does not.
func (o *observation) hasStableRecovered() bool {
	v := o.verdict

	switch {
	case o.in.Rollout.Spec.Analysis == nil:
		return true
	case v == nil, v.StableFails != "", v.IsStableFailing:
		return false
	case v.Value != v1alpha1.VerdictPass && v.Value != v1alpha1.VerdictNoFailure:
		return false
	case AllowedWeight(o.st) == v1alpha1.FullWeight:
		return false // A version without traffic shows nothing.
	default:
		return o.stepVerdict() != nil && v.WindowEnd.Sub(v.StepStart) >= stableProofTime
	}
}

// isServedByCanary reports whether the new version has taken all traffic from the stable one, and does not fail it.
func (o *observation) isServedByCanary() bool {
	switch {
	case o.failsToo():
		return false
	case o.stage == v1alpha1.StageAdopting:
		return true
	case !o.stage.GoesUp(), o.available == 0:
		return false
	case o.routed:
		return o.in.Route != nil && o.in.Route.Weight == v1alpha1.FullWeight
	case o.switched:
		return AllowedWeight(o.st) == v1alpha1.FullWeight && o.isSwitched()
	default:
		return o.stateful && o.available >= o.in.Target.Replicas
	}
}

// hasUnendedFailure reports whether a release has yet to end a failure of the stable version.
func (o *observation) hasUnendedFailure() bool {
	return o.stage.UnderWay() && o.stableFailure() != "" && !o.isServedByCanary()
}

// failingCondition returns the reason and the message of Degraded for such a failure.
func (o *observation) failingCondition() (reason, message string) {
	if o.st.Release.StableFailing != "" && o.stage.GoesUp() {
		return v1alpha1.ReasonStableFailing, o.stableFailingText()
	}

	return v1alpha1.ReasonWorseThanBefore, "The service is still degraded: " + strings.TrimSuffix(o.stableFailure(), ".")
}

// stableFinding compares the versions in the metric in which only stable fails.
func (o *observation) stableFinding() string {
	v := o.verdict
	return words.Clip(cmp.Or(words.Comparison(v.Metric(v.StableFails), o.st.Release.Images), v.StableFails), maxFinding)
}

func (o *observation) stableFailingText() string {
	return "The stable version fails, and the new one does not (" + o.st.Release.StableFailing + ")"
}

// reportStableFailure warns, once per release, that the stable pods fail while restarted ones do not. That proves
// that they need the restart. If its release cannot take a shortcut to all traffic, Weir replaces them itself, unless
// the analysis only reports.
func (d *draft) reportStableFailure() {
	r := &d.st.Release

	switch {
	case !d.stage.GoesUp(), r.RestartAt == nil, r.StableFailure != "", !blamesStable(d.verdict):
		return
	case !d.st.Record.RestartDeferred: // Weir replaces the pods already.
	case !d.isRestartInSteps(), d.hasFreeWay():
		return
	}

	st := d.edit()
	st.Release.StableFailure = d.stableFinding()
	if !d.in.Rollout.Spec.Analysis.Reports() {
		st.Record.RestartDeferred = false
	}
	d.event(EventWarning, v1alpha1.ReasonStableFailing, "Restart", d.stableFailureText()+". "+d.stableFailureRemedy())
}

// hasFreeWay reports whether a shortcut would bring the release to all traffic without a person.
func (o *observation) hasFreeWay() bool {
	needsPerson := len(o.st.Release.PendingApprovals) > 0 || o.isSuspended() || o.isBanned()
	soaksBesideStable := !o.leavesStableIdle() && !o.rolls

	return !needsPerson && !soaksBesideStable && o.freeze() == nil && !o.in.Rollout.Spec.Analysis.Reports()
}

// isStableFailing reports whether pods that were found to fail have yet to be replaced.
func (d *description) isStableFailing() bool {
	return d.stage.GoesUp() && d.st.Release.StableFailure != "" && d.st.Release.RestartAt != nil
}

func (o *observation) stableFailureText() string {
	return "The stable pods fail, and the restarted ones do not (" + o.st.Release.StableFailure + ")"
}

func (o *observation) stableFailureRemedy() string {
	command := words.Command("restart", o.reference())
	if o.st.Record.RestartDeferred {
		return "To replace the stable pods without waiting for the steps, run " + command
	}
	return "Weir replaces the stable pods one at a time. To follow that and make sure that it ends, run " + command
}

// describeStableFailure adds such a failure to the report on a release.
func (d *description) describeStableFailure(r *report) {
	if d.isStableFailing() {
		r.offer(d.stableFailureText()) // The condition Degraded shows it.
		r.advise(d.stableFailureRemedy())
	} else if failure := d.st.Release.StableFailure; failure != "" && d.stage.GoesUp() {
		r.add("The stable pods were replaced, because they failed and the restarted ones did not (" + failure + ")")
	}
}
