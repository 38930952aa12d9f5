package main

import (
	"slices"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

const groupCompare group = "compare"

// compareCells returns each kind of fault, and a good version, for all controllers on the same services.
func compareCells(runs int) []cell {
	const latencyLimit = 1000 // One endpoint is slow, so the usual limit would fail good versions.
	var out []cell
	add := func(name string, change func(*cell)) {
		c := withEndpoints(groupCompare, name, runs)
		c.judges, c.pods, c.Endpoints.Number = append(initAndDefault(), stepwiseWithin(latencyLimit)[1:]...), []int{2, 3, 5, 9}, 5
		change(&c)
		out = append(out, c)
	}
	add("2 % errors", func(c *cell) { c.Canary = 0.02 })
	add("0.5 % errors", func(c *cell) { c.Canary = 0.005 })
	add("2 % errors, 1 rps", func(c *cell) { c.Canary, c.Rate = 0.02, 1 })
	add("0.5 % endpoint fails", func(c *cell) { c.Endpoints.Fault = synthetic.Fails })
	add("refuses a fifth", func(c *cell) { c.App.Refused = 0.2 })
	add("2 % hang", func(c *cell) { c.App.Hung = 0.02 })
	add(errorsAtFullLoad, func(c *cell) { c.Canary, c.FullLoad = 0.05, true })
	add("1 % errors at full load", func(c *cell) { c.Canary, c.FullLoad = 0.01, true })
	add(thriceAsSlow, makeThriceAsSlow)
	add(goodVersion, func(*cell) {})
	add(atRate(goodVersion, 1), func(c *cell) { c.Rate = 1 })
	add("good, no outages or cold pods", func(c *cell) {
		c.judges = stepwiseWithin(latencyLimit)[1:]
		c.noises = slices.DeleteFunc(slices.Clone(everyday), func(n synthetic.Noise) bool { return n == synthetic.SharedOutage || n == synthetic.StartBursts })
	})
	return out
}

// withTimeouts returns the latest scrapes as a proxy with a timeout counts them: a hung request has failed.
// Other controllers usually read such a proxy's metrics.
func (r *release) withTimeouts() []synthetic.Scrape {
	if app := r.Scenario().App; app == nil || app.Hung == 0 {
		return r.scrapes
	}
	scrapes := slices.Clone(r.scrapes)
	pods := slices.Clone(scrapes[0].Canary)
	for i := range pods {
		hung := r.Others(true, i, int(r.at/synthetic.Interval)-1).Hung
		pods[i].Bad += hung
		pods[i].Total += hung
	}
	scrapes[0].Canary = pods
	return scrapes
}
