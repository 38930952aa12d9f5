package analysis

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// scraped is a fake source with one sample for each series of the Deployment shop/web.
type scraped struct {
	metrics.Source
	series []map[string]string
}

func (s scraped) Counters(_ context.Context, text v1alpha1.Selector, owners metrics.Owners, _, end time.Time) ([]metrics.Series, error) {
	selector, err := promql.ParseSelector(string(text))
	if err != nil || owners.Namespace != "shop" || owners.Workload != "web" {
		return nil, err
	}
	var found []metrics.Series
	for _, labels := range s.series {
		if selector.Matches(labels) {
			found = append(found, metrics.Series{Labels: labels, Samples: []metrics.Sample{{Time: end}}})
		}
	}
	return found, nil
}

func (s scraped) Names(context.Context, metrics.Owners, time.Time) ([]string, error) {
	var names []string
	for _, labels := range s.series {
		names = append(names, labels["__name__"])
	}
	return names, nil
}

// TestPreflight checks that a template's status reports metrics without data before any release.
func TestPreflight(t *testing.T) {
	ratio := func(bad, total v1alpha1.Selector) v1alpha1.AnalysisTemplateSpec {
		return v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{Bad: bad, Total: total}}}}
	}
	up, requests := map[string]string{"__name__": "up"}, map[string]string{"__name__": "requests_total", "code": "200"}
	const usable = "True Usable all queries are valid and the MetricSource exists"
	using := func(stage v1alpha1.Stage) *v1alpha1.Rollout {
		r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}
		r.Spec.WorkloadRef.Name = "web"
		r.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "a"}}}
		r.Status.Release.Stage = stage
		return r
	}
	cases := map[string]struct {
		reason string
		spec   v1alpha1.AnalysisTemplateSpec
		series []map[string]string
		stage  v1alpha1.Stage
		unused bool
		class  bool
		down   error
		want   string
		again  time.Duration
	}{
		"Valid":     {reason: "no request has failed yet", spec: ratio(`requests_total{code=~"5.."}`, "requests_total"), series: []map[string]string{up, requests}, want: usable, again: preflightInterval},
		"Name":      {reason: "the metric name is misspelled", spec: ratio(`request_total{code=~"5.."}`, "request_total"), series: []map[string]string{up, requests}, want: "False NothingToFind metric errors finds no data for shop/web: the pods are scraped, but have no series request_total: is it requests_total?", again: preflightRetryInterval},
		"Label":     {reason: "the label name is wrong", spec: ratio(`requests_total{status=~"5.."}`, "requests_total"), series: []map[string]string{up, requests}, want: `False NothingToFind metric errors finds no data for shop/web: no series of requests_total has the label status: write code=~"5.."`, again: preflightRetryInterval},
		"Query":     {reason: "a query uses a regular expression with = instead of =~", spec: v1alpha1.AnalysisTemplateSpec{Metrics: condition(`max(requests_total{code="5.."})`)}, series: []map[string]string{up, requests}, want: `False NothingToFind metric errors finds no data for shop/web: no series of requests_total can match code="5..": write code=~"5.."`, again: preflightRetryInterval},
		"NoRequest": {reason: "a new service may have no series yet", spec: ratio(`requests_total{code=~"5.."}`, "requests_total"), series: []map[string]string{up}, want: "True NothingFoundYet metric errors finds no data for shop/web: the pods are scraped, but have no series requests_total: is the name right?", again: preflightRetryInterval},
		"Library":   {reason: "the pods' library has other names", spec: ratio(`requests_total{code=~"5.."}`, "requests_total"), series: []map[string]string{up, {"__name__": "http_server_requests_seconds_count", "status": "200", "uri": "/"}}, want: `True NothingFoundYet metric errors finds no data for shop/web: the pods are scraped, but have no series requests_total: write bad: http_server_requests_seconds_count{status=~"5..|499"} and total: http_server_requests_seconds_count`, again: preflightRetryInterval},
		"Probes":    {reason: "the counter includes probes", spec: ratio(`requests_total{code=~"5.."}`, "requests_total"), series: []map[string]string{up, {"__name__": "requests_total", "code": "200", "handler": "/healthz"}}, want: `True Usable metric errors for shop/web: some of the requests are probes, which Weir leaves out as if by handler!~"/healthz"`, again: preflightInterval},
		"Class":     {reason: "a default analysis is checked too", spec: ratio("x", "x"), series: []map[string]string{up}, class: true, want: "True NothingFoundYet metric errors finds no data for shop/web: the pods are scraped, but have no series x: is the name right?", again: preflightRetryInterval},
		"Unscraped": {reason: "unscraped pods cannot be checked", spec: ratio("x", "y"), want: usable, again: preflightRetryInterval},
		"Releasing": {reason: "a release in progress is skipped", spec: ratio("x", "y"), series: []map[string]string{up}, stage: v1alpha1.StageProgressing, want: usable, again: preflightRetryInterval},
		"Unused":    {reason: "an unused template is not checked", spec: ratio("x", "y"), series: []map[string]string{up}, unused: true, want: usable, again: preflightRetryInterval},
		"Down":      {reason: "a source outage does not count against the template", spec: ratio("x", "y"), down: errors.New("down"), want: usable, again: preflightRetryInterval},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			objects := []client.Object{source("prom", true), template("a", tc.spec)}
			r := using(tc.stage)
			if tc.class {
				c := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "standard"}}
				c.Spec.Defaults.Analysis, r.Spec.Analysis, r.Status.Class.Name = r.Spec.Analysis, nil, c.Name
				objects = append(objects, c)
			}
			if !tc.unused {
				objects = append(objects, r)
			}
			writes := 0
			c := counted(t, &writes, objects...)
			s := &TemplateStatus{Writer: c, Catalog: NewCatalog(c), Sources: func(context.Context, string) (metrics.Source, error) { return scraped{series: tc.series}, tc.down }}
			for range 2 {
				result, err := s.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "a"}})
				if err != nil || result.RequeueAfter != tc.again {
					t.Fatalf("%s: requeued after %s, want %s, %v", tc.reason, result.RequeueAfter, tc.again, err)
				}
			}
			got := &v1alpha1.AnalysisTemplate{}
			if err := c.Get(t.Context(), types.NamespacedName{Namespace: "shop", Name: "a"}, got); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff([]string{tc.want}, summary(got.Status.Conditions)); diff != "" || writes != 1 {
				t.Errorf("%s, written %d times: -want, +got:\n%s", tc.reason, writes, diff)
			}
		})
	}
}
