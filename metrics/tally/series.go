package tally

import (
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/probes"
)

// tracked is the state of one counter series. It is small, because a release may have tens of thousands.
type tracked struct {
	// at is the time of the last sample in nanoseconds, or zero, and value is its value.
	at    int64
	value float64
	// spelling is the exact key of the labels with which the series was last returned.
	spelling uint64
	// above holds the values of a histogram's thresholds at that time.
	above  []float64
	target *target
	// slice is nil if the series is only part of the total.
	slice *growingSlice
	// mixed is nil unless the series may count probes, and drops until it has dropped.
	mixed *mixedSeries
	drops *dropDetector

	isTotal, isIgnored, isRefused, isDenied, isRedirect, isBad, isCommon bool
}

// target is the state of one scrape target, for one owner.
type target struct {
	podTarget
	// scrapes holds the times of the latest samples of total events in nanoseconds, oldest first.
	scrapes []int64
}

// keptScrapes is the maximum length of target.scrapes.
const keptScrapes = keptGaps + 1

// see records the times of samples.
func (t *target) see(samples []metrics.Sample) {
	for _, s := range samples[max(0, len(samples)-keptScrapes):] {
		if at, ok := slices.BinarySearch(t.scrapes, s.Time.UnixNano()); !ok {
			t.scrapes = slices.Insert(t.scrapes, at, s.Time.UnixNano())
			t.scrapes = slices.Delete(t.scrapes, 0, max(0, len(t.scrapes)-keptScrapes))
		}
	}
}

// gaps returns the intervals between the latest scrapes.
func (t *target) gaps() (gaps []time.Duration) {
	for i := 1; i < len(t.scrapes); i++ {
		gaps = append(gaps, time.Duration(t.scrapes[i]-t.scrapes[i-1]))
	}
	return gaps
}

// seriesSeed makes the keys of series unpredictable, because outsiders choose label values.
var seriesSeed = maphash.MakeSeed()

// seriesKeys returns the key of a series, and that of all its spellings in upper and lower case. One series
// can count toward both bad and total events.
func seriesKeys(labels map[string]string, isTotal bool) (exact, folded uint64) {
	exact = maphash.Comparable(seriesSeed, isTotal)
	folded = ^exact
	for name, value := range labels {
		label := [2]string{name, value}
		hash := maphash.Comparable(seriesSeed, label)
		exact += hash
		if lower := [2]string{strings.ToLower(name), strings.ToLower(value)}; lower != label {
			hash = maphash.Comparable(seriesSeed, lower)
		}
		folded += hash
	}
	return exact, folded
}

// An answer holds the series of total or of bad events that one read has returned.
type answer struct {
	series  []metrics.Series
	isTotal bool
	// spellings holds their exact keys, once those are needed.
	spellings map[uint64]bool
}

// find returns the key of the nth series in h.series, and its exact key. A store that ignores case may spell a series
// differently in each answer, so labels that differ only in case are two series only if one answer has both.
func (h *History) find(a *answer, n int) (key, spelling uint64) {
	if spelling, key = seriesKeys(h.aliases.resolve(a.series[n].Labels), a.isTotal); h.series[spelling] != nil {
		return spelling, spelling
	}
	t := h.series[key]
	if t == nil || t.spelling == spelling {
		return key, spelling
	}
	if a.spellings == nil {
		a.spellings = make(map[uint64]bool, len(a.series))
		for _, s := range a.series {
			exact, _ := seriesKeys(h.aliases.resolve(s.Labels), a.isTotal)
			a.spellings[exact] = true
		}
	}
	if a.spellings[t.spelling] {
		return spelling, spelling
	}
	return key, spelling
}

// unread returns the samples without the leading ones up to a time in nanoseconds.
func unread(samples []metrics.Sample, last int64) []metrics.Sample {
	for last != 0 && len(samples) > 0 && samples[0].Time.UnixNano() <= last {
		samples = samples[1:]
	}
	return samples
}

// increasesAfter continues a counter whose last sample had the given time and value. See [judge.Counter.Increases].
func increasesAfter(at int64, value float64, samples []metrics.Sample, from time.Time, origin judge.Origin) ([]judge.Increase, judge.Sample) {
	var counter judge.Counter
	if at != 0 {
		counter.Increases([]judge.Sample{{Time: time.Unix(0, at), Value: value}}, from, judge.Unknown)
	}
	const usualSamples = 48 // So many stay on the stack.
	increases := counter.Increases(appendSamples(make([]judge.Sample, 0, usualSamples), samples), from, origin)
	last, _ := counter.Last()
	return increases, last
}

// watchDrops passes new samples to the detector, which begins with the first drop.
func (t *tracked) watchDrops(samples []metrics.Sample) {
	last := metrics.Sample{Value: t.value}
	if t.at != 0 {
		last.Time = time.Unix(0, t.at)
	}
	for ; t.drops == nil && len(samples) > 0; last, samples = samples[0], samples[1:] {
		if samples[0].Value < last.Value {
			t.drops = &dropDetector{last: last}
			break
		}
	}
	if t.drops != nil {
		t.drops.add(samples)
	}
}

// track returns the state of the nth series, and creates it if the series is new.
func (h *History) track(m Measure, a *answer, n int) *tracked {
	s, isTotal := a.series[n], a.isTotal
	k, spelling := h.find(a, n)
	if t, ok := h.series[k]; ok {
		t.spelling = spelling
		return t
	}
	from := podTarget{s.Owner, ScrapedFrom(s)}
	if h.byTarget[from] == nil {
		h.byTarget[from] = &target{podTarget: from}
	}
	t := &tracked{spelling: spelling, target: h.byTarget[from], isTotal: isTotal, isIgnored: m.Ignores(s.Labels), isBad: m.isBadSeries(s.Labels)}
	h.trackSlice(m, t, s.Labels)
	if h.series[k] = t; !isTotal {
		return t
	}
	t.above = make([]float64, len(m.Bounds))
	h.totals++
	h.unshareMetric()
	h.metric.See(s.Labels)
	for label := range s.Labels {
		h.labels[label]++
	}
	h.countsRequests = h.countsRequests || probes.CountsRequests(s.Labels)
	t.isRefused, t.isRedirect = !t.isBad && m.isRefusedSeries(s.Labels), !t.isBad && isRedirect(s.Labels)
	t.isDenied = t.isRefused && !mayBeNotFound(s.Labels)
	if label, path := m.Probes.Path(s.Labels); m.Probes.IsDedicated(s.Labels) {
		h.probePaths.See(map[string]string{label: path})
	} else if list := m.Probes.Mixed(s.Labels); len(list) > 0 && !t.isRefused && !t.isBad {
		t.mixed = &mixedSeries{probes: list}
	}
	return t
}

// Samples converts the samples of a series to judge.Sample.
func Samples(s metrics.Series) []judge.Sample {
	return appendSamples([]judge.Sample{}, s.Samples)
}

func appendSamples(list []judge.Sample, samples []metrics.Sample) []judge.Sample {
	list = slices.Grow(list, len(samples))
	for _, sample := range samples {
		list = append(list, judge.Sample(sample))
	}
	return list
}
