package tally

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/numeric"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// Settled is the age after which no late samples are expected.
	Settled = 5 * time.Minute
	// Portion is the longest range of one counter query. histogramPortion is shorter, because histogram samples
	// are much larger. If a response is too large, the range is halved, down to about leastPortion.
	Portion, histogramPortion, leastPortion = 2 * time.Hour, 10 * time.Minute, time.Minute
	// longestLag is the largest ingestion delay at which all samples are still read. With a longer
	// delay, events in the gap are counted only if their counter was not reset.
	longestLag = 6 * time.Hour
	// LongestWarmUp caps the warm-up, so that a pod older than the release is warm when the release
	// starts. Only Lookback of its earlier samples is read.
	LongestWarmUp = Lookback - time.Minute
)

// History accumulates the counts of a Measure, so that a long release is not read from the beginning in
// each evaluation. It is only a cache: a new History that reads all samples gets the same counts.
type History struct {
	start time.Time
	// earliest is the time after which samples are read.
	earliest time.Time
	aliases  aliases
	// recent reads the samples after the cursor, which need fewer parts than the longer reads of chunks.
	chunks, recent chunks
	// warmUp is how long an owner counts as cold after its first sample.
	warmUp time.Duration
	// Until is the time up to which all samples have been read. Later samples may be read again.
	Until time.Time
	// readAt is the time of the last complete read.
	readAt time.Time
	// MaxAge is how long after that Count may read only new owners. See [IsCurrent].
	MaxAge time.Duration
	// listed holds the owners that have been read.
	listed   map[string]bool
	series   map[uint64]*tracked
	byTarget map[podTarget]*target
	// born is the time of the first sample of each owner.
	born map[string]time.Time
	// all holds the events of all owners, and warm those of warm owners.
	all, warm eventLogs
	// bad holds the bad events by threshold and owner.
	bad []map[string]float64
	// answers and warmAnswers are like all and warm, by the class of the status.
	answers, warmAnswers eventLogs
	// hasBad is true if any series of bad events exists.
	hasBad bool
	// byPod holds the events of each warm canary pod. It is nil for stable pods and for Services.
	byPod eventLogs
	// splitsBucket marks the thresholds that fall inside a bucket of some histogram.
	splitsBucket []bool
	// Heard is the time of the source's newest sample for other series. Owners without samples up to
	// that time had no events.
	Heard time.Time
	// totals is the number of series of total events. labels counts those series by label name.
	totals int
	labels map[string]int
	// metric holds the observed label values. common leaves out the good series with few events.
	metric, common promql.Metric
	isMetricShared bool
	// targets holds the time of each target's first sample since start. It is nil if all counters began
	// with the release. others is the freshness of the other version's series.
	targets map[Target]time.Time
	others  Freshness
	// fresh is the freshness of all series of total events.
	fresh Freshness
	// latest holds enough of each owner's newest events to determine whether the owner is busy.
	latest   map[string][]judge.Increase
	requests requestCounts
	// probePaths holds the paths of the series that count only probes.
	probePaths     promql.Metric
	countsRequests bool
	slices         sliceCounts
	// badLabels holds the labels of the Slicing that a series of bad events has.
	badLabels map[string]bool
}

// Freshness holds the time of the newest sample and the scrape interval. Each is zero if unknown.
type Freshness struct {
	Newest   time.Time
	Interval time.Duration
}

// keptGaps is how many of the latest intervals between samples show the scrape interval.
const keptGaps = 10

// newHistory returns a History for series that start from zero in the release, such as those of canary pods.
func newHistory(start time.Time, warmUp time.Duration) *History {
	return &History{
		start: start, warmUp: min(warmUp, LongestWarmUp), earliest: start.Add(-Lookback), Until: start.Add(-Lookback),
		all: eventLogs{}, warm: eventLogs{}, answers: eventLogs{}, warmAnswers: eventLogs{}, byPod: eventLogs{}, byTarget: map[podTarget]*target{},
		listed: map[string]bool{}, series: map[uint64]*tracked{}, born: map[string]time.Time{}, labels: map[string]int{},
		latest: map[string][]judge.Increase{}, metric: promql.Metric{}, common: promql.Metric{}, requests: newRequestCounts(start), probePaths: promql.Metric{},
		slices: sliceCounts{}, badLabels: map[string]bool{},
	}
}

// newOlderHistory returns a History for series that may predate the release, such as those of stable
// pods and proxies. It ignores the increase across the start, which may include earlier requests.
func newOlderHistory(start time.Time, warmUp time.Duration) *History {
	h := newHistory(start, warmUp)
	h.targets, h.byPod = map[Target]time.Time{}, nil
	return h
}

// from returns the time after which a series is counted. That is the start of the release or, if the
// counter may be older, its target's first scrape in the release.
func (h *History) from(s metrics.Series) time.Time {
	return cmp.Or(h.targets[ScrapedFrom(s)], h.start)
}

func (h *History) add(c counters) {
	// The series of a threshold have the labels and times of the totals, in the same order.
	lists, hasThresholds := [][]metrics.Series{c.total}, len(c.measure.Bounds) > 0
	if !hasThresholds {
		lists = append(lists, c.bad...)
	}
	if h.targets != nil {
		all := append(slices.Concat(lists...), c.others...)
		for from, first := range FirstScrapes(all, h.start) {
			h.targets[from] = Earlier(h.targets[from], first)
		}
		h.others.Newest = Later(h.others.Newest, Newest(c.others))
		h.others.Interval = cmp.Or(IntervalOf(c.others), h.others.Interval)
	}
	// Determine each owner's age from all its series before counting any of them.
	for _, series := range lists {
		for _, s := range series {
			if len(s.Samples) > 0 {
				h.born[s.Owner] = Earlier(h.born[s.Owner], s.Samples[0].Time)
			}
		}
	}
	h.slices.admit(c.measure, c.total)
	for len(h.bad) < len(c.bad) {
		h.bad, h.splitsBucket = append(h.bad, map[string]float64{}), append(h.splitsBucket, false)
	}
	for i, splits := range c.splitsBucket {
		h.splitsBucket[i] = h.splitsBucket[i] || splits
	}
	totals := &answer{series: c.total, isTotal: true}
	for _, n := range h.aliases.order(c.total) {
		h.addTotal(c, n, h.track(c.measure, totals, n))
	}
	h.requests.flush()
	h.keepLatest()
	h.fresh = h.freshness()
	for _, bad := range lists[1:] {
		a := &answer{series: bad}
		for _, n := range h.aliases.order(bad) {
			t := h.track(c.measure, a, n)
			h.addBad(c.measure, t, 0, h.advance(c.measure, t, bad[n], judge.Zero))
		}
	}
}

// addTotal counts the nth series of total events, with its thresholds.
func (h *History) addTotal(c counters, n int, t *tracked) {
	m, s, origin := c.measure, c.total[n], judge.Zero
	if m.PerTime { // The values are timestamps in seconds, so the first is not an increase.
		origin = judge.Unknown
	}
	before := t.at
	s.Samples = unread(s.Samples, before)
	t.target.see(s.Samples)
	t.watchDrops(s.Samples)
	increases := h.advance(m, t, s, origin)
	if !t.isCommon && (t.isBad || t.value >= judge.MinTotal) {
		t.isCommon = true
		h.unshareMetric()
		h.common.See(s.Labels)
	}
	h.addToSlice(m, totalKey, t, increases)
	h.addAnswers(m, t, increases)
	if h.requests.add(m, t, s.Samples, increases); !t.isRefused || !m.OmitsRefused {
		h.latest[s.Owner] = append(h.latest[s.Owner], latestOf(increases)...)
		h.record(totalKey, s.Owner, increases)
	}
	for i := range t.above {
		above, last := increasesAfter(before, t.above[i], unread(c.bad[i][n].Samples, before), h.from(s), judge.Zero)
		if t.above[i] = last.Value; !t.isIgnored {
			h.addBad(m, t, i, above)
		}
	}
}

// advance returns the new increases of a series that are evidence.
func (h *History) advance(m Measure, t *tracked, s metrics.Series, origin judge.Origin) []judge.Increase {
	increases, last := increasesAfter(t.at, t.value, unread(s.Samples, t.at), h.from(s), origin)
	if !last.Time.IsZero() {
		t.at, t.value = last.Time.UnixNano(), last.Value
	}
	if !t.isIgnored {
		return increases
	}
	// Errors beyond the number of probes are those of users.
	return slices.DeleteFunc(increases, func(i judge.Increase) bool {
		return !t.isBad || i.Time.Sub(h.born[s.Owner]) < startupTime || !m.Probes.IsTooMany(s.Labels, i.Count, numeric.Median(t.target.gaps()))
	})
}

// addBad counts bad events at a threshold.
func (h *History) addBad(m Measure, t *tracked, threshold int, increases []judge.Increase) {
	if h.hasBad = true; len(increases) == 0 {
		return
	}
	h.bad[threshold][t.target.pod] += sumOf(increases)
	h.addToSlice(m, badKeyOf(threshold), t, increases)
	h.addAnswers(m, t, increases)
	h.record(badKeyOf(threshold), t.target.pod, increases)
}

// record adds an owner's events to those of the version.
func (h *History) record(counted, owner string, increases []judge.Increase) {
	h.all.add(podKey{counted: counted}, h.start, increases)
	warm := h.warmPart(owner, increases)
	if h.warm.add(podKey{counted: counted}, h.start, warm); h.byPod != nil {
		h.byPod.add(podKey{owner, counted}, h.start, warm)
	}
}

// Size estimates the bytes that h holds.
func (h *History) Size() int64 {
	const seriesBytes, thresholdBytes, valueBytes = 118, 8, 70
	bytes := len(h.series) * (seriesBytes + thresholdBytes*len(h.bad))
	for _, logs := range h.logs() {
		bytes += logs.size()
	}
	for _, values := range h.metric {
		bytes += 2 * valueBytes * len(values) // common has most of them too.
	}
	return int64(bytes)
}

func (h *History) logs() []eventLogs {
	all := []eventLogs{h.all, h.warm, h.answers, h.warmAnswers, h.byPod, h.requests.recent}
	for _, s := range h.slices {
		all = append(all, s.events)
	}
	return all
}

// pack packs the events that have been added. Many releases may each be in the middle of a long read.
func (h *History) pack() {
	for _, logs := range h.logs() {
		for _, l := range logs {
			l.seal()
		}
	}
}

// timeOf converts nanoseconds to a time.
func (h *History) timeOf(nanoseconds int64) time.Time {
	return time.Unix(0, nanoseconds).In(h.start.Location())
}

// warmPart returns an owner's increases without the leading ones, at which it was cold.
func (h *History) warmPart(owner string, increases []judge.Increase) []judge.Increase {
	for born := h.born[owner]; h.warmUp != 0 && len(increases) > 0 && increases[0].Time.Sub(born) <= h.warmUp; {
		increases = increases[1:]
	}
	return increases
}

// keepLatest trims each owner's events to the newest judge.MinTotal.
func (h *History) keepLatest() {
	for owner, events := range h.latest {
		slices.SortFunc(events, func(a, b judge.Increase) int { return a.Time.Compare(b.Time) })
		h.latest[owner] = slices.Clone(latestOf(events))
	}
}

// latestOf returns the last increases that add up to judge.MinTotal, or all.
func latestOf(increases []judge.Increase) []judge.Increase {
	first, sum := len(increases), 0.0
	for first > 0 && sum < judge.MinTotal {
		first--
		sum += increases[first].Count
	}
	return increases[first:]
}

func sumOf(increases []judge.Increase) (sum float64) {
	for _, i := range increases {
		sum += i.Count
	}
	return sum
}

// freshness computes h.fresh.
func (h *History) freshness() Freshness {
	f := h.others
	var gaps []time.Duration
	for _, t := range h.byTarget {
		if n := len(t.scrapes); n > 0 {
			f.Newest, gaps = Later(f.Newest, h.timeOf(t.scrapes[n-1])), append(gaps, t.gaps()...)
		}
	}
	f.Interval = cmp.Or(numeric.Median(gaps), f.Interval)
	return f
}

// The kinds of events in a podKey.
const badKey, totalKey = "bad:", "total:"

// badKeyOf returns the kind of the bad events at one of at most 256 thresholds. One byte needs no allocation.
func badKeyOf(threshold int) string { return string([]byte{byte(threshold)}) }

// separator never occurs in UTF-8.
const separator = "\xff"
