package main

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/rival"
	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// even scrapes have the same counts in each of 9 stable pods, so that nothing is left to
// chance.
func even(canary ...world.Counts) world.Scrape {
	return world.Scrape{Stable: slices.Repeat([]world.Counts{{Bad: 1, Total: 1000}}, 9), Canary: canary}
}

// TestEngine has when it decides first, of two metrics of which the first is as usual.
func TestEngine(t *testing.T) {
	always := func(c world.Counts) func(time.Duration) world.Counts {
		return func(time.Duration) world.Counts { return c }
	}
	until := func(end time.Duration, c world.Counts) func(time.Duration) world.Counts {
		return func(at time.Duration) world.Counts {
			if at <= end {
				return c
			}
			return world.Counts{Bad: 1, Total: 1000}
		}
	}
	cases := map[string]struct {
		canary func(at time.Duration) world.Counts
		want   rival.Verdict
		at     time.Duration // 0: whenever
		reason string
	}{
		"Good":        {always(world.Counts{Bad: 1, Total: 1000}), rival.Pass, 0, "as good as the stable version, by enough requests"},
		"Broken":      {always(world.Counts{Bad: 1000, Total: 1000}), rival.Rollback, 45 * time.Second, "two scrapes, after the one from which the stable version is counted"},
		"Worse":       {always(world.Counts{Bad: 40, Total: 1000}), rival.Rollback, 105 * time.Second, "two scrapes of a warm pod"},
		"ColdPod":     {until(time.Minute, world.Counts{Bad: 40, Total: 1000}), rival.Pass, 0, "what is bad for a minute is a cold cache"},
		"LowTraffic":  {always(world.Counts{Total: 1}), rival.Unproven, 5 * time.Minute, "30 minutes have too few requests for a pass"},
		"NoTraffic":   {always(world.Counts{}), rival.Unproven, 5 * time.Minute, "a pass never comes"},
		"NoneYet":     {until(4*time.Minute, world.Counts{}), rival.Pass, 0, "it comes soon after the first requests"},
		"AtTheMargin": {always(world.Counts{Bad: 3.25, Total: 1000}), rival.SecondPod, 0, "more requests never make it a pass; in the end they make it a failure, unless that is the only pod's"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			usual := slices.Repeat([]world.Scrape{even()}, world.PastScrapes)
			session := weir().Begin([][]world.Scrape{usual, usual}, world.Scenario{})
			got, at := rival.Undecided, time.Duration(0)
			for got == rival.Undecided && at < time.Hour {
				at += world.Interval
				got = session.Look(at, []world.Scrape{even(world.Counts{Bad: 1, Total: 1000}), even(c.canary(at))})
			}
			if got != c.want || c.at != 0 && at != c.at {
				t.Errorf("verdict %d after %s, want %d after %s: %s", got, at, c.want, c.at, c.reason)
			}
		})
	}
}

// TestEngineSteps: each step is earned anew, and after the last one only a failure counts.
func TestEngineSteps(t *testing.T) {
	e := weir()
	e.weights = []float64{0.1, 0.5}
	session := e.Begin([][]world.Scrape{slices.Repeat([]world.Scrape{even()}, world.PastScrapes)}, world.Scenario{})
	var passes []time.Duration
	canary, end := world.Counts{Bad: 1, Total: 1000}, time.Duration(0)
	for at := world.Interval; end == 0 && at < 2*time.Hour; at += world.Interval {
		if at > time.Hour {
			canary.Bad = 100
		}
		switch session.Look(at, []world.Scrape{even(canary)}) {
		case rival.Pass:
			passes = append(passes, at)
		case rival.Rollback:
			end = at
		default:
		}
	}
	if len(passes) != 2 || end < time.Hour || end > time.Hour+3*time.Minute {
		t.Errorf("passes at %s and failure at %s, want two, and a failure when the hour is over", passes, end)
	}
}

// TestEngineTimes: slower requests are found in histograms of both kinds.
func TestEngineTimes(t *testing.T) {
	for _, buckets := range []world.Buckets{world.Native, world.Classic} {
		for slower, want := range map[world.Slower]bool{world.NotSlower: false, world.SomeBySecond: true} {
			s := world.Scenario{Rate: 100, Weight: 0.1, Buckets: buckets, Slower: slower}
			o := together(s, []rival.Judge{weir()}, 1)[0]
			if (o.rollback > 0) != want {
				t.Errorf("buckets %d, slower %d: rolled back after %s, want a rollback: %t", buckets, slower, o.rollback, want)
			}
		}
	}
}

// TestBound compares with a bound that was reckoned by hand, from the odds with which a
// bad request is the canary's.
func TestBound(t *testing.T) {
	s := healthy("")
	s.Canary = 0.01
	// Of 10 bad requests of the canary there are 9 of the stable version, not 90.
	perBad := 10.0/19*math.Log(10.0/19/0.1) + 9.0/19*math.Log(9.0/19/0.9)
	want := math.Log(100) / (perBad * (0.01 + 9*0.001))
	if got := bound(s, 0.01); math.Abs(got/want-1) > 0.01 {
		t.Errorf("got %g, want %g", got, want)
	}
	if s.Noise = world.Clumps; bound(s, 0.01) != 0 {
		t.Error("there is a bound though events hang together")
	}
}

// TestTargets has the worst row, and how many miss.
func TestTargets(t *testing.T) {
	f := Figures{Rows: []Row{
		{Group: "good", Scenario: "one", Judge: "Weir", Good: true, RolledBack: Share{High: 0.4}},
		{Group: "good", Scenario: "two", Judge: "Weir", Good: true, RolledBack: Share{Low: 1, High: 3}},
		{Group: "good", Scenario: "two", Judge: "Argo", Good: true, RolledBack: Share{High: 100}},
		{Group: "good", Scenario: "three", Judge: "Weir", Good: true, RolledBack: Share{High: 2}},
		{Group: "errors", Scenario: "20 % errors", Judge: "Weir", SecondsToRollback: 45, Requests: 450},
	}}
	got := f.targets()
	if len(got) != 2 || got[0].Kept || got[0].Measured != "1.00-3.00 % (two), and 1 more above" || !got[1].Kept {
		t.Errorf("got %+v", got)
	}
}
