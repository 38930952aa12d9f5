// Package counterstest tests the selectors of a provider's request counters.
package counterstest

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Case is a series and its expected classification.
type Case struct {
	Reason string
	// Labels that differ from those of a good request, as name=value.
	Labels string
	// Counted, Failed and Timed are true if the Total, Failed and Durations selectors should match.
	Counted, Failed, Timed bool
	// Refused is true if the Refused selectors should match.
	Refused bool
}

// Run checks the counters against the cases. good holds the labels of a successful request to Service
// web-canary in namespace shop.
func Run(t *testing.T, counters evidence.RequestCounters, good map[string]string, cases map[string]Case) {
	t.Helper()
	if good[counters.ServiceLabel] != "web-canary" || good[counters.NamespaceLabel] != "shop" {
		t.Errorf("labels %s and %s do not name Service and namespace", counters.ServiceLabel, counters.NamespaceLabel)
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			series := withLabels(good, tc.Labels)
			if counted := selected(t, counters.Total, series); counted != tc.Counted {
				t.Errorf("%s: counted %t, want %t", tc.Reason, counted, tc.Counted)
			}
			if failed := selected(t, counters.Failed, series); failed != tc.Failed {
				t.Errorf("%s: failed %t, want %t", tc.Reason, failed, tc.Failed)
			}
			if refused := selected(t, counters.Refused, series); refused != tc.Refused {
				t.Errorf("%s: refused %t, want %t", tc.Reason, refused, tc.Refused)
			}
			if timed := selected(t, counters.Durations, series); timed != tc.Timed {
				t.Errorf("%s: timed %t, want %t", tc.Reason, timed, tc.Timed)
			}
		})
	}
	for _, s := range slices.Concat(counters.Failed, counters.Refused) {
		if !slices.ContainsFunc(counters.Total, func(total v1alpha1.Selector) bool { return within(t, s, total) }) {
			t.Errorf("%s is not within any of %q, as far as the text shows", s, counters.Total)
		}
	}
}

// RunCalls checks call counters. good holds the labels of a successful call to Service payments in namespace
// shop. cases maps labels that differ from those to the sorted names of the fields that should select the series.
func RunCalls(t *testing.T, c evidence.CallCounters, good, cases map[string]string) {
	t.Helper()
	if good[c.By[0]] != "payments" || good[c.NamespaceLabel] != "shop" || !strings.HasPrefix(good[c.HostLabel], "payments.shop.svc") {
		t.Errorf("labels %s, %s and %s do not name Service, namespace and host", c.By, c.NamespaceLabel, c.HostLabel)
	}
	fields := map[string][]v1alpha1.Selector{
		"Calls": c.Calls.Total, "Calls.Failed": c.Calls.Failed, "Calls.Time": c.Calls.Time, "Refused": c.Refused,
		"Served": c.Served.Total, "Served.Failed": c.Served.Failed, "Served.Time": c.Served.Time,
	}
	for changes, want := range cases {
		got := slices.DeleteFunc(slices.Sorted(maps.Keys(fields)), func(name string) bool { return !selected(t, fields[name], withLabels(good, changes)) })
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("a series with %q counts as %q, want %q", changes, got, want)
		}
	}
}

// withLabels returns a copy of series with changes, which have the form name=value.
func withLabels(series map[string]string, changes string) map[string]string {
	series = maps.Clone(series)
	for _, l := range strings.Fields(changes) {
		label, value, _ := strings.Cut(l, "=")
		series[label] = value
	}
	return series
}

// selected reports whether any of the selectors matches series.
func selected(t *testing.T, selectors []v1alpha1.Selector, series map[string]string) bool {
	t.Helper()
	return slices.ContainsFunc(selectors, func(s v1alpha1.Selector) bool {
		return !slices.ContainsFunc(parse(t, s), func(m *labels.Matcher) bool { return !m.Matches(series[m.Name]) })
	})
}

// within reports whether narrow includes every matcher of wide.
func within(t *testing.T, narrow, wide v1alpha1.Selector) bool {
	t.Helper()
	own := parse(t, narrow)
	return !slices.ContainsFunc(parse(t, wide), func(m *labels.Matcher) bool {
		return !slices.ContainsFunc(own, func(o *labels.Matcher) bool { return o.String() == m.String() })
	})
}

func parse(t *testing.T, s v1alpha1.Selector) []*labels.Matcher {
	t.Helper()
	matchers, err := parser.NewParser(parser.Options{}).ParseMetricSelector(string(s))
	if err != nil {
		t.Fatalf("%s: %v", s, err)
	}
	return matchers
}
