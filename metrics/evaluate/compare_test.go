package evaluate

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// fleet returns identical stable pods.
func fleet(number int, from, rate, share float64) []pod {
	var pods []pod
	for i := range number {
		pods = append(pods, steady(fmt.Sprintf("stable-%02d", i), from, rate, share))
	}
	return pods
}

// replaced returns an unlisted pod that served at rate until the given time, and was deleted an hour
// before the release.
func replaced(rate, until float64) pod {
	p := steady("old-1", -20000, rate, 0)
	served := p.served
	p.served = func(t float64) float64 { return served(min(t, until)) }
	p.gone, p.listed = -3600, math.Inf(1)
	return p
}

// withPods appends pods to a fleet without modifying it.
func withPods(fleet []pod, more ...pod) []pod { return append(fleet[:len(fleet):len(fleet)], more...) }

// restarting returns a pod whose counters reset every life seconds.
func restarting(p pod, life float64) pod {
	served, failed := p.served, p.failed
	since := func(t float64) float64 { return t - life*math.Floor(max(0, t)/life) }
	p.served = func(t float64) float64 { return served(since(t)) }
	p.failed = func(t float64) float64 { return failed(since(t)) }
	return p
}

// failingOnly returns a pod that has errors only between from and to.
func failingOnly(p pod, from, to float64) pod {
	failed := p.failed
	p.failed = func(t float64) float64 { return failed(min(max(t, from), to)) - failed(from) }
	return p
}

// TestCompare checks that a Ratio without a limit compares the canary with the stable version.
func TestCompare(t *testing.T) {
	stable := fleet(9, -4000, 10, 0.001)
	good, bad := steady("canary-1", 0, 10, 0.001), steady("canary-1", 0, 10, 0.05)
	churn := fleet(9, -4000, 10, 0.001)
	for i := range churn {
		churn[i].gone = 40 * float64(i+1)
		churn = append(churn, steady(fmt.Sprintf("stable-new-%d", i), 40*float64(i), 10, 0.001))
	}
	late, short := steady("canary-2", 250, 10, 0.001), steady("canary-3", 30, 10, 0.001)
	short.gone = 100
	unscraped := fleet(9, -4000, 10, 0.001)
	for i := range unscraped {
		unscraped[i].unscraped = true
	}
	resting := fleet(9, -4000, 10, 0.001)
	for i, p := range resting {
		resting[i].served = func(t float64) float64 { return p.served(min(t, -100)) }
		resting[i].failed = func(t float64) float64 { return p.failed(min(t, -100)) }
	}
	cases := map[string]struct {
		reason     string
		fixture    fixture
		at         float64
		warmUp     time.Duration
		value      v1alpha1.VerdictValue
		wantReason string
		message    string
		canary     string
		stable     string
	}{
		"Good":         {reason: "as good as the stable version", fixture: fixture{pods: withPods(stable, good)}, at: 600, value: pass, wantReason: ReasonMetricsPassed, message: "error-rate: 0.085% bad (5 of 5913), stable 0.087% (46 of 52800)", canary: "5/5913", stable: "46/52800"},
		"Bad":          {reason: "fifty times as bad", fixture: fixture{pods: withPods(stable, bad)}, at: 60, value: fail, wantReason: ReasonWorseThanStable, message: "error-rate: 4.9% bad (25 of 512), stable 0% (0 of 4200). That is too many to be chance", canary: "25/512", stable: "0/4200"},
		"AllBad":       {reason: "every request fails", fixture: fixture{pods: withPods(stable, steady("canary-1", 0, 10, 1))}, at: 40, value: fail, wantReason: ReasonWorseThanStable, message: "100% bad (362 of 362), stable 0% (0 of 2700). That is too many to be chance"},
		"StableBadToo": {reason: "both versions fail, so the cause lies elsewhere", fixture: fixture{pods: withPods(fleet(9, -4000, 10, 0.05), bad)}, at: 600, value: pass, wantReason: ReasonMetricsPassed, message: "5.0% bad"},
		"OutageOfBoth": {reason: "a database that both versions need is down for a minute", fixture: fixture{pods: func() []pod {
			pods := withPods(fleet(9, -4000, 10, 0.5), steady("canary-1", 0, 10, 0.5))
			for i := range pods {
				pods[i] = failingOnly(pods[i], 300, 360)
			}
			return pods
		}()}, at: 900, value: pass, wantReason: ReasonMetricsPassed},
		"Better":            {reason: "a version that fixes a fault", fixture: fixture{pods: withPods(fleet(9, -4000, 10, 0.05), good)}, at: 300, value: pass, wantReason: ReasonMetricsPassed},
		"NotYet":            {reason: "the canary is good, but has too few requests", fixture: fixture{pods: withPods(stable, good)}, at: 60, value: noFailure, wantReason: ReasonNotProven, message: "error-rate: 0% bad (0 of 512), stable 0% (0 of 4200): no sign of a fault, but a pass needs more data"},
		"PerhapsWorse":      {reason: "the canary is worse, but with so few requests that may be chance", fixture: fixture{pods: withPods(stable, steady("canary-1", 0, 1, 0.02))}, at: 60, value: noFailure, wantReason: ReasonNotProven, message: "error-rate: 2.0% bad (1 of 51), stable 0% (0 of 4200): worse, which may be chance"},
		"LooksWorse":        {reason: "chance seldom makes a canary that much worse", fixture: fixture{pods: withPods(stable, steady("canary-1", 0, 1, 0.04))}, at: 60, value: noFailure, wantReason: evidence.ReasonLooksWorse, message: "3.9% bad (2 of 51), stable 0.097% (316 of 327004): it looks worse"},
		"TooFew":            {reason: "a handful of requests", fixture: fixture{pods: withPods(stable, steady("canary-1", 0, 0.1, 0))}, at: 60, value: inconclusive, wantReason: ReasonFewRequests, message: "0 bad of 5, too few for a verdict: 20 or more are needed"},
		"NoRequest":         {reason: "a canary without requests", fixture: fixture{pods: withPods(stable, idle("canary-1"))}, at: 59, value: inconclusive, wantReason: ReasonNoWork, message: "no request yet", canary: "0/0"},
		"NoWork":            {reason: "the canary should have had requests by now", fixture: fixture{pods: withPods(stable, idle("canary-1"))}, at: 60, value: inconclusive, wantReason: ReasonNoWork, message: "the canary has counted nothing in this step, while most stable pods have", canary: "0/0"},
		"NoStable":          {reason: "nothing to compare with", fixture: fixture{pods: []pod{bad}}, at: 600, value: inconclusive, wantReason: ReasonNoControl, message: "error-rate: there is no stable version to compare with"},
		"StableHasNoSeries": {reason: "a scraped stable version without the counter cannot be compared", fixture: fixture{pods: withPods(fleet(9, -4000, 0, 0), bad)}, at: 600, value: noData, wantReason: string(metrics.NoSeries), message: "error-rate: only the new version has requests_total"},
		"NoSeries":          {reason: "a counter that neither version has is missing data, not low traffic", fixture: fixture{pods: withPods(fleet(9, -4000, 0, 0), idle("canary-1"))}, at: 600, value: noData, wantReason: string(metrics.NoSeries), message: "error-rate: the pods are scraped, but have no series requests_total: is the name right?"},
		"Renamed":           {reason: "a counter that disappeared when the pods were replaced is missing data, not low traffic", fixture: fixture{pods: withPods(fleet(9, -4000, 0, 0), idle("canary-1"), replaced(10, 0))}, at: 600, value: noData, wantReason: string(metrics.NoSeries), message: "is the name right?"},
		"Night":             {reason: "a service that was idle before the release has low traffic", fixture: fixture{pods: withPods(fleet(9, -4000, 0, 0), idle("canary-1"), replaced(10, -14400))}, at: 600, value: inconclusive, wantReason: ReasonNoControl, message: "the stable version has had nothing to count yet"},
		"StableUnseen":      {reason: "an unscraped stable version is missing data", fixture: fixture{pods: withPods(unscraped, good)}, at: 600, value: noData, wantReason: string(metrics.NoSeries), message: "are they scraped?"},
		"StableStopped":     {reason: "if stable no longer gets requests, the canary is compared with stable's history", fixture: fixture{pods: withPods(resting, bad)}, at: 600, value: fail, wantReason: ReasonWorseThanBefore, stable: "306/313354 before"},
		"OneStable":         {reason: "a single stable pod is a control", fixture: fixture{pods: withPods(fleet(1, -4000, 10, 0.001), good)}, at: 900, value: pass, wantReason: ReasonMetricsPassed},
		"OneStableBad":      {reason: "a single stable pod is enough to detect a fault, with twice the evidence", fixture: fixture{pods: withPods(fleet(1, -4000, 10, 0.001), bad)}, at: 180, value: fail, wantReason: ReasonWorseThanStable},
		"NewStable":         {reason: "stable pods that started with the canary are a valid control", fixture: fixture{pods: withPods(fleet(1, -2, 10, 0.001), idle("a"), idle("b"), idle("c"), idle("d"), idle("e"), idle("f"), idle("g"), idle("h"), idle("i"), idle("j"), bad)}, at: 180, value: fail, wantReason: ReasonWorseThanStable},
		"FirstErrors":       {reason: "a counter that appears with its first error has counted from zero, in either version", fixture: fixture{pods: withPods(fleet(9, -4000, 10, 0.05), failingOnly(bad, 100, 1e9))}, at: 600, value: pass, wantReason: ReasonMetricsPassed, canary: "245/5913"},
		"FirstOfStable":     {reason: "a stable counter that appears with its first error counts from zero", fixture: fixture{pods: withPods([]pod{failingOnly(steady("stable-1", -4000, 10, 0.01), 100, 1e9)}, good)}, at: 600, value: pass, wantReason: ReasonMetricsPassed, stable: "50/6000"},
		"Restarts":          {reason: "a counter reset loses no scraped requests", fixture: fixture{pods: withPods(stable, restarting(good, 100))}, at: 900, value: pass, wantReason: ReasonMetricsPassed},
		"RestartsBad":       {reason: "a counter reset loses no scraped errors", fixture: fixture{pods: withPods(stable, restarting(bad, 40))}, at: 300, value: fail, wantReason: ReasonWorseThanStable},
		"StableChurns":      {reason: "stable pods come and go all the time", fixture: fixture{pods: withPods(churn, good)}, at: 600, value: pass, wantReason: ReasonMetricsPassed},
		"ChurnBad":          {reason: "stable pods that come and go are still a valid control", fixture: fixture{pods: withPods(churn, bad)}, at: 200, value: fail, wantReason: ReasonWorseThanStable},
		"CanaryChurns":      {reason: "canary pods come and go all the time", fixture: fixture{pods: withPods(stable, good, late, short)}, at: 600, value: pass, wantReason: ReasonMetricsPassed},
		"ColdErrors":        {reason: "a few errors during warm-up are ignored", fixture: fixture{pods: withPods(stable, failingOnly(bad, 0, 60))}, warmUp: time.Minute, at: 600, value: pass, wantReason: ReasonMetricsPassed},
		"ColdAndBroken":     {reason: "warm-up does not excuse a pod that fails almost every request", fixture: fixture{pods: withPods(stable, steady("canary-1", 0, 10, 0.9))}, warmUp: 4 * time.Minute, at: 60, value: fail, wantReason: ReasonWorseThanStable},
		"Cold":              {reason: "requests during warm-up do not count toward a pass", fixture: fixture{pods: withPods(stable, good)}, warmUp: 2 * time.Minute, at: 100, value: inconclusive, wantReason: ReasonFewRequests, message: "error-rate: 962 so far, but a pod's first 2m does not count"},
		"Warm":              {reason: "requests after warm-up count toward a pass", fixture: fixture{pods: withPods(stable, good)}, warmUp: 2 * time.Minute, at: 900, value: pass, wantReason: ReasonMetricsPassed},
		"OneBrokenPod":      {reason: "one broken pod of three is named", fixture: fixture{pods: withPods(stable, good, steady("canary-2", 0, 10, 0.001), steady("canary-3", 0, 10, 0.3))}, at: 120, value: fail, wantReason: ReasonWorseThanStable, message: ". Nearly all are from canary-3"},
		"SlowScrapes":       {reason: "scrapes a minute apart", fixture: fixture{scrape: 60, pods: withPods(stable, good)}, at: 900, value: pass, wantReason: ReasonMetricsPassed},
		"SlowAndBad":        {reason: "a fault is detected even with scrapes a minute apart", fixture: fixture{scrape: 60, pods: withPods(stable, bad)}, at: 250, value: fail, wantReason: ReasonWorseThanStable},
		"Stale":             {reason: "the source has stopped scraping", fixture: fixture{pods: withPods(stable, good), outages: [][2]float64{{300, 1e9}}}, at: 600, value: noData, wantReason: string(metrics.StaleData)},
		"StaleFail":         {reason: "a proven failure stands after scraping stops", fixture: fixture{pods: withPods(stable, bad), outages: [][2]float64{{300, 1e9}}}, at: 600, value: fail, wantReason: ReasonWorseThanStable},
		"NeverScraped":      {reason: "the canary is not scraped", fixture: fixture{pods: withPods(stable, pod{name: "canary-1", unscraped: true})}, at: 600, value: noData, wantReason: string(metrics.NoSeries), message: "no target for 1 of 1 pods of the canary"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if tc.fixture.scrape == 0 {
				tc.fixture.scrape = 15
			}
			r := tc.fixture.request(tc.at, template(errorRate("")))
			r.WarmUp = tc.warmUp
			got, err := tc.fixture.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.wantReason, tc.message)
			checkSeen(t, tc.reason, got, tc.canary, tc.stable)
			if !got.NextLook.After(r.Now) || got.NextLook.After(r.Now.Add(maxQuietInterval)) {
				t.Errorf("%s: next evaluation at %s", tc.reason, got.NextLook)
			}
		})
	}
}

// TestLimitOfBoth checks that a canary does not fail if the stable version exceeds the limit by as much.
func TestLimitOfBoth(t *testing.T) {
	shared := withPods(fleet(9, -4000, 10, 1), steady("canary-1", 0, 10, 1))
	for i := range shared {
		shared[i] = failingOnly(shared[i], 100, 160)
	}
	slight := withPods(fleet(9, -4000, 10, 0.025), steady("canary-1", 0, 10, 0.025))
	for i := range slight {
		slight[i] = failingOnly(slight[i], 100, 220)
	}
	again := failingOnly(steady("canary-1", 0, 10, 1), 100, 160)
	first := again.failed
	again.failed = func(t float64) float64 { return first(t) + 10*max(0, t-400) }
	cases := map[string]struct {
		reason     string
		stable     []pod
		canary     pod
		value      v1alpha1.VerdictValue
		wantReason string
		message    string
	}{
		"Over":   {reason: "a past outage of both versions does not count against the canary", stable: shared[:9], canary: shared[9], value: pass, wantReason: ReasonMetricsPassed, message: ", not counting the time when the stable version also broke it"},
		"Slight": {reason: "a slight outage of both versions does not count against the canary", stable: slight[:9], canary: slight[9], value: pass, wantReason: ReasonMetricsPassed},
		"Again":  {reason: "a past outage does not excuse later failures of the canary alone", stable: shared[:9], canary: again, value: fail, wantReason: ReasonLimitExceeded},
		"Canary": {reason: "only the canary exceeds the limit", stable: fleet(9, -4000, 10, 0.001), canary: steady("canary-1", 0, 10, 0.05), value: fail, wantReason: ReasonLimitExceeded, message: "error-rate: 295 bad of 5913 (5.0%), limit 1%, at least "},
		"Both":   {reason: "both versions exceed the limit equally", stable: fleet(9, -4000, 10, 0.05), canary: steady("canary-1", 0, 10, 0.05), value: inconclusive, wantReason: ReasonStableFailsToo, message: "error-rate: 295 bad of 5913 (5.0%), limit 1%, and the stable version breaks the limit, too (2639/52800): the canary is not known to be worse"},
		"Worse":  {reason: "both versions exceed the limit, but the canary is far worse", stable: fleet(9, -4000, 10, 0.05), canary: steady("canary-1", 0, 10, 0.5), value: fail, wantReason: ReasonLimitExceeded, message: "50%"},
		"Within": {reason: "only the stable version exceeds the limit", stable: fleet(9, -4000, 10, 0.05), canary: steady("canary-1", 0, 10, 0.001), value: pass, wantReason: ReasonMetricsPassed},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: withPods(tc.stable, tc.canary)}
			got, err := f.evaluator().Evaluate(t.Context(), f.request(600, template(errorRate("1%"))))
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.wantReason, tc.message)
		})
	}
	// A shared database is down and the canary is scraped first, so only the canary seems affected at first.
	outage := fixture{scrape: 60, pods: withPods(fleet(3, -4000, 10, 1), steady("canary-1", 0, 10, 1))}
	for i := range outage.pods {
		outage.pods[i] = failingOnly(outage.pods[i], 350, 1e9)
	}
	for at := 300.0; at < 900; at += 7 {
		got, err := outage.evaluator().Evaluate(t.Context(), outage.request(at, template(errorRate("1%"))))
		if err != nil || got.Value == fail {
			t.Fatalf("an outage of both versions from 350 s on: got %s %q at %v s, %v", got.Value, got.Message, at, err)
		}
	}
	// Missing data for the stable version does not prevent a failure.
	f := fixture{scrape: 15, pods: withPods(fleet(9, -4000, 10, 0.05), steady("canary-1", 0, 10, 0.05)), after: 1,
		err: &metrics.Error{Failure: metrics.SourceUnavailable, Message: "down"}}
	got, err := f.evaluator().Evaluate(t.Context(), f.request(600, template(errorRate("1%"))))
	if err != nil || got.Value != fail {
		t.Errorf("the source is down after the canary was read: got %s %q, %v, want Fail", got.Value, got.Message, err)
	}
}

// firstWith evaluates every 15 seconds and returns the first time with the wanted verdict, or +Inf.
func firstWith(t *testing.T, f fixture, want v1alpha1.VerdictValue, change func(*metrics.Request), list ...v1alpha1.Metric) float64 {
	t.Helper()
	e := f.evaluator()
	for at := 15.0; at <= 7200; at += 15 {
		r := f.request(at, template(list...))
		change(&r)
		got, err := e.Evaluate(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		if got.Value == want {
			return at
		}
	}
	return math.Inf(1)
}

// TestStrictness checks that each analysis setting speeds up or delays verdicts as intended.
func TestStrictness(t *testing.T) {
	tolerance := func(relative, absolute string) v1alpha1.Metric {
		m := errorRate("")
		m.Ratio.Tolerance = &v1alpha1.Tolerance{Relative: relative, Absolute: absolute}
		return m
	}
	nothing := func(*metrics.Request) {}
	sensitivity := func(s v1alpha1.Sensitivity) func(*metrics.Request) {
		return func(r *metrics.Request) { r.Sensitivity = s }
	}
	rate := func(rate float64) func(*metrics.Request) {
		return func(r *metrics.Request) { r.FalseRollbackRate = rate }
	}
	next := func(weight int32) func(*metrics.Request) {
		return func(r *metrics.Request) { r.NextWeight = weight }
	}
	type ask struct {
		change func(*metrics.Request)
		metric v1alpha1.Metric
	}
	cases := map[string]struct {
		reason        string
		canary        pod
		want          v1alpha1.VerdictValue
		sooner, later ask
	}{
		"Sensitivity": {reason: "a higher sensitivity fails sooner", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{sensitivity(v1alpha1.SensitivityHigh), errorRate("")}, later: ask{sensitivity(v1alpha1.SensitivityLow), errorRate("")}},
		"Normal":      {reason: "the default sensitivity is normal, between low and high", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{nothing, errorRate("")}, later: ask{sensitivity(v1alpha1.SensitivityLow), errorRate("")}},
		"Relative":    {reason: "a metric's tolerance overrides the sensitivity", canary: steady("canary-1", 0, 10, 0.05), want: fail, sooner: ask{sensitivity(v1alpha1.SensitivityLow), tolerance("10%", "")}, later: ask{sensitivity(v1alpha1.SensitivityHigh), tolerance("300%", "")}},
		"Absolute":    {reason: "a share of all events may be tolerated", canary: steady("canary-1", 0, 10, 0.05), want: fail, sooner: ask{nothing, tolerance("", "0%")}, later: ask{nothing, tolerance("", "3%")}},
		"Rate":        {reason: "fewer false rollbacks take more evidence", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{rate(0.2), errorRate("")}, later: ask{rate(0.0001), errorRate("")}},
		"DefaultRate": {reason: "the default is 1%", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{nothing, errorRate("")}, later: ask{rate(0.0001), errorRate("")}},
		"NextWeight":  {reason: "a lower next weight requires less evidence", canary: steady("canary-1", 0, 10, 0.01), want: pass, sooner: ask{next(100), errorRate("")}, later: ask{next(10000), errorRate("")}},
		"LastWeight":  {reason: "no next weight means all of the traffic", canary: steady("canary-1", 0, 10, 0.01), want: pass, sooner: ask{next(100), errorRate("")}, later: ask{nothing, errorRate("")}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: withPods(fleet(9, -4000, 10, 0.01), tc.canary)}
			sooner, later := firstWith(t, f, tc.want, tc.sooner.change, tc.sooner.metric), firstWith(t, f, tc.want, tc.later.change, tc.later.metric)
			if sooner >= later || math.IsInf(sooner, 1) {
				t.Errorf("%s: %s after %v s and %v s", tc.reason, tc.want, sooner, later)
			}
		})
	}
	for name, m := range map[string]v1alpha1.Metric{"tolerance.relative": tolerance("a lot", ""), "tolerance.absolute": tolerance("", "200%")} {
		f := fixture{scrape: 15, pods: withPods(fleet(9, -4000, 10, 0.01), steady("canary-1", 0, 10, 0))}
		got, err := f.evaluator().Evaluate(t.Context(), f.request(600, template(m)))
		if err != nil || got.Value != noData || !strings.Contains(got.Message, name) {
			t.Errorf("invalid %s: got %s %q, %v", name, got.Value, got.Message, err)
		}
	}
}

// TestToleranceOfTwoMetrics checks that metrics with the same selectors but different tolerances do not
// share a cached calibration.
func TestToleranceOfTwoMetrics(t *testing.T) {
	uneven := fleet(9, -4000, 10, 0.01)
	uneven[3] = steady("stable-03", -4000, 10, 0.03) // This pod always has three times the errors.
	f := fixture{scrape: 15, pods: withPods(uneven, steady("canary-1", 0, 10, 0.04))}
	tolerating := func(relative string) v1alpha1.Metric {
		m := named(errorRate(""), "at-"+strings.TrimSuffix(relative, "%"), "")
		m.Ratio.Tolerance = &v1alpha1.Tolerance{Relative: relative}
		return m
	}
	strict, lax := tolerating("0%"), tolerating("500%")
	e := f.evaluator()
	if _, err := e.Evaluate(t.Context(), f.request(300, template(lax, strict))); err != nil {
		t.Fatal(err)
	}
	got, err := e.Evaluate(t.Context(), f.request(300, template(strict, lax)))
	if err != nil {
		t.Fatal(err)
	}
	want, err := f.evaluator().Evaluate(t.Context(), f.request(300, template(strict, lax)))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" || got.Value == fail {
		t.Errorf("a canary that is hardly worse than a stable pod: -want, +got after evaluating in another order:\n%s", diff)
	}
}

// TestPassAt checks the estimated time of a pass.
func TestPassAt(t *testing.T) {
	never, unknown := [2]float64{1e8, 1e9}, [2]float64{-1e12, -1e9}
	cases := map[string]struct {
		reason string
		canary pod
		limit  string
		at     float64
		// between bounds the estimate, in seconds after begin.
		between [2]float64
	}{
		"Early":      {reason: "too early to say", canary: steady("canary-1", 0, 10, 0.001), at: 45, between: unknown},
		"OnItsWay":   {reason: "the estimate assumes the current traffic", canary: steady("canary-1", 0, 10, 0.001), at: 120, between: [2]float64{150, 600}},
		"Passed":     {reason: "the canary has already passed", canary: steady("canary-1", 0, 10, 0.001), at: 900, between: unknown},
		"Trickle":    {reason: "a request a minute takes days", canary: steady("canary-1", 0, 1.0/60, 0), at: 400, between: [2]float64{20000, 1e7}},
		"BadLuck":    {reason: "two failures in six requests are no sign of a pass", canary: steady("canary-1", 0, 1.0/60, 0.34), at: 400, between: [2]float64{-1e12, -1e9}},
		"LimitLuck":  {reason: "nor are they with a low limit", canary: steady("canary-1", 0, 1.0/60, 0.34), limit: "1%", at: 400, between: [2]float64{-1e12, -1e9}},
		"HighLimit":  {reason: "they do not rule out a pass with a high limit", canary: steady("canary-1", 0, 1.0/60, 0.34), limit: "10%", at: 400, between: [2]float64{1000, 1e7}},
		"NoRequests": {reason: "an idle canary never passes", canary: idle("canary-1"), at: 120, between: never},
		"NoneYet":    {reason: "no requests yet", canary: idle("canary-1"), at: 45, between: unknown},
		"TooBad":     {reason: "the canary never passes at this error rate", canary: steady("canary-1", 0, 1, 0.03), at: 200, between: unknown},
		"Limit":      {reason: "a pass needs 113 good requests, and the first 120 seconds had 52", canary: steady("canary-1", 0, 0.5, 0), limit: "1%", at: 120, between: [2]float64{225, 280}},
		"LimitIdle":  {reason: "no request, no pass", canary: idle("canary-1"), limit: "1%", at: 120, between: never},
		"LimitAbove": {reason: "a canary above the limit never passes", canary: steady("canary-1", 0, 1, 0.03), limit: "1%", at: 120, between: unknown},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: withPods(fleet(9, -4000, 10, 0.001), tc.canary)}
			r := f.request(tc.at, template(errorRate(tc.limit)))
			r.CanaryServices = []string{"web-canary"}
			got, err := f.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			// Use Unix seconds, because distant times overflow a Duration.
			if at := float64(got.PassAt.Unix() - begin.Unix()); at < tc.between[0] || at > tc.between[1] {
				t.Errorf("%s: %s at %v s, a pass at %v s, want between %v", tc.reason, got.Value, tc.at, at, tc.between)
			}
		})
	}
}

// TestSoonestPass checks that neither the canary's errors nor metrics without a control make the traffic
// seem insufficient.
func TestSoonestPass(t *testing.T) {
	stable := fleet(9, -4000, 10, 0.005)
	soonest := func(at float64, canary pod, metrics ...v1alpha1.Metric) float64 {
		f := fixture{scrape: 15, pods: withPods(stable, canary)}
		got, err := f.evaluator().Evaluate(t.Context(), f.request(at, template(metrics...)))
		if err != nil {
			t.Fatal(err)
		}
		return float64(got.SoonestPass.Unix() - begin.Unix())
	}
	memory := v1alpha1.Metric{Name: "memory", Type: v1alpha1.MetricGauge, Gauge: &v1alpha1.GaugeMetric{Value: "level"}}
	good := steady("canary-1", 0, 1, 0)
	unlucky, unluckier := failingOnly(steady("canary-1", 0, 1, 0.5), 80, 84), failingOnly(steady("canary-1", 0, 1, 0.5), 78, 84)
	better := steady("canary-1", 0, 2, 0.002)
	if got, want := soonest(150, better, errorRate("")), soonest(150, steady("canary-1", 0, 2, 0.02), errorRate("")); got >= want {
		t.Errorf("a better version could pass after %v s, a worse one after %v s", got, want)
	}
	for _, limit := range []string{"", "1%"} {
		errors := errorRate(limit)
		want := soonest(100, good, errors)
		if want < 100 || want > 7200 {
			t.Errorf("limit %q: a good canary could pass after %v s", limit, want)
		}
		if few, many := soonest(100, unlucky, errors), soonest(100, unluckier, errors); few < want || few > 7200 || few != many {
			t.Errorf("limit %q: with some errors it could pass after %v s, and with one more after %v s", limit, few, many)
		}
		if got := soonest(100, good, errors, memory); got != want {
			t.Errorf("limit %q: with a metric that cannot be compared a pass could come after %v s, want %v", limit, got, want)
		}
		if got := soonest(600, steady("canary-1", 0, 0.01, 0), errors); got < 3600 {
			t.Errorf("limit %q: with a request in 100 s a pass could come after %v s", limit, got)
		}
	}
}

// TestColdStablePods checks that warm-up errors of stable pods do not mask a canary that keeps failing.
func TestColdStablePods(t *testing.T) {
	stable := fleet(8, -8000, 10, 0.001)
	for i := range 2 {
		stable = append(stable, failingOnly(steady(fmt.Sprintf("stable-new-%d", i), -400, 10, 0.5), -400, -350))
	}
	f := fixture{scrape: 15, pods: withPods(stable, steady("canary-1", 0, 10, 0.1))}
	if at := firstWith(t, f, fail, func(r *metrics.Request) { r.WarmUp = time.Minute }, errorRate("")); at > 200 {
		t.Errorf("a canary that fails a tenth of its requests is found after %v s", at)
	}
}

// TestColdCanaryPod checks that the errors of a cold pod hold a step, and fail it only if they are many or last.
func TestColdCanaryPod(t *testing.T) {
	for name, tc := range map[string]struct {
		share, until, at float64
		want             v1alpha1.VerdictValue
	}{
		"Cold":      {0.1, 55, 62, inconclusive},
		"Recovered": {0.1, 55, 300, pass},
		"Lasting":   {0.1, 300, 120, fail},
		"Many":      {0.2, 55, 47, fail},
	} {
		f := fixture{scrape: 15, pods: withPods(fleet(4, -4000, 40, 0.001), failingOnly(steady("canary-1", 0, 40, tc.share), 0, tc.until))}
		r := f.request(tc.at, template(errorRate("")))
		r.WarmUp = time.Minute
		if got := verdictOf(t, f.evaluator(), r); got.Step != tc.want || got.IsDeclining() != (tc.want == inconclusive) {
			t.Errorf("%s: got %s %q, declining %t, want %s", name, got.Step, got.Message, got.IsDeclining(), tc.want)
		}
	}
}

// TestLargeAnswers checks that the query range is reduced if a response is too large.
func TestLargeAnswers(t *testing.T) {
	f := fixture{scrape: 15, pods: withPods(fleet(9, -4000, 10, 0.001), steady("canary-1", 0, 10, 0.001)), longest: 20 * time.Minute}
	got, err := f.evaluator().Evaluate(t.Context(), f.request(9000, template(errorRate(""))))
	if err != nil || got.Value != pass {
		t.Errorf("got %s %q, %v, want Pass", got.Value, got.Message, err)
	}
}

// TestPassOfNewService checks that the time to pass does not depend on the age of the stable pods.
func TestPassOfNewService(t *testing.T) {
	passed := func(age float64) float64 {
		f := fixture{scrape: 15, pods: withPods(fleet(9, -age, 10, 0.001), steady("canary-1", 0, 10, 0.001))}
		return firstWith(t, f, pass, func(*metrics.Request) {}, errorRate(""))
	}
	if recent, old := passed(400), passed(4000); math.Abs(recent-old) > 0.2*old {
		t.Errorf("with stable pods that are some minutes old a good version passes after %v s, else after %v s", recent, old)
	}
}

// TestPassAtIsRight checks that a step passes at about the estimated time.
func TestPassAtIsRight(t *testing.T) {
	for _, rate := range []float64{0.3, 1, 3, 10} {
		f := fixture{scrape: 15, pods: withPods(fleet(9, -4000, rate, 0.002), steady("canary-1", 0, rate, 0.002))}
		passed := firstWith(t, f, pass, func(*metrics.Request) {}, errorRate(""))
		got, err := f.evaluator().Evaluate(t.Context(), f.request(passed*0.6, template(errorRate(""))))
		if err != nil {
			t.Fatal(err)
		}
		if at := got.PassAt.Sub(begin).Seconds(); at < passed*0.6 || at > passed*1.8 {
			t.Errorf("%v requests a second: at %v s a pass was expected at %v s, it came at %v s", rate, passed*0.6, at, passed)
		}
	}
}

// TestScrapeIntervals checks that, at any scrape interval, a fault is detected within a few scrapes and
// a good version passes.
func TestScrapeIntervals(t *testing.T) {
	nothing := func(*metrics.Request) {}
	for _, scrape := range []float64{1, 5, 7, 10, 15, 22, 30, 45, 60, 90} {
		for _, stable := range []int{1, 9} {
			pods := fleet(stable, -8000, 20, 0.001)
			bad := fixture{scrape: scrape, pods: withPods(pods, steady("canary-1", 0, 20, 0.1))}
			if at := firstWith(t, bad, fail, nothing, errorRate("")); at > 30+6*scrape {
				t.Errorf("scrapes each %v s, %d stable pods: a fault is found after %v s", scrape, stable, at)
			}
			good := fixture{scrape: scrape, pods: withPods(pods, steady("canary-1", 0, 20, 0.001))}
			if at := firstWith(t, good, pass, nothing, errorRate("")); at > 600+6*scrape {
				t.Errorf("scrapes each %v s, %d stable pods: a good version passes after %v s", scrape, stable, at)
			}
		}
	}
}

// TestNothingIsLost checks that the counts of a long release equal the served requests, even with
// irregular evaluations.
func TestNothingIsLost(t *testing.T) {
	f := fixture{scrape: 15, pods: withPods(timed(fast, steady("stable-1", -4000, 3, 0.001)), timed(fast, steady("canary-1", 0, 3, 0.001))...)}
	for _, metric := range []v1alpha1.Metric{errorRate(""), slowness()} {
		e := f.evaluator()
		for _, at := range []float64{7, 100, 7100, 7206, 7230, 20000, 20003} {
			got, err := e.Evaluate(t.Context(), f.request(at, template(metric)))
			if err != nil {
				t.Fatal(err)
			}
			// The canary is counted from zero, and the stable version from its first scrape.
			last := func(offset float64) float64 { return math.Floor((at-offset)/15)*15 + offset }
			canary, stable := f.pods[1].served(last(0.7)), max(0, f.pods[0].served(last(0))-f.pods[0].served(0))
			if m := got.Metrics[0]; !strings.HasSuffix(m.Canary, "/"+count(canary)) || !strings.HasSuffix(m.Stable, "/"+count(stable)) {
				t.Errorf("%s at %v s: %s and %s were counted, %v and %v served", metric.Name, at, m.Canary, m.Stable, canary, stable)
			}
		}
	}
}
