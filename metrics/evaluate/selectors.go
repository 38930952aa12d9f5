package evaluate

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// measure extends tally.Measure with methods that format messages.
type measure struct{ tally.Measure }

// ratioTest is a parsed RatioMetric.
type ratioTest struct {
	measure
	// max is the highest allowed ratio, and text its original form. text is empty if the versions are compared.
	max  float64
	text string
}

// ratioTest parses a Ratio metric. The selectors for a signal come from the request.
func (e *evaluation) ratioTest(m v1alpha1.RatioMetric) (ratioTest, error) {
	bad, total := []v1alpha1.Selector{m.Bad}, []v1alpha1.Selector{m.Total}
	var by *metrics.RequestCounters
	if m.Signal != "" {
		var err error
		if by, err = e.counters(m.Signal); err != nil {
			return ratioTest{}, err
		}
		bad, total = by.Failed, by.Total
	}
	test, err := parseRatio(bad, total, m.MaxRatio)
	if err != nil {
		return ratioTest{}, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	if test.Refused, err = parseSelectors(e.refusedSelectors(m)); err != nil {
		return ratioTest{}, &metrics.Error{Failure: metrics.BadQuery, Message: "refused: " + err.Error()}
	}
	test.OmitsRefused = len(test.Refused) > 0 && m.MaxRatio == ""
	test.By, test.Refused = by, e.matchBothServices(test.Refused, by)
	test.Bad, test.Total = e.matchBothServices(test.Bad, by), e.matchBothServices(test.Total, by)
	return test, nil
}

// matchBothServices extends matchers on a stable Service's name to match the canary Service too. The Prometheus
// Operator sets the job and service labels to the name of the Service through which it scrapes a pod.
func (e *evaluation) matchBothServices(selectors []promql.Selector, by *metrics.RequestCounters) []promql.Selector {
	if by != nil {
		return selectors
	}
	both := slices.Clone(selectors)
	for i := range both {
		for j, stable := range e.request.StableServices[:min(len(e.request.StableServices), len(e.request.CanaryServices))] {
			for _, label := range []string{"job", "service"} {
				both[i] = both[i].Also(label, stable, e.request.CanaryServices[j])
			}
		}
	}
	return both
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
			return nil, err //nolint:wrapcheck // The error gives the position, and the caller adds the field.
		}
	}
	return parsed, nil
}

// versionSelector returns the pods or Services that identify a version in m.
func (e *evaluation) versionSelector(m measure, of tally.Version) tally.VersionSelector {
	r := e.request
	p := tally.VersionSelector{Owners: metrics.Owners{Namespace: r.Namespace}, Names: r.StablePods, Version: of}
	if m.By != nil {
		p.Owners = metrics.ServiceOwners(m.By, r.Namespace, nil)
		p.Names, p.Others = r.StableServices, r.CanaryServices
		if len(m.By.Canary) > 0 {
			p.Names, p.Others = m.By.Stable, m.By.Canary
		}
	}
	switch {
	case m.By != nil && e.isReplaced():
		p.Others = nil
	case of == tally.Canary && m.By != nil:
		p.Names, p.Others = p.Others, p.Names
	case of == tally.Canary:
		p.Names, p.Reused, p.Aliases = r.CanaryPods, e.keepsNames(), e.serviceAliases()
	}
	return p
}

// workload selects all current and former pods of the workload.
func (e *evaluation) workload() metrics.Owners {
	return metrics.Owners{Namespace: e.request.Namespace, Workload: e.request.Workload, WorkloadKind: e.request.WorkloadKind}
}

// without returns the names that are not among others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
