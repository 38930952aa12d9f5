package prometheus

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// ScopeOf returns the series that a template may read for a namespace, or nil if it may read all.
// The template is named as in metrics.Template.Ref.
func ScopeOf(spec *v1alpha1.PrometheusSource, template, namespace string) *promql.Scope {
	if spec == nil || spec.NamespaceIsolation == nil || isExempt(spec.NamespaceIsolation, template) {
		return nil
	}
	filled := withDefaultLabels(*spec)
	labels := append([]string{filled.NamespaceLabel}, spec.NamespaceIsolation.AdditionalLabels...)
	if r := spec.RequestsByService; r != nil && !slices.Contains(labels, r.NamespaceLabel) {
		labels = append(labels, r.NamespaceLabel)
	}
	return &promql.Scope{Namespace: namespace, Labels: labels, PodLabel: filled.PodLabel}
}

func isExempt(isolation *v1alpha1.NamespaceIsolation, template string) bool {
	return slices.ContainsFunc(isolation.ExemptClusterTemplates, func(name string) bool {
		return template == "ClusterAnalysisTemplate/"+name
	})
}

// ForTemplate returns the source that runs the queries of a template: s, or the same server
// without namespace isolation if the template is exempt.
func (s *Source) ForTemplate(template metrics.Template) metrics.Source {
	if isolation := s.spec.NamespaceIsolation; isolation != nil && isExempt(isolation, template.Ref) {
		return s.unconfined
	}
	return s
}

// confine limits a user's query to a namespace, if the source isolates namespaces.
func (s *Source) confine(namespace, query string) (string, error) {
	scope := ScopeOf(&s.spec, "", namespace)
	if scope == nil {
		return query, nil
	}
	query, err := scope.Confine(query)
	return query, notIsolated(err)
}

// checkIsolation returns an error if a query could read series that a namespace may not read.
// Every query passes it last, whoever wrote it.
func (s *Source) checkIsolation(namespace, query string) error {
	if scope := ScopeOf(&s.spec, "", namespace); scope != nil {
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
