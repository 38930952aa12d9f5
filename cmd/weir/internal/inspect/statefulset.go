package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	rolloutworkload "github.com/weir-dev/weir/rollout/workload"
)

// maxPodNames limits the pods that one sentence names.
const maxPodNames = 20

// describeOrdinals says which revision each pod of a StatefulSet has, and which is the first that is not available.
func (p *Pods) describeOrdinals(r *v1alpha1.Rollout) (lines []string) {
	size := int(ptr.Deref(p.spec.Replicas, 1))
	if size == 0 || size > rolloutworkload.MaxStatefulSetReplicas { // The Rollout reports both.
		return nil
	}
	pods := p.named(slices.Collect(maps.Keys(p.ByRevision))...)
	names, first := map[string][]string{}, int(ptr.Deref(p.spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start)
	var unavailable, why string
	for i := range size {
		name := fmt.Sprintf("%s-%d", r.Spec.WorkloadRef.Name, first+i)
		if pod := pods[name]; pod != nil && pod.DeletionTimestamp == nil {
			revision := revisionOf(pod, r)
			names[revision] = append(names[revision], name)
		}
		if why == "" {
			unavailable, why = name, p.whyUnavailable(pods[name])
		}
	}
	add := func(title, revision string) {
		lines = append(lines, fmt.Sprintf("%s (%d of %d): %s.", title, len(names[revision]), size, cmp.Or(words.List(names[revision], maxPodNames), "none")))
		delete(names, revision)
	}
	release := &r.Status.Release
	if canary := r.Status.Canary.Revision; names[canary] != nil || release.Stage.UnderWay() {
		add("Updated pods", canary)
	}
	if stable := r.Status.Stable.Revision; names[stable] != nil {
		add("Stable pods", stable)
	}
	for _, revision := range slices.Sorted(maps.Keys(names)) {
		add("Pods of revision "+revision, revision)
	}
	switch {
	case why == "":
		return lines
	case release.Stage == v1alpha1.StageRollingBack, release.Stage.UnderWay() && release.VerifiedAt == nil:
		return append(lines, fmt.Sprintf("The release waits for pod %s, which %s.", unavailable, why))
	}
	return append(lines, fmt.Sprintf("Pod %s %s.", unavailable, why))
}

// whyUnavailable returns the reason why a pod, which may be nil, is not available, or "".
func (p *Pods) whyUnavailable(pod *corev1.Pod) string {
	switch {
	case pod == nil:
		return "does not exist"
	case pod.DeletionTimestamp != nil:
		return "is terminating"
	case !IsReady(pod):
		return "is not ready"
	case p.IsWarmingUp(*pod):
		return "has not been ready for minReadySeconds"
	}
	return ""
}
