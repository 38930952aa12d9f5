package main

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/rival"
	"github.com/weir-dev/weir/e2e/cmd/judge/world"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/rollout/decide"
)

// engine is the judge of this repository. It asks metrics/judge as metrics/evaluate does,
// and goes from step to step as rollout/decide does, with their defaults.
type engine struct {
	name        string
	sensitivity v1alpha1.Sensitivity
	// warmUp is how long a pod counts only if it is much worse.
	warmUp time.Duration
	// weights of the steps before 100 %; without any, the release is at its last step.
	weights []float64
	// bare tolerates nothing, takes events for independent, and counts pods from their first
	// request on.
	bare bool
	// onePod cannot ask for a second pod, like a release without a route.
	onePod bool
}

const (
	usualWarmUp = time.Minute
	// falseRollbacks is alpha for all metrics together, and falsePasses beta for each step.
	falseRollbacks, falsePasses = 0.01, 0.05
	// pastPods are asked how pods differ, and stablePods compared with the canary.
	pastPods, stablePods = 10, 20
	// A step whose pass cannot be expected within its timeout goes on after the exposure.
	timeout, exposure = 30 * time.Minute, 5 * time.Minute
)

// weir has the defaults of a Rollout.
func weir() engine { return engine{name: "Weir", warmUp: usualWarmUp} }

// kernel is the test alone, to compare with the bound on all tests.
func kernel() engine { return engine{name: "Weir's kernel", bare: true} }

// Name of the judge.
func (e engine) Name() string { return e.name }

// Steps of a release.
func (e engine) Steps() []float64 { return e.weights }

// Begin a release.
func (e engine) Begin(history [][]world.Scrape, scenario world.Scenario) rival.Session {
	s := &engineSession{engine: e, weights: e.weights}
	for _, past := range history {
		m := newComparison(e, past, falseRollbacks/float64(len(history)), scenario.Mesh)
		m.step(s.next())
		s.metrics = append(s.metrics, m)
	}
	return s
}

type engineSession struct {
	engine  engine
	metrics []*comparison
	weights []float64 // from the current step on
	// since is when the step began; over says that the last one has passed.
	since time.Duration
	over  bool
	// asked is when a second pod was asked for, 0 for never.
	asked time.Duration
}

// next is the weight of the step after this one.
func (s *engineSession) next() float64 {
	if len(s.weights) < 2 {
		return 1
	}
	return s.weights[1]
}

// Look at all metrics. A failure acts at any time.
func (s *engineSession) Look(at time.Duration, metrics []world.Scrape) rival.Verdict {
	lone := false
	for i, m := range s.metrics {
		if m.add(at, &metrics[i]); !m.inquiry.HasFailed() {
			continue
		}
		if !m.inquiry.IsLone() || s.engine.onePod || s.asked > 0 && at-s.asked >= decide.SecondPodTime {
			return rival.Rollback
		}
		lone = true
	}
	switch {
	case s.asked == 0 && (lone || s.isStalled(at)):
		s.asked = at
		return rival.SecondPod
	case lone, s.over:
		return rival.Undecided
	}
	verdict := rival.Pass
	if slices.ContainsFunc(s.metrics, func(m *comparison) bool { return m.inquiry.Verdict() != v1alpha1.VerdictPass }) {
		verdict = rival.Undecided
	}
	if verdict == rival.Undecided && s.lowTraffic(at) {
		verdict = rival.Unproven
	}
	if verdict != rival.Undecided {
		s.advance(at)
	}
	return verdict
}

// isStalled says whether a step has waited for long enough for its only pod. A release without
// steps shows the same pods to all judges.
func (s *engineSession) isStalled(at time.Duration) bool {
	return len(s.weights) > 0 && !s.over && !s.engine.onePod && at-s.since >= judge.StallTime &&
		slices.ContainsFunc(s.metrics, func(m *comparison) bool { return m.inquiry.IsStalled() })
}

// lowTraffic says whether the step goes on without a verdict: it has lasted for long
// enough, and no metric that has yet to pass could do so before the timeout, however good
// the canary is.
func (s *engineSession) lowTraffic(at time.Duration) bool {
	lasted := at - s.since
	if lasted < exposure || lasted > timeout {
		return false
	}
	return !slices.ContainsFunc(s.metrics, func(m *comparison) bool {
		return m.inquiry.Verdict() != v1alpha1.VerdictPass && (m.inquiry.Suspected() || m.soonest(lasted) <= timeout)
	})
}

// advance to the next step, whose pass rests on what comes from now on.
func (s *engineSession) advance(at time.Duration) {
	s.since = at
	if len(s.weights) < 2 {
		s.over = true
		return
	}
	s.weights = s.weights[1:]
	for _, m := range s.metrics {
		m.step(s.next())
	}
}

// comparison of the two versions in one metric.
type comparison struct {
	inquiry *judge.Inquiry
	warmUp  time.Duration
	bare    bool
	// mesh counts for all pods together.
	mesh bool
	// rate of requests a second before the release.
	rate float64
	// requests to the canary since the step began.
	requests float64
	// slower is, for each bound of a histogram, the first bucket beyond it.
	slower []int
	// born is the time of the first scrape of each canary pod that had a request.
	born []time.Duration
	// pair is written anew for each scrape.
	pair judge.Pair
}

func (m *comparison) kind() judge.Kind {
	if m.slower != nil {
		return judge.Durations
	}
	return judge.Errors
}

func newPair(questions int) judge.Pair {
	return judge.Pair{Canary: make([]judge.Counts, questions), All: make([]judge.Counts, questions), Stable: make([]judge.Counts, questions)}
}

// newComparison learns from the hour before the release.
func newComparison(e engine, history []world.Scrape, alpha float64, mesh bool) *comparison {
	m := &comparison{warmUp: e.warmUp, bare: e.bare, mesh: mesh, slower: slower(history)}
	kind := m.kind()
	c := judge.Comparison{
		Control: judge.Control{Tolerated: judge.Margin{Relative: 1}, Known: true},
		Alpha:   alpha, Beta: falsePasses, Kind: kind, Questions: m.questions(), ColdToo: kind == judge.Errors && !e.bare,
	}
	past := m.past(history) // Where a mesh counts, it is what the proxies of the pods know.
	if !e.bare {
		c.Control = judge.Calibration{Tolerated: judge.Tolerated(kind, e.sensitivity), Alpha: alpha, Kind: kind, Spread: judge.Spread(kind)}.Control(past)
	}
	m.pair = newPair(c.Questions)
	m.inquiry = c.Begin()
	return m
}

// step begins anew what a pass rests on. The next one gives the canary a share of the
// traffic.
func (m *comparison) step(next float64) {
	m.requests = 0
	m.inquiry.Step(judge.Passing(m.rate, next))
}

// soonest is how long a step that has lasted for some time takes to pass if the canary is
// no worse than the stable version. When its time is over, it is how long it does take.
func (m *comparison) soonest(lasted time.Duration) time.Duration {
	windows := m.inquiry.AlikeAfter()
	if lasted == timeout && !math.IsInf(m.inquiry.PassAfter(), 1) {
		windows = m.inquiry.PassAfter()
	}
	switch {
	case m.requests == 0:
		return math.MaxInt64
	case !math.IsInf(windows, 1):
		return time.Duration(windows * float64(world.Interval))
	case m.requests < judge.MinTotal:
		return time.Duration(float64(lasted) * judge.MinTotal / m.requests)
	}
	return 0
}

func (m *comparison) questions() int { return max(1, len(m.slower)) }

// past of some of the stable pods, and the rate of all.
func (m *comparison) past(history []world.Scrape) judge.Past {
	pods := len(history[0].Stable)
	past := make(judge.Past, min(pods, pastPods))
	sum := 0.0
	for i := range past {
		pod := i * pods / len(past)
		past[i] = make([][]judge.Counts, len(history))
		counts := make([]judge.Counts, len(history)*m.questions())
		for j := range history {
			past[i][j], counts = counts[:m.questions()], counts[m.questions():]
			m.count(past[i][j], history[j].Stable, history[j].Times.Stable, pod)
			sum += past[i][j][0].Total
		}
	}
	m.rate = sum / (time.Duration(len(history)) * world.Interval).Seconds() * float64(pods) / float64(len(past))
	return past
}

// slower than each bound are the buckets from an index on; nil without a histogram.
func slower(history []world.Scrape) []int {
	bounds := history[0].Times.Bounds
	if bounds == nil {
		return nil
	}
	sums := make([]float64, len(bounds)+1)
	for _, scrape := range history {
		for _, pod := range scrape.Times.Stable {
			for i, n := range pod {
				sums[i] += n
			}
		}
	}
	buckets := map[float64]float64{}
	for i, n := range sums {
		buckets[upper(bounds, i)] = n
	}
	var first []int
	chosen := judge.Bounds(buckets)
	for i, bound := range bounds {
		if len(chosen) > 0 && bound == chosen[0] {
			first, chosen = append(first, i+1), chosen[1:]
		}
	}
	return first
}

// upper bound of a bucket, of which the last has none.
func upper(bounds []float64, bucket int) float64 {
	if bucket == len(bounds) {
		return math.Inf(1)
	}
	return bounds[bucket]
}

// add a scrape.
func (m *comparison) add(at time.Duration, s *world.Scrape) {
	p := &m.pair
	p.Pods = 0
	cold := false
	clear(p.Canary)
	clear(p.All)
	clear(p.Stable)
	for len(m.born) < len(s.Canary) {
		m.born = append(m.born, 0)
		p.Each = append(p.Each, make([]judge.Counts, m.questions()))
	}
	for i, pod := range s.Canary {
		if clear(p.Each[i]); pod.Total == 0 {
			continue
		}
		m.born[i] = cmp.Or(m.born[i], at)
		m.requests += pod.Total
		m.count(p.All, s.Canary, s.Times.Canary, i)
		if m.warmUp == 0 || at-m.born[i] > m.warmUp {
			m.count(p.Canary, s.Canary, s.Times.Canary, i)
			m.count(p.Each[i], s.Canary, s.Times.Canary, i)
			p.Pods++
		} else {
			cold = true
		}
	}
	if m.mesh && cold { // It does not say whose requests these are.
		clear(p.Canary)
		for _, pod := range p.Each {
			clear(pod)
		}
	}
	// The first scrape of a counter that is older than the release does not say what of it
	// happened since.
	if m.bare || at > world.Interval {
		pods := len(s.Stable)
		if !m.mesh {
			pods = min(pods, stablePods)
		}
		for i := range pods {
			m.count(p.Stable, s.Stable, s.Times.Stable, i*len(s.Stable)/pods)
		}
	}
	m.inquiry.Add(*p)
}

// count what one of the pods did in a scrape.
func (m *comparison) count(into []judge.Counts, pods []world.Counts, times [][]float64, pod int) {
	if m.slower == nil {
		into[0] = into[0].Plus(judge.Counts(pods[pod]))
		return
	}
	slow, bucket := 0.0, len(times[pod])
	for i, first := range slices.Backward(m.slower) {
		for ; bucket > first; bucket-- {
			slow += times[pod][bucket-1]
		}
		into[i] = into[i].Plus(judge.Counts{Bad: slow, Total: pods[pod].Total})
	}
}
