package main

import (
	"slices"
	"strings"
)

// costs plots false rollbacks against failed requests per bad release.
func (f *Figures) costs() chart {
	c := chart{
		title: "What a judge costs, and what it saves, by its threshold",
		x:     "good releases of 1000 that are rolled back", y: "failed requests of a bad release, mean",
		xTicks: []tick{{0.1, "0"}, {1, "1"}, {10, "10"}, {100, "100"}, {1000, "1000"}},
		yTicks: []tick{{10, "10"}, {30, "30"}, {100, "100"}, {300, "300"}, {1000, "1000"}, {3000, "3000"}},
	}
	for _, b := range f.tradeoffs() {
		// Judges that differ only in the threshold at the end of their name share a line.
		name, threshold, ok := strings.Cut(b.judge, " >")
		if ok {
			threshold = ">" + threshold
		}
		c.add(name, point{b.rollbacks, b.failed, threshold})
	}
	return c
}

// tradeoff summarizes a judge's results in groupMixed.
type tradeoff struct {
	judge     string
	rollbacks float64 // per 1000 good releases
	found     float64 // percentage of bad releases rolled back
	failed    float64 // mean failed requests per bad release
}

func (f *Figures) tradeoffs() []tradeoff {
	rollbacks, out := map[string]float64{}, []tradeoff(nil)
	for i := range f.Rows {
		r := &f.Rows[i]
		switch {
		case r.Group != string(groupMixed):
		case r.Good:
			rollbacks[r.Judge] = 10 * r.RolledBack.Percent
		default:
			out = append(out, tradeoff{r.Judge, rollbacks[r.Judge], r.RolledBack.Percent, r.MeanFailed})
		}
	}
	return out
}

// delays plots the time to a rollback against the error ratio. It omits judges with near-identical results.
func (f *Figures) delays() chart {
	shown := []string{weirName, "Weir, warmUp 0s", "Argo x1 >1%", "Argo x3 >1%", "Flagger x5 >1%", "Kayenta 10 min"}
	c := chart{
		title: "How soon a bad release is rolled back (100 rps, 10 % to the canary)",
		x:     "errors of the canary, where stable has 0.1 %", y: "median time to a rollback",
		xTicks: []tick{{0.2, "0.2 %"}, {0.5, "0.5 %"}, {1, "1 %"}, {2, "2 %"}, {5, "5 %"}, {20, "20 %"}},
		yTicks: []tick{{15, "15 s"}, {60, "1 min"}, {300, "5 min"}, {600, "10 min"}, {1800, "30 min"}, {3600, "1 h or never"}},
	}
	for i := range f.Rows {
		if r := &f.Rows[i]; r.Group == string(groupErrors) && slices.Contains(shown, r.Judge) {
			c.add(r.Judge, point{r.CanaryPercent, r.SecondsToRollback, ""})
		}
	}
	return c
}

// add appends p to the named series, creating the series if needed.
func (c *chart) add(name string, p point) {
	i := slices.IndexFunc(c.series, func(s series) bool { return s.name == name })
	if i < 0 {
		i = len(c.series)
		c.series = append(c.series, series{name: name})
	}
	c.series[i].points = append(c.series[i].points, p)
}
