package explain

import (
	"slices"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Slice is the result of a metric for one endpoint, client or tenant.
type Slice struct {
	Verdict                      Badge
	Name, Metric, Canary, Stable string
	// Events is the number of the canary's events.
	Events int64
}

// worstSlices returns the recorded slices, worst first.
func (s *Subject) worstSlices() (all []Slice) {
	for _, x := range s.Analysis.Slices {
		all = append(all, Slice{
			Verdict: sliceBadge(x.Verdict), Name: plaintext.Plain(x.Name), Metric: words.Line(x.Metric),
			Canary: words.Line(x.CanaryValue), Stable: words.Line(x.StableValue), Events: x.Events,
		})
	}
	return all
}

func sliceBadge(v v1alpha1.VerdictValue) Badge {
	if v == v1alpha1.VerdictInconclusive {
		return looksWorse
	}
	return verdictBadge(v)
}

// SuspectSlices returns a line for each slice that has failed or looks worse, unless its metric's result names it.
func (s *Subject) SuspectSlices() (lines []string) {
	for _, x := range s.Analysis.Slices {
		isNamed := slices.ContainsFunc(s.Analysis.Metrics, func(m v1alpha1.MetricStatus) bool { return m.Name == x.Metric && m.Slice == x.Name })
		if x.Verdict == v1alpha1.VerdictNoFailure || isNamed || !s.HasRelease() {
			continue
		}
		m := v1alpha1.MetricStatus{Name: x.Metric, Slice: x.Name, CanaryValue: x.CanaryValue, StableValue: x.StableValue}
		lines = append(lines, words.Line(words.Comparison(&m, s.Release.Images)+". "+sliceBadge(x.Verdict).Text))
	}
	return lines
}
