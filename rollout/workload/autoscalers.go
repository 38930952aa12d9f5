package workload

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// canaryTolerance is the scale-down tolerance at which canary pods never make a HorizontalPodAutoscaler
// scale up. The autoscaler multiplies the ratio of metric to target by the number of selected pods,
// which the canary at most doubles. Below a ratio of 0.5, the result does not exceed the current size.
// From 0.5 to 1, the tolerance keeps the size.
var canaryTolerance = resource.MustParse("500m")

// autoscalerWarnings warns about HorizontalPodAutoscalers that may scale up only because a canary exists.
func (c *Client) autoscalerWarnings(ctx context.Context, target *appsv1.Deployment) ([]string, error) {
	autoscalers, err := c.autoscalersOf(ctx, deploymentKind, target)
	if err != nil {
		return nil, err
	}
	var warnings []string
	for i := range autoscalers {
		autoscaler := &autoscalers[i]
		if toleratesCanary(autoscaler) {
			continue
		}
		for _, metric := range autoscaler.Spec.Metrics {
			if name, instead := perPod(&metric); name != "" {
				warnings = append(warnings, fmt.Sprintf(
					"HorizontalPodAutoscaler %q scales on %s: it counts the canary's pods too, and may scale up to %d pods without more load: %s",
					autoscaler.Name, name, autoscaler.Spec.MaxReplicas, instead+orTolerate(autoscaler)))
			}
		}
	}
	return warnings, nil
}

// autoscalersOf returns the HorizontalPodAutoscalers that target a workload.
func (c *Client) autoscalersOf(ctx context.Context, kind schema.GroupVersionKind, target client.Object) ([]autoscalingv2.HorizontalPodAutoscaler, error) {
	autoscalers := &autoscalingv2.HorizontalPodAutoscalerList{}
	if err := c.live.List(ctx, autoscalers, client.InNamespace(target.GetNamespace())); err != nil {
		return nil, fmt.Errorf("cannot list the HorizontalPodAutoscalers of namespace %q: %w", target.GetNamespace(), err)
	}
	return slices.DeleteFunc(autoscalers.Items, func(a autoscalingv2.HorizontalPodAutoscaler) bool {
		ref := a.Spec.ScaleTargetRef
		return ref.Name != target.GetName() || schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind() != kind.GroupKind()
	}), nil
}

// toleratesCanary reports whether an autoscaler's scale-down tolerance is at least canaryTolerance.
func toleratesCanary(autoscaler *autoscalingv2.HorizontalPodAutoscaler) bool {
	behavior := autoscaler.Spec.Behavior
	return behavior != nil && behavior.ScaleDown != nil && behavior.ScaleDown.Tolerance != nil &&
		behavior.ScaleDown.Tolerance.Cmp(canaryTolerance) >= 0
}

// perPod returns the name of a metric and a suggested replacement if the autoscaler multiplies the
// metric by the pod count, although more pods need not reduce it. Otherwise it returns empty strings.
func perPod(metric *autoscalingv2.MetricSpec) (name, instead string) {
	const otherResource, otherTarget = "scale on CPU alone", "use averageValue"
	switch {
	case metric.Resource != nil && metric.Resource.Name != corev1.ResourceCPU:
		return string(metric.Resource.Name), otherResource
	case metric.ContainerResource != nil && metric.ContainerResource.Name != corev1.ResourceCPU:
		return fmt.Sprintf("%s of container %q", metric.ContainerResource.Name, metric.ContainerResource.Container), otherResource
	case metric.Object != nil && metric.Object.Target.Value != nil:
		return fmt.Sprintf("the value of metric %q", metric.Object.Metric.Name), otherTarget
	case metric.External != nil && metric.External.Target.Value != nil:
		return fmt.Sprintf("the value of metric %q", metric.External.Metric.Name), otherTarget
	default:
		return "", ""
	}
}

// orTolerate returns the advice to set a tolerance, or "" if any metric tracks load. The tolerance
// applies to all metrics, so it would delay the response to load.
func orTolerate(autoscaler *autoscalingv2.HorizontalPodAutoscaler) string {
	for i := range autoscaler.Spec.Metrics {
		if name, _ := perPod(&autoscaler.Spec.Metrics[i]); name == "" {
			return ""
		}
	}
	return fmt.Sprintf(", or set spec.behavior.scaleDown.tolerance to %s", canaryTolerance.String())
}
