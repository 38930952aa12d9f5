package evaluate

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/diagnose"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// findRename finds that the canary counts its events under another name than the stable version. No template can
// compare the two, so a person decides. ok is false if there is no such finding, or if it has been accepted.
func (e *evaluation) findRename(m measure, canary, stable tally.Counted) (f finding, ok bool) {
	r := &e.request
	isMissing := canary.Totals == 0 && stable.Users(r.Start) >= judge.MinTotal
	if !isMissing || m.By != nil {
		return finding{}, false
	}

	// Many counters have no series before their first event.
	if r.StepStart.IsZero() || e.isStepNew() {
		return finding{}, false
	}

	// A library renames its counter and its histogram together, and one decision should cover both.
	isCounterAccepted := m.IsHistogram() && r.Accepted.CoversIdle()
	if e.isShortfallAccepted() || isCounterAccepted {
		return finding{}, false
	}

	successor := e.evidence.Successor()
	if successor == "" {
		return finding{}, false
	}

	return finding{doubtful, outcome{
		message: diagnose.RenameText(m.Total[0].Name(), successor),
		figures: figures{canary: "renamed"},
		identities: []v1alpha1.Finding{
			{Type: v1alpha1.FindingRenamed, Metric: e.name, Subject: successor},
			// Whoever accepts the new name accepts that the old one counts nothing.
			{Type: v1alpha1.FindingUncounted, Metric: e.name, Percent: 100},
		},
	}}, true
}

// excuseRenamed returns o without the need for a pass, if a person has accepted a rename and the canary lacks the
// metric's series. No wait would bring them back.
func (e *evaluation) excuseRenamed(o outcome) outcome {
	isRenamed := slices.ContainsFunc(e.request.Accepted, func(f v1alpha1.Finding) bool { return f.Type == v1alpha1.FindingRenamed })
	isSilent := o.counted.requests != nil && !o.counted.hasCanary
	if !isRenamed || !isSilent || o.step != v1alpha1.VerdictInconclusive {
		return o
	}

	o = o.undecided("not judged, because the new version has renamed it: update the template after the promotion")
	o.needsNoPass = e.request.Now.Sub(e.stepStart()) >= 2*minStepAge

	return o
}
