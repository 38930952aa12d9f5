// Package match finds the rule for a request using Gateway API's precedence: the most specific hostname,
// then the most specific match, then the oldest route.
package match

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// Match is a set of conditions that a request must all satisfy. The zero Match matches every request.
type Match struct {
	Path Path
	// Method is an HTTP method; empty means any.
	Method string
	// Headers and Query match individual values. Names are unique within each list.
	Headers, Query []Value
}

// Path is a condition on the path of a request.
type Path struct {
	exact, prefix string
	regex         *regexp.Regexp
}

// Exact matches only the given path.
func Exact(path string) Path { return Path{exact: path} }

// Prefix matches whole path elements: /a matches /a and /a/b, but not /ab. A trailing slash is ignored.
func Prefix(prefix string) Path { return Path{prefix: "/" + strings.Trim(prefix, "/")} }

// Regex matches expr against the entire path.
func Regex(expr string) (Path, error) {
	re, err := compile(expr)
	return Path{regex: re}, err
}

func (p Path) matches(path string) bool {
	switch {
	case p.exact != "":
		return path == p.exact
	case p.regex != nil:
		return p.regex.MatchString(path)
	case p.prefix == "" || p.prefix == "/":
		return true
	}
	rest, ok := strings.CutPrefix(path, p.prefix)
	return ok && (rest == "" || rest[0] == '/')
}

// rank returns a path's precedence: exact paths first, then prefixes by length. Regular expressions,
// which Gateway API does not rank, come after every prefix except "/".
func (p Path) rank() (exact bool, length int) {
	const regexLength = 3
	switch {
	case p.exact != "":
		return true, 0
	case p.regex != nil:
		return false, regexLength
	}
	return false, 2 * max(len(p.prefix), 1)
}

// Value is a condition on one header or query parameter.
type Value struct {
	name, exact string
	regex       *regexp.Regexp
}

// ExactValue matches if the named value is present and equals value.
func ExactValue(name, value string) Value { return Value{name: name, exact: value} }

// RegexValue matches if the named value is present and expr matches all of it.
func RegexValue(name, expr string) (Value, error) {
	re, err := compile(expr)
	return Value{name: name, regex: re}, err
}

func (v Value) matches(values []string, sep string) bool {
	if len(values) == 0 {
		return false
	}
	value := values[0]
	if sep != "" {
		value = strings.Join(values, sep)
	}
	if v.regex != nil {
		return v.regex.MatchString(value)
	}
	return value == v.exact
}

// compile anchors an expression at both ends.
func compile(expr string) (*regexp.Regexp, error) {
	re, err := regexp.Compile("^(?:" + expr + ")$")
	if err != nil {
		return nil, fmt.Errorf("cannot compile the expression: %w", err)
	}
	return re, nil
}

// matches reports whether the request satisfies all conditions. Repeated headers are joined with commas.
// Only the first value of a query parameter is used.
func (m Match) matches(r *http.Request, query url.Values) bool {
	if m.Method != "" && m.Method != r.Method || !m.Path.matches(r.URL.Path) {
		return false
	}
	for _, h := range m.Headers {
		if !h.matches(r.Header.Values(h.name), ",") {
			return false
		}
	}
	for _, q := range m.Query {
		if !q.matches(query[q.name], "") {
			return false
		}
	}
	return true
}

// compare returns a negative number if m takes precedence over o, and 0 for a tie.
func (m Match) compare(o Match) int {
	mExact, mLength := m.Path.rank()
	oExact, oLength := o.Path.rank()
	return cmp.Or(
		preferTrue(mExact, oExact),
		cmp.Compare(oLength, mLength),
		preferTrue(m.Method != "", o.Method != ""),
		cmp.Compare(len(o.Headers), len(m.Headers)),
		cmp.Compare(len(o.Query), len(m.Query)),
	)
}

func preferTrue(a, b bool) int {
	switch {
	case a && !b:
		return -1
	case b && !a:
		return 1
	}
	return 0
}
