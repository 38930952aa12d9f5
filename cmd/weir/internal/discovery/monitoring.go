package discovery

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
)

// A monitor has the fields by which a ServiceMonitor or a PodMonitor selects its targets.
type monitor struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Selector          metav1.LabelSelector `json:"selector"`
		NamespaceSelector struct {
			Any        bool     `json:"any"`
			MatchNames []string `json:"matchNames"`
		} `json:"namespaceSelector"`
	} `json:"spec"`
}

func (m monitor) selects(namespace string, set labels.Set) bool {
	selector, err := metav1.LabelSelectorAsSelector(&m.Spec.Selector)
	in := m.Spec.NamespaceSelector
	return err == nil && selector.Matches(set) && (in.Any || slices.Contains(in.MatchNames, namespace) || len(in.MatchNames) == 0 && m.Namespace == namespace)
}

// monitors returns those of a kind that the user can see.
func (c *Cluster) monitors(ctx context.Context, kind, namespace string) (all []monitor) {
	gvk := schema.GroupVersionKind{Group: "monitoring.coreos.com", Version: "v1", Kind: kind}
	items, err := c.listKind(ctx, "", gvk)
	if err != nil {
		items, _ = c.listKind(ctx, namespace, gvk) // A release also reports a canary that is not scraped.
	}
	for _, item := range items {
		if m := new(monitor); runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, m) == nil {
			all = append(all, *m)
		}
	}
	return all
}

// MissedCanary returns a warning if ServiceMonitors select some of the workload's Services, but none that will
// lead to the canary. split are the Services whose traffic is split.
func (c *Cluster) MissedCanary(ctx context.Context, traffic *v1alpha1.Traffic, w *Workload, services, split []corev1.Service) (warning string) {
	if traffic == nil || traffic.OtherCallers == v1alpha1.OtherCallersShared {
		return ""
	}
	for _, m := range c.monitors(ctx, "ServiceMonitor", w.Namespace) {
		for _, s := range services {
			switch {
			case !m.selects(w.Namespace, s.Labels):
			case len(traffic.RouteRefs) == 0 && slices.Contains(traffic.ServiceRefs, v1alpha1.ServiceReference{Name: s.Name}),
				slices.ContainsFunc(split, func(b corev1.Service) bool { return b.Name == s.Name }) && m.selects(w.Namespace, workload.CopyLabels(s.Labels)):
				return ""
			default:
				warning = fmt.Sprintf("ServiceMonitor %s/%s will miss the canary, because Service %s selects only stable pods during a release, "+
					"and no canary Service gets the labels that it selects: use a PodMonitor instead", m.Namespace, m.Name, s.Name)
			}
		}
	}
	if warning != "" && slices.ContainsFunc(c.monitors(ctx, "PodMonitor", w.Namespace), func(m monitor) bool { return m.selects(w.Namespace, w.podLabels) }) {
		return ""
	}
	return warning
}
