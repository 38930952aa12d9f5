package tally

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// Settled is the age after which no more samples come.
	Settled = 5 * time.Minute
	// Portion is the longest time that is read at once, and histogramPortion that of histograms,
	// of which each sample is as long as dozens of a counter. It is halved where the answer is
	// too large, down to about leastPortion.
	Portion, histogramPortion, leastPortion = 2 * time.Hour, 10 * time.Minute, 5 * time.Minute
	// longestLag is how far behind a server may be whose samples all count. Of one
	// that lags more, those of the gap count where no counter was reset in it.
	longestLag = 6 * time.Hour
	// LongestWarmUp leaves a pod from before the release warm at its start: of such a pod
	// no more than lookback is read.
	LongestWarmUp = Lookback - time.Minute
)

// History is what has been counted of a Ratio so far. It saves reading: a
// release that lasts for days is not read from its beginning at each look. It
// holds nothing but sums of samples, so that one who begins without it, and reads
// them all, has the same.
type History struct {
	start  time.Time
	origin judge.Origin
	// warmUp is how long after its first sample an owner is cold.
	warmUp time.Duration
	// until is up to when all samples of the owners have been read. Newer ones may have
	// been, and are read again.
	Until  time.Time
	owners map[string]bool
	series map[string]*tracked
	// born is the time of the first sample of each owner.
	born map[string]time.Time
	// windows of each question, and what of them is of owners that are warm.
	windows, warm []judge.Windows
	// bad events of each question by owner.
	bad []map[string]float64
	// byPod are the events of each warm pod of the canary, nil for other parties.
	byPod map[podKey]events
	// torn are the questions that some histogram cannot answer.
	torn []bool
	// heard is up to when the source has samples of others. Owners without any until then
	// had no events.
	Heard time.Time
	// totals is the number of counters of all events, and labels how many of them have each
	// label.
	totals int
	labels map[string]int
	// metric is what these labels have been.
	metric promql.Metric
	// targets are the times of the first sample since start of each of those that have
	// counted before, nil where all began with the release. besides is what is known of
	// the series of the other version.
	targets map[Target]time.Time
	besides Freshness
	// latest are the newest events of each owner: enough of them to tell whether it has work.
	latest map[string][]judge.Increase
}

// Freshness of series: the time of the newest sample, and that between two scrapes,
// zero when it is not known yet.
type Freshness struct {
	Newest   time.Time
	Interval time.Duration
}

// tracked is one counter.
type tracked struct {
	counter judge.Counter
	owner   string
	from    Target
	// gaps between its last samples.
	gaps []time.Duration
}

// keptGaps is how many gaps between samples are kept of a counter.
const keptGaps = 10

// Counted is what the counters of one version say at a look.
type Counted struct {
	Windows, Warm []judge.Windows
	// owners with samples of the total.
	Owners map[string]bool
	// Of those samples, and of those of the other version where its series are read too.
	Freshness
	// lives of the owners.
	Lives map[string]Life
	// anyBad tells whether there is a counter of bad events at all.
	AnyBad bool
	// totals is the number of counters of all events, and labels how many of them have each
	// label.
	Totals int
	labels map[string]int
	// metric is what these labels have been.
	Metric promql.Metric
	// busy is since when each owner has had judge.MinTotal events, of those that have had so many
	// and are still there. gone is how many are not.
	Busy map[string]time.Time
	Gone int
	// culprits are, for each question, the owner with nearly all bad events, empty where
	// there is none or only one owner.
	Culprits []string
	// byPod are the events of each warm pod of the canary.
	byPod map[podKey]events
	// torn are the questions that some histogram cannot answer.
	Torn []bool
	// elsewhere is the time of the newest sample of bad events that others count than all
	// events, such as an exporter, of owners that are there. Zero where there is none.
	Elsewhere time.Time
}

// culprit is the one of several owners with nearly all bad events, if there is one.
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

// Of a question are its windows.
func (c Counted) Of(question int) judge.Windows {
	if question < len(c.Windows) {
		return c.Windows[question]
	}
	return judge.Windows{}
}

// CounterQuery reads the counters of owners between two times, which are no more than a portion
// apart.
type CounterQuery struct {
	portion time.Duration
	read    func(ctx context.Context, owners []string, from, to time.Time) (counters, error)
}

// newHistory is one of series that began with the release, as those of the canary's
// pods: each counts from zero.
func newHistory(start time.Time, warmUp time.Duration) *History {
	return &History{
		start: start, origin: judge.Zero, warmUp: min(warmUp, LongestWarmUp), Until: start.Add(-Lookback),
		owners: map[string]bool{}, byPod: map[podKey]events{}, series: map[string]*tracked{}, born: map[string]time.Time{}, labels: map[string]int{},
		latest: map[string][]judge.Increase{}, metric: promql.Metric{},
	}
}

// newOlderHistory is one of series that may be older than the release: those of the
// stable pods, and those of others than pods, such as proxies that call them. The
// scrapes around the start do not say on which side of it a request was.
func newOlderHistory(start time.Time, warmUp time.Duration) *History {
	h := newHistory(start, warmUp)
	h.targets, h.byPod = map[Target]time.Time{}, nil
	return h
}

// from is where a series begins to count: at the start, or, where its counter may be
// older than the release, at the first scrape since. What that one shows is left out.
func (h *History) from(s metrics.Series) time.Time {
	if first, ok := h.targets[ScrapedFrom(s)]; ok {
		return first
	}
	return h.start
}

// Count adds what has come since, and gives the counts up to now. An error leaves
// what was counted until then. Reading something again counts nothing twice, as
// each counter knows its last sample.
func (h *History) Count(ctx context.Context, ask CounterQuery, owners []string, now time.Time) (Counted, error) {
	unknown := slices.DeleteFunc(slices.Clone(owners), func(owner string) bool { return h.owners[owner] })
	// An owner is named soon after its birth, so of a long release the end suffices.
	from := Later(h.start.Add(-Lookback), h.Until.Add(-Portion))
	if err := read(ctx, ask, unknown, from, h.Until, func(c counters, _ time.Time) { h.add(c) }); err != nil {
		return Counted{}, err
	}
	for _, owner := range unknown {
		h.owners[owner] = true
	}
	err := read(ctx, ask, owners, h.Until, now, func(c counters, end time.Time) {
		h.add(c)
		h.settle(end, now)
	})
	if err != nil {
		return Counted{}, err
	}
	return h.counted(), nil
}

// settle notes up to when all has been read, now that it has been up to end. It does so
// portion by portion: a long release may take several looks to read.
func (h *History) settle(end, now time.Time) {
	border := settledAt(Later(h.fresh().Newest, h.Heard), now)
	if border.After(end) {
		border = end
	}
	h.Until = Later(h.Until, border)
}

// read asks for the samples of owners between two times, in portions. Each is added with
// the time of its end.
func read(ctx context.Context, ask CounterQuery, owners []string, from, to time.Time, add func(c counters, end time.Time)) error {
	for length := ask.portion; len(owners) > 0 && from.Before(to); {
		end := from.Add(length)
		if end.After(to) {
			end = to
		}
		c, err := ask.read(ctx, owners, from, end)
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

// TooLarge says that less has to be asked for at once.
func TooLarge(err error) bool {
	var failure *metrics.Error
	return errors.As(err, &failure) && failure.Failure == metrics.AnswerTooLarge
}

// settledAt is up to when all samples have come. Of a server that lags behind,
// these are only those before what it has, unless that is very long ago.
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

// add counts samples.
func (h *History) add(c counters) {
	if h.targets != nil {
		all := slices.Concat(append([][]metrics.Series{c.total, c.besides}, c.bad...)...)
		for from, first := range FirstScrapes(all, h.start) {
			if at, ok := h.targets[from]; !ok || first.Before(at) {
				h.targets[from] = first
			}
		}
		h.besides = h.besides.with(c.besides)
	}
	// All series of an owner tell its age, before any of them is counted.
	for _, series := range append([][]metrics.Series{c.total}, c.bad...) {
		h.age(series)
	}
	origin := h.origin
	if c.clocks {
		origin = judge.Unknown
	}
	total, warm := h.grown(totalKey, c.total, origin, nil)
	h.keepLatest()
	for i, series := range c.bad {
		if len(h.windows) == i {
			h.windows = append(h.windows, judge.Windows{Start: h.start})
			h.warm = append(h.warm, judge.Windows{Start: h.start})
			h.bad = append(h.bad, map[string]float64{})
			h.torn = append(h.torn, false)
		}
		h.torn[i] = h.torn[i] || i < len(c.torn) && c.torn[i]
		bad, warmBad := h.grown(badKeyOf(i), series, h.origin, h.bad[i])
		h.windows[i] = h.windows[i].Merge(judge.Count(h.start, bad, total))
		h.warm[i] = h.warm[i].Merge(judge.Count(h.start, warmBad, warm))
	}
}

// age notes when owners had their first sample.
func (h *History) age(series []metrics.Series) {
	for _, s := range series {
		if len(s.Samples) > 0 {
			h.born[s.Owner] = Earlier(h.born[s.Owner], s.Samples[0].Time)
		}
	}
}

// grown is by how much series have grown since the start, and what of it is of owners
// that are warm.
func (h *History) grown(prefix string, series []metrics.Series, origin judge.Origin, owners map[string]float64) (all, warm []judge.Increase) {
	for _, s := range series {
		k := prefix + key(s.Labels)
		t, ok := h.series[k]
		if !ok {
			t = &tracked{owner: s.Owner, from: ScrapedFrom(s)}
			h.series[k] = t
			if prefix == totalKey {
				h.totals++
				h.metric.See(s.Labels)
				for label := range s.Labels {
					h.labels[label]++
				}
			}
		}
		t.gaps = t.gapsWith(s.Samples)
		for _, i := range t.counter.Increases(Samples(s), h.from(s), origin) {
			all = append(all, i)
			if owners != nil {
				owners[s.Owner] += i.Count
			}
			if prefix == totalKey {
				h.latest[s.Owner] = append(h.latest[s.Owner], i)
			}
			if h.warmUp == 0 || i.Time.Sub(h.born[s.Owner]) > h.warmUp {
				warm = append(warm, i)
				if k := (podKey{s.Owner, prefix}); h.byPod != nil {
					h.byPod[k] = h.byPod[k].with(h.start, i)
				}
			}
		}
	}
	return all, warm
}

// keepLatest forgets the events of each owner that are older than the newest judge.MinTotal.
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

// work is since when each owner has had judge.MinTotal events, if it is still there, and how many
// owners are not.
func (h *History) work(there time.Time) (busy map[string]time.Time, gone int) {
	last := map[string]time.Time{}
	for key, t := range h.series {
		if sample, ok := t.counter.Last(); ok && !strings.HasPrefix(key, badKey) {
			last[t.owner] = Later(last[t.owner], sample.Time)
		}
	}
	busy = map[string]time.Time{}
	for owner, at := range last {
		sum := 0.0
		for _, i := range h.latest[owner] {
			sum += i.Count
		}
		switch {
		case at.Before(there):
			gone++
		case sum >= judge.MinTotal:
			busy[owner] = h.latest[owner][0].Time
		}
	}
	return busy, gone
}

// counted is what all counters say. It shares nothing that a later look changes.
func (h *History) counted() Counted {
	c := Counted{
		Windows: slices.Clone(h.windows), Warm: slices.Clone(h.warm),
		Totals: h.totals, labels: maps.Clone(h.labels), Metric: promql.Metric{}, Lives: map[string]Life{},
		Owners: map[string]bool{}, Freshness: h.fresh(), Culprits: make([]string, len(h.bad)), Torn: slices.Clone(h.torn),
	}
	for key, t := range h.series {
		if strings.HasPrefix(key, badKey) {
			c.AnyBad = true
		} else if last, ok := t.counter.Last(); ok {
			c.Owners[t.owner] = true
			c.Lives[t.owner] = Life{born: h.born[t.owner], seen: Later(c.Lives[t.owner].seen, last.Time)}
		}
	}
	c.Metric.Add(h.metric)
	there := c.Newest.Add(-MaxAge(c.Interval))
	c.Elsewhere = h.elsewhere(there)
	c.Busy, c.Gone = h.work(there)
	c.byPod = make(map[podKey]events, len(h.byPod))
	for k, e := range h.byPod {
		c.byPod[k] = slices.Clone(e)
	}
	for i, bad := range h.bad {
		if len(c.Owners) > 1 {
			c.Culprits[i] = culprit(bad)
		}
	}
	return c
}

// elsewhere is the time of the newest sample of bad events that others count than all
// events, of owners that were there at a time.
func (h *History) elsewhere(there time.Time) time.Time {
	own, alive := map[Target]bool{}, map[string]bool{}
	for key, t := range h.series {
		if last, ok := t.counter.Last(); ok && !strings.HasPrefix(key, badKey) {
			own[t.from] = true
			alive[t.owner] = alive[t.owner] || last.Time.After(there)
		}
	}
	newest := time.Time{}
	for key, t := range h.series {
		if last, ok := t.counter.Last(); ok && strings.HasPrefix(key, badKey) && alive[t.owner] && !own[t.from] {
			newest = Later(newest, last.Time)
		}
	}
	return newest
}

// fresh is the freshness of the counters of all events.
func (h *History) fresh() Freshness {
	f := h.besides
	var gaps []time.Duration
	for key, t := range h.series {
		if last, ok := t.counter.Last(); ok && !strings.HasPrefix(key, badKey) {
			f.Newest = Later(f.Newest, last.Time)
			gaps = append(gaps, t.gaps...)
		}
	}
	if usual := median(gaps); usual > 0 {
		f.Interval = usual
	}
	return f
}

// with is the freshness when more series have been read.
func (f Freshness) with(series []metrics.Series) Freshness {
	if last := Newest(series); last.After(f.Newest) {
		f.Newest = last
	}
	if usual := intervalOf(series); usual > 0 {
		f.Interval = usual
	}
	return f
}

// gapsWith are the last gaps when samples follow.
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

// The same series may be a counter of bad and of all events.
const badKey, totalKey = "bad:", "total:"

func badKeyOf(question int) string { return badKey + strconv.Itoa(question) }

// key tells a series from others.
func key(labels map[string]string) string {
	names, text := make([]string, 0, 16), make([]byte, 0, 512)
	for name := range labels {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		const separator = "\xff" // In no UTF-8 text.
		text = append(append(append(append(text, name...), separator...), labels[name]...), separator...)
	}
	return string(text)
}

// Samples in the words of the judge.
func Samples(s metrics.Series) []judge.Sample {
	list := make([]judge.Sample, len(s.Samples))
	for i, sample := range s.Samples {
		list[i] = judge.Sample(sample)
	}
	return list
}
