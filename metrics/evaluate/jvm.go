package evaluate

import (
	"fmt"
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// jvmWarmRequests is the number of requests after which a JVM counts as warm. HotSpot optimizes a method
	// after that many calls, however long they take to arrive.
	jvmWarmRequests = 5000
	// A request to a new JVM may take jvmSlowdown longer, plus jvmLonger times its usual duration. Both halve
	// every jvmHalfLife requests.
	jvmSlowdown, jvmLonger, jvmHalfLife = 32 * time.Millisecond, 4, 1000
	// jvmVerdictTime is how long a verdict is expected to take once a pod is warm.
	jvmVerdictTime = 3 * time.Minute
	// jvmLongWait is the longest that a step waits for a warm pod if the next one would have it sooner.
	jvmLongWait = 10 * time.Minute
)

// allowForJVM is like runChecks, but allows for a JVM that has not compiled its code yet. If it is unknown whether the
// pods run one, only a slowdown beyond that allowance counts.
func (e *evaluation) allowForJVM() outcome {
	o := e.runChecks()
	isInDoubt := o.step == v1alpha1.VerdictNoFailure && (o.passAt.IsZero() || o.needsSecondPod)
	if e.request.WarmUp == 0 || o.step != v1alpha1.VerdictFail && !isInDoubt {
		return o
	}
	isJVM, err := e.evidence.IsJVM()
	if err == nil && !isJVM {
		return o
	}
	c, served := e.comparison, o.served
	halvings := math.Floor(min(served.events, jvmWarmRequests) / jvmHalfLife)
	c.minServed, c.hasDefaultLeast = halvings*jvmHalfLife, false
	c.Least = max(c.Least, parse.InUnitOf(c.Total[0].Name(), jvmSlowdown)/math.Exp2(halvings))
	if served.events < jvmWarmRequests {
		c.Longer = jvmLonger / math.Exp2(halvings)
	}
	allowed := e.variant(jvmKey, e.request, c).runChecks()
	switch {
	case allowed.step != v1alpha1.VerdictFail && err != nil:
		return e.errorOutcome(err)
	case allowed.step == v1alpha1.VerdictFail, allowed.step == v1alpha1.VerdictNoData, allowed.excess > 0:
		return allowed
	}
	warmAt := served.reaches(jvmWarmRequests, e.request.Now)
	if served.events < jvmWarmRequests { // Being within the allowance proves nothing.
		allowed.value, allowed.step, allowed.reason, allowed.needsSecondPod = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, ReasonNotProven, false
		allowed.canary, allowed.stable, allowed.figures, allowed.passAt = o.canary, o.stable, o.figures.noting("the JVM is warming up"), time.Time{}
		allowed.looksWorse = false
		allowed.figures.isExcused = true
		allowed.message = fmt.Sprintf("the JVM may be slower until a pod has served %d requests, %s so far", jvmWarmRequests, count(served.events))
	}
	if passAt := warmAt.Add(jvmVerdictTime); allowed.step != v1alpha1.VerdictPass && allowed.passAt.IsZero() && !e.isStepNew() && passAt.After(e.request.Now) {
		// A step that gets a pod nearly warm is worth the wait, because it leaves the next one time for a verdict.
		allowed.passAt, allowed.soonest = passAt, served.reaches(jvmWarmRequests-jvmHalfLife, e.request.Now)
		if warmAt.Sub(e.stepStart()) > jvmLongWait && e.warmsFasterNext() {
			allowed.passAt, allowed.soonest = metrics.Never(e.request.Now), metrics.Never(e.request.Now)
		}
	}
	return allowed
}

// warmsFasterNext reports whether the next step gives each canary pod at least twice the requests, and can still
// compare the versions at equal load.
func (e *evaluation) warmsFasterNext() bool {
	now := float64(e.request.Weight) / float64(max(1, e.canaryReplicas()))
	next := min(float64(e.request.NextWeight), float64(v1alpha1.FullWeight-e.request.NextWeight)/max(1, e.stableReplicas()))
	return now > 0 && next >= 2*now && e.request.NextWeight <= v1alpha1.FullWeight/2
}

// served holds the events of the canary pod that has had the most, and a pod's events per second in this step.
type served struct{ events, rate float64 }

// reaches estimates when the pod will have, or had, the given events.
func (s served) reaches(events float64, now time.Time) time.Time {
	if s.rate <= 0 {
		return metrics.Never(now)
	}
	return now.Add(time.Duration(max(-1e8, min(1e8, (events-s.events)/s.rate))) * time.Second)
}

// dropCold removes from window k the pods that had served less than i.minServed, and updates i.served.
func (i *experiment) dropCold(k int, p *judge.Pair) {
	if len(p.Each) == 0 { // The pods of earlier steps are unknown, so each step starts cold.
		if i.served.events < i.minServed {
			clear(p.Canary)
		}
		if k >= i.first {
			i.served.events += p.All[0].Total / float64(max(1, i.canaryPods))
		}
		return
	}
	i.served.events = 0
	warm, pods := make([]judge.Counts, len(p.Canary)), 0
	for pod, counts := range p.Each {
		if counts == nil {
			continue
		}
		events := i.each.Served(pod)
		if i.served.events = max(i.served.events, events); events < i.minServed {
			p.Each[pod] = nil
			continue
		}
		pods++
		for q, c := range counts {
			warm[q] = warm[q].Plus(c)
		}
	}
	if i.minServed > 0 && p.Canary[0].Total > 0 {
		copy(p.Canary, warm)
		p.Pods = pods
	}
}

// servedRate returns the recent events per second of one canary pod.
func (i *experiment) servedRate() float64 {
	const recent = 20
	end := len(i.all) - 1 // The last window is incomplete.
	events, from := 0.0, max(i.first, end-recent)
	for k := from; k < end; k++ {
		events += i.all[k][0].Total
	}
	return events / float64(max(1, i.canaryPods)*max(1, end-from)) / i.baseline.step.Seconds()
}
