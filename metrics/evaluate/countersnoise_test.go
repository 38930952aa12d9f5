package evaluate

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

var firstService = flag.Uint64("first-service", 60000, "the seed of the first service of BenchmarkCounters")

// noisyKind is a kind of workload.
type noisyKind struct {
	name string
	// rate is the requests or jobs per second, and failing the share of them that a bad version counts as trouble.
	rate, failing float64
	// minPods and maxPods bound the replicas.
	minPods, maxPods int
	// minSoak is the least number of minutes that a step without a soak time lasts. The most is five.
	minSoak  float64
	isWorker bool
	// found is the target for bad versions, in percent.
	found float64
}

var noisyKinds = []noisyKind{
	{name: "100rps", rate: 100, failing: 0.01, minPods: 4, maxPods: 10, minSoak: 1, found: 75},
	{name: "5rps", rate: 5, failing: 0.1, minPods: 2, maxPods: 3, minSoak: 3, found: 75},
	{name: "worker", rate: 5, failing: 0.1, minPods: 2, maxPods: 6, isWorker: true, found: 55},
}

// profile is how a counter behaves in every release of a service.
type profile struct {
	// perJob and perSecond are its usual rates, and spread is how much pods differ in them.
	perJob, perSecond, spread float64
	// period is set if a timer causes the events, and burst is the size of occasional bursts.
	period, burst float64
	// young is the factor for a new pod, which fades with the time constant youth. startup is added to it.
	young, youth, startup float64
	isLeaders, isTrouble  bool
}

func logUniform(r *rand.Rand, from, to float64) float64 { return from * math.Pow(to/from, r.Float64()) }

// newProfiles returns 300 counters. The first counts the work, and the next 60 count trouble.
func newProfiles(r *rand.Rand) []profile {
	list := []profile{{perJob: 1, spread: 0.2, young: logUniform(r, 0.2, 1), youth: 60}}
	for len(list) < 300 {
		h, size := profile{isTrouble: len(list) <= 60, spread: logUniform(r, 0.05, 0.6), young: 1, youth: logUniform(r, 20, 600)}, logUniform(r, 0.003, 10)
		if h.isTrouble {
			size = logUniform(r, 1e-5, 0.02)
		}
		switch x := r.Float64(); {
		case x < 0.6:
			h.perJob = size
		case x < 0.8:
			h.perSecond = size
		case x < 0.95:
			h.perSecond, h.period = size, logUniform(r, 30, 900)
		default:
			h.perSecond, h.isLeaders = size, true
		}
		if r.Float64() < 0.2 {
			h.burst = logUniform(r, 5, 200)
		}
		switch x := r.Float64(); {
		case x < 0.06: // Cold caches.
			h.young = logUniform(r, 2, 50)
		case x < 0.09: // No evictions yet.
			h.young, h.youth = 1/logUniform(r, 2, 50), 5*h.youth
		case x < 0.14 && h.isTrouble:
			h.startup = logUniform(r, 0.02, 2)
		}
		list = append(list, h)
	}
	return list
}

// noisyRelease is one release of a service.
type noisyRelease struct {
	*countersRelease
	kind noisyKind
	// failing and stops describe the canary's fault.
	failing float64
	stops   bool
	// canaryLeads is true if the leader is a canary pod.
	canaryLeads bool
	// outage is the period in which a dependency fails.
	outage  [2]float64
	badNode map[*countingPod]bool
	phases  []noisyPhase
}

// noisyPhase holds the load per pod from a time on.
type noisyPhase struct{ from, canary, stable float64 }

// load returns a pod's requests or jobs per second.
func (n *noisyRelease) load(p *countingPod, at float64) float64 {
	for _, phase := range slices.Backward(n.phases) {
		switch {
		case at < phase.from:
		case !p.isCanary:
			return phase.stable
		case n.stops:
			return 0
		default:
			return phase.canary
		}
	}
	return n.kind.rate / float64(len(n.request.StablePods))
}

// export returns counter k. Young pods differ from one release to the next, too.
func (n *noisyRelease) export(k int, h profile) podCounter {
	r, name := n.random, fmt.Sprintf("app_component_%d_operations_total", k)
	if h.isTrouble {
		name = fmt.Sprintf("app_component_%d_errors_total", k)
	}
	today, feelsOutage, feelsNode := math.Exp(0.3*r.NormFloat64()), h.isTrouble && r.Float64() < 0.2, h.isTrouble && r.Float64() < 0.2
	return podCounter{labelsOf(name), func(p *countingPod) eventRate {
		if _, ok := n.badNode[p]; !ok {
			n.badNode[p] = r.Float64() < 0.03
		}
		factor, phase := math.Exp(h.spread*r.NormFloat64()), r.Float64()
		if feelsNode && n.badNode[p] {
			factor *= logUniform(r, 3, 30)
		}
		if h.isLeaders && (p.index > 0 || p.isCanary != n.canaryLeads) {
			factor = 0
		}
		return func(from, to float64) float64 {
			at := (from + to) / 2
			load := n.load(p, at)
			rate := h.perSecond + h.perJob*load
			if h.period > 0 {
				rate *= (math.Floor(to/h.period+phase) - math.Floor(from/h.period+phase)) * h.period / (to - from)
			}
			if p.isCanary && (h.young != 1 || h.startup > 0) {
				left := math.Exp((p.born - at) / h.youth)
				rate = rate*(1+(h.young*today-1)*left) + h.startup*today*left
			}
			if feelsOutage && at > n.outage[0] && at < n.outage[1] {
				rate += 0.2 * load
			}
			if rate *= factor; h.burst > 0 && r.Float64() < (to-from)/1800 {
				rate += h.burst * r.ExpFloat64() / (to - from)
			}
			if k == 1 && p.isCanary {
				rate += n.failing * load
			}
			return rate
		}
	}}
}

// noisyService is a service with the memory of its releases.
type noisyService struct {
	kind     noisyKind
	random   *rand.Rand
	profiles []profile
	pods     int
	settings *v1alpha1.CountersMetric
	promoted []v1alpha1.CanaryCounters
	// waited is by how much the latest release has extended its last step.
	waited time.Duration
}

const (
	noisyWork    = "app_component_0_operations_total"
	noisyTrouble = "app_component_1_errors_total"
)

// weights returns the weights that init prints, in percent. This package may not import rollout/steps, whose
// TestStepsOfCountersBenchmark fails if they change.
func (s *noisyService) weights() []int32 {
	switch {
	case s.kind.isWorker && s.pods < 6:
		return []int32{50, 100}
	case s.kind.isWorker:
		return []int32{25, 50, 100}
	case s.kind.rate < 100:
		return []int32{5, 50, 100}
	}
	return []int32{1, 5, 25, 50, 100}
}

// release returns why a release was held, if it was, and whether it had a notice. A good version is promoted.
func (s *noisyService) release(t testing.TB, failing float64, stops bool) (doubt string, hasNotice bool) {
	t.Helper()
	n := &noisyRelease{countersRelease: newCountersRelease(s.random.Uint64(), s.pods), kind: s.kind, failing: failing, stops: stops, badNode: map[*countingPod]bool{}}
	r, request := n.random, &n.request
	if n.canaryLeads = r.Float64() < 0.1; r.Float64() < 0.15 {
		from := r.Float64() * 900
		n.outage = [2]float64{from, from + logUniform(r, 30, 600)}
	}
	for k, h := range s.profiles {
		n.exported = append(n.exported, n.export(k, h))
	}
	n.metric().Counters = s.settings
	request.PromotedCounters, request.CanAddPod = s.promoted, !s.kind.isWorker
	n.scaled = func() {
		canary, stable := float64(len(request.CanaryPods)), float64(s.pods)
		share := float64(request.Weight) / float64(v1alpha1.FullWeight)
		if s.kind.isWorker {
			share = canary / (canary + stable)
		}
		n.phases = append(n.phases, noisyPhase{request.Now.Sub(begin).Seconds(), s.kind.rate * share / canary, s.kind.rate * (1 - share) / stable})
	}
	var seen v1alpha1.CanaryCounters
	list := s.weights()
	for i, percent := range list[:len(list)-1] {
		weight := 100 * percent
		pods := float64(s.pods) * float64(weight) / float64(v1alpha1.FullWeight-weight)
		soak := time.Duration(logUniform(r, max(1, s.kind.minSoak), 5) * float64(time.Minute))
		if i == 0 {
			soak = time.Minute
		}
		if request.NextWeight = 100 * list[i+1]; s.kind.isWorker {
			soak = 6 * time.Minute
		} else {
			request.Weight, pods = weight, max(2, math.Ceil(pods))
		}
		n.scale(int(pods))
		v := n.step(t, soak)
		if doubt, hasNotice = v.Doubt, hasNotice || len(v.Notices) > 0; v.Counters != nil {
			seen.Differences = append(seen.Differences, v.Counters.Differences...)
		}
		if s.waited = request.Now.Sub(request.StepStart) - soak; doubt != "" {
			break
		}
	}
	if failing == 0 && !stops {
		s.promoted = slices.Insert(s.promoted, 0, seen)
	}
	return doubt, hasNotice
}

// noisyFigures holds shares of releases in percent, and the minutes that good ones waited on average.
type noisyFigures struct {
	heldForTrouble, heldForWork, noticed, found, foundStop, waited float64
	// These are about first releases. foundFirstTotal is for a version that fails everything.
	heldFirst, foundFirst, foundFirstTotal, waitedFirst float64
}

// simulate releases two good versions of each service, and then the bad ones. Of all later releases, the second
// knows least about young pods. In the end, it forgets them all, and tries bad first releases.
func (k noisyKind) simulate(t testing.TB, first, services uint64) (f noisyFigures) {
	t.Helper()
	count := func(share *float64, is bool) {
		if is {
			*share += 100 / float64(services)
		}
	}
	for seed := first; seed < first+services; seed++ {
		r := rand.New(rand.NewPCG(seed, uint64(k.maxPods)))
		s := &noisyService{kind: k, random: r, profiles: newProfiles(r), pods: k.minPods + r.IntN(k.maxPods-k.minPods+1)}
		doubt, _ := s.release(t, 0, false)
		count(&f.heldFirst, doubt != "")
		f.waitedFirst += max(0, s.waited.Minutes()) / float64(services)

		doubt, hasNotice := s.release(t, 0, false)
		count(&f.heldForTrouble, strings.Contains(doubt, "errors_total"))
		count(&f.noticed, hasNotice)
		f.waited += max(0, s.waited.Minutes()) / float64(services)
		doubt, _ = s.release(t, k.failing, false)
		if count(&f.found, strings.Contains(doubt, noisyTrouble)); k.isWorker {
			s.settings = &v1alpha1.CountersMetric{Work: []v1alpha1.Selector{noisyWork}}
			doubt, _ = s.release(t, 0, false)
			count(&f.heldForWork, strings.Contains(doubt, noisyWork))
			doubt, _ = s.release(t, 0, true)
			count(&f.foundStop, strings.Contains(doubt, noisyWork))
		}

		s.promoted, s.settings = nil, nil
		doubt, _ = s.release(t, k.failing, false)
		count(&f.foundFirst, strings.Contains(doubt, noisyTrouble))
		doubt, _ = s.release(t, 1, false)
		count(&f.foundFirstTotal, strings.Contains(doubt, noisyTrouble))
	}
	return f
}

// check compares f with the targets. slack is in percentage points.
func (k noisyKind) check(t testing.TB, f noisyFigures, slack float64) {
	t.Helper()
	if f.heldForTrouble > 3+slack || f.heldForWork > 1+slack || f.noticed > 30+slack || f.found < k.found-slack || k.isWorker && f.foundStop < 90-slack {
		t.Errorf("%s misses a target: %+v", k.name, f)
	}
	if f.heldFirst > 3+slack || f.foundFirstTotal < 90-slack {
		t.Errorf("%s misses a target for first releases: %+v", k.name, f)
	}
}

// TestCountersInNoise is a sample of BenchmarkCounters, in which one service more may miss a target.
func TestCountersInNoise(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	t.Parallel()
	const services = 8
	for _, k := range noisyKinds {
		k.check(t, k.simulate(t, 0, services), 100.0/services)
	}
}

// BenchmarkCounters releases b.N services of each kind. The targets apply from -benchtime 200x.
func BenchmarkCounters(b *testing.B) {
	for _, k := range noisyKinds {
		b.Run(k.name, func(b *testing.B) {
			f := k.simulate(b, *firstService, uint64(b.N))
			b.ReportMetric(f.heldForTrouble, "%held-for-trouble")
			b.ReportMetric(f.noticed, "%noticed")
			b.ReportMetric(f.waited, "minutes-waited")
			b.ReportMetric(f.heldFirst, "%first-held")
			b.ReportMetric(f.waitedFirst, "first-minutes-waited")
			b.ReportMetric(f.foundFirst, "%first-found")
			b.ReportMetric(f.foundFirstTotal, "%first-found-total")
			if b.ReportMetric(f.found, "%found"); k.isWorker {
				b.ReportMetric(f.heldForWork, "%held-for-work")
				b.ReportMetric(f.foundStop, "%found-stop")
			}
			if b.N >= 200 {
				k.check(b, f, 0)
			}
		})
	}
}
