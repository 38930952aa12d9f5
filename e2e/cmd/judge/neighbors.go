package main

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// neighborStep is the length of each step in groupNeighbors. Faults begin with the second one, at 5%.
const neighborStep = 5 * time.Minute

// Names of the scenarios with neighbors that have targets or tests.
const (
	moreCalls    = "3.1 times the calls"
	failingCalls = "5 % of calls fail"
	flood        = "flood"
	coldCache    = "cache fills in 10 minutes"
)

// neighborSteps returns steps with the default weights. They need a hold, because neighbors never delay a step.
func neighborSteps() []v1alpha1.Step {
	var steps []v1alpha1.Step
	for _, weight := range defaultWeights {
		steps = append(steps, v1alpha1.Step{Weight: new(intstr.FromInt32(int32(100 * weight))), Gates: &v1alpha1.Gates{Hold: v1alpha1.Duration(neighborStep.String())}})
	}
	return steps
}

// neighborCells returns the cases with neighbors. If runs is 210, each kind of noise has 3,000 good releases,
// and the first 10 also go through the evaluator.
func neighborCells(runs int) []cell {
	w := weir{name: weirName, steps: neighborSteps()}
	return slices.Concat(goodNeighborCells(monitor{w.steps}, runs*100/7), goodNeighborCells(w, max(1, runs/21)), changedNeighborCells(w, max(1, runs/2)))
}

// recordNotice records the first true and the first false notice.
func (r *release) recordNotice(n v1alpha1.Notice) {
	s := r.Scenario()
	if differs := !s.Good() && r.at > s.BadFrom || s.Calls.CacheFill > 0; differs && strings.Contains(n.Subject, neighborName(0)) {
		r.notice = cmp.Or(r.notice, r.at)
	} else {
		r.falseNotice = cmp.Or(r.falseNotice, n.Message)
	}
}

// withNeighbors returns a cell of services whose only metric is of type Neighbors, and so has the whole
// false rollback rate to itself.
func withNeighbors(judge controller, name string, runs int, calls synthetic.Calls) cell {
	c := cell{Scenario: healthy(name), group: groupNeighbors, runs: runs, judges: []controller{judge}}
	c.Calls = &calls
	return c
}

// goodNeighborCells returns good versions with neighbors, under each kind of noise.
func goodNeighborCells(judge controller, runs int) []cell {
	var out []cell
	add := func(name string, noise synthetic.Noise, calls synthetic.Calls) {
		c := withNeighbors(judge, name, runs, calls)
		c.Noise, c.pods, c.baselines = noise, sizes[:4], baselines
		out = append(out, c)
	}
	for _, noise := range allNoise() {
		add(noise.String(), noise, synthetic.Calls{})
	}
	add(coldCache, synthetic.Poisson, synthetic.Calls{CacheFill: 10 * time.Minute})
	add("neighbor outage", synthetic.Poisson, synthetic.Calls{Outage: true})
	add("everyday noise, 1 to 500 rps", synthetic.Poisson, synthetic.Calls{})
	out[len(out)-1].noises, out[len(out)-1].rates = everyday, rates
	return out
}

// changedNeighborCells returns versions that treat one neighbor differently.
func changedNeighborCells(judge controller, runs int) []cell {
	var out []cell
	add := func(name string, pods int, rate float64, calls synthetic.Calls) {
		c := withNeighbors(judge, name, runs, calls)
		if c.StablePods, c.Rate = pods, rate; !c.Good() {
			c.BadFrom = neighborStep
		}
		out = append(out, c)
	}
	add(moreCalls, 10, usualRate, synthetic.Calls{Factor: 3.1})
	add(moreCalls+", 2 rps", 4, 2, synthetic.Calls{Factor: 3.1})
	add(moreCalls+", 0.2 rps", 4, 0.2, synthetic.Calls{Factor: 3.1})
	add(moreCalls+", pods differ by 15 %", 10, usualRate, synthetic.Calls{Factor: 3.1, Spread: 0.15})
	add(moreCalls+", pods differ by 30 %", 10, usualRate, synthetic.Calls{Factor: 3.1, Spread: 0.3})
	add("calls take 3 times as long", 10, usualRate, synthetic.Calls{Slowdown: 3})
	add("5 % of calls are refused", 10, usualRate, synthetic.Calls{Refused: 0.05})
	add(failingCalls, 10, usualRate, synthetic.Calls{Failed: 0.05})
	add(failingCalls+", 2 rps", 4, 2, synthetic.Calls{Failed: 0.05})
	add(flood, 10, usualRate, synthetic.Calls{Factor: 10, Capacity: 1.3})
	add(flood+" from 50 % on", 10, usualRate, synthetic.Calls{Factor: 3.1, Capacity: 1.8})
	add(flood+" at full load", 10, usualRate, synthetic.Calls{Factor: 3.1, Capacity: 2.5})
	add(coldCache+", neighbor outage", 10, usualRate, synthetic.Calls{CacheFill: 10 * time.Minute, Outage: true})
	return out
}
