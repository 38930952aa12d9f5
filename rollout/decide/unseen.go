package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// If the source works but shows nothing of the canary, as when only the stable pods are scraped, nothing could roll
// the canary back. It then stops serving, like one that looks harmful, but needs no decision: the step starts over
// when its samples arrive.

// A canary that can have samples only while it serves, or that loses them again, gets further tries. The pause before
// each is shortestUnseenPause longer than the last, up to longestUnseenPause.
const shortestUnseenPause, longestUnseenPause = 10 * time.Minute, time.Hour

// isUnseen reports whether the canary must not serve because Weir cannot see it. The pods of a StatefulSet go on,
// because they would have to restart with the stable version.
func (o *observation) isUnseen() bool {
	return o.st.Release.UnseenSince != nil && o.stage == v1alpha1.StageProgressing && !o.stateful
}

// followSamples begins and ends the wait for the samples of an unseen canary.
func (d *draft) followSamples() {
	if d.stage != v1alpha1.StageProgressing {
		return
	}

	if d.st.Release.UnseenSince == nil {
		d.noticeUnseen()
		return
	}

	if d.mayServeUnseen() || d.awaitSamples() {
		d.edit().Release.UnseenSince = nil
	}
}

// noticeUnseen records that the canary is unseen, if the verdict says so.
func (d *draft) noticeUnseen() {
	v := d.stepVerdict()
	if d.servesBeforeStep() {
		v = d.verdict
	}

	if v == nil || v.Samples != evidence.SamplesUnseen || d.mayServeUnseen() || d.harm() != nil {
		return
	}

	r := &d.edit().Release
	r.UnseenSince = gate.Second(d.in.Now)
	r.UnseenCount++

	d.event(EventWarning, "CanaryUnseen", "Hold", fmt.Sprintf("Release %d waits at %s, because Weir cannot see the new version: %s",
		d.st.Release.Number, d.stepText(), v.Message))
}

// servesBeforeStep reports whether the canary serves while its step cannot begin, which may last. The verdict gives no
// grace period then, so a canary whose first pods are merely starting does not count.
func (o *observation) servesBeforeStep() bool {
	if o.st.Release.VerifiedAt != nil || o.st.Record.Lowered || o.available == 0 {
		return false
	}

	isGrowing := o.st.Release.StepIndex > 0 && o.available < o.requiredSize()

	return isGrowing || o.obstacle() != "" || o.isStopped()
}

// mayServeUnseen reports whether the release does not depend on the canary's samples.
func (o *observation) mayServeUnseen() bool {
	analysis := o.in.Rollout.Spec.Analysis
	if analysis == nil || analysis.Reports() {
		return !o.hasClassProblem() // The analysis may be the class's.
	}

	isOutage := o.fallback() == fallbackCanary || o.isStableDown() && !o.awaitsStart()

	return isOutage || o.st.Release.IsRevert()
}

// awaitSamples reports whether an unseen canary has samples by now, or is due for another try.
func (d *draft) awaitSamples() bool {
	v := d.verdict
	switch {
	case v == nil, v.Samples == evidence.SamplesMissing:
		return false // An outage of the source changes no weight.
	case v.Samples == evidence.SamplesPresent:
		// A canary whose metrics fail under load has them back as soon as it is idle.
		return d.st.Release.UnseenCount <= 1 || d.awaitTime(d.nextTry())
	case !d.unseenDeadline().IsZero():
		return false // Another try would restart the timeout.
	case v.Samples == evidence.SamplesUnknown, d.servesThroughPods():
		return d.awaitTime(d.nextTry())
	default:
		return false
	}
}

// nextTry returns when the pause of an unseen canary ends.
func (o *observation) nextTry() time.Time {
	r := &o.st.Release

	return r.UnseenSince.Add(min(time.Duration(r.UnseenCount)*shortestUnseenPause, longestUnseenPause))
}

// unseenDeadline returns when onMissingData rolls an unseen canary back, or zero for never.
func (o *observation) unseenDeadline() time.Time {
	if !o.isUnseen() {
		return time.Time{}
	}

	terms := o.terms()
	if terms.OnMissingData != v1alpha1.HoldActionRollback {
		return time.Time{}
	}

	return o.st.Release.UnseenSince.Add(terms.Timeout)
}

// isUnseenTooLong reports whether unseenDeadline has passed, and the canary still has no samples.
func (d *draft) isUnseenTooLong() bool {
	deadline := d.unseenDeadline()
	if deadline.IsZero() || d.verdict == nil || d.verdict.Samples == evidence.SamplesPresent || d.mayServeUnseen() {
		return false
	}

	return d.awaitTime(deadline)
}

// unseenGate returns what an unseen canary waits for, or nil.
func (o *observation) unseenGate() *gate.Gate {
	if !o.isUnseen() {
		return nil
	}

	outcome := "it gets no traffic while nothing could roll it back"
	if o.servesThroughPods() {
		outcome = "it loses its pods, because they would get work at any weight"
	}
	if o.servesThroughPods() && o.unseenDeadline().IsZero() {
		outcome += ", until Weir tries again at " + words.Clock(o.nextTry())
	}

	return gate.UnseenGate(outcome, "Fix its scrapes or the AnalysisTemplate, or push another version")
}
