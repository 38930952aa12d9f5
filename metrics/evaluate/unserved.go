package evaluate

import (
	"context"
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// maxSuspicion is how long a step waits while the canary seems to leave requests unserved, without proof.
const maxSuspicion = 10 * time.Minute

// unlessUnserved returns o, unless the canary refuses requests or leaves them unanswered. These tests can fail
// or delay a release, but need no pass.
func (e *evaluation) unlessUnserved(ctx context.Context, source metrics.Source, c comparison, o outcome, canary, stable tally.Counted) (outcome, error) {
	if c.Kind() != judge.Errors || o.isFinal() {
		return o, nil
	}
	o, err := e.unlessRefusing(ctx, source, c.measure, o, canary, stable)
	switch {
	case err != nil, o.isFinal():
	case len(c.active) > 0:
		o, err = e.unlessHanging(ctx, source, c, o, canary)
	case len(c.started) > 0:
		o, err = e.unlessUnanswered(ctx, source, c, o)
	}
	if o.value == v1alpha1.VerdictFail {
		return o, nil
	}
	return o, err
}

// exceeds reports whether the share of bad events is significantly above the tolerated one. Good versions are
// far below it, so this adds next to nothing to the false rollback rate.
func (e *evaluation) exceeds(n judge.Counts, tolerated float64) bool {
	const alphaShare = 0.2
	return n.Bad >= judge.MinBad && judge.LowerBound(n.Bad, n.Total, alphaShare*e.alpha) > tolerated
}

// upperShare returns the share of bad events, plus about two standard errors.
func upperShare(n judge.Counts) float64 {
	if n.Total <= 0 {
		return 0
	}
	bad := min(max(0, n.Bad), n.Total)
	return min(1, (bad+2*math.Sqrt(bad*(1-bad/n.Total))+1)/n.Total)
}

// unserved returns the outcome of a canary that does not serve its requests. If it has all traffic, the cause
// may also be an outage.
func (e *evaluation) unserved(o outcome, f figures, message, canary, stable string) outcome {
	o = outcome{
		value: v1alpha1.VerdictFail, step: v1alpha1.VerdictFail, reason: ReasonWorseThanStable,
		figures: f, message: message, canary: canary, stable: stable, newest: o.newest, next: o.next, work: o.work,
	}
	if e.isAlone() {
		o.reason, o.excess, o.stable = ReasonWorseThanBefore, 1, o.stable+before
	}
	return o
}

// mayBeUnserved keeps a step from ending while the canary seems not to serve its requests.
func (e *evaluation) mayBeUnserved(o outcome, f figures, message string) outcome {
	switch {
	case o.blocks():
		return o
	case e.request.Now.Sub(e.stepStart()) > maxSuspicion:
		return o.noticing("Unserved", message)
	}
	o = o.undecided(message + ": a verdict needs more data")
	o.figures = f
	if e.isAlone() && !e.isReplaced() {
		o.excess, o.mayBeChance = 1, true // Such a step ends without a pass.
	}
	return o
}
