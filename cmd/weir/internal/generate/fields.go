package generate

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/rollout/words"
)

// keepBy gives m the labels of the stored metric that it replaces, if the pods still have them.
func (g *generator) keepBy(m v1alpha1.Metric, s exporters.Snapshot) {
	fits := func(by *v1alpha1.LabelNames) bool { return by != nil && s.HasLabels(m, *by) }
	for _, old := range g.Template.Spec.Metrics {
		switch {
		case old.Name != m.Name || old.Type != m.Type:
		case m.Ratio != nil && fits(old.Ratio.By):
			m.Ratio.By = old.Ratio.By
		case m.Latency != nil && fits(old.Latency.By):
			m.Latency.By = old.Latency.By
		}
	}
}

// dropUnknownFields removes the fields for which an older CRD would refuse the template.
func (g *generator) dropUnknownFields(schema discovery.Schema) {
	var dropped []string
	drops := func(metric, field string) bool {
		lacks := schema.Lacks("spec", "metrics", metric, field)
		if lacks && !slices.Contains(dropped, field) {
			dropped = append(dropped, field)
		}
		return lacks
	}
	for _, m := range g.Template.Spec.Metrics {
		if m.Latency != nil && m.Latency.By != nil && drops("latency", "by") {
			m.Latency.By = nil
		}
		if m.Ratio == nil {
			continue
		}
		if m.Ratio.Refused != "" && drops("ratio", "refused") {
			m.Ratio.Refused = ""
		}
		if m.Ratio.Active != "" && drops("ratio", "active") {
			m.Ratio.Active = ""
		}
		if m.Ratio.By != nil && drops("ratio", "by") {
			m.Ratio.By = nil
		}
	}
	if len(dropped) > 0 {
		g.warn("the analysis misses some faults, because the cluster's CRDs lack newer fields (%s): upgrade Weir, and run init again", words.Join(", ", dropped...))
	}
}

// dropUnknownRoles makes the metrics required whose role an older CRD would refuse.
func (g *generator) dropUnknownRoles(schema discovery.Schema) {
	for i := range g.Template.Spec.Metrics {
		if m := &g.Template.Spec.Metrics[i]; m.Role != "" && schema.Lacks("spec", "metrics", "role", string(m.Role)) {
			g.warn("each step waits for metric %s to pass, because the cluster's CRDs lack the role %s: upgrade Weir, and run init again", m.Name, m.Role)
			m.Role = ""
		}
	}
}
