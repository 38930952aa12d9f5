package analysis

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/decide"
)

// defaultWarmUp is how long a new pod counts only if it is much worse.
const defaultWarmUp = time.Minute

// Subject is what the metrics are asked about the newest release, as far as its Rollout tells.
func Subject(rollout *v1alpha1.Rollout, templates []metrics.Template) metrics.Request {
	status := &rollout.Status
	subject := metrics.Request{
		Namespace: rollout.Namespace, Workload: rollout.Spec.WorkloadRef.Name, Release: status.Release.Number,
		StableRevision: status.Stable.Revision, CanaryRevision: status.Canary.Revision, Templates: templates,
	}
	if a := rollout.Spec.Analysis; a != nil {
		Configure(&subject, a)
	}
	if t := status.Release.StartTime; t != nil {
		subject.Start = t.Time
	}
	if t := status.Release.VerifiedAt; t != nil {
		subject.StepStart = t.Time
	}
	subject.AllTraffic = status.Traffic.Provider != v1alpha1.ProviderKubernetes && decide.AllowedWeight(status) == v1alpha1.FullWeight
	return subject
}

// Configure puts into a request what a Rollout says of its analysis.
func Configure(r *metrics.Request, a *v1alpha1.Analysis) {
	// What the schema does not admit counts as absent, which is 1 percent.
	rate, _ := v1alpha1.ParseWeight(a.FalseRollbackRate)
	r.FalseRollbackRate = float64(rate) / float64(v1alpha1.FullWeight)
	r.Sensitivity, r.WarmUp = a.Sensitivity, a.WarmUp.Or(defaultWarmUp)
}

// StableSince returns since when the stable version is judged after a release, or nil if it is not.
func StableSince(rollout *v1alpha1.Rollout) *metav1.MicroTime {
	return cmp.Or(rollout.Status.Release.Watch.StartTime, rollout.Status.Release.Recheck.StartTime)
}

// StableSubject is what the metrics are asked about the stable version after a release, if anything:
// whether it does worse than the service did before the release. It is judged as the canary.
func StableSubject(rollout *v1alpha1.Rollout, templates []metrics.Template) (subject metrics.Request, ok bool) {
	release, since := &rollout.Status.Release, StableSince(rollout)
	if since == nil || release.StartTime == nil || rollout.Status.Stable.Revision == "" || len(templates) == 0 {
		return subject, false
	}
	subject = Subject(rollout, templates)
	subject.CanaryRevision, subject.StableServices = subject.StableRevision, rollout.Status.Traffic.Services
	subject.Start, subject.StepStart, subject.StableUntil = since.Time, since.Time, release.StartTime.Time
	if release.Recheck.StartTime != nil {
		subject.WarmUp = 0 // An outage may be over before that is.
	}
	return subject, true
}
