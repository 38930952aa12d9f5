package workload

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// failure is a termination of a canary pod or container that the Rollout's status does not record yet.
type failure struct {
	podstatus.Trouble
	// counts is true if the new version caused the failure, and the pod was not merely slow to start.
	counts bool
}

// isNew reports whether a termination is later than the last one in the status.
func (in *inspector) isNew(end *podstatus.Trouble) bool {
	last := in.release.PodFailures.LastTime
	return !end.Ended.Before(in.since) && (last == nil || end.Ended.Truncate(time.Second).After(last.Time))
}

// noteEnd adds the termination of a pod or container to in.failures and fact.Crash.
func (in *inspector) noteEnd(pod *corev1.Pod, end *podstatus.Trouble, fact *decide.Set) {
	if end.Blame == podstatus.Cluster {
		return
	}
	h := historyOf(pod)
	counts := end.Blame == podstatus.Version && (end.Container == "" || in.hadServed(pod, h, end.Ended))
	if in.isNew(end) {
		in.failures = append(in.failures, failure{*end, counts})
	}
	if !counts || end.Container == "" || podstatus.IsEnding(pod) || h.ready && !in.isNew(end) {
		return
	}
	crash := &decide.Crash{Pod: pod.Name, Container: end.Container, Restarts: end.Restarts, Reason: end.Reason, Message: end.Detail}
	if end.BacksOff {
		crash.Reason, crash.Message = podstatus.CrashLoopBackOff, end.Cause()
	}
	if fact.Crash = worse(fact.Crash, crash); fact.Crash == crash {
		in.crashed = *end
	}
}

// hadServed reports whether a pod had been ready before one of its containers ended. Until then it
// may crash, for example while it waits for its database.
func (in *inspector) hadServed(pod *corev1.Pod, h history, ended time.Time) bool {
	// A step begins only when all pods are ready.
	if step := in.release.VerifiedAt; step != nil && pod.CreationTimestamp.Time.Before(step.Time) && ended.After(step.Time) {
		return true
	}
	return h.ready && h.since.Before(ended) || h.served && h.isDueTo(ended)
}

// podFailures returns the failures for the decision, oldest first.
func podFailures(failures []failure) []decide.PodFailure {
	var all []decide.PodFailure
	for _, f := range failures {
		all = append(all, decide.PodFailure{Time: f.Ended, Counts: f.counts, Message: f.Text})
	}
	slices.SortStableFunc(all, func(a, b decide.PodFailure) int { return a.Time.Compare(b.Time) })
	return all
}

// worse returns the more severe of two crashes. It returns a on a tie, so that the message is stable
// between reads.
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
	// stableSample is how many stable pods are sampled.
	stableSample = 50
	// minCrashWindow is the shortest window in which crashes of two pods count as simultaneous.
	minCrashWindow = time.Minute
)

// hasCrashes reports whether inspect has found a crash that counts against the revision.
func (in *inspector) hasCrashes(fact *decide.Set) bool {
	return fact.Crash != nil && fact.Crash.Suffices() || slices.ContainsFunc(in.failures, func(f failure) bool { return f.counts && f.Container != "" })
}

// discountSharedCrashes discounts crashes that the stable pods have too, as with a failed dependency or a
// shared leak or sidecar.
func (in *inspector) discountSharedCrashes(stable []corev1.Pod, fact *decide.Set) {
	if fact.Crash != nil && fact.Crash.Suffices() && isCommon(stable, &in.crashed) {
		fact.Crash = nil
	}
	for i := range in.failures {
		f := &in.failures[i]
		f.counts = f.counts && (f.Container == "" || !isCommon(stable, &f.Trouble))
	}
}

// isCommon reports whether at least half of the pods crash like end. A pod does if its container of the
// same name is in a crash loop, or terminated within twice the uptime of the crashed container.
func isCommon(pods []corev1.Pod, end *podstatus.Trouble) bool {
	window := minCrashWindow
	if end.Started.Unix() > 0 { // A container that never started reports the Unix epoch.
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
