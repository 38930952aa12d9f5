package main

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

// Figures holds the benchmark results.
type Figures struct {
	Version string `json:"version"`
	Runs    int    `json:"runs"`
	Rows    []Row  `json:"rows"`
	// Targets are computed from Rows.
	Targets []Target `json:"targets"`
}

// Row holds the results of one controller in one scenario. Median times cover all runs: a run in which
// the event never happened counts as maxReleaseTime.
type Row struct {
	Group             string  `json:"group"`
	Scenario          string  `json:"scenario"`
	Judge             string  `json:"judge"`
	Good              bool    `json:"good"`
	Runs              int     `json:"runs"`
	CanaryPercent     float64 `json:"canary_error_percent"`
	Promoted          Share   `json:"promoted"`
	WithinAnHour      Share   `json:"promoted_within_an_hour"`
	RolledBack        Share   `json:"rolled_back"`
	Held              Share   `json:"held"`
	AllTraffic        Share   `json:"got_all_traffic"`
	Unproven          Share   `json:"unproven"`
	SecondPod         Share   `json:"second_pod"`
	Repeated          Share   `json:"released_again"`
	Reported          Share   `json:"reported"`
	SecondsToRollback float64 `json:"median_seconds_to_rollback"`
	SecondsToStop     float64 `json:"median_seconds_to_rollback_or_hold"`
	SecondsToPromote  float64 `json:"median_seconds_to_promotion"`
	SecondsToReport   float64 `json:"median_seconds_to_report"`
	// SecondsOfSteps holds the mean duration of each step in promoted releases.
	SecondsOfSteps []float64 `json:"mean_seconds_of_steps,omitempty"`
	Requests       float64   `json:"median_canary_requests"`
	Failed         float64   `json:"median_failed_requests"`
	MeanFailed     float64   `json:"mean_failed_requests"`
	// Neighbors is set in groupNeighbors.
	Neighbors *NeighborFigures `json:"neighbors,omitempty"`
}

// NeighborFigures holds the notices and queries of a metric of type Neighbors.
type NeighborFigures struct {
	Noticed         Share   `json:"noticed"`
	FalseNotice     Share   `json:"false_notice"`
	SecondsToNotice float64 `json:"median_seconds_to_notice"`
	SecondsToFault  float64 `json:"seconds_to_fault"`
	Queries         float64 `json:"max_queries_per_minute"`
	PastQueries     float64 `json:"max_history_queries"`
}

// Share is a percentage of runs with its exact 95% confidence interval.
type Share struct {
	Percent float64 `json:"percent"`
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
}

// row summarizes the runs of the controller at index.
func (c *cell) row(index int, runs []outcome) Row {
	shareOf := func(is func(o *outcome) bool) Share {
		k := 0
		for i := range runs {
			if is(&runs[i]) {
				k++
			}
		}
		return share(k, len(runs))
	}
	all := func(of func(o *outcome) float64) []float64 {
		values := make([]float64, len(runs))
		for i := range runs {
			values[i] = of(&runs[i])
		}
		return values
	}
	seconds := func(of func(o *outcome) time.Duration) float64 {
		return median(all(func(o *outcome) float64 { return cmp.Or(of(o), maxReleaseTime).Seconds() }))
	}
	failed, sum := all(func(o *outcome) float64 { return o.failed }), 0.0
	for _, n := range failed {
		sum += n
	}
	var neighbors *NeighborFigures
	if c.Calls != nil {
		neighbors = &NeighborFigures{
			Noticed:         shareOf(func(o *outcome) bool { return o.notice > 0 }),
			FalseNotice:     shareOf(func(o *outcome) bool { return o.falseNotice != "" }),
			SecondsToNotice: seconds(func(o *outcome) time.Duration { return o.notice }),
			SecondsToFault:  c.BadFrom.Seconds(),
			Queries:         slices.Max(all(func(o *outcome) float64 { return float64(o.queries) })),
			PastQueries:     slices.Max(all(func(o *outcome) float64 { return float64(o.pastQueries) })),
		}
	}
	return Row{
		Group: string(c.group), Scenario: c.Name, Judge: c.judges[index].Name(), Good: c.Good(), Runs: len(runs), CanaryPercent: 100 * c.Canary,
		Promoted:          shareOf(func(o *outcome) bool { return o.promotion > 0 }),
		WithinAnHour:      shareOf(func(o *outcome) bool { return o.promotion > 0 && o.promotion <= time.Hour }),
		RolledBack:        shareOf(func(o *outcome) bool { return o.rollback > 0 }),
		Held:              shareOf(func(o *outcome) bool { return o.promotion == 0 && o.rollback == 0 }),
		AllTraffic:        shareOf(func(o *outcome) bool { return o.allTraffic }),
		Unproven:          shareOf(func(o *outcome) bool { return o.promotion > 0 && o.unproven }),
		SecondPod:         shareOf(func(o *outcome) bool { return o.secondPod }),
		Repeated:          shareOf(func(o *outcome) bool { return o.repeated }),
		Reported:          shareOf(func(o *outcome) bool { return o.report > 0 }),
		SecondsToRollback: seconds(func(o *outcome) time.Duration { return o.rollback }),
		SecondsToStop:     seconds(func(o *outcome) time.Duration { return o.stop }),
		SecondsToPromote:  seconds(func(o *outcome) time.Duration { return o.promotion }),
		SecondsToReport:   seconds(func(o *outcome) time.Duration { return o.report }),
		SecondsOfSteps:    meanSteps(runs),
		Requests:          median(all(func(o *outcome) float64 { return o.requests })),
		Failed:            median(failed),
		MeanFailed:        math.Round(sum / float64(len(runs))),
		Neighbors:         neighbors,
	}
}

// meanSteps returns the mean duration of each step in the promoted releases that had it, in seconds.
func meanSteps(runs []outcome) []float64 {
	var sums, counts []float64
	for _, o := range runs {
		if o.promotion == 0 {
			continue
		}
		for i, step := range o.steps {
			if i == len(sums) {
				sums, counts = append(sums, 0), append(counts, 0)
			}
			sums[i] += step.Seconds()
			counts[i]++
		}
	}
	for i := range sums {
		sums[i] = math.Round(sums[i] / counts[i])
	}
	return sums
}

// median sorts values and returns the lower median, so that the result is an observed value.
func median(values []float64) float64 {
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// share returns k/n with its Clopper-Pearson interval.
func share(k, n int) Share {
	low, high := judge.Counts{Bad: float64(k), Total: float64(n)}.Interval(judge.Errors)
	return Share{Percent: 100 * float64(k) / float64(n), Low: 100 * low, High: 100 * high}
}
