package decide

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// stableProofTime is how long a new step has to prove again that the stable version fails.
const stableProofTime = 5 * time.Minute

// followStableFailing warns that only the stable version fails, for as long as it does. It changes no gate. A
// failure that ends with a restart is left to reportStableFailure.
func (d *draft) followStableFailing() {
	switch v, r := d.stepVerdict(), &d.st.Release; {
	case !d.stage.GoesUp() || r.StableFailure != "" || d.hasStableRecovered():
		if r.StableFailing != "" {
			d.edit().Release.StableFailing = ""
		}
	case d.in.IsPruned: // The warning would repeat in each reconcile.
	case r.StableFailing == "" && blamesStable(v):
		d.edit().Release.StableFailing = d.stableFinding()
		d.event(EventWarning, v1alpha1.ReasonStableFailing, "Observe", d.stableFailingText()+". The release keeps its steps and approvals. If it is the fix, "+
			words.Command("promote", d.reference())+" skips them")
	}
}

// hasStableRecovered reports whether the analysis has had time and data to show that stable fails alone, and does not.
func (o *observation) hasStableRecovered() bool {
	v := o.verdict
	if v == nil || v.StableFails != "" || v.Value != v1alpha1.VerdictPass && v.Value != v1alpha1.VerdictNoFailure {
		return o.in.Rollout.Spec.Analysis == nil
	}
	return o.isShielded() || o.stepVerdict() != nil && v.WindowEnd.Sub(v.StepStart) >= stableProofTime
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
// that they need the restart, so it no longer waits for the steps, unless the analysis only reports.
func (d *draft) reportStableFailure() {
	r := &d.st.Release
	isPending := r.RestartAt != nil && (!d.st.Record.RestartDeferred || d.isRestartInSteps())
	if !d.stage.GoesUp() || !blamesStable(d.verdict) || !isPending || r.StableFailure != "" {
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
