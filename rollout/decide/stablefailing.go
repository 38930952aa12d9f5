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
