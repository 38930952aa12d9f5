package prometheus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// RequestsByService implements metrics.Source.
func (s *Source) RequestsByService(ctx context.Context, namespace string, services []string, start, end time.Time) ([]metrics.Series, bool, error) {
	r := s.spec.RequestsByService
	if r == nil || len(services) == 0 {
		return nil, false, nil
	}
	series, err := s.Counters(ctx, cmp.Or(r.Started, r.Total), metrics.Owners{
		Namespace: namespace, Names: services, Label: r.ServiceLabel, NamespaceLabel: r.NamespaceLabel, Pattern: r.ServicePattern,
	}, start, end)
	return series, true, err
}

// checkRequests validates requestsByService. The error begins with the name of the field.
func checkRequests(r *v1alpha1.ServiceRequests) error {
	total, err := promql.ParseSelector(string(r.Total))
	if err != nil {
		return fmt.Errorf("total: %w", err)
	}
	for _, field := range []struct {
		name     string
		text     v1alpha1.Selector
		isSubset bool
	}{{"failed", r.Failed, false}, {"refused", r.Refused, true}, {"started", r.Started, false}, {"duration", r.Duration, false}} {
		if field.text == "" {
			continue
		}
		selector, err := promql.ParseSelector(string(field.text))
		if err != nil {
			return fmt.Errorf("%s: %w", field.name, err)
		}
		if field.isSubset && !selector.Within(total) {
			return fmt.Errorf("%s: %s is no subset of total: write %s with more matchers", field.name, selector, total)
		}
	}
	pattern := promql.ServicePattern(r.ServicePattern, "shop", "web")
	switch _, err := regexp.Compile(pattern); {
	case err != nil:
		return fmt.Errorf("servicePattern: %q is not a regular expression: %w", r.ServicePattern, err)
	case strings.Contains(pattern, "{{"):
		return fmt.Errorf("servicePattern: %q has an unknown placeholder: use {{service}}, {{namespace}}, and a regular expression for the rest", r.ServicePattern)
	case r.NamespaceLabel == "" && !strings.Contains(r.ServicePattern, "{{namespace}}"):
		return errors.New("namespaceLabel: set it, or a servicePattern that contains {{namespace}}")
	}
	return nil
}

// ownerFunc returns a function that names the owner of a series. If a pattern fits several Services, such
// as web and web-canary, the longest name wins.
func ownerFunc(owners metrics.Owners) func(labels map[string]string) string {
	if owners.Pattern == "" {
		return func(labels map[string]string) string { return labels[owners.Label] }
	}
	selectors := make([]promql.Selector, len(owners.Names))
	for i, name := range owners.Names {
		selectors[i] = promql.Selector{}.OfOwners(owners.Label, owners.Pattern, owners.Namespace, name)
	}
	return func(labels map[string]string) (owner string) {
		label := map[string]string{owners.Label: labels[owners.Label]}
		for i, name := range owners.Names {
			if len(name) > len(owner) && selectors[i].Matches(label) {
				owner = name
			}
		}
		return owner
	}
}
