package evaluate

import (
	"math"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

func TestProbesAreNoEvidence(t *testing.T) {
	const probeRate, scrapeRate = 0.2, 1.0 / 15
	labeled := func(more ...exported) []exported {
		return append(more, answers(everyPod, "/healthz", "200", probeRate), answers(everyPod, "/metrics", "200", scrapeRate))
	}
	unlabeled := []exported{answers(everyPod, "", "200", probeRate+scrapeRate)}
	unreached := []exported{answers(stablePair, "", "200", 5), answers(canaryPair, "", "200", probeRate)}
	batches := answers(everyPod, "", "200", 0)
	batches.value = func(t float64) float64 { return 15 * math.Floor(t/60) }
	smallWeight := func(r *metrics.Request) { r.Weight = 100 }
	runAppCases(t, map[string]appCase{
		"OnlyProbes":          {series: labeled(), metric: httpErrors(), value: inconclusive, reason: ReasonNoRequests, message: `probes do not count (handler!~"/healthz|/metrics")`},
		"OnlyProbesAndALimit": {series: unlabeled, metric: httpErrors(withLimit), value: inconclusive, reason: ReasonNoRequests},
		"NoPathLabel":         {series: unlabeled, metric: httpErrors(), value: inconclusive, reason: ReasonNoRequests, message: "that may be probes do not count"},
		"Root":                {series: []exported{answers(everyPod, "/", "200", probeRate)}, probed: "/", metric: httpErrors(), value: inconclusive, reason: ReasonNoRequests},
		"Redirect": {
			series: []exported{answers(everyPod, "/", "302", probeRate), answers(everyPod, "/login", "200", probeRate)}, probed: "/",
			metric: httpErrors(), value: inconclusive, reason: ReasonNoRequests,
		},
		"LoadBalancer":         {series: []exported{answers(everyPod, "/healthz", "200", 0.9)}, metric: httpErrors(), value: inconclusive, reason: ReasonNoRequests},
		"Histogram":            {series: []exported{durations(everyPod, "", probeRate+scrapeRate, 0.01, 0.2)}, metric: httpLatency(), value: inconclusive, reason: ReasonNoRequests},
		"UsersOnlyOnStable":    {series: labeled(answers(stablePair, "/items", "200", 5)), metric: httpErrors(), value: inconclusive, reason: ReasonNoWork},
		"UnreachedBySessions":  {series: unreached, metric: httpErrors(), change: withSessions, value: inconclusive, reason: ReasonNoWork},
		"UnreachedInBlueGreen": {series: labeled(answers(stablePair, "/items", "200", 5).during(-4000, 0)), metric: httpErrors(), change: withAllTraffic, value: inconclusive, reason: ReasonNoWork},
		"NoUsersInBlueGreen":   {series: unlabeled, metric: httpErrors(), change: withAllTraffic, value: inconclusive, reason: ReasonNoRequests},
		"UnreachedUnlabeled":   {series: unreached, metric: httpErrors(), value: inconclusive, reason: ReasonNoWork},
		"UnreachedUnrouted":    {series: unreached, metric: httpErrors(), change: withoutRoute, value: inconclusive, reason: ReasonNoWork},
		"FewUsersAreLowTraffic": {
			series: []exported{answers(stablePair, "", "200", 5), answers(canaryPair, "", "200", probeRate+0.05)}, change: smallWeight,
			metric: httpErrors(), value: inconclusive, reason: ReasonNoRequests,
		},
		"FailedProbes": {series: labeled(answers(everyPod, "/items", "200", 5), answers(canaryPair, "/healthz", "503", 1).during(0, 90)), metric: httpErrors(), value: pass},
		"UsersOfRoot":  {series: []exported{answers(everyPod, "/", "200", 5)}, probed: "/", metric: httpErrors(), value: pass},
		"RareUsersOfRootFail": {
			series: []exported{answers(stablePair, "/", "200", 0.3), answers(canaryPair, "/", "200", probeRate), answers(canaryPair, "/", "500", 0.1)}, probed: "/",
			metric: httpErrors(), value: fail,
		},
		"UsersOfHealthzFail":     {series: []exported{answers(everyPod, "/healthz", "200", 5), answers(canaryPair, "/healthz", "500", 1)}, metric: httpErrors(), value: fail},
		"RareUsersOfHealthzFail": {series: labeled(answers(everyPod, "/items", "200", 1), answers(canaryPair, "/healthz", "500", 1)), metric: httpErrors(), value: fail},
		"ManyLoadBalancers":      {series: []exported{answers(everyPod, "/healthz", "200", 3), answers(stablePair, "/items", "200", 5)}, metric: httpErrors(), value: inconclusive, reason: ReasonNoWork},
		"ProbesNotCounted":       {series: []exported{batches}, metric: httpErrors(), value: pass},
		"Messages": {
			series: []exported{counter(everyPod, `messages_total{result="ok"}`, probeRate)}, value: pass,
			metric: httpErrors(func(m *v1alpha1.RatioMetric) { m.Bad, m.Total = `messages_total{result="error"}`, "messages_total" }),
		},
		"SlowProbesInASmallCanary": {
			series: []exported{durations(stablePair, "", 50, 0.01, 0.05), durations(canaryPair, "", 0.5+probeRate, 0.01, 0.32)}, change: smallWeight,
			metric: httpLatency(), value: pass,
		},
		"SlowUsersInASmallCanary": {
			series: []exported{durations(stablePair, "", 50, 0.01, 0.05), durations(canaryPair, "", 0.5+probeRate, 0.01, 0.72)}, change: smallWeight,
			metric: httpLatency(), value: fail,
		},
	})
}
