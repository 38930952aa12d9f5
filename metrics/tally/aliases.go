package tally

import (
	"maps"
	"slices"

	"github.com/weir-dev/weir/metrics"
)

// aliases maps names of Services to others that select the same pods. The Prometheus Operator scrapes a pod
// once for each Service, so one counter may have several series, of which only the oldest starts from zero.
type aliases map[string]string

// resolve returns labels that are equal for all series of one counter.
func (a aliases) resolve(labels map[string]string) map[string]string {
	for _, label := range []string{"job", "service"} {
		if other, ok := a[labels[label]]; ok {
			labels = maps.Clone(labels)
			labels[label] = other
		}
	}
	return labels
}

// ordered returns the series in an order in which a later series of a counter continues an earlier one.
func (a aliases) ordered(series []metrics.Series) []metrics.Series {
	if len(a) == 0 {
		return series
	}
	series = slices.DeleteFunc(slices.Clone(series), func(s metrics.Series) bool { return len(s.Samples) == 0 })
	slices.SortStableFunc(series, func(a, b metrics.Series) int { return a.Samples[0].Time.Compare(b.Samples[0].Time) })
	return series
}
