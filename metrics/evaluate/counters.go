package evaluate

import (
	"cmp"
	"errors"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/counters"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// minCompared is how long warm pods must have run beside the stable ones before their counters count as compared.
	minCompared = time.Minute
	// minStableActivity is the number of stable events from which an idle canary is no accident.
	minStableActivity = 100
	// samplesPatience is how long the last step with both versions waits for warm pods, and suspicionPatience how long
	// for a counter that looks harmful. Both count from the end of the warm-up.
	samplesPatience, suspicionPatience = 5 * time.Minute, 10 * time.Minute
)

// allCounters evaluates a Counters metric. It never passes or fails, because the meaning of a counter is a guess.
func (e *evaluation) allCounters(template metrics.Template, metric v1alpha1.Metric) outcome {
	r := &e.request
	if r.AllTraffic || r.IsReplaced() || r.IsRolling() || len(r.StablePods) == 0 || r.Start.IsZero() {
		return outcome{value: v1alpha1.VerdictInconclusive, step: v1alpha1.VerdictInconclusive, reason: ReasonNoControl, message: onlySideBySide}
	}
	config, err := parse.Counters(&r.Request, metric.Counters)
	if err != nil {
		return e.noData(metrics.BadQuery, err.Error(), time.Time{})
	}
	due := counters.Due(r.Start, r.Now)
	s, err := e.evidence.AllCounters(template.Ref, config, due)
	if err != nil {
		return e.errorOutcome(err)
	}
	o := e.countersOutcome(s, metric.Role)
	if o.next, o.newest = due.Add(counters.Interval), tally.Later(r.Start, s.Done); s.IsReading {
		o.next = r.Now.Add(initialInterval)
	}
	return o
}

func (e *evaluation) countersOutcome(s feed.Tracked[counters.Result], role v1alpha1.MetricRole) outcome {
	found := &s.Result
	isStale := func(seen time.Time) bool { return found.End.Sub(seen) > feed.Lately }
	switch {
	case s.Done.IsZero():
		o := e.inconclusive(evidence.ReasonMeasuring, "the counters have not been read yet")
		o.wait = e.countersWait(suspicionPatience, "the counters to be read") // The gate may have passed before a restart.
		return o
	case metrics.AnswerTooLarge.Describes(s.Err), metrics.BadQuery.Describes(s.Err):
		return uncompared(e.errorOutcome(s.Err))
	case s.Err != nil:
		return e.interrupted(e.errorOutcome(s.Err), found.End)
	case found.End.IsZero():
	case isStale(found.StableSeen) && !isStale(found.CanarySeen): // The new version may be the fix.
		return uncompared(e.inconclusive(ReasonNoControl, "only the canary's pods have samples"))
	case found.StableSeen.IsZero():
		return uncompared(e.noData(metrics.NoSeries, "the stable pods have no series up or target_info: check that they are scraped", time.Time{}))
	case isStale(found.StableSeen):
		return e.interrupted(e.noData(metrics.StaleData, format.Missing(metrics.StaleData), found.StableSeen), found.StableSeen)
	case !found.HasCounters:
		return uncompared(e.noData(metrics.NoSeries, format.NoCounters, time.Time{}))
	case !e.request.StepStart.IsZero() && isStale(cmp.Or(found.CanarySeen, e.stepStart())):
		return e.interrupted(e.noData(metrics.NoSeries, "the canary's pods have no recent samples: check that they are scraped", found.CanarySeen), found.CanarySeen)
	case found.Compared >= minCompared:
		return e.compareCounters(found, role)
	}
	o := e.inconclusive(ReasonNotSeenYet, "waits for the counters of warm canary pods")
	o.wait = e.countersWait(samplesPatience, "the counters of warm canary pods")
	return o
}

// interrupted returns o for counters that have been missing since a time, and may return. They may have looked harmful.
func (e *evaluation) interrupted(o outcome, since time.Time) outcome {
	if o.wait = e.countersWait(suspicionPatience, "the counters, which are missing"); e.request.Now.Sub(tally.Later(since, e.request.Start)) > feed.Lately+counters.Interval {
		return uncompared(o)
	}
	return o
}

// countersWait extends the last step in which the versions can be compared.
func (e *evaluation) countersWait(patience time.Duration, what string) evidence.Wait {
	r := &e.request
	until := r.StepStart.Add(r.WarmUp + patience)
	if !e.isLastSplit() || r.StepStart.IsZero() || !until.After(r.Now) {
		return evidence.Wait{}
	}
	return evidence.Wait{Until: until, For: what, IsForCounters: true}
}

// compareCounters decides what the findings mean for the release.
func (e *evaluation) compareCounters(found *counters.Result, role v1alpha1.MetricRole) outcome {
	r := &e.request
	o := outcome{value: v1alpha1.VerdictNoFailure, step: v1alpha1.VerdictNoFailure, reason: ReasonNotProven}
	o.counters = &v1alpha1.CanaryCounters{Release: r.Release, Differences: found.Differences}
	// One pod must do if no other will ever be compared.
	isOnlyPod := e.isLastSplit() && !r.CanAddPod && found.WarmPods >= min(2, cmp.Or(r.CanaryReplicas, len(r.CanaryPods)))
	report := countersReport{Result: found}
	for _, f := range found.Findings {
		isProven := f.Strength == counters.Proven || f.Strength == counters.OnePod && isOnlyPod
		mayHold := f.IsHarm() && role != v1alpha1.RoleAdvisory
		switch id, isAccepted := e.identify(v1alpha1.FindingCounter, f.Name); {
		case isAccepted:
		case isProven && mayHold:
			report.holding = append(report.holding, f)
			if n := len(report.holding); n == 1 || n <= maxListedCounters && len(e.name+listRates(report.holding)) < maxMetricMessage {
				o.identities = append(o.identities, id) // A person accepts only the counters that the message shows.
			}
		case isProven && f.IsHarm():
			report.harmful = append(report.harmful, f)
		case isProven:
			report.others = append(report.others, f)
		case f.IsHarm() && f.Strength == counters.Minority:
			report.inOnePod = append(report.inOnePod, f)
		case f.IsHarm():
			if report.suspected = append(report.suspected, f); mayHold {
				o.wait, o.isSuspected = cmp.Or(o.wait, e.countersWait(suspicionPatience, "more samples of "+f.Name)), true
				o.needsSecondPod = o.needsSecondPod || f.Strength == counters.OnePod && r.CanAddPod
			}
		}
	}
	report.isOverdue = e.isLastSplit() && r.Now.After(e.stepStart().Add(r.WarmUp+suspicionPatience-counters.Interval))
	o = report.describe(o)
	if o.isDoubtful = len(report.holding) > 0; !o.isDoubtful && found.CanaryActivity == 0 {
		return e.idleCounters(o, found)
	}
	return o
}

// idleCounters returns o for a canary that has done nothing. Later releases can learn nothing from it.
func (e *evaluation) idleCounters(o outcome, found *counters.Result) outcome {
	o.value, o.step, o.counters = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive, nil
	if found.StableActivity >= minStableActivity && !e.routed() && !e.request.IsUnexposed {
		o.reason, o.message = ReasonNoWork, "the canary has counted no work, unlike the stable pods: check that work reaches it"
		return o
	}
	o.reason, o.message = ReasonFewRequests, "the canary has had no work to compare"
	o.passAt, o.soonest = metrics.Never(e.request.Now), metrics.Never(e.request.Now)
	return o
}

// addCounters merges the outcome of a Counters metric. Missing or idle counters halt a release only if no other metric
// has to pass, because many pods have none.
func (c *combination) addCounters(name string, isRequired bool, o outcome) {
	c.addBackground(o)
	c.addNotices(name, o)
	c.Counters = cmp.Or(c.Counters, o.counters)
	if !isRequired {
		return
	}
	c.countersMessage = cmp.Or(c.countersMessage, name+": "+o.message)
	if !c.needsPass && o.reason == ReasonNotSeenYet {
		o.reason = evidence.ReasonMeasuring
	}
	if o.isDoubtful || o.reason == evidence.ReasonMeasuring || errors.Is(o.err, feed.ErrNoRoom) || !c.needsPass && o.counters == nil && o.reason != ReasonNoControl {
		c.require(name, o)
		return
	}
	c.isSuspected = c.isSuspected || o.isSuspected
	c.Wait, c.needsSecondPod = longerWait(c.Wait, o.wait), c.needsSecondPod || o.needsSecondPod
}
