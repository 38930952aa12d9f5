package decide

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// defaultWatch is the default of spec.watchAfterPromotion.
	defaultWatch = 30 * time.Minute
	// leakWatch replaces it for an analysis that looks for leaks.
	leakWatch = 90 * time.Minute
	// longestWatch is how long a degraded revision is watched if it does not recover.
	longestWatch = 24 * time.Hour
)

// WatchTime returns how long a revision's metrics are watched after its promotion.
func WatchTime(spec *v1alpha1.RolloutSpec) time.Duration {
	if spec.Analysis == nil {
		return 0
	}
	return spec.WatchAfterPromotion.Or(defaultWatch)
}

// WatchDuration is like [WatchTime], but allows for the metrics of the analysis.
func (in *Input) WatchDuration() time.Duration {
	if in.FindsLeaks {
		return in.Rollout.Spec.WatchAfterPromotion.Or(leakWatch)
	}
	return WatchTime(&in.Rollout.Spec)
}

// watch records whether a promoted revision is clearly worse than its predecessor. It never rolls back,
// because the workload's template, and therefore Git, has that revision.
func (m monitor) watch() {
	w, lasts := m.st.Release.Watch, m.in.WatchDuration()
	if w.Degraded != "" && lasts > 0 {
		lasts = longestWatch
	}
	until, v := w.StartTime.Add(lasts), m.verdictOnStable(w.StartTime)
	if lasts > 0 {
		until = v.Delayed(until)
	}
	switch {
	case !m.in.Now.Before(until):
		m.edit().Release.Watch = v1alpha1.WatchStatus{}
	case w.Degraded == "" && v.FailedDecline() != nil:
		finding := v.FailedDecline().String()
		if comparison := words.Comparison(v.Metric(v.FailedDecline().Metric), m.st.Release.Images); comparison != "" {
			finding = comparison + "; " + finding
		}
		m.edit().Release.Watch.Degraded = words.Clip(finding, maxFinding)
		m.event(EventWarning, v1alpha1.ConditionDegraded, "Observe", m.degradedText())
	case w.Degraded != "" && m.hasRecovered(v):
		m.edit().Release.Watch.Degraded = ""
		m.event(EventNormal, "Recovered", "Observe", m.title(m.st.Stable.Revision)+" does as well as the version before it again")
	}
	m.wake(until)
}

// hasRecovered reports whether a degraded service does well again. The past that it is compared with may include a
// failure that began before the latest release.
func (o *observation) hasRecovered(v *gate.Verdict) bool {
	isPastSuspect := IsWatchResumed(o.st) || o.st.Release.IsRevert()
	if isPastSuspect && isFailing(v) {
		return false
	}

	return gate.HasRecovered(v)
}

// IsWatchResumed reports whether the watch follows a stable version that the latest release has not replaced.
func IsWatchResumed(st *v1alpha1.RolloutStatus) bool {
	return st.Release.Watch.StartTime != nil && len(st.History) > 0 && st.History[0].Result != v1alpha1.ResultPromoted
}

func (o *observation) degradedText() string {
	if IsWatchResumed(o.st) {
		return fmt.Sprintf("The service is degraded with stable %s: %s", o.name(o.st.Stable.Revision), strings.TrimSuffix(o.st.Release.Watch.Degraded, "."))
	}

	return fmt.Sprintf("The service has degraded since %s was promoted: %s", o.name(o.st.Stable.Revision), strings.TrimSuffix(o.st.Release.Watch.Degraded, ".")) + o.goBackText()
}

// goBackText returns a further sentence on how to return to the previous version, or "".
func (o *observation) goBackText() string {
	remedy := "run " + words.Command("undo", o.reference())
	switch tool, h := o.st.Workload.ManagedBy, o.st.History; {
	case len(h) > 0 && (h[0].IsRevert() || h[0].Core == h[0].ReplacedCore):
		return "" // After a revert or a restart, there is no better version to go back to.
	case tool.SyncsFromGit():
		remedy = "revert the change in Git"
	case tool == v1alpha1.ToolHelm:
		remedy = "run 'helm rollback'"
	}
	return ". If the version is the cause, " + remedy
}

func (d *description) watchCondition() metav1.Condition {
	w := &d.st.Release.Watch
	if w.Degraded != "" {
		return metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWorseThanBefore, Message: d.degradedText()}
	}
	if v := d.verdictOnStable(w.StartTime); v != nil && (v.Value == v1alpha1.VerdictNoData || v.NoControl && gate.IsInconclusive(v)) {
		return metav1.Condition{
			Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionUnknown, Reason: v1alpha1.ReasonNoData,
			Message: "Weir cannot watch " + d.name(d.st.Stable.Revision) + words.Because(words.Clip(words.Headline(v.Message), maxFinding)),
		}
	}
	return metav1.Condition{
		Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonWatching,
		Message: "Weir compares the metrics with those before the release until " + words.Clock(w.StartTime.Add(d.in.WatchDuration())),
	}
}

// The watch of a promoted revision's pods follows from the history, so neither its start nor its end is written.

const (
	// watchDelay keeps the live reads that clean up after a promotion from listing the pods.
	watchDelay = 10 * time.Second
	// recoveryTime is how long pods must stay up after a failure. The kubelet then resets its backoff.
	recoveryTime = 10 * time.Minute
)

// watchedPromotion returns when the stable revision was promoted, or zero if its watch is over.
func watchedPromotion(r *v1alpha1.Rollout, now time.Time) time.Time {
	st := &r.Status
	if st.Release.Stage != v1alpha1.StageIdle || len(st.History) == 0 {
		return time.Time{}
	}
	last, lasts := &st.History[0], r.Spec.WatchAfterPromotion.Or(defaultWatch)
	if lasts > 0 && conditionOf(st, v1alpha1.ConditionDegraded).Reason == v1alpha1.ReasonPodsFailing {
		lasts = longestWatch
	}
	if last.Result != v1alpha1.ResultPromoted || last.EndTime == nil || now.Sub(last.EndTime.Time) >= lasts {
		return time.Time{}
	}
	return last.EndTime.Time
}

// IsPromotionWatched reports whether the watch after the latest promotion still lasts.
func IsPromotionWatched(r *v1alpha1.Rollout, now time.Time) bool {
	return !watchedPromotion(r, now).IsZero()
}

// PodsWatchedSince returns the time from which live reads must report failures of stable pods, or zero.
func PodsWatchedSince(r *v1alpha1.Rollout, now time.Time) time.Time {
	if since := watchedPromotion(r, now); now.Sub(since) >= watchDelay {
		return since
	}
	return time.Time{}
}

// watchPods returns what would have failed the promoted revision's release, or "".
func (m monitor) watchPods() string {
	since, recorded := watchedPromotion(m.in.Rollout, m.in.Now), ""
	if since.IsZero() || m.st.Release.Number != m.old.Release.Number {
		return ""
	}
	if c := conditionOf(m.old, v1alpha1.ConditionDegraded); c.Reason == v1alpha1.ReasonPodsFailing {
		recorded = c.Message
	}
	if m.in.Unread.Pods {
		return recorded
	}
	if recorded != "" || m.podHealth.isUnread || m.stableAvailable < m.in.Target.Replicas {
		if !m.awaitTime(since.Add(watchDelay)) || !m.readPods(podsInterval) {
			return recorded
		}
	}
	if !m.in.Fresh {
		return ""
	}
	all := m.countFailuresSince(since)
	isRecent := all.LastTime != nil && (recorded != "" || all.Count >= maxFailures) && !m.awaitTime(all.LastTime.Add(recoveryTime))
	switch failing := m.in.Health.Failing; {
	case recorded != "" && (isRecent || failing != ""):
		return recorded
	case failing != "":
		return fmt.Sprintf("Pods of %s are failing after its promotion: %s", m.name(m.st.Stable.Revision), failing)
	case isRecent:
		return fmt.Sprintf("Pods of %s keep failing after its promotion: %s", m.name(m.st.Stable.Revision), all.Message)
	default:
		return ""
	}
}

// countFailuresSince records and returns the failures that the revision has caused since its promotion.
func (m monitor) countFailuresSince(promotion time.Time) v1alpha1.PodFailures {
	all := m.st.Release.PodFailures
	if all.LastTime != nil && all.LastTime.Time.Before(promotion) {
		all = v1alpha1.PodFailures{}
	}
	for _, f := range m.in.Failures {
		// Further failures only delay the recovery, which is not worth a status update for each.
		isRepeat := all.Count >= maxFailures && m.in.Now.Sub(all.LastTime.Time) < checkInterval
		if f.Counts && !isRepeat && addFailure(&all, f) {
			m.edit().Release.PodFailures = all
		}
	}
	return all
}
