package analysis

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
)

// Observation holds the facts of a release that its Rollout does not record.
type Observation struct {
	// Replicas is the size of the workload.
	Replicas               int32
	StablePods, CanaryPods []string
	// StatefulPods are the replicas of a StatefulSet at the time Now. They matter only until its step is verified.
	StatefulPods []decide.Pod
	Now          time.Time
	// Services are those whose requests are counted by version.
	Services []providers.Pair
	// IsRouted is true if a route splits the traffic, and IsSticky if the user's own configuration keeps
	// clients with one version.
	IsRouted, IsSticky bool
	// RollingSince is set once the workload's own Services lead to both versions.
	RollingSince time.Time
}

// NewRequest returns the request that compares the versions of the latest release. For a StatefulSet, ok is
// false while no updated pod can be judged.
func NewRequest(rollout *v1alpha1.Rollout, templates []metrics.Template, o Observation) (r metrics.Request, ok bool) {
	spec, status := &rollout.Spec, &rollout.Status
	switch {
	case !spec.IsStatefulSet():
	case status.Release.VerifiedAt != nil:
		r, ok = StepSubject(rollout, templates, o.StablePods, o.CanaryPods)
	default:
		r, ok = interimSubject(rollout, templates, o)
	}
	if !ok {
		r, ok = Subject(rollout, templates), !spec.IsStatefulSet()
		r.StablePods, r.CanaryPods = o.StablePods, o.CanaryPods
	}
	SetExposure(&r, rollout)
	if spec.Analysis != nil {
		r.NextWeight, r.CanAddPod = decide.WeightAfter(rollout, o.Replicas, spec.Provider()), decide.CanAddPod(spec, o.Replicas, spec.Provider())
	}
	// The weight predicts the share of requests only with a route and without sessions. Otherwise
	// long-lived connections stay on the old pods, or some sessions send more requests than others.
	switch {
	case IsRolling(status) || !o.RollingSince.IsZero():
		r.RollingSince = o.RollingSince
	case !o.IsRouted || spec.Traffic == nil:
	case spec.Traffic.SessionAffinity != nil || o.IsSticky:
		r.SessionWeight = decide.AllowedWeight(status)
	default:
		r.Weight = decide.AllowedWeight(status)
	}
	for _, pair := range o.Services {
		r.StableServices, r.CanaryServices = append(r.StableServices, pair.Stable), append(r.CanaryServices, pair.Canary)
	}
	return r, ok
}
