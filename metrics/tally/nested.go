package tally

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/promql"
)

// nestedLabel returns a label under several of whose values one request is counted, or "". A server may count it in
// each middleware that it passes.
func (m Measure) nestedLabel(recent []metrics.Series) string {
	const proven = 10
	seen := promql.Metric{}
	for _, s := range recent {
		if probes.CountsRequests(s.Labels) {
			seen.See(s.Labels)
		}
	}
	for _, label := range slices.Sorted(maps.Keys(seen)) {
		if !m.mayNest(label, slices.Collect(maps.Keys(seen[label]))) {
			continue
		}
		evidence, nested, all := 0.0, 0.0, 0.0
		for _, group := range groupWithout(label, recent, probes.Filter{}) {
			if own := nestingEvidence(group); own > 0 {
				evidence, nested = evidence+own, nested+lastValue(group[0])
			}
			all += lastValue(group[0])
		}
		if evidence > proven && nested > all/3 { // A monitor may call two rare endpoints in turn.
			return label
		}
	}
	return ""
}

var endpointLabel = regexp.MustCompile(`method|view|route|endpoint|controller|action|operation|service`)

// mayNest reports whether a request can have several of a label's values. It has only one endpoint and outcome,
// although a client may call two endpoints in turn.
func (m Measure) mayNest(label string, values []string) bool {
	isOutcome := slices.Contains(promql.OutcomeLabels(), label) || slices.ContainsFunc(m.Bad, func(bad promql.Selector) bool { return slices.Contains(bad.Needs(), label) })
	isEndpoint := endpointLabel.MatchString(label) || slices.ContainsFunc(values, func(value string) bool { return strings.Contains(value, "/") })
	return len(values) > 1 && !isOutcome && !isEndpoint && !m.Probes.Separates(label)
}

// nestingEvidence returns the log-likelihood ratio that the first series of a group counts the same requests as the
// second, or as all others together. Two independent counters that grow by about n stay equal once in √(4πn) times.
func nestingEvidence(group []metrics.Series) (evidence float64) {
	before, unequal := 0.0, 0
	for _, s := range group[0].Samples {
		second, others := 0.0, 0.0
		for _, inner := range group[1:] {
			value := valueAt(inner, s.Time)
			second, others = max(second, value), others+value
		}
		if s.Value != second && s.Value != others {
			unequal++ // A scrape can come between the two counts of a request.
		} else if s.Value > before {
			evidence, before = evidence+math.Log(4*math.Pi*(s.Value-before))/2, s.Value
		}
	}
	if 4*unequal > len(group[0].Samples) || before == group[0].Samples[0].Value {
		return 0
	}
	return evidence
}

// outermost merges the series that differ only in m.Nested. The highest of their counts includes the others.
func (m Measure) outermost(series []metrics.Series) (merged []metrics.Series) {
	if m.Nested == "" {
		return series
	}
	for _, group := range groupWithout(m.Nested, series, m.Probes) {
		s := group[0]
		s.Samples = slices.Clone(s.Samples)
		for _, inner := range group[1:] {
			for i, sample := range s.Samples {
				s.Samples[i].Value = max(sample.Value, valueAt(inner, sample.Time))
			}
		}
		merged = append(merged, s)
	}
	return merged
}

// groupWithout sets a label to "all", except in dedicated series, and groups each owner's series that then have
// equal labels. A group has its highest count first.
func groupWithout(label string, series []metrics.Series, except probes.Filter) (groups [][]metrics.Series) {
	type key struct {
		owner  string
		labels uint64
	}
	index := map[key]int{}
	for _, s := range series {
		if len(s.Samples) == 0 {
			continue
		}
		if !except.IsDedicated(s.Labels) {
			s.Labels = maps.Clone(s.Labels)
			s.Labels[label] = "all"
		}
		exact, _ := seriesKeys(s.Labels, true)
		k := key{s.Owner, exact}
		if _, ok := index[k]; !ok {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], s)
	}
	for _, group := range groups {
		slices.SortStableFunc(group, func(a, b metrics.Series) int { return cmp.Compare(lastValue(b), lastValue(a)) })
	}
	return groups
}

func lastValue(s metrics.Series) float64 { return s.Samples[len(s.Samples)-1].Value }

// valueAt returns the value of the sample at a time, or 0.
func valueAt(s metrics.Series, at time.Time) float64 {
	if i, ok := slices.BinarySearchFunc(s.Samples, at, func(s metrics.Sample, at time.Time) int { return s.Time.Compare(at) }); ok {
		return s.Samples[i].Value
	}
	return 0
}
