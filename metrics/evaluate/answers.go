package evaluate

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/shortfall"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// answerCounts holds both versions' recent requests, in total or for one endpoint.
type answerCounts struct {
	// endpoint is empty for the total.
	endpoint       tally.SliceKey
	canary, stable tally.Answers
	// allStable holds the stable version's requests for all endpoints, if this is one of them.
	allStable tally.Answers
	// endpoints holds the counts of all endpoints that are tested, if this is one of them.
	endpoints []answerCounts
	// canaryProbes and stableProbes are the most direct answers that may have been for probes.
	canaryProbes, stableProbes float64
	// The canary is due ratio times the stable version's requests. See [shortfall.Test].
	ratio, ratioEvents float64
	// isRouted is true if a route gives the canary its share of each client's requests.
	isRouted bool
	// isStableUnfit is true if the stable version fails, so that its redirects may lead to an error page.
	isStableUnfit bool
	// mayHaveMoved counts the canary's requests that the endpoint may have lost to another name.
	mayHaveMoved float64
	// since is the start of the counts. canaryScale and stableScale extrapolate them to all pods and the same time.
	since                    time.Time
	canaryScale, stableScale float64
	// exposure is the seconds that they cover, or the requests for other endpoints.
	exposure float64
}

// countAnswers returns the counts of all requests. ok is false until both versions have a scrape in
// this step, and while it is open whether a canary pod has missed a scrape or is gone.
func (e *evaluation) countAnswers(canary, stable tally.Counted) (total answerCounts, ok bool) {
	m, r := e.comparison.measure, &e.request
	if lapse := canary.LastLapse(); !lapse.IsZero() && canary.Newest.Sub(lapse) <= tally.MaxAge(canary.Interval) {
		return total, false
	}
	// Requests are missing from the time in which a pod was no longer scraped.
	since := tally.Later(e.recentStart(canary, stable), canary.LastLapse().Add(canary.Interval))
	total = answerCounts{
		canary: e.answersSince(canary, since), stable: e.answersSince(stable, since), canaryProbes: probesSince(canary, since), stableProbes: probesSince(stable, since),
		isRouted: e.splits(r.Weight), since: since, canaryScale: 1, stableScale: e.ofAllStablePods(m, 1), exposure: stable.Span(since).Seconds(),
	}
	if r.IsAlone() {
		total.exposure = canary.Span(since).Seconds()
		return total, true
	}
	part := e.scrapedPart(m, canary, stable, since)
	if len(canary.Owners) == 0 && total.exposure > 0 { // Its pods are scraped, but a counter has no series before its first event.
		part = 1
	}
	if part == 0 {
		return total, false
	}
	total.canaryScale = 1 / part
	total.isStableUnfit, _ = e.isStableUnfit(false) // Only the past can be missing.
	if weight := cmp.Or(r.Weight, r.SessionWeight); e.splits(weight) {
		total.ratio = e.dueEvents(m, weight, part)
	} else if pods := len(stable.Owners) - stable.Gone; !e.routed() && pods > 0 {
		total.ratio = part * float64(e.canaryReplicas()) / float64(pods)
	}
	return total, true
}

func probesSince(version tally.Counted, since time.Time) float64 {
	_, events := version.Of(0).Since(since)
	return events - version.Users(since)
}

// countEndpoints returns the counts of each endpoint that the stable version serves. The canary's share of the other
// endpoints shows what it is due, even if it gets less than its weight.
func (e *evaluation) countEndpoints(total answerCounts, canary, stable tally.Counted) (all []answerCounts) {
	r := &e.request
	if r.IsAlone() || r.KeepsNames() { // Shards have different endpoints.
		return nil
	}
	from, to := total.since.Sub(r.Start), r.Now.Sub(r.Start)+judge.WindowStep
	var known, stableKnown float64
	for _, key := range slices.Sorted(maps.Keys(stable.Slices)) {
		a := answerCounts{endpoint: key, canary: canary.Slices[key].Answers(from, to), stable: stable.Slices[key].Answers(from, to)}
		if a.stable.Served() > 0 {
			all, known, stableKnown = append(all, a), known+a.canary.Served(), stableKnown+a.stable.Served()
		}
	}
	warm, stableWarm := canary.WarmAnswers(from, to), stable.WarmAnswers(from, to)
	for i := range all {
		a := &all[i]
		others, stableOthers := known-a.canary.Served(), stableKnown-a.stable.Served()
		if min(others-total.canaryProbes, stableOthers-total.stableProbes) >= judge.MinTotal {
			// Probes and clients that stay with the canary add to its other endpoints.
			a.ratio, a.ratioEvents = min(others/stableOthers, (others-total.canaryProbes)/(stableOthers-total.stableProbes), total.ratio), others
		}
		// A renamed endpoint has a slice that the stable version lacks. Callers of a removed one are refused.
		unknown, stableUnknown := warm.Served()-known+warm.Refused, a.ratio*(stableWarm.Served()-stableKnown+stableWarm.Refused)
		a.mayHaveMoved = unknown - stableUnknown + 2*math.Sqrt(max(0, stableUnknown)*(1+a.ratio))
		if !canary.Slices[a.endpoint].IsRouted {
			a.canary.Refused = 0
		}
		a.isRouted, a.endpoints, a.since, a.canaryScale, a.stableScale = total.isRouted, all, total.since, 1, total.stableScale
		a.isStableUnfit = total.isStableUnfit
		a.allStable, a.exposure = stableWarm, (stableWarm.Served()-a.stable.Served())*(a.stableScale+a.ratio)
	}
	return all
}

// answerClass selects requests that both versions must answer alike.
type answerClass int

const (
	// anyAnswer selects the requests that a version has counted at all.
	anyAnswer answerClass = iota
	// directAnswer selects those that it has neither redirected nor refused, and redirect those that it has redirected.
	directAnswer
	redirect
)

// answerClasses returns all classes. Those that say more come first.
func answerClasses() []answerClass { return []answerClass{directAnswer, redirect, anyAnswer} }

// of returns the stable version's requests in the class. Its errors are left out, because a version may fix them.
func (class answerClass) of(a tally.Answers) float64 {
	switch class {
	case directAnswer:
		return max(0, a.Direct-a.Failed)
	case redirect:
		return a.Redirected
	default:
		return a.Served()
	}
}

// test returns the test of a class. Errors count for the canary, because other checks judge them, and so do refusals
// if hasRefused is true.
func (a answerCounts) test(class answerClass, hasRefused bool) shortfall.Test {
	t := shortfall.Test{Stable: class.of(a.stable), Ratio: a.ratio, RatioEvents: a.ratioEvents}
	if class == redirect && a.isStableUnfit {
		t.Stable = 0
	}
	if all := a.stable.Served() + a.stable.Refused; class != anyAnswer && !a.isRouted && all > 0 {
		t.Ratio = min(t.Ratio, (a.canary.Served()+a.canary.Refused)/all) // It may have got less than its share.
	}
	switch refused := max(0, a.canary.Refused-t.Ratio*a.stable.Refused); {
	case class == anyAnswer:
		t.Canary = a.canary.Served() + refused
	case class == redirect:
		t.Canary = a.canary.Redirected + a.canary.Failed + refused
	case hasRefused:
		t.Canary = a.canary.Direct + refused
	default:
		t.Canary = a.canary.Direct
	}
	return t
}

// largerShortfalls returns the part of all requests of a class that the canary lacks in endpoints that lack more than a.
func (a answerCounts) largerShortfalls(class answerClass) (part float64) {
	lacks := func(a answerCounts) float64 { return (1 - a.test(class, true).Part()) * class.of(a.stable) }
	for _, other := range a.endpoints {
		if other.endpoint != a.endpoint && lacks(other) >= lacks(a) {
			part += lacks(other) / max(1, class.of(a.allStable))
		}
	}
	return part
}

// withoutProbes returns a less the requests that may be probes.
func (a answerCounts) withoutProbes() answerCounts {
	a.canary.Direct, a.stable.Direct = max(0, a.canary.Direct-a.canaryProbes), max(0, a.stable.Direct-a.stableProbes)
	return a
}

// statusVerbs names the findings that are about a class of status.
var statusVerbs = map[v1alpha1.FindingType]string{
	v1alpha1.FindingRedirected: "redirected", v1alpha1.FindingNotRedirected: "not redirected", v1alpha1.FindingRefused: "refused",
}

// withStatus counts the requests of n, of which those are bad that such a finding is about.
func withStatus(kind v1alpha1.FindingType, n tally.Answers) judge.Counts {
	bad := map[v1alpha1.FindingType]float64{v1alpha1.FindingRedirected: n.Redirected, v1alpha1.FindingNotRedirected: n.Direct, v1alpha1.FindingRefused: n.Refused}
	return judge.Counts{Bad: bad[kind], Total: n.Served() + n.Refused}
}

// gained returns the other class of status of which the canary has the most beyond its due.
func (a answerCounts) gained(class answerClass, ratio float64) v1alpha1.FindingType {
	switch {
	case class == redirect:
		return v1alpha1.FindingNotRedirected
	case a.canary.Refused-ratio*a.stable.Refused > a.canary.Redirected-ratio*a.stable.Redirected:
		return v1alpha1.FindingRefused
	}
	return v1alpha1.FindingRedirected
}
