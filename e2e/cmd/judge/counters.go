package main

import (
	"context"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

var _ metrics.CounterReader = (*source)(nil)

// CheckSeriesCount implements metrics.CounterReader.
func (s *source) CheckSeriesCount(context.Context, metrics.Owners, time.Time) error { return nil }

// AllCounters implements metrics.CounterReader. The pods count their requests, and log an error for each failure.
func (s *source) AllCounters(ctx context.Context, pods metrics.Owners, points metrics.QueryRange) (all metrics.PodCounters, err error) {
	start, end := points.Start.Add(-points.Step), points.Start.Add(time.Duration(points.Count-1)*points.Step)
	for metric := range s.series {
		requests, err := s.Counters(ctx, v1alpha1.Selector(metricName(metric)), pods, start, end)
		if err != nil {
			return all, err
		}
		for _, series := range requests {
			series = resample(series, points, func(s metrics.Sample) float64 { return s.Value })
			series.Labels = map[string]string{"__name__": metricName(metric), "code": series.Labels["code"]}
			if all.Counters = append(all.Counters, series); series.Labels["code"] == "500" {
				series.Labels = map[string]string{"__name__": "log_events_total", "level": "error"}
				all.Counters = append(all.Counters, series)
			}
		}
	}
	up, err := s.Counters(ctx, "up", pods, start, end)
	for _, series := range up {
		all.Scrapes = append(all.Scrapes, resample(series, points, func(s metrics.Sample) float64 { return float64(s.Time.Unix()) }))
	}
	return all, err
}

// resample returns series with the value of its latest sample at each point, as a range query does.
func resample(series metrics.Series, points metrics.QueryRange, value func(metrics.Sample) float64) metrics.Series {
	raw := series.Samples
	series.Samples = nil
	for i := range points.Count {
		at := points.Start.Add(time.Duration(i) * points.Step)
		if before := between(raw, time.Time{}, at, func(s metrics.Sample) time.Time { return s.Time }); len(before) > 0 {
			series.Samples = append(series.Samples, metrics.Sample{Time: at, Value: value(before[len(before)-1])})
		}
	}
	return series
}
