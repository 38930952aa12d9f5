package promql

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
)

// Metric maps each label of a metric to the set of its observed values.
type Metric map[string]map[string]bool

// Describe returns the Metric for the given label sets.
func Describe(series []map[string]string) Metric {
	m := Metric{}
	for _, s := range series {
		m.See(s)
	}
	return m
}

// See adds the labels of a series.
func (m Metric) See(series map[string]string) {
	for name, value := range series {
		if m[name] == nil {
			m[name] = map[string]bool{}
		}
		m[name][value] = true
	}
}

// Add copies the labels and values of other into m.
func (m Metric) Add(other Metric) {
	for name, values := range other {
		if m[name] == nil {
			m[name] = make(map[string]bool, len(values))
		}
		maps.Copy(m[name], values)
	}
}

// Unmet explains why the selector can never match a series of m, and suggests a fix. It returns "" if a
// matching series may still appear, for example after a service's first failure.
func (s Selector) Unmet(m Metric) string {
	for _, c := range s.matchers {
		if c.Matches("") {
			continue // The matcher also accepts series without the label.
		}
		values, ok := m[c.Name]
		switch {
		case !ok && failureLabel.MatchString(c.Name):
		case !ok:
			return s.withoutLabel(c, m)
		case canMatch(c, values):
		default:
			return s.withoutValue(c, values)
		}
	}
	return ""
}

// failureLabel matches labels that often exist only on series of failures, such as error_type. Prometheus
// drops labels with empty values.
var failureLabel = regexp.MustCompile(`(?i)err|exception|fail|fault|reason|cause|flag`)

// Idle explains that the matchers that s adds to wide have no effect, because no series has their
// labels. It returns "" if they do have an effect.
func (s Selector) Idle(wide Selector, m Metric) string {
	missing := ""
	for _, c := range s.matchers {
		if wide.has(c) {
			continue
		}
		if _, ok := m[c.Name]; ok || !c.Matches("") {
			return ""
		}
		missing = s.withoutLabel(c, m)
	}
	return missing
}

// withoutLabel explains that no series has the matcher's label.
func (s Selector) withoutLabel(c *labels.Matcher, m Metric) string {
	text := fmt.Sprintf("no series of %s has the label %s", s.name, c.Name)
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(name string) bool { return name == model.MetricNameLabel })
	for _, name := range names {
		// Suggest another label that has the right kind of values.
		if len(vocabulary(m[name])) > 0 && canMatch(renamed(c, name), m[name]) {
			return text + ": write " + print(renamed(c, name))
		}
	}
	return text + ": there are " + strings.Join(names, ", ")
}

// withoutValue explains that no series can have a value that the matcher accepts.
func (s Selector) withoutValue(c *labels.Matcher, values map[string]bool) string {
	text := fmt.Sprintf("no series of %s can match %s", s.name, print(c))
	if pattern, err := labels.NewMatcher(labels.MatchRegexp, c.Name, c.Value); err == nil && c.Type == labels.MatchEqual && IsPattern(c.Value) && canMatch(pattern, values) {
		return text + ": write " + print(pattern)
	}
	if class := regexp.MustCompile(`^([1-5])[xX]{2}$`).FindStringSubmatch(c.Value); class != nil {
		if pattern := labels.MustNewMatcher(labels.MatchRegexp, c.Name, class[1]+".."); canMatch(pattern, values) {
			return text + ": write " + print(pattern)
		}
	}
	const shown = 5
	some := slices.Sorted(maps.Keys(values))
	return text + ": its values are such as " + strings.Join(some[:min(len(some), shown)], ", ")
}

// renamed returns a copy of a matcher with a different label name.
func renamed(c *labels.Matcher, name string) *labels.Matcher {
	return labels.MustNewMatcher(c.Type, name, c.Value) // The value has already compiled once.
}

// canMatch reports whether a matcher could ever match a label with the given observed values.
func canMatch(c *labels.Matcher, values map[string]bool) bool {
	words := vocabulary(values)
	if slices.ContainsFunc(slices.AppendSeq(words, maps.Keys(values)), c.Matches) {
		return true
	}
	// The set of HTTP codes is fixed. A label with values such as OK or 0 may also have custom
	// values, but is unlikely to have codes from another set.
	if len(words) > 0 && (HasHTTPStatus(values) || slices.ContainsFunc(slices.Concat(vocabularies...), c.Matches)) {
		return false
	}
	// Any other value is possible, except a regular expression used with the = operator.
	return c.Type != labels.MatchEqual || !IsPattern(c.Value)
}

// httpStatus matches HTTP status codes and classes, such as 503 and 5xx.
var httpStatus = regexp.MustCompile(`^[1-5](\d\d|[xX]{2})$`)

// vocabularies lists well-known sets of label values: HTTP status codes and classes, gRPC codes in three
// spellings, and Booleans.
var vocabularies = [][]string{
	append(numbers(100, 599), "0", "000"),
	{"1xx", "2xx", "3xx", "4xx", "5xx"},
	{"1XX", "2XX", "3XX", "4XX", "5XX"},
	numbers(0, 16),
	{"OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists", "PermissionDenied", "ResourceExhausted",
		"FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented", "Internal", "Unavailable", "DataLoss", "Unauthenticated"},
	{"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED",
		"FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED"},
	{"true", "false"},
}

func numbers(from, to int) []string {
	var list []string
	for i := from; i <= to; i++ {
		list = append(list, strconv.Itoa(i))
	}
	return list
}

// vocabulary returns the union of the well-known sets that contain all the values, or nil if there is none.
func vocabulary(values map[string]bool) []string {
	var words []string
	for _, all := range vocabularies {
		within := len(values) > 0
		for v := range values {
			within = within && slices.Contains(all, v)
		}
		if within {
			words = append(words, all...)
		}
	}
	return words
}

// pattern matches syntax that is common in regular expressions and rare in literal label values.
var pattern = regexp.MustCompile(`[^.]\.\.($|[^./])|\.[*+?{]|\||^\^|\$$|\\[dswDSW.]|\w\[\w`)

// IsPattern reports whether a value looks like a regular expression.
func IsPattern(value string) bool { return pattern.MatchString(value) }
