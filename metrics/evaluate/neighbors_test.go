package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
)

func callsPerRequest(n float64) func(*calling) { return func(c *calling) { c.perRequest = n } }
func callsFail(share float64) func(*calling)   { return func(c *calling) { c.failed = share } }
func callsTake(seconds float64) func(*calling) { return func(c *calling) { c.seconds = seconds } }

func verdictOf(t *testing.T, e *Evaluator, r metrics.Request) metrics.Verdict {
	t.Helper()
	v, err := e.Evaluate(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// TestNeighbors evaluates each release every ten seconds, and once more in a new process.
func TestNeighbors(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	const alike, tripled = "^no proven difference in the calls to 2 neighbors$", `^calls payments 3\.0 times per request, stable 1\.0`
	canary := func(host string, change func(*calling)) behavior { return when("c", 0, callersEnd, host, change) }
	triple, outage := canary("payments", callsPerRequest(3)), when("", 300, callersEnd, "payments", callsFail(0.2))
	uneven := when("s1", -600, callersEnd, "payments", callsPerRequest(0.9))
	metric := func(r *metrics.Request) *v1alpha1.Metric { return &r.Templates[0].Spec.Metrics[0] }
	tolerate := func(relative string) func(*metrics.Request) {
		return func(r *metrics.Request) { metric(r).Neighbors.Tolerance = &v1alpha1.Tolerance{Relative: relative} }
	}
	many := func(_ string, _ float64, hosts map[string]*calling) {
		for i := range 22 {
			hosts[fmt.Sprint("n", i)] = &calling{perRequest: 3 - float64(i)/10}
		}
	}
	polls := func(pods, host string, failed float64) behavior {
		return when(pods, -600, callersEnd, host, func(c *calling) { c.perSecond, c.failed = 1, failed })
	}
	agents := func(canaryNode string) []behavior {
		return []behavior{polls("s1", "10.0.0.1", 0), polls("s2", "10.0.0.2", 0), polls("s3", "10.0.0.3", 0), polls("c", canaryNode, 0)}
	}
	idle := func(host string) behavior { return when("s", 0, callersEnd, host, callsPerRequest(0)) }
	for name, tc := range map[string]struct {
		do                   []behavior
		age, scrape, lag, at float64
		hasTwoPods           bool
		change               func(*metrics.Request)
		fails                bool
		message, notices     string
	}{
		"Unchanged":         {age: 4000, message: alike},
		"MoreCalls":         {do: []behavior{triple}, at: 160, message: tripled + "; 1 other neighbor shows no difference$", notices: "payments"},
		"ShortPast":         {do: []behavior{triple}, age: 120, scrape: 2, at: 160, message: tripled, notices: "payments"},
		"RareScrapes":       {do: []behavior{triple}, scrape: 60, message: tripled, notices: "payments"},
		"LateSamples":       {do: []behavior{triple}, lag: 100, message: tripled, notices: "payments"},
		"MorePolling":       {do: []behavior{canary("flags", func(c *calling) { c.perSecond = 10 })}, message: "^calls flags 600 times per minute and pod, stable 120", notices: "flags"},
		"MoreTime":          {do: []behavior{canary("payments", callsTake(0.05))}, message: "^keeps payments busy for 50ms per request, stable 10ms", notices: "payments"},
		"Flood":             {do: []behavior{triple, outage}, fails: true, message: tripled + `, and now \d+% of the stable pods' calls to payments fail, 0\.\d+% before$`},
		"FloodAtOnce":       {do: []behavior{triple, when("", 1, callersEnd, "payments", callsTake(2))}, at: 160, fails: true, message: `calls to payments take 2\.0s, 10ms before$`},
		"FloodByTime":       {do: []behavior{canary("payments", callsTake(0.05)), outage}, fails: true, message: "^keeps payments busy .* and now"},
		"RequestsFail":      {do: []behavior{triple, when("s", 200, 300, "", callsFail(0.1))}, change: useCallsSignal, fails: true, message: "of the stable pods' requests fail"},
		"UnevenPods":        {do: []behavior{triple, outage, uneven}, message: "and now", notices: "payments"},
		"UnevenFlood":       {do: []behavior{canary("payments", callsPerRequest(6)), outage, uneven}, fails: true, message: "and now"},
		"UsualBursts":       {do: []behavior{triple, outage, when("", -100, -60, "payments", callsFail(0.3))}, message: tripled + ";", notices: "payments"},
		"Outage":            {do: []behavior{outage, when("", 300, callersEnd, "payments", callsTake(2))}, message: alike},
		"OtherIsDown":       {do: []behavior{triple, when("", 200, callersEnd, "flags", callsFail(0.5))}, message: tripled, notices: "payments"},
		"ColdCache":         {do: []behavior{when("c", 0, 240, "payments", callsPerRequest(8)), outage}, message: alike},
		"Failures":          {do: []behavior{canary("payments", callsFail(0.06))}, at: 220, fails: true, message: `^[56]\.\d% of its calls to payments fail \(\d+ of \d+\), stable 0\.\d+% \(\d+ of \d+\)$`},
		"AllFail":           {do: []behavior{canary("payments", callsFail(1))}, at: 160, fails: true, message: "^100% of its calls to payments fail"},
		"Burst":             {do: []behavior{when("c", 200, 260, "payments", callsFail(0.3))}, message: alike},
		"MildInOnlyPod":     {do: []behavior{canary("payments", callsFail(0.02))}, at: 670, message: "only one pod shows it", notices: "payments"},
		"MildInBothPods":    {do: []behavior{canary("payments", callsFail(0.02))}, at: 670, hasTwoPods: true, fails: true, message: "calls to payments fail"},
		"MildInOneOfTwo":    {do: []behavior{when("c1", 0, callersEnd, "payments", callsFail(0.025))}, at: 670, hasTwoPods: true, message: alike},
		"Refused":           {do: []behavior{canary("payments", func(c *calling) { c.refused = 0.2 })}, message: "^20% of its calls to payments are refused", notices: "payments"},
		"NewNeighbor":       {do: []behavior{canary("audit", callsPerRequest(9)), canary("audit", callsFail(1))}, message: "^calls audit, which the stable version does not call", notices: "audit"},
		"OnlyAtStartup":     {do: []behavior{when("c", 0, 55, "vault", callsPerRequest(1))}, message: alike},
		"AgentOnOldNode":    {do: agents("10.0.0.1"), message: "^no proven difference in the calls to 3 neighbors$"},
		"AgentOnNewNode":    {do: agents("10.0.0.4"), message: "^no proven difference in the calls to 3 neighbors$"},
		"SharedAddress":     {do: []behavior{polls("s", "10.0.0.9", 0), polls("c", "10.0.0.9", 1)}, fails: true, message: "calls to 10.0.0.9 fail"},
		"NewAddress":        {do: []behavior{polls("c", "10.0.0.9", 0)}, message: "^calls 10.0.0.9, which", notices: "10.0.0.9"},
		"IdleStable":        {do: []behavior{polls("", "payments:81", 0), idle(""), idle("payments"), outage}, message: alike},
		"FailingPolls":      {do: []behavior{polls("", "payments:81", 1)}, message: alike},
		"FailsBesidesPolls": {do: []behavior{polls("", "payments:81", 1), canary("payments", callsFail(0.3))}, fails: true, message: "calls to payments fail"},
		"NewForBoth":        {do: []behavior{when("", 100, callersEnd, "audit", callsPerRequest(1))}, message: alike},
		"CanaryOfNeighbor":  {do: []behavior{canary("payments-canary", callsPerRequest(2))}, message: tripled, notices: "payments"},
		"SmallNeighbors":    {do: []behavior{many, canary("n21", callsFail(1))}, age: 200, at: 190, fails: true, message: "calls to its other neighbors fail"},
		"RenamedServed":     {do: []behavior{canary("", callsPerRequest(0))}, change: tolerate("50%"), message: alike},
		"NoPast":            {do: []behavior{triple, outage}, age: 10, message: "^too few calls"},
		"AboveTolerance":    {do: []behavior{triple}, change: tolerate("50%"), fails: true, message: tripled + `\. Up to 1\.5 times`},
		"WithinTolerance":   {do: []behavior{triple}, change: tolerate("300%"), message: tripled, notices: "payments"},
		"ToleratedFlood":    {do: []behavior{triple, outage}, change: tolerate("300%"), fails: true, message: "and now"},
		"LowSensitivity":    {do: []behavior{triple}, change: func(r *metrics.Request) { r.Sensitivity = v1alpha1.SensitivityLow }, message: alike},
		"Advisory":          {do: []behavior{triple, outage}, change: func(r *metrics.Request) { metric(r).Role = v1alpha1.RoleAdvisory }, message: "and now", notices: "payments"},
		"NoSeries":          {change: func(r *metrics.Request) { *metric(r).Neighbors = v1alpha1.NeighborsMetric{Calls: "typo"} }, message: "count none in typo"},
		"NoProxy":           {change: func(r *metrics.Request) { useCallsSignal(r); r.Calls = nil }, message: "no Istio or Linkerd proxy"},
		"AllTraffic":        {do: []behavior{outage}, change: func(r *metrics.Request) { r.AllTraffic = true }, message: alike},
		"UpdatedInPlace": {do: []behavior{when("s3", -20, callersEnd, "payments", callsPerRequest(3))}, message: tripled, notices: "payments", change: func(r *metrics.Request) {
			r.UpdatedAfter, r.StablePods, r.CanaryPods = after(-30), []string{"s1", "s2"}, []string{"s3"}
		}},
		"ColdInPlace": {do: []behavior{when("s3", -20, 60, "payments", callsPerRequest(9)), when("", 0, 60, "", callsTake(1))}, message: alike, change: func(r *metrics.Request) {
			r.UpdatedAfter, r.StablePods, r.CanaryPods = after(-30), []string{"s1", "s2"}, []string{"s3"}
		}},
		"AllUpdated": {do: []behavior{when("s", -20, callersEnd, "payments", callsPerRequest(3))}, message: `3\.0 times per request, stable before 1\.0`, notices: "payments", change: func(r *metrics.Request) {
			r.UpdatedAfter, r.StableUntil, r.CanaryPods = after(-30), after(-30), r.StablePods
		}},
	} {
		t.Run(name, func(t *testing.T) {
			canaries := []string{"c1"}
			if tc.hasTwoPods {
				canaries = append(canaries, "c2")
			}
			f := newCallers(cmp.Or(tc.age, 600), canaries, tc.do...)
			f.scrape, f.lag = cmp.Or(tc.scrape, f.scrape), tc.lag
			var r metrics.Request
			var got metrics.Verdict
			for e, now := f.evaluator(), 0.0; now <= cmp.Or(tc.at, 490); now += 10 {
				if r = f.request(now); tc.change != nil {
					tc.change(&r)
				}
				if got = verdictOf(t, e, r); len(f.queries) > 4*int((now+50)/60) {
					t.Fatalf("%d queries after %v seconds", len(f.queries), now)
				}
			}
			want, notices := v1alpha1.VerdictPass, ""
			if tc.fails {
				want = v1alpha1.VerdictFail
			}
			for _, n := range got.Notices {
				notices += n.Subject
			}
			if text := got.Metrics[0].Message; got.Value != want || got.Step != want || got.Lone || notices != tc.notices || !regexp.MustCompile(tc.message).MatchString(text) {
				t.Errorf("got %s %q with notices %q, want %s %q with %q", got.Value, text, notices, want, tc.message, tc.notices)
			}
			f.longest = 8 * time.Minute
			if again := verdictOf(t, f.evaluator(), r); !reflect.DeepEqual(again, got) {
				t.Errorf("a new process says\n%+v, the first said\n%+v", again, got)
			}
		})
	}
}

// TestNeighborsFollowTheStep checks that a step is read after 160 seconds whenever it began, and that reads
// stay a minute apart.
func TestNeighborsFollowTheStep(t *testing.T) {
	for began := 50.0; began < 110; began += 10 {
		f, last := newCallers(300, []string{"c1"}), -60.0
		for e, now := f.evaluator(), 0.0; now < began+180; now += 10 {
			r, before := f.request(now), len(f.queries)
			if now >= began {
				r.StepStart = after(began)
			}
			if verdictOf(t, e, r); len(f.queries) > before {
				if now-last < 60 {
					t.Errorf("step at %vs: reads at %vs and %vs", began, last, now)
				}
				last = now
			}
		}
		if last != began+160 {
			t.Errorf("step at %vs: the last read is at %vs, want 160s later", began, last)
		}
	}
}

func TestNeighborsAloneAreNoEvidence(t *testing.T) {
	f := newCallers(300, []string{"c1"})
	if v := verdictOf(t, f.evaluator(), f.request(200)); v.Step != v1alpha1.VerdictPass || !v.NoControl || !v.NextLook.Equal(after(220)) {
		t.Errorf("got %+v, want a Pass with NoControl, and the next evaluation in 20s", v)
	}
	r := f.request(200, clientCalls(), errorRate(""))
	if curves, err := f.evaluator().Curves(t.Context(), r); err != nil || len(curves) != 1 {
		t.Errorf("got %d curves and %v, want only that of the Ratio", len(curves), err)
	}
	useCallsSignal(&r)
	withProxy := countTests(&r)
	if r.Calls = nil; withProxy != 2 || countTests(&r) != 1 {
		t.Errorf("%d metrics share alpha with a proxy and %d without, want 2 and 1", withProxy, countTests(&r))
	}
}

// The reconciler refreshes the status only if WindowEnd advances.
func TestNeighborsAloneHaveAWindow(t *testing.T) {
	f := newCallers(300, []string{"c1"})
	e := f.evaluator()
	if first, next := verdictOf(t, e, f.request(70)), verdictOf(t, e, f.request(130)); next.WindowEnd.Sub(first.WindowEnd) != time.Minute {
		t.Errorf("WindowEnd is %s, and a minute later %s", first.WindowEnd, next.WindowEnd)
	}
}

// After a release, any metric that is not Inconclusive counts as a sign that an outage is over.
func TestNeighborsAfterARelease(t *testing.T) {
	f := newCallers(300, []string{"c1"})
	r := f.request(200)
	r.StableUntil, r.CanaryRevision = begin, r.StableRevision
	if v := verdictOf(t, f.evaluator(), r); v.Metrics[0].Verdict != v1alpha1.VerdictInconclusive || v.Value != v1alpha1.VerdictInconclusive || !v.NoControl {
		t.Errorf("got %+v, want Inconclusive with NoControl", v)
	}
	if len(f.queries) > 0 || countTests(&r) > 0 {
		t.Errorf("the metric made %d queries and took %d shares of alpha", len(f.queries), countTests(&r))
	}
}

func TestNeighborsCatchUp(t *testing.T) {
	f := newCallers(300, []string{"c1"}, when("c", 0, 250, "payments", callsFail(0.5)))
	e, down := f.evaluator(), &metrics.Error{Failure: metrics.SourceUnavailable, Message: "down"}
	for _, step := range []struct {
		at   float64
		err  error
		want v1alpha1.VerdictValue
	}{{40, down, v1alpha1.VerdictNoData}, {100, nil, v1alpha1.VerdictPass}, {250, down, v1alpha1.VerdictNoData}, {500, nil, v1alpha1.VerdictFail}, {600, down, v1alpha1.VerdictFail}} {
		f.err = step.err
		if v := verdictOf(t, e, f.request(step.at)); v.Value != step.want {
			t.Errorf("after %vs: got %s %q, want %s", step.at, v.Value, v.Metrics[0].Message, step.want)
		}
	}
}

// A gate that has passed stays passed, so it must not pass before the calls are known to be readable.
func TestNeighborsHoldUntilTheFirstRead(t *testing.T) {
	f := newCallers(300, []string{"c1"})
	e := f.evaluator()
	for _, at := range []float64{10, 40} {
		r := f.request(at, clientCalls(), errorRate(""))
		r.StepStart = r.Start
		if v := verdictOf(t, e, r); (v.Reason == evidence.ReasonMeasuring) != (at < 40) {
			t.Errorf("after %vs: got %s, %s %q", at, v.Step, v.Reason, v.Message)
		}
	}
}

// faultyCalls is a source whose queries for calls end in fault.
type faultyCalls struct {
	*callers
	fault   func(context.Context) error
	queries atomic.Int32
}

func (f *faultyCalls) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	if strings.Contains(string(selector), "_seconds_") {
		f.queries.Add(1)
		return nil, f.fault(ctx)
	}
	return f.callers.Counters(ctx, selector, owners, start, end)
}

// Calls that cannot be read hold a step, but delay no evaluation and change no other metric.
func TestNeighborsUnread(t *testing.T) {
	for message, fault := range map[string]func(context.Context) error{
		"count none": func(context.Context) error { return nil },
		"calls: down": func(context.Context) error {
			return &metrics.Error{Failure: metrics.SourceUnavailable, Message: "down"}
		},
		"panic: bad":        func(context.Context) error { panic("bad") },
		"not been read yet": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &faultyCalls{callers: newCallers(300, []string{"c1"}), fault: fault}
			e, began := NewAsync(func(context.Context, string) (metrics.Source, error) { return f, nil }), time.Now()
			for release, now := range []float64{69, 129, 249, 669} {
				r := f.request(now, clientCalls(), errorRate(""))
				r.Release, r.NextWeight = int64(release), 2500
				verdictOf(t, e, r)
				synctest.Wait()
				got := verdictOf(t, e, r)
				if !strings.Contains(got.Metrics[0].Message, message) {
					t.Errorf("got %q, want %q", got.Metrics[0].Message, message)
				}
				isHeld := got.Step == v1alpha1.VerdictNoData || got.Step == v1alpha1.VerdictInconclusive && got.Reason == evidence.ReasonMeasuring
				if isRead := message == "count none"; isHeld == isRead || (got.Metrics[0].Verdict == v1alpha1.VerdictPass) != isRead {
					t.Errorf("%s: got %+v", message, got)
				}
				r.Templates, got.Metrics = []metrics.Template{template(errorRate(""))}, got.Metrics[1:]
				if want := verdictOf(t, f.evaluator(), r); !reflect.DeepEqual(got.Metrics, want.Metrics) || !isHeld && !reflect.DeepEqual(got, want) {
					t.Errorf("%s: got\n%+v, and without the metric\n%+v", message, got, want)
				}
			}
			if took := time.Since(began); took > 0 || message == "not been read yet" && f.queries.Load() != feed.MaxBackgroundReads {
				t.Errorf("%s: the evaluations took %s and began %d queries", message, took, f.queries.Load())
			}
			time.Sleep(3 * feed.BackgroundTimeout)
		})
	}
}

func TestNeighborsAnnounceFindings(t *testing.T) {
	for perRequest, want := range map[float64]int{1: 0, 3: 1} {
		synctest.Test(t, func(t *testing.T) {
			f := newCallers(600, []string{"c1"}, when("c", 0, callersEnd, "payments", callsPerRequest(perRequest)))
			e := NewAsync(func(context.Context, string) (metrics.Source, error) { return f, nil })
			r, announced := f.request(160), 0
			r.OnFinding = func() { announced++ }
			verdictOf(t, e, r)
			synctest.Wait()
			notices := verdictOf(t, e, r).Notices
			if synctest.Wait(); announced != want || len(notices) != want {
				t.Errorf("%v calls per request: got %d announcements and the notices %v, want %d of each", perRequest, announced, notices, want)
			}
		})
	}
}

// If the wait used up a read's time, a long queue would let no read finish.
func TestNeighborsFinishReadsAfterAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &faultyCalls{callers: newCallers(10, nil), fault: func(ctx context.Context) error {
			if time.Sleep(feed.BackgroundTimeout / 5); ctx.Err() != nil {
				t.Error("a read was canceled")
			}
			return ctx.Err()
		}}
		e, r := NewAsync(func(context.Context, string) (metrics.Source, error) { return f, nil }), f.request(40)
		for r.Release = range int64(3 * feed.MaxBackgroundReads) {
			verdictOf(t, e, r)
		}
		time.Sleep(3 * feed.BackgroundTimeout)
		if got, want := f.queries.Load(), int32(2*feed.MaxBackgroundReads*4); got != want {
			t.Errorf("got %d queries, want %d", got, want)
		}
	})
}

func TestNeighborsMistakes(t *testing.T) {
	const calls = "client_seconds_count"
	for _, tc := range []struct {
		metric v1alpha1.NeighborsMetric
		want   string
	}{
		{*clientCalls().Neighbors, ""},
		{v1alpha1.NeighborsMetric{Signal: v1alpha1.SignalCalls}, ""},
		{v1alpha1.NeighborsMetric{Calls: "db_queries_total"}, ""},
		{v1alpha1.NeighborsMetric{}, "neighbors.calls: Required"},
		{v1alpha1.NeighborsMetric{Signal: v1alpha1.SignalRequestErrors}, "neighbors.signal: Unsupported"},
		{v1alpha1.NeighborsMetric{Calls: calls, Served: "rate(a[1m])"}, "neighbors.served: Invalid"},
		{v1alpha1.NeighborsMetric{Calls: calls, Failed: calls + `{code="5.."}`}, "neighbors.failed: Invalid"},
		{v1alpha1.NeighborsMetric{Calls: "clinet_seconds_count"}, "is it " + calls},
		{v1alpha1.NeighborsMetric{Calls: "client_seconds"}, "write " + calls},
		{v1alpha1.NeighborsMetric{Calls: calls, Failed: calls + `{code=~"5.."}`}, "write http_response_status_code"},
		{v1alpha1.NeighborsMetric{Calls: calls, By: []string{"host"}}, "has the label host"},
	} {
		m, got := clientCalls(), ""
		m.Neighbors = &tc.metric
		empty, _, err := Preflight(t.Context(), newCallers(300, nil), template(m), "shop", "web", begin)
		if errs := append(Validate(template(m).Spec, field.NewPath("spec")), Suspect(template(m).Spec, field.NewPath("spec"))...); len(errs) > 0 {
			got = errs[0].Error()
		} else if empty != nil && !empty.Sure {
			got = empty.Why
		}
		if err != nil || !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%+v: got %q and %v, want %q", tc.metric, got, err, tc.want)
		}
	}
}
