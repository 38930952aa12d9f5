package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// If only the stable pods are scraped, nothing could roll the canary back. It then stops serving, like one that looks
// harmful, but needs no person: the step starts over when its samples arrive.

// A canary that can have samples only while it serves gets further tries. The pause between them grows with the age
// of the release, from shortestScrapePause to longestScrapePause.
const shortestScrapePause, longestScrapePause = 10 * time.Minute, time.Hour

// isUnscraped reports whether the canary must not serve because it is not scraped. The pods of a StatefulSet go on,
// because they would have to restart with the stable version.
func (o *observation) isUnscraped() bool {
	return o.st.Release.UnscrapedSince != nil && o.stage == v1alpha1.StageProgressing && !o.stateful
}

// followScrapes begins and ends the wait for the canary to be scraped.
func (d *draft) followScrapes() {
	if d.stage != v1alpha1.StageProgressing {
		return
	}

	if d.st.Release.UnscrapedSince == nil {
		d.noticeUnscraped()
		return
	}

	if d.mayServeUnseen() || d.awaitSamples() {
		d.edit().Release.UnscrapedSince = nil
	}
}

// noticeUnscraped records that only the stable pods are scraped, if the step's verdict says so.
func (d *draft) noticeUnscraped() {
	v := d.stepVerdict()
	if v == nil || v.Samples != evidence.SamplesOnlyOfStable || d.mayServeUnseen() || d.harm() != nil {
		return
	}

	d.edit().Release.UnscrapedSince = gate.Second(d.in.Now)
	d.event(EventWarning, "NotScraped", "Hold", fmt.Sprintf("Release %d waits at %s, because Weir cannot see the new version: %s",
		d.st.Release.Number, d.stepText(), v.Message))
}

// mayServeUnseen reports whether the release does not depend on the canary's samples.
func (o *observation) mayServeUnseen() bool {
	analysis := o.in.Rollout.Spec.Analysis
	if analysis == nil || analysis.Reports() {
		return !o.hasClassProblem() // The analysis may be the class's.
	}

	isOutage := o.fallback() == fallbackCanary || o.isStableDown() && !o.awaitsStart()

	return isOutage || o.plan.isRevert || o.followsRevert()
}

// awaitSamples reports whether an unscraped canary has samples by now, or is due for another try.
func (d *draft) awaitSamples() bool {
	v := d.verdict
	switch {
	case v == nil, v.Samples == evidence.SamplesMissing:
		return false // An outage of the source changes no weight.
	case v.Samples == evidence.SamplesPresent:
		return true
	case !d.scrapeDeadline().IsZero():
		return false // Another try would restart the timeout.
	case v.Samples == evidence.SamplesUnknown, d.servesThroughPods():
		return d.awaitTime(d.nextScrapeTry())
	default:
		return false
	}
}

// nextScrapeTry returns when a canary that cannot be scraped while it waits serves again.
func (o *observation) nextScrapeTry() time.Time {
	r := &o.st.Release
	age := r.UnscrapedSince.Sub(r.StartTime.Time)

	return r.UnscrapedSince.Add(min(max(age, shortestScrapePause), longestScrapePause))
}

// scrapeDeadline returns when onMissingData rolls an unscraped canary back, or zero for never.
func (o *observation) scrapeDeadline() time.Time {
	if !o.isUnscraped() {
		return time.Time{}
	}

	terms := o.plan.terms(o.st, o.in.Rollout.Spec.Analysis, o.in.Target.Replicas)
	if terms.OnMissingData != v1alpha1.HoldActionRollback {
		return time.Time{}
	}

	return o.st.Release.UnscrapedSince.Add(terms.Timeout)
}

// isScrapeOverdue reports whether scrapeDeadline has passed, and the canary still has no samples.
func (d *draft) isScrapeOverdue() bool {
	deadline := d.scrapeDeadline()
	if deadline.IsZero() || d.verdict == nil || d.verdict.Samples == evidence.SamplesPresent || d.mayServeUnseen() {
		return false
	}

	return d.awaitTime(deadline)
}

// scrapeGate returns what an unscraped canary waits for, or nil.
func (o *observation) scrapeGate() *gate.Gate {
	if !o.isUnscraped() {
		return nil
	}

	outcome := "It gets no traffic until the source scrapes it"
	if o.servesThroughPods() {
		outcome = "Weir removes its pods, because they would get work at any weight"
	}
	if o.scrapeDeadline().IsZero() && o.servesThroughPods() {
		outcome += ", and tries again at " + words.Clock(o.nextScrapeTry())
	}

	return gate.UnscrapedGate(outcome, "Make the source scrape the new version, or push a fix")
}
