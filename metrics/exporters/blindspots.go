package exporters

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// Kind says what an analysis cannot see.
type Kind string

// Values of Kind.
const (
	Errors     Kind = "errors"
	Exceptions Kind = "exceptions"
	Refusals   Kind = "refusals"
	Hangs      Kind = "hangs"
	Latency    Kind = "latency"
	// Panics means that a request whose handler panics may not be counted at all.
	Panics Kind = "panics"
	// Probes means that no label separates them from users' requests.
	Probes Kind = "probes"
	// Endpoints means that only the totals are compared.
	Endpoints Kind = "endpoints"
	// ManyEndpoints means that the smallest ones count only in the totals.
	ManyEndpoints Kind = "slices"
)

// Content describes what no analysis of requests can see.
const Content = "no metric reads the content of an answer: that takes a smoke test (docs/gates/smoke-tests.md)"

const hiddenEndpoint = "a fault of one small endpoint may go unnoticed"

// A BlindSpot is something that an analysis cannot see.
type BlindSpot struct {
	Kind Kind
	// Message gives the consequence and the remedy.
	Message string
}

func (a *Analysis) add(kind Kind, message string) {
	a.BlindSpots = append(a.BlindSpots, BlindSpot{kind, message})
}

// Missed returns the blind spots of the written metrics. The remedies come from the analyses that fit the same
// pods, and are general if there are none. signals is nil unless a gateway or mesh counts the requests.
func Missed(written []v1alpha1.Metric, signals *metrics.RequestCounters, fitting ...Analysis) (spots []BlindSpot) {
	if len(fitting) == 0 {
		fitting = []Analysis{{}}
	}
	for _, a := range fitting {
		spots = append(spots, slices.DeleteFunc(a.remedies(), func(b BlindSpot) bool {
			return slices.ContainsFunc(written, func(m v1alpha1.Metric) bool {
				// If the pods serve two protocols, each needs its own metrics.
				name := metricName(m)
				return (len(fitting) == 1 || name == "" || isRPC(name) == isRPC(a.library.counter)) && a.shownBy(m, signals)[b.Kind]
			})
		})...)
	}
	return spots
}

// metricName returns the name of the counter or histogram that m selects, or "".
func metricName(m v1alpha1.Metric) string {
	var text v1alpha1.Selector
	if m.Ratio != nil {
		text = m.Ratio.Total
	} else if m.Latency != nil {
		text = m.Latency.Histogram
	}
	selector, _ := promql.ParseSelector(string(text)) // A signal has no selector.
	return selector.Name()
}

// shownBy returns the faults that a metric shows.
func (a Analysis) shownBy(m v1alpha1.Metric, signals *metrics.RequestCounters) map[Kind]bool {
	r, name := m.Ratio, metricName(m)
	switch {
	case r == nil, r.Signal != "" && signals == nil:
		return map[Kind]bool{Latency: m.Latency != nil}
	case r.Signal != "":
		return map[Kind]bool{
			Errors: true, Exceptions: true, Panics: true, Probes: true, Endpoints: r.By != nil, Refusals: len(signals.Refused) > 0,
			Hangs: len(signals.Started) > 0 || slices.ContainsFunc(signals.Failed, selectsAbandoned),
		}
	}
	failed, refused := []string{"500", "5xx", "5XX"}, []string{"404", "4xx", "4XX"}
	if a.library.isGRPC {
		failed, refused = []string{"Internal", "INTERNAL", "13"}, []string{"NotFound", "NOT_FOUND", "5"}
	}
	// The statuses of another counter are not known, so its selector is trusted.
	isOther := a.library.counter == "" || name != a.library.counter && isAboutRequests(name)
	return map[Kind]bool{
		Errors:     isOther || a.selects(r.Bad, "SERVER_ERROR", failed...),
		Refusals:   r.Refused != "" || a.selects(r.Bad, "CLIENT_ERROR", refused...),
		Hangs:      r.Active != "" || a.library.countsAbandoned && a.selects(r.Bad, "CLIENT_ERROR", "499"),
		Exceptions: string(r.Bad) == a.library.exceptions,
		Endpoints:  r.By != nil,
	}
}

// remedies returns the blind spots of a template without metrics. Where the pods export what is needed, the
// remedy is the line to write.
func (a Analysis) remedies() []BlindSpot {
	if len(a.Metrics) == 0 {
		const orSource = ", or a signal with requestsByService."
		return []BlindSpot{
			{Errors, "a version that fails requests is not rolled back: that takes a Ratio of errors"},
			{Refusals, "a version that refuses every request is not rolled back: that takes ratio.refused" + orSource + "refused"},
			{Hangs, "a version whose requests hang is not rolled back: that takes ratio.active" + orSource + "started, or with 499 in its failed"},
			{Latency, "a slower version is not rolled back: that takes a Latency metric, and a histogram of the pods or the gateway with bounds around the usual duration"},
		}
	}
	own := a.Metrics[0].Ratio
	a.BlindSpots = slices.Clone(a.BlindSpots)
	a.add(Errors, "no Ratio counts failed requests: add one with bad: "+string(own.Bad)+" and total: "+string(own.Total))
	a.add(Refusals, "a version that refuses every request is not rolled back: add to the ratio refused: "+string(own.Refused))
	if own.Active != "" {
		a.add(Hangs, "a version whose requests hang is not rolled back: add to the ratio active: "+string(own.Active))
	} else if a.library.countsAbandoned {
		a.add(Hangs, "a version whose requests hang is not rolled back: write bad: "+string(own.Bad))
	}
	if own.By != nil {
		a.add(Endpoints, hiddenEndpoint+": add to a ratio of "+a.library.counter+" by: ["+strings.Join(*own.By, ", ")+"]")
	}
	for _, m := range a.Metrics[1:] {
		if m.Latency != nil {
			a.add(Latency, "a slower version is not rolled back: add a Latency with histogram: "+string(m.Latency.Histogram))
		} else {
			a.add(Exceptions, "uncaught exceptions have no status: add a Ratio with bad: "+string(m.Ratio.Bad)+" and total: "+string(m.Ratio.Total))
		}
	}
	return a.BlindSpots
}

// selectsAbandoned reports whether a selector accepts one of the marks that proxies give a request whose caller gave up.
func selectsAbandoned(failed v1alpha1.Selector) bool {
	selector, err := promql.ParseSelector(string(failed))
	return err == nil && slices.ContainsFunc(selector.Conditions(), func(c promql.Condition) bool {
		pattern, err := regexp.Compile("^(?:" + c.Value + ")$")
		return err == nil && slices.ContainsFunc([]string{"499", "0", "DC", "CANCEL"}, pattern.MatchString)
	})
}

// selects reports whether a selector would match a request with one of the statuses, for which Spring
// Boot has the given outcome.
func (a Analysis) selects(bad v1alpha1.Selector, outcome string, statuses ...string) bool {
	selector, err := promql.ParseSelector(string(bad))
	return err == nil && slices.ContainsFunc(a.counted, func(s metrics.Series) bool {
		labels := maps.Clone(s.Labels)
		return slices.ContainsFunc(statuses, func(status string) bool {
			labels[a.library.status] = status
			if labels["outcome"] != "" {
				labels["outcome"] = outcome
			}
			return selector.Matches(labels)
		})
	})
}
