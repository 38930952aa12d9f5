package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// group is one table.
type group string

const (
	groupBad    group = "bad"
	groupGood   group = "good"
	groupNoise  group = "noise"
	groupFaults group = "faults"
	groupWatch  group = "watch"
	groupErrors group = "errors"
	groupHard   group = "hard"
	groupTimes  group = "times"
	groupWarmUp group = "warmup"
	groupMixed  group = "mixed"
)

// cell is one scenario with its judges.
type cell struct {
	world.Scenario
	group group
	runs  int
	// seed of the first run.
	seed   int
	judges []controller
	// The runs have each combination of these in turn, where there are any.
	noises           []world.Noise
	pods             []int
	rates, baselines []float64
}

// scenario of one run.
func (c *cell) scenario(seed int) world.Scenario {
	s := c.Scenario
	worse := s.Canary / s.Baseline
	s.Noise, s.StablePods = inTurn(c.noises, seed, s.Noise), inTurn(c.pods, seed, s.StablePods)
	s.Rate, s.Baseline = inTurn(c.rates, seed, s.Rate), inTurn(c.baselines, seed/max(1, len(c.pods)), s.Baseline)
	s.Canary = worse * s.Baseline
	return s
}

// inTurn picks from a list by a seed. The lengths of a cell's lists have no common divisor.
func inTurn[T any](list []T, seed int, otherwise T) T {
	if len(list) == 0 {
		return otherwise
	}
	return list[seed%len(list)]
}

const (
	baseline  = 0.001
	usualRate = 100
)

// What services differ in.
var (
	everyday  = []world.Noise{world.Poisson, world.UnevenPods, world.SharedOutage, world.OutageBefore, world.StartBursts, world.SlowNodes, world.StickyClients}
	sizes     = []int{2, 3, 5, 9, 18, 50}
	rates     = []float64{1, 5, 20, 100, 500}
	baselines = []float64{0.001, 0.0001, 0.01}
)

// Names of the scenarios that targets are about.
const (
	errorsAtFullLoad = "5 % errors at full load"
	slowAtFullLoad   = "3 times as slow at full load"
	errorsAtFiveRPS  = "1 % errors, 5 rps"
)

// lateFault is how long after the promotion a fault begins in the group watch.
const lateFault = 10 * time.Minute

// healthy is a release in which nothing is wrong, of a service with a usual rate and one metric.
func healthy(name string) world.Scenario {
	return world.Scenario{Name: name, Rate: usualRate, Baseline: baseline, Canary: baseline}
}

// anyService is a cell of services with three metrics and 2 to 50 pods, in everyday noise.
func anyService(g group, name string, runs int) cell {
	c := cell{Scenario: healthy(name), group: g, runs: runs, judges: inSteps(), noises: everyday, pods: sizes}
	c.Metrics, c.Mixed = 3, true
	return c
}

// cells are all scenarios. Each kind of noise has so many runs; the other figures are known after fewer.
func cells(runs int) []cell {
	third, sixth := max(1, runs/3), max(1, runs/6)
	return slices.Concat(
		badCells(max(1, runs/2)), goodCells(runs), noiseCells(runs), faultCells(sixth), watchCells(sixth),
		errorCells(third), hardCells(sixth), timeCells(sixth), warmUpCells(sixth), mixedCells(runs),
	)
}

// badCells have versions that must not be promoted.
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
	add(slowAtFullLoad, baseline, func(c *cell) { c.FullLoad, c.Buckets, c.Slower = true, world.Classic, world.Thrice })
	add("5 % errors after 10 minutes", 0.05, func(c *cell) { c.BadFrom = 10 * time.Minute })
	add("5 % errors after 30 minutes", 0.05, func(c *cell) { c.BadFrom, c.judges[0] = 30*time.Minute, weir{name: weirName, watches: true} })
	add("5 % errors, blue/green", 0.05, func(c *cell) { c.judges = blueGreen() })
	add("50 % errors, blue/green", 0.5, func(c *cell) { c.judges = blueGreen() })
	return out
}

// goodCells show how long a good release takes.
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

// noiseCells have good versions in one kind of noise each.
func noiseCells(runs int) []cell {
	var out []cell
	add := func(noise world.Noise, note string, change func(*cell)) {
		c := anyService(groupNoise, noise.String()+note, runs)
		c.Noise, c.noises, c.baselines = noise, nil, baselines
		change(&c)
		out = append(out, c)
	}
	for noise := world.Poisson; noise <= world.LateOutage; noise = max(1, noise<<1) {
		add(noise, "", func(*cell) {})
	}
	add(world.Clumps|world.PodEffect|world.SharedBursts, "", func(*cell) {})
	for _, noise := range []world.Noise{world.StartBursts, world.SlowNodes, world.StickyClients, world.LateOutage} {
		add(noise, ", mesh", func(c *cell) { c.Mesh = true })
	}
	for _, noise := range []world.Noise{world.ColdStart, world.UnevenPods, world.LateOutage} {
		add(noise, ", blue/green", func(c *cell) { c.judges = blueGreen() })
	}
	return out
}

// faultCells have versions with ten times the errors, or with a second more for one request in 50.
func faultCells(runs int) []cell {
	var out []cell
	for _, noise := range everyday {
		errors, times := anyService(groupFaults, noise.String()+", errors", runs), anyService(groupFaults, noise.String()+", latency", runs)
		errors.Canary, errors.baselines = 10*baseline, baselines
		times.Buckets, times.Slower = world.Classic, world.SomeBySecond
		for _, c := range []cell{errors, times} {
			c.Noise, c.noises, c.judges = noise, nil, c.judges[:1]
			out = append(out, c)
		}
	}
	return out
}

// watchCells have versions that are good until their promotion.
func watchCells(runs int) []cell {
	good, errors, slow := anyService(groupWatch, "good", runs), anyService(groupWatch, "5 % errors after 10 minutes", runs), anyService(groupWatch, "3 times as slow after 10 minutes", runs)
	good.noises = slices.DeleteFunc(slices.Clone(everyday), func(n world.Noise) bool { return n == world.SharedOutage }) // That is worth a warning.
	good.noises = append(good.noises, world.Diurnal)
	errors.Canary = 0.05
	slow.Buckets, slow.Slower = world.Classic, world.Thrice
	out := []cell{good, errors, slow}
	for i := range out {
		out[i].BadFrom, out[i].AfterPromotion, out[i].noises, out[i].judges = lateFault, true, good.noises, []controller{weir{name: weirName, watches: true}}
	}
	return out
}

// errorCells have the same service with ever more errors.
func errorCells(runs int) []cell {
	var out []cell
	for _, share := range []float64{0.002, 0.005, 0.01, 0.02, 0.05, 0.2} {
		s := healthy(fmt.Sprintf("%g %% errors", 100*share))
		s.Canary = share
		out = append(out, cell{Scenario: s, group: groupErrors, runs: runs, judges: variants()})
	}
	return out
}

// hardCells have faults that are hard to see, for one or another of the judges.
func hardCells(runs int) []cell {
	var out []cell
	add := func(name string, share float64, change func(*world.Scenario)) {
		s := healthy(fmt.Sprintf("%g %%, %s", 100*share, name))
		s.Canary = share
		change(&s)
		out = append(out, cell{Scenario: s, group: groupHard, runs: runs, judges: forAnHour()})
	}
	for _, noise := range []world.Noise{
		world.SharedBursts, world.Clumps, world.Autocorrelated, world.PodBursts, world.PodEffect, world.ColdStart,
	} {
		add(noise.String(), 0.01, func(s *world.Scenario) { s.Noise = noise })
	}
	for _, rate := range []float64{1, 10, 1000} {
		add(fmt.Sprintf("%g rps", rate), 0.01, func(s *world.Scenario) { s.Rate = rate })
	}
	add("1 rps", 0.05, func(s *world.Scenario) { s.Rate = 1 })
	add("from minute 20 on", 0.01, func(s *world.Scenario) { s.BadFrom = 20 * time.Minute })
	add("in 1 metric of 10", 0.01, func(s *world.Scenario) { s.Metrics = 10 })
	add("1 canary pod of 4", 0.01, func(s *world.Scenario) { s.StablePods = 4 })
	add("3 canary pods of 27", 0.01, func(s *world.Scenario) { s.StablePods = 27 })
	add("in 1 canary pod of 10", 0.05, func(s *world.Scenario) { s.StablePods, s.BadPods = 100, 1 })
	return out
}

// timeCells have histograms of how long requests take.
func timeCells(runs int) []cell {
	var out []cell
	for _, buckets := range []world.Buckets{world.Native, world.Classic} {
		add := func(name string, slower world.Slower) {
			s := healthy(name + ", " + map[world.Buckets]string{world.Native: "native", world.Classic: "classic"}[buckets])
			s.Buckets, s.Slower = buckets, slower
			out = append(out, cell{Scenario: s, group: groupTimes, runs: runs, judges: forAnHour()})
		}
		add("all +20 %", world.AllBy20)
		add("all +5 %", world.AllBy5)
		add("slowest 5 % slower", world.Tail)
		add("2 % by +1 s", world.SomeBySecond)
	}
	return out
}

// warmUpCells show what it costs to wait until pods are warm, and what it saves.
func warmUpCells(runs int) []cell {
	errors, times := healthy("cold pods fail more"), healthy("cold pods are slower")
	errors.Noise, times.Noise, times.Buckets = world.ColdStart, world.ColdStart, world.Native
	bad, slow := healthy("1 % errors"), healthy("all +20 %")
	bad.Canary, slow.Buckets, slow.Slower = 0.01, world.Native, world.AllBy20
	var out []cell
	for _, s := range []world.Scenario{errors, times, bad, slow} {
		out = append(out, cell{Scenario: s, group: groupWarmUp, runs: runs, judges: warmUps()})
	}
	return out
}

// mixedCells are many services, each with a noise of its own: good releases and bad
// ones, to compare what a judge costs with what it saves.
func mixedCells(runs int) []cell {
	good, bad := healthy("good"), healthy("1 % errors")
	bad.Canary = 0.01
	var mixed []world.Noise
	for noise := world.Poisson; noise < world.NoTraffic; noise = max(1, noise<<1) {
		mixed = append(mixed, noise)
	}
	return []cell{
		{Scenario: good, group: groupMixed, runs: 2 * runs, judges: swept(), noises: mixed},
		{Scenario: bad, group: groupMixed, runs: runs, judges: swept(), noises: mixed},
	}
}
