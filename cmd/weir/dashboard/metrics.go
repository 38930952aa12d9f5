package dashboard

import (
	"context"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/dashboard/picture"
)

// metricsView has a plot of each metric.
type metricsView struct {
	Plots []picture.Plot
	// Note explains why Plots is empty or stale.
	Note string
}

// metricsOf returns the cached plots of the latest release without waiting. An open page gets newer
// plots through its stream.
func (d *dashboard) metricsOf(ctx context.Context, r *v1alpha1.Rollout) *metricsView {
	if d.API == nil && d.Prometheus == nil {
		return nil
	}
	known, ok := d.curves.Of(ctx, r)
	switch {
	case !ok:
		return nil
	case len(known.Plots) == 0 && known.Problem == "":
		return &metricsView{Note: "loading metrics"}
	}
	return &metricsView{Plots: known.Plots, Note: known.Problem}
}
