package evaluate

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// wild is a world of pods that come, restart and go, some of them unnoticed at
// first, with outages and with samples that come late.
func wild(random *rand.Rand, length float64) world {
	w := world{scrape: float64(5 + random.IntN(55))}
	canaries, stables := 1+random.IntN(5), random.IntN(8)
	if random.IntN(10) == 0 {
		stables = stablePods + random.IntN(10) // More than are compared.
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
		case 2: // Other buckets.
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
		w.pods = append(w.pods, p)
	}
	for i := range w.pods {
		// A pod is named when it is born, or soon after.
		w.pods[i].listed = w.pods[i].born + random.Float64()*min(length, 5000)
	}
	if random.IntN(3) == 0 {
		from := random.Float64() * length
		w.late = [2]float64{from, from + random.Float64()*length/2}
	}
	for range random.IntN(3) {
		from := random.Float64() * length
		w.outages = append(w.outages, [2]float64{from, from + random.Float64()*length/4})
	}
	return w
}

// TestHistorySavesReadingOnly: one evaluator that looks at a release again and
// again comes, at each look, to the verdict of one that begins then.
func TestHistorySavesReadingOnly(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(70) {
		random := rand.New(rand.NewPCG(seed, 4))
		length := []float64{600, 3000, 8000}[random.IntN(3)]
		w := wild(random, length)
		metric := []v1alpha1.Metric{errorRate("1%"), errorRate(""), errorRate("5%"), slowness(), crashes(), inUse()}[random.IntN(6)]
		if metric.Ratio != nil && random.IntN(2) == 0 {
			metric.Ratio.Bad = "failures_total" // Two questions.
		}
		warmUp := time.Duration(random.IntN(3)) * time.Minute
		e := w.evaluator()
		for at := 0.0; at < length*1.5; at += random.Float64() * length / 6 {
			r := w.request(at, template(metric))
			r.StepStart, r.WarmUp = after(at*random.Float64()), warmUp
			r.AllTraffic = seed%4 == 0 && at > length
			switch random.IntN(12) {
			case 0: // A look that finds no source, at any of its queries.
				w.err = &metrics.Error{Failure: metrics.SourceUnavailable, Message: "down"}
				w.after = len(w.queries) + random.IntN(12)
				if _, err := e.Evaluate(t.Context(), r); err != nil {
					t.Fatal(err)
				}
				w.err = nil
			case 1: // A release of the same workload between two looks.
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
			want, err := w.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			seen[string(metric.Type)+" "+string(want.Value)]++
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("seed %d, %s at %v s: the one that begins then, and the one that has looked before:\n%s", seed, metric.Name, at, diff)
			}
		}
	}
	for _, v := range []string{"Ratio Pass", "Ratio NoFailure", "Ratio Fail", "Ratio NoData", "Latency Pass", "Latency Fail", "Count Pass", "Count Fail"} {
		if seen[v] < 3 {
			t.Errorf("only %d looks end in %s: the test shows little", seen[v], v)
		}
	}
}

// reading is a world that counts what is read from it.
type reading struct {
	*world
	samples int
	longest time.Duration
	// from and to are the span of the queries, which leave no gap.
	from, to time.Time
	gap      bool
}

func (r *reading) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	series, err := r.world.Counters(ctx, selector, owners, start, end)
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

// TestLongRelease: a release of two days is read once, in portions; then each
// look reads what is new.
func TestLongRelease(t *testing.T) {
	w := world{scrape: 15, pods: []pod{steady("canary-1", 0, 10, 0.001)}}
	r := &reading{world: &w}
	e := New(func(context.Context, string) (metrics.Source, error) { return r, nil })
	const days = 2 * 24 * 3600.0
	look := func(at float64) {
		t.Helper()
		*r = reading{world: r.world}
		got, err := e.Evaluate(t.Context(), w.request(at, template(errorRate("1%"))))
		if err != nil || got.Value != pass {
			t.Fatalf("got %s %q, %v", got.Value, got.Message, err)
		}
	}
	look(days)
	if r.samples < days/15 || r.longest > tally.Portion || r.gap || !r.from.Equal(begin.Add(-tally.Lookback)) || !r.to.Equal(after(days)) {
		t.Errorf("the first look reads everything, in portions: got %d samples from %s to %s, %s at a time, a gap: %t", r.samples, r.from, r.to, r.longest, r.gap)
	}
	look(days + 15)
	if most := int(2*tally.Settled.Seconds()/15) + 4; r.samples > most {
		t.Errorf("the next look reads what has not settled: got %d samples, want at most %d", r.samples, most)
	}
	if n := len(e.memory.histories); n != 1 {
		t.Errorf("one history is remembered, got %d", n)
	}
	// Another release, long after: the one before is forgotten.
	other := w.request(days+3600, template(errorRate("1%")))
	other.Release = 8
	if _, err := e.Evaluate(t.Context(), other); err != nil {
		t.Fatal(err)
	}
	if n := len(e.memory.histories); n != 1 {
		t.Errorf("an old history is forgotten, got %d", n)
	}
}
