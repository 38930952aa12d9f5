package evaluate

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// measure is what is counted of a version, in the words of messages.
type measure struct{ tally.Measure }

// ratioTest is a RatioMetric, parsed.
type ratioTest struct {
	measure
	// max is the largest share of bad events, and text is how it was written; empty where
	// the versions are compared.
	max  float64
	text string
}

// ratioTest parses a metric. What a signal counts is the request's to say.
func (l *look) ratioTest(m v1alpha1.RatioMetric) (ratioTest, error) {
	bad, total := []v1alpha1.Selector{m.Bad}, []v1alpha1.Selector{m.Total}
	var by *metrics.RequestCounters
	if m.Signal != "" {
		var err error
		if by, err = l.counters(m.Signal); err != nil {
			return ratioTest{}, err
		}
		bad, total = by.Failed, by.Total
	}
	test, err := parseRatio(bad, total, m.MaxRatio)
	if err != nil {
		return ratioTest{}, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	test.By = by
	test.Bad, test.Total = l.ofBoth(test.Bad, by), l.ofBoth(test.Total, by)
	return test, nil
}

// ofBoth are selectors of pods that name the Service by which they are scraped, for both versions:
// the Prometheus Operator gives its name to the labels job and service, and the canary has a Service
// of its own.
func (l *look) ofBoth(selectors []promql.Selector, by *metrics.RequestCounters) []promql.Selector {
	if by != nil {
		return selectors
	}
	both := slices.Clone(selectors)
	for i := range both {
		for j, stable := range l.request.StableServices[:min(len(l.request.StableServices), len(l.request.CanaryServices))] {
			for _, label := range []string{"job", "service"} {
				both[i] = both[i].Also(label, stable, l.request.CanaryServices[j])
			}
		}
	}
	return both
}

// counters of what carries the traffic, for a signal.
func (l *look) counters(signal v1alpha1.Signal) (*metrics.RequestCounters, error) {
	if l.request.Requests == nil {
		return nil, &metrics.Error{
			Failure: metrics.NoSeries,
			Message: fmt.Sprintf("signal %s: no mesh that counts requests has accepted the routes yet", signal),
		}
	}
	return l.request.Requests, nil
}

// parseRatio parses selectors and a limit. The error names the field.
func parseRatio(bad, total []v1alpha1.Selector, limit string) (test ratioTest, err error) {
	if test.Bad, err = parseSelectors(bad); err != nil {
		return ratioTest{}, fmt.Errorf("bad: %w", err)
	}
	if test.Total, err = parseSelectors(total); err != nil {
		return ratioTest{}, fmt.Errorf("total: %w", err)
	}
	if limit == "" {
		return test, nil
	}
	if test.max, err = parsePercent(limit); err != nil {
		return ratioTest{}, fmt.Errorf("maxRatio: %w", err)
	}
	test.text = limit
	return test, nil
}

func parseSelectors(texts []v1alpha1.Selector) ([]promql.Selector, error) {
	parsed := make([]promql.Selector, len(texts))
	for i, text := range texts {
		var err error
		if parsed[i], err = promql.ParseSelector(string(text)); err != nil {
			return nil, err //nolint:wrapcheck // It says what and where; the caller adds the field.
		}
	}
	return parsed, nil
}

// party that a version is in a measure.
func (l *look) party(m measure, of tally.Version) tally.Party {
	r := l.request
	p := tally.Party{Owners: metrics.Owners{Namespace: r.Namespace}, Names: r.StablePods, Version: of}
	if m.By != nil {
		p.Owners.Label, p.Owners.NamespaceLabel = m.By.ServiceLabel, m.By.NamespaceLabel
		p.Names, p.Others = r.StableServices, r.CanaryServices
		if len(m.By.Canary) > 0 {
			p.Names, p.Others = m.By.Stable, m.By.Canary
		}
	}
	switch {
	case m.By != nil && l.isReplaced():
		p.Others = nil
	case of == tally.Canary && m.By != nil:
		p.Names, p.Others = p.Others, p.Names
	case of == tally.Canary:
		p.Names = r.CanaryPods
	}
	return p
}
