package prometheus

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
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

// rawResult is the result of a range selector.
type rawResult struct {
	// series holds all series. The value of a native histogram is its count.
	series []metrics.Series
	// matrix holds them as the client library has decoded them. It may be nil if none is a native histogram.
	matrix model.Matrix
}

// seriesOf converts a matrix. The value of a native histogram is its count.
func seriesOf(matrix model.Matrix) []metrics.Series {
	list := make([]metrics.Series, len(matrix))
	for i, stream := range matrix {
		s := &list[i]
		s.Labels = labels(stream.Metric)
		for _, sample := range stream.Values {
			s.Samples = append(s.Samples, metrics.Sample{Time: sample.Timestamp.Time(), Value: float64(sample.Value)})
		}
		for _, sample := range stream.Histograms {
			if sample.Histogram != nil {
				s.IsHistogram = true
				s.Samples = append(s.Samples, metrics.Sample{Time: sample.Timestamp.Time(), Value: float64(sample.Histogram.Count)})
			}
		}
	}
	return list
}

// collection merges series from several responses. The zero value is ready to use.
type collection struct{ list []metrics.Series }

// add appends the samples in the interval (from, to] and returns their number. Older servers also send
// the sample at from, which would be a duplicate. It takes ownership of series.
func (c *collection) add(series []metrics.Series, from, to time.Time) (number int) {
	for i := range series {
		samples := slices.DeleteFunc(series[i].Samples, func(s metrics.Sample) bool { return !s.Time.After(from) || s.Time.After(to) })
		slices.SortStableFunc(samples, func(a, b metrics.Sample) int { return a.Time.Compare(b.Time) })
		for k := range samples {
			samples[k].Time = samples[k].Time.In(to.Location())
		}
		series[i].Samples, number = samples, number+len(samples)
	}
	if len(c.list) == 0 {
		c.list = series
		return number
	}
	index := make(map[uint64]int, len(c.list))
	for i, s := range c.list {
		index[signature(s.Labels)] = i
	}
	for _, s := range series {
		if i, ok := index[signature(s.Labels)]; ok {
			c.list[i].Samples, c.list[i].IsHistogram = append(c.list[i].Samples, s.Samples...), c.list[i].IsHistogram || s.IsHistogram
		} else {
			c.list = append(c.list, s)
		}
	}
	return number
}

// labelSeed makes signatures unpredictable, because outsiders choose label values.
var labelSeed = maphash.MakeSeed()

// signature returns a hash of the labels. Unlike a model.Fingerprint, it need not sort them.
func signature(labels map[string]string) (sum uint64) {
	for name, value := range labels {
		sum += maphash.Comparable(labelSeed, [2]string{name, value})
	}
	return sum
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

// resultAs returns the result of a query, which must have type T.
func resultAs[T model.Value](value model.Value, err error) (T, error) {
	result, ok := value.(T)
	if ok || err != nil {
		return result, err
	}
	kind := "nothing"
	if value != nil {
		kind = value.Type().String()
	}
	return result, &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the source answers with another type: " + kind}
}

func badQuery(err error) error {
	return &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
}

func tooLarge(format string, args ...any) error {
	return &metrics.Error{Failure: metrics.AnswerTooLarge, Message: fmt.Sprintf(format, args...)}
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
