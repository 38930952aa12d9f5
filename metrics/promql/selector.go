package promql

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"k8s.io/utils/lru"
)

// grammar parses PromQL without experimental features, so that any recent server accepts the queries.
var grammar = parser.NewParser(parser.Options{})

// Selector is a metric name with label matchers.
type Selector struct {
	name string
	// matchers excludes the metric name. It must not be modified, because copies of a Selector share it.
	matchers []*labels.Matcher
}

// recentSelectors maps texts to their Selectors. One evaluation parses the same few many times, and
// compiling their patterns is slow.
var recentSelectors = lru.New(64)

// ParseSelector reads a vector selector with a metric name, such as
// http_requests_total{code=~"5.."}, without range, offset or function.
func ParseSelector(text string) (Selector, error) {
	if s, ok := recentSelectors.Get(text); ok {
		return s.(Selector), nil
	}
	parsed, err := grammar.ParseMetricSelector(text)
	if err != nil {
		return Selector{}, fmt.Errorf("selector %s is not of the form name{label=\"value\"}: %w", strconv.Quote(text), withQuoteHint(text, err))
	}
	s := Selector{}
	for _, m := range parsed {
		switch {
		case m.Name != model.MetricNameLabel:
			s.matchers = append(s.matchers, m)
		case m.Type == labels.MatchEqual && s.name == "":
			s.name = m.Value
		default:
			return Selector{}, fmt.Errorf("selector %s must name exactly one metric", strconv.Quote(text))
		}
	}
	if s.name == "" {
		return Selector{}, fmt.Errorf("selector %s must begin with the name of a metric", strconv.Quote(text))
	}
	recentSelectors.Add(text, s)
	return s, nil
}

// Name returns the metric name.
func (s Selector) Name() string { return s.name }

// Named returns a selector with the same matchers and a different metric name.
func (s Selector) Named(name string) Selector {
	s.name = name
	return s
}

// Also returns a selector in which each positive matcher on label that accepts first also accepts other.
func (s Selector) Also(label, first, other string) Selector {
	s.matchers = slices.Clone(s.matchers)
	for i, m := range s.matchers {
		if m.Name != label || m.Type != labels.MatchEqual && m.Type != labels.MatchRegexp || !m.Matches(first) || m.Matches(other) {
			continue
		}
		pattern := m.Value
		if m.Type == labels.MatchEqual {
			pattern = AnyOf([]string{first})
		}
		s.matchers[i] = labels.MustNewMatcher(labels.MatchRegexp, label, pattern+"|"+AnyOf([]string{other}))
	}
	return s
}

// Bare returns the selector without its label matchers.
func (s Selector) Bare() Selector { return Selector{name: s.name} }

// AnyName formats the selector without its metric name.
func (s Selector) AnyName() string { return s.inBraces() }

// inBraces formats the given parts, followed by the matchers.
func (s Selector) inBraces(parts ...string) string {
	for _, m := range s.matchers {
		parts = append(parts, print(m))
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// and returns the selector with more matchers.
func (s Selector) and(more ...*labels.Matcher) Selector {
	return Selector{name: s.name, matchers: slices.Concat(s.matchers, more)}
}

// WithPattern returns the selector restricted to series whose label matches a regular expression.
func (s Selector) WithPattern(label, pattern string) (Selector, error) {
	m, err := labels.NewMatcher(labels.MatchRegexp, label, pattern)
	if err != nil {
		return Selector{}, fmt.Errorf("%q is not a regular expression: %w", pattern, err)
	}
	return s.and(m), nil
}

// Having returns the selector restricted to series that have the label.
func (s Selector) Having(label string) Selector {
	return s.and(labels.MustNewMatcher(labels.MatchNotEqual, label, ""))
}

// OfWorkload returns the selector restricted to series whose label names a current or former pod of a
// Deployment.
func (s Selector) OfWorkload(label, workload string) Selector {
	return s.OfWorkloadKind(label, "", workload)
}

// OfWorkloadKind is like OfWorkload for a workload of the given kind.
func (s Selector) OfWorkloadKind(label, kind, workload string) Selector {
	return s.and(labels.MustNewMatcher(labels.MatchRegexp, label, PodsOfKind(kind, workload)))
}

// With returns the selector restricted to series whose label has one of the values. If there are no
// values, the result matches nothing. If label is empty, s is returned unchanged.
func (s Selector) With(label string, values ...string) Selector {
	if label == "" {
		return s
	}
	if len(values) == 1 {
		return s.and(labels.MustNewMatcher(labels.MatchEqual, label, values[0]))
	}
	return s.and(labels.MustNewMatcher(labels.MatchRegexp, label, AnyOf(values)))
}

// Without returns the selector restricted to series whose label has none of the values.
func (s Selector) Without(label string, values ...string) Selector {
	if label == "" || len(values) == 0 {
		return s
	}
	return s.and(labels.MustNewMatcher(labels.MatchNotRegexp, label, AnyOf(values)))
}

// Matches reports whether the selector matches a series with the given labels.
func (s Selector) Matches(series map[string]string) bool {
	return series[model.MetricNameLabel] == s.name &&
		!slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool { return !m.Matches(series[m.Name]) })
}

// Condition describes a positive label matcher.
type Condition struct {
	Label, Value string
	// Equal is true for the = operator, and false for =~.
	Equal bool
	// Pattern is the matcher formatted with the =~ operator.
	Pattern string
}

// Conditions returns the selector's = and =~ matchers.
func (s Selector) Conditions() []Condition {
	var list []Condition
	for _, m := range s.matchers {
		if m.Type == labels.MatchEqual || m.Type == labels.MatchRegexp {
			pattern := labels.Matcher{Name: m.Name, Type: labels.MatchRegexp, Value: m.Value} // It is only printed.
			list = append(list, Condition{Label: m.Name, Value: m.Value, Equal: m.Type == labels.MatchEqual, Pattern: print(&pattern)})
		}
	}
	return list
}

// Exclusions yields the label and value of each != matcher, and of each alternative of a !~ matcher without its escapes.
func (s Selector) Exclusions() iter.Seq2[string, string] {
	return func(yield func(label, value string) bool) {
		for _, m := range s.matchers {
			if !isExclusion(m) {
				continue
			}
			for value := range strings.SplitSeq(strings.ReplaceAll(m.Value, `\`, ""), "|") {
				if !yield(m.Name, value) {
					return
				}
			}
		}
	}
}

func isExclusion(m *labels.Matcher) bool {
	return m.Type == labels.MatchNotEqual || m.Type == labels.MatchNotRegexp
}

// Excludes reports whether a != or !~ matcher rejects a series.
func (s Selector) Excludes(series map[string]string) bool {
	return slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool { return isExclusion(m) && !m.Matches(series[m.Name]) })
}

// Including returns the selector without the != and !~ matchers on a label.
func (s Selector) Including(label string) Selector {
	s.matchers = slices.DeleteFunc(slices.Clone(s.matchers), func(m *labels.Matcher) bool { return isExclusion(m) && m.Name == label })
	return s
}

// Needs returns the labels that a series must have in order to match.
func (s Selector) Needs() []string {
	var names []string
	for _, m := range s.matchers {
		if !m.Matches("") {
			names = append(names, m.Name)
		}
	}
	return names
}

// Within reports whether s has the metric name and all matchers of wide, and so selects a subset of its series.
func (s Selector) Within(wide Selector) bool {
	return s.name == wide.name && !slices.ContainsFunc(wide.matchers, func(m *labels.Matcher) bool { return !s.has(m) })
}

// has reports whether s has a matcher that equals m.
func (s Selector) has(m *labels.Matcher) bool {
	return slices.ContainsFunc(s.matchers, func(own *labels.Matcher) bool {
		return own.Name == m.Name && own.Type == m.Type && own.Value == m.Value
	})
}

// Range formats the selector as a range vector selector, with d in whole milliseconds.
func (s Selector) Range(d time.Duration) string {
	return fmt.Sprintf("%s[%dms]", s, d.Milliseconds())
}

// String formats the selector as PromQL.
func (s Selector) String() string {
	switch isPlain := plainName.MatchString(s.name); {
	case isPlain && len(s.matchers) == 0:
		return s.name
	case isPlain:
		return s.name + s.AnyName()
	}
	return s.inBraces(quote(s.name))
}

// print formats a matcher as PromQL.
func print(m *labels.Matcher) string {
	name := m.Name
	if !plainName.MatchString(name) || strings.Contains(name, ":") {
		name = quote(name)
	}
	return name + m.Type.String() + quote(m.Value)
}

// quote returns text as an ASCII string literal. The PromQL lexer rejects an unescaped U+FFFD.
func quote(text string) string { return strconv.QuoteToASCII(text) }

// plainName matches metric names that need no quotes.
var plainName = regexp.MustCompile(`^[a-zA-Z_:][a-zA-Z0-9_:]*$`)

// PodsOf returns a regular expression for a Deployment's pod names, which consist of the Deployment's
// name, a template hash and five characters. Kubernetes shortens the hash to keep a name within 63 characters.
func PodsOf(deployment string) string {
	const maxName, maxHash, random = 63, 10, 5
	suffix := "[a-z0-9]+-[a-z0-9]{5}"
	if room := maxName - len(deployment+"-"); random <= room && room <= maxHash+random {
		suffix = fmt.Sprintf("(%s|[a-z0-9]{%d})", suffix, room)
	}
	return AnyOf([]string{deployment}) + "-" + suffix
}

// PodsOfKind is like PodsOf for a workload of the given kind. A StatefulSet's pod names end in an ordinal.
func PodsOfKind(kind, workload string) string {
	if kind == "StatefulSet" {
		return AnyOf([]string{workload}) + "-[0-9]+"
	}
	return PodsOf(workload)
}

// nothing is a regular expression that no name of a Kubernetes object matches:
// none begins with a dash. An empty expression would match series without the
// label.
const nothing = "-"

// AnyOf returns a regular expression that matches exactly the given values. Invalid UTF-8 is not allowed
// in a regular expression or an object name, so it is replaced with a question mark.
func AnyOf(values []string) string {
	if len(values) == 0 {
		return nothing
	}
	quoted := make([]string, len(values))
	for i, v := range values {
		quoted[i] = regexp.QuoteMeta(strings.ToValidUTF8(v, "?"))
	}
	return strings.Join(quoted, "|")
}
