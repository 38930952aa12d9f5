package match

import (
	"net"
	"net/http"
	"slices"
	"strings"
)

// Entry maps requests for Host that satisfy Match to Rule.
type Entry[R any] struct {
	// Host is a hostname, a wildcard such as *.example.com, or empty for any.
	Host  string
	Match Match
	Rule  R
}

// Table maps requests to rules. It is immutable and safe for concurrent use.
type Table[R any] struct {
	hosts map[string][]Entry[R]
}

// NewTable returns a table of entries. Their order breaks ties, so they must be sorted by route age and
// then by position in the route.
func NewTable[R any](entries []Entry[R]) *Table[R] {
	t := &Table[R]{hosts: map[string][]Entry[R]{}}
	for _, e := range entries {
		host := strings.ToLower(e.Host)
		t.hosts[host] = append(t.hosts[host], e)
	}
	for _, list := range t.hosts {
		slices.SortStableFunc(list, func(a, b Entry[R]) int { return a.Match.compare(b.Match) })
	}
	return t
}

// Find returns the rule for a request. As with virtual hosts, it considers only the most specific
// hostname, even if none of that hostname's rules match.
func (t *Table[R]) Find(r *http.Request) (rule R, ok bool) {
	if len(t.hosts) == 0 {
		return rule, false
	}
	query := r.URL.Query()
	for _, e := range t.entries(hostname(r.Host)) {
		if e.Match.matches(r, query) {
			return e.Rule, true
		}
	}
	return rule, false
}

// entries returns the entries of the most specific host that has any.
func (t *Table[R]) entries(host string) []Entry[R] {
	if list, ok := t.hosts[host]; ok {
		return list
	}
	// Try the longest wildcard first.
	for rest := host; ; {
		dot := strings.IndexByte(rest, '.')
		if dot < 0 {
			break
		}
		if list, ok := t.hosts["*"+rest[dot:]]; ok {
			return list
		}
		rest = rest[dot+1:]
	}
	return t.hosts[""]
}

// All yields the entries host by host, in the order in which they are tried.
func (t *Table[R]) All(yield func(Entry[R]) bool) {
	hosts := make([]string, 0, len(t.hosts))
	for host := range t.hosts {
		hosts = append(hosts, host)
	}
	slices.Sort(hosts)
	for _, host := range hosts {
		for _, e := range t.hosts[host] {
			if !yield(e) {
				return
			}
		}
	}
}

// hostname returns the host of a Host header, without port, in lower case.
func hostname(hostPort string) string {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		host = hostPort // it has no port
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// Intersect returns the more specific of two overlapping hostnames, or false if they do not overlap. An
// empty hostname matches any host.
func Intersect(a, b string) (string, bool) {
	a, b = strings.ToLower(a), strings.ToLower(b)
	switch {
	case a == b, covers(b, a):
		return a, true
	case covers(a, b):
		return b, true
	}
	return "", false
}

// covers reports whether wide matches every host that narrow matches.
func covers(wide, narrow string) bool {
	if wide == "" {
		return true
	}
	suffix, wildcard := strings.CutPrefix(wide, "*")
	// The suffix begins with a dot, so *.example.com does not cover
	// example.com; it does cover *.a.example.com.
	return wildcard && strings.HasSuffix(strings.TrimPrefix(narrow, "*"), suffix) && len(narrow) > len(suffix)
}
