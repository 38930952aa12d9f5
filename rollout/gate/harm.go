package gate

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// harmName is the name of the analysis gate while it holds a version that looks harmful. The gate is the
// only record of that hold, because the evidence disappears with the canary's traffic.
const harmName = "harm"

// skewName takes the place of harmName if the harm comes from version skew, for which neither version is at fault.
const skewName = "version-skew"

// SkewCause describes version skew to users.
const SkewCause = "the versions seem to ask for each other's files"

// IsSkew is like [WasHarm], but only for version skew.
func IsSkew(g v1alpha1.GateStatus) bool { return g.Type == v1alpha1.GateAnalysis && g.Name == skewName }

// IsHarm reports whether g holds a version that looks harmful. Its message says what was seen.
func IsHarm(g v1alpha1.GateStatus) bool { return WasHarm(g) && g.State != v1alpha1.GatePassed }

// WasHarm is like [IsHarm], but is also true after a promotion has ended the hold.
func WasHarm(g v1alpha1.GateStatus) bool {
	return g.Type == v1alpha1.GateAnalysis && g.Name == harmName || IsSkew(g)
}

// OverruledHarm returns what a promotion keeps of a step's gates: a hold for harm, as passed.
func OverruledHarm(gates []v1alpha1.GateStatus) []v1alpha1.GateStatus {
	i := slices.IndexFunc(gates, WasHarm)
	if i < 0 {
		return nil
	}
	g := gates[i]
	g.State, g.Reason = v1alpha1.GatePassed, ""
	return []v1alpha1.GateStatus{g}
}

// Harm returns the analysis gate if it holds a version that looks harmful, or nil. That begins with a
// doubt, or if the gate has timed out while the version looks worse. No later verdict ends it.
func (s *Step) Harm() *Gate {
	switch v, before := s.Verdict, RecordedHarm(s.Recorded, s.Rollout); {
	case !s.Terms.IsEnforced:
	case before != nil:
		return before
	case v == nil:
	case v.IsSkew:
		return skewGate(v.Doubt).about(v.Findings)
	case v.Doubt != "":
		return findingGate(v.Doubt, v.Findings, s.Rollout)
	case s.looksWorse():
		if g := s.analysis(&Standing{}); g.Wait.Reason == WaitTimedOut {
			return HarmGate("it is still worse than tolerated after "+words.Span(s.Terms.Timeout)+", without proof"+words.Because(words.Headline(v.Message)), s.Rollout).about(v.Findings)
		}
	}
	return nil
}

// HarmTimeout returns when time alone may change the result of [Step.Harm], or zero for never. If that timeout
// starts later than recorded, it also returns the analysis gate. Until the caller records it, the start keeps moving.
func (s *Step) HarmTimeout() (at time.Time, restarted *Gate) {
	if !s.looksWorse() {
		return time.Time{}, nil
	}
	out := Standing{now: s.Now}
	g, before := s.analysis(&out), recorded(s.Recorded, v1alpha1.GateAnalysis, "")
	if before != nil && g.State == v1alpha1.GateWaiting && s.begin(&g.GateStatus).After(s.begin(before)) {
		restarted = &g
	}
	return out.LookAgain, restarted
}

func (s *Step) looksWorse() bool {
	return s.Verdict != nil && s.Verdict.LooksWorse && s.Terms.Require != ""
}

// RecordedHarm returns the gate among gates that holds a version for harm, or nil. rollout is the argument for commands.
func RecordedHarm(gates []v1alpha1.GateStatus, rollout string) *Gate {
	switch i := slices.IndexFunc(gates, WasHarm); {
	case i < 0:
		return nil
	case IsSkew(gates[i]):
		return skewGate(gates[i].Message).about(gates[i].Findings)
	default:
		return findingGate(gates[i].Message, gates[i].Findings, rollout)
	}
}

// about sets the findings of g, and returns it.
func (g *Gate) about(findings []v1alpha1.Finding) *Gate {
	g.Findings = findings
	return g
}

func skewGate(finding string) *Gate {
	g := HarmGate(finding, "")
	g.Name, g.Wait.Message = skewName, "an edit of the Rollout, because "+SkewCause+": "+g.Message
	return g
}

// HarmGate returns the gate that holds a version because of a finding. rollout is the argument for commands.
func HarmGate(finding, rollout string) *Gate {
	finding = words.Clip(finding, maxMessage)
	return &Gate{
		GateStatus: v1alpha1.GateStatus{Type: v1alpha1.GateAnalysis, Name: harmName, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoVerdict, Message: finding},
		Wait:       Wait{Reason: WaitTimedOut, Message: "a decision, because the new version looks harmful (" + promoteOrAbort(rollout) + "): " + finding, Cause: finding},
	}
}
