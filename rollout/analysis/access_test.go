package analysis

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

func isolating(exempt ...string) v1alpha1.MetricSourceSpec {
	return v1alpha1.MetricSourceSpec{Prometheus: &v1alpha1.PrometheusSource{
		NamespaceIsolation: &v1alpha1.NamespaceIsolation{ExemptClusterTemplates: exempt},
	}}
}

// TestAccess checks that the access rules of the effective source apply if it overrides the template's source.
func TestAccess(t *testing.T) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	selecting := func(team string) v1alpha1.MetricSourceSpec {
		return v1alpha1.MetricSourceSpec{NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"team": team}}}
	}
	spec := v1alpha1.AnalysisTemplateSpec{Metrics: condition(`r{namespace="{{args.of}}"}`), Parameters: []v1alpha1.Parameter{{Name: "of"}}}
	for name, tc := range map[string]struct {
		source            v1alpha1.MetricSourceSpec
		kind, of, problem string
	}{
		"Default":         {of: "db"},
		"Selected":        {source: selecting("a"), of: "db"},
		"NotSelected":     {source: selecting("b"), of: "shop", problem: `MetricSource "east" does not allow namespace "shop"`},
		"InvalidSelector": {source: selecting("a b"), of: "shop", problem: "no namespace may use it"},
		"OwnNamespace":    {source: isolating(), of: "shop"},
		"OtherNamespace":  {source: isolating(), of: "db", problem: `metric errors: r{namespace="db"} selects series outside namespace shop`},
		"ClusterTemplate": {source: isolating("b"), kind: kindClusterTemplate, of: "db", problem: "outside namespace shop"},
		"Exempt":          {source: isolating("a"), kind: kindClusterTemplate, of: "db"},
		"NamedLikeExempt": {source: isolating("a"), of: "db", problem: "outside namespace shop"},
	} {
		east := source("east", false)
		east.Spec = tc.source
		c := NewCatalog(fake.NewClientBuilder().WithScheme(scheme).WithObjects(
			source("open", true), east, template("a", spec), &v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: spec},
			&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"team": "a"}}},
		).Build())
		ref := v1alpha1.TemplateReference{Kind: tc.kind, Name: "a", Args: []v1alpha1.Argument{{Name: "of", Value: tc.of}}}
		_, problem, err := c.Template(t.Context(), "shop", ref, "east")
		if err != nil || (problem == "") != (tc.problem == "") || !strings.Contains(problem, tc.problem) {
			t.Errorf("%s: got %q, %v, want %q", name, problem, err, tc.problem)
		}
	}
}

// TestClusterStatusQuotesNoSeries checks that label values do not leak into the status of a
// ClusterAnalysisTemplate, which all teams can read.
func TestClusterStatusQuotesNoSeries(t *testing.T) {
	prom := source("prom", true)
	prom.Spec = isolating()
	shared := &v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: v1alpha1.AnalysisTemplateSpec{Metrics: condition(`r{code="teapot"}`)}}
	rollout := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}
	rollout.Spec.WorkloadRef.Name = "web"
	rollout.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Kind: kindClusterTemplate, Name: "a"}}}
	c := counted(t, new(0), prom, shared, rollout)
	s := &TemplateStatus{Writer: c, Cluster: true, Catalog: NewCatalog(c), Sources: func(context.Context, string) (metrics.Source, error) {
		return scraped{series: []map[string]string{{"__name__": "up"}, {"__name__": "r", "code": "418"}}}, nil
	}}
	key := client.ObjectKeyFromObject(shared)
	if _, err := s.Reconcile(t.Context(), reconcile.Request{NamespacedName: key}); err != nil {
		t.Fatal(err)
	}
	if err := c.Get(t.Context(), key, shared); err != nil {
		t.Fatal(err)
	}
	if got := summary(shared.Status.Conditions)[0]; !strings.Contains(got, "finds no data for shop/web") || strings.Contains(got, "418") {
		t.Errorf("got %q, want the workload and no label value", got)
	}
}
