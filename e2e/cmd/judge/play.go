package main

import (
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/rival"
	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// outcome of one release for one judge.
type outcome struct {
	// rollback and pass are when it did so for the first time; 0 is never. With steps a
	// pass is the last one's.
	rollback, pass time.Duration
	// held says that a step had no verdict at its timeout, so that a person has to decide.
	held bool
	// second says that the judge asked for a second pod.
	second bool
	// metrics of the service.
	metrics int
	// unproven is how many steps have ended without a verdict.
	unproven int
	// requests of the canary until it was rolled back, promoted by steps, or the release
	// was over, and how many of them were bad.
	requests, failed float64
}

// play all runs of the cell on all cores. There is one list for each judge, with the
// runs in the order of their seeds.
func (c *cell) play() [][]outcome {
	out := make([][]outcome, len(c.judges))
	for i := range out {
		out[i] = make([]outcome, c.runs)
	}
	var next atomic.Int64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for run := int(next.Add(1)) - 1; run < c.runs; run = int(next.Add(1)) - 1 {
				for judge, o := range c.run(c.seed + run) {
					out[judge][run] = o
				}
			}
		})
	}
	workers.Wait()
	return out
}

// run one release.
func (c *cell) run(seed int) []outcome {
	s := c.Scenario
	if len(c.mixed) > 0 {
		s.Noise = c.mixed[seed%len(c.mixed)]
	}
	after := time.Duration(0)
	switch c.group {
	case groupSteps:
	case groupSecondPod:
		after = time.Hour
	case groupEveryone:
		s, after = anyService(s, seed), time.Hour
	default:
		return together(s, c.judges, uint64(seed))
	}
	out := make([]outcome, len(c.judges))
	for i, judge := range c.judges {
		out[i] = stepwise(s, judge, uint64(seed), after)
	}
	return out
}

// together shows one release, which stays at its weight, to all judges. It goes on
// after a pass, as a release with steps would.
func together(s world.Scenario, judges []rival.Judge, seed uint64) []outcome {
	release := s.Release(seed)
	s = release.Scenario()
	history, metrics := release.Histories(), make([]world.Scrape, s.Metrics)
	sessions := make([]rival.Session, len(judges))
	for i, judge := range judges {
		sessions[i] = judge.Begin(history, s)
	}
	out, open, sum := make([]outcome, len(judges)), len(judges), world.Counts{}
	for at := world.Interval; open > 0 && release.Scrape(metrics); at += world.Interval {
		count(&sum, metrics[0].Canary)
		for i, session := range sessions {
			o := &out[i]
			if o.rollback > 0 {
				continue
			}
			o.requests, o.failed = sum.Total, sum.Bad
			switch verdict := session.Look(at, metrics); verdict {
			case rival.Rollback, rival.SecondPod: // All judges see the same pods.
				o.rollback = at
				open--
			case rival.Pass, rival.Unproven:
				if o.pass == 0 {
					o.pass = at
					o.end(verdict)
				}
			case rival.Undecided:
			}
		}
	}
	return out
}

// defaultSteps of a Rollout, before 100 %.
var defaultSteps = []float64{0.01, 0.05, 0.25, 0.5}

// anyService is one of many: with 2 to 50 pods, 1 to 10 metrics, and few errors or many.
func anyService(s world.Scenario, seed int) world.Scenario {
	worse := s.Canary / s.Baseline
	s.StablePods, seed = []int{2, 3, 5, 9, 18, 50}[seed%6], seed/6
	s.Metrics, seed = []int{3, 1, 10}[seed%3], seed/3
	if s.Buckets != world.NoBuckets {
		s.Metrics = min(s.Metrics, 3) // More are slow to draw.
	}
	s.Baseline = []float64{0.001, 0.0001, 0.01}[seed%3]
	s.Canary = worse * s.Baseline
	return s
}

// startTime is how long a pod takes that is asked for.
const startTime = 2 * world.Interval

// stepwise lets a judge take a release through its steps. A pass of the last one
// gives the canary all traffic, unless the release stays there and is judged for some time
// after it. So it is after a step had no verdict.
func stepwise(s world.Scenario, judge rival.Judge, seed uint64, after time.Duration) outcome {
	steps := defaultSteps
	if own, ok := judge.(rival.Stepper); ok {
		steps = own.Steps()
	}
	s.Weight, s.CanaryPods = steps[0], 1
	release := s.Release(seed)
	s = release.Scenario()
	least, second := 1, time.Duration(0) // The least number of canary pods, and when it becomes two.
	pods := func(weight float64) int { return max(least, int(math.Ceil(weight*float64(s.StablePods)))) }
	metrics := make([]world.Scrape, s.Metrics)
	session := judge.Begin(release.Histories(), s)
	o, sum, began := outcome{metrics: s.Metrics}, world.Counts{}, time.Duration(0)
	for at, end := world.Interval, s.Length; o.rollback == 0 && at <= end && release.Scrape(metrics); at += world.Interval {
		count(&sum, metrics[0].Canary)
		if at == second {
			least = 2
			release.SetWeight(metrics[0].Weight, pods(metrics[0].Weight))
		}
		switch verdict := session.Look(at, metrics); verdict {
		case rival.Rollback:
			o.rollback = at
		case rival.Pass, rival.Unproven:
			o.end(verdict)
			began = at
			if steps = steps[1:]; len(steps) == 0 {
				o.pass, end = at, at+after
			} else {
				release.SetWeight(steps[0], pods(steps[0]))
			}
		case rival.SecondPod:
			o.second, second = true, at+startTime
		case rival.Undecided:
			if o.pass == 0 && !o.held && after > 0 && at-began > timeout {
				o.held, end = true, at+after
			}
		}
	}
	o.requests, o.failed = sum.Total, sum.Bad
	return o
}

// end a step.
func (o *outcome) end(verdict rival.Verdict) {
	if verdict == rival.Unproven {
		o.unproven++
	}
}

// record is what people read of the release afterwards.
func (o *outcome) record() string {
	switch {
	case o.rollback > 0:
		return "failed"
	case o.held:
		return "held"
	case o.pass == 0:
		return "undecided"
	case o.unproven > 0:
		return fmt.Sprintf("%d steps unproven", o.unproven)
	}
	return "succeeded"
}

func count(sum *world.Counts, pods []world.Counts) {
	for _, pod := range pods {
		sum.Bad += pod.Bad
		sum.Total += pod.Total
	}
}
