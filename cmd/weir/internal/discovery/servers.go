package discovery

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// maxServers limits the Services that are tried.
const maxServers = 8

var (
	// serverName matches the Services of the usual charts and operators. kube-prometheus-stack
	// puts its own name before that of each component.
	serverName = regexp.MustCompile(`(^|-)(prometheus(-server|-k8s|-operated|-service|-svc)?|thanos-query|victoria-metrics-single-server)$|^vmsingle-`)
	// usualNamespaces are searched if the user may not list all Services.
	usualNamespaces = []string{"monitoring", "prometheus", "observability", "istio-system", "linkerd-viz"}
)

// Servers returns the addresses of the Services that are named like a Prometheus.
func (c *Cluster) Servers(ctx context.Context, namespace string) []string {
	var all corev1.ServiceList
	if c.List(ctx, &all) != nil {
		for _, name := range append([]string{namespace}, usualNamespaces...) {
			if list := new(corev1.ServiceList); c.List(ctx, list, client.InNamespace(name)) == nil {
				all.Items = append(all.Items, list.Items...)
			}
		}
	}
	found := slices.DeleteFunc(all.Items, func(s corev1.Service) bool { return !serverName.MatchString(s.Name) || len(s.Spec.Ports) == 0 })
	var addresses []string
	for _, s := range found {
		// The Operator adds a headless Service for the same pods.
		if s.Spec.ClusterIP == corev1.ClusterIPNone && slices.ContainsFunc(found, func(other corev1.Service) bool {
			return other.Namespace == s.Namespace && other.Spec.ClusterIP != corev1.ClusterIPNone
		}) {
			continue
		}
		port := s.Spec.Ports[max(0, slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool {
			return p.Port == 9090 || slices.Contains([]string{"web", "http", "http-web"}, p.Name)
		}))]
		addresses = append(addresses, fmt.Sprintf("http://%s.%s.svc:%d", s.Name, s.Namespace, port.Port))
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// Unsaved returns a MetricSource without a name, with the labels in Flags.
func (c *Cluster) Unsaved(address string) *v1alpha1.MetricSource {
	spec := c.Flags
	spec.URL = address
	return &v1alpha1.MetricSource{Spec: v1alpha1.MetricSourceSpec{Type: v1alpha1.SourcePrometheus, Prometheus: &spec}}
}

// Choose returns the only candidate, or else the only one that scrapes w.
func (c *Cluster) Choose(ctx context.Context, candidates []*v1alpha1.MetricSource, w *Workload, now time.Time) (*v1alpha1.MetricSource, error) {
	switch len(candidates) {
	case 0:
		return nil, errors.New("found neither a MetricSource nor a Service of Prometheus: pass its address with --prometheus URL")
	case 1:
		return candidates[0], nil
	}
	var fit []*v1alpha1.MetricSource
	var tried []string
	for _, candidate := range candidates[:min(len(candidates), maxServers)] {
		result := "does not answer you"
		if source, err := c.connect(ctx, *candidate.Spec.Prometheus); err == nil {
			if pods, err := (&Source{Source: source, Object: candidate, cluster: c}).Scraped(ctx, w, now); err == nil || pods.Label != "" || metrics.MixedSeries.Describes(err) {
				fit, result = append(fit, candidate), "scrapes it"
			} else if errors.Is(err, ErrNotScraped) {
				result = "does not scrape it"
			}
			source.Close()
		}
		tried = append(tried, candidate.Spec.Prometheus.URL+" "+result)
	}
	if len(fit) == 1 && len(candidates) <= maxServers {
		return fit[0], nil
	}
	return nil, fmt.Errorf("cannot tell which of %d servers has the metrics of %s (%s): choose one with --prometheus URL", len(candidates), w, strings.Join(tried, "; "))
}
