package dashboard

import (
	"context"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/dashboard/picture"
	"github.com/weir-dev/weir/rollout/analysis"
)

// maxPlotAge is how long plots count as current.
const maxPlotAge = 45 * time.Second

// metricsView has a plot of each metric.
type metricsView struct {
	Plots []picture.Plot
	// Note explains why Plots is empty or stale.
	Note string
	// StaleSince is when Plots were read if they are stale, and otherwise nil.
	StaleSince *time.Time
	// OfStep is true if the plots cover one step instead of the whole release.
	OfStep bool
}

// metricsOf returns the cached plots of the latest release without waiting. An open page gets newer
// plots when it polls.
func (d *dashboard) metricsOf(ctx context.Context, r *v1alpha1.Rollout, steps []time.Time) *metricsView {
	if d.API == nil && d.Prometheus == nil {
		return nil
	}
	known, ok := d.curves.Of(ctx, r)
	view := &metricsView{Note: known.Problem, OfStep: r.Spec.IsStatefulSet()}
	for _, p := range known.Plots {
		view.Plots = append(view.Plots, p.WithSteps(steps))
	}
	if len(known.Plots) > 0 && (known.Problem != "" || d.now().Sub(known.ReadAt) > maxPlotAge) {
		view.StaleSince = &known.ReadAt
	}
	switch {
	case !ok:
		return nil
	case known.Problem != "":
	case len(known.Plots) == 0:
		view.Note = "loading metrics"
	case analysis.IsRolling(&r.Status) && r.Spec.Traffic != nil:
		view.Note = "during the rolling update, a plot of a signal counts the requests of both versions as stable"
	}
	return view
}
