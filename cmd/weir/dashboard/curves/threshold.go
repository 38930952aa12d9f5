package curves

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/promql"
)

// A Latency metric is tested at several thresholds, and the evaluator reports the one at which the canary
// does worst. That changes from one evaluation to the next, so a plot must take its threshold from the status.

// slowerThan precedes a threshold in the evaluator's texts.
const slowerThan = "slower than "

var thresholdPattern = regexp.MustCompile(slowerThan + `(\d+(?:\.\d+)?(?:e[-+]\d+)?(?:[mµn]?s)?)`)

// threshold is a latency threshold as the status names it, such as "250ms". The canary's can be higher by
// the tolerated slowdown.
type threshold struct{ canary, stable string }

// thresholdsOf returns the thresholds in the status by the name of their metric.
func thresholdsOf(status *v1alpha1.AnalysisStatus) map[string]threshold {
	all := map[string]threshold{}
	for _, m := range status.Metrics {
		if found := thresholdPattern.FindAllStringSubmatch(m.Message, 2); found != nil {
			all[m.Name] = threshold{canary: found[0][1], stable: found[len(found)-1][1]}
		}
	}
	return all
}

// curves returns the curves for request, at the given latency thresholds.
func (r *Reader) curves(ctx context.Context, known *release, request metrics.Request, thresholds map[string]threshold) ([]evaluate.Curve, error) {
	curves, err := r.evaluator.Curves(ctx, request)
	if err != nil {
		return nil, err
	}
	for i, template := range byMetric(request.Templates) {
		c := &curves[i]
		want, ok := thresholds[c.Name]
		if !ok || c.Missing != "" || template.Spec.Metrics[0].Latency == nil {
			continue
		}
		if c.What != slowerThan+want.canary {
			request.Templates = []metrics.Template{template}
			again, err := r.evaluatorAt(known, mergedSource{bound: want.stable, start: request.Start}).Curves(ctx, request)
			if err != nil {
				return nil, err
			}
			if again[0].What != slowerThan+want.canary {
				c.What += " (cannot plot the verdict's threshold, " + want.canary + ")"
				continue
			}
			again[0].Name = c.Name
			*c = again[0]
		}
		if want.stable != want.canary {
			c.What += ", stable " + slowerThan + want.stable
		}
	}
	return curves, nil
}

// byMetric returns one template for each metric.
func byMetric(templates []metrics.Template) (single []metrics.Template) {
	for _, t := range templates {
		for one := range slices.Chunk(t.Spec.Metrics, 1) {
			t.Spec.Metrics = one
			single = append(single, t)
		}
	}
	return single
}

// evaluatorAt returns the release's evaluator for the bound and start of merged.
func (r *Reader) evaluatorAt(known *release, merged mergedSource) *evaluate.Evaluator {
	if known.evaluators[merged] == nil {
		known.evaluators[merged] = evaluate.New(func(ctx context.Context, name string) (metrics.Source, error) {
			p, err := r.sources.find(ctx, name)
			return mergedSource{Source: p.Source, bound: merged.bound, start: merged.start}, err
		})
	}
	return known.evaluators[merged]
}

// mergedSource widens the buckets of samples after start, so that every threshold except bound falls
// inside a bucket. The evaluator skips such thresholds. The counts at bound do not change, and neither does
// the history from which the limit is computed.
type mergedSource struct {
	metrics.Source
	bound string
	start time.Time
}

// Histograms implements metrics.Source.
func (s mergedSource) Histograms(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	low, high, err := s.interval(selector)
	if err != nil {
		return nil, err
	}
	all, err := s.Source.Histograms(ctx, selector, owners, start, end)
	for _, h := range all {
		for i, sample := range h.Samples {
			if sample.Time.After(s.start) {
				h.Samples[i].Buckets = widen(sample.Buckets, low, high)
			}
		}
	}
	return all, err //nolint:wrapcheck // Source errors already describe the query.
}

// interval returns the values that round to bound, in the unit of the selected histogram.
func (s mergedSource) interval(selector v1alpha1.Selector) (low, high float64, err error) {
	histogram, err := promql.ParseSelector(string(selector))
	if err != nil {
		return 0, 0, fmt.Errorf("cannot parse histogram %q: %w", selector, err)
	}
	digits := strings.TrimRight(s.bound, "mµns")
	value, err := strconv.ParseFloat(digits, 64)
	if err != nil {
		return 0, 0, fmt.Errorf("cannot parse threshold %q: %w", s.bound, err)
	}
	scale := 1.0
	if unit, err := time.ParseDuration("1" + s.bound[len(digits):]); err == nil {
		if scale = unit.Seconds(); !strings.HasSuffix(histogram.Name(), "_seconds") {
			scale *= 1000 // The only other unit is milliseconds.
		}
	}
	// A threshold has all its whole digits, and at least two significant ones.
	rounding := 0.501 * min(1, math.Pow(10, math.Floor(math.Log10(value))-1))
	return (value - rounding) * scale, (value + rounding) * scale, nil
}

// widen merges the buckets up to low, and extends those beyond high to infinity. The latter keep their
// lower bounds, by which the canary's slow events are counted.
func widen(buckets []metrics.Bucket, low, high float64) []metrics.Bucket {
	fast, slow := []metrics.Bucket{{Lower: math.Inf(-1), Upper: low}}, []metrics.Bucket{{Lower: high, Upper: math.Inf(1)}}
	for _, b := range buckets {
		switch {
		case b.Upper <= low:
			fast[0].Count += b.Count
		case b.Upper <= high:
			fast = append(fast, b)
		default:
			b.Upper = math.Inf(1)
			slow = append(slow, b)
		}
	}
	return append(fast, slow...)
}
