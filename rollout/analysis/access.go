package analysis

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/apierror"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/promql"
)

// NamespaceProblem explains why a namespace may not use a MetricSource, or returns "". It reads the
// Namespace only if the source has a namespaceSelector.
func NamespaceProblem(ctx context.Context, reader client.Reader, source *v1alpha1.MetricSource, namespace string) (problem string, err error) {
	if source.Spec.NamespaceSelector == nil {
		return "", nil
	}
	selector, problem := namespaceSelector(source)
	if problem != "" {
		return problem, nil
	}
	ns := &corev1.Namespace{}
	if err := reader.Get(ctx, client.ObjectKey{Name: namespace}, ns); err != nil {
		return "", fmt.Errorf("cannot read namespace %q: %w", namespace, err)
	}
	if !selector.Matches(labels.Set(ns.Labels)) {
		return fmt.Sprintf("MetricSource %q does not allow namespace %q: use another source, or have an administrator select it in spec.namespaceSelector", source.Name, namespace), nil
	}
	return "", nil
}

func namespaceSelector(source *v1alpha1.MetricSource) (selector labels.Selector, problem string) {
	selector, err := metav1.LabelSelectorAsSelector(source.Spec.NamespaceSelector)
	if err != nil {
		return nil, fmt.Sprintf("spec.namespaceSelector of MetricSource %q is not valid, so no namespace may use it: %s", source.Name, apierror.Message(err))
	}
	return selector, ""
}

// accessProblem explains why a namespace may not run a template on a source, or returns "". The source's
// client enforces the same rules for each query; this check reports violations before a release.
func (c *Catalog) accessProblem(ctx context.Context, source *v1alpha1.MetricSource, obj client.Object, template metrics.Template, namespace string) (string, error) {
	if problem, err := NamespaceProblem(ctx, c.reader, source, namespace); problem != "" || err != nil {
		return problem, err
	}
	scope := promql.ScopeOf(source.Spec.Prometheus, template.Ref, namespace)
	if scope == nil {
		return "", nil
	}
	problem := c.once(obj, &template.Spec, fmt.Sprintf("%q %q", *scope, template.Args), func() string {
		if err := evaluate.ValidateScope(template, *scope); err != nil {
			return err.Error()
		}
		return ""
	})
	if problem != "" {
		problem = fmt.Sprintf("MetricSource %q has namespaceIsolation: %s", source.Name, problem)
	}
	return problem, nil
}

// fitProblem explains why a source cannot measure the metrics of a template, or returns "".
func (c *Catalog) fitProblem(source *v1alpha1.MetricSource, obj client.Object, template metrics.Template, namespace string) string {
	if source.Spec.Prometheus != nil && template.SourceType() == v1alpha1.SourcePrometheus {
		return "" // Keep the cache free for checks that parse queries.
	}
	return c.once(obj, &template.Spec, fmt.Sprintf("%s %s %d %s %q", source.Name, source.UID, source.Generation, namespace, template.Args), func() string {
		if err := evaluate.ValidateSource(template, &source.Spec, namespace); err != nil {
			return fmt.Sprintf("MetricSource %q does not fit: %v", source.Name, err)
		}
		return ""
	})
}
