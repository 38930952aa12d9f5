package prometheus

import (
	"fmt"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// ForTemplate returns the source that runs the queries of a template: s, or the same server
// without namespace isolation if the template is exempt.
func (s *Source) ForTemplate(template metrics.Template) metrics.Source {
	if s.spec.NamespaceIsolation != nil && promql.ScopeOf(&s.spec, template.Ref, "") == nil {
		return s.unconfined
	}
	return s
}

// forOwners returns the source that reads the owners' series. If the source's own servicePattern holds
// the namespace in place of a label, that pattern confines the query.
func (s *Source) forOwners(owners metrics.Owners) *Source {
	if r := s.spec.RequestsByService; s.spec.NamespaceIsolation != nil && r != nil && r.NamespaceLabel == "" &&
		owners.Pattern == r.ServicePattern && owners.Label == r.ServiceLabel && owners.Workload == "" {
		return s.unconfined
	}
	return s
}

// confine limits a user's query to a namespace, if the source isolates namespaces.
func (s *Source) confine(namespace, query string) (string, error) {
	scope := promql.ScopeOf(&s.spec, "", namespace)
	if scope == nil {
		return query, nil
	}
	query, err := scope.Confine(query)
	return query, notIsolated(err)
}

// checkIsolation returns an error if a query could read series that the namespace may not read. It is
// the last check before any query is sent, including Weir's own queries.
func (s *Source) checkIsolation(namespace, query string) error {
	if scope := promql.ScopeOf(&s.spec, "", namespace); scope != nil {
		return notIsolated(scope.Check(query))
	}
	return nil
}

func notIsolated(err error) error {
	if err == nil {
		return nil
	}
	return badQuery(fmt.Errorf("the MetricSource has namespaceIsolation, and %w; an administrator can add a label or exempt a ClusterAnalysisTemplate", err))
}
