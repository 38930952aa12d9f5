package evaluate

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// counterBy returns a counter whose rate on a canary pod depends on the pod's index and age.
func counterBy(labels map[string]string, stable float64, canary func(index int, age float64) float64) podCounter {
	return podCounter{labels, func(p *countingPod) eventRate {
		return func(_, to float64) float64 {
			if p.isCanary {
				return canary(p.index, to-p.born)
			}
			return stable
		}
	}}
}

// counterAt returns a counter with constant rates per second.
func counterAt(stable, canary float64, name string, labels ...string) podCounter {
	return counterBy(labelsOf(name, labels...), stable, func(int, float64) float64 { return canary })
}

func countersAt(n int, rate float64, name, reason string) (list []podCounter) {
	for i := range n {
		number := strings.NewReplacer("#", fmt.Sprint(i))
		list = append(list, counterAt(rate, rate, number.Replace(name), "reason", number.Replace(reason)))
	}
	return list
}

func withWork(c *countersRelease) {
	c.metric().Counters = &v1alpha1.CountersMetric{Work: []v1alpha1.Selector{"jobs_total"}}
}

// withRatio adds a Ratio, which finds no series.
func withRatio(c *countersRelease) {
	spec := &c.request.Templates[0].Spec
	c.Source, spec.Metrics = &fixture{scrape: 15}, append(spec.Metrics, v1alpha1.Metric{
		Name: "errors", Type: v1alpha1.MetricRatio, Ratio: &v1alpha1.RatioMetric{Total: `http_requests_total{job="web"}`, Bad: `http_requests_total{job="web",code=~"5.."}`},
	})
}

func TestCounters(t *testing.T) {
	t.Parallel()
	const logged = `log_total{level="error"}`
	type list = []podCounter
	logs, stopped := counterAt(0, 1, "log_total", "level", "error"), counterAt(2, 0, "jobs_total")
	remember := func(d v1alpha1.CounterDifference) func(*countersRelease) {
		return func(c *countersRelease) { c.request.PromotedCounters[0].Differences = []v1alpha1.CounterDifference{d} }
	}
	first := func(c *countersRelease) { c.request.PromotedCounters = nil }
	lone := func(c *countersRelease) { c.request.CanaryPods = c.request.CanaryPods[:1] }
	routed := func(c *countersRelease) { c.request.CanAddPod = true }
	badNode := counterBy(logs.labels, 0, func(pod int, _ float64) float64 { return float64(1 - pod) })
	var unique list
	for i := range 600 {
		unique = append(unique, counterAt(0, 0.0005, "errors_total", "error", fmt.Sprint("no order ", i)))
	}
	type edits = []func(*countersRelease)
	for name, tc := range map[string]struct {
		counters      list
		edits         edits
		doubt, notice string
	}{
		"NewSeries":    {counters: list{logs}, doubt: logged},
		"Twice":        {counters: list{counterAt(1, 2, "errors_total")}},
		"TenTimes":     {counters: list{counterAt(1, 10, "errors_total")}, doubt: "errors_total"},
		"FewerErrors":  {counters: list{counterAt(1, 0, "errors_total")}},
		"SlowScrapes":  {counters: list{logs}, edits: edits{func(c *countersRelease) { c.scrape = 60 }}, doubt: logged},
		"FirstRelease": {counters: list{logs}, edits: edits{first}, doubt: logged},
		"Advisory":     {counters: list{logs}, edits: edits{func(c *countersRelease) { c.metric().Role = v1alpha1.RoleAdvisory }}, notice: logged},
		"Ignored": {counters: list{logs}, edits: edits{func(c *countersRelease) {
			c.metric().Counters = &v1alpha1.CountersMetric{Ignore: []v1alpha1.Selector{logged}}
		}}},
		"FirstRare":       {counters: list{counterAt(0, 0.1, "errors_total")}, edits: edits{first}, doubt: "errors_total"},
		"FirstSlowStart":  {counters: list{counterBy(logs.labels, 0, func(_ int, age float64) float64 { return 5 * math.Exp(-age/500) })}, edits: edits{first}, notice: "not proven"},
		"AsBefore":        {counters: list{logs}, edits: edits{remember(v1alpha1.CounterDifference{Name: logged, PeakPerHour: 2500})}},
		"MoreThanBefore":  {counters: list{logs}, edits: edits{remember(v1alpha1.CounterDifference{Name: logged, PeakPerHour: 300})}, doubt: logged},
		"Fading":          {counters: list{counterBy(logs.labels, 0, func(_ int, age float64) float64 { return 50 * math.Exp(-age/60) })}, notice: "not proven"},
		"Cold":            {counters: list{logs}, edits: edits{func(c *countersRelease) { c.request.WarmUp = 20 * time.Minute; c.request.NextWeight = 5000 }}},
		"BadNode":         {counters: list{badNode}, notice: "in only one pod"},
		"OnlyBusyPod":     {counters: list{badNode, counterBy(stopped.labels, 1, func(pod int, _ float64) float64 { return float64(1 - pod) })}, edits: edits{withWork}, doubt: logged},
		"UniqueMessages":  {counters: unique, doubt: `errors_total{error!=""}`},
		"OnlyPod":         {counters: list{logs}, edits: edits{lone}, doubt: logged},
		"MorePodsLater":   {counters: list{logs}, edits: edits{lone, func(c *countersRelease) { c.request.NextWeight = 5000 }}},
		"SecondPodAgrees": {counters: list{logs}, edits: edits{lone, routed}, doubt: logged},
		"SecondPodClears": {counters: list{badNode}, edits: edits{lone, routed}, notice: "in only one pod"},
		"AllTraffic":      {counters: list{logs}, edits: edits{func(c *countersRelease) { c.request.AllTraffic = true }}},

		"WorkStops":      {counters: list{stopped}, edits: edits{withWork, first}, doubt: "jobs_total: 0 a minute"},
		"WorkStopsAgain": {counters: list{stopped}, edits: edits{withWork, remember(v1alpha1.CounterDifference{Name: "jobs_total", Lower: true})}, doubt: "jobs_total"},
		"WorkHalves":     {counters: list{counterAt(2, 1, "jobs_total")}, edits: edits{withWork}},
		"WorkMistyped":   {edits: edits{withWork}, notice: "neither version has counted jobs_total"},
		"LowWeight":      {counters: list{counterAt(20, 0.3, "jobs_total")}, edits: edits{withWork, func(c *countersRelease) { c.request.Weight = 100 }}},
		"NoWeight":       {counters: list{stopped}, edits: edits{withWork, func(c *countersRelease) { c.request.IsUnexposed = true }}},
		"HighWeight":     {counters: list{counterAt(1, 13, "errors_total")}, edits: edits{func(c *countersRelease) { c.request.Weight = 9000 }}},
		"OtherStops":     {counters: list{stopped}, notice: "jobs_total: 0 a minute"},
		"OtherAsBefore":  {counters: list{stopped}, edits: edits{remember(v1alpha1.CounterDifference{Name: "jobs_total", Lower: true})}},
		"LargestFirst":   {counters: list{counterAt(1, 30, "a_total"), counterAt(1, 900, "b_total")}, notice: "counters: b_total"},

		"JudgedByRatio": {counters: list{counterAt(9, 9, "http_requests_total"), counterAt(0, 1, "http_requests_total", "code", "500")}, edits: edits{withRatio}},
		"RatioOfOneRoute": {counters: list{counterAt(9, 9, "http_requests_total"), counterAt(0, 1, "http_requests_total", "code", "500")}, edits: edits{withRatio, func(c *countersRelease) {
			c.request.Templates[0].Spec.Metrics[1].Ratio.Bad = `http_requests_total{route="/pay",code="500"}`
		}}, doubt: `code="500"`},
		"Redirects": {counters: list{
			counterAt(9, 9, "http_requests_total"), counterAt(0, 1, "http_requests_total", "code", "302"), counterAt(0, 1, "http_response_size_bytes_count", "code", "302"),
		}, edits: edits{withRatio}},
		"StatusesOfCalls": {counters: list{counterAt(9, 9, "http_requests_total"), counterAt(0, 1, "payment_requests_total", "code", "404")}, edits: edits{withRatio}, doubt: "payment"},
		"Busier":          {counters: list{counterAt(9, 90, "http_requests_total"), counterAt(1, 10, "errors_total")}, edits: edits{withRatio}},
		"TroubleFirst":    {counters: append(countersAt(310, 1, "a#_total", ""), logs), doubt: logged},
		"ManyOutcomes":    {counters: append(countersAt(310, 1, "errors_total", "r#"), logs), doubt: logged},
		"OddLabel": {
			counters: list{counterAt(0, 1, "errors_total", "reason", "\x1b\n'kubectl "+strings.Repeat("x", 999))},
			doubt:    `{reason="\x1b\n’kubectl ` + strings.Repeat("x", 87) + "…: ",
		},
	} {
		c := newCountersRelease(1, 3, append(tc.counters, counterAt(1, 1, "polls_total"))...)
		c.scale(2)
		for _, edit := range tc.edits {
			edit(c)
		}
		v := c.step(t, 8*time.Minute)
		if (v.Doubt == "") != (tc.doubt == "") || !strings.Contains(v.Doubt, tc.doubt) {
			t.Errorf("%s: Doubt = %q, want %q (%s)", name, v.Doubt, tc.doubt, v.Metrics[0].Message)
		}
		if (len(v.Notices) == 0) != (tc.notice == "") || !strings.Contains(fmt.Sprint(v.Notices), tc.notice) {
			t.Errorf("%s: Notices = %v, want %q", name, slices.Compact(v.Notices), tc.notice)
		}
		if v.Metrics[0].Verdict == v1alpha1.VerdictPass || v.Step == v1alpha1.VerdictPass && !v.NoControl && name != "Advisory" {
			t.Errorf("%s: the verdict claims proof: %+v", name, v)
		}
	}
}

func TestCountersExtendLastStep(t *testing.T) {
	for name, tc := range map[string]struct {
		errors   float64
		next     int32
		from, to time.Duration
	}{
		"Good": {0, v1alpha1.FullWeight, 2 * time.Minute, 4 * time.Minute}, "Bad": {1, v1alpha1.FullWeight, 4 * time.Minute, 6 * time.Minute}, "EarlierStep": {1, 5000, 0, 0},
	} {
		c := newCountersRelease(1, 2, counterAt(1, 1, "jobs_total"), counterAt(0, tc.errors, "errors_total"))
		c.scale(2)
		c.request.NextWeight = tc.next
		v := c.step(t, 0)
		if took := c.request.Now.Sub(begin); took < tc.from || took > tc.to || (v.Counters != nil) != (took > 0) || (v.Doubt != "") != (name == "Bad") {
			t.Errorf("%s: got %+v after %s, want %s to %s", name, v, took, tc.from, tc.to)
		}
	}
}

// TestCountersInFirstRelease checks that a worker that fails every job is held before its step ends, whatever its soak time.
func TestCountersInFirstRelease(t *testing.T) {
	for seed := range uint64(20) {
		c := newCountersRelease(seed, 2, counterAt(5, 0, "jobs_completed_total"), counterAt(0, 5, "jobs_failed_total"))
		c.scale(2)
		c.request.PromotedCounters = nil

		v := c.step(t, 0)
		if took := c.request.Now.Sub(begin); !strings.Contains(v.Doubt, "jobs_failed_total") || v.Value == v1alpha1.VerdictPass || took > 7*time.Minute {
			t.Errorf("seed %d: got %s with the doubt %q after %s, want a hold within 7 minutes", seed, v.Value, v.Doubt, took)
		}
	}
}

// TestCountersBeforeStep checks that counters raise a doubt while the step is not verified.
func TestCountersBeforeStep(t *testing.T) {
	c := newCountersRelease(1, 2, counterAt(1, 1, "jobs_total"), counterAt(0, 1, "errors_total"))
	c.scale(2)
	c.request.StepStart, c.request.Now = time.Time{}, after(360)

	v := verdictOf(t, c.evaluator, c.request)
	if len(v.Findings) != 1 || v.Findings[0].Type != v1alpha1.FindingCounter || v.Doubt == "" {
		t.Errorf("got the doubt %q about %+v, want one about a counter", v.Doubt, v.Findings)
	}
}

func TestCountersAfterRestart(t *testing.T) {
	c := newCountersRelease(1, 2, counterAt(0, 1, "errors_total"), counterAt(1, 1, "jobs_total"))
	c.scale(2)
	before := c.step(t, 0)
	synctest.Test(t, func(t *testing.T) {
		gate := make(chan struct{})
		e := NewAsync(func(context.Context, string) (metrics.Source, error) { return slowCounters{c, gate}, nil })
		if v, _ := e.Evaluate(t.Context(), c.request); v.Reason != evidence.ReasonMeasuring || !v.Wait.Until.After(c.request.Now) {
			t.Errorf("before the first read, got %+v, want a verdict that ends no step", v)
		}
		close(gate)
		synctest.Wait()
		if v, _ := e.Evaluate(t.Context(), c.request); v.Doubt != before.Doubt || v.Doubt == "" {
			t.Errorf("Doubt = %q, want %q", v.Doubt, before.Doubt)
		}
	})
}

// slowCounters passes the check of its series once gate is closed.
type slowCounters struct {
	*countersRelease
	gate chan struct{}
}

func (s slowCounters) CheckSeriesCount(context.Context, metrics.Owners, time.Time) error {
	<-s.gate
	return nil
}

func TestCountersAnnounceHarm(t *testing.T) {
	for name, want := range map[string]int{"errors_total": 1, "lookups_total": 0} {
		c := newCountersRelease(1, 2, counterAt(1, 30, name), counterAt(1, 1, "jobs_total"))
		c.scale(2)
		c.step(t, 8*time.Minute)
		synctest.Test(t, func(t *testing.T) {
			e := NewAsync(func(context.Context, string) (metrics.Source, error) { return c, nil })
			announced := 0
			c.request.OnFinding = func() { announced++ }
			verdictOf(t, e, c.request)
			synctest.Wait()
			v := verdictOf(t, e, c.request)
			found := fmt.Sprint(v.Doubt, v.Notices)
			if synctest.Wait(); announced != want || !strings.Contains(found, name) {
				t.Errorf("%s: got %d announcements and the findings %s, want %d and a finding for it", name, announced, found, want)
			}
		})
	}
}

// TestCountersKeptNames checks that what a StatefulSet's pods counted before their update is not the canary's.
func TestCountersKeptNames(t *testing.T) {
	c := newCountersRelease(1, 2, counterAt(1, 1, "jobs_total"), counterBy(labelsOf("errors_total"), 0, func(_ int, age float64) float64 { return min(1, max(0, 3600-age)) }))
	c.scale(2)
	c.request.UpdatedAfter, c.request.Start, c.request.Now = after(3500), after(3620), after(3620)
	if v := c.step(t, 0); v.Doubt != "" || v.Counters == nil || len(v.Counters.Differences) > 0 {
		t.Errorf("got %+v with %+v, want no difference", v, v.Counters)
	}
}

func TestCountersMissing(t *testing.T) {
	for want, tc := range map[string]struct {
		edit  func(*countersRelease)
		waits bool
	}{
		"export no counter": {edit: func(c *countersRelease) { c.exported = nil }},
		"no series up":      {edit: func(c *countersRelease) { clear(c.pods) }},
		"100000 series": {edit: func(c *countersRelease) {
			c.err = &metrics.Error{Failure: metrics.AnswerTooLarge, Message: "100000 series"}
		}},
		"needs a name": {edit: func(c *countersRelease) { c.err = &metrics.Error{Failure: metrics.BadQuery, Message: "needs a name"} }},
		"timeout": {edit: func(c *countersRelease) {
			c.err = &metrics.Error{Failure: metrics.SourceUnavailable, Message: "timeout"}
		}, waits: true},
		"no recent samples": {edit: func(c *countersRelease) { c.request.CanaryPods = []string{"unscraped"} }, waits: true},
	} {
		for _, verdict := range []v1alpha1.VerdictValue{v1alpha1.VerdictNoData, v1alpha1.VerdictPass} {
			c := newCountersRelease(1, 2, counterAt(1, 1, "jobs_total"))
			c.scale(2)
			if tc.edit(c); verdict == v1alpha1.VerdictPass { // Another metric passes.
				spec := &c.request.Templates[0].Spec
				c.Source = &fixture{value: func(float64) metrics.Value { return metrics.Value{} }}
				spec.Metrics = append(spec.Metrics, v1alpha1.Metric{Name: "lag", Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{
					Query: "lag", FailWhen: v1alpha1.Limit{Operator: v1alpha1.GreaterThan, Value: "1"},
				}})
			}
			v := c.step(t, 5*time.Minute)
			if v.Step != verdict || v.Counters != nil || !strings.Contains(fmt.Sprint(v.Notices), want) || c.request.Now.After(after(300)) != tc.waits {
				t.Errorf("%s: got %+v after %s, want %s with a notice", want, v, c.request.Now.Sub(begin), verdict)
			}
			if metrics.AnswerTooLarge.Describes(c.err) && (c.reads > 0 || c.queries > 1) {
				t.Errorf("pods with too many series got %d queries, want only the check", c.queries)
			}
		}
	}
}

// TestCountersBackOff checks that a query that overwhelms the source is not repeated every minute.
func TestCountersBackOff(t *testing.T) {
	c, open := newCountersRelease(1, 2), make(chan struct{})
	close(open)
	c.err = &metrics.Error{Failure: metrics.SourceUnavailable, Message: "timeout"}
	c.evaluator = NewSequential(func(context.Context, string) (metrics.Source, error) { return slowCounters{c, open}, nil })
	if v := c.step(t, 20*time.Minute); c.reads != 3 || !strings.Contains(v.Message, "too many series: timeout") {
		t.Errorf("got %q after %d queries, want 3", v.Message, c.reads)
	}
}

// TestCountersRefused checks that a refused query is paused too, and keeps its cause.
func TestCountersRefused(t *testing.T) {
	c, open := newCountersRelease(1, 2), make(chan struct{})
	close(open)
	c.err = &metrics.Error{Failure: metrics.BadQuery, Message: "no patterns"}
	c.evaluator = NewSequential(func(context.Context, string) (metrics.Source, error) { return slowCounters{c, open}, nil })
	if v := c.step(t, 20*time.Minute); c.reads != 3 || !strings.Contains(v.Message, "no patterns") || strings.Contains(v.Message, "too many") {
		t.Errorf("got %q after %d queries, want the refusal after 3", v.Message, c.reads)
	}
}

// TestCountersAloneNeedWork checks that an analysis without other metrics passes no canary that it has not seen at work.
func TestCountersAloneNeedWork(t *testing.T) {
	for reason, tc := range map[string]struct {
		jobs podCounter
		soak time.Duration
	}{
		evidence.ReasonMeasuring: {counterAt(1, 1, "jobs_total"), time.Minute},
		ReasonNoWork:             {counterAt(1, 0, "jobs_total"), 6 * time.Minute},
		ReasonFewRequests:        {counterAt(0, 0, "jobs_total"), 6 * time.Minute},
	} {
		c := newCountersRelease(1, 2, tc.jobs, counterAt(1, 1, "python_gc_collections_total"))
		c.scale(2)
		c.request.NextWeight = 5000
		if v := c.step(t, tc.soak); v.Step != v1alpha1.VerdictInconclusive || v.Reason != reason || v.Counters != nil || v.SoonestPass.IsZero() == (reason == ReasonFewRequests) {
			t.Errorf("got %+v, want Inconclusive because of %s", v, reason)
		}
	}
}

func TestCountersWithoutStablePods(t *testing.T) {
	c := newCountersRelease(1, 2, counterAt(1, 1, "jobs_total"))
	c.scale(2)
	c.request.StablePods = []string{"crashing"}
	if v := c.step(t, 5*time.Minute); v.Step != v1alpha1.VerdictPass || !v.NoControl || v.Counters != nil || !strings.Contains(v.Message, "only the canary") {
		t.Errorf("got %+v, want the fix to go on without evidence", v)
	}
}

func TestCountersRememberYoungPods(t *testing.T) {
	during := func(name string, from, to float64) podCounter {
		return counterBy(labelsOf(name), 0, func(_ int, age float64) float64 { return min(10, max(0, (age-from)*(to-age))) })
	}
	c := newCountersRelease(1, 2, counterAt(1, 1, "jobs_total"), during("start_errors_total", 0, 900), during("burst_errors_total", 110, 140))
	c.scale(2)
	c.request.PromotedCounters = nil
	got := c.step(t, 4*time.Minute).Counters.Differences
	if len(got) == 0 || slices.ContainsFunc(got, func(d v1alpha1.CounterDifference) bool {
		return d.Name != "start_errors_total" || !d.Trouble || math.Abs(float64(d.PeakPerHour)-36000) > 4000
	}) {
		t.Errorf("got %+v, want only the errors at the start, at ten a second", got)
	}
}

// TestCountersCost measures the heap, so it must not run in parallel.
func TestCountersCost(t *testing.T) {
	const minutes = 25
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // This one empties the pools.
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / (1 << 20)
	}
	// What earlier tests have left may be freed during a measurement, so the median counts.
	sizes := make([]float64, 5)
	for i := range sizes {
		c := newCountersRelease(1, 50, countersAt(300, 1, "application_component_#_operations_total", "some_outcome")...)
		c.scale(50)
		if v := c.step(t, minutes*time.Minute-time.Minute); !strings.Contains(v.Message, "300 compared") || c.queries > minutes {
			t.Fatalf("got %q with %d queries in %d minutes", v.Message, c.queries, minutes)
		}
		with := heap()
		c.evaluator = nil
		sizes[i] = with - heap()
		t.Logf("%.3f MiB, %d queries", sizes[i], c.queries)
	}
	slices.Sort(sizes)
	if size := sizes[len(sizes)/2]; size > 0.3 || size < 0.1 {
		t.Errorf("a release holds %.3f MiB, want 0.1 to 0.3", size)
	}
}
