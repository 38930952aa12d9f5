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
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/internal/serviceproxy"
)

const kindPodMonitor, kindServiceMonitor = "PodMonitor", "ServiceMonitor"

var operatorAPI = schema.GroupVersion{Group: "monitoring.coreos.com", Version: "v1"}

// listOperated returns the objects of one of the Prometheus Operator's kinds. If the user may not list all, it
// returns those in namespace, along with the error.
func listOperated[T any](ctx context.Context, c *Cluster, kind, namespace string) (all []T, err error) {
	items, err := c.listKind(ctx, "", operatorAPI.WithKind(kind))
	if err != nil && namespace != "" {
		items, _ = c.listKind(ctx, namespace, operatorAPI.WithKind(kind))
	}
	for _, item := range items {
		if o := new(T); runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, o) == nil {
			all = append(all, *o)
		}
	}
	return all, err
}

// A server has the fields by which a Prometheus object selects its monitors.
type server struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		PodMonitorSelector              *metav1.LabelSelector `json:"podMonitorSelector"`
		PodMonitorNamespaceSelector     *metav1.LabelSelector `json:"podMonitorNamespaceSelector"`
		ServiceMonitorSelector          *metav1.LabelSelector `json:"serviceMonitorSelector"`
		ServiceMonitorNamespaceSelector *metav1.LabelSelector `json:"serviceMonitorNamespaceSelector"`
	} `json:"spec"`
}

func (s server) String() string { return "Prometheus " + s.Namespace + "/" + s.Name }

// serversAt returns the Prometheus objects that may be behind an address. That is all, unless it names a Service.
func (c *Cluster) serversAt(ctx context.Context, address string) ([]server, error) {
	service, _ := serviceproxy.Parse(address) // The namespace is then empty.
	all, err := listOperated[server](ctx, c, "Prometheus", service.Namespace)
	return slices.DeleteFunc(all, func(s server) bool { return service.Namespace != "" && s.Namespace != service.Namespace }), err
}

// whyIgnored returns why s does not select m, with the remedy, or "".
func (c *Cluster) whyIgnored(ctx context.Context, s server, m monitor) string {
	field, selector, namespaces := "spec.podMonitor", s.Spec.PodMonitorSelector, s.Spec.PodMonitorNamespaceSelector
	if m.Kind == kindServiceMonitor {
		field, selector, namespaces = "spec.serviceMonitor", s.Spec.ServiceMonitorSelector, s.Spec.ServiceMonitorNamespaceSelector
	}
	var namespace corev1.Namespace
	switch {
	case selector == nil:
		return fmt.Sprintf("%s selects no %s: set its %sSelector", s, m.Kind, field)
	case namespaces == nil && m.Namespace != s.Namespace:
		return fmt.Sprintf("%s selects %ss only in its own namespace: set its %sNamespaceSelector", s, m.Kind, field)
	case namespaces != nil && c.Get(ctx, client.ObjectKey{Name: m.Namespace}, &namespace) == nil && !Matches(namespaces, namespace.Labels):
		return fmt.Sprintf("%s ignores the %ss in namespace %s: label the namespace with %s", s, m.Kind, m.Namespace, metav1.FormatLabelSelector(namespaces))
	case !Matches(selector, m.Labels):
		return fmt.Sprintf("%s ignores %s: label it with %s", s, m, metav1.FormatLabelSelector(selector))
	}
	return ""
}

// Matches reports whether a selector is valid and selects the labels.
func Matches(selector *metav1.LabelSelector, set labels.Set) bool {
	s, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && s.Matches(set)
}

// requiredLabels returns the labels that an object needs to match a selector.
func requiredLabels(selector *metav1.LabelSelector) labels.Set {
	if selector == nil {
		return nil
	}
	set := labels.Set{}
	for _, e := range selector.MatchExpressions {
		if e.Operator == metav1.LabelSelectorOpIn && len(e.Values) > 0 {
			set[e.Key] = e.Values[0]
		} else if e.Operator == metav1.LabelSelectorOpExists && !set.Has(e.Key) {
			set[e.Key] = "true"
		}
	}
	return labels.Merge(set, selector.MatchLabels)
}
