package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// group identifies a table of results.
type group string

const (
	groupBad       group = "bad"
	groupGood      group = "good"
	groupNoise     group = "noise"
	groupFaults    group = "faults"
	groupWatch     group = "watch"
	groupErrors    group = "errors"
	groupHard      group = "hard"
	groupTimes     group = "times"
	groupWarmUp    group = "warmup"
	groupMixed     group = "mixed"
	groupShards    group = "shards"
	groupNeighbors group = "neighbors"
	groupLoad      group = "load"
	groupApps      group = "apps"
)

// cell is a benchmark case: one scenario and the controllers that are compared on it.
type cell struct {
	synthetic.Scenario
	group group
	runs  int
	// seed is the seed of the first run.
	seed   int
	judges []controller
	// The runs cycle through the combinations of these values. An empty list keeps the Scenario's value.
	noises           []synthetic.Noise
	pods             []int
	rates, baselines []float64
	// shares holds values of Endpoints.Share.
	shares []float64
}

// scenario returns the scenario of the run with the given seed.
func (c *cell) scenario(seed int) synthetic.Scenario {
	s := c.Scenario
	worse := s.Canary / s.Baseline
	s.Noise, s.StablePods = pick(c.noises, seed, s.Noise), pick(c.pods, seed, s.StablePods)
	s.Rate, s.Baseline = pick(c.rates, seed, s.Rate), pick(c.baselines, seed/max(1, len(c.pods)), s.Baseline)
	s.Canary = worse * s.Baseline
	if s.Endpoints != nil {
		s.Endpoints = new(*s.Endpoints)
		s.Endpoints.Share = pick(c.shares, seed, s.Endpoints.Share)
	}
	return s
}

// pick selects an element of list by seed, or returns otherwise if list is empty. The lengths of a
// cell's lists are coprime, so every combination occurs.
func pick[T any](list []T, seed int, otherwise T) T {
	if len(list) == 0 {
		return otherwise
	}
	return list[seed%len(list)]
}

const (
	baseline  = 0.001
	usualRate = 100
)

// The dimensions along which simulated services vary.
var (
	everyday  = []synthetic.Noise{synthetic.Poisson, synthetic.UnevenPods, synthetic.SharedOutage, synthetic.OutageBefore, synthetic.StartBursts, synthetic.SlowNodes, synthetic.StickyClients}
	sizes     = []int{2, 3, 5, 9, 18, 50}
	rates     = []float64{1, 5, 20, 100, 500}
	baselines = []float64{0.001, 0.0001, 0.01}
)

// Names of the scenarios that have targets.
const (
	errorsAtFullLoad = "5 % errors at full load"
	slowAtFullLoad   = "3 times as slow at full load"
	errorsAtFiveRPS  = "1 % errors, 5 rps"
)

// lateFault is the delay between the promotion and the fault in groupWatch.
const lateFault = 10 * time.Minute

// healthy returns a fault-free scenario with the usual request rate and one metric.
func healthy(name string) synthetic.Scenario {
	return synthetic.Scenario{Name: name, Rate: usualRate, Baseline: baseline, Canary: baseline}
}

// anyService returns a cell of services with three metrics, 2 to 50 pods and everyday noise.
func anyService(g group, name string, runs int) cell {
	c := cell{Scenario: healthy(name), group: g, runs: runs, judges: stepwise(), noises: everyday, pods: sizes}
	c.Metrics, c.Mixed = 3, true
	return c
}

// cells returns all benchmark cases. runs is the sample size per kind of noise; most other cases need less.
func cells(runs int) []cell {
	third, sixth := max(1, runs/3), max(1, runs/6)
	return slices.Concat(
		leakCells(runs), allTrafficCells(runs),
		compareCells(runs), badCells(max(1, runs/2)), goodCells(runs), noiseCells(runs), faultCells(sixth), watchCells(sixth),
		errorCells(third), hardCells(sixth), latencyCells(sixth), warmUpCells(sixth), mixedCells(runs), shardCells(runs),
		sliceCells(runs), initCells(runs), smallCells(runs), quietCells(runs), answerCells(runs), disturbedCells(runs),
		neighborCells(runs), loadCells(max(1, runs/2), max(1, runs/5)), appCells(max(1, runs/2), max(1, runs/5)),
	)
}

// badCells returns versions that must not be promoted.
func badCells(runs int) []cell {
	var out []cell
	add := func(name string, errors float64, change func(*cell)) {
		c := anyService(groupBad, name, runs)
		c.Canary = errors
		change(&c)
		out = append(out, c)
	}
	add("1 % errors", 0.01, func(*cell) {})
	add("5 % errors", 0.05, func(*cell) {})
	add(errorsAtFiveRPS, 0.01, func(c *cell) { c.Rate = 5 })
	add("1 % errors, 1 rps", 0.01, func(c *cell) { c.Rate = 1 })
	add("5 % errors, 1 rps", 0.05, func(c *cell) { c.Rate = 1 })
	add(errorsAtFullLoad, 0.05, func(c *cell) { c.FullLoad = true })
	add("50 % errors at full load", 0.5, func(c *cell) { c.FullLoad = true })
	add(slowAtFullLoad, baseline, func(c *cell) { c.FullLoad, c.Buckets, c.Slower = true, synthetic.Classic, synthetic.Thrice })
	// Who finds a late fault depends only on the length of the steps, so these cases have no rivals.
	add("5 % errors after 10 minutes", 0.05, func(c *cell) { c.BadFrom, c.judges = 10*time.Minute, c.judges[:1] })
	add("5 % errors after 30 minutes", 0.05, func(c *cell) { c.BadFrom, c.judges = 30*time.Minute, []controller{weir{name: weirName, watches: true}} })
	add("5 % errors, blue/green", 0.05, func(c *cell) { c.judges = blueGreen() })
	add("50 % errors, blue/green", 0.5, func(c *cell) { c.judges = blueGreen() })
	return out
}

// goodCells returns the cases that measure how long a good release takes.
func goodCells(runs int) []cell {
	all := anyService(groupGood, "1 to 500 rps", runs)
	all.rates, all.baselines = rates, baselines
	out := []cell{all}
	for _, rate := range rates {
		c := anyService(groupGood, fmt.Sprintf("%g rps", rate), max(1, runs/6))
		c.Rate, c.baselines = rate, baselines
		out = append(out, c)
	}
	return out
}

// allNoise returns each kind of noise, and one combination.
func allNoise() []synthetic.Noise {
	var all []synthetic.Noise
	for noise := synthetic.Poisson; noise <= synthetic.LateOutage; noise = max(1, noise<<1) {
		all = append(all, noise)
	}
	return append(all, synthetic.Clumps|synthetic.PodEffect|synthetic.SharedBursts)
}

// noiseCells returns good versions under each kind of noise.
func noiseCells(runs int) []cell {
	var out []cell
	add := func(noise synthetic.Noise, note string, change func(*cell)) {
		c := anyService(groupNoise, noise.String()+note, runs)
		c.Noise, c.noises, c.baselines = noise, nil, baselines
		change(&c)
		out = append(out, c)
	}
	for _, noise := range allNoise() {
		add(noise, "", func(*cell) {})
	}
	for _, noise := range []synthetic.Noise{synthetic.StartBursts, synthetic.SlowNodes, synthetic.StickyClients, synthetic.LateOutage} {
		add(noise, ", mesh", func(c *cell) { c.Mesh = true })
	}
	for _, noise := range []synthetic.Noise{synthetic.ColdStart, synthetic.UnevenPods, synthetic.LateOutage} {
		add(noise, ", blue/green", func(c *cell) { c.judges = blueGreen() })
	}
	return out
}

// faultCells returns versions that have ten times the errors or delay 2% of requests by a second.
func faultCells(runs int) []cell {
	var out []cell
	for _, noise := range everyday {
		errors, times := anyService(groupFaults, noise.String()+", errors", runs), anyService(groupFaults, noise.String()+", latency", runs)
		errors.Canary, errors.baselines = 10*baseline, baselines
		times.Buckets, times.Slower = synthetic.Classic, synthetic.SomeBySecond
		for _, c := range []cell{errors, times} {
			c.Noise, c.noises, c.judges = noise, nil, c.judges[:1]
			out = append(out, c)
		}
	}
	return out
}

// watchCells returns versions that are good at least until their promotion.
func watchCells(runs int) []cell {
	good, errors, slow := anyService(groupWatch, "good", runs), anyService(groupWatch, "5 % errors after 10 minutes", runs), anyService(groupWatch, "3 times as slow after 10 minutes", runs)
	good.noises = slices.DeleteFunc(slices.Clone(everyday), func(n synthetic.Noise) bool { return n == synthetic.SharedOutage }) // A warning about an outage is not a false alarm.
	good.noises = append(good.noises, synthetic.Diurnal)
	errors.Canary = 0.05
	slow.Buckets, slow.Slower = synthetic.Classic, synthetic.Thrice
	out := []cell{good, errors, slow}
	for i := range out {
		out[i].BadFrom, out[i].AfterPromotion, out[i].noises, out[i].judges = lateFault, true, good.noises, []controller{weir{name: weirName, watches: true}}
	}
	return out
}

// errorCells returns the same service with increasing error ratios.
func errorCells(runs int) []cell {
	var out []cell
	for _, share := range []float64{0.002, 0.005, 0.01, 0.02, 0.05, 0.2} {
		s := healthy(fmt.Sprintf("%g %% errors", 100*share))
		s.Canary = share
		out = append(out, cell{Scenario: s, group: groupErrors, runs: runs, judges: variants()})
	}
	return out
}

// hardCells returns faults that at least one controller has trouble detecting.
func hardCells(runs int) []cell {
	var out []cell
	add := func(name string, share float64, change func(*synthetic.Scenario)) {
		s := healthy(fmt.Sprintf("%g %%, %s", 100*share, name))
		s.Canary = share
		change(&s)
		out = append(out, cell{Scenario: s, group: groupHard, runs: runs, judges: forAnHour()})
	}
	for _, noise := range []synthetic.Noise{
		synthetic.SharedBursts, synthetic.Clumps, synthetic.Autocorrelated, synthetic.PodBursts, synthetic.PodEffect, synthetic.ColdStart,
	} {
		add(noise.String(), 0.01, func(s *synthetic.Scenario) { s.Noise = noise })
	}
	for _, rate := range []float64{1, 10, 1000} {
		add(fmt.Sprintf("%g rps", rate), 0.01, func(s *synthetic.Scenario) { s.Rate = rate })
	}
	add("1 rps", 0.05, func(s *synthetic.Scenario) { s.Rate = 1 })
	add("from minute 20 on", 0.01, func(s *synthetic.Scenario) { s.BadFrom = 20 * time.Minute })
	add("in 1 metric of 10", 0.01, func(s *synthetic.Scenario) { s.Metrics = 10 })
	add("1 canary pod of 4", 0.01, func(s *synthetic.Scenario) { s.StablePods = 4 })
	add("3 canary pods of 27", 0.01, func(s *synthetic.Scenario) { s.StablePods = 27 })
	add("in 1 canary pod of 10", 0.05, func(s *synthetic.Scenario) { s.StablePods, s.BadPods = 100, 1 })
	return out
}

// latencyCells returns latency regressions, with native and classic histograms.
func latencyCells(runs int) []cell {
	var out []cell
	for _, buckets := range []synthetic.Buckets{synthetic.Native, synthetic.Classic} {
		add := func(name string, slower synthetic.Slower) {
			s := healthy(name + ", " + map[synthetic.Buckets]string{synthetic.Native: "native", synthetic.Classic: "classic"}[buckets])
			s.Buckets, s.Slower = buckets, slower
			out = append(out, cell{Scenario: s, group: groupTimes, runs: runs, judges: forAnHour()})
		}
		add("all +20 %", synthetic.AllBy20)
		add("all +5 %", synthetic.AllBy5)
		add("slowest 5 % slower", synthetic.Tail)
		add("2 % by +1 s", synthetic.SomeBySecond)
	}
	return out
}

// warmUpCells returns the cases that measure the cost and benefit of a warm-up period.
func warmUpCells(runs int) []cell {
	errors, times := healthy("cold pods fail more"), healthy("cold pods are slower")
	errors.Noise, times.Noise, times.Buckets = synthetic.ColdStart, synthetic.ColdStart, synthetic.Native
	bad, slow := healthy("1 % errors"), healthy("all +20 %")
	bad.Canary, slow.Buckets, slow.Slower = 0.01, synthetic.Native, synthetic.AllBy20
	var out []cell
	for _, s := range []synthetic.Scenario{errors, times, bad, slow} {
		out = append(out, cell{Scenario: s, group: groupWarmUp, runs: runs, judges: warmUps()})
	}
	return out
}

// mixedCells returns good and bad releases under many kinds of noise. They show each controller's
// trade-off between false rollbacks and failed requests.
func mixedCells(runs int) []cell {
	good, bad := healthy("good"), healthy("1 % errors")
	bad.Canary = 0.01
	var mixed []synthetic.Noise
	for noise := synthetic.Poisson; noise < synthetic.NoTraffic; noise = max(1, noise<<1) {
		mixed = append(mixed, noise)
	}
	return []cell{
		{Scenario: good, group: groupMixed, runs: 2 * runs, judges: thresholdSweep(), noises: mixed},
		{Scenario: bad, group: groupMixed, runs: runs, judges: thresholdSweep(), noises: mixed},
	}
}

// shardCells returns good and bad versions of StatefulSets whose pods are more or less alike.
func shardCells(runs int) []cell {
	var out []cell
	add := func(name string, shards synthetic.Shards, pods ...int) {
		goodRuns, badRuns := max(1, runs/2), max(1, runs/6)
		if shards.Hot { // It has targets.
			goodRuns, badRuns = runs, runs
		}
		c := anyService(groupShards, name+", good", goodRuns)
		c.Shards, c.pods, c.judges = &shards, pods, c.judges[:1]
		out = append(out, c)
		for _, share := range []float64{0.01, 0.2} {
			c.Name, c.Canary, c.runs = fmt.Sprintf("%s, %g %% errors", name, 100*share), share, badRuns
			out = append(out, c)
		}
		c.Name, c.Canary, c.Buckets, c.Slower, c.Metrics = name+", 30 % slower", baseline, synthetic.Classic, synthetic.AllBy30, 2
		out = append(out, c)
	}
	several := []int{2, 3, 5, 9, 18}
	add("equal shards", synthetic.Shards{}, several...)
	add("unequal shards", synthetic.Shards{Spread: 0.7}, several...)
	add("hot shard", synthetic.Shards{Hot: true}, several...)
	add("one replica", synthetic.Shards{}, 1)
	return out
}
