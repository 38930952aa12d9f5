package evaluate

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/tally"
)

// randomFixture returns a random fixture with pod churn, restarts, pods that are listed late, outages and
// late samples.
func randomFixture(random *rand.Rand, length float64) fixture {
	f := fixture{scrape: float64(5 + random.IntN(55))}
	canaries, stables := 1+random.IntN(5), random.IntN(8)
	if random.IntN(10) == 0 {
		stables = feed.MaxPods + random.IntN(10) // More than are compared.
	}
	for i := range canaries + stables {
		p := steady(fmt.Sprintf("canary-%d", i), random.Float64()*length, random.Float64()*20, random.Float64()*0.02)
		if i >= canaries {
			p = steady(fmt.Sprintf("stable-%d", i), random.Float64()*length, random.Float64()*20, random.Float64()*0.02)
			if random.IntN(4) > 0 { // Most are older than the release.
				p = steady(p.name, -random.Float64()*5000, random.Float64()*20, random.Float64()*0.02)
			}
		}
		p.times = fast
		switch random.IntN(6) {
		case 0, 1:
			if p.times = slow; i < canaries {
				p.times = crawling
			}
		case 2: // Different buckets.
			p.times = slow[1:]
		}
		level := random.Float64()
		p.level = func(t float64) float64 { return 100 + level*10 + math.Mod(t, 7) }
		if random.IntN(3) == 0 {
			p.gone = p.born + random.Float64()*length
		}
		if life := 50 + random.Float64()*length; random.IntN(2) == 0 {
			served, failed := p.served, p.failed
			p.served = func(t float64) float64 { return served(t - life*float64(int(max(0, t)/life))) }
			p.failed = func(t float64) float64 { return failed(t - life*float64(int(max(0, t)/life))) }
		}
		f.pods = append(f.pods, p)
	}
	for i := range f.pods {
		// A pod appears in requests some time after it starts.
		f.pods[i].listed = f.pods[i].born + random.Float64()*min(length, 5000)
	}
	if random.IntN(3) == 0 {
		from := random.Float64() * length
		f.late = [2]float64{from, from + random.Float64()*length/2}
	}
	for range random.IntN(3) {
		from := random.Float64() * length
		f.outages = append(f.outages, [2]float64{from, from + random.Float64()*length/4})
	}
	return f
}

// listOlderPods puts the pods that are older than the release into every request.
func (f *fixture) listOlderPods() {
	for i, p := range f.pods {
		if p.born < 0 {
			f.pods[i].listed = p.born
		}
	}
}

// TestCacheDoesNotChangeVerdict checks that an Evaluator with a warm cache always reaches the same verdict
// as a new Evaluator.
func TestCacheDoesNotChangeVerdict(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	// Thresholds are chosen once, from the pods that are listed then. Beyond the last, a percentile has only a bound.
	beyondLast := cmp.FilterPath(func(p cmp.Path) bool { return strings.HasSuffix(p.Last().String(), "P95") },
		cmp.Comparer(func(a, b string) bool { return a == b || strings.HasPrefix(a, ">") != strings.HasPrefix(b, ">") }))
	fineSlowness := slowness()
	fineSlowness.Latency.Tolerance = &v1alpha1.Tolerance{Absolute: "10us"}

	const mixedSeeds = 70
	seen := map[string]int{}
	for seed := range uint64(mixedSeeds + 10) {
		random := rand.New(rand.NewPCG(seed, 4))
		length := []float64{600, 3000, 8000}[random.IntN(3)]
		f := randomFixture(random, length)
		metric := []v1alpha1.Metric{errorRate("1%"), errorRate(""), errorRate("5%"), fineSlowness, crashes(), inUse()}[random.IntN(6)]
		if seed >= mixedSeeds {
			// What the default tolerance allows is also read once, so both Evaluators need the same pods for it.
			metric = slowness()
			f.listOlderPods()
		}
		if metric.Ratio != nil && random.IntN(2) == 0 {
			metric.Ratio.Bad = "failures_total" // This needs two queries.
		}
		warmUp := time.Duration(random.IntN(3)) * time.Minute
		e := f.evaluator()
		for at := 0.0; at < length*1.5; at += random.Float64() * length / 6 {
			r := f.request(at, template(metric))
			r.StepStart, r.WarmUp = after(at*random.Float64()), warmUp
			r.AllTraffic = seed%4 == 0 && at > length
			switch random.IntN(12) {
			case 0: // The source fails at a random query.
				f.err = &metrics.Error{Failure: metrics.SourceUnavailable, Message: "down"}
				f.after = len(f.queries) + random.IntN(12)
				if _, err := e.Evaluate(t.Context(), r); err != nil {
					t.Fatal(err)
				}
				f.err = nil
			case 1: // Another release of the workload is evaluated in between.
				other := r
				other.Release = 8
				if _, err := e.Evaluate(t.Context(), other); err != nil {
					t.Fatal(err)
				}
			}
			got, err := e.Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			want, err := f.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			seen[string(metric.Type)+" "+string(want.Value)]++
			if diff := cmp.Diff(want, got, beyondLast); diff != "" {
				t.Fatalf("seed %d, %s at %v s: -uncached, +cached:\n%s", seed, metric.Name, at, diff)
			}
		}
	}
	for _, v := range []string{"Ratio Pass", "Ratio NoFailure", "Ratio Fail", "Ratio NoData", "Latency Pass", "Latency Fail", "Count Pass", "Count Fail"} {
		if seen[v] < 3 {
			t.Errorf("only %d evaluations end in %s: the test covers too few cases", seen[v], v)
		}
	}
}

// reading is a fixture that records the ranges and samples that are read.
type reading struct {
	*fixture
	samples int
	longest time.Duration
	// from and to delimit all queries. gap is true if the ranges are not contiguous.
	from, to time.Time
	gap      bool
}

func (r *reading) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	series, err := r.fixture.Counters(ctx, selector, owners, start, end)
	for _, s := range series {
		r.samples += len(s.Samples)
	}
	r.longest = max(r.longest, end.Sub(start))
	r.gap = r.gap || !r.to.IsZero() && !start.Equal(r.to)
	if r.to.IsZero() {
		r.from = start
	}
	r.to = end
	return series, err
}

// TestLongRelease checks that a two-day release is read once, in chunks, and that later evaluations read
// only recent samples.
func TestLongRelease(t *testing.T) {
	f := fixture{scrape: 15, pods: []pod{steady("canary-1", 0, 10, 0.001)}}
	r := &reading{fixture: &f}
	e := New(func(context.Context, string) (metrics.Source, error) { return r, nil })
	const days = 2 * 24 * 3600.0
	evaluate := func(at float64) {
		t.Helper()
		*r = reading{fixture: r.fixture}
		got, err := e.Evaluate(t.Context(), f.request(at, template(errorRate("1%"))))
		if err != nil || got.Value != pass {
			t.Fatalf("got %s %q, %v", got.Value, got.Message, err)
		}
	}
	evaluate(days)
	if r.samples < days/15 || r.longest > tally.Portion || r.gap || !r.from.Equal(begin.Add(-tally.Lookback)) || !r.to.Equal(after(days)) {
		t.Errorf("the first evaluation reads everything, in portions: got %d samples from %s to %s, %s at a time, a gap: %t", r.samples, r.from, r.to, r.longest, r.gap)
	}
	evaluate(days + 15)
	if most := int(2*tally.Settled.Seconds()/15) + 4; r.samples > most {
		t.Errorf("the next evaluation reads what has not settled: got %d samples, want at most %d", r.samples, most)
	}
	// A much later release evicts the old history.
	other := f.request(days+3600, template(errorRate("1%")))
	other.Release = 8
	if _, err := e.Evaluate(t.Context(), other); err != nil {
		t.Fatal(err)
	}
	if evaluate(days + 30); r.samples < days/15 {
		t.Errorf("an old history is forgotten: got %d samples, want all", r.samples)
	}
}
