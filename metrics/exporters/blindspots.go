package exporters

import (
	"maps"
	"slices"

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
	// Probes means that no label separates them from users' requests.
	Probes Kind = "probes"
)

// A BlindSpot is something that an analysis cannot see.
type BlindSpot struct {
	Kind Kind
	// Message gives the consequence and the remedy.
	Message string
}

func (a *Analysis) add(kind Kind, message string) {
	a.BlindSpots = append(a.BlindSpots, BlindSpot{kind, message})
}

// Missed returns the blind spots of other metrics for the same pods. Where the pods export what is
// needed, the remedy is the line to write. Signals are not considered.
func (a Analysis) Missed(written []v1alpha1.Metric) []BlindSpot {
	failed, refused := "500", "404"
	if a.library.isGRPC {
		failed, refused = "Internal", "NotFound"
	}
	seen := map[Kind]bool{}
	for _, m := range written {
		seen[Latency] = seen[Latency] || m.Latency != nil
		if r := m.Ratio; r != nil {
			seen[Errors] = seen[Errors] || a.selects(r.Bad, failed, "5xx", "5XX", "INTERNAL") || a.isOtherCounter(r.Total)
			seen[Refusals] = seen[Refusals] || r.Refused != "" || a.selects(r.Bad, refused)
			seen[Hangs] = seen[Hangs] || r.Active != "" || a.library.countsAbandoned && a.selects(r.Bad, "499")
			seen[Exceptions] = seen[Exceptions] || r.Bad != "" && string(r.Bad) == a.library.exceptions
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
	for _, m := range a.Metrics[1:] {
		if m.Latency != nil {
			a.add(Latency, "a slower version is not rolled back: add a Latency with histogram: "+string(m.Latency.Histogram))
		} else {
			a.add(Exceptions, "uncaught exceptions have no status: add a Ratio with bad: "+string(m.Ratio.Bad)+" and total: "+string(m.Ratio.Total))
		}
	}
	return slices.DeleteFunc(a.BlindSpots, func(b BlindSpot) bool { return seen[b.Kind] })
}

// isOtherCounter reports whether a selector counts requests in a metric whose statuses a does not know.
func (a Analysis) isOtherCounter(total v1alpha1.Selector) bool {
	selector, err := promql.ParseSelector(string(total))
	return err == nil && selector.Name() != a.library.counter && isAboutRequests(selector.Name())
}

// selects reports whether a selector would match a request with one of the statuses.
func (a Analysis) selects(bad v1alpha1.Selector, statuses ...string) bool {
	selector, err := promql.ParseSelector(string(bad))
	return err == nil && slices.ContainsFunc(a.counted, func(s metrics.Series) bool {
		labels := maps.Clone(s.Labels)
		return slices.ContainsFunc(statuses, func(status string) bool {
			labels[a.library.status] = status
			if labels["outcome"] != "" && status == "500" { // Spring Boot derives it from the status.
				labels["outcome"] = "SERVER_ERROR"
			}
			return selector.Matches(labels)
		})
	})
}
