// Package synthetic generates the metrics of simulated releases: each pod's total and failed requests
// per scrape. The same seed always generates the same release.
package synthetic

import (
	"cmp"
	"strings"
	"time"
)

const (
	// Interval is the time between two scrapes.
	Interval = 15 * time.Second
	// PastScrapes is the number of scrapes in the hour of history before a release.
	PastScrapes = 240
)

// Counts are the requests of one pod in one scrape interval.
type Counts struct {
	Bad, Total float64
	// Missed is true if the pod was not scraped.
	Missed bool
}

// Scrape is one scrape interval of one metric. Later scrapes do not overwrite its slices.
type Scrape struct {
	// Canary and Stable are indexed by pod. A missed scrape has zero counts, and its requests are added
	// to the next scrape, as with real counters.
	Canary, Stable []Counts
	// Weight is the canary's share of the traffic.
	Weight float64
	// Times holds the histograms of a latency metric. Such a metric has no failed requests.
	Times Times
	// Routes is set if the Scenario has Endpoints.
	Routes Routes
}

// Scenario describes a kind of release. Zero fields take their documented defaults.
type Scenario struct {
	Name string
	// Rate is the service's total number of requests per second.
	Rate float64
	// Weight is the canary's share of the requests.
	Weight float64
	// CanaryPods is 1 by default and StablePods is 9.
	CanaryPods, StablePods int
	// Baseline is the stable version's error ratio without noise.
	Baseline float64
	// Canary is the canary's error ratio. It equals Baseline for a good version.
	Canary float64
	// BadFrom is the delay until the fault begins. It counts from the start of the release, or from the
	// promotion if AfterPromotion is true.
	BadFrom        time.Duration
	AfterPromotion bool
	// FullLoad is true if the fault occurs only while the new version has all traffic.
	FullLoad bool
	// FullLoadFor is how long it must have had all traffic by then.
	FullLoadFor time.Duration
	// NoPast is true if the service was idle in the hour before the release.
	NoPast bool
	// Memory is set if the pods report their memory.
	Memory *Memory
	// BadPods is the number of faulty canary pods. Zero means all.
	BadPods int
	// Buckets, if set, makes the metrics latency histograms. Slower then describes the fault.
	Buckets Buckets
	Slower  Slower
	Noise   Noise
	// Utilization is how busy a pod is at its usual load, from 0 to 1. Its latency is divided by its idle share.
	Utilization float64
	// JVM is true if a new pod is slow for its first thousands of requests.
	JVM bool
	// Metrics is the number of metrics, 1 by default. They count independent requests and only the first
	// shows the fault, which is the hardest case for a judge.
	Metrics int
	// Mixed makes the second metric a histogram if the rest are counters, and vice versa.
	Mixed bool
	// Mesh is true if a service mesh also counts the requests per version.
	Mesh bool
	// Shards is set if updated pods take the places of stable ones, as in a StatefulSet.
	Shards *Shards
	// App is set if the pods also count refusals, probes and open requests.
	App *App
	// Endpoints is set if a label names the route of each request. It needs an App with paths, and no Shards.
	Endpoints *Endpoints
	// Traffic is set if the pods' requests do not simply follow the weight. It needs Endpoints.
	Traffic *Traffic
	// Calls is set if the pods call other services.
	Calls *Calls
	// Length is the duration of the release, one hour by default.
	Length time.Duration
}

// Good reports whether the new version is as good as the old one.
func (s Scenario) Good() bool {
	return s.Canary == s.Baseline && s.Slower == NotSlower && !s.Memory.isFaulty() && !s.Calls.isFaulty() && !s.App.isFaulty() && !s.Endpoints.isFaulty()
}

// BucketsOf returns the bucket layout of a metric.
func (s Scenario) BucketsOf(metric int) Buckets {
	switch {
	case !s.Mixed || metric != 1:
		return s.Buckets
	case s.Buckets == NoBuckets:
		return Classic
	}
	return NoBuckets
}

func (s Scenario) withDefaults() Scenario {
	s.CanaryPods = cmp.Or(s.CanaryPods, 1)
	s.StablePods = cmp.Or(s.StablePods, 9)
	s.Metrics = cmp.Or(s.Metrics, 1)
	s.Length = cmp.Or(s.Length, time.Hour)
	return s
}

// Noise is a bit set of disturbances that are unrelated to the release and can affect either version.
type Noise uint32

// Poisson is sampling noise only: requests arrive and fail independently.
const Poisson Noise = 0

// Kinds of noise. The failures that they cause are in addition to Baseline.
const (
	// Diurnal varies the traffic and the error ratio together by a factor of 3 over two hours. Their
	// means over time do not change.
	Diurnal Noise = 1 << iota
	// SharedBursts multiplies the error ratio of all pods by 20, like a database failover. On average
	// there are four one-minute bursts per hour.
	SharedBursts
	// Clumps groups failures, as retries do. Group sizes are geometric with mean 5. The mean error ratio
	// does not change.
	Clumps
	// Autocorrelated makes each pod's error ratio drift. Its logarithm is AR(1) with coefficient 0.9 per
	// scrape and standard deviation 0.5. The mean does not change.
	Autocorrelated
	// PodBursts adds 20 percentage points to each pod's error ratio for 15 to 60 s, about once an hour.
	PodBursts
	// PodEffect makes pods differ permanently, as nodes or caches do. The factors are lognormal with
	// mean 1 and a coefficient of variation of 0.3 for errors and 0.03 for latency.
	PodEffect
	// ColdStart multiplies a new pod's error ratio by 20 or its latency by 2. It fades within a minute.
	ColdStart
	// Restarts resets each pod's counters about once an hour. Counts since the last scrape are lost, and
	// 5% of that interval's requests fail.
	Restarts
	// MissedScrapes drops 5% of scrapes, independently for each pod.
	MissedScrapes
	// WeightChanges multiplies the canary's weight by 0.5, 1, 2 or 4, redrawn every 5 minutes. It never
	// increases the weight beyond 50%.
	WeightChanges
	// Outage stops Prometheus from scraping for 5 minutes of every hour.
	Outage
	// NoTraffic stops all requests for 20 minutes of every hour.
	NoTraffic
	// UnevenPods is a stronger PodEffect, with deviations of 0.4 for errors and 0.08 for latency.
	UnevenPods
	// SlowNodes affects one pod in 36 for 20 minutes at a time. The pod's requests take 50% longer, and
	// 0.5% of them fail.
	SlowNodes
	// StickyClients attaches a misbehaving client to one pod in 36 for 20 minutes at a time. 1% of the
	// pod's requests fail, and 2% are slow.
	StickyClients
	// SharedOutage breaks a shared dependency for 3 to 10 minutes in the release's first hour. Depending
	// on the pod, a fifth to a third of requests fail or are slow.
	SharedOutage
	// OutageBefore is a SharedOutage of 3 to 30 minutes in the hour before the release.
	OutageBefore
	// StartBursts makes 10% of a new pod's requests fail or be slow, for 15 to 60 s.
	StartBursts
	// LateOutage is a SharedOutage that begins within four minutes after the canary first gets all traffic.
	LateOutage
	// ShortOutage is a LateOutage of 15 to 60 s.
	ShortOutage
	// MildOutage is a fifth as strong as a SharedOutage, and begins in the release's first ten minutes.
	MildOutage
	// TrafficStops ends the requests of users for good, and TrafficTriples triples them. That happens within two
	// minutes after the canary reaches 1, 5, 25, 50 or 100 percent.
	TrafficStops
	TrafficTriples
	// PodOutageBefore makes one stable pod fail all requests for ten minutes of the hour before the release.
	PodOutageBefore
	// BadFirstPod makes the first canary pod fail 2% of its requests, as a bad node would.
	BadFirstPod
)

// String returns the names of the kinds in n.
func (n Noise) String() string {
	if n == Poisson {
		return "poisson"
	}
	var kinds []string
	for i, name := range []string{
		"diurnal", "shared bursts", "clumps", "autocorrelated", "pod bursts", "pod effect",
		"cold start", "restarts", "missed scrapes", "weight changes", "outage", "no traffic",
		"uneven pods", "slow nodes", "sticky clients", "shared outage", "outage before", "start bursts", "late outage", "short outage",
		"mild outage", "traffic stops", "traffic triples", "pod outage before", "bad first pod",
	} {
		if n&(1<<i) != 0 {
			kinds = append(kinds, name)
		}
	}
	return strings.Join(kinds, " + ")
}
