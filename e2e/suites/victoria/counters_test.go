package victoria

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/victoria"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// stored is a series in the import format of VictoriaMetrics.
type stored struct {
	Labels map[string]string `json:"metric"`
	Values []float64         `json:"values"`
	Times  []int64           `json:"timestamps"`
}

// whole is the age of the pods.
const whole = 12 * time.Minute

// counterSeries returns the series of a workload in each namespace. The namespace says what is special.
func counterSeries(now time.Time, namespaces []string) (all []stored) {
	for _, namespace := range namespaces {
		for i, pod := range []string{"old-0", "old-1", "new-0", "new-1"} {
			scrape, target, up := 15*time.Second, "up", 1.0
			add := func(name string, age time.Duration, first, perSecond float64, labels ...string) {
				s := stored{Labels: map[string]string{"__name__": name, "namespace": namespace, "pod": pod, "job": "web", "cluster": "eu-1"}}
				for pair := range slices.Chunk(labels, 2) {
					s.Labels[pair[0]] = pair[1]
				}
				for at := time.Duration(i) * scrape / 4; at < age; at += scrape {
					s.Values, s.Times = append(s.Values, first+math.Round(perSecond*at.Seconds())), append(s.Times, now.Add(at-age).UnixMilli())
				}
				all = append(all, s)
			}
			isCanary := i > 1
			switch {
			case namespace == "slow":
				scrape = time.Minute
			case namespace == "pushed":
				target = metrics.TargetInfo
			case namespace == "down" && isCanary:
				up = 0
			case namespace == "large":
				add("scrape_samples_post_metric_relabeling", whole, 100_000, 0)
			case namespace == "wide" && i == 3:
				for n := range 1200 {
					add("events_total", time.Minute*3, 1, 0, "reason", fmt.Sprint(n))
				}
			}
			add(target, whole, up, 0)
			add("jobs_total", whole, 0, 5, "host", pod)
			add("polls_total", whole, 0, 5, "host", pod) // Only the name differs.
			if !isCanary {
				continue
			}
			add("prober_probe_total", whole, 0, 9, "job", "kubelet", "result", "failed")
			add("dropped_bytes_total", whole, 0, 9)
			add("errors_total", whole, 0, 9, "cluster", "us-1")
			if namespace == "good" {
				continue
			}
			for _, job := range []string{"web", "web-canary"} {
				for _, logger := range []string{"a", "b"} {
					add("log_total", whole-time.Minute, 1, 1, "level", "error", "logger", logger, "job", job)
				}
			}
			add(target, whole, up, 0, "job", "web-canary")
		}
	}
	return all
}

func victoriaWith(t *testing.T, series []stored) string {
	t.Helper()
	var lines bytes.Buffer
	for _, s := range series {
		framework.Must(t, json.NewEncoder(&lines).Encode(s))
	}
	server, err := victoria.Start(t.Context(), t.TempDir())
	framework.Must(t, err)
	t.Cleanup(server.Stop)
	framework.Must(t, server.Import(t.Context(), &lines))
	return server.URL
}

// prometheusWith stores the series through OTLP, which accepts past samples as JSON.
func prometheusWith(t *testing.T, series []stored) string {
	t.Helper()
	type object = map[string]any
	var list []object
	for _, s := range series {
		var attributes, points []object
		for name, value := range s.Labels {
			if name != "__name__" {
				attributes = append(attributes, object{"key": name, "value": object{"stringValue": value}})
			}
		}
		for i, value := range s.Values {
			points = append(points, object{"attributes": attributes, "timeUnixNano": s.Times[i] * 1e6, "asDouble": value})
		}
		list = append(list, object{"name": s.Labels["__name__"], "gauge": object{"dataPoints": points}})
	}
	body, err := json.Marshal(object{"resourceMetrics": []object{{"scopeMetrics": []object{{"metrics": list}}}}})
	framework.Must(t, err)
	binary, err := framework.Binary("sandbox-prometheus")
	framework.Must(t, err)
	free, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	framework.Must(t, err)
	framework.Must(t, free.Close())
	address := free.Addr().String()
	server := exec.CommandContext(t.Context(), binary, "--config.file="+os.DevNull, "--storage.tsdb.path="+t.TempDir(), "--web.listen-address="+address, "--web.enable-otlp-receiver")
	framework.Must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // The context has killed it.
	framework.Eventually(t, 2*time.Minute, "Prometheus to store the series", func(context.Context) error {
		response, err := http.Post("http://"+address+"/api/v1/otlp/v1/metrics", "application/json", bytes.NewReader(body))
		if err != nil {
			return err
		}
		_ = response.Body.Close()
		return framework.Expect(response.StatusCode == http.StatusOK, "status %s", response.Status)
	})
	return "http://" + address
}

// TestCountersQuery checks that VictoriaMetrics and Prometheus give a Counters metric the same answers.
func TestCountersQuery(t *testing.T) {
	const held = `counters: log_total{level="error"}: 120 a minute per pod on the canary, 0 on stable`
	wants := map[string]string{
		"good": "no harm found in the counters (2 compared)", "bad": held, "slow": held, "pushed": held,
		"down":  "the canary's pods have no recent samples: check that they are scraped",
		"large": "a pod has 100000 series", "wide": "a pod has more than 1000 counters",
	}
	for name, start := range map[string]func(*testing.T, []stored) string{"VictoriaMetrics": victoriaWith, "Prometheus": prometheusWith} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			source, err := prometheus.New(v1alpha1.PrometheusSource{
				URL: start(t, counterSeries(now, slices.Collect(maps.Keys(wants)))), Matchers: thisCluster, NamespaceIsolation: &v1alpha1.NamespaceIsolation{},
			}, nil, prometheus.Options{Dial: new(net.Dialer).DialContext, Timeout: time.Minute})
			framework.Must(t, err)
			defer source.Close()
			evaluator := evaluate.New(func(context.Context, string) (metrics.Source, error) { return source, nil })
			for namespace, want := range wants {
				v, err := evaluator.Evaluate(t.Context(), metrics.Request{
					Namespace: namespace, StablePods: []string{"old-0", "old-1"}, CanaryPods: []string{"new-0", "new-1"}, CanaryRevision: "new",
					Start: now.Add(-whole), StepStart: now.Add(-whole), Now: now, WarmUp: 2 * time.Minute, PromotedCounters: []v1alpha1.CanaryCounters{{}},
					Templates: []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Name: "counters", Type: v1alpha1.MetricCounters}}}}},
				})
				framework.Must(t, err)
				if !strings.Contains(v.Message, want) || want == held && v.Doubt != held {
					t.Errorf("%s: got %s with the message %q, want %q", namespace, v.Value, v.Message, want)
				}
			}
		})
	}
}
