package release

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// autoscaler returns an HPA that scales the shop between four and ten pods.
func autoscaler(f *framework.Fixture, metric autoscalingv2.MetricSpec) *autoscalingv2.HorizontalPodAutoscaler {
	return &autoscalingv2.HorizontalPodAutoscaler{
		ObjectMeta: f.Meta(framework.Name),
		Spec: autoscalingv2.HorizontalPodAutoscalerSpec{
			ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: "Deployment", Name: framework.Name},
			MinReplicas:    ptr.To[int32](4), MaxReplicas: 10,
			Metrics: []autoscalingv2.MetricSpec{metric},
		},
	}
}

// utilization returns a metric that targets 80% of the resource request.
func utilization(name corev1.ResourceName) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ResourceMetricSourceType, Resource: &autoscalingv2.ResourceMetricSource{
		Name: name, Target: autoscalingv2.MetricTarget{Type: autoscalingv2.UtilizationMetricType, AverageUtilization: ptr.To[int32](80)},
	}}
}

// backlogMetric returns the external backlog metric with the given target.
func backlogMetric(target autoscalingv2.MetricTarget) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ExternalMetricSourceType, External: &autoscalingv2.ExternalMetricSource{
		Metric: autoscalingv2.MetricIdentifier{Name: backlog}, Target: target,
	}}
}

// TestAutoscalerMidRelease lets an HPA scale the Deployment during a release. Stable must follow, the
// canary must keep its share, and the promotion must keep the new size.
func TestAutoscalerMidRelease(t *testing.T) {
	t.Parallel()
	f := open(t, "autoscaler", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	// This metric is not served here, so only the replica bounds apply.
	hpa := autoscaler(f, utilization(corev1.ResourceCPU))
	f.Create(hpa)
	f.Push("v2", nil)
	r := f.Await("the first step", framework.AtStep(0))
	stable, canary := r.Status.Stable.Revision, r.Status.Canary.Revision

	f.Must(framework.Edit(t.Context(), f.Admin, hpa, func(h *autoscalingv2.HorizontalPodAutoscaler) { h.Spec.MinReplicas = ptr.To[int32](8) }))
	f.Must(f.AwaitDeployment(t.Context(), "the autoscaler to ask for eight pods", func(d *appsv1.Deployment) bool {
		return *d.Spec.Replicas == 8 && d.Spec.Paused
	}))
	f.Eventually("eight stable pods and half as many of the canary", func(context.Context) error {
		old, fresh := len(f.PodsOf(stable)), len(f.PodsOf(canary))
		return framework.Expect(old == 8 && fresh == 4, "stable has %d pods, and the canary %d", old, fresh)
	})
	r = f.Await("the weight of the step", framework.AtStep(0))
	if r.Status.Exposure.Accepted != "50%" {
		framework.Unsafe(t, "the canary has %s of the traffic after the autoscaler acted, not 50%%", r.Status.Exposure.Accepted)
	}

	f.Weir(0, framework.Admin, "promote", framework.Name)
	r = f.Await("the promotion", framework.Promoted(1))
	if got := len(f.PodsOf(r.Status.Stable.Revision)); got != 8 || r.Status.Stable.Revision != canary {
		t.Errorf("revision %s has %d pods after the promotion, not the canary's eight", r.Status.Stable.Revision, got)
	}
	f.AtRest()
	f.NoneFailed()
}

// TestAutoscalerCountsCanary covers HPAs that scale up because of the canary, as their metric does not
// fall when pods are added. The release must warn in advance and suggest a setting that makes the size
// depend only on load.
func TestAutoscalerCountsCanary(t *testing.T) {
	t.Parallel()
	metricsAPI(t)
	const counts = ": it counts the canary's pods too, and may scale up to 10 pods without more load: "
	memory := utilization(corev1.ResourceMemory)
	value := backlogMetric(autoscalingv2.MetricTarget{Type: autoscalingv2.ValueMetricType, Value: ptr.To(resource.MustParse("80"))})
	average := backlogMetric(autoscalingv2.MetricTarget{Type: autoscalingv2.AverageValueMetricType, AverageValue: ptr.To(resource.MustParse("20"))})
	cases := map[string]struct {
		metric    autoscalingv2.MetricSpec
		tolerance string
		// warning is the expected warning. If it is empty, the Deployment must stay at four pods, and
		// scale to grown when the backlog increases.
		warning string
		grown   int
	}{
		"memory": {metric: memory,
			warning: "scales on memory" + counts + "scale on CPU alone, or set spec.behavior.scaleDown.tolerance to 500m"},
		"value": {metric: value,
			warning: `scales on the value of metric "backlog"` + counts + "use averageValue, or set spec.behavior.scaleDown.tolerance to 500m"},
		// The memory metric does not depend on the backlog.
		"memory-tolerance": {metric: memory, tolerance: "500m", grown: 4},
		"value-tolerance":  {metric: value, tolerance: "500m", grown: 10},
		"average-value":    {metric: average, grown: 6},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := openIdle(t, "counts-"+name)
			reportMemory(f, "70Mi")
			setBacklog(f, "70")
			hpa := autoscaler(f, tc.metric)
			if tc.tolerance != "" {
				hpa.Spec.Behavior = &autoscalingv2.HorizontalPodAutoscalerBehavior{
					ScaleDown: &autoscalingv2.HPAScalingRules{Tolerance: ptr.To(resource.MustParse(tc.tolerance))},
				}
			}
			f.Create(hpa)
			f.Eventually("the autoscaler to have its metric", func(ctx context.Context) error {
				err := f.Admin.Get(ctx, f.Key(framework.Name), hpa)
				return errors.Join(err, framework.Expect(len(hpa.Status.CurrentMetrics) > 0, "its conditions are %+v", hpa.Status.Conditions))
			})

			f.Push("v2", nil)
			f.Await("the first step", framework.AtStep(0))
			if tc.warning != "" {
				f.AwaitEvent("LessSafe", fmt.Sprintf("HorizontalPodAutoscaler %q %s", framework.Name, tc.warning))
				f.Must(f.AwaitDeployment(t.Context(), "the autoscaler to scale up", func(d *appsv1.Deployment) bool { return *d.Spec.Replicas > 4 }))
				return
			}
			keepsSize(f)
			setBacklog(f, "120")
			f.Must(f.AwaitDeployment(t.Context(), "the autoscaler to follow the load", func(d *appsv1.Deployment) bool { return int(*d.Spec.Replicas) == tc.grown }))
			f.Weir(0, framework.Admin, "promote", framework.Name)
			r := f.Await("the promotion", framework.Promoted(1))
			if got := len(f.PodsOf(r.Status.Stable.Revision)); got != tc.grown {
				t.Errorf("the new version has %d pods after the promotion, not %d", got, tc.grown)
			}
			if warnings := f.Events("LessSafe"); len(warnings) > 0 {
				t.Errorf("the release warned, and nothing came of it: %q", warnings)
			}
		})
	}
}

// openIdle deploys a shop with a Rollout and memory requests, but no load.
func openIdle(t *testing.T, namespace string) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("100Mi")}
	}})
	f.Manage(v1alpha1.RolloutSpec{Steps: waiting(50), Traffic: framework.RouteRefs()})
	return f
}

// keepsSize checks that the Deployment has four pods while the autoscaler syncs several times.
// In the sandbox it does so every second.
func keepsSize(f *framework.Fixture) {
	f.T.Helper()
	framework.Consistently(f.T, 5*time.Second, "the size to stay", func(ctx context.Context) error {
		d, err := f.Deployment(ctx)
		if err != nil {
			return err
		}
		return framework.Expect(*d.Spec.Replicas == 4, "the Deployment has %d replicas, not 4", *d.Spec.Replicas)
	})
}
