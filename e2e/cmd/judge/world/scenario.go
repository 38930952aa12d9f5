// Package world draws releases as Prometheus sees them: how many requests each pod
// served between two scrapes, and how many of them were bad. The same seed draws
// the same release.
package world

import (
	"cmp"
	"strings"
	"time"
)

const (
	// Interval is the time between two scrapes.
	Interval = 15 * time.Second
	// PastScrapes is how many scrapes of the stable pods there are from before a
	// release: one hour.
	PastScrapes = 240
)

// Counts are the requests of one pod in one scrape interval.
type Counts struct {
	Bad, Total float64
	// Missed says that the pod was not scraped.
	Missed bool
}

// Scrape is one scrape interval of one metric. It stays valid.
type Scrape struct {
	// Canary and Stable have one entry for each pod; the index is the identity of the
	// pod. Where a scrape was missed there are zeros, and the next one has its counts
	// too, as counters do.
	Canary, Stable []Counts
	// Weight is the canary's share of the traffic.
	Weight float64
	// Times has histograms, for a scenario with Buckets; no request is bad in it.
	Times Times
}

// Scenario is one kind of release. Zero fields have the defaults that are named.
type Scenario struct {
	Name string
	// Rate is the requests a second of the whole service.
	Rate float64
	// Weight is the canary's share of them.
	Weight float64
	// CanaryPods is 1 by default and StablePods is 9.
	CanaryPods, StablePods int
	// Baseline is stable's share of bad requests without what Noise adds.
	Baseline float64
	// Canary is the canary's, the same as Baseline where nothing is wrong with it.
	Canary float64
	// BadFrom is when the fault begins, after the start of the release or, with AfterPromotion,
	// after its promotion.
	BadFrom        time.Duration
	AfterPromotion bool
	// FullLoad says that the fault shows only while the new version has all traffic.
	FullLoad bool
	// BadPods is how many of the canary's pods have the fault; 0 is all.
	BadPods int
	// Buckets, unless there are none, make the metrics histograms of how long requests
	// take, and Slower is the fault.
	Buckets Buckets
	Slower  Slower
	Noise   Noise
	// Metrics is how many there are, 1 by default. They count different requests, and
	// the first alone sees the fault: that is the hardest case for a judge.
	Metrics int
	// Mixed makes the second metric one of the other kind: a histogram beside counters, or a
	// counter beside histograms.
	Mixed bool
	// Mesh counts the requests, for all pods of a version together.
	Mesh bool
	// Length of the release is an hour by default.
	Length time.Duration
}

// Good says whether the new version is as good as the old one.
func (s Scenario) Good() bool { return s.Canary == s.Baseline && s.Slower == NotSlower }

// BucketsOf a metric.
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

// Noise is what happens besides the release, to both versions alike. Kinds combine
// with |.
type Noise uint32

// Poisson is no noise but chance: requests come and fail independently.
const Poisson Noise = 0

// Kinds of noise. What they add to the share of bad requests is on top of Baseline.
const (
	// Diurnal lets traffic, and the share of bad requests with it, rise and fall by a
	// factor of 3 within two hours. The mean of each over time is as without it.
	Diurnal Noise = 1 << iota
	// SharedBursts multiply the share of bad requests of all pods by 20: four bursts
	// an hour, of a minute on average, as when a database fails over.
	SharedBursts
	// Clumps let bad requests come in groups of 5 on average, geometrically
	// distributed, as retries do. The mean is as without it.
	Clumps
	// Autocorrelated lets the share of each pod wander: its logarithm is AR(1) with
	// coefficient 0.9 a scrape and standard deviation 0.5. The mean is as without it.
	Autocorrelated
	// PodBursts add 20 percentage points to the share of one pod for 15 to 60 s, once
	// an hour for each pod.
	PodBursts
	// PodEffect lets pods differ for good, by their node or cache: lognormal factors
	// with mean 1 and a coefficient of variation of 0.3. In the time that requests
	// take it is 0.03.
	PodEffect
	// ColdStart multiplies the share of a new pod by 20 at first, or the time that its
	// requests take by 2, and falls to nothing within a minute.
	ColdStart
	// Restarts begin each pod's counters anew once an hour: what was counted since the
	// last scrape is lost, and 5 % of the requests of that interval fail.
	Restarts
	// MissedScrapes are 5 % of all scrapes, each pod for itself.
	MissedScrapes
	// WeightChanges give the canary 0.5, 1, 2 or 4 times its weight, anew every 5
	// minutes and at most half of the traffic.
	WeightChanges
	// Outage of Prometheus: no scrapes for 5 minutes of every hour.
	Outage
	// NoTraffic for 20 minutes of every hour.
	NoTraffic
	// UnevenPods differ for good by more than PodEffect says: their share of bad requests by
	// factors with a deviation of 0.4, and their speed by 8 %.
	UnevenPods
	// SlowNodes are what one pod in 36 is on at a time, for 20 minutes: requests take half as
	// long again, and one in 200 fails.
	SlowNodes
	// StickyClients are had by as many pods, for as long: one request in 100 is a bad one of
	// theirs, and one in 50 takes long.
	StickyClients
	// SharedOutage of what all pods use, for 3 to 10 minutes of the release's first hour: a
	// quarter of all requests fails, of some pods a fifth and of others a third, and the rest
	// take long.
	SharedOutage
	// OutageBefore is the same in the hour before the release, for 3 to 30 minutes.
	OutageBefore
	// StartBursts let one in ten requests of a new pod fail, or take long, for 15 to 60 s.
	StartBursts
	// LateOutage is a SharedOutage that begins within four minutes after the new version has got
	// all traffic for the first time.
	LateOutage
)

// String names the kinds, for tables.
func (n Noise) String() string {
	if n == Poisson {
		return "poisson"
	}
	var kinds []string
	for i, name := range []string{
		"diurnal", "shared bursts", "clumps", "autocorrelated", "pod bursts", "pod effect",
		"cold start", "restarts", "missed scrapes", "weight changes", "outage", "no traffic",
		"uneven pods", "slow nodes", "sticky clients", "shared outage", "outage before", "start bursts", "late outage",
	} {
		if n&(1<<i) != 0 {
			kinds = append(kinds, name)
		}
	}
	return strings.Join(kinds, " + ")
}
