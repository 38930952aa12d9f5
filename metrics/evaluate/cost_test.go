package evaluate

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/metrics/promql"
)

// generatedServer is the query API of a Prometheus that scrapes every 15 seconds. Each pod has a request counter, a
// classic histogram and a gauge, as the manifests of init select them.
type generatedServer struct {
	paths int
	// age is how many seconds the stable pods are older than the release. The default is 75 minutes.
	age              float64
	queries, samples atomic.Int64
	// largest is the size of the largest answer that was read to its end.
	largest atomic.Int64
}

var generatedBuckets = []struct {
	le    string
	share float64
}{{"0.005", 0.03}, {"0.01", 0.13}, {"0.025", 0.43}, {"0.05", 0.73}, {"0.1", 0.91}, {"0.25", 0.98}, {"0.5", 0.996}, {"1", 0.999}, {"2.5", 1}, {"5", 1}, {"10", 1}, {"+Inf", 1}}

// seriesOf yields the labels of a pod's series with the given name, and their events per second.
func (s *generatedServer) seriesOf(name string, yield func(labels map[string]string, rate float64)) {
	for i := range s.paths {
		handler, rate := "/items/"+strconv.Itoa(i), 50.0/3
		switch name {
		case "http_requests_total":
			yield(map[string]string{"handler": handler, "status": "200"}, rate)
			if i < 10 {
				yield(map[string]string{"handler": handler, "status": "500"}, rate/1000)
			}
		case "http_seconds_bucket":
			for _, b := range generatedBuckets {
				yield(map[string]string{"handler": handler, "le": b.le}, rate*b.share)
			}
		}
	}
	if name == "open" {
		yield(map[string]string{}, 0)
	}
}

func (s *generatedServer) RoundTrip(r *http.Request) (*http.Response, error) {
	s.queries.Add(1)
	text, length, _ := strings.Cut(strings.TrimSuffix(r.FormValue("query"), "ms]"), "}[")
	selector, err := promql.ParseSelector(text + "}")
	if err != nil { // Other queries look for series that these pods lack.
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"status":"success","data":{"resultType":"vector","result":[]}}`))}, nil
	}
	end, _ := strconv.ParseFloat(r.FormValue("time"), 64)
	milliseconds, _ := strconv.ParseFloat(length, 64)
	body, w := io.Pipe() // The memory of a whole response would count as the controller's.
	go func() { w.CloseWithError(s.writeMatrix(w, text, selector, end-milliseconds/1000, end)) }()
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

// writeMatrix writes the samples after start, up to end, of the series that a selector with the given text matches.
func (s *generatedServer) writeMatrix(w io.Writer, text string, selector promql.Selector, start, end float64) error {
	out, separator, size := bufio.NewWriterSize(w, 32<<10), "", 0
	_, err := out.WriteString(`{"status":"success","data":{"resultType":"matrix","result":[`)
	for i, pod := range generatedPods {
		born := float64(begin.Unix()) + 1.5*float64(i%10)
		if strings.HasPrefix(pod, "stable") {
			born -= cmp.Or(s.age, 4500)
		}
		first := max(born+15, born+15*math.Floor((start-born)/15+1))
		if !strings.Contains(text, pod) || first > end {
			continue
		}
		s.seriesOf(selector.Name(), func(labels map[string]string, rate float64) {
			maps.Copy(labels, map[string]string{"__name__": selector.Name(), "namespace": "shop", "pod": pod, "job": "pods", "instance": pod + ":8080"})
			if err != nil || !selector.Matches(labels) {
				return
			}
			metric, _ := json.Marshal(labels)
			body := fmt.Appendf(out.AvailableBuffer(), `%s{"metric":%s,"values":[`, separator, metric)
			for at := first; at <= end; at += 15 {
				body = strconv.AppendFloat(append(body, '['), at, 'f', 1, 64)
				body = append(strconv.AppendInt(append(body, `,"`...), int64(rate*(at-born)), 10), `"],`...)
				s.samples.Add(1)
			}
			_, err = out.Write(append(body[:len(body)-1], "]}"...))
			separator, size = ",", size+len(body)
		})
	}
	_, err = out.WriteString("]}}")
	if err = errors.Join(err, out.Flush()); err == nil {
		s.largest.Store(max(s.largest.Load(), int64(size)))
	}
	return err
}

var generatedPods = func() (pods []string) {
	for _, version := range []string{"canary", "stable"} {
		for i := range 10 {
			pods = append(pods, fmt.Sprintf("%s-7f9c6d8b4f-%05d", version, i))
		}
	}
	return pods
}()

// evaluator returns an Evaluator that queries s.
func (s *generatedServer) evaluator(t testing.TB) *Evaluator {
	source := s.source(t)
	return NewAsync(func(context.Context, string) (metrics.Source, error) { return source, nil })
}

func (s *generatedServer) source(t testing.TB) *prometheus.Source {
	source, err := prometheus.New(v1alpha1.PrometheusSource{URL: "http://prometheus"}, nil, prometheus.Options{Transport: s, Timeout: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	return source
}

// generatedRequest returns a step at 50 percent with the metrics of init.
func generatedRequest(release int64, now time.Time) metrics.Request {
	latency := httpLatency()
	latency.Latency.By = &v1alpha1.LabelNames{"handler"}
	r := sliceRequest(httpErrors(withRefused, slicedBy("handler"), func(m *v1alpha1.RatioMetric) { m.Active = "open" }), 0)
	r.Release, r.Now, r.CanaryPods, r.StablePods = release, now, generatedPods[:10], generatedPods[10:]
	r.Templates = append(r.Templates, template(latency))
	return r
}

// TestCostOfARelease follows a release at the pace that its verdicts ask for.
func TestCostOfARelease(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	const scrapes, series = 80, 20 * (6 + 3*5 + 1) // The histograms are read at four thresholds.
	server := &generatedServer{paths: 3}
	e, now := server.evaluator(t), after(120)
	verdictOf(t, e, generatedRequest(1, now))
	server.queries.Store(0)
	server.samples.Store(0)
	var got metrics.Verdict
	for end := now.Add(scrapes * 15 * time.Second); now.Before(end); now = got.NextLook {
		got = verdictOf(t, e, generatedRequest(1, now))
	}
	queries, reads := float64(server.queries.Load())/scrapes, float64(server.samples.Load())/scrapes/series
	t.Logf("%.2f queries for each scrape, each sample read %.1f times", queries, reads)
	if got.Value != pass || queries > 1.8 || reads > 4 {
		t.Errorf("got %s %q with %.2f queries for each scrape and %.1f reads of each sample, want a pass with 1.8 and 4", got.Value, got.Message, queries, reads)
	}
	last := generatedRequest(1, now.Add(time.Minute)) // Everything is due then.
	got = verdictOf(t, e, last)
	if fresh := verdictOf(t, server.evaluator(t), last); !reflect.DeepEqual(fresh.Metrics, got.Metrics) {
		t.Errorf("got %+v, and after a restart %+v", got.Metrics, fresh.Metrics)
	}
}

// A step begins with several changes of the request, and with new pods.
func TestCostOfAStep(t *testing.T) {
	server := &generatedServer{paths: 3}
	e := server.evaluator(t)
	for i, step := range []struct {
		seconds float64
		pods    int
		queries int64
	}{{300, 4, -1}, {315, 4, 1}, {316, 4, 0}, {319, 4, 0}, {330, 4, 2}, {331, 10, 3}, {332, 10, 0}, {347, 10, 1}} {
		r := generatedRequest(1, after(step.seconds))
		r.CanaryPods, r.Weight = r.CanaryPods[:step.pods], 2500
		server.queries.Store(0)
		if got := verdictOf(t, e, r); i > 0 && server.queries.Load() != step.queries || got.Value == noData {
			t.Errorf("after %v s: got %s %q with %d queries, want %d", step.seconds, got.Value, got.Message, server.queries.Load(), step.queries)
		}
	}
}

// The first pass of a step rests on the newest samples of all metrics.
func TestFirstPassSkipsNoRead(t *testing.T) {
	server := &generatedServer{paths: 3}
	e, r := server.evaluator(t), generatedRequest(1, after(600))
	verdictOf(t, e, r)
	r.Now, r.StepStart = after(615), after(100)
	if got, fresh := verdictOf(t, e, r), verdictOf(t, server.evaluator(t), r); got.Step != pass || !reflect.DeepEqual(got.Metrics, fresh.Metrics) {
		t.Errorf("got %+v, and after a restart %+v", got.Metrics, fresh.Metrics)
	}
}

// A service whose samples need many parts gets the verdict that whole answers give.
func TestLargeAnswersAreReadInParts(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	server, r := &generatedServer{paths: 250, age: 600}, generatedRequest(1, after(400))
	got := verdictOf(t, server.evaluator(t), r)
	if largest := server.largest.Load(); largest > 4<<20 {
		t.Errorf("an answer of %d bytes was read to its end", largest)
	}
	if want := verdictOf(t, evaluatorOn(&wholeAnswers{server.source(t), t}), r); got.Value != pass || !reflect.DeepEqual(got.Metrics, want.Metrics) {
		t.Errorf("got %+v, want %+v", got.Metrics, want.Metrics)
	}
}

// wholeAnswers hides from a source that its reader can split a part.
type wholeAnswers struct {
	metrics.Source
	t *testing.T
}

func (s *wholeAnswers) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	return s.Source.Counters(s.t.Context(), selector, owners, start, end) //nolint:contextcheck // The context has the part.
}

func (s *wholeAnswers) Histograms(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	return s.Source.Histograms(s.t.Context(), selector, owners, start, end) //nolint:contextcheck // As above.
}

// While memory is short, a large release loses its pass but not its failure, and a small one loses nothing.
func TestReleasesKeepToTheirBudget(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	good, bad := busyApp(), busyApp(answers(canaryPair, "/", "500", 50))
	source := &scannedApp{}
	e := evaluatorOn(source)
	for i, step := range []struct {
		limit, release int64
		app            *app
		paths          int
		seconds        float64
		want           v1alpha1.VerdictValue
	}{
		{40 << 20, 1, good, 5000, 480, pass},
		{40 << 20, 2, good, 5000, 480, pass},
		{40 << 20, 3, good, 10000, 480, noData},
		{40 << 20, 4, good, 0, 480, pass},
		{40 << 20, 5, bad, 10000, 480, fail},
		{400 << 20, 3, good, 10000, 495, pass},
	} {
		r := sliceRequest(httpErrors(), step.seconds)
		e.feed.MemoryLimit, r.Release, source.app, source.paths = step.limit, step.release, step.app, step.paths
		if got := verdictOf(t, e, r); got.Value != step.want || got.Value == noData && !strings.Contains(got.Message, "raise its limit") {
			t.Errorf("step %d: got %s %q, want %s", i, got.Value, got.Message, step.want)
		}
	}
}
