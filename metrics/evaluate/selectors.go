package evaluate

import (
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// measure extends tally.Measure with methods that format messages.
type measure struct{ tally.Measure }

// parseEvents returns the comparison for a Ratio, Latency or Count. It has no thresholds yet, and assumes that no user
// calls the probes' endpoints.
func (e *evaluation) parseEvents(metric v1alpha1.Metric) (c comparison, err error) {
	var by *v1alpha1.LabelNames
	switch {
	case metric.Count != nil:
		return e.parseCount(*metric.Count)
	case metric.Ratio != nil:
		by = metric.Ratio.By
		c, err = e.parseRatio(*metric.Ratio)
	default:
		by = metric.Latency.By
		c, err = e.parseLatency(*metric.Latency)
	}
	if !e.request.IsReplaced() { // Slices need a stable version.
		c.Slicing.Labels = by.List()
	}
	if c.By == nil {
		c.Probes = probes.NewFilter(e.request.Probes, nil)
	}
	return c, err
}

// parseRatio parses a Ratio metric. The selectors for a signal come from the request.
func (e *evaluation) parseRatio(m v1alpha1.RatioMetric) (c comparison, err error) {
	c = comparison{coldToo: true, limit: m.MaxRatio}
	if e.request.IsRevert { // Above the limit, it may still fail less than the version that it replaces.
		c.limit = ""
	}
	own := metrics.RequestCounters{Failed: []v1alpha1.Selector{m.Bad}, Total: []v1alpha1.Selector{m.Total}, Refused: optional(m.Refused)}
	active := optional(m.Active)
	if m.Signal != "" {
		if c.By, err = e.counters(m.Signal); err != nil {
			return c, err
		}
		own, active = *c.By, nil
	}
	for _, field := range []struct {
		name  string
		texts []v1alpha1.Selector
		into  *[]promql.Selector
	}{{"bad", own.Failed, &c.Bad}, {"total", own.Total, &c.Total}, {"refused", own.Refused, &c.Refused}, {"active", active, &c.active}, {"started", own.Started, &c.started}} {
		if *field.into, err = e.parseSelectors(field.name, c.By, field.texts...); err != nil {
			return c, err
		}
	}
	if c.By == nil && exporters.CountsInstead(c.Bad[0].Name(), c.Total[0].Name()) {
		c = c.withBadInTotal()
	}
	if c.OmitsRefused = len(c.Refused) > 0 && c.limit == ""; c.limit != "" {
		if c.maxRatio, err = parse.Percent(c.limit); err != nil {
			return c, badField("maxRatio", err)
		}
	}
	if c.tolerated, err = parse.Tolerance(judge.Errors, e.request.Sensitivity, m.Tolerance); e.hasColdPods {
		c.tolerated = c.tolerated.WithColdPods()
	}
	return c, err
}

func (e *evaluation) parseLatency(m v1alpha1.LatencyMetric) (c comparison, err error) {
	histograms := []v1alpha1.Selector{m.Histogram}
	if m.Signal != "" {
		if c.By, err = e.counters(m.Signal); err != nil {
			return c, err
		}
		histograms = c.By.Durations
	}
	if c.Total, err = e.parseSelectors("histogram", c.By, histograms...); err != nil {
		return c, err
	}
	least, err := parse.Slowdown(m.Tolerance)
	if err != nil {
		return c, err
	}
	c.Least, c.hasDefaultLeast = parse.InUnitOf(c.Total[0].Name(), least), !parse.HasSlowdown(m.Tolerance)
	c.tolerated, err = parse.Tolerance(judge.Durations, e.request.Sensitivity, m.Tolerance)
	return c, err
}

// parseCount parses a Count metric, which compares events per second of pod run time.
func (e *evaluation) parseCount(m v1alpha1.CountMetric) (c comparison, err error) {
	if c.Bad, err = e.parseSelectors("events", nil, m.Events); err != nil {
		return c, err
	}
	c.PerTime = true
	c.tolerated, err = parse.Tolerance(judge.Events, e.request.Sensitivity, m.Tolerance)
	return c, err
}

// counters returns the mesh or gateway counters that implement a signal.
func (e *evaluation) counters(signal v1alpha1.Signal) (*metrics.RequestCounters, error) {
	if e.request.Requests == nil {
		return nil, &metrics.Error{
			Failure: metrics.NoSeries,
			Message: fmt.Sprintf("signal %s: no mesh that counts requests has accepted the routes yet", signal),
		}
	}
	return e.request.Requests, nil
}

// parseSelectors parses the selectors of a field. by is nil if they select the pods' own series.
func (e *evaluation) parseSelectors(field string, by *metrics.RequestCounters, texts ...v1alpha1.Selector) ([]promql.Selector, error) {
	selectors, err := parse.Selectors(texts...)
	switch {
	case err != nil:
		return nil, badField(field, err)
	case by != nil:
		return selectors, nil
	}
	return parse.BothServices(&e.request.Request, selectors...), nil
}

func badField(field string, err error) error {
	return &metrics.Error{Failure: metrics.BadQuery, Message: field + ": " + err.Error()}
}

// optional returns a list with the selector, if that is set.
func optional(s v1alpha1.Selector) []v1alpha1.Selector {
	if s == "" {
		return nil
	}
	return []v1alpha1.Selector{s}
}
