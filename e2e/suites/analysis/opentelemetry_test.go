package analysis

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/monitoring"
)

// An exporter pushes a histogram of requests for each pod over OTLP. Half of v2's requests fail.
// Its fields are the names that it uses, which this suite's Prometheus does not translate.
type exporter struct {
	metric, code, pod, namespace string
	isClassic                    bool
}

var (
	dotted  = exporter{metric: "http.server.request.duration", code: "http.response.status_code", pod: "k8s.pod.name", namespace: "k8s.namespace.name"}
	escaped = exporter{metric: "http_server_request_duration", code: "http_response_status_code", pod: "k8s_pod_name", namespace: "k8s_namespace_name"}

	receiveOTLP = sync.OnceValue(func() error {
		return monitoring.Configure(context.Background(), environment.Sandbox, func(config map[string]any) {
			config["otlp"] = object{
				"translation_strategy":        "NoUTF8EscapingWithSuffixes",
				"promote_resource_attributes": []string{dotted.pod, dotted.namespace, escaped.pod, escaped.namespace},
			}
		})
	})
)

type object = map[string]any

func attribute(key, value string) object {
	return object{"key": key, "value": object{"stringValue": value}}
}

// resourceMetrics returns a pod's cumulative metrics at the given time.
func (e exporter) resourceMetrics(pod *corev1.Pod, now time.Time) object {
	all := rate / 4 * int(now.Sub(pod.CreationTimestamp.Time).Seconds()+1)
	counts := map[string]int{"200": all}
	if strings.HasSuffix(pod.Spec.Containers[0].Image, ":v2") {
		counts = map[string]int{"200": all - all/2, "500": all / 2}
	}
	kind, points := "exponentialHistogram", []object{}
	for code, n := range counts {
		point := object{
			"attributes": []object{attribute(e.code, code), attribute("http_route", "/items/{id}")}, "timeUnixNano": fmt.Sprint(now.UnixNano()),
			"count": n, "sum": float64(n) / 10,
		}
		if buckets := []int{n - n/4 - n/20, n / 4, n / 20}; e.isClassic {
			kind, point["explicitBounds"], point["bucketCounts"] = "histogram", []float64{0.125, 0.25}, buckets
		} else {
			point["positive"] = object{"offset": -4, "bucketCounts": buckets}
		}
		points = append(points, point)
	}
	const cumulative = 2
	return object{
		"resource": object{"attributes": []object{
			attribute("service.name", framework.Name), attribute("service.instance.id", string(pod.UID)),
			attribute(e.pod, pod.Name), attribute(e.namespace, pod.Namespace),
		}},
		"scopeMetrics": []object{{"metrics": []object{{"name": e.metric, "unit": "s", kind: object{"aggregationTemporality": cumulative, "dataPoints": points}}}}},
	}
}

func (e exporter) push(ctx context.Context, f *framework.Fixture) error {
	var pods corev1.PodList
	if err := f.Admin.List(ctx, &pods, client.InNamespace(f.Namespace)); err != nil {
		return err
	}
	var resources []object
	for i := range pods.Items {
		resources = append(resources, e.resourceMetrics(&pods.Items[i], time.Now()))
	}
	body, err := json.Marshal(object{"resourceMetrics": resources})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, f.PrometheusURL+"/api/v1/otlp/v1/metrics", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if text, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		return fmt.Errorf("the OTLP receiver answers %s: %s", response.Status, text)
	}
	return nil
}

// open deploys a shop, and pushes its metrics every second until the test ends.
func (e exporter) open(t *testing.T, namespace string) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = timeout
	f.Must(receiveOTLP())
	f.Deploy(framework.ShopOptions{Native: true})
	f.Must(e.push(t.Context(), f))
	var pushing sync.WaitGroup
	t.Cleanup(pushing.Wait)
	pushing.Go(func() {
		for range time.Tick(time.Second) {
			if err := e.push(t.Context(), f); t.Context().Err() != nil {
				return
			} else if err != nil {
				t.Log(err)
			}
		}
	})
	return f
}

// example returns a file of docs/examples with the sandbox's Prometheus, and other replacements.
func example(f *framework.Fixture, name string, oldnew ...string) string {
	f.T.Helper()
	text, err := os.ReadFile("../../../docs/examples/" + name)
	f.Must(err)
	return strings.NewReplacer(append(oldnew, "http://prometheus.monitoring:9090", framework.PrometheusURL)...).Replace(string(text))
}

// manage creates a source with the exporter's labels, a template named like the namespace, and a Rollout.
func (e exporter) manage(f *framework.Fixture, metric v1alpha1.Metric) {
	f.T.Helper()
	f.Create(&v1alpha1.MetricSource{ObjectMeta: metav1.ObjectMeta{Name: f.Namespace}, Spec: v1alpha1.MetricSourceSpec{
		Type: "Prometheus", Prometheus: &v1alpha1.PrometheusSource{URL: framework.PrometheusURL, PodLabel: e.pod, NamespaceLabel: e.namespace},
	}})
	f.Create(&v1alpha1.AnalysisTemplate{ObjectMeta: f.Meta(f.Namespace), Spec: v1alpha1.AnalysisTemplateSpec{MetricSourceName: f.Namespace, Metrics: []v1alpha1.Metric{metric}}})
	f.Manage(v1alpha1.RolloutSpec{
		Steps: framework.HeldSteps(25), Analysis: &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: f.Namespace}}, WarmUp: "1s"},
	})
}

// awaitTemplate waits until an AnalysisTemplate is not ready, with a message that has a text.
func awaitTemplate(f *framework.Fixture, name, text string) {
	f.T.Helper()
	got, err := framework.Await(f.T.Context(), f.Admin, &v1alpha1.AnalysisTemplateList{}, f.Key(name), f.Timeout, func(t *v1alpha1.AnalysisTemplate) bool {
		return slices.ContainsFunc(t.Status.Conditions, func(c metav1.Condition) bool {
			return c.Status == metav1.ConditionFalse && strings.Contains(c.Message, text)
		})
	})
	if err != nil {
		f.Must(fmt.Errorf("cannot wait for the template to say %q: %w; it is %+v", text, err, got))
	}
}

func serverErrors(name string) v1alpha1.Metric {
	return v1alpha1.Metric{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{
		Bad: v1alpha1.Selector(name + `{http_response_status_code=~"5.."}`), Total: v1alpha1.Selector(name),
	}}
}

// TestOpenTelemetryExample checks that a bad version is rolled back and a good one proceeds if all
// metric and label names contain dots.
func TestOpenTelemetryExample(t *testing.T) {
	t.Parallel()
	f := dotted.open(t, "otel-example")
	// The braces of a route template must not end the selector.
	f.ApplyYAML(example(f, "30-opentelemetry.yaml", "warmUp: 1m", "warmUp: 1s", `_seconds"}`, `_seconds", http_route="/items/{id}"}`))
	f.Await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	n := release(f, nil)
	f.Await("the rollback", framework.RolledBack(n))
	n = release(f, nil)
	f.Await("the good version to pass its first step", framework.ReleaseAtStep(n, 1))
}

// TestOpenTelemetryNative checks that a Ratio reads a native histogram by its own name.
func TestOpenTelemetryNative(t *testing.T) {
	t.Parallel()
	f := escaped.open(t, "otel-native")
	escaped.manage(f, serverErrors("http_server_request_duration_seconds"))
	n := release(f, nil)
	f.Await("the rollback", framework.RolledBack(n))
}

// TestOpenTelemetryUnusable checks that if a metric has series that Weir cannot use, the template says
// why before a release.
func TestOpenTelemetryUnusable(t *testing.T) {
	t.Parallel()
	const name = "unusable_seconds"
	pushed := escaped
	pushed.metric = "unusable"
	classic, notPromoted, otherLabel := pushed, pushed, pushed
	classic.isClassic = true
	// Series without a namespace label are visible to all cases, so this case needs its own metric.
	notPromoted.metric, notPromoted.pod, notPromoted.namespace = "unpromoted", "pod_name", "namespace_name"
	otherLabel.pod = "pod_id"
	for namespace, tc := range map[string]struct {
		pushed, expected exporter
		metric           v1alpha1.Metric
		want             string
	}{
		"otel-not-promoted": {notPromoted, notPromoted, serverErrors("unpromoted_seconds"), "promote the resource attribute k8s.pod.name"},
		"otel-other-label":  {pushed, otherLabel, serverErrors(name), "set podLabel: k8s_pod_name in the MetricSource"},
		"otel-classic":      {classic, classic, serverErrors(name), "write unusable_seconds_count"},
		"otel-gauge": {pushed, pushed, v1alpha1.Metric{
			Name: "gauge", Type: v1alpha1.MetricGauge, Gauge: &v1alpha1.GaugeMetric{Value: name, Worse: v1alpha1.WorseHigher},
		}, "is a histogram, not a gauge"},
	} {
		t.Run(namespace, func(t *testing.T) {
			t.Parallel()
			f := tc.pushed.open(t, namespace)
			tc.expected.manage(f, tc.metric)
			awaitTemplate(f, namespace, tc.want)
		})
	}
}

// TestOpenTelemetryUncounted checks that a counter without pod labels is not mistaken for a counter with
// no events.
func TestOpenTelemetryUncounted(t *testing.T) {
	t.Parallel()
	e := escaped
	e.metric, e.pod, e.namespace = "uncounted", "pod_name", "namespace_name"
	f := e.open(t, "otel-uncounted")
	e.manage(f, v1alpha1.Metric{Name: "errors", Type: v1alpha1.MetricCount, Count: &v1alpha1.CountMetric{
		Events: `uncounted_seconds_count{http_response_status_code="500"}`,
	}})
	release(f, nil)
	f.Await("missing data, with the remedy", func(r *v1alpha1.Rollout) bool {
		return r.Status.Analysis.Verdict == v1alpha1.VerdictNoData && strings.Contains(r.Status.Analysis.Message, "promote the resource attribute")
	})
}
