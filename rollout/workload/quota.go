package workload

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// podCount is the only resource of a quota that includes finished pods.
const podCount corev1.ResourceName = "count/pods"

// quotaWarnings returns a warning for each ResourceQuota that has no room for the pods that a release adds.
// It leaves out quotas with scopes, and what admission adds to a pod.
func (c *Client) quotaWarnings(ctx context.Context, rollout *v1alpha1.Rollout, target *appsv1.Deployment) ([]string, error) {
	spec, list := &rollout.Spec, &corev1.ResourceQuotaList{}
	if err := c.live.List(ctx, list, client.InNamespace(target.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list the ResourceQuotas of namespace %q: %w", target.Namespace, err)
	}
	usage := podUsage(&corev1.Pod{Spec: target.Spec.Template.Spec})
	pods, advice := extraPods(spec, target), "; spec.capacity.type Replace needs less room"
	if spec.CapacityType() == v1alpha1.CapacityReplace {
		advice = "; smaller steps need less room"
	} else if !decide.AllowsReplace(spec) {
		advice = ""
	}
	var warnings []string
	readUsage := sync.OnceValues(func() (corev1.ResourceList, error) { return c.lastingUsage(ctx, rollout) })
	for i := range list.Items {
		quota := &list.Items[i]
		if len(quota.Spec.Scopes) > 0 || quota.Spec.ScopeSelector != nil {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(quota.Spec.Hard)) {
			needed, hard, used := usage[name].DeepCopy(), quota.Spec.Hard[name], quota.Status.Used[name]
			needed.Mul(int64(pods))
			if needed.IsZero() || hard.Cmp(sum(used, needed)) >= 0 {
				continue
			}
			lasting, err := readUsage()
			if err != nil {
				return warnings, err
			}
			used = lasting[name]
			if total := sum(used, needed); total.Cmp(hard) > 0 {
				warnings = append(warnings, fmt.Sprintf(
					"ResourceQuota %q limits %s to %s, of which %s are used, and the canary needs %s more before its promotion: raise it to %s, or the release will be blocked%s",
					quota.Name, name, &hard, &used, &needed, &total, advice))
				break
			}
		}
	}
	return warnings, nil
}

// lastingUsage returns the quota usage of the pods that the canary has to fit beside. The status of a quota
// also counts terminating pods, such as those of the last release, and the canary's first pods.
func (c *Client) lastingUsage(ctx context.Context, rollout *v1alpha1.Rollout) (corev1.ResourceList, error) {
	pods := &corev1.PodList{}
	if err := c.live.List(ctx, pods, client.InNamespace(rollout.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list the pods of namespace %q: %w", rollout.Namespace, err)
	}
	total := corev1.ResourceList{}
	for i := range pods.Items {
		pod := &pods.Items[i]
		if pod.DeletionTimestamp != nil || pod.Labels[HashLabel] == rollout.Status.Canary.Revision {
			continue
		}
		finished := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
		for name, amount := range podUsage(pod) {
			if !finished || name == podCount {
				total[name] = sum(total[name], amount)
			}
		}
	}
	return total, nil
}

func sum(a, b resource.Quantity) resource.Quantity {
	total := a.DeepCopy()
	total.Add(b)
	return total
}

// extraPods returns how many pods a release needs beyond the Deployment's replicas. A rolling update
// goes on with less room than maxSurge, but needs one pod if it may not remove any first.
func extraPods(spec *v1alpha1.RolloutSpec, target *appsv1.Deployment) int32 {
	n := replicas(target.Spec.Replicas)
	if spec.CapacityType() != v1alpha1.CapacityReplace {
		return n
	}
	if spec.Traffic == nil {
		return 0
	}
	pods := int32(0)
	if maxUnavailable(target) == 0 {
		pods = min(n, 1)
	}
	for _, step := range decide.Exposures(spec, n, spec.Provider()) {
		pods = max(pods, step.Pods)
	}
	return pods
}

// podUsage returns a pod's quota usage under every resource name that a quota can use.
func podUsage(pod *corev1.Pod) corev1.ResourceList {
	one := *resource.NewQuantity(1, resource.DecimalSI)
	usage := corev1.ResourceList{corev1.ResourcePods: one, podCount: one}
	requests := resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})
	for name, limit := range resourcehelper.PodLimits(pod, resourcehelper.PodResourcesOptions{}) {
		usage["limits."+name] = limit
		if _, ok := requests[name]; !ok {
			requests[name] = limit // The API server defaults this in pods, but not in templates.
		}
	}
	for name, request := range requests {
		usage[name], usage["requests."+name] = request, request
	}
	return usage
}
