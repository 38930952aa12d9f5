package tally

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

// RefusalTime is how long each owner's refused requests are kept.
const RefusalTime = 10 * time.Minute

// Ignores reports whether a series is no evidence. That is true of probes, and of the durations of refused
// requests, which are short and come in floods.
func (m Measure) Ignores(labels map[string]string) bool {
	isTimeout := slices.Contains([]string{"408", "499"}, promql.Status(labels))
	return m.Probes.IsDedicated(labels) || m.IsHistogram() && promql.StatusClass(labels) == 4 && !isTimeout
}

// isRefusedSeries reports whether a series that Total selects and Bad does not counts refused events.
func (m Measure) isRefusedSeries(labels map[string]string) bool {
	if len(m.Refused) == 0 {
		return promql.StatusClass(labels) >= 4
	}
	return slices.ContainsFunc(m.Refused, func(s promql.Selector) bool { return s.Matches(labels) })
}

// requestCounts counts the probes and the refusals among a version's events.
type requestCounts struct {
	probeCounters map[podTarget]*probeCounter
	probes        judge.Windows
	// refusals holds each owner's recent events, in which the refused ones are bad.
	refusals map[string]judge.Windows
}

type podTarget struct {
	pod  string
	from Target
}

func newRequestCounts(start time.Time) requestCounts {
	return requestCounts{probeCounters: map[podTarget]*probeCounter{}, probes: judge.Windows{Start: start}, refusals: map[string]judge.Windows{}}
}

// add counts the new increases of a series of total events.
func (r *requestCounts) add(m Measure, t *tracked, samples []metrics.Sample, increases []judge.Increase) {
	if len(t.mixed.probes) > 0 {
		k := podTarget{t.owner, t.from}
		if r.probeCounters[k] == nil {
			r.probeCounters[k] = &probeCounter{pending: map[time.Time]mixedScrape{}}
		}
		r.probeCounters[k].observe(t.mixed, samples, increases)
	}
	if len(increases) == 0 || m.Kind() != judge.Errors {
		return
	}
	var refused []judge.Increase
	if t.isRefused {
		refused = increases
	}
	w := judge.Count(r.probes.Start, refused, increases).Merge(r.refusals[t.owner])
	oldest := w.Windows[len(w.Windows)-1].End.Add(-RefusalTime)
	w.Windows = slices.DeleteFunc(w.Windows, func(w judge.Window) bool { return w.End.Before(oldest) })
	r.refusals[t.owner] = w
}

// flush counts the probes, once all series of a read have been added.
func (r *requestCounts) flush() {
	var taken []judge.Increase
	for _, p := range r.probeCounters {
		taken = append(taken, p.take()...)
	}
	if len(taken) > 0 {
		r.probes = r.probes.Merge(judge.Count(r.probes.Start, nil, taken))
	}
}
