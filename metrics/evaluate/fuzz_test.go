package evaluate

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// recorded is a source that returns stored samples, which may be unordered or invalid.
type recorded struct {
	metrics.Source
	series     []metrics.Series
	histograms []metrics.Histogram
}

func (r *recorded) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	s, err := promql.ParseSelector(string(selector))
	if err != nil {
		return nil, err
	}
	var found []metrics.Series
	for _, one := range r.series {
		if s.Matches(one.Labels) && slices.Contains(owners.Names, one.Owner) {
			one.Samples = slices.DeleteFunc(slices.Clone(one.Samples), func(s metrics.Sample) bool { return !s.Time.After(start) || s.Time.After(end) })
			found = append(found, one)
		}
	}
	return found, nil
}

func (r *recorded) Histograms(_ context.Context, _ v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	var found []metrics.Histogram
	for _, one := range r.histograms {
		if slices.Contains(owners.Names, one.Owner) {
			one.Samples = slices.DeleteFunc(slices.Clone(one.Samples), func(d metrics.Distribution) bool { return !d.Time.After(start) || d.Time.After(end) })
			found = append(found, one)
		}
	}
	return found, nil
}

// Faults that can affect a scrape.
const (
	noFault = iota
	missed
	notANumber
	infinite
	negative
	repeated
	swapped
	restarted
	faults
)

// record adds a pod that serves ten requests per second and is scraped every 15 seconds. Each byte of
// wrong selects the fault for one scrape.
func (r *recorded) record(name string, from, share float64, times []metrics.Bucket, wrong []byte) {
	r.recordUntil(name, from, share, times, wrong, 1200)
}

// recordUntil is like record, with a custom end time.
func (r *recorded) recordUntil(name string, from, share float64, times []metrics.Bucket, wrong []byte, until float64) {
	p := steady(name, from, 10, share)
	p.times = times
	list := []metrics.Series{}
	for _, c := range p.counters() {
		c.labels["pod"] = name
		list = append(list, metrics.Series{Owner: name, Labels: c.labels})
	}
	h := metrics.Histogram{Owner: name, Labels: map[string]string{"__name__": "request_seconds", "pod": name}}
	for i, t := 0, from+15; t < until; i, t = i+1, t+15 {
		fault := byte(noFault)
		if i < len(wrong) {
			fault = wrong[i] % faults
		}
		if fault == missed {
			continue
		}
		if fault == restarted {
			// Vary the age, because a reset to the same value looks like an idle counter.
			q := steady(name, t-5-float64(i%300), 10, share)
			p.served, p.failed = q.served, q.failed
		}
		for j, c := range p.counters() {
			list[j].Samples = disturb(append(list[j].Samples, metrics.Sample{Time: after(t), Value: corrupt(fault, c.count(t))}), fault)
		}
		d := p.distribution(t)
		for j := range d.Buckets {
			d.Buckets[j].Count = corrupt(fault, d.Buckets[j].Count)
		}
		h.Samples = disturb(append(h.Samples, d), fault)
	}
	r.series, r.histograms = append(r.series, list...), append(r.histograms, h)
}

// corrupt returns an invalid value if the fault calls for one.
func corrupt(fault byte, value float64) float64 {
	switch fault {
	case notANumber:
		return math.NaN()
	case infinite:
		return math.Inf(1)
	case negative:
		return -value - 1
	}
	return value
}

// disturb swaps or repeats the last samples if the fault calls for it.
func disturb[T any](samples []T, fault byte) []T {
	last := len(samples) - 1
	switch {
	case fault == repeated:
		return append(samples, samples[last])
	case fault == swapped && last > 0:
		samples[last-1], samples[last] = samples[last], samples[last-1]
	}
	return samples
}

// FuzzSamples checks that a slow canary with 50% errors never passes, however the samples are corrupted.
func FuzzSamples(f *testing.F) {
	f.Add([]byte{}, []byte{})
	f.Add([]byte{noFault, missed, notANumber, infinite, negative, repeated, swapped, restarted}, []byte{})
	f.Add([]byte{restarted, restarted, restarted}, []byte{swapped, swapped, notANumber, repeated})
	f.Add(slices.Repeat([]byte{infinite}, 80), []byte{})
	f.Add(slices.Repeat([]byte{missed}, 80), slices.Repeat([]byte{infinite}, 400))
	f.Add(slices.Repeat([]byte{noFault, restarted}, 40), slices.Repeat([]byte{negative, noFault, missed}, 120))
	late := []metrics.Bucket{{Upper: 2.5}, {Upper: 10, Count: 1}}
	f.Fuzz(func(t *testing.T, canary, stable []byte) {
		r := &recorded{}
		r.record("canary-1", 0, 0.5, late, canary)
		r.record("canary-2", 100, 0.5, late, canary)
		for _, name := range []string{"stable-1", "stable-2", "stable-3"} {
			r.record(name, -4000, 0, fast, stable)
		}
		e := New(func(context.Context, string) (metrics.Source, error) { return r, nil })
		for _, metric := range []v1alpha1.Metric{errorRate("1%"), errorRate(""), slowness(), crashes()} {
			for _, at := range []float64{20, 130, 400, 1200} {
				request := (&fixture{}).request(at, template(metric))
				request.CanaryPods, request.StablePods = []string{"canary-1", "canary-2"}, []string{"stable-1", "stable-2", "stable-3"}
				got, err := e.Evaluate(t.Context(), request)
				if err != nil {
					t.Fatal(err)
				}
				if got.Value == pass || got.Step == pass || rank[got.Value] == 0 {
					t.Errorf("%s at %v s: %s, step %s: %s", metric.Name, at, got.Value, got.Step, got.Message)
				}
			}
		}
	})
}
