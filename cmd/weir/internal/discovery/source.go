package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/serviceproxy"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// Lately is how far back series are looked up.
const Lately = 5 * time.Minute

// ErrNotScraped means that Prometheus answers, but has no usable samples of a workload's pods.
var ErrNotScraped = errors.New("the pods' metrics are not available")

// A Source is a connection to the Prometheus of a MetricSource.
type Source struct {
	*prometheus.Source
	// Object has no resource version if it does not exist in the cluster.
	Object  *v1alpha1.MetricSource
	address string
	cluster *Cluster
}

// Open connects to the Prometheus of a MetricSource, at the address in Flags if there is one.
func (c *Cluster) Open(ctx context.Context, object *v1alpha1.MetricSource) (*Source, error) {
	spec := *object.Spec.Prometheus
	if c.Flags.Delay != "" && c.Flags.Delay != spec.Delay {
		return nil, fmt.Errorf("releases use the delay of MetricSource %s: set spec.prometheus.delay there, and leave out --delay", object.Name)
	}
	if c.Flags.Matchers != "" && c.Flags.Matchers != spec.Matchers {
		return nil, fmt.Errorf("releases use the matchers %#q of MetricSource %s: set spec.prometheus.matchers there, and leave out --matchers", spec.Matchers, object.Name)
	}
	spec.URL = cmp.Or(c.Flags.URL, spec.URL)
	source, err := c.connect(ctx, spec)
	switch {
	case err == nil:
		return &Source{source, object, spec.URL, c}, nil
	case metrics.NoSeries.Describes(err): // The server has answered.
		return nil, err
	case c.Flags.URL == "", !c.MayDial(ctx, spec.URL):
		err = fmt.Errorf("%w: pass an address that you can reach, such as that of 'kubectl port-forward', with --prometheus URL", err)
	}
	if spec.HTTPConfigSecretRef != nil && !c.HasCredentials {
		err = fmt.Errorf("%w; pass its credentials with --http-config", err)
	}
	return nil, err
}

// connect goes through the API server if the address names a Service. It connects directly otherwise,
// and if that fails for an address that the user gave, as far as [Cluster.MayDial] allows.
func (c *Cluster) connect(ctx context.Context, spec v1alpha1.PrometheusSource) (*prometheus.Source, error) {
	checked := func(source *prometheus.Source, err error) (*prometheus.Source, error) {
		if err != nil {
			return nil, err
		}
		if err := source.Check(ctx); err != nil {
			source.Close()
			return nil, fmt.Errorf("cannot ask %s: %w", spec.URL, err)
		}
		return source, nil
	}
	if service, err := serviceproxy.Parse(spec.URL); err == nil {
		source, err := checked(service.Open(c.API, spec))
		if err == nil || metrics.NoSeries.Describes(err) {
			return source, err
		}
		if spec.URL != c.Flags.URL || !c.MayDial(ctx, spec.URL) {
			return nil, fmt.Errorf("%w (through the API server, which takes the right to get services/proxy in namespace %s)", err, service.Namespace)
		}
	} else if !c.MayDial(ctx, spec.URL) {
		return nil, fmt.Errorf("%s may be valid only inside the cluster, and the API server forwards requests only to SERVICE.NAMESPACE", spec.URL)
	}
	return checked(c.Direct(spec))
}

// usualLabels are the labels for the pod and its namespace in common scrape configurations.
var usualLabels = [][2]string{
	{"pod", "namespace"}, {"kubernetes_pod_name", "kubernetes_namespace"}, {"pod_name", "namespace"},
	{"k8s_pod_name", "k8s_namespace_name"}, {"k8s.pod.name", "k8s.namespace.name"},
}

// Scraped returns a few pods of w whose last scrape succeeded. If there are none, the error wraps
// [ErrNotScraped]. If only the MetricSource's labels are wrong, the result still has the right ones.
func (s *Source) Scraped(ctx context.Context, w *Workload, now time.Time) (metrics.Owners, error) {
	const enough = 4
	now = metrics.CompleteUntil(s, now)
	pod, namespace := s.Object.Spec.Prometheus.Labels()
	for i, labels := range append([][2]string{{pod, namespace}}, usualLabels...) {
		pods := w.Pods
		pods.Label, pods.NamespaceLabel = labels[0], labels[1]
		series, err := s.Counters(ctx, "up", pods, now.Add(-Lately), now)
		switch {
		case err != nil && i == 0: // The server may refuse the other labels.
			return metrics.Owners{}, err
		case len(series) == 0:
			continue
		case i > 0:
			return pods, fmt.Errorf("%w under the label %s: set podLabel: %s and namespaceLabel: %s in the MetricSource", ErrNotScraped, pod, labels[0], labels[1])
		}
		slices.SortStableFunc(series, func(a, b metrics.Series) int {
			return slices.Index(w.Pods.Names, a.Owner) - slices.Index(w.Pods.Names, b.Owner)
		})
		pods = metrics.Owners{Namespace: w.Namespace, WorkloadKind: w.Kind}
		for _, up := range series {
			if n := len(up.Samples); n > 0 && up.Samples[n-1].Value > 0 && len(pods.Names) < enough {
				pods.Names = append(pods.Names, up.Owner)
			}
		}
		if len(pods.Names) == 0 {
			return pods, fmt.Errorf("%w, because every scrape of %s fails: the page Targets of Prometheus shows why", ErrNotScraped, w)
		}
		// This fails if the source has pods of w in several clusters. The names of a Deployment's pods differ
		// between clusters, so only the whole workload shows that.
		_, err = s.Counters(ctx, "up", metrics.Owners{Namespace: w.Namespace, Workload: w.Name, WorkloadKind: w.Kind}, now.Add(-Lately), now)
		return pods, err
	}
	return metrics.Owners{}, fmt.Errorf("%w, because %s has no samples of a running pod of %s with the labels %s and %s: %w",
		ErrNotScraped, s.address, w, pod, namespace, s.cluster.whyUnscraped(ctx, w, s.Object.Spec.Prometheus.URL))
}
