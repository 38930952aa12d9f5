package main

import (
	"maps"
	"math"
	"slices"
)

// Figures are what was measured.
type Figures struct {
	Version string `json:"version"`
	Runs    int    `json:"runs"`
	Rows    []Row  `json:"rows"`
	// Targets follow from the rows.
	Targets []Target `json:"targets"`
}

// Row is one judge in one scenario. Medians are of all runs: one in which nothing
// happened counts with the whole length of the release.
type Row struct {
	Group             string  `json:"group"`
	Scenario          string  `json:"scenario"`
	Judge             string  `json:"judge"`
	Good              bool    `json:"good"`
	Runs              int     `json:"runs"`
	CanaryPercent     float64 `json:"canary_error_percent"`
	RolledBack        Share   `json:"rolled_back"`
	Passed            Share   `json:"passed"`
	Unproven          Share   `json:"unproven"`
	Held              Share   `json:"held"`
	NoVerdict         Share   `json:"no_verdict_with_3_metrics"`
	SecondPod         Share   `json:"second_pod"`
	SecondsToRollback float64 `json:"median_seconds_to_rollback"`
	SecondsToPass     float64 `json:"median_seconds_to_pass"`
	Requests          float64 `json:"median_canary_requests"`
	Bound             float64 `json:"bound_requests,omitempty"`
	Failed            float64 `json:"median_failed_requests"`
	MeanFailed        float64 `json:"mean_failed_requests"`
	Record            string  `json:"record"`
}

// Share of runs, with its exact confidence interval of 95 %.
type Share struct {
	Percent float64 `json:"percent"`
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
}

// row sums the runs of one judge up.
func (c *cell) row(judge int, runs []outcome) Row {
	n := len(runs)
	s := c.Release(0).Scenario()
	passed, unproven, rolledBack, held, failed := 0, 0, 0, 0, 0.0
	rollbacks, passes := make([]float64, n), make([]float64, n)
	requests, bad := make([]float64, n), make([]float64, n)
	second, three, undecided := 0, 0, 0
	records := map[string]int{}
	for i, o := range runs {
		rollbacks[i], passes[i] = s.Length.Seconds(), s.Length.Seconds()
		if o.rollback > 0 {
			rolledBack++
			rollbacks[i] = o.rollback.Seconds()
		}
		if o.held && o.rollback == 0 {
			held++
		}
		if o.second {
			second++
		}
		if o.metrics == 3 {
			three++
			if o.rollback == 0 && (o.held || o.unproven > 0) {
				undecided++
			}
		}
		if o.pass > 0 {
			passes[i] = o.pass.Seconds()
			if o.unproven > 0 {
				unproven++
			} else {
				passed++
			}
		}
		requests[i], bad[i] = o.requests, o.failed
		failed += o.failed
		records[o.record()]++
	}
	return Row{
		Group: string(c.group), Scenario: c.Name, Judge: c.judges[judge].Name(), Good: c.Good(), Runs: n,
		CanaryPercent: 100 * c.Canary, RolledBack: share(rolledBack, n), Passed: share(passed, n), Unproven: share(unproven, n), Held: share(held, n),
		NoVerdict: share(undecided, max(1, three)), SecondPod: share(second, n),
		SecondsToRollback: median(rollbacks), SecondsToPass: median(passes),
		Requests: median(requests), Bound: math.Round(bound(s, falseRollbacks/float64(s.Metrics))), Failed: median(bad), MeanFailed: math.Round(100*failed/float64(n)) / 100,
		Record: mostly(records),
	}
}

// mostly is the record that most runs have; of equal ones, the first by name.
func mostly(records map[string]int) string {
	most := ""
	for _, record := range slices.Sorted(maps.Keys(records)) {
		if records[record] > records[most] {
			most = record
		}
	}
	return most
}

// median is the lower one of the two in the middle, so that it is a value that was
// there.
func median(values []float64) float64 {
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// share has the interval of Clopper and Pearson.
func share(k, n int) Share {
	s := Share{Percent: 100 * float64(k) / float64(n), High: 100}
	if k > 0 {
		s.Low = 100 * solve(func(p float64) bool { return atLeast(k, n, p) < 0.025 })
	}
	if k < n {
		s.High = 100 * solve(func(p float64) bool { return 1-atLeast(k+1, n, p) > 0.025 })
	}
	return s
}

// solve finds the p up to which below is true.
func solve(below func(p float64) bool) float64 {
	low, high := 0.0, 1.0
	for range 40 {
		if mid := (low + high) / 2; below(mid) {
			low = mid
		} else {
			high = mid
		}
	}
	return low
}

// atLeast is the probability of k or more of n, each with probability p.
func atLeast(k, n int, p float64) float64 {
	if p*float64(n) > float64(k) { // the sum below is exact where it is small
		return 1 - atLeast(n-k+1, n, 1-p)
	}
	lgamma := func(i int) float64 { v, _ := math.Lgamma(float64(i + 1)); return v }
	term := math.Exp(lgamma(n) - lgamma(k) - lgamma(n-k) + float64(k)*math.Log(p) + float64(n-k)*math.Log1p(-p))
	sum := term
	for i := k; i < n; i++ {
		term *= float64(n-i) / float64(i+1) * p / (1 - p)
		sum += term
	}
	return sum
}
