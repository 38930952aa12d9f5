package gate

import (
	"cmp"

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
