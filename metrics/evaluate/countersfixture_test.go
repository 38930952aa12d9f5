package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// countingPod is a simulated pod. Its times are in seconds after begin.
type countingPod struct {
	index    int
	isCanary bool
	born     float64
	// totals holds the counters at each scrape that has been read, and last is the latest of those.
	totals map[float64][]float64
	last   float64
	// rates has a function for each counter.
	rates []eventRate
}

// eventRate returns the events per second in the interval (from, to].
type eventRate func(from, to float64) float64

// podCounter is a counter of every pod.
type podCounter struct {
	labels map[string]string
	of     func(p *countingPod) eventRate
}

func labelsOf(name string, pairs ...string) map[string]string {
	labels := map[string]string{"__name__": name}
	for pair := range slices.Chunk(pairs, 2) {
		labels[pair[0]] = pair[1]
	}
	return labels
}

// countersRelease is a release with a Counters metric, and the source of its samples.
type countersRelease struct {
	metrics.Source
	request  metrics.Request
	exported []podCounter
	pods     map[string]*countingPod
	random   *rand.Rand
	scrape   float64
	err      error
	// queries counts all queries, and reads those that return counters.
	queries, reads int
	evaluator      *Evaluator
	// scaled, if set, is called after each call of scale.
	scaled func()
}

func newCountersRelease(seed uint64, stable int, list ...podCounter) *countersRelease {
	c := &countersRelease{exported: list, pods: map[string]*countingPod{}, random: rand.New(rand.NewPCG(seed, 1)), scrape: 15}
	c.request = metrics.Request{
		Namespace: "shop", Workload: "web", Release: 2, StableRevision: "old", CanaryRevision: "new", Start: begin, StepStart: begin, Now: begin, WarmUp: time.Minute,
		Templates:        []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Name: "counters", Type: v1alpha1.MetricCounters}}}}},
		PromotedCounters: []v1alpha1.CanaryCounters{{Release: 1}},
	}
	for i := range stable {
		c.request.StablePods = append(c.request.StablePods, c.addPod(&countingPod{index: i, born: -86400}))
	}
	c.evaluator = NewSequential(func(context.Context, string) (metrics.Source, error) { return c, nil })
	return c
}

func (c *countersRelease) metric() *v1alpha1.Metric { return &c.request.Templates[0].Spec.Metrics[0] }

func (c *countersRelease) addPod(p *countingPod) (name string) {
	name = fmt.Sprint("web-", len(c.pods))
	p.born += c.random.Float64() * 15
	c.pods[name] = p
	return name
}

// scale starts canary pods until there are n.
func (c *countersRelease) scale(n int) {
	for r := &c.request; len(r.CanaryPods) < n; {
		r.CanaryPods = append(r.CanaryPods, c.addPod(&countingPod{index: len(r.CanaryPods), isCanary: true, born: r.Now.Sub(begin).Seconds()}))
	}
	if c.scaled != nil {
		c.scaled()
	}
}

// step runs a step for a soak time and as long as the verdict asks to wait, or until a hold. The result has the
// notices and differences of all its verdicts.
func (c *countersRelease) step(t testing.TB, soak time.Duration) metrics.Verdict {
	t.Helper()
	r := &c.request
	var notices []v1alpha1.Notice
	var differences []v1alpha1.CounterDifference
	for r.StepStart = r.Now; ; r.Now = r.Now.Add(15 * time.Second) {
		v, err := c.evaluator.Evaluate(t.Context(), *r)
		if err != nil || v.Value == v1alpha1.VerdictFail || r.Now.Sub(r.StepStart) > soak+time.Hour {
			t.Fatalf("after %s: got %+v, %v", r.Now.Sub(begin), v, err)
		}
		if notices = append(notices, v.Notices...); v.Counters != nil {
			for _, d := range v.Counters.Differences {
				if !slices.Contains(differences, d) {
					differences = append(differences, d)
				}
			}
			v.Counters = &v1alpha1.CanaryCounters{Differences: differences}
		}
		if v.Lone && r.SecondPodAt.IsZero() {
			r.SecondPodAt = r.Now
			c.scale(2)
		}
		if v.Notices = notices; v.Doubt != "" || r.Now.Sub(r.StepStart) >= soak && !v.Wait.Until.After(r.Now) {
			return v
		}
	}
}

func (c *countersRelease) CheckSeriesCount(context.Context, metrics.Owners, time.Time) error {
	c.queries++
	return c.err
}

func (c *countersRelease) AllCounters(_ context.Context, pods metrics.Owners, points metrics.QueryRange) (all metrics.PodCounters, _ error) {
	c.queries++
	if c.reads++; c.err != nil {
		return all, c.err
	}
	all.Counters = make([]metrics.Series, 0, len(pods.Names)*len(c.exported))
	for _, name := range pods.Names {
		p, scrapes := cmp.Or(c.pods[name], &countingPod{born: math.Inf(1)}), metrics.Series{Owner: name}
		var totals [][]float64
		for i := range points.Count {
			point := points.Start.Add(time.Duration(i) * points.Step)
			if age := point.Sub(begin).Seconds() - p.born; age >= 0 {
				at := p.born + c.scrape*math.Floor(age/c.scrape)
				scrapes.Samples, totals = append(scrapes.Samples, metrics.Sample{Time: point, Value: float64(begin.Unix()) + at}), append(totals, c.totalsAt(p, at))
			}
		}
		all.Scrapes = append(all.Scrapes, scrapes)
		samples := make([]metrics.Sample, 0, len(totals)*len(c.exported))
		for k, e := range c.exported {
			for i := range totals {
				if totals[i][k] > 0 {
					samples = append(samples, metrics.Sample{Time: scrapes.Samples[i].Time, Value: totals[i][k]})
				}
			}
			if len(samples) > 0 {
				all.Counters, samples = append(all.Counters, metrics.Series{Owner: name, Labels: e.labels, Samples: samples}), samples[len(samples):]
			}
		}
	}
	return all, nil
}

// totalsAt returns a pod's counters at a scrape. New scrapes must be read in order.
func (c *countersRelease) totalsAt(p *countingPod, at float64) []float64 {
	if p.totals == nil {
		p.totals, p.last = map[float64][]float64{at: make([]float64, len(c.exported))}, at
		for _, e := range c.exported {
			p.rates = append(p.rates, e.of(p))
		}
	}
	if p.totals[at] == nil {
		totals := slices.Clone(p.totals[p.last])
		for k, rate := range p.rates {
			if mean := rate(p.last, at) * (at - p.last); mean > 0 {
				totals[k] += distuv.Poisson{Lambda: mean, Src: c.random}.Rand()
			}
		}
		p.totals[at], p.last = totals, at
	}
	return p.totals[at]
}
