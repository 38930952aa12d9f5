package plan

import (
	"context"
	"time"

	"github.com/weir-dev/weir/metrics"
)

var _ metrics.CounterReader = &simulation{}

// CheckSeriesCount implements metrics.CounterReader.
func (w *simulation) CheckSeriesCount(context.Context, metrics.Owners, time.Time) error { return nil }

// AllCounters implements metrics.CounterReader. Each pod has one counter, which counts the seconds.
func (w *simulation) AllCounters(_ context.Context, pods metrics.Owners, points metrics.QueryRange) (all metrics.PodCounters, _ error) {
	for _, pod := range pods.Names {
		series := metrics.Series{Owner: pod, Labels: labels(eventsSeries, pod)}
		for i := range points.Count {
			point := points.Start.Add(time.Duration(i) * points.Step)
			w.scrapes(pod, point.Add(-w.scrape), point, func(at time.Time, _ func(string) float64) {
				series.Samples = append(series.Samples, metrics.Sample{Time: point, Value: float64(at.Unix())})
			})
		}
		all.Scrapes, all.Counters = append(all.Scrapes, series), append(all.Counters, series)
	}
	return all, nil
}
