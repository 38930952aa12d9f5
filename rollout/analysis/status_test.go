package analysis

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// counted returns a fake client that counts status updates.
func counted(t *testing.T, writes *int, objects ...client.Object) client.Client {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithStatusSubresource(objects...).
		WithInterceptorFuncs(interceptor.Funcs{
			SubResourceUpdate: func(ctx context.Context, c client.Client, subresource string, obj client.Object, opts ...client.SubResourceUpdateOption) error {
				*writes++
				return c.SubResource(subresource).Update(ctx, obj, opts...)
			},
		}).Build()
}

// summary formats the status, reason and message of each condition.
func summary(conditions []metav1.Condition) []string {
	var out []string
	for _, c := range conditions {
		out = append(out, string(c.Status)+" "+c.Reason+" "+c.Message)
	}
	return out
}

func TestTemplateStatus(t *testing.T) {
	plain := v1alpha1.AnalysisTemplateSpec{Metrics: condition("up")}
	cases := map[string]struct {
		reason  string
		objects []client.Object
		cluster bool
		want    string
	}{
		"Usable": {
			reason:  "a valid template is reported as usable",
			objects: []client.Object{source("prom", true), template("a", plain)},
			want:    "True Usable all queries are valid and the MetricSource exists",
		},
		"Cluster": {
			reason:  "a valid cluster template is reported as usable",
			objects: []client.Object{source("prom", true), &v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: plain}},
			cluster: true,
			want:    "True Usable all queries are valid and the MetricSource exists",
		},
		"BothVersions": {
			reason:  "a query that mixes both versions is usable, and the status suggests a fix",
			objects: []client.Object{source("prom", true), template("a", v1alpha1.AnalysisTemplateSpec{Metrics: condition(`sum(rate(errors_total{code="500"}[1m]))`)})},
			want: `True Usable spec.metrics[0].condition.query: the query counts both versions, so it hides a bad canary and blames the canary for shared outages: ` +
				`add pod=~"{{canaryPods}}" to its selectors (sum(rate(errors_total{code="500",pod=~"{{canaryPods}}"}[1m]))), or use type Ratio, which compares the versions`,
		},
		"Invalid": {
			reason:  "a query that cannot be parsed is shown",
			objects: []client.Object{source("prom", true), template("a", v1alpha1.AnalysisTemplateSpec{Metrics: condition("bad(")})},
			want:    `False InvalidQuery spec.metrics[0].condition.query: Invalid value: "bad(": 1:5: parse error: unclosed left parenthesis`,
		},
		"Mismatch": {
			reason: "PromQL does not fit an HTTP source",
			objects: []client.Object{
				&v1alpha1.MetricSource{ObjectMeta: source("checks", true).ObjectMeta, Spec: v1alpha1.MetricSourceSpec{Type: v1alpha1.SourceHTTP}},
				&v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: plain},
			},
			cluster: true,
			want:    `False SourceMismatch MetricSource "checks" does not fit: metric errors needs a source of type Prometheus, not HTTP: name one in metricSourceName`,
		},
		"NoSource": {
			reason:  "a source that does not exist is named",
			objects: []client.Object{template("a", v1alpha1.AnalysisTemplateSpec{Metrics: condition("up"), MetricSourceName: "prom"})},
			want:    `False SourceNotFound MetricSource "prom" does not exist: create it, or correct metricSourceName`,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			writes := 0
			c := counted(t, &writes, tc.objects...)
			s := &TemplateStatus{Writer: c, Cluster: tc.cluster, Catalog: NewCatalog(c)}
			request := reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "a"}}
			if tc.cluster {
				request.Namespace = ""
			}
			for range 2 {
				if _, err := s.Reconcile(t.Context(), request); err != nil {
					t.Fatalf("%s: %v", tc.reason, err)
				}
			}
			obj, _, err := s.Catalog.read(t.Context(), "shop", v1alpha1.TemplateReference{Name: "a", Kind: map[bool]string{true: kindClusterTemplate}[tc.cluster]})
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff([]string{tc.want}, summary(templateStatus(obj).Conditions)); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
			if writes != 1 {
				t.Errorf("an up-to-date status must not be rewritten: got %d writes, want 1", writes)
			}
		})
	}
}

// proberFunc adapts a function to the Prober interface.
type proberFunc func() error

func (a proberFunc) Probe(context.Context, *v1alpha1.MetricSource) error { return a() }

func TestSourceStatus(t *testing.T) {
	var down error
	writes := 0
	c := counted(t, &writes, source("prom", true))
	s := &SourceStatus{Reader: c, Writer: c, Prober: proberFunc(func() error { return down })}
	request := reconcile.Request{NamespacedName: types.NamespacedName{Name: "prom"}}
	check := func(reason, want string, wantWrites int, interval time.Duration) {
		t.Helper()
		for range 2 {
			result, err := s.Reconcile(t.Context(), request)
			if err != nil || result.RequeueAfter != interval {
				t.Fatalf("%s: got %v, %v, want a requeue after %s", reason, result, err, interval)
			}
		}
		got := &v1alpha1.MetricSource{}
		if err := c.Get(t.Context(), request.NamespacedName, got); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff([]string{want}, summary(got.Status.Conditions)); diff != "" {
			t.Errorf("%s: -want, +got:\n%s", reason, diff)
		}
		if writes != wantWrites {
			t.Errorf("%s: got %d writes, want %d", reason, writes, wantWrites)
		}
	}
	check("a source that answers is ready, and that is written once", "True Answering answers queries", 1, probeInterval)
	down = errors.New("cannot query http://prometheus:9090: connection refused")
	check("an outage is reported and probed more often", "False Unreachable cannot query http://prometheus:9090: connection refused", 2, shortProbeInterval)
	down = nil
	check("its end shows too", "True Answering answers queries", 3, probeInterval)

	prometheus := &v1alpha1.MetricSource{}
	if err := c.Get(t.Context(), request.NamespacedName, prometheus); err != nil {
		t.Fatal(err)
	}
	prometheus.Spec.Prometheus = &v1alpha1.PrometheusSource{}
	if err := c.Update(t.Context(), prometheus); err != nil {
		t.Fatal(err)
	}
	check("Prometheus is always probed often", "True Answering answers queries", 3, shortProbeInterval)

	if err := c.Delete(t.Context(), source("prom", true)); err != nil {
		t.Fatal(err)
	}
	if result, err := s.Reconcile(t.Context(), request); err != nil || !result.IsZero() {
		t.Errorf("a source that was deleted is not requeued: got %v, %v", result, err)
	}
}
