package lint

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
)

// scaledObject has the fields of KEDA's ScaledObject that affect a release.
type scaledObject struct {
	name string
	Spec struct {
		ScaleTargetRef   v1alpha1.WorkloadReference `json:"scaleTargetRef"`
		IdleReplicaCount *int32                     `json:"idleReplicaCount"`
		MinReplicaCount  int32                      `json:"minReplicaCount"`
		MaxReplicaCount  *int32                     `json:"maxReplicaCount"`
		Triggers         []trigger                  `json:"triggers"`
	} `json:"spec"`
}

type trigger struct {
	Type     string         `json:"type"`
	Metadata map[string]any `json:"metadata"`
}

// fillsPartitions reports whether s evidently can ask for a pod for every Kafka partition. The number of
// partitions is unknown, so any maxReplicaCount is assumed to be lower unless s allows idle consumers.
func (s *scaledObject) fillsPartitions() bool {
	return slices.ContainsFunc(s.Spec.Triggers, func(t trigger) bool {
		idle, _ := t.Metadata["allowIdleConsumers"].(string)
		return (t.Type == "kafka" || t.Type == "apache-kafka") && (s.Spec.MaxReplicaCount == nil || strings.EqualFold(idle, "true"))
	})
}

// namespaced is a value from a manifest, whose namespace may be omitted.
type namespaced[T any] struct {
	namespace string
	value     T
}

// find returns the first value that may be in namespace and satisfies match, which may be nil.
func find[T any](list []namespaced[T], namespace string, match func(T) bool) (value T, ok bool) {
	for _, n := range list {
		if mayEqual(n.namespace, namespace) && (match == nil || match(n.value)) {
			return n.value, true
		}
	}
	return value, false
}

// consumerIndex holds the objects that show how a workload gets its work.
type consumerIndex struct {
	// scalers are keyed by the kind and name of their target.
	scalers map[[2]string][]namespaced[*scaledObject]
	// autoscalers holds the warnings about HorizontalPodAutoscalers by the name of their StatefulSet.
	autoscalers map[string][]namespaced[string]
	// pods holds the pod labels of Deployments by name.
	pods map[string][]namespaced[labels.Set]
	// selectors holds the selectors of Services by their first label and its value.
	selectors map[[2]string][]namespaced[labels.ValidatedSetSelector]
}

func newConsumerIndex(objects []Object) *consumerIndex {
	c := &consumerIndex{
		scalers:     map[[2]string][]namespaced[*scaledObject]{},
		autoscalers: map[string][]namespaced[string]{},
		pods:        map[string][]namespaced[labels.Set]{},
		selectors:   map[[2]string][]namespaced[labels.ValidatedSetSelector]{},
	}
	for _, o := range objects {
		switch o.Group + "/" + o.Kind {
		case "keda.sh/ScaledObject":
			if s := (&scaledObject{name: o.Name}); o.Decode(s) == nil {
				key := [2]string{cmp.Or(s.Spec.ScaleTargetRef.Kind, v1alpha1.KindDeployment), s.Spec.ScaleTargetRef.Name}
				c.scalers[key] = append(c.scalers[key], namespaced[*scaledObject]{o.Namespace, s})
			}
		case "autoscaling/HorizontalPodAutoscaler":
			if a := new(autoscalingv2.HorizontalPodAutoscaler); o.Decode(a) == nil && a.Spec.ScaleTargetRef.Kind == v1alpha1.KindStatefulSet {
				name := a.Spec.ScaleTargetRef.Name
				c.autoscalers[name] = append(c.autoscalers[name], namespaced[string]{o.Namespace, workload.StatefulSetAutoscalerWarning(a)})
			}
		case "apps/Deployment":
			if d := new(appsv1.Deployment); o.Decode(d) == nil && len(d.Spec.Template.Labels) > 0 {
				c.pods[o.Name] = append(c.pods[o.Name], namespaced[labels.Set]{o.Namespace, d.Spec.Template.Labels})
			}
		case "/Service":
			if s := new(corev1.Service); o.Decode(s) == nil && len(s.Spec.Selector) > 0 {
				first := slices.Min(slices.Collect(maps.Keys(s.Spec.Selector)))
				key := [2]string{first, s.Spec.Selector[first]}
				c.selectors[key] = append(c.selectors[key], namespaced[labels.ValidatedSetSelector]{o.Namespace, s.Spec.Selector})
			}
		}
	}
	return c
}

// lacksService reports whether the files have r's Deployment, but no Service that selects its pods.
func (c *consumerIndex) lacksService(r *v1alpha1.Rollout) bool {
	pods, known := find(c.pods[r.Spec.WorkloadRef.Name], r.Namespace, nil)
	for label, value := range pods {
		if _, ok := find(c.selectors[[2]string{label, value}], r.Namespace, func(s labels.ValidatedSetSelector) bool { return s.Matches(pods) }); ok {
			return false
		}
	}
	return known
}

// check warns if r's canary may get no work, or if an autoscaler may disturb its releases.
func (c *consumerIndex) check(r *v1alpha1.Rollout, warn warnFunc) {
	spec := &r.Spec
	keepsAddedPods := spec.IsStatefulSet() && spec.OnFailure == v1alpha1.FailureHold
	if text, ok := find(c.autoscalers[spec.WorkloadRef.Name], r.Namespace, func(text string) bool { return text != "" }); ok && keepsAddedPods {
		warn("spec.workloadRef", "%s", text)
	}
	unrouted := spec.Traffic == nil && spec.WorkloadRef.Kind == v1alpha1.KindDeployment
	s, scaled := find(c.scalers[[2]string{spec.WorkloadRef.Kind, spec.WorkloadRef.Name}], r.Namespace, nil)
	if unrouted && spec.Analysis == nil && (scaled || c.lacksService(r)) {
		warn("spec.analysis", "with no route and no analysis, a canary is promoted even if it gets no work or fails every message: add an analysis with a Counters, Ratio or Latency metric")
	}
	if !scaled {
		return
	}
	least, remedy := s.Spec.MinReplicaCount, "set its minReplicaCount to 2 or more"
	if idle := s.Spec.IdleReplicaCount; idle != nil {
		least, remedy = min(least, *idle), "remove its idleReplicaCount and keep its minReplicaCount at 2 or more"
	}
	replaces := spec.Capacity != nil && spec.Capacity.Type == v1alpha1.CapacityReplace
	switch {
	case least == 0 && spec.OnScaledToZero != v1alpha1.ZeroPromote:
		warn("spec.onScaledToZero", "ScaledObject %s can scale to 0 replicas, where a release waits, so it may never end: %s, or set onScaledToZero: Promote to accept untested versions", s.name, remedy)
	case least < 2 && unrouted && replaces:
		warn("spec.capacity.type", "ScaledObject %s can scale to 1 replica, but Replace needs a pod of each version, so a release waits there: %s", s.name, remedy)
	}
	if unrouted && !replaces && s.fillsPartitions() {
		warn("spec.capacity.type", "ScaledObject %s can scale to a pod for each Kafka partition, which leaves none for an extra canary pod: use Replace, or a maxReplicaCount below the number of partitions and no allowIdleConsumers", s.name)
	}
}
