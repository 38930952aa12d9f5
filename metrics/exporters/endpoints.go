package exporters

import (
	"maps"
	"regexp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
)

// maxRoutes is the number of values above which a label is assumed to hold raw paths.
const maxRoutes = 200

// identifier matches a path that has a query, or a segment that is a number, a UUID or a hash.
var identifier = regexp.MustCompile(`(?i)/(\d+|[0-9a-f-]{16,})(/|$)|\?\w+=`)

// endpointLabels returns the labels that name the endpoint of the series, or nil if they lack the label path.
func endpointLabels(labels promql.Metric, path string) *v1alpha1.LabelNames {
	if labels[path] == nil {
		return nil
	}
	names := v1alpha1.LabelNames{"method", "http_request_method", "http.request.method", "http_method", path, "grpc_method", "rpc_method"}
	names = slices.DeleteFunc(names, func(name string) bool { return labels[name] == nil })
	if len(names) > 2 {
		names = v1alpha1.LabelNames{path} // It is not clear which one has the method.
	}
	return &names
}

// otherPath returns a label besides path that seems to name the endpoints of the series, or "".
func otherPath(series []metrics.Series, path string) string {
	if len(series) == 0 {
		return ""
	}
	labels := maps.Clone(series[0].Labels)
	delete(labels, path)
	other, _ := probes.Path(labels)
	return other
}

// hasRawPaths reports whether a label seems to hold the paths of requests instead of route templates.
func (l library) hasRawPaths(series []metrics.Series, label string) bool {
	if l.name != "" && label != "path" && label != "http_target" { // The other labels of known libraries come from their routers.
		return false
	}
	paths := map[string]bool{}
	for _, s := range series {
		if promql.StatusClass(s.Labels) == 4 { // Bots request any path.
			continue
		}
		if paths[s.Labels[label]] = true; len(paths) > maxRoutes || identifier.MatchString(s.Labels[label]) {
			return true
		}
	}
	return false
}

// HasLabels reports whether each of the labels occurs in the series of a Ratio's total or a Latency's histogram.
func (s Snapshot) HasLabels(m v1alpha1.Metric, labels []string) bool {
	name := metricName(m)
	if m.Latency != nil {
		name += "_count"
	}
	found := s.describe(name)
	return !slices.ContainsFunc(labels, func(label string) bool { return found[label] == nil })
}
