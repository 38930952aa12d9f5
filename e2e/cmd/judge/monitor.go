package main

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
	"github.com/weir-dev/weir/metrics/judge/neighbors"
	"github.com/weir-dev/weir/metrics/tally"
	"github.com/weir-dev/weir/rollout/decide"
)

const monitorName = "Weir, from counts"

// The defaults of an analysis.
const falseRollbackRate, warmUp = 0.01, time.Minute

// monitor passes the counts of each scrape straight to the neighbors.Monitor that decides for the evaluator.
// It skips series and queries, which take most of the time of a release.
type monitor struct{ steps []v1alpha1.Step }

// Name implements controller.
func (monitor) Name() string { return monitorName }

// Release implements controller.
func (c monitor) Release(r *release) {
	x, replicas := r.Proxies(), r.Scenario().StablePods
	stable, canary := increases{version: stableName}, increases{version: canaryName}
	past := make([][]neighbors.Pod, replicas)
	for k := range synthetic.PastScrapes {
		x.Scrape()
		for i, pod := range stable.next(time.Duration(k+1-synthetic.PastScrapes)*synthetic.Interval, x.Stable) {
			past[i] = append(past[i], pod)
		}
	}
	m := neighbors.New(neighbors.Config{Alpha: falseRollbackRate, Window: synthetic.Interval}, past)
	for _, step := range decide.Exposures(&v1alpha1.RolloutSpec{Steps: c.steps, Analysis: &v1alpha1.Analysis{}}, int32(replicas), provider) {
		r.SetWeight(float64(step.Weight)/float64(v1alpha1.FullWeight), int(step.Pods))
		for end := r.at + neighborStep; r.at < end && r.next(); {
			// The evaluator reads each minute at the scrape that follows it.
			if r.at%time.Minute == 3*synthetic.Interval && r.recordFindings(m) {
				return
			}
			if x.Scrape(); step.Weight == v1alpha1.FullWeight {
				m.AddAlone(canary.next(r.at, x.Canary))
			} else {
				m.Add(canary.next(r.at, x.Canary), stable.next(r.at, x.Stable))
			}
		}
	}
	r.promote()
}

// recordFindings records m's findings and reports whether the release has failed.
func (r *release) recordFindings(m *neighbors.Monitor) bool {
	if f := m.Failure(); f != nil {
		r.rollback, r.verdict = r.at, fmt.Sprintf("Fail after %s: %+v, harm %+v", r.at, *f, f.Harm)
		return true
	}
	for _, f := range m.Findings() {
		r.recordNotice(v1alpha1.Notice{Subject: neighborName(f.Neighbor), Message: fmt.Sprintf("%+v", f)})
	}
	return false
}

// increases converts the counters of a version's pods to counts per scrape.
type increases struct {
	version string
	pods    []scraped
}

// scraped holds a pod's latest scrape. first and last are the times of its scrapes since the last long gap.
type scraped struct {
	synthetic.Proxy
	name        string
	first, last time.Duration
}

// next returns what each pod has counted since its previous scrape.
func (c *increases) next(at time.Duration, proxies []synthetic.Proxy) []neighbors.Pod {
	pods, calls := make([]neighbors.Pod, len(proxies)), make([][synthetic.Neighbors]neighbors.Counts, len(proxies))
	for i := range proxies {
		if i == len(c.pods) {
			c.pods = append(c.pods, scraped{name: podName(c.version, i), last: -maxReleaseTime})
		}
		old, now, pod := &c.pods[i], &proxies[i], &pods[i]
		if pod.Name = old.name; now.Missed {
			continue
		}
		if at-old.last > tally.Grace {
			old.Proxy, old.first, old.last = *now, at, at
		}
		pod.Seconds, pod.IsCold = (at - old.last).Seconds(), old.last-old.first < warmUp
		pod.Served, pod.Calls = increase(old.Served, now.Served), calls[i][:]
		for k := range pod.Calls {
			pod.Calls[k] = increase(old.Calls[k], now.Calls[k])
		}
		old.Proxy, old.last = *now, at
	}
	return pods
}

func increase(old, now synthetic.Responses) neighbors.Counts {
	of := func(old, now float64) float64 {
		if now < old { // The counter was reset.
			return now
		}
		return now - old
	}
	failed, refused := of(old.Failed, now.Failed), of(old.Refused, now.Refused)
	return neighbors.Counts{Total: of(old.OK, now.OK) + failed + refused, Failed: failed, Refused: refused, Seconds: of(old.Seconds, now.Seconds)}
}
