package explain

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// InPlace reports whether the steps of the latest release replace stable pods, and so count pods.
func InPlace(r *v1alpha1.Rollout) bool {
	return r.Spec.IsStatefulSet() || replaces(r) && cmp.Or(r.Status.Traffic.Provider, r.Spec.Provider()) == v1alpha1.ProviderKubernetes
}

// ByPods reports whether status.exposure counts pods although there may be routes. Once a rolling update
// has begun, that includes its rollback.
func ByPods(r *v1alpha1.Rollout) bool {
	return InPlace(r) || isRollingUpdate(r) || r.Status.Record.RollingUpdate
}

// replaces reports whether the latest release began with capacity.type Replace.
func replaces(r *v1alpha1.Rollout) bool { return r.Status.Record.Capacity == v1alpha1.CapacityReplace }

// isRollingUpdate reports whether the Deployment's own rolling update is finishing the release.
func isRollingUpdate(r *v1alpha1.Rollout) bool {
	return replaces(r) && r.Status.Release.Stage == v1alpha1.StagePromoting
}

// keepsUpdatedPods reports whether the release has failed and onFailure Hold leaves its pods serving.
func keepsUpdatedPods(r *v1alpha1.Rollout) bool {
	release := &r.Status.Release
	failed := release.Cause == v1alpha1.CauseFailed || release.Cause == v1alpha1.CauseDeadlineExceeded
	if !failed || !r.Spec.IsStatefulSet() || r.Spec.OnFailure != v1alpha1.FailureHold {
		return false
	}
	// The status does not count an updated pod that is being recreated.
	state, _ := State(r)
	return release.Stage == v1alpha1.StageRollingBack ||
		release.Stage == v1alpha1.StageAborted && (r.Status.Canary.Replicas > 0 || state == v1alpha1.ReasonHeld)
}

// abortEffect describes what a rollback costs, or returns "" if the stable pods are all there and healthy.
func abortEffect(r *v1alpha1.Rollout) string {
	switch {
	case r.Spec.IsStatefulSet():
		return "The updated pods restart with the stable template. Their data is not restored."
	case InPlace(r), isRollingUpdate(r):
		return "That has to start stable pods, so it takes some time."
	case r.Status.Release.StableFailing != "", r.Status.Release.Watch.Degraded != "":
		return "The failing stable version then serves all users."
	case r.Status.Release.IsRevert():
		return "The version that was reverted then serves all users."
	}
	return ""
}
