package analysis

import (
	"context"
	"fmt"
	"net"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// ingestDelay is how long Prometheus may take to store a scrape.
const ingestDelay = 2 * time.Second

// request rebuilds the controller's analysis request from the Rollout and its pods.
func request(f *framework.Fixture, r *v1alpha1.Rollout) metrics.Request {
	f.T.Helper()
	analysis := r.Spec.Analysis
	var template v1alpha1.ClusterAnalysisTemplate
	f.Must(f.Admin.Get(f.T.Context(), client.ObjectKey{Name: analysis.TemplateRefs[0].Name}, &template))
	return metrics.Request{
		Namespace: f.Namespace, Workload: framework.Name, Release: r.Status.Release.Number,
		StableRevision: r.Status.Stable.Revision, CanaryRevision: r.Status.Canary.Revision,
		StablePods: podNames(f, r.Status.Stable.Revision), CanaryPods: podNames(f, r.Status.Canary.Revision),
		Start: r.Status.Release.StartTime.Time, StepStart: r.Status.Release.VerifiedAt.Time,
		Templates: []metrics.Template{{Ref: "ClusterAnalysisTemplate/" + template.Name, Spec: template.Spec}},
		WarmUp:    analysis.WarmUp.Or(0),
	}
}

func podNames(f *framework.Fixture, revision string) []string {
	f.T.Helper()
	pods := f.PodsOf(revision)
	names := make([]string, len(pods))
	for i := range pods {
		names[i] = pods[i].Name
	}
	return names
}

// judge evaluates a request using only the data in Prometheus.
func judge(ctx context.Context, request metrics.Request) (metrics.Verdict, error) {
	source, err := prometheus.New(v1alpha1.PrometheusSource{URL: environment.PrometheusURL}, nil, prometheus.Options{Dial: (&net.Dialer{}).DialContext})
	if err != nil {
		return metrics.Verdict{}, err
	}
	defer source.Close()
	return evaluate.New(func(context.Context, string) (metrics.Source, error) { return source, nil }).Evaluate(ctx, request)
}

// awaitFailVerdict repeats an evaluation until the version fails, and returns the last request and its verdict.
func awaitFailVerdict(f *framework.Fixture, request metrics.Request) (metrics.Request, metrics.Verdict) {
	f.T.Helper()
	var verdict metrics.Verdict
	f.Eventually("a failure, seen from outside", func(ctx context.Context) (err error) {
		request.Now = time.Now().Add(-ingestDelay)
		if verdict, err = judge(ctx, request); err == nil && verdict.Value != v1alpha1.VerdictFail {
			err = fmt.Errorf("it is %s: %s", verdict.Value, verdict.Message)
		}
		return err
	})
	return request, verdict
}
