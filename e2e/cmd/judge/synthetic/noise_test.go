package synthetic

import (
	"math"
	"testing"
)

// TestNoise checks that each kind of noise has its documented mean effect on an hour of history.
func TestNoise(t *testing.T) {
	const baseline = 0.01
	cases := map[Noise]struct {
		share, requests float64 // relative to no noise
		reason          string
	}{
		Poisson:        {1, 1, "chance alone"},
		Diurnal:        {1 + 0.5*0.5/2, 1, "more requests while more of them fail"},
		SharedBursts:   {1 + 19*4.0/64, 1, "4 scrapes of 64 are in a burst: 60 until it begins, and one after it"},
		Clumps:         {1, 1, "as many bad requests, in groups"},
		Autocorrelated: {1, 1, "the share wanders around its mean"},
		PodBursts:      {1 + 0.2/baseline*2.5/242.5, 1, "2.5 scrapes, then 240 on average until the next"},
		PodEffect:      {1, 1, "factors with mean 1"},
		ColdStart:      {1, 1, "the stable pods are warm"},
		Restarts:       {1 + 0.05/baseline/240, 1 - 0.5/240, "half an interval is lost in an hour"},
		MissedScrapes:  {1, 1, "the next scrape has what was missed"},
		WeightChanges:  {1, 1, "the history is before the canary"},
		Outage:         {1, 1, "the next scrape has what was missed"},
		NoTraffic:      {1, 2.0 / 3, "20 minutes of the hour"},
		UnevenPods:     {1, 1, "factors with mean 1"},
		SlowNodes:      {1 + 0.005/baseline/36, 1, "one pod in 36 at a time"},
		StickyClients:  {1 + 0.01/baseline/36, 1, "likewise"},
		SharedOutage:   {1, 1, "it is in the release"},
		OutageBefore:   {1 + 0.25*1.065/baseline*65.5/240, 1, "12 to 119 scrapes of a quarter or so"},
		StartBursts:    {1, 1, "the stable pods are old"},
	}
	for noise, c := range cases {
		t.Run(noise.String(), func(t *testing.T) {
			s := Scenario{Rate: 20, StablePods: 2, Baseline: baseline, Canary: baseline, Noise: noise}
			const runs = 1000
			var sum Counts
			for seed := range uint64(runs) {
				for _, scrape := range s.Release(seed).History(0) {
					for _, pod := range scrape.Stable {
						sum.Bad += pod.Bad
						sum.Total += pod.Total
					}
				}
			}
			if got := sum.Bad / sum.Total / baseline; math.Abs(got/c.share-1) > 0.05 {
				t.Errorf("the share of bad requests is %.3f times the baseline, want %.3f: %s", got, c.share, c.reason)
			}
			if got := sum.Total / runs / 3600 / s.Rate; math.Abs(got/c.requests-1) > 0.02 {
				t.Errorf("there are %.4f times the requests, want %.4f: %s", got, c.requests, c.reason)
			}
		})
	}
}

// TestFault checks that the canary gets the scenario's error ratio and traffic share.
func TestFault(t *testing.T) {
	cases := map[string]struct {
		scenario Scenario
		weight   float64
		share    float64
		reason   string
	}{
		"Healthy":       {Scenario{Canary: 0.01}, 0.2, 0.01, "the same service"},
		"Bad":           {Scenario{Canary: 0.1}, 0.2, 0.1, "from the start, in all pods"},
		"Late":          {Scenario{Canary: 0.1, BadFrom: 40 * 60e9}, 0.2, 0.04, "a third of the time"},
		"OnePod":        {Scenario{Canary: 0.1, CanaryPods: 3, BadPods: 1}, 0.2, 0.04, "a third of the pods"},
		"ColdStart":     {Scenario{Canary: 0.01, Noise: ColdStart}, 0.2, 0.01 * (1 + 19*2.5/240), "four scrapes of falling excess"},
		"WeightChanges": {Scenario{Canary: 0.01, Noise: WeightChanges}, 0.2 * (0.5 + 1 + 2 + 2.5) / 4, 0.01, "0.5 to 4 times, at most half"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := c.scenario
			s.Rate, s.Weight, s.Baseline = 100, 0.2, 0.01
			var canary Counts
			var all float64
			for seed := range uint64(200) {
				r := s.Release(seed)
				for scrape, ok := r.Next(0); ok; scrape, ok = r.Next(0) {
					for _, pod := range scrape.Canary {
						canary.Bad += pod.Bad
						canary.Total += pod.Total
						all += pod.Total
					}
					for _, pod := range scrape.Stable {
						all += pod.Total
					}
				}
			}
			if got := canary.Bad / canary.Total; math.Abs(got/c.share-1) > 0.03 {
				t.Errorf("%.4f of the canary's requests are bad, want %.4f: %s", got, c.share, c.reason)
			}
			if got := canary.Total / all; math.Abs(got/c.weight-1) > 0.03 {
				t.Errorf("the canary has %.4f of the requests, want %.4f: %s", got, c.weight, c.reason)
			}
		})
	}
}

// TestTimes checks that each regression gives the expected share of slow requests in both bucket layouts.
func TestTimes(t *testing.T) {
	slow := func(b Buckets, slower Slower, over float64) (canary, stable float64) {
		s := Scenario{Rate: 1000, Weight: 0.5, Buckets: b, Slower: slower}
		r := s.Release(1)
		var all float64
		for scrape, ok := r.Next(0); ok; scrape, ok = r.Next(0) {
			for i, bound := range append(scrape.Times.Bounds, math.Inf(1)) {
				if bound > over {
					canary += scrape.Times.Canary[0][i]
					for _, pod := range scrape.Times.Stable {
						stable += pod[i]
					}
				}
			}
			all += scrape.Canary[0].Total
		}
		return canary / all, stable / all
	}
	cases := map[Slower]struct {
		over, canary, stable float64
	}{
		NotSlower:    {0.25, 0.0221, 0.0221},
		AllBy20:      {0.25, 0.0372, 0.0221}, // stable's share above 208 ms
		AllBy5:       {0.25, 0.0256, 0.0221}, // stable's share above 238 ms
		Tail:         {0.25, 0.0374, 0.0221}, // stable's share above 208 ms, where the slowdown is 20%
		SomeBySecond: {1, 0.0201, 0.0001},
	}
	for slower, c := range cases {
		for _, b := range []Buckets{Native, Classic} {
			canary, stable := slow(b, slower, c.over)
			if math.Abs(canary-c.canary) > 0.0008 || math.Abs(stable-c.stable) > 0.0008 {
				t.Errorf("slower %d, buckets %d: %.4f of the canary's requests and %.4f of stable's take over %g s, want %.4f and %.4f",
					slower, b, canary, stable, c.over, c.canary, c.stable)
			}
		}
	}
}
