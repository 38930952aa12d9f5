package gate

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Names of the hold gate while the analysis extends it.
const slicesName, countersName = "slices", "counters"

// awaited returns what an extended hold gate waits for.
func awaited(name string) string {
	if name == countersName {
		return "the comparison of the counters"
	}
	return "more requests"
}

// watchedUntil returns when a Pass that is no evidence may pass the gate, or zero for at once. Counters must be
// read until the step ends, and a gate that has passed would no longer notice that they are missing.
func (s *Step) watchedUntil() (until time.Time) {
	if s.Terms.ReliesOnAnalysis {
		until = s.firstSamples().Add(ImpliedHold)
	}
	if s.Verdict.Counters != nil {
		until = slices.MaxFunc([]time.Time{until, s.soakEnd(), s.Verdict.Wait.Until}, time.Time.Compare)
	}
	return until
}

// extendedSoak returns the hold gate if the analysis asks for more time than gates.hold gives. The analysis
// gate keeps its result meanwhile, so that the wait cannot time out a step.
func (s *Step) extendedSoak(out *Standing) (g Gate, ok bool) {
	switch v, before := s.Verdict, cmp.Or(recorded(s.Recorded, v1alpha1.GateHold, slicesName), recorded(s.Recorded, v1alpha1.GateHold, countersName)); {
	case s.Terms.Require == "":
	case v != nil && !v.Wait.Until.IsZero():
		g.GateStatus = v1alpha1.GateStatus{Type: v1alpha1.GateHold, Name: slicesName, State: v1alpha1.GateWaiting, Deadline: Second(v.Wait.Until), Message: "waits for " + v.Wait.For}
		if v.Wait.IsForCounters {
			g.Name = countersName
		}
	case before != nil && (v == nil || v.Step == v1alpha1.VerdictNoData):
		g.GateStatus = *before
	}
	if g.Deadline == nil || !g.Deadline.After(s.Now) || !g.Deadline.After(Second(s.soakEnd()).Time) {
		return Gate{}, false
	}
	out.wakeAt(g.Deadline.Time)
	g.Wait = Wait{Reason: WaitHold, Message: awaited(g.Name) + ", at most until " + words.Clock(g.Deadline.Time), Until: g.Deadline.Time}
	return g, true
}
