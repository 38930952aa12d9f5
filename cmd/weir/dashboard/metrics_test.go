package dashboard

import (
	"encoding/json"
	"flag"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/dashboard/picture"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

var update = flag.Bool("update", false, "write the golden file anew")

// TestPicture checks the HTML of a plot against a golden file.
func TestPicture(t *testing.T) {
	limit := 0.01
	c := &evaluate.Curve{
		Name: "errors", What: "bad events", Start: time.Date(2026, 3, 4, 11, 40, 0, 0, time.UTC), Step: 5 * time.Minute,
		Limit: evaluate.Limit{Fixed: &limit}, Windows: make([]evaluate.Window, 4),
	}
	for i := range c.Windows {
		c.Windows[i] = evaluate.Window{Canary: judge.Counts{Bad: float64(i), Total: 200}, Stable: judge.Counts{Bad: 2, Total: 1800}}
	}
	d := newDashboard(Options{})
	var b strings.Builder
	view := metricsView{Plots: []picture.Plot{picture.Of(c, time.UTC), {Name: "<b>", Missing: "the source does not answer"}}}
	if err := d.pages.ExecuteTemplate(&b, "plots", view); err != nil {
		t.Fatal(err)
	}
	const golden = "testdata/plots.html"
	if *update {
		if err := os.WriteFile(golden, []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), b.String()); diff != "" {
		t.Errorf("the page differs from %s (run with -update if that is meant): -want, +got:\n%s", golden, diff)
	}
}

// measured returns a Rollout with an analysis, its template and its MetricSource.
func measured(name string) []client.Object {
	r := waiting(name)
	r.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: "Deployment", Name: "web"}
	r.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Kind: "AnalysisTemplate", Name: "errors"}}}
	r.Status.Stable.Revision = "s1"
	r.Status.Release.StartTime = &metav1.Time{Time: time.Now().Add(-20 * time.Minute)}
	r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictNoFailure, Canary: "8/742"}}
	return []client.Object{r, &v1alpha1.AnalysisTemplate{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "errors"},
		Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{
			Bad: `http_requests_total{code="500"}`, Total: "http_requests_total", MaxRatio: "1%",
		}}}},
	}, &v1alpha1.MetricSource{
		ObjectMeta: metav1.ObjectMeta{Name: "prometheus", Annotations: map[string]string{v1alpha1.DefaultMetricSourceAnnotation: "true"}},
		Spec: v1alpha1.MetricSourceSpec{Type: "Prometheus", Prometheus: &v1alpha1.PrometheusSource{
			URL: "http://prometheus.monitoring:9090/prom", PodLabel: "pod", NamespaceLabel: "namespace",
		}},
	}}
}

// behindAPI serves a fake Prometheus at the API server's proxy path.
func behindAPI(t *testing.T, answer http.HandlerFunc) Options {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/namespaces/monitoring/services/prometheus:9090/proxy/prom/api/v1/query", answer)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return Options{API: &rest.Config{Host: server.URL}}
}

// samples serves the series of one canary pod and one stable pod, scraped every 15 seconds. One request
// in 100 fails.
func samples(w http.ResponseWriter, r *http.Request) {
	query := r.FormValue("query")
	i := strings.LastIndexByte(query, '[') // The selector may contain brackets too.
	selector, _ := promql.ParseSelector(query[:i])
	length, _ := time.ParseDuration(strings.TrimSuffix(query[i+1:], "]"))
	to, _ := strconv.ParseFloat(r.FormValue("time"), 64)
	series := []map[string]any{}
	for _, pod := range []string{"web-w7-abcde", "web-s1-abcde"} {
		for code, each := range map[string]int{"200": 99, "500": 1, "": 0} {
			labels := map[string]string{"__name__": "http_requests_total", "code": code, "namespace": "shop", "pod": pod, "instance": pod}
			if code == "" {
				labels["__name__"] = "up"
			}
			values := [][2]any{}
			for at := int64(to-length.Seconds())/15*15 + 15; at <= int64(to); at += 15 {
				values = append(values, [2]any{at, strconv.FormatInt(max(1, at/15*int64(each)), 10)})
			}
			if selector.Matches(labels) && len(values) > 0 {
				series = append(series, map[string]any{"metric": labels, "values": values})
			}
		}
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"status": "success", "data": map[string]any{"resultType": "matrix", "result": series}})
}

// TestPlots checks that plots appear, and that further page views send no more queries.
func TestPlots(t *testing.T) {
	var asked atomic.Int32
	v := visitWith(t, behindAPI(t, func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		samples(w, r)
	}), measured("pay")...)
	inOrder(t, v.reads(payPage), "Evidence", "8/742", "Metrics since the release began", "Loading metrics.")
	await(t, "the plot", func() bool { return strings.Contains(v.reads(payPage), "<figure") })
	before := asked.Load()
	for range 50 {
		inOrder(t, v.reads(payPage), "errors", "bad events", `class="canary"`, "limit 1%", "with 95% certainty", "<td>1% (", "<td>1% (")
	}
	if now := asked.Load(); now != before || before > 40 {
		t.Errorf("Prometheus got %d queries, and %d from later visitors", before, now-before)
	}
	if text := visit(t, waiting("pay")).reads(payPage); strings.Contains(text, "Metrics since") {
		t.Errorf("a release without metrics has plots:\n%s", text)
	}
}

// TestNoPlots checks that the page loads promptly and explains why it has no plots.
func TestNoPlots(t *testing.T) {
	gone := make(chan struct{})
	const advice = "start the page with --prometheus URL"
	refuses := func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "no endpoints available", http.StatusServiceUnavailable)
	}
	slow := func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-gone:
		}
	}
	elsewhere := measured("pay")
	elsewhere[2].(*v1alpha1.MetricSource).Spec.Prometheus.URL = "https://prometheus.example.com"
	for name, tc := range map[string]struct {
		answer  http.HandlerFunc
		objects []client.Object
		lacks   string
		want    []string
	}{
		"Slow":       {slow, measured("pay"), "", []string{"Loading metrics."}},
		"Refuses":    {refuses, measured("pay"), "", []string{"503", advice}},
		"NoRight":    {samples, measured("pay"), "get", []string{"You may not get services/proxy of prometheus:9090 in namespace monitoring", advice}},
		"Elsewhere":  {samples, elsewhere, "", []string{"prometheus.example.com, which names no Service", advice}},
		"NoSource":   {samples, measured("pay")[:2], "", []string{"there is no default MetricSource"}},
		"NoTemplate": {samples, measured("pay")[:1], "", []string{`AnalysisTemplate "errors" does not exist`}},
	} {
		t.Run(name, func(t *testing.T) {
			v := visitWith(t, behindAPI(t, tc.answer), tc.objects...)
			if name == "Slow" {
				t.Cleanup(func() { close(gone) }) // Unblock the handler, or closing the server hangs.
			}
			v.lacks = []string{tc.lacks}
			began := time.Now()
			v.reads(payPage)
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("the page took %s", took)
			}
			await(t, tc.want[0], func() bool { return strings.Contains(html.UnescapeString(v.reads(payPage)), tc.want[0]) })
			inOrder(t, v.reads(payPage), append([]string{"Evidence", "8/742"}, tc.want...)...)
		})
	}
}

// TestMetricsWithoutPlots checks that such metrics are explained, and do not hide the other plots.
func TestMetricsWithoutPlots(t *testing.T) {
	objects := measured("pay")
	r, spec := objects[0].(*v1alpha1.Rollout), &objects[1].(*v1alpha1.AnalysisTemplate).Spec
	r.Spec.Analysis.TemplateRefs = []v1alpha1.TemplateReference{{Name: "check"}, {Name: "errors"}}
	r.Status.Release.Notices = []v1alpha1.Notice{{Subject: "audit", Message: "neighbors: calls audit"}}
	spec.Metrics = append(spec.Metrics, v1alpha1.Metric{Name: "neighbors", Type: v1alpha1.MetricNeighbors, Neighbors: &v1alpha1.NeighborsMetric{Signal: v1alpha1.SignalCalls}})
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the page has called the HTTP source") }))
	t.Cleanup(endpoint.Close)
	v := visitWith(t, behindAPI(t, samples), append(objects, &v1alpha1.AnalysisTemplate{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "check"},
		Spec: v1alpha1.AnalysisTemplateSpec{MetricSourceName: "checks", Metrics: []v1alpha1.Metric{{Name: "check", Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{
			HTTP: &v1alpha1.HTTPQuery{Value: "response.failed"}, FailWhen: v1alpha1.Limit{Operator: v1alpha1.GreaterThan, Value: "0"},
		}}}},
	}, &v1alpha1.MetricSource{
		ObjectMeta: metav1.ObjectMeta{Name: "checks"}, Spec: v1alpha1.MetricSourceSpec{Type: v1alpha1.SourceHTTP, HTTP: &v1alpha1.HTTPSource{URL: endpoint.URL}},
	})...)
	await(t, "the plots", func() bool { return !strings.Contains(v.reads(payPage), "Loading metrics") })
	inOrder(t, v.reads(payPage), "Evidence", "Noticed: neighbors: calls audit", "<td>1% (", "metrics from Prometheus are plotted", "neighbors are not plotted")
}

// TestStalePlots checks that plots show their age once they have stopped refreshing.
func TestStalePlots(t *testing.T) {
	objects, o := measured("pay"), behindAPI(t, samples)
	o.Client = visit(t, objects...).cluster
	d := newDashboard(o)
	plots := func() string {
		var b strings.Builder
		if err := d.pages.ExecuteTemplate(&b, "plots", d.metricsOf(t.Context(), objects[0].(*v1alpha1.Rollout), nil)); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	await(t, "current plots", func() bool { return strings.Contains(plots(), `class="plots"`) })
	d.now = func() time.Time { return time.Now().Add(5 * time.Minute) }
	inOrder(t, plots(), "These plots were read", "5m ago", `class="plots is-stale"`)
}

// TestPlotWithoutNewSamples checks that the legend does not present an old value as the latest.
func TestPlotWithoutNewSamples(t *testing.T) {
	c := &evaluate.Curve{Start: time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC), Step: time.Minute, Windows: make([]evaluate.Window, 20)}
	for i := range c.Windows {
		if c.Windows[i].Stable.Total = 100; i < 5 {
			c.Windows[i].Canary.Total = 100
		}
	}
	if lines := picture.Of(c, time.UTC).Lines; !strings.HasSuffix(lines[0].Text, "no data since 12:05") || strings.Contains(lines[1].Text, "no data") {
		t.Errorf("got %+v", lines)
	}
}
