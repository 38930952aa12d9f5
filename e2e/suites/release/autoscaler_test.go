package release

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// autoscaler of the shop, from four pods to ten.
func (s *scene) autoscaler(metric autoscalingv2.MetricSpec) *autoscalingv2.HorizontalPodAutoscaler {
	return &autoscalingv2.HorizontalPodAutoscaler{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: framework.Name},
		Spec: autoscalingv2.HorizontalPodAutoscalerSpec{
			ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: "Deployment", Name: framework.Name},
			MinReplicas:    ptr.To[int32](4), MaxReplicas: 10,
			Metrics: []autoscalingv2.MetricSpec{metric},
		},
	}
}

// utilization of 80 percent of what is requested.
func utilization(name corev1.ResourceName) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ResourceMetricSourceType, Resource: &autoscalingv2.ResourceMetricSource{
		Name: name, Target: autoscalingv2.MetricTarget{Type: autoscalingv2.UtilizationMetricType, AverageUtilization: ptr.To[int32](80)},
	}}
}

// ofBacklog is a metric that someone outside the cluster has.
func ofBacklog(target autoscalingv2.MetricTarget) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ExternalMetricSourceType, External: &autoscalingv2.ExternalMetricSource{
		Metric: autoscalingv2.MetricIdentifier{Name: backlog}, Target: target,
	}}
}

// TestAutoscalerMidRelease: a HorizontalPodAutoscaler scales the Deployment while a
// release is under way. Stable follows it, the canary keeps its share of the size,
// and the promotion keeps what it asked for.
func TestAutoscalerMidRelease(t *testing.T) {
	t.Parallel()
	s := open(t, "autoscaler", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	// Nobody serves this metric here, so that the bounds alone decide.
	hpa := s.autoscaler(utilization(corev1.ResourceCPU))
	must(t, s.Admin.Create(t.Context(), hpa))
	s.release("v2", nil)
	r := s.await("the first step", framework.AtStep(0))
	stable, canary := r.Status.Stable.Revision, r.Status.Canary.Revision

	must(t, framework.Edit(t.Context(), s.Admin, hpa, func(h *autoscalingv2.HorizontalPodAutoscaler) { h.Spec.MinReplicas = ptr.To[int32](8) }))
	must(t, s.AwaitDeployment(t.Context(), "the autoscaler to ask for eight pods", func(d *appsv1.Deployment) bool {
		return *d.Spec.Replicas == 8 && d.Spec.Paused
	}))
	framework.Eventually(t, timeout, "eight stable pods and half as many of the canary", func(ctx context.Context) error {
		r, err := s.Rollout(ctx)
		if err != nil {
			return err
		}
		old, fresh := r.Status.Stable, r.Status.Canary
		seen := fmt.Errorf("stable has %d pods available, the canary %d of %d", old.AvailableReplicas, fresh.AvailableReplicas, fresh.Replicas)
		pods, err := s.Pods(ctx, stable)
		if err != nil || len(pods) != 8 {
			return errors.Join(err, seen)
		}
		pods, err = s.Pods(ctx, canary)
		if err != nil || len(pods) != 4 {
			return errors.Join(err, seen)
		}
		return nil
	})
	r = s.await("the weight of the step", framework.AtStep(0))
	if r.Status.Exposure.Accepted != "50%" {
		t.Errorf("the canary has %s of the traffic after the autoscaler acted, not 50%%", r.Status.Exposure.Accepted)
	}

	s.cli(0, framework.Admin, "promote", framework.Name)
	r = s.await("the promotion", framework.Promoted(1))
	if got := len(s.pods(r.Status.Stable.Revision)); got != 8 || r.Status.Stable.Revision != canary {
		t.Errorf("revision %s has %d pods after the promotion, not the canary's eight", r.Status.Stable.Revision, got)
	}
	s.atRest()
	s.noneFailed()
}

// TestAutoscalerCountsCanary: an autoscaler on a metric that does not fall when pods are
// added scales up for the canary's sake. The release says so before, and what to write
// instead: with that, the size goes by the load alone.
func TestAutoscalerCountsCanary(t *testing.T) {
	t.Parallel()
	metricsAPI(t)
	const counts = ": it counts the canary's pods too, and may scale up to 10 pods without more load: "
	memory := utilization(corev1.ResourceMemory)
	value := ofBacklog(autoscalingv2.MetricTarget{Type: autoscalingv2.ValueMetricType, Value: ptr.To(resource.MustParse("80"))})
	average := ofBacklog(autoscalingv2.MetricTarget{Type: autoscalingv2.AverageValueMetricType, AverageValue: ptr.To(resource.MustParse("20"))})
	cases := map[string]struct {
		metric    autoscalingv2.MetricSpec
		tolerance string
		// warning of the release. Without one the size goes by the load alone: it stays
		// at four pods, and is grown when there is more to do.
		warning string
		grown   int
	}{
		"memory": {metric: memory,
			warning: "scales on memory" + counts + "scale on CPU alone, or set spec.behavior.scaleDown.tolerance to 500m"},
		"value": {metric: value,
			warning: `scales on the value of metric "backlog"` + counts + "use averageValue, or set spec.behavior.scaleDown.tolerance to 500m"},
		// Its metric has nothing to do with the backlog.
		"memory-tolerance": {metric: memory, tolerance: "500m", grown: 4},
		"value-tolerance":  {metric: value, tolerance: "500m", grown: 10},
		"average-value":    {metric: average, grown: 6},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := openIdle(t, "counts-"+name)
			s.eachUses("70Mi")
			s.setBacklog("70")
			hpa := s.autoscaler(tc.metric)
			if tc.tolerance != "" {
				hpa.Spec.Behavior = &autoscalingv2.HorizontalPodAutoscalerBehavior{
					ScaleDown: &autoscalingv2.HPAScalingRules{Tolerance: ptr.To(resource.MustParse(tc.tolerance))},
				}
			}
			must(t, s.Admin.Create(t.Context(), hpa))
			framework.Eventually(t, timeout, "the autoscaler to have its metric", func(ctx context.Context) error {
				err := s.Admin.Get(ctx, s.key(framework.Name), hpa)
				return errors.Join(err, errorUnless(len(hpa.Status.CurrentMetrics) > 0, "its conditions are %+v", hpa.Status.Conditions))
			})

			s.release("v2", nil)
			s.await("the first step", framework.AtStep(0))
			if tc.warning != "" {
				s.warned(fmt.Sprintf("HorizontalPodAutoscaler %q %s", framework.Name, tc.warning))
				must(t, s.AwaitDeployment(t.Context(), "the autoscaler to scale up", func(d *appsv1.Deployment) bool { return *d.Spec.Replicas > 4 }))
				return
			}
			s.keepsSize()
			s.setBacklog("120")
			must(t, s.AwaitDeployment(t.Context(), "the autoscaler to follow the load", func(d *appsv1.Deployment) bool { return int(*d.Spec.Replicas) == tc.grown }))
			s.cli(0, framework.Admin, "promote", framework.Name)
			r := s.await("the promotion", framework.Promoted(1))
			if got := len(s.pods(r.Status.Stable.Revision)); got != tc.grown {
				t.Errorf("the new version has %d pods after the promotion, not %d", got, tc.grown)
			}
			if warnings := s.notes("LessSafe"); len(warnings) > 0 {
				t.Errorf("the release warned, and nothing came of it: %q", warnings)
			}
		})
	}
}

// openIdle opens a shop without load, whose pods request memory, and gives it a Rollout.
func openIdle(t *testing.T, namespace string) *scene {
	t.Helper()
	shop, err := environment.NewShop(t.Context(), namespace, framework.ShopOptions{Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("100Mi")}
	}})
	must(t, err)
	s := &scene{Shop: shop, t: t}
	s.EndWith(t)
	must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{Steps: waiting(50), Traffic: framework.RouteRefs()}))
	return s
}

// keepsSize checks that the Deployment has four pods for as long as an autoscaler takes
// to look twice, which it does every 15 seconds.
func (s *scene) keepsSize() {
	s.t.Helper()
	for end := time.Now().Add(35 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		d, err := s.Deployment(s.t.Context())
		must(s.t, err)
		if *d.Spec.Replicas != 4 {
			s.t.Fatalf("the Deployment has %d replicas, not 4", *d.Spec.Replicas)
		}
	}
}

// warned waits until the release has warned of something.
func (s *scene) warned(want string) {
	s.t.Helper()
	framework.Eventually(s.t, timeout, "a warning", func(context.Context) error {
		got := s.notes("LessSafe")
		return errorUnless(slices.Contains(got, want), "want %q, got %q", want, got)
	})
}
