package decide

import (
	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// isExplainedByBypass reports whether the canary may have no request only because nearly all callers bypass the route.
// A route that ignores its weight looks the same, so the step first gives a request some time to come.
func (o *observation) isExplainedByBypass(m *Measured, weight int32) bool {
	if !m.IncludesUnrouted || m.Canary > 0 {
		return false
	}

	hasWaited := m.End.Sub(o.st.Release.VerifiedAt.Time) >= evidence.FirstRequestTime
	work := evidence.Work{Total: float64(m.Total)}
	return hasWaited && !work.IsStarved(float64(weight)/float64(v1alpha1.FullWeight))
}
