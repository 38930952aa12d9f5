package evaluate

import (
	"cmp"
	"sort"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// A version that nobody has used has shown nothing. This file counts the users' requests or jobs that the canary
// has served, and finds out whether any more can be expected.

const (
	// quietTime is how long a step must have lacked users before their arrival counts as a return.
	quietTime = 4 * time.Minute
	// requestsSettle and jobsSettle are how long the analysis needs to react to users who return. Until then, they
	// do not count as served.
	requestsSettle, jobsSettle = time.Minute, 4 * time.Minute
	// returnSoak is the least time for which a step watches users who have returned, and returnPatience the most.
	returnSoak, returnPatience = 5 * time.Minute, 10 * time.Minute
	// passedBy is how many times its own work must have been due to a canary that the users do not reach.
	passedBy = 20
)

// counted is what a Ratio, Latency or Count has read.
type counted struct {
	// hasCanary and hasStable are true if there are recent samples of that version.
	hasCanary, hasStable bool
	// requests is the evaluation that has counted requests. It is nil for a Count.
	requests *evaluation
}

// countedSoFar returns what e has read of both versions.
func (e *evaluation) countedSoFar() counted {
	canary, stable, _, _ := e.versions() // checkTotal reports the error.

	isRecent := func(version tally.Counted) bool {
		return len(version.Owners) > 0 && e.request.Now.Sub(version.Newest) <= tally.MaxAge(version.Interval)
	}

	c := counted{hasCanary: isRecent(canary), hasStable: isRecent(stable)}
	if !e.comparison.PerTime {
		c.requests = e
	}

	return c
}

// missingUsers returns how many more users the canary has to serve. That is zero if no required metric counts users,
// or if none can be expected.
func (a *analysis) missingUsers() int {
	// A person may have accepted that the canary counts nothing, as after it has renamed its counter.
	if !countsUsers(&a.request) || a.request.Accepted.CoversIdle() {
		return 0
	}

	list := a.userCounters()

	served := 0.0
	for _, c := range list {
		served = max(served, c.served())
	}
	if served >= evidence.MinUsers {
		return 0
	}

	for _, c := range list {
		if c.expectsUsers() {
			return evidence.MinUsers - int(served)
		}
	}

	return 0
}

// countsUsers reports whether a request is about a step after which the canary has all traffic.
func countsUsers(r *metrics.Request) bool {
	if !r.CountsUsers || r.IsRevert || r.StepStart.IsZero() || isAfterRelease(r) {
		return false
	}

	return cmp.Or(r.NextWeight, v1alpha1.FullWeight) == v1alpha1.FullWeight
}

// userCounter counts users by one metric. While a read is missing, it takes the safe side: nobody has been served,
// and users are expected.
type userCounter interface {
	// served returns the number of users that the canary has served without an error.
	served() float64
	// expectsUsers reports whether the service has users who can reach the canary.
	expectsUsers() bool
}

// userCounters returns the required metrics that count users best. A Latency cannot tell failed requests, and Counters
// have to guess what a job is.
func (a *analysis) userCounters() []userCounter {
	var ratios, latencies, jobs []userCounter
	for _, m := range a.metrics {
		e := m.outcome.counted.requests

		switch {
		case m.Role == v1alpha1.RoleAdvisory:
		case m.Type == v1alpha1.MetricCounters:
			jobs = append(jobs, jobCounter{&m.evaluation, m.Counters, m.outcome.isSuspected})
		case e == nil:
		case m.Ratio != nil:
			ratios = append(ratios, requestCounter{e})
		default:
			latencies = append(latencies, requestCounter{e})
		}
	}

	switch {
	case len(ratios) > 0:
		return ratios
	case len(latencies) > 0:
		return latencies
	default:
		return jobs
	}
}

// settled returns the time up to which users count as served. That is now, unless the step has been waiting for them.
func (e *evaluation) settled(settle time.Duration) time.Time {
	waited := e.request.Now.Sub(e.stepStart()) - quietTime

	return e.request.Now.Add(-min(max(waited, 0), settle))
}

// sharedSince returns since when the canary's pods have been able to take work from the stable ones.
func (e *evaluation) sharedSince() time.Time {
	if e.request.AllTraffic {
		return e.stepStart() // The step before may have given them none.
	}

	return e.request.Start
}

// isPassedBy reports whether the pods divide the work so that the canary gets none, as beside an elected leader. The
// arguments are the work of both versions since sharedSince.
func (e *evaluation) isPassedBy(canary, stable float64) bool {
	if e.routed() {
		return false
	}

	odds := min(1, float64(e.canaryReplicas())/max(1, e.stableReplicas()))

	return stable*odds >= passedBy*max(1, canary)
}

// requestCounter counts the requests of a Ratio or a Latency.
type requestCounter struct{ *evaluation }

func (c requestCounter) served() float64 {
	canary, _ := c.evidence.Canary() // The outcome has the error.
	until := c.settled(requestsSettle)

	users := canary.Users(c.request.Start) - canary.Users(until)
	if c.comparison.IsHistogram() {
		return users
	}

	failed, _ := canary.Of(0).Until(until).Since(c.request.Start)

	return max(0, users-failed)
}

func (c requestCounter) expectsUsers() bool {
	canary, stable, _, _ := c.versions() // The outcome has the error.
	if c.isPassedBy(canary.Users(c.sharedSince()), stable.Users(c.sharedSince())) {
		return false
	}

	since := c.request.Now.Add(-feed.UsageTime)
	usage, err := c.evidence.RequestUsage(canary.Users(since) + stable.Users(since))

	return err != nil || usage != feed.Unused
}

// awaitReturn gives a step time to judge users who have just returned, as in the morning. All other waits of the step
// have run out by then, and it would end unproven at its first few requests.
func (e *evaluation) awaitReturn(o outcome, canary tally.Counted) evidence.Wait {
	start, windows := e.stepStart(), canary.Of(0).Windows
	if e.comparison.PerTime || !countsUsers(&e.request.Request) {
		return evidence.Wait{}
	}

	all := canary.Users(start)
	if all < judge.MinTotal {
		return evidence.Wait{}
	}

	reached := func(users float64) time.Time {
		i := sort.Search(len(windows)-1, func(i int) bool { return all-canary.Users(windows[i].End) >= users })
		return windows[i].End
	}
	first, second := reached(evidence.MinUsers), reached(judge.MinTotal)
	if first.Sub(start) < quietTime || second.Sub(first) > requestsSettle {
		return evidence.Wait{}
	}

	until := second.Add(returnPatience)
	if o.step == v1alpha1.VerdictPass {
		until = second.Add(returnSoak)
	}
	if !until.After(e.request.Now) {
		return evidence.Wait{}
	}

	return evidence.Wait{Until: until, For: "more of the requests, which have just returned"}
}

// jobCounter counts the work that a Counters metric sees.
type jobCounter struct {
	*evaluation
	metric *v1alpha1.CountersMetric
	// isSuspected is true while a counter looks harmful, without proof.
	isSuspected bool
}

// settledJobs returns the time up to which jobs count as served.
func (c jobCounter) settledJobs() time.Time {
	if c.isSuspected {
		return c.settled(suspicionPatience) // The step's own wait for a proof may have run out overnight.
	}

	return c.settled(jobsSettle)
}

func (c jobCounter) served() float64 {
	config, _ := parse.Counters(&c.request.Request, c.metric) // The outcome has the error.
	jobs, _ := c.evidence.Jobs(config, tally.Canary, c.request.Start, c.settledJobs())

	return jobs
}

func (c jobCounter) expectsUsers() bool {
	config, _ := parse.Counters(&c.request.Request, c.metric) // The outcome has the error.

	stable, err := c.evidence.Jobs(config, tally.Stable, c.sharedSince(), c.settledJobs())
	if err == nil && c.isPassedBy(c.served(), stable) {
		return false
	}

	usage, err := c.evidence.JobUsage(config, stable)

	return err != nil || usage != feed.Unused
}
