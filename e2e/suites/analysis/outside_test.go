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

// settled is how long ago a moment has to be for Prometheus to have all scrapes up to it.
const settled = 2 * time.Second

// request is what the controller asks about a release, as one who sees nothing but the
// Rollout and its pods can tell.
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

// judge evaluates a request with nothing but what Prometheus has.
func judge(ctx context.Context, request metrics.Request) (metrics.Verdict, error) {
	source, err := prometheus.New(v1alpha1.PrometheusSource{URL: environment.PrometheusURL}, nil, prometheus.Options{Dial: (&net.Dialer{}).DialContext})
	if err != nil {
		return metrics.Verdict{}, err
	}
	defer source.Close()
	return evaluate.New(func(context.Context, string) (metrics.Source, error) { return source, nil }).Evaluate(ctx, request)
}

// judged evaluates a request again and again until there is a failure, and gives that
// with the request that led to it.
func judged(f *framework.Fixture, request metrics.Request) (metrics.Request, metrics.Verdict) {
	f.T.Helper()
	var verdict metrics.Verdict
	f.Eventually("a failure, seen from outside", func(ctx context.Context) (err error) {
		request.Now = time.Now().Add(-settled)
		if verdict, err = judge(ctx, request); err == nil && verdict.Value != v1alpha1.VerdictFail {
			err = fmt.Errorf("it is %s: %s", verdict.Value, verdict.Message)
		}
		return err
	})
	return request, verdict
}
