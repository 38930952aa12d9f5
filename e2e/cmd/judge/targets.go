package main

import (
	"fmt"
	"strings"

	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// Target is what the analysis is to reach. To miss one is no error: the benchmark says
// how far it is.
type Target struct {
	Target   string `json:"target"`
	Measured string `json:"measured"`
	Kept     bool   `json:"kept"`
}

// goal is a Target for rows of one judge, of which the worst counts.
type goal struct {
	target, judge string
	of            func(*Row) bool
	// off is the measured value as a part of the one that is wanted: above 1 it is missed.
	off  func(*Row) float64
	text func(*Row) string
}

// oneScrape is how many requests the canary serves between two scrapes in the table of
// errors.
const oneScrape = 150

func goals() []goal {
	is := func(g group, scenario string) func(*Row) bool {
		return func(r *Row) bool { return r.Group == string(g) && r.Scenario == scenario }
	}
	within := func(seconds float64) func(*Row) float64 {
		return func(r *Row) float64 { return r.SecondsToRollback / seconds }
	}
	name, rollback := weir().Name(), (*Row).rollbackText
	return []goal{
		{
			"good releases, each kind of noise: surely at most 1 % rolled back", name,
			func(r *Row) bool { return r.Good && (r.Group == string(groupGood) || r.Group == string(groupTimes)) },
			func(r *Row) float64 { return r.RolledBack.High / (100 * falseRollbacks) },
			func(r *Row) string { return r.RolledBack.interval() },
		},
		{
			"everybody's noise, whole releases: not surely above 1 % rolled back, or 2 % where single pods are hit", name,
			func(r *Row) bool { return r.Good && r.Group == string(groupEveryone) },
			func(r *Row) float64 {
				limit := 100 * falseRollbacks
				if hitsSinglePods(r.Scenario) {
					limit *= 2
				}
				return r.RolledBack.Low / limit
			},
			func(r *Row) string { return r.RolledBack.interval() },
		},
		{
			"the same, with three metrics: at most 3 % without a verdict within the timeout", name,
			func(r *Row) bool { return r.Good && r.Group == string(groupEveryone) },
			func(r *Row) float64 { return r.NoVerdict.Percent / 3 },
			func(r *Row) string { return percent(r.NoVerdict.Percent) },
		},
		{
			"1 % errors: rolled back within 120 s and 1400 canary requests", name, is(groupErrors, "1 % errors"),
			func(r *Row) float64 { return max(r.SecondsToRollback/120, r.Requests/1400) }, rollback,
		},
		{
			"the same by the test alone: 1.6 times the bound and one scrape", kernel().Name(), is(groupErrors, "1 % errors"),
			func(r *Row) float64 { return r.Requests / (1.6*r.Bound + oneScrape) },
			func(r *Row) string { return fmt.Sprintf("%s, the bound is %.0f", r.rollbackText(), r.Bound) },
		},
		{"20 % errors: rolled back within 3 scrapes", name, is(groupErrors, "20 % errors"), within(3 * world.Interval.Seconds()), rollback},
		{"all requests 20 % slower, native histograms: rolled back within 90 s", name, is(groupTimes, "all +20 %, native"), within(90), rollback},
		{
			"a good release at 100 rps: all traffic within 10 minutes", name, is(groupSteps, "100 rps, 0.1 % errors"),
			func(r *Row) float64 { return r.SecondsToPass / 600 },
			func(r *Row) string { return duration(r.SecondsToPass) },
		},
		{
			"just too bad to promote: at most 5 % get the verdict Pass", name,
			func(r *Row) bool { return r.Group == string(groupMargin) },
			func(r *Row) float64 { return r.Passed.Percent / (100 * falsePasses) },
			func(r *Row) string { return r.Passed.interval() },
		},
		{
			"the same, independent errors: at most 5 % go on without a verdict", name, is(groupMargin, marginName(world.Poisson)),
			func(r *Row) float64 { return r.Unproven.Percent / (100 * falsePasses) },
			func(r *Row) string { return r.Unproven.interval() },
		},
	}
}

// targets for which there are rows.
func (f *Figures) targets() []Target {
	var out []Target
	for _, g := range goals() {
		var worst *Row
		rows, missed := 0, 0
		for i := range f.Rows {
			r := &f.Rows[i]
			if r.Judge != g.judge || !g.of(r) {
				continue
			}
			rows++
			if g.off(r) > 1 {
				missed++
			}
			if worst == nil || g.off(r) > g.off(worst) {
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

// hitsSinglePods says that a kind of noise hits one pod now and then, so that nobody can tell it
// from a bad version where the canary has only one.
func hitsSinglePods(scenario string) bool {
	return strings.HasPrefix(scenario, world.SlowNodes.String()) || strings.HasPrefix(scenario, world.StickyClients.String())
}

func (r *Row) rollbackText() string {
	return fmt.Sprintf("%s, %.0f requests", duration(r.SecondsToRollback), r.Requests)
}
