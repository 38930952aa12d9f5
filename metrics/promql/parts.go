package promql

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// Division is a quotient within a query.
type Division struct{ Dividend, Divisor string }

// Divisions returns the vector-by-vector divisions in a query, outermost first, or nil if the query is invalid.
func Divisions(query string) []Division {
	var found []Division
	inspect(query, func(node parser.Node) {
		b, ok := node.(*parser.BinaryExpr)
		if ok && b.Op == parser.DIV && b.LHS.Type() == parser.ValueTypeVector && b.RHS.Type() == parser.ValueTypeVector {
			found = append(found, Division{Dividend: b.LHS.String(), Divisor: b.RHS.String()})
		}
	})
	return found
}

// Counts reports whether a query calls a function that applies only to counters or histograms.
func Counts(query string) bool {
	counts := false
	inspect(query, func(node parser.Node) {
		if c, ok := node.(*parser.Call); ok {
			counts = counts || slices.Contains([]string{"rate", "irate", "increase", "histogram_quantile"}, c.Func.Name)
		}
	})
	return counts
}

// Alternative reports whether a query uses the "or" operator, which can supply a default value.
func Alternative(query string) bool {
	there := false
	inspect(query, func(node parser.Node) {
		b, ok := node.(*parser.BinaryExpr)
		there = there || ok && b.Op == parser.LOR
	})
	return there
}

// Selectors returns the selectors in a query that have a metric name, without their ranges and offsets.
func Selectors(query string) []Selector {
	var found []Selector
	inspect(query, func(node parser.Node) {
		if v, ok := node.(*parser.VectorSelector); ok {
			plain := parser.VectorSelector{Name: v.Name, LabelMatchers: v.LabelMatchers}
			if s, err := ParseSelector(plain.String()); err == nil {
				found = append(found, s)
			}
		}
	})
	return found
}

// Narrowed returns the query with the matcher label=~pattern added to every selector.
func Narrowed(query, label, pattern string) (string, error) {
	matcher, err := labels.NewMatcher(labels.MatchRegexp, label, pattern)
	if err != nil {
		return "", fmt.Errorf("%q is no pattern: %w", pattern, err)
	}
	expr, err := grammar.ParseExpr(query)
	if err != nil {
		return "", fmt.Errorf("cannot parse %q: %w", query, err)
	}
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		if v, ok := node.(*parser.VectorSelector); ok {
			v.LabelMatchers = append(v.LabelMatchers, matcher)
		}
		return nil
	})
	return expr.String(), nil
}

// inspect visits each node of a query. It does nothing if the query is invalid.
func inspect(query string, call func(node parser.Node)) {
	expr, err := grammar.ParseExpr(query)
	if err != nil {
		return
	}
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		if node != nil {
			call(node)
		}
		return nil
	})
}
