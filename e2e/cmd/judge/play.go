package main

import (
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/rival"
	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

const (
	// longest is how long a release may take.
	longest = 4 * time.Hour
	// aftermath is how long the requests of a bad version are counted after its promotion.
	aftermath = 30 * time.Minute
)

// controller takes a release to its end.
type controller interface {
	Name() string
	Release(r *release)
}

// outcome of one release. One without a rollback or a promotion waits for a person.
type outcome struct {
	// rollback is when the version was rolled back for good, and promotion when it was promoted,
	// since the start. report is how long after the promotion people were warned. 0 is never.
	rollback, promotion, report time.Duration
	// steps is how long each one took.
	steps []time.Duration
	// unproven says that a step went on without a verdict, secondPod that a second pod was started,
	// and repeated that the version was released again after an outage.
	unproven, secondPod, repeated bool
	// requests of the new version, and how many of them were bad.
	requests, failed float64
	// verdict is the latest one of Weir's analysis, in words.
	verdict string
}

// release is one under way.
type release struct {
	*world.Release
	outcome
	// at is the time since the start, and scrapes are the latest ones of each metric.
	at      time.Duration
	scrapes []world.Scrape
}

func newRelease(s world.Scenario, seed int) *release {
	s.Length = longest
	r := s.Release(uint64(seed))
	return &release{Release: r, scrapes: make([]world.Scrape, r.Scenario().Metrics)}
}

// next goes on by one scrape. It reports false when the time is over.
func (r *release) next() bool {
	if !r.Scrape(r.scrapes) {
		return false
	}
	r.at += world.Interval
	for _, pod := range r.scrapes[0].Canary {
		r.requests += pod.Total
		r.failed += pod.Bad
	}
	return true
}

// promote the new version.
func (r *release) promote() {
	r.promotion = r.at
	r.Promote()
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
				for i, judge := range c.judges {
					out[i][run] = c.run(judge, c.seed+run)
				}
			}
		})
	}
	workers.Wait()
	return out
}

// run one release. A bad version that is promoted goes on failing requests.
func (c *cell) run(judge controller, seed int) outcome {
	r := newRelease(c.scenario(seed), seed)
	judge.Release(r)
	for more := r.promotion > 0 && !c.Good(); more && r.at < r.promotion+aftermath; {
		more = r.next()
	}
	return r.outcome
}

// other is the rule of another controller, with the weights of its steps.
type other struct {
	rival.Judge
	weights []float64
}

// Release implements controller.
func (o other) Release(r *release) {
	session := o.Begin(len(r.scrapes))
	for _, weight := range o.weights {
		r.SetWeight(weight, int(math.Ceil(weight*float64(r.Scenario().StablePods))))
		verdict := rival.Undecided
		for verdict == rival.Undecided {
			if !r.next() {
				return
			}
			verdict = session.Look(r.at, r.scrapes)
		}
		if verdict == rival.Rollback {
			r.rollback = r.at
			return
		}
	}
	r.promote()
}
