package prometheus

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/httpclient"
)

// maxText limits the length of server-provided text in messages. maxQuote adds room for an ellipsis.
const (
	maxText  = 160
	maxQuote = maxText + len("…")
)

// singleValue returns the only value at a query point. The result is Missing unless there is exactly one
// finite value.
func singleValue(values []float64) metrics.Value {
	switch {
	case len(values) == 0:
		return metrics.Value{Missing: metrics.NoSeries}
	case len(values) > 1:
		return metrics.Value{Missing: metrics.SeveralSeries}
	case math.IsNaN(values[0]) || math.IsInf(values[0], 0):
		return metrics.Value{Missing: metrics.NotANumber}
	}
	return metrics.Value{Value: values[0]}
}

// byTime groups the values of all series by timestamp in milliseconds. Histogram samples become NaN.
func byTime(matrix model.Matrix) map[int64][]float64 {
	values := map[int64][]float64{}
	for _, stream := range matrix {
		for _, sample := range stream.Values {
			values[int64(sample.Timestamp)] = append(values[int64(sample.Timestamp)], float64(sample.Value))
		}
		for _, sample := range stream.Histograms {
			values[int64(sample.Timestamp)] = append(values[int64(sample.Timestamp)], math.NaN())
		}
	}
	return values
}

// answeredStart returns the actual start of a range query's result. Caching servers, such as the Thanos
// Query Frontend, round the start down to a multiple of the step.
func answeredStart(points metrics.QueryRange, answer map[int64][]float64) time.Time {
	step := max(points.Step.Milliseconds(), 1)
	for at := range answer {
		if at%step == 0 {
			return points.Start.Add(-time.Duration(points.Start.UnixMilli()%step) * time.Millisecond)
		}
	}
	return points.Start
}

// collection merges series from several responses.
type collection struct {
	list  []metrics.Series
	index map[model.Fingerprint]int
}

func newCollection() *collection {
	return &collection{index: map[model.Fingerprint]int{}}
}

// add appends the samples in the interval (from, to] and returns their number. Older servers also send
// the sample at from, which would be a duplicate. The value of a native histogram is its count.
func (c *collection) add(matrix model.Matrix, from, to time.Time) int {
	number := 0
	for _, stream := range matrix {
		fingerprint := stream.Metric.Fingerprint()
		i, ok := c.index[fingerprint]
		if !ok {
			i = len(c.list)
			c.index[fingerprint] = i
			c.list = append(c.list, metrics.Series{Labels: labels(stream.Metric)})
		}
		values := stream.Values
		for _, sample := range stream.Histograms {
			if sample.Histogram != nil {
				c.list[i].IsHistogram = true
				values = append(values, model.SamplePair{Timestamp: sample.Timestamp, Value: model.SampleValue(sample.Histogram.Count)})
			}
		}
		slices.SortStableFunc(values, func(a, b model.SamplePair) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
		for _, sample := range values {
			at := sample.Timestamp.Time().In(to.Location())
			if at.After(from) && !at.After(to) {
				c.list[i].Samples = append(c.list[i].Samples, metrics.Sample{Time: at, Value: float64(sample.Value)})
				number++
			}
		}
	}
	return number
}

func labels(metric model.Metric) map[string]string {
	plain := make(map[string]string, len(metric))
	for name, value := range metric {
		plain[string(name)] = string(value)
	}
	return plain
}

// partial returns an error if the warnings indicate a partial response, as sent by servers that fan out
// queries. It ignores PromQL annotations.
func partial(warnings promv1.Warnings) error {
	for _, w := range warnings {
		if !strings.HasPrefix(w, "PromQL ") {
			return incomplete(plaintext.Sanitize(w, maxQuote))
		}
	}
	return nil
}

// incomplete returns the error for a partial response, whose data could be misleading.
func incomplete(why string) error {
	return &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the answer is not complete: " + why}
}

// unexpectedType returns the error for a result of the wrong type.
func unexpectedType(value model.Value) error {
	kind := "nothing"
	if value != nil {
		kind = value.Type().String()
	}
	return &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the source answers with another type: " + kind}
}

func badQuery(err error) error {
	return &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
}

// translate converts a client error to a *metrics.Error.
func (s *Source) translate(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, errPartial):
		return incomplete(errPartial.Error())
	case errors.Is(err, httpclient.ErrRedirect):
		return httpclient.Unavailable("the server redirects: spec.prometheus.url must be the address that it redirects to")
	}
	return httpclient.Translate(ctx, err, s.timeout)
}
