package tally

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// Settled is the age after which no late samples are expected.
	Settled = 5 * time.Minute
	// Portion is the longest range of one counter query. histogramPortion is shorter, because histogram samples
	// are much larger. If a response is too large, the range is halved, down to about leastPortion.
	Portion, histogramPortion, leastPortion = 2 * time.Hour, 10 * time.Minute, 5 * time.Minute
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
	start  time.Time
	origin judge.Origin
	// earliest is the time after which samples are read.
	earliest time.Time
	aliases  aliases
	// warmUp is how long an owner counts as cold after its first sample.
	warmUp time.Duration
	// Until is the time up to which all samples have been read. Later samples are read again.
	Until  time.Time
	owners map[string]bool
	series map[seriesKey]*tracked
	// born is the time of the first sample of each owner.
	born map[string]time.Time
	// windows holds the counts per threshold. warm includes only warm owners.
	windows, warm []judge.Windows
	// bad holds the bad events by threshold and owner.
	bad []map[string]float64
	// byPod holds the events of each warm canary pod. It is nil for stable pods and for Services.
	byPod map[podKey]events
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
	// targets holds the time of each target's first sample since start. It is nil if all counters began
	// with the release. others is the freshness of the other version's series.
	targets map[Target]time.Time
	others  Freshness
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

// seriesKey identifies a tracked series. The thresholds of a histogram share the memory of one id.
type seriesKey struct{ prefix, id string }

func (k seriesKey) isBad() bool { return k.prefix != totalKey }

// tracked is the state of one counter series.
type tracked struct {
	counter judge.Counter
	owner   string
	from    Target
	// gaps holds the intervals between the latest samples.
	gaps                                  []time.Duration
	isIgnored, isRefused, isBad, isCommon bool
	// mixed and drops are nil for bad events, which are most series of a histogram.
	mixed *mixedSeries
	drops *dropDetector
	// slice is nil if the series is only part of the total.
	slice *growingSlice
}

// keptGaps is the maximum length of tracked.gaps.
const keptGaps = 10

// CounterQuery reads the counters of a set of owners, one limited time range at a time.
type CounterQuery struct {
	portion time.Duration
	read    func(ctx context.Context, owners []string, from, to time.Time) (counters, error)
}

// newHistory returns a History for series that start from zero in the release, such as those of canary pods.
func newHistory(start time.Time, warmUp time.Duration) *History {
	return &History{
		start: start, origin: judge.Zero, warmUp: min(warmUp, LongestWarmUp), earliest: start.Add(-Lookback), Until: start.Add(-Lookback),
		owners: map[string]bool{}, byPod: map[podKey]events{}, series: map[seriesKey]*tracked{}, born: map[string]time.Time{}, labels: map[string]int{},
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
	if first, ok := h.targets[ScrapedFrom(s)]; ok {
		return first
	}
	return h.start
}

// Count reads new samples and returns the counts up to now. Progress is kept on error. Samples that are
// read again are not counted twice.
func (h *History) Count(ctx context.Context, query CounterQuery, owners []string, now time.Time) (Counted, error) {
	unknown := slices.DeleteFunc(slices.Clone(owners), func(owner string) bool { return h.owners[owner] })
	// Owners are listed soon after they start, so a new owner has only recent samples.
	from := Later(h.earliest, h.Until.Add(-Portion))
	if err := read(ctx, query, unknown, from, h.Until, func(c counters, _ time.Time) { h.add(c) }); err != nil {
		return Counted{}, err
	}
	for _, owner := range unknown {
		h.owners[owner] = true
	}
	err := read(ctx, query, owners, h.Until, now, func(c counters, end time.Time) {
		h.add(c)
		h.settle(end, now)
	})
	if err != nil {
		return Counted{}, err
	}
	return h.counted(), nil
}

// settle advances Until after a read up to end. It is called for each chunk, because reading a long
// release may take several evaluations.
func (h *History) settle(end, now time.Time) {
	border := settledAt(Later(h.fresh().Newest, h.Heard), now)
	if border.After(end) {
		border = end
	}
	h.Until = Later(h.Until, border)
}

// read queries the owners' samples in chunks, and calls add with each chunk and its end time.
func read(ctx context.Context, query CounterQuery, owners []string, from, to time.Time, add func(c counters, end time.Time)) error {
	for length := query.portion; len(owners) > 0 && from.Before(to); {
		end := from.Add(length)
		if end.After(to) {
			end = to
		}
		c, err := query.read(ctx, owners, from, end)
		if asked := end.Sub(from); TooLarge(err) && asked > leastPortion {
			length = asked / 2
			continue
		}
		if err != nil {
			return err
		}
		add(c, end)
		from = end
	}
	return nil
}

// TooLarge reports whether err means that a query exceeded a size limit.
func TooLarge(err error) bool { return metrics.AnswerTooLarge.Describes(err) }

// settledAt returns the time up to which all samples have arrived. It is relative to the server's newest
// sample, to allow for ingestion delay, but at most longestLag before now.
func settledAt(newest, now time.Time) time.Time {
	if newest.After(now) {
		newest = now
	}
	border := newest.Add(-Settled)
	if latest := now.Add(-longestLag); latest.After(border) {
		return latest
	}
	return border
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
			if at, ok := h.targets[from]; !ok || first.Before(at) {
				h.targets[from] = first
			}
		}
		h.others = h.others.with(c.others)
	}
	// Determine each owner's age from all its series before counting any of them.
	for _, series := range lists {
		h.noteFirstSamples(series)
	}
	h.slices.admit(c.measure, c.total)
	origin := h.origin
	if c.clocks {
		origin = judge.Unknown
	}
	ids := h.identify(c.total)
	total, warm := h.increases(c.measure, totalKey, c.total, ids, origin, nil)
	h.requests.flush()
	h.keepLatest()
	for i, series := range c.bad {
		if len(h.windows) == i {
			h.windows = append(h.windows, judge.Windows{Start: h.start})
			h.warm = append(h.warm, judge.Windows{Start: h.start})
			h.bad = append(h.bad, map[string]float64{})
			h.splitsBucket = append(h.splitsBucket, false)
		}
		h.splitsBucket[i] = h.splitsBucket[i] || i < len(c.splitsBucket) && c.splitsBucket[i]
		if !hasThresholds {
			ids = h.identify(series)
		}
		bad, warmBad := h.increases(c.measure, badKeyOf(i), series, ids, h.origin, h.bad[i])
		h.windows[i] = h.windows[i].Merge(judge.Count(h.start, bad, total))
		h.warm[i] = h.warm[i].Merge(judge.Count(h.start, warmBad, warm))
	}
}

// noteFirstSamples records the time of each owner's first sample.
func (h *History) noteFirstSamples(series []metrics.Series) {
	for _, s := range series {
		if len(s.Samples) > 0 {
			h.born[s.Owner] = Earlier(h.born[s.Owner], s.Samples[0].Time)
		}
	}
}

// seriesID holds the key of a series, and the time after which it is counted.
type seriesID struct {
	key  string
	from time.Time
}

// identify returns the IDs of the series, in the order in which they are counted.
func (h *History) identify(series []metrics.Series) []seriesID {
	ids := make([]seriesID, len(series))
	for i, s := range h.aliases.ordered(series) {
		ids[i] = seriesID{key(h.aliases.resolve(s.Labels)), h.from(s)}
	}
	return ids
}

// unread returns the samples without the leading ones that have been counted. Those are most of each read.
func (t *tracked) unread(samples []metrics.Sample) []metrics.Sample {
	last, ok := t.counter.Last()
	for ok && len(samples) > 0 && !samples[0].Time.After(last.Time) {
		samples = samples[1:]
	}
	return samples
}

// increases returns the new increases of the series, for all owners and for warm owners.
func (h *History) increases(m Measure, prefix string, series []metrics.Series, ids []seriesID, origin judge.Origin, owners map[string]float64) (all, warm []judge.Increase) {
	for n, s := range h.aliases.ordered(series) {
		t := h.track(m, prefix, ids[n].key, s)
		s.Samples = t.unread(s.Samples)
		if prefix == totalKey || t.isIgnored {
			t.gaps = t.gapsWith(s.Samples)
		}
		increases := t.counter.Increases(Samples(s), ids[n].from, origin)
		if t.isIgnored { // Errors beyond the number of probes are those of users.
			increases = slices.DeleteFunc(increases, func(i judge.Increase) bool {
				return !t.isBad || i.Time.Sub(h.born[s.Owner]) < startupTime || !m.Probes.IsTooMany(s.Labels, i.Count, median(slices.Clone(t.gaps)))
			})
		}
		h.addToSlice(m, prefix, t, increases)
		if prefix == totalKey {
			t.drops.add(s.Samples)
			if last, _ := t.counter.Last(); !t.isCommon && (t.isBad || last.Value >= judge.MinTotal) {
				t.isCommon = true
				h.common.See(s.Labels)
			}
			if h.requests.add(m, t, s.Samples, increases); t.isRefused && m.OmitsRefused {
				continue
			}
		}
		for _, i := range increases {
			all = append(all, i)
			if owners != nil {
				owners[s.Owner] += i.Count
			}
			if prefix == totalKey {
				h.latest[s.Owner] = append(h.latest[s.Owner], i)
			}
			if h.isWarm(s.Owner, i.Time) {
				warm = append(warm, i)
				if k := (podKey{s.Owner, prefix}); h.byPod != nil {
					h.byPod[k] = h.byPod[k].with(h.start, i)
				}
			}
		}
	}
	return all, warm
}

func (h *History) isWarm(owner string, at time.Time) bool {
	return h.warmUp == 0 || at.Sub(h.born[owner]) > h.warmUp
}

// track returns the state of a series, and creates it if the series is new.
func (h *History) track(m Measure, prefix, id string, s metrics.Series) *tracked {
	k := seriesKey{prefix, id}
	if t, ok := h.series[k]; ok {
		return t
	}
	t := &tracked{owner: s.Owner, from: ScrapedFrom(s), isIgnored: m.Ignores(s.Labels), isBad: m.isBadSeries(s.Labels)}
	h.trackSlice(m, prefix, t, s.Labels)
	if h.series[k] = t; prefix != totalKey {
		return t
	}
	t.mixed, t.drops = &mixedSeries{}, &dropDetector{}
	h.totals++
	h.metric.See(s.Labels)
	for label := range s.Labels {
		h.labels[label]++
	}
	h.countsRequests = h.countsRequests || probes.CountsRequests(s.Labels)
	t.isRefused = !t.isBad && m.isRefusedSeries(s.Labels)
	switch label, path := probes.Path(s.Labels); {
	case m.Probes.IsDedicated(s.Labels):
		h.probePaths.See(map[string]string{label: path})
	case !t.isRefused && !t.isBad:
		t.mixed.probes = m.Probes.Mixed(s.Labels)
	}
	return t
}

// keepLatest trims each owner's events to the newest judge.MinTotal.
func (h *History) keepLatest() {
	for owner, events := range h.latest {
		slices.SortFunc(events, func(a, b judge.Increase) int { return a.Time.Compare(b.Time) })
		first, sum := len(events), 0.0
		for first > 0 && sum < judge.MinTotal {
			first--
			sum += events[first].Count
		}
		h.latest[owner] = slices.Clone(events[first:])
	}
}

// fresh returns the freshness of the series of total events.
func (h *History) fresh() Freshness {
	f := h.others
	var gaps []time.Duration
	for key, t := range h.series {
		if last, ok := t.counter.Last(); ok && !key.isBad() {
			f.Newest = Later(f.Newest, last.Time)
			gaps = append(gaps, t.gaps...)
		}
	}
	if usual := median(gaps); usual > 0 {
		f.Interval = usual
	}
	return f
}

// with returns f updated with the given series.
func (f Freshness) with(series []metrics.Series) Freshness {
	if last := Newest(series); last.After(f.Newest) {
		f.Newest = last
	}
	if usual := IntervalOf(series); usual > 0 {
		f.Interval = usual
	}
	return f
}

// gapsWith returns the latest intervals between samples, including the given new samples.
func (t *tracked) gapsWith(samples []metrics.Sample) []time.Duration {
	last, ok := t.counter.Last()
	gaps := t.gaps
	for _, s := range samples {
		gap := s.Time.Sub(last.Time)
		if ok && gap <= 0 {
			continue
		}
		if ok {
			gaps = append(gaps, gap)
		}
		last.Time, ok = s.Time, true
	}
	return gaps[max(0, len(gaps)-keptGaps):]
}

// Key prefixes, which are needed because one series can count toward both bad and total events.
const badKey, totalKey = "bad:", "total:"

func badKeyOf(threshold int) string { return badKey + strconv.Itoa(threshold) }

// separator never occurs in UTF-8.
const separator = "\xff"

// key returns a unique key for a label set.
func key(labels map[string]string) string {
	names, text := make([]string, 0, 16), make([]byte, 0, 512)
	for name := range labels {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		text = append(append(append(append(text, name...), separator...), labels[name]...), separator...)
	}
	return string(text)
}

// Samples converts the samples of a series to judge.Sample.
func Samples(s metrics.Series) []judge.Sample {
	list := make([]judge.Sample, len(s.Samples))
	for i, sample := range s.Samples {
		list[i] = judge.Sample(sample)
	}
	return list
}
