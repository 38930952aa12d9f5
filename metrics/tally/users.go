package tally

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
)

// OfUsers returns m such that it counts each request of a user once, in pods that receive the given probes. recent
// holds a few minutes of the series that probes.Include(m.Total) selects.
func (m Measure) OfUsers(list []metrics.Probe, recent []metrics.Series) Measure {
	if len(list) > 0 {
		m.Probes = probes.NewFilter(list, recent)
		m.Nested = m.nestedLabel(recent)
	}
	m.Slicing.Reserved = m.BusiestSlices(m.outermost(m.selected(recent)))
	return m
}

// selected returns the series without those that only probes.Include adds to m.Total.
func (m Measure) selected(series []metrics.Series) []metrics.Series {
	return slices.DeleteFunc(slices.Clone(series), func(s metrics.Series) bool {
		return !slices.ContainsFunc(m.Total, func(total promql.Selector) bool { return !total.Excludes(s.Labels) })
	})
}

// Rates returns the requests per second that an analysis would count in recent, and those that it would subtract
// because they may be probes. The arguments are those of [Measure.OfUsers].
func (m Measure) Rates(list []metrics.Probe, recent []metrics.Series) (users, probed float64) {
	span := IntervalOf(recent)
	for _, s := range recent {
		if n := len(s.Samples); n > 0 {
			span = max(span, s.Samples[n-1].Time.Sub(s.Samples[0].Time))
		}
	}
	if span == 0 {
		return 0, 0
	}

	c := m.countAll(list, recent)
	_, all := c.Of(0).Since(time.Time{})
	users = c.Users(time.Time{})

	return users / span.Seconds(), (all - users) / span.Seconds()
}

// Users is like [Measure.Rates], but returns the number of the users' requests.
func (m Measure) Users(list []metrics.Probe, series []metrics.Series) float64 {
	if len(series) == 0 {
		return 0
	}

	return m.countAll(list, series).Users(time.Time{})
}

// countAll counts the requests in series since their first samples.
func (m Measure) countAll(list []metrics.Probe, series []metrics.Series) Counted {
	m = m.OfUsers(list, series)

	h := newOlderHistory(Oldest(series).Add(-time.Millisecond), 0)
	h.add(counters{measure: m, total: m.outermost(m.selected(series)), bad: make([][]metrics.Series, 1)})

	return h.Counted()
}
