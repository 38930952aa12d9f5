package evaluate

import (
	"cmp"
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

// errorsAt returns the share of requests that fail at a time, in seconds after the canary got its traffic.
type errorsAt func(seconds float64) float64

func fails(share float64) errorsAt { return failsBetween(math.Inf(-1), math.Inf(1), share) }

func failsSince(from, share float64) errorsAt { return failsBetween(from, math.Inf(1), share) }

func failsBetween(from, to, share float64) errorsAt {
	return func(seconds float64) float64 {
		if seconds < from || seconds >= to {
			return 0
		}
		return share
	}
}

// incident is a release with random requests. Each version has two pods, whose counters include probes. The stable
// version answers far faster than the canary.
type incident struct {
	stable, canary errorsAt
	// rate defaults to 5 requests a second, scrape to 15 seconds, and weight to all traffic.
	rate, scrape, weight float64
	// age is how long the stable pods have run. It defaults to over an hour.
	age float64
	// isInPlace is true if the pods keep their names, and isWatch if the release has ended.
	isInPlace, isWatch bool
	isRevert           bool
	limit              string
	// lacksLatency leaves out the metric that takes the most time to evaluate.
	lacksLatency bool
}

// drawn is one run of an incident.
type drawn struct {
	source  *fixture
	request metrics.Request
}

// incidentEnd is the last second that is drawn.
const incidentEnd = 2000

// drawPod returns a pod that starts at born. rate and failed take the seconds after zero.
func drawPod(random *rand.Rand, name string, born, zero float64, rate func(float64) float64, failed errorsAt) pod {
	const probeRate = 0.1

	poisson := func(mean float64) float64 {
		if mean <= 0 {
			return 0
		}
		return distuv.Poisson{Lambda: mean, Src: random}.Rand()
	}

	good, bad := []float64{0}, []float64{0}
	for t := born - zero; t < incidentEnd; t++ {
		good = append(good, good[len(good)-1]+poisson(rate(t)*(1-failed(t))))
		bad = append(bad, bad[len(bad)-1]+poisson(rate(t)*failed(t)))
	}

	at := func(t float64) int { return int(max(0, t-born)) }
	served := func(t float64) float64 { return good[at(t)] + bad[at(t)] + math.Floor(probeRate*float64(at(t))) }

	return pod{name: name, born: born, served: served, failed: func(t float64) float64 { return bad[at(t)] }}
}

// updatedInPlace returns a pod that is first old, and then next.
func updatedInPlace(old, next pod) pod {
	either := func(before, after func(float64) float64) func(float64) float64 {
		return func(t float64) float64 {
			if t < next.born {
				return before(t)
			}
			return after(t)
		}
	}
	old.served, old.failed = either(old.served, next.served), either(old.failed, next.failed)

	return old
}

func (in incident) draw(seed uint64) drawn {
	random := rand.New(rand.NewPCG(seed, 7))
	zero := math.Floor(60 * random.Float64())
	podRate, weight := cmp.Or(in.rate, 5)/2, cmp.Or(in.weight, 1)
	canaryRate := func(t float64) float64 { return podRate * weight * min(1, max(0, t+1)) }
	stableRate := func(t float64) float64 { return podRate - canaryRate(t) }

	f := &fixture{scrape: cmp.Or(in.scrape, 15)}
	r := in.requestAt(zero)
	add := func(p pod, names *[]string) {
		for range random.IntN(20) { // The position of a pod sets the time of its scrapes.
			f.pods = append(f.pods, pod{unscraped: true})
		}
		f.pods, *names = append(f.pods, p), append(*names, p.name)
	}

	for i := range 2 {
		old := drawPod(random, fmt.Sprint("stable-", i), zero-cmp.Or(in.age, 4000), zero, stableRate, in.stable)
		next := drawPod(random, fmt.Sprint("canary-", i), zero-10, zero, canaryRate, in.canary)
		old.times = []metrics.Bucket{{Upper: 0.005, Count: 0.9}, {Upper: 0.1, Count: 0.09}, {Upper: 1, Count: 0.01}}
		next.times = []metrics.Bucket{{Upper: 0.005, Count: 0.1}, {Upper: 0.1, Count: 0.5}, {Upper: 1, Count: 0.4}}

		if in.isInPlace {
			add(updatedInPlace(old, next), &r.StablePods)
			r.CanaryPods = r.StablePods
			continue
		}
		add(old, &r.StablePods)
		add(next, &r.CanaryPods)
	}

	return drawn{f, r}
}

// requestAt returns the request, without pods, for a canary that gets its traffic at zero.
func (in incident) requestAt(zero float64) metrics.Request {
	duration := v1alpha1.Metric{Name: "latency", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "request_seconds"}}
	r := metrics.Request{
		Namespace: "shop", Workload: "web", StableRevision: "a1", CanaryRevision: "w2", IsRevert: in.isRevert,
		Start: after(zero), StepStart: after(zero + 3), WarmUp: time.Minute,
		Weight: int32(cmp.Or(in.weight, 1) * float64(v1alpha1.FullWeight)), AllTraffic: in.weight == 0,
		Probes: []metrics.Probe{{Path: "/healthz", Period: 10 * time.Second}}, Templates: []metrics.Template{template(errorRate(in.limit), duration)},
	}
	if in.lacksLatency {
		r.Templates = []metrics.Template{template(errorRate(in.limit))}
	}
	if in.isInPlace {
		r.Weight, r.StableUntil, r.UpdatedAfter = 0, after(zero-15), after(zero-15)
	}
	if in.isWatch {
		r.Weight, r.AllTraffic, r.IsPromoted, r.CanaryRevision = 0, false, true, r.StableRevision
		r.StableUntil, r.Start, r.StepStart = after(zero-15), after(zero+300), after(zero+300)
	}

	return r
}

// until evaluates whenever a verdict asks for it, until one is wanted or the step has the given age. It returns the
// last verdict and the seconds since the step began, which are infinite if none was wanted.
func (d drawn) until(t *testing.T, age float64, isWanted func(metrics.Verdict) bool) (v metrics.Verdict, seconds float64) {
	t.Helper()

	e, r := evaluatorOn(d.source), d.request
	for r.Now = r.StepStart; r.Now.Sub(r.StepStart).Seconds() <= age; r.Now = v.NextLook {
		d.source.now = r.Now.Sub(begin).Seconds()
		if v = verdictOf(t, e, r); isWanted(v) {
			return v, r.Now.Sub(r.StepStart).Seconds()
		}
	}

	return v, math.Inf(1)
}

// times returns the sorted results of until for some runs.
func (in incident) times(t *testing.T, runs int, age float64, isWanted func(metrics.Verdict) bool) (seconds []float64) {
	t.Helper()

	for seed := range uint64(runs) {
		_, s := in.draw(seed).until(t, age, isWanted)
		seconds = append(seconds, s)
	}
	slices.Sort(seconds)

	found := slices.DeleteFunc(slices.Clone(seconds), func(s float64) bool { return math.IsInf(s, 1) })
	t.Logf("%d of %d runs; median %.0f s, 90th percentile %.0f s, longest %.0f s", len(found), runs, seconds[runs/2], seconds[runs*9/10], seconds[runs-1])

	return seconds
}

func hasFailed(v metrics.Verdict) bool { return v.Value == fail }

// incidentRuns returns how often each incident is drawn.
func incidentRuns() int {
	if testing.Short() {
		return 2
	}

	return 10
}
