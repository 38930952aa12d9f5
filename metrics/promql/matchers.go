package promql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// Matchers are label matchers that apply to every selector. Nil and the zero value have none.
type Matchers struct{ list []*labels.Matcher }

// ParseMatchers reads a list such as cluster="eu-1",env="prod", with or without braces.
func ParseMatchers(text string) (Matchers, error) {
	const remedy = `write label matchers such as cluster="eu-1",env="prod"`
	braced := strings.TrimSpace(text)
	if !strings.HasPrefix(braced, "{") {
		braced = "{" + braced + "}"
	}
	list, err := grammar.ParseMetricSelector(braced)
	if err != nil {
		return Matchers{}, fmt.Errorf("cannot parse %#q: %s (%w)", text, remedy, withQuoteHint(text, err))
	}
	for _, m := range list {
		switch {
		case m.Name == model.MetricNameLabel:
			return Matchers{}, fmt.Errorf("%#q selects a metric name: %s", text, remedy)
		case strings.Contains(m.Value, "{{"):
			return Matchers{}, fmt.Errorf("%#q has a placeholder: write the value itself", text)
		case contradicts(list, m):
			return Matchers{}, fmt.Errorf("no series can match all of %#q: name %s once", text, m.Name)
		}
	}
	return Matchers{list}, nil
}

// Apply adds the matchers to every selector of a query. It returns an error if that would empty a selector,
// because a query can have a value without any series.
func (m *Matchers) Apply(query string) (string, error) {
	if m == nil || len(m.list) == 0 {
		return query, nil
	}
	expr, err := grammar.ParseExpr(query)
	if err != nil {
		return "", fmt.Errorf("cannot parse the query: %w", err)
	}
	for _, v := range nodes[*parser.VectorSelector](expr) {
		for _, own := range v.LabelMatchers {
			if contradicts(m.list, own) {
				err = fmt.Errorf("%s selects %s, which the MetricSource's matchers exclude: remove it, or use another MetricSource", nameOf(v), print(own))
			}
		}
		v.LabelMatchers = append(v.LabelMatchers, m.list...)
	}
	return expr.String(), err
}

// contradicts reports whether m and one of list are known to have no value in common.
func contradicts(list []*labels.Matcher, m *labels.Matcher) bool {
	return slices.ContainsFunc(list, func(other *labels.Matcher) bool {
		return other.Name == m.Name && (m.Type == labels.MatchEqual && !other.Matches(m.Value) || other.Type == labels.MatchEqual && !m.Matches(other.Value))
	})
}

// HasPattern reports whether a selector of a query matches a label with the =~ operator.
func HasPattern(query, label string) bool {
	return slices.ContainsFunc(queryNodes[*parser.VectorSelector](query), func(v *parser.VectorSelector) bool {
		return slices.ContainsFunc(v.LabelMatchers, func(m *labels.Matcher) bool { return m.Name == label && m.Type == labels.MatchRegexp })
	})
}

// Inputs returns a query for each distinct selector of a query. It finds the series that the selector reads,
// with only the given labels.
func Inputs(query string, by []string) (queries []string) {
	var ranged parser.Expr
	for _, node := range queryNodes[parser.Node](query) {
		group := parser.AggregateExpr{Op: parser.GROUP, Grouping: by}
		switch n := node.(type) {
		case *parser.MatrixSelector:
			ranged, group.Expr = n.VectorSelector, &parser.Call{Func: parser.Functions["last_over_time"], Args: parser.Expressions{n}}
		case *parser.VectorSelector:
			group.Expr = n
		}
		if group.Expr != nil && group.Expr != ranged && !slices.Contains(queries, group.String()) {
			queries = append(queries, group.String())
		}
	}
	return queries
}
