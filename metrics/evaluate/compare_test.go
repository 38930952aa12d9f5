package evaluate

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// fleet are pods of the stable version that serve alike.
func fleet(number int, from, rate, share float64) []pod {
	var pods []pod
	for i := range number {
		pods = append(pods, steady(fmt.Sprintf("stable-%02d", i), from, rate, share))
	}
	return pods
}

// replaced is a pod that was there until an hour before the release, and served at a rate up to a
// time. Nobody names it any more.
func replaced(rate, until float64) pod {
	p := steady("old-1", -20000, rate, 0)
	served := p.served
	p.served = func(t float64) float64 { return served(min(t, until)) }
	p.gone, p.listed = -3600, math.Inf(1)
	return p
}

// beside adds pods to a fleet.
func beside(fleet []pod, more ...pod) []pod { return append(fleet[:len(fleet):len(fleet)], more...) }

// restarting pods count anew after so many seconds of life.
func restarting(p pod, life float64) pod {
	served, failed := p.served, p.failed
	since := func(t float64) float64 { return t - life*math.Floor(max(0, t)/life) }
	p.served = func(t float64) float64 { return served(since(t)) }
	p.failed = func(t float64) float64 { return failed(since(t)) }
	return p
}

// failingOnly between two times.
func failingOnly(p pod, from, to float64) pod {
	failed := p.failed
	p.failed = func(t float64) float64 { return failed(min(max(t, from), to)) - failed(from) }
	return p
}

// TestCompare: a Ratio without a limit compares the canary with the stable version.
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
		reason  string
		world   world
		at      float64
		warmUp  time.Duration
		value   v1alpha1.VerdictValue
		word    string
		message string
		canary  string
		stable  string
	}{
		"Good":         {reason: "as good as the stable version", world: world{pods: beside(stable, good)}, at: 600, value: pass, word: ReasonMetricsPassed, message: "error-rate: 0.085% bad (5 of 5913), stable 0.087% (46 of 52800)", canary: "5/5913", stable: "46/52800"},
		"Bad":          {reason: "fifty times as bad", world: world{pods: beside(stable, bad)}, at: 60, value: fail, word: ReasonWorseThanStable, message: "error-rate: 4.9% bad (25 of 512), stable 0% (0 of 4200). That is at least ", canary: "25/512", stable: "0/4200"},
		"AllBad":       {reason: "every request fails", world: world{pods: beside(stable, steady("canary-1", 0, 10, 1))}, at: 40, value: fail, word: ReasonWorseThanStable, message: "100% bad (362 of 362), stable 0% (0 of 2700). That is at least 100 times as many"},
		"StableBadToo": {reason: "something else is wrong, with both", world: world{pods: beside(fleet(9, -4000, 10, 0.05), bad)}, at: 600, value: pass, word: ReasonMetricsPassed, message: "5.0% bad"},
		"OutageOfBoth": {reason: "a database that both need is away for a minute", world: world{pods: func() []pod {
			pods := beside(fleet(9, -4000, 10, 0.5), steady("canary-1", 0, 10, 0.5))
			for i := range pods {
				pods[i] = failingOnly(pods[i], 300, 360)
			}
			return pods
		}()}, at: 900, value: pass, word: ReasonMetricsPassed},
		"Better":        {reason: "a version that mends what was broken", world: world{pods: beside(fleet(9, -4000, 10, 0.05), good)}, at: 300, value: pass, word: ReasonMetricsPassed},
		"NotYet":        {reason: "good, but few", world: world{pods: beside(stable, good)}, at: 60, value: noFailure, word: ReasonNotProven, message: "error-rate: 0% bad (0 of 512), stable 0% (0 of 4200): no sign of a fault, but a pass needs more data"},
		"PerhapsWorse":  {reason: "worse, but so few that it may be chance", world: world{pods: beside(stable, steady("canary-1", 0, 1, 0.04))}, at: 60, value: noFailure, word: ReasonNotProven, message: "error-rate: 3.9% bad (2 of 51), stable 0% (0 of 4200): worse, which may be chance"},
		"TooFew":        {reason: "a handful of requests", world: world{pods: beside(stable, steady("canary-1", 0, 0.1, 0))}, at: 60, value: inconclusive, word: ReasonFewRequests, message: "0 bad of 5, too few for a verdict: 20 or more are needed"},
		"NoRequest":     {reason: "a canary without requests", world: world{pods: beside(stable, idle("canary-1"))}, at: 59, value: inconclusive, word: ReasonNoRequests, message: "no request yet", canary: "0/0"},
		"NoWork":        {reason: "which ought to have some by now", world: world{pods: beside(stable, idle("canary-1"))}, at: 60, value: inconclusive, word: ReasonNoWork, message: "the canary has counted nothing in this step, while most stable pods have", canary: "0/0"},
		"NoStable":      {reason: "nothing to compare with", world: world{pods: []pod{bad}}, at: 600, value: inconclusive, word: ReasonNoControl, message: "error-rate: there is no stable version to compare with"},
		"StableBlind":   {reason: "a stable version that is scraped and has no such counter says nothing", world: world{pods: beside(fleet(9, -4000, 0, 0), bad)}, at: 600, value: noData, word: string(metrics.NoSeries), message: "error-rate: only the new version has requests_total"},
		"Blind":         {reason: "what neither version counts is no little traffic", world: world{pods: beside(fleet(9, -4000, 0, 0), idle("canary-1"))}, at: 600, value: noData, word: string(metrics.NoSeries), message: "error-rate: the pods are scraped, but have no series requests_total: is the name right?"},
		"Renamed":       {reason: "nor is what was counted until the pods were replaced", world: world{pods: beside(fleet(9, -4000, 0, 0), idle("canary-1"), replaced(10, 0))}, at: 600, value: noData, word: string(metrics.NoSeries), message: "is the name right?"},
		"Night":         {reason: "a service that had nothing to count before has little traffic", world: world{pods: beside(fleet(9, -4000, 0, 0), idle("canary-1"), replaced(10, -14400))}, at: 600, value: inconclusive, word: ReasonNoControl, message: "the stable version has had nothing to count yet"},
		"StableUnseen":  {reason: "one that is not scraped is missing", world: world{pods: beside(unscraped, good)}, at: 600, value: noData, word: string(metrics.NoSeries), message: "are they scraped?"},
		"StableStopped": {reason: "one that no longer gets requests has its past", world: world{pods: beside(resting, bad)}, at: 600, value: fail, word: ReasonWorseThanBefore, stable: "306/313354 before"},
		"OneStable":     {reason: "a single stable pod is a control", world: world{pods: beside(fleet(1, -4000, 10, 0.001), good)}, at: 900, value: pass, word: ReasonMetricsPassed},
		"OneStableBad":  {reason: "by which a fault is found, with twice the evidence", world: world{pods: beside(fleet(1, -4000, 10, 0.001), bad)}, at: 180, value: fail, word: ReasonWorseThanStable},
		"YoungStable":   {reason: "stable pods that are as young as the canary are one", world: world{pods: beside(fleet(1, -2, 10, 0.001), idle("a"), idle("b"), idle("c"), idle("d"), idle("e"), idle("f"), idle("g"), idle("h"), idle("i"), idle("j"), bad)}, at: 180, value: fail, word: ReasonWorseThanStable},
		"FirstErrors":   {reason: "a counter that appears with its first error has counted from zero, in either version", world: world{pods: beside(fleet(9, -4000, 10, 0.05), failingOnly(bad, 100, 1e9))}, at: 600, value: pass, word: ReasonMetricsPassed, canary: "245/5913"},
		"FirstOfStable": {reason: "so has that of the stable version", world: world{pods: beside([]pod{failingOnly(steady("stable-1", -4000, 10, 0.01), 100, 1e9)}, good)}, at: 600, value: pass, word: ReasonMetricsPassed, stable: "50/6000"},
		"Restarts":      {reason: "counters that begin anew lose nothing that was scraped", world: world{pods: beside(stable, restarting(good, 100))}, at: 900, value: pass, word: ReasonMetricsPassed},
		"RestartsBad":   {reason: "nor do errors get lost", world: world{pods: beside(stable, restarting(bad, 40))}, at: 300, value: fail, word: ReasonWorseThanStable},
		"StableChurns":  {reason: "stable pods come and go all the time", world: world{pods: beside(churn, good)}, at: 600, value: pass, word: ReasonMetricsPassed},
		"ChurnBad":      {reason: "and are a control all the same", world: world{pods: beside(churn, bad)}, at: 200, value: fail, word: ReasonWorseThanStable},
		"CanaryChurns":  {reason: "so do pods of the canary", world: world{pods: beside(stable, good, late, short)}, at: 600, value: pass, word: ReasonMetricsPassed},
		"ColdErrors":    {reason: "a few errors of a cold pod are none", world: world{pods: beside(stable, failingOnly(bad, 0, 60))}, warmUp: time.Minute, at: 600, value: pass, word: ReasonMetricsPassed},
		"ColdAndBroken": {reason: "a pod that fails at everything is not cold", world: world{pods: beside(stable, steady("canary-1", 0, 10, 0.9))}, warmUp: 4 * time.Minute, at: 60, value: fail, word: ReasonWorseThanStable},
		"Cold":          {reason: "what a cold pod does is no evidence for it", world: world{pods: beside(stable, good)}, warmUp: 2 * time.Minute, at: 100, value: inconclusive, word: ReasonFewRequests, message: "error-rate: 962 so far, but a pod's first 2m does not count"},
		"Warm":          {reason: "afterwards it is", world: world{pods: beside(stable, good)}, warmUp: 2 * time.Minute, at: 900, value: pass, word: ReasonMetricsPassed},
		"Guilty":        {reason: "one broken pod of three is named", world: world{pods: beside(stable, good, steady("canary-2", 0, 10, 0.001), steady("canary-3", 0, 10, 0.3))}, at: 120, value: fail, word: ReasonWorseThanStable, message: ". Nearly all are from canary-3"},
		"SlowScrapes":   {reason: "scrapes a minute apart", world: world{scrape: 60, pods: beside(stable, good)}, at: 900, value: pass, word: ReasonMetricsPassed},
		"SlowAndBad":    {reason: "by which a fault is found, too", world: world{scrape: 60, pods: beside(stable, bad)}, at: 250, value: fail, word: ReasonWorseThanStable},
		"Stale":         {reason: "the source has stopped scraping", world: world{pods: beside(stable, good), outages: [][2]float64{{300, 1e9}}}, at: 600, value: noData, word: string(metrics.StaleData)},
		"StaleFail":     {reason: "evidence that was there stands", world: world{pods: beside(stable, bad), outages: [][2]float64{{300, 1e9}}}, at: 600, value: fail, word: ReasonWorseThanStable},
		"NeverScraped":  {reason: "nobody scrapes the canary", world: world{pods: beside(stable, pod{name: "canary-1", unscraped: true})}, at: 600, value: noData, word: string(metrics.NoSeries), message: "are they scraped?"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if tc.world.scrape == 0 {
				tc.world.scrape = 15
			}
			r := tc.world.request(tc.at, template(errorRate("")))
			r.WarmUp = tc.warmUp
			got, err := tc.world.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.word, tc.message)
			checkSeen(t, tc.reason, got, tc.canary, tc.stable)
			if !got.NextLook.After(r.Now) || got.NextLook.After(r.Now.Add(maxPace)) {
				t.Errorf("%s: next look at %s", tc.reason, got.NextLook)
			}
		})
	}
}

// TestLimitOfBoth: a canary that breaks its limit as the stable version does is not known
// to be at fault.
func TestLimitOfBoth(t *testing.T) {
	shared := beside(fleet(9, -4000, 10, 1), steady("canary-1", 0, 10, 1))
	for i := range shared {
		shared[i] = failingOnly(shared[i], 100, 160)
	}
	slight := beside(fleet(9, -4000, 10, 0.025), steady("canary-1", 0, 10, 0.025))
	for i := range slight {
		slight[i] = failingOnly(slight[i], 100, 220)
	}
	again := failingOnly(steady("canary-1", 0, 10, 1), 100, 160)
	first := again.failed
	again.failed = func(t float64) float64 { return first(t) + 10*max(0, t-400) }
	cases := map[string]struct {
		reason  string
		stable  []pod
		canary  pod
		value   v1alpha1.VerdictValue
		word    string
		message string
	}{
		"Over":   {reason: "an outage of both that is over says nothing about the canary", stable: shared[:9], canary: shared[9], value: pass, word: ReasonMetricsPassed, message: ", not counting the time when the stable version also broke it"},
		"Slight": {reason: "nor does one in which few requests failed", stable: slight[:9], canary: slight[9], value: pass, word: ReasonMetricsPassed},
		"Again":  {reason: "nor does it excuse what the canary fails alone later", stable: shared[:9], canary: again, value: fail, word: ReasonLimitExceeded},
		"Canary": {reason: "the canary alone breaks it", stable: fleet(9, -4000, 10, 0.001), canary: steady("canary-1", 0, 10, 0.05), value: fail, word: ReasonLimitExceeded, message: "error-rate: 295 bad of 5913 (5.0%), limit 1%, at least "},
		"Both":   {reason: "both break it alike", stable: fleet(9, -4000, 10, 0.05), canary: steady("canary-1", 0, 10, 0.05), value: inconclusive, word: ReasonStableFailsToo, message: "error-rate: 295 bad of 5913 (5.0%), limit 1%, and the stable version breaks the limit, too (2639/52800): the canary is not known to be worse"},
		"Worse":  {reason: "both break it, and the canary by far", stable: fleet(9, -4000, 10, 0.05), canary: steady("canary-1", 0, 10, 0.5), value: fail, word: ReasonLimitExceeded, message: "50%"},
		"Within": {reason: "the stable version alone breaks it", stable: fleet(9, -4000, 10, 0.05), canary: steady("canary-1", 0, 10, 0.001), value: pass, word: ReasonMetricsPassed},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			w := world{scrape: 15, pods: beside(tc.stable, tc.canary)}
			got, err := w.evaluator().Evaluate(t.Context(), w.request(600, template(errorRate("1%"))))
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.word, tc.message)
		})
	}
	// A database that both need is away, and the canary is scraped first: nothing tells yet
	// that it is not alone.
	outage := world{scrape: 60, pods: beside(fleet(3, -4000, 10, 1), steady("canary-1", 0, 10, 1))}
	for i := range outage.pods {
		outage.pods[i] = failingOnly(outage.pods[i], 350, 1e9)
	}
	for at := 300.0; at < 900; at += 7 {
		got, err := outage.evaluator().Evaluate(t.Context(), outage.request(at, template(errorRate("1%"))))
		if err != nil || got.Value == fail {
			t.Fatalf("an outage of both versions from 350 s on: got %s %q at %v s, %v", got.Value, got.Message, at, err)
		}
	}
	// What is not known of the stable version does not save the canary.
	w := world{scrape: 15, pods: beside(fleet(9, -4000, 10, 0.05), steady("canary-1", 0, 10, 0.05)), after: 1,
		err: &metrics.Error{Failure: metrics.SourceUnavailable, Message: "down"}}
	got, err := w.evaluator().Evaluate(t.Context(), w.request(600, template(errorRate("1%"))))
	if err != nil || got.Value != fail {
		t.Errorf("the source is down after the canary was read: got %s %q, %v, want Fail", got.Value, got.Message, err)
	}
}

// firstWith is the first time, in steps of 15 seconds, at which a look has a verdict.
func firstWith(t *testing.T, w world, want v1alpha1.VerdictValue, change func(*metrics.Request), list ...v1alpha1.Metric) float64 {
	t.Helper()
	e := w.evaluator()
	for at := 15.0; at <= 7200; at += 15 {
		r := w.request(at, template(list...))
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

// TestStrictness: what a Rollout asks for moves the verdicts the right way.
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
		"Sensitivity": {reason: "a sensitive analysis fails sooner than one that is not", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{sensitivity(v1alpha1.SensitivityHigh), errorRate("")}, later: ask{sensitivity(v1alpha1.SensitivityLow), errorRate("")}},
		"Normal":      {reason: "absent means normal, which is between them", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{nothing, errorRate("")}, later: ask{sensitivity(v1alpha1.SensitivityLow), errorRate("")}},
		"Relative":    {reason: "what a metric tolerates comes before the sensitivity", canary: steady("canary-1", 0, 10, 0.05), want: fail, sooner: ask{sensitivity(v1alpha1.SensitivityLow), tolerance("10%", "")}, later: ask{sensitivity(v1alpha1.SensitivityHigh), tolerance("300%", "")}},
		"Absolute":    {reason: "a share of all events may be tolerated", canary: steady("canary-1", 0, 10, 0.05), want: fail, sooner: ask{nothing, tolerance("", "0%")}, later: ask{nothing, tolerance("", "3%")}},
		"Rate":        {reason: "fewer false rollbacks take more evidence", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{rate(0.2), errorRate("")}, later: ask{rate(0.0001), errorRate("")}},
		"DefaultRate": {reason: "one percent where nothing is said", canary: steady("canary-1", 0, 10, 0.024), want: fail, sooner: ask{nothing, errorRate("")}, later: ask{rate(0.0001), errorRate("")}},
		"NextWeight":  {reason: "a step that leads to less asks less", canary: steady("canary-1", 0, 10, 0.01), want: pass, sooner: ask{next(100), errorRate("")}, later: ask{next(10000), errorRate("")}},
		"LastWeight":  {reason: "no next weight means all of the traffic", canary: steady("canary-1", 0, 10, 0.01), want: pass, sooner: ask{next(100), errorRate("")}, later: ask{nothing, errorRate("")}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			w := world{scrape: 15, pods: beside(fleet(9, -4000, 10, 0.01), tc.canary)}
			sooner, later := firstWith(t, w, tc.want, tc.sooner.change, tc.sooner.metric), firstWith(t, w, tc.want, tc.later.change, tc.later.metric)
			if sooner >= later || math.IsInf(sooner, 1) {
				t.Errorf("%s: %s after %v s and %v s", tc.reason, tc.want, sooner, later)
			}
		})
	}
	for name, m := range map[string]v1alpha1.Metric{"tolerance.relative": tolerance("a lot", ""), "tolerance.absolute": tolerance("", "200%")} {
		w := world{scrape: 15, pods: beside(fleet(9, -4000, 10, 0.01), steady("canary-1", 0, 10, 0))}
		got, err := w.evaluator().Evaluate(t.Context(), w.request(600, template(m)))
		if err != nil || got.Value != noData || !strings.Contains(got.Message, name) {
			t.Errorf("%s that is none: got %s %q, %v", name, got.Value, got.Message, err)
		}
	}
}

// TestToleranceOfTwoMetrics: metrics that count the same may tolerate more or less. What
// is remembered for one of them is not taken for the other.
func TestToleranceOfTwoMetrics(t *testing.T) {
	uneven := fleet(9, -4000, 10, 0.01)
	uneven[3] = steady("stable-03", -4000, 10, 0.03) // By habit three times as bad.
	w := world{scrape: 15, pods: beside(uneven, steady("canary-1", 0, 10, 0.04))}
	tolerating := func(relative string) v1alpha1.Metric {
		m := named(errorRate(""), "at-"+strings.TrimSuffix(relative, "%"), "")
		m.Ratio.Tolerance = &v1alpha1.Tolerance{Relative: relative}
		return m
	}
	strict, lax := tolerating("0%"), tolerating("500%")
	e := w.evaluator()
	if _, err := e.Evaluate(t.Context(), w.request(300, template(lax, strict))); err != nil {
		t.Fatal(err)
	}
	got, err := e.Evaluate(t.Context(), w.request(300, template(strict, lax)))
	if err != nil {
		t.Fatal(err)
	}
	want, err := w.evaluator().Evaluate(t.Context(), w.request(300, template(strict, lax)))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" || got.Value == fail {
		t.Errorf("a canary that is hardly worse than a stable pod: -want, +got by who looked in another order:\n%s", diff)
	}
}

// TestPassAt: when a step can expect its pass.
func TestPassAt(t *testing.T) {
	never, unknown := [2]float64{1e8, 1e9}, [2]float64{-1e12, -1e9}
	cases := map[string]struct {
		reason string
		canary pod
		limit  string
		at     float64
		// between are the seconds from the beginning.
		between [2]float64
	}{
		"Early":      {reason: "too early to say", canary: steady("canary-1", 0, 10, 0.001), at: 45, between: unknown},
		"OnItsWay":   {reason: "at the traffic that it has", canary: steady("canary-1", 0, 10, 0.001), at: 120, between: [2]float64{150, 600}},
		"Passed":     {reason: "it has passed", canary: steady("canary-1", 0, 10, 0.001), at: 900, between: unknown},
		"Trickle":    {reason: "a request a minute takes days", canary: steady("canary-1", 0, 1.0/60, 0), at: 400, between: [2]float64{20000, 1e7}},
		"BadLuck":    {reason: "two of six requests failed, which says nothing", canary: steady("canary-1", 0, 1.0/60, 0.34), at: 400, between: [2]float64{1000, 1e7}},
		"LimitLuck":  {reason: "nor does it with a limit", canary: steady("canary-1", 0, 1.0/60, 0.34), limit: "1%", at: 400, between: [2]float64{1000, 1e7}},
		"NoRequests": {reason: "nobody uses it", canary: idle("canary-1"), at: 120, between: never},
		"NoneYet":    {reason: "nobody has used it yet", canary: idle("canary-1"), at: 45, between: unknown},
		"TooBad":     {reason: "not at this rate of errors", canary: steady("canary-1", 0, 1, 0.03), at: 200, between: unknown},
		"Limit":      {reason: "113 requests that are good, of which there were 52 in the first 120 seconds", canary: steady("canary-1", 0, 0.5, 0), limit: "1%", at: 120, between: [2]float64{225, 280}},
		"LimitIdle":  {reason: "no request, no pass", canary: idle("canary-1"), limit: "1%", at: 120, between: never},
		"LimitAbove": {reason: "nor above the limit", canary: steady("canary-1", 0, 1, 0.03), limit: "1%", at: 120, between: unknown},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			w := world{scrape: 15, pods: beside(fleet(9, -4000, 10, 0.001), tc.canary)}
			r := w.request(tc.at, template(errorRate(tc.limit)))
			r.CanaryServices = []string{"web-canary"}
			got, err := w.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			// Times far away are beyond what a Duration holds.
			if at := float64(got.PassAt.Unix() - begin.Unix()); at < tc.between[0] || at > tc.between[1] {
				t.Errorf("%s: %s at %v s, a pass at %v s, want between %v", tc.reason, got.Value, tc.at, at, tc.between)
			}
		})
	}
}

// TestSoonestPass: whether the traffic suffices does not depend on the canary's errors, nor
// on metrics that can say nothing.
func TestSoonestPass(t *testing.T) {
	stable := fleet(9, -4000, 10, 0.005)
	soonest := func(at float64, canary pod, metrics ...v1alpha1.Metric) float64 {
		w := world{scrape: 15, pods: beside(stable, canary)}
		got, err := w.evaluator().Evaluate(t.Context(), w.request(at, template(metrics...)))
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
			t.Errorf("limit %q: beside a metric that cannot be compared a pass could come after %v s, want %v", limit, got, want)
		}
		if got := soonest(600, steady("canary-1", 0, 0.01, 0), errors); got < 3600 {
			t.Errorf("limit %q: with a request in 100 s a pass could come after %v s", limit, got)
		}
	}
}

// TestColdStablePods: stable pods that were slow or failed while they were cold, before the
// release, excuse no canary that does so for good.
func TestColdStablePods(t *testing.T) {
	stable := fleet(8, -8000, 10, 0.001)
	for i := range 2 {
		stable = append(stable, failingOnly(steady(fmt.Sprintf("stable-new-%d", i), -400, 10, 0.5), -400, -350))
	}
	w := world{scrape: 15, pods: beside(stable, steady("canary-1", 0, 10, 0.1))}
	if at := firstWith(t, w, fail, func(r *metrics.Request) { r.WarmUp = time.Minute }, errorRate("")); at > 200 {
		t.Errorf("a canary that fails a tenth of its requests is found after %v s", at)
	}
}

// TestLargeAnswers: where an answer is too large, less is asked for at once.
func TestLargeAnswers(t *testing.T) {
	w := world{scrape: 15, pods: beside(fleet(9, -4000, 10, 0.001), steady("canary-1", 0, 10, 0.001)), longest: 20 * time.Minute}
	got, err := w.evaluator().Evaluate(t.Context(), w.request(9000, template(errorRate(""))))
	if err != nil || got.Value != pass {
		t.Errorf("got %s %q, %v, want Pass", got.Value, got.Message, err)
	}
}

// TestPassOfYoungService: what a pass has to prove rests on how many requests a service gets,
// and not on for how long it has had them.
func TestPassOfYoungService(t *testing.T) {
	passed := func(age float64) float64 {
		w := world{scrape: 15, pods: beside(fleet(9, -age, 10, 0.001), steady("canary-1", 0, 10, 0.001))}
		return firstWith(t, w, pass, func(*metrics.Request) {}, errorRate(""))
	}
	if young, old := passed(400), passed(4000); math.Abs(young-old) > 0.2*old {
		t.Errorf("beside stable pods that are some minutes old a good version passes after %v s, else after %v s", young, old)
	}
}

// TestPassAtIsRight: the estimate is about when the pass comes.
func TestPassAtIsRight(t *testing.T) {
	for _, rate := range []float64{0.3, 1, 3, 10} {
		w := world{scrape: 15, pods: beside(fleet(9, -4000, rate, 0.002), steady("canary-1", 0, rate, 0.002))}
		passed := firstWith(t, w, pass, func(*metrics.Request) {}, errorRate(""))
		got, err := w.evaluator().Evaluate(t.Context(), w.request(passed*0.6, template(errorRate(""))))
		if err != nil {
			t.Fatal(err)
		}
		if at := got.PassAt.Sub(begin).Seconds(); at < passed*0.6 || at > passed*1.8 {
			t.Errorf("%v requests a second: at %v s a pass was expected at %v s, it came at %v s", rate, passed*0.6, at, passed)
		}
	}
}

// TestScrapeIntervals: whatever the time between two scrapes, a fault is found after a few
// of them, and a good version passes. The windows are longer than that time, or shorter.
func TestScrapeIntervals(t *testing.T) {
	nothing := func(*metrics.Request) {}
	for _, scrape := range []float64{1, 5, 7, 10, 15, 22, 30, 45, 60, 90} {
		for _, stable := range []int{1, 9} {
			pods := fleet(stable, -8000, 20, 0.001)
			bad := world{scrape: scrape, pods: beside(pods, steady("canary-1", 0, 20, 0.1))}
			if at := firstWith(t, bad, fail, nothing, errorRate("")); at > 30+6*scrape {
				t.Errorf("scrapes each %v s, %d stable pods: a fault is found after %v s", scrape, stable, at)
			}
			good := world{scrape: scrape, pods: beside(pods, steady("canary-1", 0, 20, 0.001))}
			if at := firstWith(t, good, pass, nothing, errorRate("")); at > 600+6*scrape {
				t.Errorf("scrapes each %v s, %d stable pods: a good version passes after %v s", scrape, stable, at)
			}
		}
	}
}

// TestNothingIsLost: what is counted of a release of hours is what its pods have served,
// whenever it was looked at, and however it was read.
func TestNothingIsLost(t *testing.T) {
	w := world{scrape: 15, pods: beside(timed(fast, steady("stable-1", -4000, 3, 0.001)), timed(fast, steady("canary-1", 0, 3, 0.001))...)}
	for _, metric := range []v1alpha1.Metric{errorRate(""), slowness()} {
		e := w.evaluator()
		for _, at := range []float64{7, 100, 7100, 7206, 7230, 20000, 20003} {
			got, err := e.Evaluate(t.Context(), w.request(at, template(metric)))
			if err != nil {
				t.Fatal(err)
			}
			// The canary has counted from zero, the stable version since its first scrape.
			last := func(offset float64) float64 { return math.Floor((at-offset)/15)*15 + offset }
			canary, stable := w.pods[1].served(last(0.7)), max(0, w.pods[0].served(last(0))-w.pods[0].served(0))
			if m := got.Metrics[0]; !strings.HasSuffix(m.Canary, "/"+count(canary)) || !strings.HasSuffix(m.Stable, "/"+count(stable)) {
				t.Errorf("%s at %v s: %s and %s were counted, %v and %v served", metric.Name, at, m.Canary, m.Stable, canary, stable)
			}
		}
	}
}
