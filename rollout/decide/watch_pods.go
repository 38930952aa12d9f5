package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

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
