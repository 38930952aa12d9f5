package promql

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// A Split is a Service whose requests a route shares with a canary Service.
type Split struct {
	Namespace, Stable, Canary string
	// SelectsAllPods is true if the stable Service goes on selecting the canary's pods. Only proxies then tell them apart.
	SelectsAllPods bool
}

// IsServiceLabel reports whether a label may name the Service of a request, or the one that led Prometheus to a pod.
func IsServiceLabel(name string) bool {
	return serviceLabels.MatchString(name) || name == "exported_service" || name == "dst_service"
}

// WithCanary returns the query that also selects the canary Service wherever query selects only the stable one. It
// returns "" if there is no such place, if the query names the canary Service itself, or if it is invalid.
func WithCanary(query string, split Split) string {
	expr, err := grammar.ParseExpr(query)
	if err != nil {
		return ""
	}

	selectors := nodes[*parser.VectorSelector](expr)
	if slices.ContainsFunc(selectors, split.isOfCanaryAlone) {
		return ""
	}

	isWidened := false
	for _, v := range selectors {
		if split.SelectsAllPods && !isOfProxy(v) {
			continue
		}

		for _, m := range v.LabelMatchers {
			if missed := split.missedBy(m); missed != "" && isOfCallee(v, m) {
				wide, _ := labels.NewMatcher(labels.MatchRegexp, m.Name, patternOf(m)+"|"+regexp.QuoteMeta(missed))
				*m = *cmp.Or(wide, m) // The pattern may have become too large.
				isWidened = true
			}
		}
	}

	if !isWidened {
		return ""
	}

	return expr.String()
}

// values returns the ways in which a label names a Service.
func (s Split) values(service string) []string {
	return []string{service, service + "." + s.Namespace + ".svc.cluster.local"}
}

// missedBy returns the canary's value of a label if a matcher selects only the stable Service's, or else "".
func (s Split) missedBy(m *labels.Matcher) string {
	if !IsServiceLabel(m.Name) || isExclusion(m) {
		return ""
	}

	canary := s.values(s.Canary)
	for i, stable := range s.values(s.Stable) {
		if m.Matches(stable) && !m.Matches(canary[i]) {
			return canary[i]
		}
	}

	return ""
}

// isOfCanaryAlone reports whether a selector names the canary Service and not the stable one.
func (s Split) isOfCanaryAlone(v *parser.VectorSelector) bool {
	return slices.ContainsFunc(v.LabelMatchers, func(m *labels.Matcher) bool {
		return IsServiceLabel(m.Name) && !isExclusion(m) &&
			slices.ContainsFunc(s.values(s.Canary), m.Matches) && !slices.ContainsFunc(s.values(s.Stable), m.Matches)
	})
}

// isOfCallee reports whether a matcher of a Service tells the versions apart. A proxy's job is its own, and
// ingress-nginx counts both versions under one Service.
func isOfCallee(v *parser.VectorSelector, m *labels.Matcher) bool {
	return m.Name != "job" && !strings.HasPrefix(v.Name, "nginx_") || !isOfProxy(v)
}

// patternOf returns the regular expression for what a matcher includes.
func patternOf(m *labels.Matcher) string {
	if m.Type == labels.MatchEqual {
		return regexp.QuoteMeta(m.Value)
	}

	return m.Value
}
