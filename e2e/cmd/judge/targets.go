package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// Target is a quality goal of the analysis and its measured value. Missing it does not fail the benchmark.
type Target struct {
	Target   string `json:"target"`
	Measured string `json:"measured"`
	Kept     bool   `json:"kept"`
}

// goal defines a Target over some of Weir's rows. The worst row decides.
type goal struct {
	target  string
	matches func(*Row) bool
	// ratio returns the measured value divided by its limit. A result above 1 misses the goal.
	ratio func(*Row) float64
	text  func(*Row) string
}

func goals() []goal {
	is := func(g group, scenarios ...string) func(*Row) bool {
		return func(r *Row) bool {
			return r.Group == string(g) && (len(scenarios) == 0 || slices.Contains(scenarios, r.Scenario))
		}
	}
	atMost := func(percent float64) func(*Row) float64 {
		return func(r *Row) float64 { return r.Promoted.Percent / percent }
	}
	return []goal{
		{"5 % errors or three times the latency, at full load only: at most 2 % promoted", is(groupBad, errorsAtFullLoad, slowAtFullLoad), atMost(2), promoted.text},
		{"1 % errors at 5 rps: at most 10 % promoted", is(groupBad, errorsAtFiveRPS), atMost(10), promoted.text},
		{
			"good versions: not surely above 1 % marked as failed, or 2 % where single pods are hit", is(groupNoise),
			falseRollbacks, confidence.text,
		},
		{
			"good versions on busy or new pods, or beside bots and probes: at most 1 % marked as failed",
			func(r *Row) bool { return r.Good && (is(groupLoad)(r) || is(groupApps)(r)) },
			func(r *Row) float64 { return r.RolledBack.Percent }, rolledBack.text,
		},
		{"versions that refuse, hang or get only probes: at most 10 % promoted", func(r *Row) bool { return is(groupApps)(r) && !r.Good }, atMost(10), promoted.text},
		{
			"20 % errors: rolled back within three scrapes", is(groupErrors, "20 % errors"),
			func(r *Row) float64 { return r.SecondsToRollback / (3 * synthetic.Interval.Seconds()) }, after.text,
		},
		{
			"a fault from ten minutes after the promotion on: reported within two minutes",
			func(r *Row) bool { return r.Group == string(groupWatch) && !r.Good },
			func(r *Row) float64 { return (r.SecondsToReport - lateFault.Seconds()) / 120 },
			func(r *Row) string { return formatMedian(r.SecondsToReport-lateFault.Seconds(), r.Reported.Percent) },
		},
		{
			"good versions with 20 neighbors: surely less than 1 % rolled back",
			func(r *Row) bool { return r.Judge == monitorName && r.Good },
			func(r *Row) float64 { return r.RolledBack.High }, confidence.text,
		},
		{
			"neighbors: at most four queries a minute",
			func(r *Row) bool { return r.Group == string(groupNeighbors) && r.Judge == weirName },
			func(r *Row) float64 { return r.Neighbors.Queries / 4 }, queries.text,
		},
		{
			"3.1 times the calls at 5 % of the traffic: a notice within three minutes", is(groupNeighbors, moreCalls),
			func(r *Row) float64 { return (r.Neighbors.SecondsToNotice - r.Neighbors.SecondsToFault) / 180 }, noticedAfter.text,
		},
	}
}

// targets evaluates every goal that has rows.
func (f *Figures) targets() []Target {
	var out []Target
	for _, g := range slices.Concat(goals(), leakGoals(), pastGoals(), sliceGoals(), fittedGoals(), quietGoals(), compareGoals(), disturbedGoals(), answerGoals()) {
		var worst *Row
		rows, missed := 0, 0
		for i := range f.Rows {
			r := &f.Rows[i]
			if r.Judge != weirName && r.Judge != monitorName || !g.matches(r) {
				continue
			}
			rows++
			if g.ratio(r) > 1 {
				missed++
			}
			if worst == nil || g.ratio(r) > g.ratio(worst) {
				worst = r
			}
		}
		if worst == nil {
			continue
		}
		measured := g.text(worst)
		if rows > 1 {
			measured += fmt.Sprintf(" (%s)", worst.Scenario)
		}
		if missed > 1 {
			measured += fmt.Sprintf(", and %d more above", missed-1)
		}
		out = append(out, Target{Target: g.target, Measured: measured, Kept: missed == 0})
	}
	return out
}

// falseRollbacks returns the share of releases that are surely rolled back, divided by its limit.
func falseRollbacks(r *Row) float64 {
	if hitsSinglePods(r.Scenario) {
		return r.RolledBack.Low / 2
	}
	return r.RolledBack.Low
}

// hitsSinglePods reports whether the scenario's noise affects individual pods. With one canary pod, such
// noise is indistinguishable from a bad version.
func hitsSinglePods(scenario string) bool {
	return slices.ContainsFunc([]synthetic.Noise{synthetic.SlowNodes, synthetic.StickyClients, synthetic.PodBursts}, func(n synthetic.Noise) bool {
		return strings.HasPrefix(scenario, n.String())
	})
}
