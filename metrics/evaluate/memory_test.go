package evaluate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/tally"
)

// verdictAt evaluates a release that is read to the given extent.
func verdictAt(t *testing.T, e *Evaluator, r metrics.Request, extent feed.Extent) metrics.Verdict {
	t.Helper()
	reader := e.feed.NewReader(r)
	all := newAnalysis(reader, r)
	for _, m := range all.metrics {
		m.evidence = m.evidence.For(feed.Request{Request: r, Extent: extent}, tally.Measure{})
	}
	reader.Run(t.Context(), all.judge)
	return all.verdict()
}

// podNames returns the names of a version's pods, separated by spaces.
func podNames(version string, number int) string {
	var names []string
	for i := range number {
		names = append(names, fmt.Sprint(version, "-", i+1))
	}
	return strings.Join(names, " ")
}

var tenStable, tenCanaries = podNames("stable", 10), podNames("canary", 10)

// wideRequest returns a step at 50 percent with ten pods of each version.
func wideRequest(metric v1alpha1.Metric) metrics.Request {
	r := sliceRequest(metric, 480)
	r.StablePods, r.CanaryPods = strings.Fields(tenStable), strings.Fields(tenCanaries)
	return r
}

func TestGaugeIsReadInFullWhileMemoryIsShort(t *testing.T) {
	f := fixture{scrape: 15, pods: withPods(using("stable", 8, -4000, 100e6), using("canary", 3, 0, 200e6)...)}
	for _, extent := range []feed.Extent{feed.FewerPods, feed.ErrorsOnly} {
		if got := verdictAt(t, f.evaluator(), f.request(310, template(inUse())), extent); got.Value != fail {
			t.Errorf("extent %d: got %s %q, want a failure", extent, got.Value, got.Message)
		}
	}
}

func TestLatencyOfFewerPods(t *testing.T) {
	const firstThree, others = "stable-1 stable-2 stable-3", "stable-4 stable-5 stable-6 stable-7 stable-8 stable-9 stable-10"
	timed := func(owners string, rate, slow float64) exported {
		return durations(owners, `handler="/items"`, rate, 0.1, slow)
	}
	for name, tc := range map[string]struct {
		series []exported
		weight int32
		want   v1alpha1.VerdictValue
	}{
		"Alike":      {[]exported{timed(tenStable, 10, 0.1), timed(tenCanaries, 10, 0.1)}, 5000, pass},
		"HighWeight": {[]exported{timed(tenStable, 2, 0.1), timed(tenCanaries, 18, 0.1)}, 9000, pass},
		"Slow":       {[]exported{timed(tenStable, 10, 0.1), timed(tenCanaries, 10, 0.6)}, 5000, fail},
		"Quiet":      {[]exported{timed(tenStable, 0.01, 0.1), timed(tenCanaries, 0.01, 0.1)}, 5000, noFailure},
		"IdleSample": {[]exported{timed(firstThree, 10, 0.1).during(-4000, 0), timed(others, 10, 0.1), timed(tenCanaries, 7, 0.1).during(470, 1000)}, 5000, noFailure},
	} {
		r := wideRequest(httpLatency())
		r.Weight = tc.weight
		got := verdictAt(t, evaluatorOn(&app{series: tc.series}), r, feed.FewerPods)
		if got.Step != tc.want {
			t.Errorf("%s: got %s %q, want %s", name, got.Step, got.Message, tc.want)
		}
		if got.NoControl || !got.SoonestPass.IsZero() || !got.PassAt.IsZero() {
			t.Errorf("%s: got %s %q, which may count as low traffic", name, got.Step, got.Message)
		}
	}
}

// askedApp records the owners of each query for counters, and the longest range.
type askedApp struct {
	*app
	asked   [][]string
	longest time.Duration
}

func (a *askedApp) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	a.asked, a.longest = append(a.asked, owners.Names), max(a.longest, end.Sub(start))
	return a.app.Counters(ctx, selector, owners, start, end)
}

// A sample of the stable pods cannot show that the canary counts its share, so both would be read again.
func TestFewerPodsLeavesErrorsAlone(t *testing.T) {
	series := []exported{answers(tenStable, "/items", "200", 5), answers(tenCanaries, "/items", "200", 5)}
	full, fewer, r := &askedApp{app: &app{series: series}}, &askedApp{app: &app{series: series}}, wideRequest(httpErrors(slicedBy("handler")))
	verdictAt(t, evaluatorOn(full), r, feed.Full)
	if got := verdictAt(t, evaluatorOn(fewer), r, feed.FewerPods); got.Step != pass || !slices.EqualFunc(fewer.asked, full.asked, slices.Equal) {
		t.Errorf("got %s %q after queries for %q, want a pass after %q", got.Step, got.Message, fewer.asked, full.asked)
	}
}

func TestErrorsOnly(t *testing.T) {
	stable, canary := answers(tenStable, "/items", "200", 5), func(status string, rate float64) exported { return answers(tenCanaries, "/items", status, rate) }
	const crash = `requests_total{code="500"}`
	separate := httpErrors(func(m *v1alpha1.RatioMetric) { m.Bad = "failures_total" })
	for name, tc := range map[string]struct {
		series  []exported
		metric  v1alpha1.Metric
		isAlone bool
		want    v1alpha1.VerdictValue
	}{
		"Good":          {series: []exported{canary("200", 5)}, metric: httpErrors(withRefused), want: noData},
		"Fails":         {series: []exported{canary("200", 2.5), canary("500", 2.5)}, metric: httpErrors(slicedBy("handler")), want: fail},
		"Refuses":       {series: []exported{canary("200", 2.5), canary("403", 2.5)}, metric: httpErrors(withRefused), want: fail},
		"Bot":           {series: []exported{canary("200", 5), canary("403", 5)}, metric: httpErrors(withRefused), want: noData},
		"RefusesAlone":  {series: []exported{canary("200", 1), canary("403", 4)}, metric: httpErrors(withRefused), isAlone: true, want: fail},
		"BotAlone":      {series: []exported{canary("200", 5), canary("403", 5)}, metric: httpErrors(withRefused), isAlone: true, want: noData},
		"Count":         {series: []exported{counter(tenStable, crash, 2), counter(tenCanaries, crash, 20)}, metric: crashes(), want: fail},
		"TotalOmitsBad": {series: []exported{canary("200", 1), counter(tenCanaries, "failures_total", 4)}, metric: separate, want: fail},
	} {
		r := wideRequest(tc.metric)
		if tc.isAlone {
			withAllTraffic(&r)
		}
		got := verdictAt(t, evaluatorOn(&app{series: append(tc.series, stable)}), r, feed.ErrorsOnly)
		if got.Value != tc.want || got.Value == noData && !strings.Contains(got.Message, "raise its limit") {
			t.Errorf("%s: got %s %q, want %s", name, got.Value, got.Message, tc.want)
		}
	}
}

func TestErrorsOnlyReadsThePastOfSuspects(t *testing.T) {
	for _, failing := range []float64{0, 0.05, 0.25} {
		source := &askedApp{app: &app{series: []exported{
			answers(tenStable, "/items", "200", 5), answers(tenStable, "/items", "500", 0.05),
			answers(tenCanaries, "/items", "200", 5), answers(tenCanaries, "/items", "500", failing),
		}}}
		r := wideRequest(httpErrors())
		got, isWorse := verdictAt(t, evaluatorOn(source), r, feed.ErrorsOnly), failing > 0.05
		if source.longest >= time.Hour != isWorse || got.Value == fail != isWorse || !isWorse && got.NextLook.Sub(r.Now) < maxPollInterval {
			t.Errorf("%v errors a second: got %s %q until %s, after a query for %s", failing, got.Value, got.Message, got.NextLook, source.longest)
		}
	}
}

func TestNeighborsHoldWhileMemoryIsShort(t *testing.T) {
	f := newCallers(300, []string{"c1"}, when("c", 0, 250, "payments", callsFail(0.5)))
	e, r := f.evaluator(), f.request(280)
	if got := verdictAt(t, e, r, feed.ErrorsOnly); got.Value != noData || !strings.Contains(got.Message, "raise its limit") || len(f.queries) > 0 {
		t.Errorf("got %s %q after %d queries, want no data and no query", got.Value, got.Message, len(f.queries))
	}
	if got := verdictAt(t, e, r, feed.FewerPods); !strings.Contains(got.Metrics[0].Message, "payments fail") {
		t.Errorf("with more memory: got %q", got.Metrics[0].Message)
	}
}

func TestCountersHoldWhileMemoryIsShort(t *testing.T) {
	c := newCountersRelease(1, 4, counterAt(5, 5, "jobs_total"))
	c.scale(2)
	c.step(t, 5*time.Minute)
	c.request.Templates = append(c.request.Templates, template(inUse())) // It has too few pods, so the release could go on.
	if got := verdictAt(t, c.evaluator, c.request, feed.ErrorsOnly); got.Value != noData || !strings.Contains(got.Message, "raise its limit") {
		t.Errorf("got %s %q, want no data", got.Value, got.Message)
	}
	if got := verdictAt(t, c.evaluator, c.request, feed.FewerPods); got.Value == noData || got.Counters == nil {
		t.Errorf("with more memory: got %s %q, want compared counters", got.Value, got.Message)
	}
}

func TestErrorsAreJudgedWhenSmallReleasesFillTheBudget(t *testing.T) {
	source := &scannedApp{app: busyApp(), paths: 400}
	e, r := evaluatorOn(source), sliceRequest(httpErrors(), 480)
	e.feed.MemoryLimit = 5 << 20
	for r.Release = range 8 {
		if got := verdictOf(t, e, r); got.Value != pass {
			t.Fatalf("small release %d: got %s %q", r.Release, got.Value, got.Message)
		}
	}
	source.app, source.paths, r.Release = busyApp(answers(canaryPair, "/", "500", 50)), 2000, 8
	late, cancel := context.WithTimeout(t.Context(), 0) // No deadline excuses a verdict whose counts were dropped.
	defer cancel()
	if got, err := e.Evaluate(late, r); got.Value != fail {
		t.Errorf("got %s %q and %v, want a failure", got.Value, got.Message, err)
	}
	source.queries = 0
	if got := verdictOf(t, e, r); got.Value != fail || source.queries > 2 {
		t.Errorf("got %s %q after %d queries, want a failure from counts that are kept", got.Value, got.Message, source.queries)
	}
}

func TestStarvedReleaseRecoversWhenOthersEnd(t *testing.T) {
	source := &scannedApp{app: busyApp(), paths: 1000}
	e, r := evaluatorOn(source), sliceRequest(httpErrors(), 480)
	e.feed.MemoryLimit = 12 << 20
	for r.Release = range 3 {
		verdictOf(t, e, r)
	}
	source.paths, r.Release = 1600, 3
	for _, step := range []struct {
		seconds float64
		want    v1alpha1.VerdictValue
	}{{480, noData}, {540, noData}, {630, pass}} {
		r.Now = after(step.seconds)
		if got := verdictOf(t, e, r); got.Value != step.want {
			t.Errorf("after %v s: got %s %q, want %s", step.seconds, got.Value, got.Message, step.want)
		}
	}
}

func TestHistogramsAreReducedFirst(t *testing.T) {
	server, r := &generatedServer{paths: 40, age: 600}, generatedRequest(1, after(240))
	e := evaluatorOn(server.source(t))
	e.feed.MemoryLimit = 6 << 20
	got, full := verdictOf(t, e, r), verdictOf(t, evaluatorOn(server.source(t)), r)
	if got.Step != pass || got.Metrics[0] != full.Metrics[0] || got.Metrics[1] == full.Metrics[1] {
		t.Errorf("got %+v, want a pass with the errors and fewer latencies of %+v", got.Metrics, full.Metrics)
	}
}
