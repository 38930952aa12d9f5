package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

const (
	groupSlices group = "slices"
	groupInit   group = "init"
	// routeLabel names the endpoint of a series.
	routeLabel = "route"
	// floodedRoute gets the bots' requests beside those of users, which is harder than a route of their own.
	floodedRoute = 3
	// unmatchedRoute takes its place in a scenario with Traffic. It also gets the requests for a removed route.
	unmatchedRoute = "unmatched"
	// Names of the scenarios with targets of their own.
	tinyEndpointFails  = "0.2 % endpoint fails"
	tinyEndpointIsSlow = "0.2 % endpoint is slow"
)

// withEndpoints returns a cell of services with ten routes and probes. Their template has refused, active and by.
func withEndpoints(g group, name string, runs int) cell {
	c := ordinaryService(g, name, runs)
	c.Buckets = synthetic.NoBuckets // The errors come first, and the latency second.
	c.App, c.Endpoints = &synthetic.App{Probed: true, HasPaths: true}, &synthetic.Endpoints{Number: 10, Share: 0.005}
	return c
}

// sliceCells returns faults that the totals hide, in a service with several kinds of noise at once.
func sliceCells(runs int) []cell {
	var out []cell
	add := func(name string, change func(*cell)) {
		c := withEndpoints(groupSlices, name, runs)
		c.StablePods, c.pods, c.Baseline, c.Canary = 6, nil, 0.005, 0.005
		c.Noise, c.noises, c.App.Floods, c.Endpoints.Outages = synthetic.PodEffect|synthetic.StickyClients, nil, synthetic.AllPods, 1
		change(&c)
		out = append(out, c)
	}
	endpoint := func(what string, fault synthetic.EndpointFault, shares ...float64) {
		for _, share := range shares {
			add(fmt.Sprintf("%g %% endpoint %s", 100*share, what), func(c *cell) { c.Endpoints.Share, c.Endpoints.Fault = share, fault })
		}
	}
	add("good", func(*cell) {})
	add("good, three outages an hour", func(c *cell) { c.Endpoints.Outages = 3 })
	endpoint("fails", synthetic.Fails, 0.002, 0.005, 0.02)
	endpoint("is slow", synthetic.TenTimesSlower, 0.002, 0.005, 0.02)
	endpoint("refuses", synthetic.Refuses, 0.005)
	add("refuses all", func(c *cell) { c.App.Refused = 1 })
	add("refuses a fifth", func(c *cell) { c.App.Refused = 0.2 })
	add("only probes", func(c *cell) { c.App.Unreached = true })
	add("2 % hang", func(c *cell) { c.App.Hung = 0.02 })
	add("50 % hang", func(c *cell) { c.App.Hung = 0.5 })
	return out
}

// initCells returns good versions with refused, active and by, under each kind of noise.
func initCells(runs int) []cell {
	var out []cell
	add := func(name string, change func(*cell)) {
		c := withEndpoints(groupInit, name, runs)
		c.noises, c.pods, c.baselines = nil, []int{2, 3, 5, 9}, baselines
		c.Endpoints.Number = 5 // Each route adds to the time of a simulation.
		change(&c)
		out = append(out, c)
	}
	for _, noise := range allNoise() {
		add(noise.String(), func(c *cell) { c.Noise = noise })
	}
	add("endpoint outages", func(c *cell) { c.Endpoints.Outages = 3 })
	add("busy pods, fifths", func(c *cell) { c.Utilization, c.judges = 0.5, inFifths() })
	add("floods on one pod", func(c *cell) { c.App.Floods = synthetic.OnePod })
	add("floods on stable", func(c *cell) { c.App.Floods = synthetic.StablePods })
	add("floods on the canary", func(c *cell) { c.App.Floods = synthetic.CanaryPods })
	return out
}

// sliceGoals returns the goals of groupSlices and groupInit.
func sliceGoals() []goal {
	isGood := func(r *Row) bool { return r.Group == string(groupSlices) && r.Good }
	return []goal{
		{
			"an endpoint with 0.2 % of the traffic fails: at most 20 % promoted",
			func(r *Row) bool { return r.Group == string(groupSlices) && r.Scenario == tinyEndpointFails },
			func(r *Row) float64 { return r.Promoted.Percent / 20 }, promoted.text,
		},
		{
			"faults of larger endpoints, refusals, hangs or only probes: at most 10 % promoted",
			func(r *Row) bool {
				return r.Group == string(groupSlices) && !r.Good && r.Scenario != tinyEndpointFails && r.Scenario != tinyEndpointIsSlow
			},
			func(r *Row) float64 { return r.Promoted.Percent / 10 }, promoted.text,
		},
		{"good versions with endpoints: at most 1 % marked as failed", isGood, func(r *Row) float64 { return r.RolledBack.Percent }, rolledBack.text},
		{"good versions with endpoints: promoted within 18 minutes", isGood, func(r *Row) float64 { return r.SecondsToPromote / (18 * 60) }, takes.text},
		{
			"good versions with refused, active and by: not surely above 1 % marked as failed, or 2 % where single pods are hit",
			func(r *Row) bool { return r.Group == string(groupInit) }, falseRollbacks, confidence.text,
		},
	}
}

func routeName(route int) string { return "/api/" + strconv.Itoa(route) }

// newRoutes returns a pod's instruments: one for each route, one for the last route's refusals and, if the
// scenario has Traffic, one for each route's redirects.
func newRoutes(s synthetic.Scenario, metric int, pod string) []*instrument {
	var served, redirected []*instrument
	last := s.Endpoints.Number - 1
	for i := range s.Endpoints.Number {
		name := routeName(i)
		if i == last && s.Endpoints.Fault == synthetic.Renamed && strings.HasPrefix(pod, canaryName) {
			name = "/v2" + name
		}
		if served = append(served, newInstrument(metric, pod).with(routeLabel, name)); s.Traffic != nil {
			redirected = append(redirected, newInstrument(metric, pod).with(routeLabel, name).with("code", "302"))
		}
	}
	refused := newInstrument(metric, pod).with(routeLabel, routeName(last)).with("code", "403")
	return append(append(served, refused), redirected...)
}

// addRoutes stores a pod's requests by route.
func (s *source) addRoutes(metric int, pod string, now time.Time, routes []synthetic.Route, bounds []float64) {
	own, n := s.instrumentFor(metric, pod), len(routes)
	if own.routes == nil {
		own.routes = newRoutes(s.release.Scenario(), metric, pod)
	}
	for i, route := range routes {
		if own.routes[i].count(route.Counts, route.Times); route.Redirected > 0 {
			own.routes[n+1+i].countFast(route.Redirected, bounds)
		}
	}
	own.routes[n].countFast(routes[n-1].Refused, bounds)
	for _, route := range own.routes {
		route.sample(now, bounds)
	}
}
