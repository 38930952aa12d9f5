package generate

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// findSource returns the MetricSource that the template uses, which may be new. If it cannot tell which
// address the controller should use, it warns, unless the metrics cannot be read without one.
func (g *generator) findSource(ctx context.Context, isNeeded bool) (*v1alpha1.MetricSource, error) {
	var list v1alpha1.MetricSourceList
	listErr := g.cluster.List(ctx, &list)
	if meta.IsNoMatchError(listErr) {
		listErr = nil
		g.warn("Weir is not installed in this cluster: install it before you apply this")
	}
	defaults := slices.DeleteFunc(slices.Clone(list.Items), func(s v1alpha1.MetricSource) bool { return !isDefault(&s) })
	source, err := g.cluster.Choose(ctx, g.candidates(ctx, list.Items, len(defaults) == 1), g.workload, g.now)
	switch {
	case err != nil && isNeeded:
		return nil, errors.Join(err, listErr)
	case listErr != nil:
		g.warn("the template needs a default MetricSource, so ask an administrator whether there is one: %v", listErr)
		return cmp.Or(source, g.cluster.Unsaved("")), nil
	case err != nil:
		g.warn("no release starts without a default MetricSource, and the address of Prometheus within the cluster is not known: " +
			"pass it with --prometheus http://SERVICE.NAMESPACE:PORT, or create the MetricSource as docs/analysis/metric-sources.md shows")
		return g.cluster.Unsaved(""), nil
	case source.Name == "":
		g.Source = source
		source.Name = freeName("prometheus", func(name string) bool {
			return slices.ContainsFunc(list.Items, func(s v1alpha1.MetricSource) bool { return s.Name == name })
		})
		if len(defaults) == 0 {
			source.Annotations = map[string]string{v1alpha1.DefaultMetricSourceAnnotation: "true"}
		}
		g.note("The new MetricSource %s lets all namespaces query %s", source.Name, source.Spec.Prometheus.URL)
		if g.cluster.HasCredentials {
			g.warn("the controller needs the credentials too: put the file of --http-config into a Secret in Weir's namespace, " +
				"as config.yaml, and name it in spec.prometheus.httpConfigSecretRef")
		}
	case !isLocal(g.cluster.Flags.URL) && g.cluster.Flags.URL != source.Spec.Prometheus.URL:
		g.warn("releases ask MetricSource %s at %s: if --prometheus names another server, create a MetricSource for it, and set metricSourceName in the template",
			source.Name, source.Spec.Prometheus.URL)
	}
	if g.Template.Spec.MetricSourceName != "" || !isDefault(source) || len(defaults) > 1 {
		g.Template.Spec.MetricSourceName = source.Name
	}
	if !meta.IsStatusConditionTrue(source.Status.Conditions, v1alpha1.ConditionReady) {
		if ready := meta.FindStatusCondition(source.Status.Conditions, v1alpha1.ConditionReady); ready != nil {
			g.warn("MetricSource %s is not ready: %s", source.Name, ready.Message)
		}
		g.warn("%s", g.cluster.BlockedPort(ctx, source.Spec.Prometheus.URL))
	}
	return source, nil
}

// candidates returns the MetricSources that may fit. Those without a name do not exist yet.
func (g *generator) candidates(ctx context.Context, existing []v1alpha1.MetricSource, hasDefault bool) (all []*v1alpha1.MetricSource) {
	given := g.cluster.Flags.URL
	for _, fits := range []func(*v1alpha1.MetricSource) bool{
		func(s *v1alpha1.MetricSource) bool { return s.Name == g.Template.Spec.MetricSourceName },
		func(s *v1alpha1.MetricSource) bool { return s.Spec.Prometheus.URL == given && len(all) == 0 },
		func(s *v1alpha1.MetricSource) bool { return hasDefault && isDefault(s) },
		func(*v1alpha1.MetricSource) bool { return isLocal(given) },
	} {
		for i := range existing {
			if s := &existing[i]; s.Spec.Prometheus != nil && fits(s) {
				all = append(all, s)
			}
		}
		if len(all) > 0 {
			return all
		}
	}
	if !isLocal(given) {
		return append(all, g.cluster.Unsaved(given))
	}
	for _, address := range g.cluster.Servers(ctx, g.workload.Namespace) {
		all = append(all, g.cluster.Unsaved(address))
	}
	return all
}

func isDefault(s *v1alpha1.MetricSource) bool {
	return s.Annotations[v1alpha1.DefaultMetricSourceAnnotation] == "true"
}

// isLocal reports whether an address is empty or works only on the user's machine.
func isLocal(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return true
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // The zero address is neither of the two.
	return u.Hostname() == "" || ip.IsLoopback() || ip.IsUnspecified() || strings.HasSuffix("."+strings.ToLower(u.Hostname()), ".localhost")
}
