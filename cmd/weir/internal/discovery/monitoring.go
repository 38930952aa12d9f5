package discovery

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
)

// A monitor has the fields by which a ServiceMonitor or a PodMonitor selects its targets.
type monitor struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Selector          metav1.LabelSelector `json:"selector"`
		NamespaceSelector struct {
			Any        bool     `json:"any"`
			MatchNames []string `json:"matchNames"`
		} `json:"namespaceSelector"`
	} `json:"spec"`
}

func (m monitor) String() string { return m.Kind + " " + m.Namespace + "/" + m.Name }

func (m monitor) selects(namespace string, set labels.Set) bool {
	in := m.Spec.NamespaceSelector
	return Matches(&m.Spec.Selector, set) && (in.Any || slices.Contains(in.MatchNames, namespace) || len(in.MatchNames) == 0 && m.Namespace == namespace)
}

// leadsTo reports whether m selects the pods of w, or one of their Services.
func (m monitor) leadsTo(w *Workload, services []corev1.Service) bool {
	if m.Kind == kindPodMonitor {
		return m.selects(w.Namespace, w.podLabels)
	}
	return slices.ContainsFunc(services, func(s corev1.Service) bool { return m.selects(w.Namespace, s.Labels) })
}

// monitors returns those of a kind that lead to w, unless every Prometheus is known to ignore them.
func (c *Cluster) monitors(ctx context.Context, servers []server, kind string, w *Workload, services []corev1.Service) []monitor {
	// A release also reports a canary that is not scraped.
	all, _ := listOperated[monitor](ctx, c, kind, w.Namespace)
	return slices.DeleteFunc(all, func(m monitor) bool {
		return !m.leadsTo(w, services) || len(servers) > 0 && !slices.ContainsFunc(servers, func(s server) bool { return c.whyIgnored(ctx, s, m) == "" })
	})
}

// MissedCanary returns a warning if ServiceMonitors select some of the workload's Services, but none that will
// lead to the canary. split are the Services whose traffic is split.
func (c *Cluster) MissedCanary(ctx context.Context, traffic *v1alpha1.Traffic, w *Workload, services, split []corev1.Service) (warning string) {
	if traffic == nil || traffic.OtherCallers == v1alpha1.OtherCallersShared {
		return ""
	}
	servers, _ := c.serversAt(ctx, "") // Without them, every monitor counts.
	for _, m := range c.monitors(ctx, servers, kindServiceMonitor, w, services) {
		for _, s := range services {
			switch {
			case !m.selects(w.Namespace, s.Labels):
			case len(traffic.RouteRefs) == 0 && slices.Contains(traffic.ServiceRefs, v1alpha1.ServiceReference{Name: s.Name}),
				slices.ContainsFunc(split, func(b corev1.Service) bool { return b.Name == s.Name }) && m.selects(w.Namespace, workload.CopyLabels(s.Labels)):
				return ""
			default:
				warning = fmt.Sprintf("ServiceMonitor %s/%s will miss the canary, because Service %s selects only stable pods during a release, "+
					"and no canary Service gets the labels that it selects: use a PodMonitor instead, and give it the labels of the ServiceMonitor", m.Namespace, m.Name, s.Name)
			}
		}
	}
	if warning != "" && len(c.monitors(ctx, servers, kindPodMonitor, w, nil)) > 0 {
		return ""
	}
	return warning
}
