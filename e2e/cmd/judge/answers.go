package main

import "github.com/weir-dev/weir/e2e/cmd/judge/synthetic"

const groupAnswers group = "answers"

var (
	allTraffic   = column{"got all traffic", func(r *Row) string { return percent(r.AllTraffic.Percent) }}
	answersTable = table{groupAnswers, "Requests that are not counted or get another answer, and traffic that looks like it (medians)", []column{
		promoted, rolledBack, confidence, held, allTraffic, unproven, takes, after, requests,
	}}
)

// answerCells returns versions that do not answer their share of the requests as the stable version does,
// and good versions whose traffic can look the same.
func answerCells(runs int) []cell {
	var out []cell
	add := func(name string, traffic synthetic.Traffic) *cell {
		c := withEndpoints(groupAnswers, name, runs)
		c.pods, c.rates, c.baselines = []int{2, 3, 5, 9, 50}, []float64{3, 20, 100}, baselines
		c.Endpoints.Number, c.Traffic = 5, &traffic
		out = append(out, c)
		return &out[len(out)-1]
	}
	route, plain := synthetic.Traffic{}, synthetic.Traffic{Plain: true}
	one := func(name string, traffic synthetic.Traffic, fault synthetic.EndpointFault) *cell {
		c := add(name, traffic)
		c.Endpoints.Fault, c.shares = fault, []float64{0.02, 0.05, 0.1, 0.25}
		return c
	}
	every := func(name string, traffic synthetic.Traffic, fault synthetic.EndpointFault, share float64) *cell {
		c := add(name, traffic)
		c.Endpoints.Fault, c.Endpoints.Everywhere = fault, share
		return c
	}
	add("good, route", route)
	add("good, Service", plain)
	add("good, long connections, Service", synthetic.Traffic{Plain: true, Sticky: true})
	add("good, sticky clients, route", synthetic.Traffic{Sticky: true, Redirects: synthetic.ByClient})
	add("good, sticky clients, Service", synthetic.Traffic{Plain: true, Sticky: true, Redirects: synthetic.ByClient})
	add("good, bypass to all endpoints", synthetic.Traffic{Bypass: synthetic.AllEndpoints})
	add("good, bypass to one endpoint", synthetic.Traffic{Bypass: synthetic.OneEndpoint})
	add("good, most requests bypass", synthetic.Traffic{Bypass: synthetic.MostRequests})
	add("good, always redirects", synthetic.Traffic{Redirects: synthetic.ByEndpoint})
	one("good, endpoint removed", route, synthetic.Removed).shares = []float64{0.002, 0.005, 0.01, 0.02}
	one("good, endpoint renamed", route, synthetic.Renamed)
	add("good, rare requests", route).rates = []float64{0.03, 0.1, 0.3}
	every("30 % not counted, route", route, synthetic.Uncounted, 0.3)
	every("95 % not counted, route", route, synthetic.Uncounted, 0.95)
	every("nothing counted, route", route, synthetic.Uncounted, 1)
	one("endpoint not counted, route", route, synthetic.Uncounted)
	one("endpoint not counted, Service", plain, synthetic.Uncounted)
	every("all redirected, route", route, synthetic.Redirected, 1)
	every("all redirected, Service", plain, synthetic.Redirected, 1)
	one("endpoint redirected, route", route, synthetic.Redirected)
	every("rare requests all fail", route, synthetic.Fails, 1).rates = []float64{0.03, 0.05, 0.1}
	return out
}

// answerGoals returns the goals of groupAnswers.
func answerGoals() []goal {
	is := func(good bool) func(*Row) bool {
		return func(r *Row) bool { return r.Group == string(groupAnswers) && r.Good == good }
	}
	return []goal{
		{"good versions with uneven traffic or changed endpoints: at most 1 % marked as failed", is(true), func(r *Row) float64 { return r.RolledBack.Percent }, rolledBack.text},
		{"versions that do not count, redirect or fail rare requests: none gets all traffic", is(false), func(r *Row) float64 { return 1 + r.AllTraffic.Percent }, allTraffic.text},
	}
}
