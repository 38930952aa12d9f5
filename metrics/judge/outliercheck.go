package judge

import "math"

const (
	// podFaultProbability is the probability that a pod has a problem unrelated to its version. It limits how
	// much a single pod can prove about the version.
	podFaultProbability = 1.0 / 30
	// minConfirmingOdds is the minimum likelihood ratio with which the other pods confirm a failure, for
	// any Alpha.
	minConfirmingOdds = 3
	// clearingEvidence is the log-likelihood ratio (odds of 5) at which the other pods count as healthy. They
	// can still confirm the failure later.
	clearingEvidence = 1.6
)

// checkState is the state of an outlierCheck.
type checkState int

const (
	// notFailed means that the canary as a whole has not failed.
	notFailed checkState = iota
	// pending means that the canary has failed, but its other pods have not confirmed or refuted that.
	pending
	// cleared means that the other pods are healthy so far.
	cleared
	// confirmed means that the version caused the failure. This state is final.
	confirmed
)

// outlierCheck decides whether a canary failed because of its version or because of a few outlier pods. It
// excludes the worst pods and tests whether the remaining pods confirm the failure.
type outlierCheck struct {
	podRanking
	state checkState
	// rest tests the pods that are not suspects. required is the log evidence that confirms a failure.
	rest            *sequentialTest
	required        float64
	faultHypothesis faultHypothesis
	// singlePod is true if the canary had only one pod at some point while the check was pending.
	singlePod bool
	buffer    []Counts
}

// faultHypothesis is the hypothesis that the other pods are as bad as the worst pod was when the canary failed.
type faultHypothesis struct {
	threshold int
	// pod and stable are the shares of bad events of the worst pod and the stable version.
	pod, stable float64
	// counterEvidence is the log evidence that the other pods resemble the stable version instead.
	counterEvidence float64
}

// update updates the evidence with the counts of the other pods.
func (c *faultHypothesis) update(others Counts, control Control) {
	gain := others.Total*(c.pod-c.stable) - others.Bad*math.Log(c.pod/c.stable)
	c.counterEvidence = max(-clearingEvidence, c.counterEvidence+gain/control.usual(c.threshold).Dispersion)
}

func newOutlierCheck(c Comparison) *outlierCheck {
	return &outlierCheck{
		podRanking: podRanking{kind: c.Kind}, buffer: make([]Counts, c.Questions),
		rest: newSequentialTest(c.Control, c.Questions, 0, c.required(c.Alpha)), required: math.Log(max(minConfirmingOdds, podFaultProbability/c.Alpha)),
	}
}

// add processes a window that has just been added to whole, the test of all canary pods.
func (o *outlierCheck) add(p Pair, whole *sequentialTest) {
	if o.state == confirmed {
		return
	}
	o.podRanking.add(p, whole.control)
	if o.state == cleared && len(o.serving) < 2 {
		o.suspects = nil // The only remaining pod has to represent the version.
	}
	rest := p.without(o.suspects, o.buffer)
	o.rest.setPods(rest.Pods)
	o.rest.add(rest.Canary, p.Stable)
	switch {
	case o.state == notFailed && whole.hasFailed():
		o.start(whole)
	case o.state == pending && !whole.outage:
		o.faultHypothesis.update(rest.Canary[o.faultHypothesis.threshold], whole.control)
	}
	switch {
	case o.state != notFailed && o.rest.log() >= o.required:
		o.state = confirmed
	case o.state == pending && o.faultHypothesis.counterEvidence >= clearingEvidence:
		o.state = cleared
	case o.state == pending && len(o.serving) == 1:
		o.singlePod = true
	}
}

// start starts the check if the worst pod may be an outlier. Otherwise it confirms the failure.
func (o *outlierCheck) start(whole *sequentialTest) {
	o.state = confirmed
	if len(o.suspects) == 0 || o.suspects[0] != o.serving[0] {
		return
	}
	q, worst := whole.worst(), o.stats[o.suspects[0]]
	own := worst.recent[q]
	if own.Bad <= worst.expected[q] {
		return
	}
	o.state = pending
	// Keep the stable share above zero, so that a single bad event on another pod is not decisive.
	o.faultHypothesis = faultHypothesis{threshold: q, pod: own.Bad / own.Total, stable: max(worst.expected[q], own.Bad/maxPodRatio) / own.Total}
	o.faultHypothesis.update(o.others(q), whole.control)
}
