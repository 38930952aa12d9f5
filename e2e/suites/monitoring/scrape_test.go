package monitoring

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api"
	prometheusv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// rate of the loads, in requests a second.
	rate = 50
	// timeout bounds each wait for a state of a release.
	timeout = 4 * time.Minute
	// overlap is for how long a pod may be scraped twice when it passes from one Service to
	// the other: Prometheus gathers changes of its targets for five seconds.
	overlap = 15 * time.Second
)

// chartLabels are those by which a chart's ServiceMonitor selects, and some of the others.
func chartLabels() map[string]string {
	return map[string]string{
		"app.kubernetes.io/name": "shop", "app.kubernetes.io/instance": "my-shop", "app.kubernetes.io/managed-by": "Helm",
	}
}

// TestScraped: in whatever way the pods of the stable version are scraped, those of the
// canary are too, each by one job at a time: a bad version is rolled back, and a good one
// goes to everybody.
func TestScraped(t *testing.T) {
	cases := map[string]struct {
		namespace           string
		labels, annotations map[string]string
		traffic             func(*v1alpha1.Traffic)
		// job of the canary's pods.
		job string
	}{
		"ServiceMonitor": {namespace: byLabels, labels: chartLabels(), job: "shop-canary"},
		"JobLabel":       {namespace: byJobLabel, labels: chartLabels(), job: "shop"},
		"PodMonitor":     {namespace: byPods, job: byPods + "/shop"},
		"Annotations": {
			namespace: byAnnotations, annotations: map[string]string{"prometheus.io/scrape": "true", "prometheus.io/port": "8080"}, job: "service-endpoints",
		},
		"SharedCallers": {
			namespace: sharedCallers, labels: chartLabels(), job: "shop",
			traffic: func(traffic *v1alpha1.Traffic) { traffic.OtherCallers = v1alpha1.OtherCallersShared },
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := open(t, tc.namespace, tc.labels, tc.annotations, tc.traffic)
			s.release("v2", map[string]string{"ERROR_RATE": "0.5"})
			r := s.await("the rollback", framework.RolledBack(1))
			if r.Status.Release.Cause != v1alpha1.CauseFailed || !strings.Contains(r.Status.Release.Message, "errors: ") {
				t.Errorf("the analysis has not found the errors: %s: %s", r.Status.Release.Cause, r.Status.Release.Message)
			}
			s.scrapedBy(r.Status.Release.FailedRevision, tc.job)
			s.release("v3", nil)
			s.await("the promotion", framework.Promoted(2))
			s.scrapedOnce()
		})
	}
}

// scene is a shop under load, whose errors are analysed.
type scene struct {
	*framework.Shop
	t *testing.T
}

func open(t *testing.T, namespace string, labels, annotations map[string]string, edit func(*v1alpha1.Traffic)) *scene {
	t.Helper()
	shop, err := environment.NewShop(t.Context(), namespace, framework.ShopOptions{})
	must(t, err)
	s := &scene{Shop: shop, t: t}
	s.EndWith(t)
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: framework.Name}}
	must(t, framework.Edit(t.Context(), s.Admin, service, func(service *corev1.Service) {
		service.Labels, service.Annotations = labels, annotations
	}))
	load, err := shop.LoadThroughGateway(t.Context(), rate)
	must(t, err)
	t.Cleanup(func() {
		if _, err := load.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	analysis, err := shop.ErrorsTemplate(t.Context())
	must(t, err)
	analysis.WarmUp = "1s"
	traffic := framework.RouteRefs()
	if edit != nil {
		edit(traffic)
	}
	must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{
		Traffic: traffic, Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(50), framework.Weight(100)},
	}))
	return s
}

func (s *scene) release(version string, env map[string]string) {
	s.t.Helper()
	must(s.t, s.Release(s.t.Context(), version, env))
}

func (s *scene) await(what string, ok framework.Condition) *v1alpha1.Rollout {
	s.t.Helper()
	r, err := s.AwaitRollout(s.t.Context(), what, timeout, ok)
	must(s.t, err)
	return r
}

// scrapedBy checks by which job the pods of a revision were scraped.
func (s *scene) scrapedBy(revision, job string) {
	s.t.Helper()
	seen := s.query(`count by (job) (count_over_time(up{namespace="` + s.Namespace + `", pod=~".*-` + revision + `-.*"}[10m]))`)
	if len(seen) == 0 {
		s.t.Errorf("no pod of revision %s was scraped", revision)
	}
	for _, sample := range seen {
		if got := string(sample.Metric["job"]); got != job {
			s.t.Errorf("pods of revision %s were scraped by job %q, not %q", revision, got, job)
		}
	}
}

// scrapedOnce checks that no pod was scraped by two jobs, or through two Services.
func (s *scene) scrapedOnce() {
	s.t.Helper()
	seen := s.query(`sum_over_time((count by (pod) (up{namespace="` + s.Namespace + `"}) > bool 1)[10m:1s])`)
	if len(seen) == 0 {
		s.t.Error("no pod was scraped")
	}
	for _, sample := range seen {
		if twice := time.Duration(sample.Value) * time.Second; twice > overlap {
			s.t.Errorf("pod %s was scraped twice for %s", sample.Metric["pod"], twice)
		}
	}
}

// query Prometheus.
func (s *scene) query(text string) model.Vector {
	s.t.Helper()
	client, err := api.NewClient(api.Config{Address: s.PrometheusURL})
	must(s.t, err)
	value, _, _, err := prometheusv1.NewAPI(client).Query(s.t.Context(), text, time.Now())
	must(s.t, err)
	vector, ok := value.(model.Vector)
	if !ok {
		s.t.Fatalf("%s gives %s", text, value.Type())
	}
	return vector
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
