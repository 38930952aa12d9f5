package monitoring

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/prometheus"
)

const (
	// rate is the load in requests per second.
	rate = 50
	// timeout bounds each wait for a state of a release.
	timeout = 4 * time.Minute
	// overlap is how long a pod may be scraped twice when it moves between Services. Prometheus batches
	// target changes for five seconds.
	overlap = 15 * time.Second
)

// chartLabels returns a chart's typical labels, including those that its ServiceMonitor selects.
func chartLabels() map[string]string {
	return map[string]string{
		"app.kubernetes.io/name": "shop", "app.kubernetes.io/instance": "my-shop", "app.kubernetes.io/managed-by": "Helm",
	}
}

// TestScraped checks that canary pods are scraped the same way as stable pods, by one job at a time. A
// bad version must be rolled back, and a good one promoted.
func TestScraped(t *testing.T) {
	cases := map[string]struct {
		namespace           string
		labels, annotations map[string]string
		traffic             func(*v1alpha1.Traffic)
		// job is the job that must scrape the canary pods.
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
			f := open(t, tc.namespace, tc.labels, tc.annotations, tc.traffic)
			f.Push("v2", map[string]string{"ERROR_RATE": "0.5"})
			f.Await("the failure", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Cause != "" })
			failed := time.Now() // After the rollback, the user's Service lists the pods while they terminate.
			r := f.Await("the rollback", framework.RolledBack(1))
			if r.Status.Release.Cause != v1alpha1.CauseFailed || !strings.Contains(r.Status.Release.Message, "errors: ") {
				t.Errorf("the analysis has not found the errors: %s: %s", r.Status.Release.Cause, r.Status.Release.Message)
			}
			scrapedBy(f, r.Status.Release.FailedRevision, tc.job, failed)
			f.Push("v3", nil)
			f.Await("the promotion", framework.Promoted(2))
			scrapedOnce(f)
		})
	}
}

// open deploys a shop under load, whose errors are analyzed.
func open(t *testing.T, namespace string, labels, annotations map[string]string, edit func(*v1alpha1.Traffic)) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = timeout
	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.Must(framework.Edit(t.Context(), f.Admin, &corev1.Service{ObjectMeta: f.Meta(framework.Name)}, func(service *corev1.Service) {
		service.Labels, service.Annotations = labels, annotations
	}))
	f.LoadGateway(rate)
	analysis := f.ErrorAnalysis()
	analysis.WarmUp = "1s"
	traffic := framework.RouteRefs()
	if edit != nil {
		edit(traffic)
	}
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: traffic, Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(50), framework.Weight(100)},
	})
	return f
}

// scrapedBy checks that the given job scraped the pods of a revision until the given time.
func scrapedBy(f *framework.Fixture, revision, job string, until time.Time) {
	f.T.Helper()
	seen := prometheus.Query(f, fmt.Sprintf(`count by (job) (count_over_time(up{namespace=%q, pod=~".*-%s-.*"}[10m] @ %d))`, f.Namespace, revision, until.Unix()))
	if len(seen) == 0 {
		f.T.Errorf("no pod of revision %s was scraped", revision)
	}
	for _, sample := range seen {
		if got := string(sample.Metric["job"]); got != job {
			f.T.Errorf("pods of revision %s were scraped by job %q, not %q", revision, got, job)
		}
	}
}

// scrapedOnce checks that no pod was scraped by two jobs, or through two Services.
func scrapedOnce(f *framework.Fixture) {
	f.T.Helper()
	seen := prometheus.Query(f, `sum_over_time((count by (pod) (up{namespace="`+f.Namespace+`"}) > bool 1)[10m:1s])`)
	if len(seen) == 0 {
		f.T.Error("no pod was scraped")
	}
	for _, sample := range seen {
		if twice := time.Duration(sample.Value) * time.Second; twice > overlap {
			f.T.Errorf("pod %s was scraped twice for %s", sample.Metric["pod"], twice)
		}
	}
}
