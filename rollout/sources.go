package rollout

import (
	"context"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/decide"
)

// observeSources adds the first MetricSource that a release needs and that is down. It reads only the cache, because the
// condition comes from this controller's own probes.
func (r *Reconciler) observeSources(ctx context.Context, o *observation) error {
	status := &o.rollout.Status
	if o.facts.Target.Revision == status.Stable.Revision && !status.Release.Stage.UnderWay() {
		return nil
	}

	for _, template := range o.templates {
		if !slices.ContainsFunc(template.Spec.Metrics, canStopRelease) {
			continue
		}
		source, _, err := analysis.FindSource(ctx, r.Cached, template.Spec.MetricSourceName)
		if err != nil {
			return fmt.Errorf("cannot tell whether the MetricSource answers: %w", err)
		}
		if outage := analysis.Outage(source); outage != nil {
			o.input.DownSource = decide.SourceOutage{Name: source.Name, Cause: outage.Message, Since: outage.LastTransitionTime.Time}
			return nil
		}
	}
	return nil
}

// canStopRelease reports whether a metric can fail or hold a release.
func canStopRelease(m v1alpha1.Metric) bool {
	return m.Role != v1alpha1.RoleAdvisory && !metrics.FindsLeak(m)
}
