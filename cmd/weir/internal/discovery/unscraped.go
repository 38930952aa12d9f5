package discovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/weir-dev/weir/metrics"
)

// A MissingMonitorError means that a Prometheus would scrape the pods if a PodMonitor existed.
type MissingMonitorError struct {
	// Monitor is that PodMonitor, without its spec.
	Monitor metav1.PartialObjectMetadata
	Spec    PodMonitorSpec
	message string
}

func (e *MissingMonitorError) Error() string { return e.message }

// PodMonitorSpec has the fields that a new PodMonitor needs.
type PodMonitorSpec struct {
	Selector  *metav1.LabelSelector `json:"selector"`
	Endpoints []metricsEndpoint     `json:"podMetricsEndpoints"`
}

type metricsEndpoint struct {
	Port       string `json:"port,omitempty"`
	PortNumber int32  `json:"portNumber,omitempty"`
	Path       string `json:"path,omitempty"`
	Scheme     string `json:"scheme,omitempty"`
}

// whyUnscraped explains how to make the Prometheus at an address scrape w. The result is never nil.
func (c *Cluster) whyUnscraped(ctx context.Context, w *Workload, address string) error {
	servers, err := c.serversAt(ctx, address)
	switch {
	case len(servers) == 0 && err != nil:
		return fmt.Errorf("ask an administrator which labels a PodMonitor needs, such as release with kube-prometheus-stack (%w)", err)
	case len(servers) == 0:
		return c.withoutServer(w)
	}
	services, _ := c.Services(ctx, w) // Other checks report the error.
	serviceMonitors, serviceErr := listOperated[monitor](ctx, c, kindServiceMonitor, w.Namespace)
	podMonitors, podErr := listOperated[monitor](ctx, c, kindPodMonitor, w.Namespace)
	var ignored string
	for _, m := range slices.Concat(podMonitors, serviceMonitors) {
		if !m.leadsTo(w, services) {
			continue
		}
		for _, s := range servers {
			why := c.whyIgnored(ctx, s, m)
			if why == "" {
				return fmt.Errorf("%s selects %s: wait for a scrape, or check that the monitor names a port that exists", s, m)
			}
			ignored = cmp.Or(ignored, why)
		}
	}
	if ignored != "" {
		return fmt.Errorf("%s, and wait for a scrape", ignored)
	}
	// A new monitor must neither replace another nor repeat one that the user cannot see.
	isNew := cmp.Or(serviceErr, podErr) == nil && !slices.ContainsFunc(podMonitors, func(m monitor) bool { return m.Namespace == w.Namespace && m.Name == w.Name })
	for _, s := range servers {
		m := monitor{
			TypeMeta:   metav1.TypeMeta{APIVersion: operatorAPI.String(), Kind: kindPodMonitor},
			ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: w.Name, Labels: requiredLabels(s.Spec.PodMonitorSelector)},
		}
		if ignored = c.whyIgnored(ctx, s, m); ignored == "" {
			return missingMonitor(w, s, m, isNew)
		}
	}
	return fmt.Errorf("%s, and add a PodMonitor", ignored)
}

// missingMonitor asks for m, which s selects. It returns a [MissingMonitorError] if m is new and the port is clear.
func missingMonitor(w *Workload, s server, m monitor, isNew bool) error {
	message := s.String() + " needs a PodMonitor"
	if len(m.Labels) > 0 {
		message += " labeled " + labels.Set(m.Labels).String()
	}
	switch endpoint, ok := w.metricsEndpoint(); {
	case !isNew:
		return fmt.Errorf("%s: add one for these pods", message)
	case !ok:
		return fmt.Errorf("%s, and the pods do not show which port has the metrics: add one, or declare a container port named metrics for init to print it", message)
	default:
		return &MissingMonitorError{
			Monitor: metav1.PartialObjectMetadata{TypeMeta: m.TypeMeta, ObjectMeta: m.ObjectMeta},
			Spec:    PodMonitorSpec{Selector: w.selector, Endpoints: []metricsEndpoint{endpoint}},
			message: message,
		}
	}
}

// withoutServer returns the advice for a Prometheus whose configuration is not known.
func (c *Cluster) withoutServer(w *Workload) error {
	advice := "if Prometheus reads annotations, give the pods prometheus.io/scrape and prometheus.io/port"
	if w.Template.Annotations["prometheus.io/scrape"] == "true" {
		advice = "the pods have the annotation prometheus.io/scrape, so wait for a scrape if they are new"
	}
	if _, err := c.RESTMapper().RESTMapping(operatorAPI.WithKind(kindPodMonitor).GroupKind()); !meta.IsNoMatchError(err) {
		return fmt.Errorf("%s; otherwise, add a PodMonitor with the labels that Prometheus selects", advice)
	}
	return fmt.Errorf("%s; otherwise, add them to its scrape_configs, because the cluster has no kind PodMonitor", advice)
}

// metricsEndpoint returns the declared port that the annotations name, or else the one named for metrics, or else
// the only one if it serves HTTP.
func (w *Workload) metricsEndpoint() (e metricsEndpoint, ok bool) {
	var ports []corev1.ContainerPort
	hasHTTPProbe := false
	for _, container := range slices.Concat(w.Template.Spec.Containers, w.Template.Spec.InitContainers) {
		ports = append(ports, container.Ports...)
		if p := container.ReadinessProbe; p != nil && p.HTTPGet != nil && len(container.Ports) == 1 {
			hasHTTPProbe = slices.Contains([]string{container.Ports[0].Name, fmt.Sprint(container.Ports[0].ContainerPort)}, p.HTTPGet.Port.String())
		}
	}
	annotations := w.Template.Annotations
	if number := annotations["prometheus.io/port"]; number != "" {
		ports = slices.DeleteFunc(ports, func(p corev1.ContainerPort) bool { return fmt.Sprint(p.ContainerPort) != number })
	} else if len(ports) != 1 || ports[0].Name != "http" && ports[0].Name != "web" && !hasHTTPProbe {
		ports = slices.DeleteFunc(ports, func(p corev1.ContainerPort) bool { return !IsMetricsPort(p.Name) })
	}
	if len(ports) != 1 {
		return e, false
	}
	e = metricsEndpoint{Port: ports[0].Name, Path: annotations["prometheus.io/path"], Scheme: annotations["prometheus.io/scheme"]}
	if e.Port == "" {
		e.PortNumber = ports[0].ContainerPort
	}
	if e.Path == "" && slices.ContainsFunc(w.Probes, func(p metrics.Probe) bool { return strings.HasPrefix(p.Path, "/actuator/health") }) {
		e.Path = "/actuator/prometheus"
	}
	return e, true
}

// IsMetricsPort reports whether the name of a port says that it is for Prometheus.
func IsMetricsPort(name string) bool {
	return strings.Contains(name, "metrics") || strings.Contains(name, "prometheus") || strings.HasSuffix(name, "prom")
}
