package evaluate

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// Alone returns a copy of r with only the metric at the given template and metric indexes. The metric
// keeps the significance level that it has in the full request.
func Alone(r metrics.Request, template, metric int) metrics.Request {
	r.FalseRollbackRate = cmp.Or(r.FalseRollbackRate, defaultAlpha) / float64(max(1, countTests(&r)))
	t := r.Templates[template]
	t.Spec.Metrics = []v1alpha1.Metric{t.Spec.Metrics[metric]}
	r.Templates = []metrics.Template{t}
	return r
}
