package evaluate

import (
	"context"
	"time"

	"github.com/weir-dev/weir/metrics"
)

// ReasonFewLooks is the former name of ReasonFewEvaluations.
//
// Deprecated: Use [ReasonFewEvaluations].
const ReasonFewLooks = ReasonFewEvaluations

// Blind is the former name of EmptyMetric.
//
// Deprecated: Use [EmptyMetric].
type Blind = EmptyMetric

// Foresee is the former name of Preflight.
//
// Deprecated: Use [Preflight].
func Foresee(ctx context.Context, source metrics.Source, template metrics.Template, namespace, workload string, now time.Time) (empty *EmptyMetric, known bool, err error) {
	return Preflight(ctx, source, template, namespace, workload, now)
}
