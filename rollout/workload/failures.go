package workload

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// failure is an end of a canary pod, or of one of its containers, that the status does not record yet.
type failure struct {
	podstatus.Trouble
	// counts is true if the version has caused it, and it is more than a slow start.
	counts bool
}

// isNew reports whether an end is later than the last one that the status records.
func (s *snapshot) isNew(end *podstatus.Trouble) bool {
	last := s.rollout.Status.Release.PodFailures.LastTime
	return last == nil || end.Ended.Truncate(time.Second).After(last.Time)
}

// noteEnd adds an end of a pod or of its container to the failures, and to the set's Crash.
func (s *snapshot) noteEnd(pod *corev1.Pod, end *podstatus.Trouble, fact *decide.Set) {
	if end.Blame == podstatus.Cluster {
		return
	}
	h := historyOf(pod)
	counts := end.Blame == podstatus.Version && (end.Container == "" || s.hadServed(pod, h, end.Ended))
	if s.isNew(end) {
		s.failures = append(s.failures, failure{*end, counts})
	}
	if !counts || end.Container == "" || podstatus.IsEnding(pod) || h.ready && !s.isNew(end) {
		return
	}
	crash := &decide.Crash{Pod: pod.Name, Container: end.Container, Restarts: end.Restarts, Reason: end.Reason, Message: end.Detail}
	if end.BacksOff {
		crash.Reason, crash.Message = podstatus.CrashLoopBackOff, end.Cause()
	}
	if fact.Crash = worse(fact.Crash, crash); fact.Crash == crash {
		s.crashed = *end
	}
}

// hadServed reports whether a pod had been ready before one of its containers ended. Until then it
// may crash, for example while it waits for its database.
func (s *snapshot) hadServed(pod *corev1.Pod, h history, ended time.Time) bool {
	// A step begins only when all pods are ready.
	if step := s.rollout.Status.Release.VerifiedAt; step != nil && pod.CreationTimestamp.Time.Before(step.Time) && ended.After(step.Time) {
		return true
	}
	return h.ready && h.since.Before(ended) || h.served && h.isDueTo(ended)
}

// podFailures returns the failures for the decision, oldest first.
func (s *snapshot) podFailures() []decide.PodFailure {
	var all []decide.PodFailure
	for _, f := range s.failures {
		all = append(all, decide.PodFailure{Time: f.Ended, Counts: f.counts, Message: f.Text})
	}
	slices.SortStableFunc(all, func(a, b decide.PodFailure) int { return a.Time.Compare(b.Time) })
	return all
}

// worse returns the worse of two crashes. Of equal ones the first stays, so that the message does
// not change from one read to the next.
func worse(a, b *decide.Crash) *decide.Crash {
	if a == nil || b != nil && severity(b) > severity(a) {
		return b
	}
	return a
}

// severity ranks crashes: by reason, then by restarts.
func severity(c *decide.Crash) int64 {
	rank := int64(0)
	switch c.Reason {
	case podstatus.CrashLoopBackOff:
		rank = 2
	case podstatus.OOMKilled:
		rank = 1
	}
	return rank<<32 + int64(c.Restarts)
}

const (
	// fewPods of a version tell what all of them do.
	fewPods = 50
	// leastCommon is how far back the crashes of two pods may be and count as of the same time.
	leastCommon = time.Minute
)

// excuseCrashes takes the blame from crashes that stable's pods have too: those of a dependency that
// is down, or of a leak or a sidecar that both versions have. It reads some stable pods if a crash would count.
func (c *Client) excuseCrashes(ctx context.Context, s *snapshot, sets []decide.Set) error {
	stable := s.rollout.Status.Stable.Revision
	crashed := slices.IndexFunc(sets, func(set decide.Set) bool { return set.Crash != nil && set.Crash.Suffices() })
	counts := slices.ContainsFunc(s.failures, func(f failure) bool { return f.counts && f.Container != "" })
	if crashed < 0 && !counts || stable == "" || stable == s.podsOf {
		return nil
	}
	pods, err := c.listPods(ctx, s, stable, client.Limit(fewPods))
	if err != nil {
		return err
	}
	if crashed >= 0 && isCommon(pods, &s.crashed) {
		sets[crashed].Crash = nil
	}
	for i := range s.failures {
		f := &s.failures[i]
		f.counts = f.counts && (f.Container == "" || !isCommon(pods, &f.Trouble))
	}
	return nil
}

// isCommon reports whether most of some pods crash as often as another one: their container of that
// name is in a crash loop, or has ended at most twice the time before that the other one stayed up.
func isCommon(pods []corev1.Pod, end *podstatus.Trouble) bool {
	window := leastCommon
	if end.Started.Unix() > 0 { // A container that could not be started has the time 0.
		window = max(window, 2*end.Ended.Sub(end.Started))
	}
	alike, all := 0, 0
	for i := range pods {
		if podstatus.IsEnding(&pods[i]) {
			continue
		}
		all++
		if slices.ContainsFunc(podstatus.Ends(&pods[i], nil), func(t podstatus.Trouble) bool {
			return t.Container == end.Container && (t.BacksOff || t.Ended.After(end.Ended.Add(-window)))
		}) {
			alike++
		}
	}
	return alike > 0 && 2*alike >= all
}
