package evaluate

import (
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// ownPastDelay is how long a step must be undecided before the updated pods are compared with their own past.
	ownPastDelay = 3 * time.Minute
	// ownPastSlack is the factor by which they may exceed the tolerance there.
	ownPastSlack = 1.2
)

// allowForShards returns o, unless updated pods do not pass beside the others, but do as they did before the
// release. A pod that keeps its name also keeps its shard, which may always have been worse.
func (e *evaluation) allowForShards(o outcome, canary, stable tally.Counted) (outcome, error) {
	isUndecided := o.step == v1alpha1.VerdictNoFailure && e.request.Now.Sub(e.stepStart()) >= ownPastDelay
	if !e.request.KeepsNames() || e.request.IsReplaced() || o.excess > 0 || !isUndecided && !o.needsSecondPod {
		return o, nil
	}
	g, own, err := e.againstPastOf(ownPastKey, e.request.CanaryPods, canary, stable)
	if err != nil {
		return outcome{}, err
	}
	_, peers, err := e.againstPastOf(peersKey, e.request.StablePods, canary, stable)
	if err != nil || !own.isAsBefore(&peers, g.stable, e.stepStart()) {
		return o, err
	}
	past, err := e.comparisonOutcome(g.comparison, own, g.canary, tally.Counted{})
	switch {
	case err != nil, past.blocks():
	case past.step == v1alpha1.VerdictPass:
		past.unfair = o.unfair // Slices are still compared with the stable pods.
		o = past
		o.figures.basis = &basis{evaluation: e, experiment: &own, compared: g.comparison}
		o.message += ". The updated pods are compared with their own past"
	case o.value == v1alpha1.VerdictFail:
		o = o.undecided("the updated pod is worse than the others, as it was before the release: a pass needs more data")
		o.needsSecondPod = false
	}
	return o, err
}

// againstPastOf compares the canary with the past of the named pods.
func (e *evaluation) againstPastOf(k key, pods []string, canary, stable tally.Counted) (comparisonData, experiment, error) {
	alone := e.withPastOf(k, pods)
	bg, err := alone.background(canary)
	if err != nil {
		return comparisonData{}, experiment{}, err
	}
	g := alone.comparisonData(bg, canary, stable)
	input := g
	input.stable = tally.Counted{}
	return g, alone.runExperiment(input), nil
}

// withPastOf returns the evaluation in which the named pods were the stable version until the update.
func (e *evaluation) withPastOf(k key, pods []string) *evaluation {
	request := e.request
	request.StablePods, request.StableUntil, request.IsPartialPast = pods, request.UpdatedAfter, true
	return e.variant(k, request, e.comparison)
}

// isAsBefore reports whether the canary is close to its past at every threshold. A pass alone allows for so much
// drift that it would overrule the stable pods on a version that is clearly slower.
// If those have improved on their own past, which peers holds, the canary must have improved as much.
func (i *experiment) isAsBefore(peers *experiment, stable tally.Counted, since time.Time) bool {
	seen, _ := i.Seen()
	for q, now := range seen {
		past, trend := i.Before(q), 1.0
		bad, total := stable.Of(q).Since(since)
		if before := peers.Before(q); before.Bad > 0 && total > 0 {
			trend = min(1, (bad+2*math.Sqrt(bad)+1)/total*before.Total/before.Bad) // With two standard errors.
		}
		tolerated := i.baseline.Tolerated
		tolerated.Absolute = i.baseline.Margin(q).Absolute // It allows for a slowdown that is too small to count.
		if past.Total == 0 || now.Bad > now.Total*ownPastSlack*tolerated.Of(trend*past.Bad/past.Total) {
			return false
		}
	}
	return true
}
