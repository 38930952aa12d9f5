package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/rival"
	"github.com/weir-dev/weir/e2e/cmd/judge/world"
	"github.com/weir-dev/weir/metrics/judge"
)

// judges of releases that stay at one weight for an hour.
func judges() []rival.Judge {
	return append([]rival.Judge{weir(), rival.Argo(1, 0), rival.Argo(1, 2)}, others()...)
}

// variants are the same judges, and ours with other settings: what does each cost?
func variants() []rival.Judge {
	cold, sensitive := weir(), weir()
	cold.name, cold.warmUp = "Weir, warmUp 0s", 0
	sensitive.name, sensitive.sensitivity = "Weir, sensitive", v1alpha1.SensitivityHigh
	return slices.Insert(judges(), 1, []rival.Judge{cold, sensitive, kernel()}...)
}

// swept are judges with any threshold that one may choose for Argo Rollouts.
func swept() []rival.Judge {
	var argo []rival.Judge
	for _, allowed := range []int{0, 2} {
		for _, percent := range []float64{0.2, 0.3, 0.5, 0.7, 1, 1.5, 2, 3, 5, 10, 20} {
			argo = append(argo, rival.Argo(percent, allowed))
		}
	}
	return slices.Concat([]rival.Judge{weir()}, argo, others())
}

func others() []rival.Judge {
	return []rival.Judge{
		rival.Flagger(),
		rival.Kayenta{Every: 10 * time.Minute, Lifetime: time.Hour},
		rival.Kayenta{Every: time.Hour, Lifetime: time.Hour},
	}
}

// steppers judge releases that go through steps.
func steppers() []rival.Judge {
	own := weir()
	own.weights = defaultSteps
	return []rival.Judge{
		own, rival.Argo(1, 2).EachStep(10), rival.Flagger().EachStep(1),
		rival.Kayenta{Every: 10 * time.Minute, Lifetime: time.Hour},
	}
}

// group is one table.
type group string

const (
	groupGood   group = "good"
	groupErrors group = "errors"
	groupHard   group = "hard"
	groupMargin group = "margin"
	groupTimes  group = "times"
	groupSteps  group = "steps"
	groupWarmUp group = "warmup"
	groupMixed  group = "mixed"
	// groupEveryone has services of all sizes.
	groupEveryone  group = "everyone"
	groupSecondPod group = "secondpod"
)

// cell is one scenario with its judges.
type cell struct {
	world.Scenario
	group group
	runs  int
	// seed of the first run.
	seed   int
	judges []rival.Judge
	// mixed, if there are any, are the kinds of noise that the runs have in turn.
	mixed []world.Noise
}

const (
	baseline  = 0.001
	usualRate = 100
)

// healthy is a release in which nothing is wrong, of a service with a usual rate.
func healthy(name string) world.Scenario {
	return world.Scenario{Name: name, Rate: usualRate, Weight: 0.1, Baseline: baseline, Canary: baseline}
}

// cells are all scenarios. There are so many runs of the good ones with 10 metrics;
// what happens to bad ones is known after fewer.
func cells(runs int) []cell {
	few := max(1, runs/6)
	return slices.Concat(
		goodCells(runs), errorCells(few), hardCells(few), marginCells(max(1, runs/3)), timeCells(few),
		stepCells(max(1, runs/15)), warmUpCells(few), mixedCells(runs), everyoneCells(max(1, runs/3)), secondPodCells(few),
	)
}

// everyoneCells are whole releases of services of all sizes, in everybody's noise, by what
// counts them. Nothing is wrong with them, or ten times the errors, or half a second in 50.
func everyoneCells(runs int) []cell {
	own := weir()
	own.weights = defaultSteps
	var out []cell
	for _, noise := range []world.Noise{
		world.Poisson, world.UnevenPods, world.SharedOutage, world.OutageBefore, world.StartBursts, world.SlowNodes, world.StickyClients,
	} {
		for _, counted := range []struct {
			by      string
			mesh    bool
			buckets world.Buckets
		}{
			{"errors by pods", false, world.NoBuckets}, {"errors by a mesh", true, world.NoBuckets},
			{"latency by pods", false, world.Classic}, {"latency by a mesh", true, world.Classic},
		} {
			for _, bad := range []bool{false, true} {
				s := healthy(noise.String() + ", " + counted.by)
				s.Noise, s.Mesh, s.Buckets, s.Length = noise, counted.mesh, counted.buckets, 3*time.Hour
				c := cell{group: groupEveryone, runs: runs, judges: []rival.Judge{own}}
				if bad {
					s.Name += ", bad"
					c.runs = max(1, runs/10)
					if counted.buckets == world.NoBuckets {
						s.Canary = 10 * s.Baseline
					} else {
						s.Slower = world.SomeBySecond
					}
				}
				c.Scenario = s
				out = append(out, c)
			}
		}
	}
	return out
}

// secondPodCells have one canary pod at one weight, with and without the means to add a second.
func secondPodCells(runs int) []cell {
	two := weir()
	two.weights = []float64{0.1}
	one := two
	one.name, one.onePod = "Weir, one pod", true
	var out []cell
	add := func(name string, change func(*world.Scenario)) {
		s := healthy(name)
		change(&s)
		out = append(out, cell{Scenario: s, group: groupSecondPod, runs: runs, judges: []rival.Judge{two, one}})
	}
	for _, share := range []float64{0.005, 0.01, 0.02, 0.05, 0.2} {
		add(fmt.Sprintf("%g %% errors", 100*share), func(s *world.Scenario) { s.Canary = share })
	}
	add("all +20 %", func(s *world.Scenario) { s.Buckets, s.Slower = world.Classic, world.AllBy20 })
	add("2 % by +1 s", func(s *world.Scenario) { s.Buckets, s.Slower = world.Classic, world.SomeBySecond })
	for _, noise := range []world.Noise{world.SlowNodes, world.StickyClients} {
		add(noise.String()+", errors", func(s *world.Scenario) { s.Noise = noise })
		add(noise.String()+", latency", func(s *world.Scenario) { s.Noise, s.Buckets = noise, world.Classic })
	}
	return out
}

func goodCells(runs int) []cell {
	var out []cell
	add := func(s world.Scenario) {
		s.Metrics = 10
		out = append(out, cell{Scenario: s, group: groupGood, runs: runs, judges: judges()})
	}
	for noise := world.Poisson; noise <= world.NoTraffic; noise = max(1, noise<<1) {
		s := healthy(noise.String())
		s.Noise = noise
		add(s)
	}
	s := healthy("clumps + pod effect + shared bursts")
	s.Noise = world.Clumps | world.PodEffect | world.SharedBursts
	add(s)
	s = healthy("0.5 % errors as ever")
	s.Baseline, s.Canary = 0.005, 0.005
	add(s)
	s = healthy("0.5 % errors, pod effect")
	s.Baseline, s.Canary, s.Noise = 0.005, 0.005, world.PodEffect
	add(s)
	for _, rate := range []float64{0.1, 1, 10, 1000} {
		s := healthy(fmt.Sprintf("%g rps", rate))
		s.Rate = rate
		add(s)
	}
	for _, noise := range []world.Noise{world.Poisson, world.PodEffect} {
		s = healthy("1 canary pod of 5, " + noise.String())
		s.StablePods, s.Noise = 4, noise
		add(s)
	}
	s = healthy("20 canary pods of 80, pod effect")
	s.Weight, s.CanaryPods, s.StablePods, s.Noise = 0.25, 20, 60, world.PodEffect
	add(s)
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
		out = append(out, cell{Scenario: s, group: groupHard, runs: runs, judges: judges()})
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
	add("1 canary pod of 5", 0.01, func(s *world.Scenario) { s.StablePods = 4 })
	add("3 canary pods of 30", 0.01, func(s *world.Scenario) { s.CanaryPods, s.StablePods = 3, 27 })
	add("in 1 canary pod of 10", 0.05, func(s *world.Scenario) { s.CanaryPods, s.StablePods, s.BadPods = 10, 30, 1 })
	return out
}

// margin is the share of bad requests that is just too high for the last step to pass.
func margin() float64 {
	m := judge.Passing(usualRate, 1)
	return m.Relative*baseline + m.Absolute
}

func marginName(noise world.Noise) string {
	return fmt.Sprintf("%.3g %% errors, %s", 100*margin(), noise)
}

// marginCells are as bad as a promotion must not be: whoever passes them was wrong,
// but may be so now and then.
func marginCells(runs int) []cell {
	var out []cell
	for _, noise := range []world.Noise{world.Poisson, world.Clumps, world.PodEffect} {
		s := healthy(marginName(noise))
		s.Canary, s.Noise = margin(), noise
		out = append(out, cell{Scenario: s, group: groupMargin, runs: runs, judges: judges()})
	}
	return out
}

// timeCells have histograms of how long requests take, which are slow to draw.
func timeCells(runs int) []cell {
	var out []cell
	add := func(name string, buckets world.Buckets, slower world.Slower, noise world.Noise) {
		s := healthy(name + ", " + map[world.Buckets]string{world.Native: "native", world.Classic: "classic"}[buckets])
		s.Buckets, s.Slower, s.Noise = buckets, slower, noise
		c := cell{Scenario: s, group: groupTimes, runs: runs, judges: variants()}
		if !s.Good() {
			c.runs = max(1, runs/2)
		}
		out = append(out, c)
	}
	for _, buckets := range []world.Buckets{world.Native, world.Classic} {
		add("as fast", buckets, world.NotSlower, world.Poisson)
		add("all +20 %", buckets, world.AllBy20, world.Poisson)
		add("all +5 %", buckets, world.AllBy5, world.Poisson)
		add("slowest 5 % slower", buckets, world.Tail, world.Poisson)
		add("2 % by +1 s", buckets, world.SomeBySecond, world.Poisson)
	}
	add("as fast, pods differ", world.Native, world.NotSlower, world.PodEffect)
	return out
}

// warmUpCells show what it costs to wait until pods are warm, and what it saves.
func warmUpCells(runs int) []cell {
	var judges []rival.Judge
	for _, warmUp := range []time.Duration{0, 30 * time.Second, time.Minute} {
		judges = append(judges, engine{name: "warmUp " + strings.Replace(warmUp.String(), "1m0s", "60s", 1), warmUp: warmUp})
	}
	errors, times := healthy("cold pods fail more"), healthy("cold pods are slower")
	errors.Noise, times.Noise, times.Buckets = world.ColdStart, world.ColdStart, world.Native
	bad, slow := healthy("1 % errors"), healthy("all +20 %")
	bad.Canary, slow.Buckets, slow.Slower = 0.01, world.Native, world.AllBy20
	var out []cell
	for _, s := range []world.Scenario{errors, times, bad, slow} {
		out = append(out, cell{Scenario: s, group: groupWarmUp, runs: runs, judges: judges})
	}
	return out
}

// stepCells go through the steps that each judge has.
func stepCells(runs int) []cell {
	var out []cell
	for _, share := range []float64{baseline, 0.01} {
		for _, rate := range []float64{0.1, 1, 10, 100} {
			s := healthy(fmt.Sprintf("%g rps, %g %% errors", rate, 100*share))
			s.Rate, s.Canary, s.Length = rate, share, 6*time.Hour
			out = append(out, cell{Scenario: s, group: groupSteps, runs: runs, judges: steppers()})
		}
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
		{Scenario: good, group: groupMixed, runs: 2 * runs, judges: swept(), mixed: mixed},
		{Scenario: bad, group: groupMixed, runs: runs, judges: swept(), mixed: mixed},
	}
}
