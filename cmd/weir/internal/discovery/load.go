package discovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
	"github.com/weir-dev/weir/rollout/steps"
)

// Load is the usual traffic of a workload.
type Load struct {
	// Rate is the number of requests a second, without probes.
	Rate float64
	// ProbeRate is what was subtracted from Rate for probes and scrapes that no label tells from users' requests.
	ProbeRate float64
	// Probes are those of each pod if ProbeRate is positive.
	Probes []metrics.Probe
	// Scrape is the time between two samples.
	Scrape time.Duration
}

// ProbesText says why Rate is notably lower than what the pods count, or returns "".
func (l *Load) ProbesText() string {
	const notableShare = 0.1
	counted := l.Rate + l.ProbeRate
	if l.ProbeRate <= notableShare*counted {
		return ""
	}
	return fmt.Sprintf("the pods count %s, but Weir subtracts %.0f%% that may be probes and scrapes", steps.RateText(counted), 100*l.ProbeRate/counted)
}

// Load returns the median load of the last day, as the first Ratio of t that is not advisory counts it. It returns
// nil if there is no such metric, or if it has counted no users.
func (s *Source) Load(ctx context.Context, w *Workload, routing Routing, t metrics.Template, now time.Time) (*Load, error) {
	i := slices.IndexFunc(t.Spec.Metrics, func(m v1alpha1.Metric) bool { return m.Ratio != nil && metrics.NeedsData(m) })
	if i < 0 {
		return nil, nil
	}
	end := metrics.CompleteUntil(s, now)
	if ratio := t.Spec.Metrics[i].Ratio; ratio.Signal == "" {
		pods := metrics.Owners{Namespace: w.Namespace, Workload: w.Name, WorkloadKind: w.Kind}
		return medianLoad(ctx, s.Counters, []v1alpha1.Selector{ratio.Total}, pods, w.Probes, end)
	}
	signals, err := s.Signals(ctx, routing, now)
	if signals.Counters == nil {
		return nil, err
	}
	return medianLoad(ctx, s.Counters, signals.Counters.Total, routing.owners(signals.Counters), nil, end)
}

// medianLoad reads a few minutes of every second hour. It skips those in which the workload did not exist
// or was all but idle, as at night, because steps that fit them would expose too many users by day.
func medianLoad(ctx context.Context, read reader[metrics.Series], totals []v1alpha1.Selector, owners metrics.Owners, list []metrics.Probe, now time.Time) (*Load, error) {
	const idleShare = 0.01
	var m tally.Measure
	for _, text := range totals {
		total, err := promql.ParseSelector(string(text))
		if err != nil {
			return nil, fmt.Errorf("total: %w", err)
		}
		m.Total = append(m.Total, total)
	}
	var loads []Load
	peak := 0.0
	for end := now; now.Sub(end) < 24*time.Hour; end = end.Add(-2 * time.Hour) {
		var all []metrics.Series
		for _, total := range probes.Include(m.Total) {
			series, err := read(ctx, v1alpha1.Selector(total.String()), owners, end.Add(-Lately), end)
			if err != nil {
				return nil, err
			}
			all = append(all, series...)
		}
		if scrape := tally.IntervalOf(all); scrape > 0 {
			rate, probeRate := m.Rates(list, all)
			loads, peak = append(loads, Load{Rate: rate, ProbeRate: probeRate, Scrape: scrape}), max(peak, rate)
		}
	}
	loads = slices.DeleteFunc(loads, func(l Load) bool { return l.Rate <= idleShare*peak })
	if len(loads) == 0 {
		return nil, nil
	}
	slices.SortFunc(loads, func(a, b Load) int { return cmp.Compare(a.Rate, b.Rate) })
	median := &loads[len(loads)/2]
	if median.ProbeRate > 0 {
		median.Probes = list
	}
	return median, nil
}
