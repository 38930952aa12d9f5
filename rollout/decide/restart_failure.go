package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// reportStableFailure warns, once per release, that the stable pods fail while restarted ones do not. That proves
// that they need the restart, so it no longer waits for the steps, unless the analysis only reports.
func (d *draft) reportStableFailure() {
	v, r := d.verdict, &d.st.Release
	isProven := blamesStable(v)
	isPending := r.RestartAt != nil && (!d.st.Record.RestartDeferred || d.isRestartInSteps())
	if !d.stage.GoesUp() || !isProven || !isPending || r.StableFailure != "" {
		return
	}
	st := d.edit()
	st.Release.StableFailure = d.stableFinding()
	if !d.in.Rollout.Spec.Analysis.Reports() {
		st.Record.RestartDeferred = false
	}
	d.event(EventWarning, v1alpha1.ReasonStableFailing, "Restart", d.stableFailureText()+". "+d.stableFailureRemedy())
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
