package tally

import (
	"maps"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

// Counted is a snapshot of one version's counts.
type Counted struct {
	Windows, Warm []judge.Windows
	// Owners is the set of owners that have samples of total events.
	Owners map[string]bool
	// Freshness also covers the other version's series, if they are read.
	Freshness
	// Lives holds the lifetime of each owner.
	Lives map[string]Life
	// AnyBad is true if any series of bad events exists.
	AnyBad bool
	// Totals is the number of series of total events. labels counts those series by label name.
	Totals int
	labels map[string]int
	// Metric holds the observed label values. Common leaves out the good series with few events.
	Metric, Common promql.Metric
	// Busy maps each running owner with at least judge.MinTotal events to the start of its latest
	// judge.MinTotal events. Gone is the number of owners that are no longer scraped.
	Busy map[string]time.Time
	Gone int
	// Culprits names the owner with nearly all bad events at each threshold. An entry is empty if there
	// is no such owner, or only one owner.
	Culprits             []string
	answers, warmAnswers map[podKey]packedEvents
	// byPod holds the events of each warm canary pod.
	byPod map[podKey]events
	// Torn marks the thresholds that fall inside a bucket of some histogram.
	Torn []bool
	// Elsewhere is the time of the newest sample of bad events that a separate target, such as an
	// exporter, reported for a running owner. It is zero if there is none.
	Elsewhere time.Time
	// Refusals holds each owner's events of the last RefusalTime, in which the refused ones are bad.
	Refusals map[string]judge.Windows
	// ProbePaths holds the paths that are left out because only probes use them. probes counts the
	// remaining events that may be probes.
	ProbePaths promql.Metric
	probes     judge.Windows
	// CountsRequests is true if the events seem to be requests that the owners serve.
	CountsRequests bool
	// Drops is true if a counter drops repeatedly without a restart.
	Drops bool
	// Slices holds at most MaxSlices slices.
	Slices    map[SliceKey]Slice
	badLabels map[string]bool
}

// culprit returns the owner with more than 80% of the bad events, or "".
func culprit(bad map[string]float64) string {
	sum := 0.0
	for _, n := range bad {
		sum += n
	}
	for owner, n := range bad {
		if n > 0.8*sum {
			return owner
		}
	}
	return ""
}

// Of returns the windows for a threshold.
func (c Counted) Of(threshold int) judge.Windows {
	if threshold < len(c.Windows) {
		return c.Windows[threshold]
	}
	return judge.Windows{}
}

// work computes Counted.Busy and Counted.Gone. Owners without samples since cutoff are gone.
func (h *History) work(lives map[string]Life, cutoff time.Time) (busy map[string]time.Time, gone int) {
	busy = map[string]time.Time{}
	for owner, life := range lives {
		switch {
		case life.seen.Before(cutoff):
			gone++
		case sumOf(h.latest[owner]) >= judge.MinTotal:
			busy[owner] = h.latest[owner][0].Time
		}
	}
	return busy, gone
}

// Counted returns a snapshot that later calls to Count do not modify.
func (h *History) Counted() Counted {
	c := Counted{
		Windows: h.windows(h.all), Warm: h.windows(h.warm), AnyBad: h.hasBad, answers: h.answers.seal(forever), warmAnswers: h.warmAnswers.seal(forever),
		Totals: h.totals, labels: maps.Clone(h.labels), Metric: h.metric, Common: h.common, Lives: map[string]Life{},
		Owners: map[string]bool{}, Freshness: h.fresh, Culprits: make([]string, len(h.bad)), Torn: slices.Clone(h.splitsBucket),
		Refusals: h.requests.windows(refusedKey), ProbePaths: promql.Metric{}, probes: h.requests.probes, CountsRequests: h.countsRequests,
		Slices: h.slices.snapshot(), badLabels: maps.Clone(h.badLabels),
	}
	for _, t := range h.series {
		if owner := t.target.pod; t.isTotal && t.at != 0 {
			c.Owners[owner], c.Drops = true, c.Drops || t.drops != nil && t.drops.drops(c.Newest)
			life := c.Lives[owner]
			life.born, life.seen = h.born[owner], Later(life.seen, h.timeOf(t.at))
			if !t.isIgnored {
				life.served += t.value
			}
			c.Lives[owner] = life
		}
	}
	h.isMetricShared = true
	c.ProbePaths.Add(h.probePaths)
	cutoff := c.Newest.Add(-MaxAge(c.Interval))
	c.Elsewhere = h.newestExternal(c.Lives, cutoff)
	c.Busy, c.Gone = h.work(c.Lives, cutoff)
	c.byPod = make(map[podKey]events, len(h.byPod))
	for k, e := range h.byPod.seal(forever) {
		c.byPod[k] = e.unpack()
	}
	for i, bad := range h.bad {
		if len(c.Owners) > 1 {
			c.Culprits[i] = culprit(bad)
		}
	}
	return c
}

// ForgetValues frees the label values, so that later counts have only those of new series.
func (h *History) ForgetValues() { h.metric, h.common = promql.Metric{}, promql.Metric{} }

// unshareMetric copies the label values if a snapshot has them. New series are rare, and the values can be many.
func (h *History) unshareMetric() {
	if metric, common := h.metric, h.common; h.isMetricShared {
		h.metric, h.common, h.isMetricShared = promql.Metric{}, promql.Metric{}, false
		h.metric.Add(metric)
		h.common.Add(common)
	}
}

// windows returns the counts of each threshold.
func (h *History) windows(logs eventLogs) (windows []judge.Windows) {
	all := logs.seal(forever)
	total := all[podKey{counted: totalKey}].unpack()
	bad := make(events, 0, len(total))
	for threshold := range h.bad {
		windows = append(windows, windowsOf(h.start, all[podKey{counted: badKeyOf(threshold)}].addTo(bad), total))
	}
	return windows
}

// newestExternal computes Counted.Elsewhere for the owners with samples after cutoff.
func (h *History) newestExternal(lives map[string]Life, cutoff time.Time) (newest time.Time) {
	own := map[Target]bool{}
	for _, t := range h.byTarget {
		own[t.from] = own[t.from] || len(t.scrapes) > 0
	}
	for _, t := range h.series {
		if !t.isTotal && t.at != 0 && lives[t.target.pod].seen.After(cutoff) && !own[t.target.from] {
			newest = Later(newest, h.timeOf(t.at))
		}
	}
	return newest
}
