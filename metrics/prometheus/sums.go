package prometheus

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// sumSuffix identifies the sum series of a classic histogram.
const sumSuffix = "_sum"

// CountsAndSums is like Counters for the selector of a histogram's count, but also returns the series of its
// sum. One query finds both the classic and the native form. The range is not split.
func (s *Source) CountsAndSums(ctx context.Context, count v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	parsed, owners, err := s.parse(count, owners)
	if err != nil {
		return nil, err
	}
	start, end = start.Truncate(time.Millisecond), end.Truncate(time.Millisecond)
	name, series, budget := strings.TrimSuffix(parsed.Name(), countSuffix), newCollection(), maxSamples
	for _, part := range parts(parsed.With(model.MetricNameLabel, name, name+countSuffix, name+sumSuffix), owners) {
		value, err := s.instant(ctx, owners.Namespace, fmt.Sprintf("%s[%dms]", part.AnyName(), end.Sub(start).Milliseconds()), end)
		if err != nil {
			return nil, err
		}
		matrix, ok := value.(model.Matrix)
		if !ok {
			return nil, unexpectedType(value)
		}
		if err := spend(&budget, series.add(asClassic(matrix, model.LabelValue(name)), start, end), parsed); err != nil {
			return nil, err
		}
	}
	for i := range series.list {
		series.list[i].Owner = series.list[i].Labels[owners.Label]
	}
	return series.list, nil
}

// asClassic replaces each native histogram with the series of its count and sum, unless those exist already.
// It drops the quantiles of a summary, which have the same name.
func asClassic(matrix model.Matrix, name model.LabelValue) (classic model.Matrix) {
	exists := map[model.Fingerprint]bool{}
	for _, stream := range matrix {
		if stream.Metric[model.MetricNameLabel] != name {
			classic, exists[stream.Metric.Fingerprint()] = append(classic, stream), true
		}
	}
	for _, stream := range matrix {
		if stream.Metric[model.MetricNameLabel] != name {
			continue
		}
		count, sum := &model.SampleStream{Metric: stream.Metric.Clone()}, &model.SampleStream{Metric: stream.Metric.Clone()}
		count.Metric[model.MetricNameLabel], sum.Metric[model.MetricNameLabel] = name+countSuffix, name+sumSuffix
		for _, sample := range stream.Histograms {
			if h := sample.Histogram; h != nil {
				count.Values = append(count.Values, model.SamplePair{Timestamp: sample.Timestamp, Value: model.SampleValue(h.Count)})
				sum.Values = append(sum.Values, model.SamplePair{Timestamp: sample.Timestamp, Value: model.SampleValue(h.Sum)})
			}
		}
		if len(count.Values) > 0 && !exists[count.Metric.Fingerprint()] {
			classic = append(classic, count, sum)
		}
	}
	return classic
}
