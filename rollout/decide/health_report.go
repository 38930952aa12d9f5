package decide

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

const noPodText = "No pod is available"

// withCause adds why pods are unavailable to a finding.
func (h *serviceHealth) withCause(finding string) string {
	return finding + words.Because(words.Clip(h.last.Cause, maxFailure))
}

// degradedCondition returns the condition Degraded, or the zero value if the status has none.
func (d *description) degradedCondition() metav1.Condition {
	c := metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonPodsUnavailable}
	switch h := &d.health; {
	case h.failing != "":
		c.Reason, c.Message = v1alpha1.ReasonPodsFailing, h.failing
	case h.isDown:
		c.Message = h.withCause(noPodText)
	case h.isShort && !h.backSince.IsZero():
		c.Message = "Pods were unavailable, and have yet to stay up for " + words.Span(recoveredAfter)
	case h.isShort && !d.in.Fresh && !d.wasDown():
		c.Message = conditionOf(d.old, v1alpha1.ConditionDegraded).Message
	case h.isShort:
		c.Message = h.withCause("Most pods are unavailable")
	case d.isStableFailing():
		c.Reason, c.Message = v1alpha1.ReasonStableFailing, d.stableFailureText()
	case d.hasUnendedFailure():
		c.Reason, c.Message = d.failingCondition()
	case d.configLoss() != "" && d.st.Release.Watch.Degraded == "":
		c.Reason, c.Message = v1alpha1.ReasonConfigLost, d.configLoss()
	case d.st.Release.Watch.StartTime != nil:
		return d.watchCondition()
	default:
		return metav1.Condition{}
	}
	return c
}

func isAboutPods(degraded *metav1.Condition) bool {
	return degraded.Reason == v1alpha1.ReasonPodsUnavailable || degraded.Reason == v1alpha1.ReasonPodsFailing
}

// reportHealth updates the status if the health of the pods has changed, and adds the events.
func (d display) reportHealth() {
	h, was := &d.health, conditionOf(d.old, v1alpha1.ConditionDegraded)
	if !h.isDown && !h.isShort && h.failing == "" && !isAboutPods(&was) {
		return
	}
	now, r := d.degradedCondition(), d.assess()
	isDown := r.Reason == v1alpha1.ReasonServiceDown
	if now.Reason == was.Reason && isDown == d.wasDown() &&
		(!d.in.Fresh && h.backSince.IsZero() || now.Message == was.Message) && (!h.isDown || !conditions.HasTransition(d.old.Conditions, d.conditions(&r))) {
		return
	}
	if d.out.edit(); h.failing != "" && was.Reason != now.Reason {
		d.out.event(EventWarning, v1alpha1.ConditionDegraded, "Observe", h.failing+d.goBackText())
	}
	switch {
	case h.isDown && isAboutPods(&was) && was.LastTransitionTime.Time.Equal(h.outageIn): // It has not recovered in between.
	case h.isDown && !d.wasDown():
		d.out.event(EventWarning, v1alpha1.ReasonServiceDown, "Observe", r.Message)
	case isDown || d.in.Target.Replicas == 0:
	case h.isShort && h.failing == "" && !isShortageRecorded(d.old):
		d.out.event(EventWarning, v1alpha1.ConditionDegraded, "Observe", now.Message+". "+d.podRemedy())
	case isAboutPods(&now):
	case was.Reason == v1alpha1.ReasonPodsUnavailable:
		d.out.event(EventNormal, "Recovered", "Observe", "Pods are available again")
	case d.stage == v1alpha1.StageIdle && !watchedPromotion(d.in.Rollout, d.in.Now).IsZero():
		d.out.event(EventNormal, "Recovered", "Observe", "The pods of "+d.name(d.st.Stable.Revision)+" stay up again")
	}
}

// describeOutage turns any state into ServiceDown.
func (d *description) describeOutage(r *report) {
	h := &d.health
	if r.Reason == v1alpha1.ReasonStable {
		r.Message, r.summary, r.details = h.withCause(noPodText), "", nil
	} else {
		r.Message = h.withCause(noPodText) + ". " + r.Message
	}
	if len(d.in.Problems) > 0 {
		r.ReleasedReason = cmp.Or(r.ReleasedReason, r.Reason)
	}
	if cause := h.last.Cause; cause != "" && cause != d.waiting.Cause {
		r.lead(h.withCause("Cause"))
	}
	r.lead(noPodText)
	if r.Reason = v1alpha1.ReasonServiceDown; d.waiting.Reason == WaitNothing && r.remedy == "" {
		r.advise(d.podRemedy())
	}
}

// podRemedy returns the next step for pods that are unavailable.
func (d *description) podRemedy() string {
	if pod := d.health.last.Pod; pod != "" {
		return "Check 'kubectl describe pod " + words.Reference(d.in.Rollout.Namespace, pod) + "', then repair the pods or push a fix"
	}
	return "Check the events of the workload for why it has no pods"
}

// readyInOutage returns the status of Ready while no pod is available. False would fail the sync that brings a fix.
func (d *description) readyInOutage() metav1.ConditionStatus {
	revision, isFixing := d.in.Target.Revision, d.st.Stable.Revision == ""
	switch {
	case isFixing, d.isSuspended(), d.pausedByOthers, d.st.Next.Revision != "":
	case revision == d.st.Canary.Revision:
		isFixing = d.stage.GoesUp() && (d.followsOutage() || d.isLastPodSlow())
	default:
		isFixing = (revision != d.st.Stable.Revision || d.stage.UnderWay()) && !d.hasFailed()
	}
	if isFixing {
		return metav1.ConditionUnknown
	}
	return metav1.ConditionFalse
}

// isLastPodSlow reports whether the canary has taken the last pod, and may just need more time.
func (d *description) isLastPodSlow() bool {
	return d.takesPlaces() && !d.health.last.IsFault && d.waitsFor(WaitPods, WaitStuck)
}
