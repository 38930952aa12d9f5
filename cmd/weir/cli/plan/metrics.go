package plan

import (
	"slices"
	"strconv"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/words"
)

// place holds a metric's indexes: of its template, within that template, and in a verdict.
type place struct{ template, metric, all int }

// required returns the indexes of the metrics that a step waits for.
func required(templates []metrics.Template) []place {
	var places []place
	all := 0
	for t := range templates {
		for m, metric := range templates[t].Spec.Metrics {
			if metrics.NeedsPass(metric) {
				places = append(places, place{template: t, metric: m, all: all})
			}
			all++
		}
	}
	return places
}

// MayMixProbes reports whether the pods may count probes among users' requests, because no Ratio names its endpoints.
func MayMixProbes(templates []metrics.Template) bool {
	return !slices.ContainsFunc(templates, func(t metrics.Template) bool {
		return slices.ContainsFunc(t.Spec.Metrics, func(m v1alpha1.Metric) bool { return m.Ratio != nil && len(m.Ratio.By.List()) > 0 })
	})
}

// withSimulatedSeries returns a copy of templates that reads simulated series. Limits, tolerances and other
// settings are unchanged.
func withSimulatedSeries(templates []metrics.Template) []metrics.Template {
	list := slices.Clone(templates)
	for i := range list {
		spec := &list[i].Spec
		*spec = *spec.DeepCopy()
		for j := range spec.Metrics {
			useSimulatedSeries(&spec.Metrics[j])
		}
		spec.MetricSourceName, spec.Parameters, list[i].Args = "", nil, nil
	}
	return list
}

// useSimulatedSeries points m at simulated series. It keeps signals, because their source affects how much evidence
// is needed.
func useSimulatedSeries(m *v1alpha1.Metric) {
	switch {
	case m.Ratio != nil && m.Ratio.Signal == "":
		m.Ratio.Bad, m.Ratio.Total = badSeries, totalSeries
		m.Ratio.Refused, m.Ratio.Active = "", "" // The simulated pods answer every request.
		m.Ratio.By = simulatedBy(m.Ratio.By)
	case m.Latency != nil && m.Latency.Signal == "":
		m.Latency.Histogram, m.Latency.By = durationsSeries, simulatedBy(m.Latency.By)
	case m.Count != nil:
		m.Count.Events = eventsSeries
	case m.Gauge != nil:
		m.Gauge.Value = levelSeries
	case m.Condition != nil:
		m.Condition.Query, m.Condition.Datadog, m.Condition.HTTP = passingValue(m.Condition.FailWhen), nil, nil
	case m.Counters != nil:
		m.Counters = nil // The simulated pods lack the named counters, and would look idle.
	case m.Neighbors != nil:
		m.Neighbors = &v1alpha1.NeighborsMetric{Calls: absentSeries} // It still takes its share of the false rollback rate.
	}
}

// simulatedBy returns the label of the simulation's only slice, or nil if by is nil.
func simulatedBy(by *v1alpha1.LabelNames) *v1alpha1.LabelNames {
	if by == nil {
		return nil
	}
	return &v1alpha1.LabelNames{sliceLabel}
}

// absentSeries selects nothing in the simulation.
const absentSeries = "absent_total"

// noAnalysis returns a note if no metric can roll a release back.
func (p *planner) noAnalysis() []string {
	if text := words.NoAnalysis(p.rollout); text != "" {
		return []string{text + "."}
	}
	if !slices.ContainsFunc(p.templates, func(t metrics.Template) bool { return slices.ContainsFunc(t.Spec.Metrics, metrics.NeedsData) }) {
		return []string{"Every metric is Advisory, of type Neighbors or Counters, or a Gauge with a limit: failed requests will not roll a release back."}
	}
	return nil
}

// omissions describes what the simulation leaves out of the required metrics.
func omissions(templates []metrics.Template) []string {
	var notes []string
	for _, t := range templates {
		for _, m := range t.Spec.Metrics {
			switch {
			case m.Role == v1alpha1.RoleAdvisory:
			case m.Type == v1alpha1.MetricNeighbors:
				notes = append(notes, "No step waits for the metric "+m.Name+". What it finds depends on the pods' calls, and is not estimated.")
			case m.Type == v1alpha1.MetricCounters:
				notes = append(notes, "The metric "+m.Name+" can hold a release, but not roll it back. What it finds is not estimated.")
			case metrics.FindsLeak(m):
				notes = append(notes, "The metric "+m.Name+" looks for a leak after the promotion. That needs a watchAfterPromotion of more than 30m, and is not estimated.")
			case metrics.SourceType(m) == v1alpha1.SourceDatadog:
				notes = append(notes, "The metric "+m.Name+" also waits for the delay and the request budget of its MetricSource. That is not included.")
			case m.Role == v1alpha1.RoleGuardrail:
				notes = append(notes, "The metric "+m.Name+" can roll a release back, but need not pass. What it finds is not estimated.")
			}
		}
	}
	return notes
}

// passingValue returns a value that does not violate l.
func passingValue(l v1alpha1.Limit) string {
	value, err := strconv.ParseFloat(l.Value, 64)
	if err != nil {
		return "0"
	}
	if l.Operator == v1alpha1.GreaterThan || l.Operator == v1alpha1.GreaterThanOrEqual {
		value--
	} else {
		value++
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}

// requestCounters returns the request counters of the simulated traffic provider.
func requestCounters() *metrics.RequestCounters {
	return &metrics.RequestCounters{
		Total: []v1alpha1.Selector{totalSeries}, Failed: []v1alpha1.Selector{badSeries}, Durations: []v1alpha1.Selector{durationsSeries},
		ServiceLabel: serviceLabel, NamespaceLabel: "namespace",
	}
}
