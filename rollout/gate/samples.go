package gate

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// samplesName is the name of the gate that keeps a step from ending while the canary has no samples. It is a gate of
// its own, so that a gap in the metrics does not cost a step the verdict that it has.
const samplesName = "samples"

// samples returns the gate for missing samples. ok is false if the step has them, or needs none.
func (s *Step) samples(out *Standing) (g Gate, ok bool) {
	v := s.Verdict
	g.GateStatus = v1alpha1.GateStatus{Type: v1alpha1.GateAnalysis, Name: samplesName, State: v1alpha1.GateWaiting}

	switch {
	case !s.Terms.NeedsSamples:
		return Gate{}, false
	case v != nil && s.lacksSamples() && v.Step == v1alpha1.VerdictNoData:
		g.Reason = v1alpha1.GateNoData
		describeMissing(&g, v)
		s.handleMissingData(out, &g)
	case v == nil, s.lacksSamples():
		g.Message = "waits for samples of the new version"
		g.Wait = Wait{Reason: WaitAnalysis, Message: "samples of the new version"}
	case s.awaitsOnlyUsers():
		// The analysis gate waits for them, unless it passed before an edit made this the last step.
		s.awaitUsers(out, &g, nil)
	default:
		return Gate{}, false
	}

	return g, true
}

// lacksSamples reports whether the verdict lacks data that the step should have. A step without an analysis gate has no
// traffic, so some metrics cannot have a value yet.
func (s *Step) lacksSamples() bool {
	if s.Verdict.Samples.AreMissing() {
		return true
	}

	return s.Terms.Require != "" && s.Verdict.Step == v1alpha1.VerdictNoData
}

// describeMissing says in g that the metrics of v are missing.
func describeMissing(g *Gate, v *Verdict) {
	missing := "missing" + words.Since(v.MissingSince)
	g.Message = "needs metrics, " + missing + words.Because(words.Headline(v.Message))
	g.Wait = Wait{Reason: WaitMissingData, Message: "metrics, " + missing}
}

// withSamples adds the gate for missing samples to the others. While one of those waits, the step cannot end anyway,
// and every short gap would only change what it seems to wait for.
func withSamples(gates []Gate, samples Gate) []Gate {
	isOpen := func(g Gate) bool { return g.State == v1alpha1.GateWaiting || g.State == v1alpha1.GateFailed }
	if slices.ContainsFunc(gates, isOpen) {
		return gates
	}

	at := slices.IndexFunc(gates, func(g Gate) bool { return g.Type == v1alpha1.GateApproval })
	if at < 0 {
		at = len(gates)
	}

	return slices.Insert(gates, at, samples)
}

// unseenName is the name of the gate that stands for a canary that has stopped serving because Weir cannot see it.
const unseenName = "unseen"

// UnseenGate returns that gate. outcome says what happens to the canary.
func UnseenGate(outcome, remedy string) *Gate {
	return &Gate{
		GateStatus: v1alpha1.GateStatus{Type: v1alpha1.GateAnalysis, Name: unseenName, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData},
		Wait:       Wait{Reason: WaitMissingData, Message: "metrics of the new version", Cause: outcome, Remedy: remedy},
	}
}
