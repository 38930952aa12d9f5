package evaluate

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/metrics/tally"
)

// rangeSelector captures the metric name, pods and duration of a range selector.
var rangeSelector = regexp.MustCompile(`^(\w+)\{.*pod=~?"([^"]*)"\}\[(\d+)ms\]$`)

// scraped returns a response for pods that are scraped every 15 seconds. Each pod has five request
// series, including one for errors, and a classic histogram with eleven buckets.
func scraped(metric string, pods []string, from, to float64) string {
	var labels []string
	switch metric {
	case "requests_total":
		for code := range 5 {
			labels = append(labels, fmt.Sprintf(`"code":"%d00"`, code+1))
		}
	case "request_seconds_bucket":
		for _, le := range []string{"0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1", "2.5", "10", "+Inf"} {
			labels = append(labels, fmt.Sprintf(`"le":%q`, le))
		}
	}
	var series []string
	for p, pod := range pods {
		for i, label := range labels {
			var values []string
			for at := from - math.Mod(from, 15) + 15; at <= to; at += 15 {
				values = append(values, fmt.Sprintf(`[%.3f,"%d"]`, at+0.123, int64(at-1.7e9)*int64(i+1)))
			}
			series = append(series, fmt.Sprintf(`{"metric":{"__name__":%q,%s,"instance":"10.0.0.%d:8080","job":"pods","namespace":"shop","pod":%q},"values":[%s]}`,
				metric, label, p, pod, strings.Join(values, ",")))
		}
	}
	return `{"status":"success","data":{"resultType":"matrix","result":[` + strings.Join(series, ",") + `]}}`
}

// serveScrapes returns a source backed by a test server that caches its responses.
func serveScrapes(b *testing.B) metrics.Source {
	answers := map[string]string{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query, at := r.FormValue("query"), r.FormValue("time")
		if _, ok := answers[query+at]; !ok {
			found := rangeSelector.FindStringSubmatch(query)
			to, _ := strconv.ParseFloat(at, 64)
			length, _ := strconv.ParseFloat(found[3], 64)
			answers[query+at] = scraped(found[1], strings.Split(found[2], "|"), to-length/1000, to)
		}
		_, _ = w.Write([]byte(answers[query+at]))
	}))
	b.Cleanup(server.Close)
	source, err := prometheus.New(v1alpha1.PrometheusSource{URL: server.URL}, nil, prometheus.Options{Dial: (&net.Dialer{}).DialContext})
	if err != nil {
		b.Fatal(err)
	}
	return source
}

// cpu returns the CPU time that this process has used.
func cpu(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkEvaluate measures the first and a subsequent evaluation of one metric, including response
// decoding. Responses are precomputed, so the server adds only the cost of copying bytes to cpu-us/op.
func BenchmarkEvaluate(b *testing.B) {
	for _, size := range []struct {
		pods  int
		hours time.Duration
	}{{1, 1}, {10, 1}, {10, 24}} {
		source := serveScrapes(b)
		sources := func(context.Context, string) (metrics.Source, error) { return source, nil }
		r := metrics.Request{Namespace: "shop", Start: begin, StepStart: begin, Now: begin.Add(size.hours * time.Hour)}
		for i := range size.pods {
			r.CanaryPods = append(r.CanaryPods, fmt.Sprintf("web-w1a2b3c4d5-%05d", i))
			r.StablePods = append(r.StablePods, fmt.Sprintf("web-7f9c6d8b4f-%05d", i))
		}
		for name, metric := range map[string]v1alpha1.Metric{"limit": errorRate("50%"), "ratio": errorRate(""), "latency": slowness()} {
			r.Templates = []metrics.Template{template(metric)}
			for when, evaluator := range map[string]func(*Evaluator) *Evaluator{
				"first": func(*Evaluator) *Evaluator { return New(sources) },
				"next":  func(last *Evaluator) *Evaluator { return last },
			} {
				b.Run(fmt.Sprintf("%s-%dpods-%dh-%s", name, size.pods, size.hours, when), func(b *testing.B) {
					e := New(sources)
					evaluate := func() {
						e = evaluator(e)
						if v, err := e.Evaluate(b.Context(), r); err != nil || v.Value == noData || v.Value == inconclusive {
							b.Fatal(v.Message, err)
						}
					}
					evaluate()
					measureCPU(b, evaluate)
				})
			}
		}
	}
}

// measureCPU reports the CPU time per evaluation.
func measureCPU(b *testing.B, evaluate func()) {
	begin := cpu(b)
	b.ReportAllocs()
	for b.Loop() {
		evaluate()
	}
	b.ReportMetric(float64((cpu(b)-begin).Microseconds())/float64(b.N), "cpu-us/op")
}

// BenchmarkJudging measures a cached evaluation of one metric with ten pods per version, without
// response decoding.
func BenchmarkJudging(b *testing.B) {
	for _, hours := range []float64{0.5, 24, 72} {
		r := &recorded{}
		for i := range 10 {
			r.recordUntil(fmt.Sprintf("canary-%d", i), 0, 0.001, fast, nil, hours*3600)
			r.recordUntil(fmt.Sprintf("stable-%d", i), -4000, 0.001, fast, nil, hours*3600)
		}
		request := (&fixture{}).request(0)
		for i := range 10 {
			request.CanaryPods = append(request.CanaryPods, fmt.Sprintf("canary-%d", i))
			request.StablePods = append(request.StablePods, fmt.Sprintf("stable-%d", i))
		}
		for _, metric := range []v1alpha1.Metric{errorRate("1%"), errorRate(""), slowness(), crashes()} {
			name := fmt.Sprintf("%s%s-%vh", metric.Type, strings.Repeat("-limit", strings.Count(fmt.Sprint(metric.Ratio), "1%")), hours)
			b.Run(name, func(b *testing.B) {
				// Each evaluation reads only the last few minutes of samples again.
				recent := &recorded{}
				e := New(func(context.Context, string) (metrics.Source, error) { return recent, nil })
				request.Templates = []metrics.Template{template(metric)}
				request.Now = after(hours * 3600)
				recent.series, recent.histograms = r.series, r.histograms
				evaluate := func() {
					if v, err := e.Evaluate(b.Context(), request); err != nil || v.Value != pass {
						b.Fatal(v.Value, v.Message, err)
					}
				}
				evaluate()
				recent.keep(request.Now.Add(-tally.Settled - time.Minute))
				measureCPU(b, evaluate)
			})
		}
	}
}

// keep drops all samples up to from.
func (r *recorded) keep(from time.Time) {
	r.series, r.histograms = slices.Clone(r.series), slices.Clone(r.histograms)
	for i := range r.series {
		s := &r.series[i].Samples
		*s = slices.DeleteFunc(slices.Clone(*s), func(s metrics.Sample) bool { return !s.Time.After(from) })
	}
	for i := range r.histograms {
		s := &r.histograms[i].Samples
		*s = slices.DeleteFunc(slices.Clone(*s), func(s metrics.Distribution) bool { return !s.Time.After(from) })
	}
}
