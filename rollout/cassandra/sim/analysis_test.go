package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// analyze returns the latest verdict. In the first 30 seconds of a step, that is the previous step's verdict.
func (s *reconciler) analyze(o *owner) *gate.Verdict {
	env, r := s.env, &o.Status.Release
	if !decide.IsAnalysed(&o.Spec, &o.Status) || s.Clock().Sub(r.VerifiedAt.Time) < 30*time.Second {
		return &s.verdict
	}
	value, message := v1alpha1.VerdictPass, ""
	for i, at := range env.places {
		t := env.pods.Live()[i].template
		if datacenterNames[at.datacenter] == o.Status.Datacenter && t == env.released(at.set, env.sets.Live()[at.set].template) && env.quality[t] == degraded {
			value, message = v1alpha1.VerdictFail, "too many timeouts"
		}
	}
	if env.noMetrics {
		value, message = v1alpha1.VerdictNoData, "Prometheus does not answer"
	}
	s.verdict = gate.Verdict{Release: r.Number, StepStart: r.VerifiedAt.Time, Value: value, Step: value, Message: message}
	if value == v1alpha1.VerdictFail {
		s.verdict.Metrics = []v1alpha1.MetricStatus{{Name: "timeouts", Verdict: value, Decisive: true, CanaryValue: "6.4%", StableValue: "0.1%"}}
	}
	return &s.verdict
}

// checkVerdict checks K14: the analysis gate passes only on a verdict for the current step.
func (env *environment) checkVerdict(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	was, is := &old.Release, &now.Release
	if env.cfg.OnFailure == "" || was.VerifiedAt == nil || was.StepIndex < 0 || is.StepIndex <= was.StepIndex || is.Revision != was.Revision {
		return
	}
	if len(now.History) > 0 && now.History[0].Number == was.Number {
		return // The release has ended, and the step belongs to the next release.
	}
	isAwaited := func(g v1alpha1.GateStatus) bool {
		return g.Type == v1alpha1.GateAnalysis && g.State == v1alpha1.GateWaiting
	}
	if now.ObservedGeneration != old.ObservedGeneration && is.VerifiedAt.Equal(was.VerifiedAt) && slices.ContainsFunc(is.Gates, isAwaited) {
		return // An edit has renumbered the step, which still waits for the same verdict.
	}
	if now.ObservedGeneration != old.ObservedGeneration && was.Passed != nil && len(was.Passed.Steps) >= int(is.StepIndex) && slices.Equal(was.Passed.Steps, is.Passed.Steps) {
		return // An edit has restored steps that had passed before.
	}
	for _, g := range was.Gates {
		if g.Type == v1alpha1.GateAnalysis && g.State != v1alpha1.GatePassed && (s.verdict.Step != v1alpha1.VerdictPass || !s.verdict.StepStart.Equal(was.VerifiedAt.Time)) &&
			(!env.ledger.promoted || !env.exempt(promoted)) {
			env.Violate("K14", "step %d ends without a verdict of its own", was.StepIndex)
		}
	}
}
