package evaluate

import (
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/placeholder"
)

// PodLabels returns the keys of the pod labels by which the templates select a version.
func PodLabels(templates ...metrics.Template) []string {
	var keys []string
	for _, t := range templates {
		for _, m := range t.Spec.Metrics {
			if m.Condition == nil || m.Condition.Datadog == nil {
				continue
			}
			for _, name := range placeholder.Names(m.Condition.Datadog.Query) {
				if _, key, ok := placeholder.Label(name); ok {
					keys = append(keys, key)
				}
			}
		}
	}
	return keys
}
