package analysis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/tally"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// defaultWarmUp is the default period in which a new pod can fail a release only by being much worse.
const defaultWarmUp = time.Minute

// Subject returns the analysis request for the latest release, with the fields that the Rollout determines.
func Subject(rollout *v1alpha1.Rollout, templates []metrics.Template) metrics.Request {
	status := &rollout.Status
	subject := metrics.Request{
		Namespace: rollout.Namespace, Workload: rollout.Spec.WorkloadRef.Name, WorkloadKind: rollout.Spec.WorkloadRef.Kind, Release: status.Release.Number,
		StableRevision: status.Stable.Revision, CanaryRevision: status.Canary.Revision, Templates: templates,
		PromotedCounters: status.PromotedCounters,
		IsRevert:         status.Release.IsRevert(), HasStableFailed: status.Release.StableFailing != "",
	}
	if a := rollout.Spec.Analysis; a != nil {
		Configure(&subject, a)
		subject.CountsUsers = status.Release.Stage == v1alpha1.StageProgressing && !a.Reports()
	}
	for _, a := range status.Release.Accepted {
		subject.Accepted = append(subject.Accepted, a.Findings...)
	}
	if t := status.Release.StartTime; t != nil {
		subject.Start = t.Time
	}
	if t := status.Release.VerifiedAt; t != nil {
		subject.StepStart = t.Time
	}
	if t := status.Release.SecondPodAt; t != nil {
		subject.SecondPodAt = t.Time
	}
	if steps := rollout.Spec.Steps; status.Release.StepIndex == 0 && len(steps) > 0 && steps[0].Gates != nil {
		a := steps[0].Gates.Analysis
		subject.IsWarmUpStep = a != nil && a.Require == v1alpha1.RequireNoFailure
	}
	subject.AllTraffic = status.Traffic.Provider != v1alpha1.ProviderKubernetes && decide.AllowedWeight(status) == v1alpha1.FullWeight && !IsRolling(status)
	return subject
}

// SetExposure adjusts r to the pods of a release and to the time that its traffic takes to reach them.
func SetExposure(r *metrics.Request, rollout *v1alpha1.Rollout) {
	status := &rollout.Status
	if r.WarmUp > 0 { // A pod gets no requests to warm up with until the load balancer uses it.
		r.WarmUp = min(r.WarmUp+decide.PropagationDelay(rollout), tally.LongestWarmUp)
	}
	if p := status.Record.Propagation; status.Release.Reversible && p != nil && p.Weights.Since != nil {
		r.StepStart = p.Weights.Since.Time // The canary has all traffic, so only the past can be compared.
	}
	r.StableReplicas, r.CanaryReplicas = int(status.Stable.Replicas), int(status.Canary.Replicas)
	r.IsUnexposed = status.Traffic.Provider != v1alpha1.ProviderKubernetes && decide.AllowedWeight(status) == 0
	if rollout.Spec.Analysis.Reports() { // What would hold the release becomes a notice.
		r.Templates = withAdvisory(r.Templates, v1alpha1.MetricCounters)
	}
	gates, wasHeld := status.Release.Gates, len(status.Release.Accepted) > 0 && !rollout.Spec.IsStatefulSet()
	if t := status.Release.ResumedAt; wasHeld && t != nil {
		r.ResumedAt = t.Time
	}
	isHeld := slices.ContainsFunc(gates, gate.WasHarm) && !rollout.Spec.IsStatefulSet()
	if isHeld || wasHeld && r.ResumedAt.IsZero() {
		// The hold has taken the canary's traffic or its pods, which changes its levels and its throughput.
		r.Templates = withAdvisory(r.Templates, v1alpha1.MetricGauge, v1alpha1.MetricCondition)
	}
}

// IsRolling reports whether the workload's own rolling update is finishing the release. The pod counts then
// set the canary's share, whatever its weight.
func IsRolling(status *v1alpha1.RolloutStatus) bool {
	return status.Record.Capacity == v1alpha1.CapacityReplace && status.Release.Stage == v1alpha1.StagePromoting
}

// Configure copies a Rollout's analysis settings into r.
func Configure(r *metrics.Request, a *v1alpha1.Analysis) {
	// An invalid rate is treated as unset, which means 1%.
	rate, _ := v1alpha1.ParseWeight(a.FalseRollbackRate)
	r.FalseRollbackRate = float64(rate) / float64(v1alpha1.FullWeight)
	r.Sensitivity, r.WarmUp = a.Sensitivity, a.WarmUp.Or(defaultWarmUp)
}

// usesCalls reports whether a metric uses the signal Calls.
func usesCalls(templates []metrics.Template) bool {
	return slices.ContainsFunc(templates, func(t metrics.Template) bool {
		return slices.ContainsFunc(t.Spec.Metrics, func(m v1alpha1.Metric) bool { return m.Neighbors != nil && m.Neighbors.Signal != "" })
	})
}

// FindsLeaks reports whether a metric looks for a leak after a promotion.
func FindsLeaks(templates []metrics.Template) bool {
	return slices.ContainsFunc(templates, func(t metrics.Template) bool { return slices.ContainsFunc(t.Spec.Metrics, metrics.FindsLeak) })
}

// StableSince returns when the post-release analysis of the stable version began, or nil if there is none.
func StableSince(rollout *v1alpha1.Rollout) *metav1.MicroTime {
	return cmp.Or(rollout.Status.Release.Watch.StartTime, decide.RecheckStart(&rollout.Spec, &rollout.Status))
}

// StableSubject returns the request that compares the stable version after a release with the service before the
// release. The stable version takes the canary's role. ok is false if no such analysis applies.
func StableSubject(rollout *v1alpha1.Rollout, templates []metrics.Template) (subject metrics.Request, ok bool) {
	release, since := &rollout.Status.Release, StableSince(rollout)
	if since == nil || release.StartTime == nil || rollout.Status.Stable.Revision == "" || len(templates) == 0 {
		return subject, false
	}
	subject = Subject(rollout, templates)
	subject.CanaryRevision, subject.StableServices = subject.StableRevision, rollout.Status.Traffic.Services
	subject.Start, subject.StepStart, subject.StableUntil = since.Time, since.Time, release.StartTime.Time
	subject.IsPromoted = release.Watch.StartTime != nil
	isRecheck := release.Recheck.StartTime != nil
	subject.Accepted = nil // They excuse no later decline.
	isResumed := decide.IsWatchResumed(&rollout.Status)
	if isRecheck || isResumed {
		subject.IsRevert = false // That was the version which is gone.
	}
	if isResumed {
		subject.StableUntil = beforeStable(&rollout.Status)
	}
	if isRecheck && !decide.RollbackStartsPods(&rollout.Spec, &rollout.Status) {
		subject.WarmUp = 0 // An outage could end before the warm-up does.
	}
	if rollout.Spec.IsStatefulSet() {
		subject.UpdatedAfter = updatedAfter(rollout)
		subject.StableUntil = subject.UpdatedAfter
		if isRecheck { // The range of a query may reach back to when its pods ran another version.
			subject.Templates = withAdvisory(templates, v1alpha1.MetricCondition)
		}
	}
	return subject, true
}

// beforeStable returns the end of the past with which a degraded stable version is compared after a later release has
// failed. That is the start of its own release, unless the source may no longer have those samples.
func beforeStable(status *v1alpha1.RolloutStatus) time.Time {
	const retention = 24 * time.Hour

	latest := status.Release.StartTime.Time
	i := slices.IndexFunc(status.History, func(h v1alpha1.HistoryEntry) bool { return h.Result == v1alpha1.ResultPromoted })
	if i < 0 || status.History[i].StartTime == nil {
		return latest
	}

	own := status.History[i].StartTime.Time
	if latest.Sub(own) > retention {
		return latest
	}

	return own
}

// RingProblem explains why a CassandraRollout cannot use a template, or returns "".
func RingProblem(template metrics.Template) string {
	if keys := evaluate.PodLabels(template); len(keys) > 0 {
		return fmt.Sprintf("%s selects pods by the label %s, which a CassandraRollout does not support: use {{canaryPods}}", template.Ref, keys[0])
	}
	for _, m := range template.Spec.Metrics {
		if metrics.FindsLeak(m) {
			return fmt.Sprintf("%s: metric %q has gauge.limit, but a CassandraRollout has no watch after a promotion: use a template without it", template.Ref, m.Name)
		}
		if m.Type == v1alpha1.MetricNeighbors || m.Type == v1alpha1.MetricCounters {
			return fmt.Sprintf("%s: metric %q has type %s, which a CassandraRollout does not support: use a template without it", template.Ref, m.Name, m.Type)
		}
	}
	return ""
}
