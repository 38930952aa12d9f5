package evaluate

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/internal/shortfall"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// baselineTime is the time before a step that shows how many requests to expect. A longer one would follow the time
	// of day less well, and a shorter one would follow every burst.
	baselineTime = 30 * time.Minute
	// A baseline shows nothing if it is shorter than minBaseline, and proves nothing if it is shorter than shortBaseline.
	minBaseline, shortBaseline = time.Minute, 10 * time.Minute
	// minDrift and minMixDrift are the least changes that are expected in the rate of all requests, and in the share
	// of an endpoint.
	minDrift, minMixDrift = 0.01, 0.05
)

// loss says whether the requests that the canary lacks are lost, or go to the stable version instead.
type loss struct {
	// evidence is that of [shortfall.Lost].
	evidence float64
	// hasBaseline is false if there were too few earlier requests to compare with.
	hasBaseline bool
	// isUnprovable is true if no wait can make up for a short baseline, and a partial loss is not the likelier cause.
	isUnprovable bool
}

// isDismissed reports whether the loss is no reason to wait or to hold.
func (l loss) isDismissed() bool { return l.isUnprovable || l.evidence < disproven }

// lossOf judges the requests that the canary lacks in t.
func (e *evaluation) lossOf(a answerCounts, class answerClass, t shortfall.Test) (loss, error) {
	users := a.withoutProbes()
	now := shortfall.Period{Canary: a.canaryScale * users.test(class, len(e.comparison.Refused) > 0).Canary, Stable: a.stableScale * class.of(users.stable), Exposure: a.exposure}
	if a.endpoint != "" {
		return e.endpointLoss(a.endpoint, class, t, now)
	}
	return e.totalLoss(a, class, t, now)
}

// endpointLoss compares the share of an endpoint with that before the release.
func (e *evaluation) endpointLoss(endpoint tally.SliceKey, class answerClass, t shortfall.Test, now shortfall.Period) (loss, error) {
	past, err := e.evidence.Past()
	if err != nil {
		return loss{}, err
	}
	var before shortfall.Period
	var periods []shortfall.Period
	for i, own := range past.SliceAnswers(endpoint) {
		periods = append(periods, shortfall.Period{Stable: class.of(own), Exposure: past.WarmAnswers[i].Served() - own.Served()})
		before = before.Plus(periods[i])
	}
	return loss{
		evidence: shortfall.Lost(t.Part(), now, before, t.Due(), max(minMixDrift, shortfall.Drift(periods))), hasBaseline: before.Exposure >= now.Exposure,
	}, nil
}

// totalLoss compares the rate of all requests with that before the step.
func (e *evaluation) totalLoss(a answerCounts, class answerClass, t shortfall.Test, now shortfall.Period) (loss, error) {
	past, err := e.evidence.WorkloadPast()
	if tally.TooLarge(err) {
		past = &tally.Past{} // The earlier steps must do.
	} else if err != nil {
		return loss{}, err
	}
	var periods []shortfall.Period
	for i, all := range past.Answers {
		if seconds := past.Span(i).Seconds(); all.Served() > 0 {
			all.Direct = max(0, all.Direct-a.stableScale*a.stableProbes/a.exposure*seconds)
			periods = append(periods, shortfall.Period{Stable: class.of(all), Exposure: seconds})
		}
	}
	before := e.beforeStep(class)
	for _, p := range slices.Backward(periods) {
		if before.Exposure+p.Exposure <= baselineTime.Seconds() {
			before = before.Plus(p)
		}
	}
	l := loss{
		evidence: shortfall.Lost(t.Part(), now, before, a.canaryScale*t.Due(), max(minDrift, shortfall.Drift(periods))), hasBaseline: before.Exposure >= now.Exposure,
	}
	isShort := before.Exposure < minBaseline.Seconds() || before.Exposure < shortBaseline.Seconds() && l.evidence < 0
	l.isUnprovable = isShort && class == anyAnswer && t.Part() >= vanished
	return l, nil
}

// beforeStep counts the users' requests in the part of baselineTime that is in the release.
func (e *evaluation) beforeStep(class answerClass) shortfall.Period {
	canary, stable, _, _ := e.versions() // The caller has them.
	// The stable version's first scrape in a release counts nothing. Whole intervals have equally many scrapes of each pod.
	to := e.stepStart().Sub(e.request.Start)
	from := to - max(0, min(baselineTime, to-2*stable.Interval)).Truncate(tally.StepFor(stable.Interval))
	users := func(version tally.Counted) tally.Answers {
		a := version.Answers(from, to)
		a.Direct = max(0, a.Direct-probesSince(version, e.request.Start.Add(from))+probesSince(version, e.stepStart()))
		return a
	}
	own, others := users(canary), users(stable)
	return shortfall.Period{
		Canary: class.of(own), Stable: e.ofAllStablePods(e.comparison.measure, class.of(others)), Exposure: (to - from).Seconds(),
		Due: (own.Served() + own.Refused) * class.of(others) / max(1, others.Served()+others.Refused),
	}
}
