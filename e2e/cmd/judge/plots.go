package main

import (
	"slices"
	"strings"
)

// costs compares false rollbacks with the requests that a bad release fails.
func (f *Figures) costs() chart {
	c := chart{
		title: "What a judge costs, and what it saves, by its threshold",
		x:     "good releases of 1000 that are rolled back", y: "failed requests of a bad release, mean",
		xTicks: []tick{{0.1, "0"}, {1, "1"}, {10, "10"}, {100, "100"}, {1000, "1000"}},
		yTicks: []tick{{10, "10"}, {30, "30"}, {100, "100"}, {300, "300"}, {1000, "1000"}, {3000, "3000"}},
	}
	for _, b := range f.balances() {
		// Judges that differ only in their threshold, the end of the name, are one line.
		name, threshold, ok := strings.Cut(b.judge, " >")
		if ok {
			threshold = ">" + threshold
		}
		c.add(name, point{b.rollbacks, b.failed, threshold})
	}
	return c
}

// balance of a judge over many services.
type balance struct {
	judge     string
	rollbacks float64 // of 1000 good releases
	found     float64 // percent of the bad ones
	failed    float64 // requests of a bad one on average
}

func (f *Figures) balances() []balance {
	rollbacks, out := map[string]float64{}, []balance(nil)
	for i := range f.Rows {
		r := &f.Rows[i]
		switch {
		case r.Group != string(groupMixed):
		case r.Good:
			rollbacks[r.Judge] = 10 * r.RolledBack.Percent
		default:
			out = append(out, balance{r.Judge, rollbacks[r.Judge], r.RolledBack.Percent, r.MeanFailed})
		}
	}
	return out
}

// delays compares how long judges take for more and fewer errors. Those that differ
// little are left out.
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

// add a point to the line of that name.
func (c *chart) add(name string, p point) {
	i := slices.IndexFunc(c.series, func(s series) bool { return s.name == name })
	if i < 0 {
		i = len(c.series)
		c.series = append(c.series, series{name: name})
	}
	c.series[i].points = append(c.series[i].points, p)
}
