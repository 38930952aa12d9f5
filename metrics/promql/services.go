package promql

import "strings"

// ServicePattern returns the regular expression that a servicePattern stands for, given a namespace and
// some of its Services.
func ServicePattern(pattern, namespace string, services ...string) string {
	return strings.NewReplacer("{{namespace}}", AnyOf([]string{namespace}), "{{service}}", "(?:"+AnyOf(services)+")").Replace(pattern)
}

// OfOwners is like With, for a label whose values follow a servicePattern. An empty or invalid pattern
// stands for the plain names.
func (s Selector) OfOwners(label, pattern, namespace string, names ...string) Selector {
	if pattern != "" {
		if of, err := s.WithPattern(label, ServicePattern(pattern, namespace, names...)); err == nil {
			return of
		}
	}
	return s.With(label, names...)
}
