// Package diagnose finds mistakes in analysis templates, and explains why a metric has no data. Nothing in it
// judges a version.
package diagnose

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/tally"
)

// FindingKind is a way in which a metric that has data can mislead.
type FindingKind int

// Kinds of findings, from the mildest to the worst.
const (
	// CountsProbes means that a selector includes probes. The analysis leaves them out.
	CountsProbes FindingKind = iota
	// CoarseBuckets means that nearly all requests are in the first or the last bucket of a histogram.
	CoarseBuckets
	// CountersDrop means that counters drop without a restart.
	CountersDrop
)

// Finding describes a metric whose data can mislead.
type Finding struct {
	Metric  string
	Kind    FindingKind
	Message string
}

// Diagnose checks the recent data of a template's Ratio and Latency metrics in a few pods. [Preflight]
// reports the metrics that have none.
func Diagnose(ctx context.Context, source metrics.Source, template metrics.Template, workload metrics.Owners, list []metrics.Probe, now time.Time) ([]Finding, error) {
	var findings []Finding
	source, now = metrics.ForTemplate(source, template), metrics.CompleteUntil(source, now)
	workload = fewPods(ctx, source, workload, now)
	for _, metric := range template.Spec.Metrics {
		var found []Finding
		var err error
		switch {
		case metrics.UsesRequestSignal(metric):
		case metric.Ratio != nil:
			found, err = diagnoseCounter(ctx, source, metric, workload, list, now)
		case metric.Latency != nil:
			found, err = diagnoseHistogram(ctx, source, metric, workload, list, now)
		}
		if err != nil {
			return findings, fmt.Errorf("metric %s: %w", metric.Name, err)
		}
		findings = append(findings, found...)
	}
	return findings, nil
}

// fewPods narrows a workload to a few pods whose last scrape succeeded, if it finds any.
func fewPods(ctx context.Context, source metrics.Source, workload metrics.Owners, now time.Time) metrics.Owners {
	const enough = 4
	if len(workload.Names) > 0 {
		return workload
	}
	series, _ := source.Counters(ctx, "up", workload, now.Add(-recentRange), now) // The next query reports the error.
	for _, up := range series {
		if n := len(up.Samples); n > 0 && up.Samples[n-1].Value > 0 && len(workload.Names) < enough {
			workload.Names, workload.Workload = append(workload.Names, up.Owner), ""
		}
	}
	return workload
}

func diagnoseCounter(ctx context.Context, source metrics.Source, metric v1alpha1.Metric, workload metrics.Owners, list []metrics.Probe, now time.Time) (found []Finding, err error) {
	series, err := source.Counters(ctx, metric.Ratio.Total, workload, now.Add(-lookupRange), now)
	if slices.ContainsFunc(series, tally.Drops) {
		found = append(found, Finding{metric.Name, CountersDrop, format.Drops})
	}
	if label, values := probes.Dedicated(series, list); len(values) > 0 {
		found = append(found, Finding{metric.Name, CountsProbes, "some of the requests are probes, which Weir leaves out as if by " + format.Excluding(label, values)})
	}
	return found, err //nolint:wrapcheck // The caller names the metric.
}

func diagnoseHistogram(ctx context.Context, source metrics.Source, metric v1alpha1.Metric, workload metrics.Owners, list []metrics.Probe, now time.Time) ([]Finding, error) {
	total, err := parse.Selectors(metric.Latency.Histogram)
	if err != nil {
		return nil, fmt.Errorf("histogram: %w", err)
	}
	least, err := parse.Slowdown(metric.Latency.Tolerance)
	if err != nil {
		return nil, err
	}
	m := tally.Measure{Total: total, Least: parse.InUnitOf(total[0].Name(), least), Probes: probes.NewFilter(list, nil)}
	counts, err := m.Buckets(ctx, source, workload, now.Add(-recentRange), now)
	if why := ExplainCoarse(m, counts); why != "" {
		return []Finding{{metric.Name, CoarseBuckets, why}}, nil
	}
	return nil, err
}

// ExplainCoarse explains that a histogram would hide a noticeable slowdown, or returns "".
func ExplainCoarse(m tally.Measure, counts map[metrics.Bucket]float64) string {
	bound := exporters.HiddenBelow(m.Total[0].Name(), counts)
	switch {
	case math.IsInf(bound, 1):
		return "nearly all requests are in the last bucket, so no slowdown can show: add higher buckets"
	case bound <= m.Least:
		return ""
	}
	return fmt.Sprintf("nearly all requests are in the first bucket, so no slowdown below %[1]s can show: add lower buckets, or accept that with tolerance.absolute: %[1]s", format.Duration(m.Total[0].Name(), bound))
}
