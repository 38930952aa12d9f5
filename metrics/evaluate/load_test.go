package evaluate

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// phase is a period, up to a time in seconds, with a constant rate of requests and a constant median duration.
type phase struct{ until, rate, median float64 }

// phased is a source with a lognormal histogram for each pod or Service, which goes through phases.
type phased struct {
	*fixture
	phases map[string][]phase
	names  []string
	err    error
	// weight and nextWeight are those of the request.
	weight, nextWeight int32
}

func newPhased(stable, canary []phase) *phased {
	return &phased{
		fixture: &fixture{scrape: 15, pods: []pod{steady("s", -3600, 1, 0), steady("c", 0, 1, 0)}},
		phases:  map[string][]phase{"s": stable, "c": canary},
	}
}

func (f *phased) Names(context.Context, metrics.Owners, time.Time) ([]string, error) {
	return f.names, f.err
}

func (f *phased) Histograms(_ context.Context, _ v1alpha1.Selector, owners metrics.Owners, start, end time.Time) (all []metrics.Histogram, _ error) {
	for _, name := range owners.Names {
		h, index := metrics.Histogram{Owner: name, Labels: map[string]string{"__name__": "request_seconds", "pod": name}}, strings.Index("sc", name)
		for _, t := range f.scrapes(index, start, end) {
			d := metrics.Distribution{Time: after(t)}
			for upper := 1.0 / 256; upper < 100; upper *= 2 {
				events, from := 0.0, f.pods[index].born+10
				for _, p := range f.phases[name] {
					share := (math.Erf(math.Log(upper/p.median)) - math.Erf(math.Log(upper/2/p.median))) / 2
					events, from = events+max(0, min(t, p.until)-from)*p.rate*share, p.until
				}
				if events = math.Round(events); events > 0 {
					d.Count, d.Buckets = d.Count+events, append(d.Buckets, metrics.Bucket{Lower: upper / 2, Upper: upper, Count: events})
				}
			}
			h.Samples = append(h.Samples, d)
		}
		all = append(all, h)
	}
	return all, nil
}

// verdict returns the verdict on latency after ten minutes.
func (f *phased) verdict(t *testing.T, isSignal bool) metrics.Verdict {
	t.Helper()
	metric := &v1alpha1.LatencyMetric{Histogram: "request_seconds"}
	r := f.request(600, template(v1alpha1.Metric{Name: "latency", Type: v1alpha1.MetricLatency, Latency: metric}))
	r.WarmUp, r.StableServices, r.CanaryServices = time.Minute, []string{"s"}, []string{"c"}
	r.Weight, r.NextWeight = f.weight, f.nextWeight
	if isSignal {
		*metric = v1alpha1.LatencyMetric{Signal: v1alpha1.SignalRequestDuration}
		r.Requests = &metrics.RequestCounters{ServiceLabel: "pod", Durations: []v1alpha1.Selector{"request_seconds"}}
	}
	v, err := New(func(context.Context, string) (metrics.Source, error) { return f, nil }).Evaluate(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestBusierCanary(t *testing.T) {
	for name, tc := range map[string]struct {
		canary  phase
		want    v1alpha1.VerdictValue
		message string
	}{
		"EqualLoad":        {phase{600, 10, 0.1}, v1alpha1.VerdictFail, "times as many"},
		"AsFastAsBefore":   {phase{600, 40, 0.1}, v1alpha1.VerdictPass, "Canary pods are busier"},
		"SlowerThanBefore": {phase{600, 40, 0.15}, v1alpha1.VerdictFail, "times as many"},
		"Overloaded":       {phase{600, 90, 0.3}, v1alpha1.VerdictNoFailure, "more load than stable pods had before"},
		"OverloadedIsFast": {phase{600, 90, 0.1}, v1alpha1.VerdictPass, ""},
	} {
		for _, isSignal := range []bool{false, true} {
			got := newPhased([]phase{{0, 50, 0.1}, {600, 10, 0.05}}, []phase{tc.canary}).verdict(t, isSignal)
			if got.Step != tc.want || !strings.Contains(got.Message, tc.message) {
				t.Errorf("%s, signal %t: got %s %q, want %s %q", name, isSignal, got.Step, got.Message, tc.want, tc.message)
			}
		}
	}
}

func TestUnevenScrapesAreNoLoad(t *testing.T) {
	canary, stable := []podLoad{{4000, 1}, {2000, 1}, {4000, 1}}, []podLoad{{2000, 1}, {4000, 1}, {2000, 1}}
	if windows, _ := busierFor(canary, stable, 1); windows > 0 {
		t.Errorf("the canary is busier in %d windows, but only its scrapes fall differently", windows)
	}
}

func TestFailureShowsItsPeriod(t *testing.T) {
	got := newPhased([]phase{{600, 50, 0.1}}, []phase{{480, 50, 0.05}, {600, 50, 0.2}}).verdict(t, false)
	var canary, canaryTotal, stable, stableTotal float64
	if _, err := fmt.Sscanf(got.Metrics[0].Canary+" "+got.Metrics[0].Stable, "%g/%g %g/%g", &canary, &canaryTotal, &stable, &stableTotal); err != nil {
		t.Fatal(err)
	}
	if got.Step != v1alpha1.VerdictFail || canaryTotal > 6000 || canary/canaryTotal < 1.5*stable/stableTotal {
		t.Errorf("got %s %q, want a failure with the counts of the last two minutes", got.Step, got.Message)
	}
}

func TestJVM(t *testing.T) {
	for name, tc := range map[string]struct {
		canary []phase
		err    metrics.Failure
		want   v1alpha1.VerdictValue
	}{
		"Cold":         {canary: []phase{{600, 1, 0.3}}, want: v1alpha1.VerdictNoFailure},
		"ColdIsFast":   {canary: []phase{{600, 8, 0.08}}, want: v1alpha1.VerdictPass},
		"FarTooSlow":   {canary: []phase{{600, 1, 3}}, want: v1alpha1.VerdictFail},
		"StaysSlow":    {canary: []phase{{600, 6, 0.4}}, want: v1alpha1.VerdictFail},
		"Warm":         {canary: []phase{{200, 20, 0.2}, {600, 20, 0.1}}, want: v1alpha1.VerdictPass},
		"WarmIsSlower": {canary: []phase{{600, 40, 0.13}}, want: v1alpha1.VerdictFail},
		"SourceDown":   {canary: []phase{{600, 1, 0.3}}, err: metrics.SourceUnavailable, want: v1alpha1.VerdictNoData},
		"NamesRefused": {canary: []phase{{600, 1, 0.3}}, err: metrics.BadQuery, want: v1alpha1.VerdictFail},
	} {
		for _, isSignal := range []bool{false, true} {
			f := newPhased([]phase{{600, 50, 0.1}}, tc.canary)
			if f.names = []string{"jvm_memory_used_bytes"}; tc.err != "" {
				f.names, f.err = nil, &metrics.Error{Failure: tc.err, Message: "no names"}
			}
			got := f.verdict(t, isSignal)
			if got.Step != tc.want {
				t.Errorf("%s, signal %t: got %s %q, want %s", name, isSignal, got.Step, got.Message, tc.want)
			}
			if tc.want == v1alpha1.VerdictNoFailure && !got.SoonestPass.After(after(3600)) {
				t.Errorf("%s, signal %t: a pass is expected at %s, so the step would wait in vain", name, isSignal, got.SoonestPass)
			}
		}
	}
}

// TestJVMWarmsUpInLaterStep checks that a step leaves a long warm-up to a partial step with far more requests.
func TestJVMWarmsUpInLaterStep(t *testing.T) {
	for next, waits := range map[int32]bool{2500: false, 700: true, v1alpha1.FullWeight: true} {
		f := newPhased([]phase{{600, 76, 0.1}}, []phase{{600, 4, 0.16}})
		f.names, f.weight, f.nextWeight = []string{"jvm_memory_used_bytes"}, 500, next
		if got := f.verdict(t, false); got.Step != v1alpha1.VerdictNoFailure || got.SoonestPass.Before(after(1800)) != waits {
			t.Errorf("before a weight of %d: got %s %q, and a pass at %s, want a wait: %t", next, got.Step, got.Message, got.SoonestPass, waits)
		}
	}
}
