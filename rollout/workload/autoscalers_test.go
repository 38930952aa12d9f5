package workload

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

const maxReplicas = 100

// autoscaler returns a HorizontalPodAutoscaler for Deployment web.
func autoscaler(metrics ...autoscalingv2.MetricSpec) *autoscalingv2.HorizontalPodAutoscaler {
	return &autoscalingv2.HorizontalPodAutoscaler{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web"},
		Spec: autoscalingv2.HorizontalPodAutoscalerSpec{
			ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: "Deployment", Name: "web"},
			MaxReplicas:    maxReplicas,
			Metrics:        metrics,
		},
	}
}

// tolerant gives an autoscaler a tolerance for scaling down.
func tolerant(tolerance string, a *autoscalingv2.HorizontalPodAutoscaler) *autoscalingv2.HorizontalPodAutoscaler {
	a.Spec.Behavior = &autoscalingv2.HorizontalPodAutoscalerBehavior{
		ScaleDown: &autoscalingv2.HPAScalingRules{Tolerance: ptr.To(resource.MustParse(tolerance))},
	}
	return a
}

func utilization(name corev1.ResourceName) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ResourceMetricSourceType, Resource: &autoscalingv2.ResourceMetricSource{
		Name: name, Target: autoscalingv2.MetricTarget{Type: autoscalingv2.UtilizationMetricType, AverageUtilization: ptr.To[int32](80)},
	}}
}

func containerUtilization(name corev1.ResourceName) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ContainerResourceMetricSourceType, ContainerResource: &autoscalingv2.ContainerResourceMetricSource{
		Name: name, Container: "web", Target: autoscalingv2.MetricTarget{Type: autoscalingv2.UtilizationMetricType, AverageUtilization: ptr.To[int32](80)},
	}}
}

func value() autoscalingv2.MetricTarget {
	return autoscalingv2.MetricTarget{Type: autoscalingv2.ValueMetricType, Value: ptr.To(resource.MustParse("80"))}
}

func averageValue() autoscalingv2.MetricTarget {
	return autoscalingv2.MetricTarget{Type: autoscalingv2.AverageValueMetricType, AverageValue: ptr.To(resource.MustParse("80"))}
}

func external(target autoscalingv2.MetricTarget) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ExternalMetricSourceType, External: &autoscalingv2.ExternalMetricSource{
		Metric: autoscalingv2.MetricIdentifier{Name: "backlog"}, Target: target,
	}}
}

func object(target autoscalingv2.MetricTarget) autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.ObjectMetricSourceType, Object: &autoscalingv2.ObjectMetricSource{
		DescribedObject: autoscalingv2.CrossVersionObjectReference{Kind: "Service", Name: "web"},
		Metric:          autoscalingv2.MetricIdentifier{Name: "waiting"}, Target: target,
	}}
}

func pods() autoscalingv2.MetricSpec {
	return autoscalingv2.MetricSpec{Type: autoscalingv2.PodsMetricSourceType, Pods: &autoscalingv2.PodsMetricSource{
		Metric: autoscalingv2.MetricIdentifier{Name: "requests"}, Target: averageValue(),
	}}
}

// TestAutoscalerWarnings checks that a warning appears exactly if the canary alone can make the
// autoscaler scale up.
func TestAutoscalerWarnings(t *testing.T) {
	const (
		head     = `HorizontalPodAutoscaler "web" scales on `
		counts   = `: it counts the canary's pods too, and may scale up to 100 pods without more load: `
		tolerate = `, or set spec.behavior.scaleDown.tolerance to 500m`
	)
	other := autoscaler(utilization(corev1.ResourceMemory))
	other.Spec.ScaleTargetRef.Name = "cart"
	set := autoscaler(utilization(corev1.ResourceMemory))
	set.Spec.ScaleTargetRef.Kind = "StatefulSet"
	cases := map[string]struct {
		reason     string
		autoscaler *autoscalingv2.HorizontalPodAutoscaler
		// metric simulates the autoscaler's metric. It is nil for autoscalers of other workloads.
		metric metric
		want   []string
	}{
		"Memory": {"Each pod uses its own memory.", autoscaler(utilization(corev1.ResourceMemory)), constant,
			[]string{head + "memory" + counts + "scale on CPU alone" + tolerate}},
		"MemoryOfContainer": {"Each container uses its own memory.", autoscaler(containerUtilization(corev1.ResourceMemory)), constant,
			[]string{head + `memory of container "web"` + counts + "scale on CPU alone" + tolerate}},
		"External": {"A value is one for all pods.", autoscaler(external(value())), constant,
			[]string{head + `the value of metric "backlog"` + counts + "use averageValue" + tolerate}},
		"Object": {"Object metrics behave like external metrics.", autoscaler(object(value())), constant,
			[]string{head + `the value of metric "waiting"` + counts + "use averageValue" + tolerate}},
		"MemoryAndCPU": {"CPU would be followed too late with a tolerance.", autoscaler(utilization(corev1.ResourceCPU), utilization(corev1.ResourceMemory)), constant,
			[]string{head + "memory" + counts + "scale on CPU alone"}},
		"LittleTolerance": {"A full canary takes more.", tolerant("450m", autoscaler(utilization(corev1.ResourceMemory))), constant,
			[]string{head + "memory" + counts + "scale on CPU alone" + tolerate}},
		"Tolerance":       {"With it no canary matters.", tolerant("0.5", autoscaler(utilization(corev1.ResourceMemory))), constant, nil},
		"CPU":             {"More pods have less to do each.", autoscaler(utilization(corev1.ResourceCPU)), sharedLoad, nil},
		"CPUOfContainer":  {"More pods reduce the CPU usage of each container.", autoscaler(containerUtilization(corev1.ResourceCPU)), sharedLoad, nil},
		"Pods":            {"More pods reduce the requests per pod.", autoscaler(pods()), sharedLoad, nil},
		"ExternalAverage": {"A load is divided by a target for each pod.", autoscaler(external(averageValue())), totalLoad, nil},
		"ObjectAverage":   {"Object metrics behave like external metrics.", autoscaler(object(averageValue())), totalLoad, nil},
		"OfOthers":        {"An autoscaler of another Deployment is no concern.", other, nil, nil},
		"OfAnotherKind":   {"An autoscaler of a StatefulSet with the same name is ignored.", set, nil, nil},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c, _ := newTestClient(t, deployment(), tc.autoscaler)
			facts, err := c.Observe(t.Context(), rollout(), nil, true)
			if err != nil {
				t.Fatal(err)
			}
			got, err := c.Warnings(t.Context(), rollout(), facts)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
			if tc.metric == nil {
				return
			}
			down := 0.1
			if behavior := tc.autoscaler.Spec.Behavior; behavior != nil {
				down = behavior.ScaleDown.Tolerance.AsApproximateFloat64()
			}
			if grows := grows(tc.metric, down); grows != (len(tc.want) > 0) {
				t.Errorf("%s The canary makes it scale up: %t, and the warnings are %q", tc.reason, grows, got)
			}
		})
	}
}

// metric returns the desired replicas and the ratio of metric to target for a load, measured in pods.
// size is the Deployment's size, and all includes the canary's pods.
type metric func(load float64, size, all int32) (wanted, ratio float64)

// constant is a metric that more pods do not reduce, such as memory. It meets its target at a load of 10.
func constant(load float64, _, all int32) (wanted, ratio float64) {
	return load / 10 * float64(all), load / 10
}

// sharedLoad is a metric that is spread across all pods, such as CPU.
func sharedLoad(load float64, _, all int32) (wanted, ratio float64) { return load, load / float64(all) }

// totalLoad is a total that the autoscaler divides by the Deployment's size.
func totalLoad(load float64, size, _ int32) (wanted, ratio float64) {
	return load, load / float64(size)
}

// sync simulates one sync of the HorizontalPodAutoscaler controller and returns the new size.
func (m metric) sync(load float64, size, canary int32, down float64) int32 {
	const up = 0.1
	wanted, ratio := m(load, size, size+canary)
	if ratio >= 1-down && ratio <= 1+up {
		return size
	}
	return min(max(int32(math.Ceil(wanted)), 1), maxReplicas)
}

// grows reports whether a canary of any size makes the autoscaler add unneeded pods under constant load.
func grows(m metric, down float64) bool {
	const syncs = 50
	for load := 1.0; load <= 11; load += 0.25 {
		for weight := int32(1); weight <= 100; weight++ {
			size := int32(10)
			for range syncs {
				size = m.sync(load, size, 0, down)
			}
			enough := max(size, int32(math.Ceil(load)))
			for range syncs {
				size = m.sync(load, size, (size*weight+99)/100, down)
			}
			if size > enough {
				return true
			}
		}
	}
	return false
}
