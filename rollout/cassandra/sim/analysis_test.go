package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// analyse gives the latest verdict. For the first seconds of a step it is that of an earlier one.
func (s *shell) analyse(o *owner) *gate.Verdict {
	w, r := s.w, &o.Status.Release
	if !decide.IsAnalysed(&o.Spec, &o.Status) || s.Clock().Sub(r.VerifiedAt.Time) < 30*time.Second {
		return &s.verdict
	}
	value, message := v1alpha1.VerdictPass, ""
	for i, at := range w.places {
		t := w.pods.Live()[i].template
		if datacenterNames[at.datacenter] == o.Status.Datacenter && t == w.sets.Live()[at.set].template && w.quality[t] == sluggish {
			value, message = v1alpha1.VerdictFail, "too many timeouts"
		}
	}
	if w.blind {
		value, message = v1alpha1.VerdictNoData, "Prometheus does not answer"
	}
	s.verdict = gate.Verdict{Release: r.Number, StepStart: r.VerifiedAt.Time, Value: value, Step: value, Message: message}
	return &s.verdict
}

// checkVerdict checks that the analysis gate passes only on a verdict about this very step.
func (w *World) checkVerdict(s *shell, old, now *v1alpha1.CassandraRolloutStatus) {
	was, is := &old.Release, &now.Release
	if w.cfg.OnFailure == "" || was.VerifiedAt == nil || was.StepIndex < 0 || is.StepIndex <= was.StepIndex || is.Revision != was.Revision {
		return
	}
	if len(now.History) > 0 && now.History[0].Number == was.Number {
		return // The release has ended, and the step is one of the next.
	}
	for _, g := range was.Gates {
		if g.Type == v1alpha1.GateAnalysis && g.State != v1alpha1.GatePassed && (s.verdict.Step != v1alpha1.VerdictPass || !s.verdict.StepStart.Equal(was.VerifiedAt.Time)) &&
			(!w.ledger.promoted || !w.exempt(promoted)) {
			w.Violate("K14", "step %d ends without a verdict of its own", was.StepIndex)
		}
	}
}
