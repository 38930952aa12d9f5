package evaluate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

const (
	fail         = v1alpha1.VerdictFail
	pass         = v1alpha1.VerdictPass
	noFailure    = v1alpha1.VerdictNoFailure
	inconclusive = v1alpha1.VerdictInconclusive
	noData       = v1alpha1.VerdictNoData
)

// idle returns a pod without requests.
func idle(name string) pod { return steady(name, 0, 0, 0) }

func TestRatio(t *testing.T) {
	old := func(name string, before float64) pod { // A pod that served before the release.
		p := steady(name, -before, 10, 0)
		p.failed = func(t float64) float64 { return min(p.served(t), 2500) }
		return p
	}
	restarting := steady("canary-1", 0, 10, 0)
	restarting.served = func(t float64) float64 { return float64(int(max(0, t)*10) % 250) }
	restarting.failed = func(float64) float64 { return 0 }
	unscraped, down, gone := steady("canary-2", 0, 5, 0), steady("canary-1", 0, 5, 0), steady("canary-2", 0, 5, 0.5)
	unscraped.unscraped, down.down, gone.gone = true, true, 50

	cases := map[string]struct {
		reason      string
		fixture     fixture
		limit       string
		at          float64
		value, step v1alpha1.VerdictValue
		wantReason  string
		message     string
		canary      string
	}{
		"Good":         {reason: "enough requests, none bad", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0)}}, limit: "1%", at: 60, value: pass, step: pass, wantReason: ReasonMetricsPassed, message: "error-rate: 0 bad of 600 (0%), limit 1%", canary: "0/600"},
		"SomeBad":      {reason: "within the limit", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0.004)}}, limit: "1%", at: 90, value: pass, step: pass, wantReason: ReasonMetricsPassed, message: "(0.33%), limit 1%", canary: "3/900"},
		"Bad":          {reason: "proof", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0.05)}}, limit: "1%", at: 60, value: fail, step: fail, wantReason: ReasonLimitExceeded, message: "30 bad of 600 (5.0%), limit 1%, at least 2.1% after allowing for chance", canary: "30/600"},
		"TwoPods":      {reason: "the counts of the canary's pods are added up", fixture: fixture{pods: []pod{steady("canary-1", 0, 5, 0.05), steady("canary-2", 0, 5, 0.05)}}, limit: "1%", at: 61, value: fail, step: fail, wantReason: ReasonLimitExceeded, message: "limit 1%", canary: "30/600"},
		"StableBad":    {reason: "errors of the stable version are not the canary's", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0), old("stable-1", 300)}}, limit: "1%", at: 60, value: pass, step: pass, wantReason: ReasonMetricsPassed, message: "0 bad of 600", canary: "0/600"},
		"NotYetEnough": {reason: "the canary is good, but has too few requests", fixture: fixture{pods: []pod{steady("canary-1", 0, 2, 0)}}, limit: "1%", at: 40, value: noFailure, step: noFailure, wantReason: ReasonNotProven, message: "0 bad of 60 (0%), limit 1%: a pass needs about 113 in all", canary: "0/60"},
		"AboveLimit":   {reason: "above the limit without proof", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0.012)}}, limit: "1%", at: 100, value: noFailure, step: noFailure, wantReason: ReasonNotProven, message: "10 bad of 900 (1.1%), limit 1%: above the limit, which may be chance", canary: "10/900"},
		"TooFew":       {reason: "a handful of requests", fixture: fixture{pods: []pod{steady("canary-1", 0, 0.2, 0)}}, limit: "1%", at: 60, value: inconclusive, step: inconclusive, wantReason: ReasonFewRequests, message: "0 bad of 12, too few for a verdict: 20 or more are needed", canary: "0/12"},
		"OneError":     {reason: "one error of one request", fixture: fixture{pods: []pod{steady("canary-1", 0, 0.03, 1)}}, limit: "1%", at: 60, value: inconclusive, step: inconclusive, wantReason: evidence.ReasonLooksWorse, message: "1 bad of 1, too few", canary: "1/1"},
		"NoRequest":    {reason: "a canary without any request neither passes nor fails", fixture: fixture{pods: []pod{idle("canary-1")}}, limit: "1%", at: 600, value: inconclusive, step: inconclusive, wantReason: ReasonNoRequests, message: "no request yet", canary: "0/0"},
		"OneIdle":      {reason: "an idle pod that is scraped is not missing data", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0), idle("canary-2")}}, limit: "1%", at: 600, value: pass, step: pass, wantReason: ReasonMetricsPassed, canary: "0/6000"},
		"NoPod":        {reason: "no pod, no data to miss", limit: "1%", at: 600, value: inconclusive, step: inconclusive, wantReason: ReasonNotSeenYet, message: "no pod yet"},
		"BeforeScrape": {reason: "the first scrape is still to come", fixture: fixture{pods: []pod{unscraped}}, limit: "1%", at: 60, value: inconclusive, step: inconclusive, wantReason: ReasonNotSeenYet, message: "seen 0 of 1 pods"},
		"NeverScraped": {reason: "the canary is not scraped", fixture: fixture{pods: []pod{unscraped}}, limit: "1%", at: 121, value: noData, step: noData, wantReason: string(metrics.NoSeries), message: "no target for 1 of 1 pods of the canary"},
		"ScrapeFails":  {reason: "the canary's scrapes fail", fixture: fixture{pods: []pod{down}}, limit: "1%", at: 300, value: noData, step: noData, wantReason: string(metrics.NoSeries), message: "cannot scrape 1 of 1 (up is 0 for canary-1)"},
		"HalfScraped":  {reason: "half of the canary is not scraped, so a pass would cover only the other half", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0), unscraped}}, limit: "1%", at: 300, value: noData, step: noData, wantReason: string(metrics.NoSeries), message: "1 of 2 pods"},
		"HalfYet":      {reason: "a pod whose first scrape may still come is not missing data", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0), unscraped}}, limit: "1%", at: 100, value: inconclusive, step: inconclusive, wantReason: ReasonNotSeenYet, message: "seen 1 of 2 pods"},
		"HalfFails":    {reason: "the scraped half of the canary can still fail", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0.05), unscraped}}, limit: "1%", at: 300, value: fail, step: fail, wantReason: ReasonLimitExceeded},
		"Mesh":         {reason: "a source that does not scrape pods cannot see idle ones", fixture: fixture{noUp: true, pods: []pod{steady("canary-1", 0, 10, 0), idle("canary-2")}}, limit: "1%", at: 300, value: pass, step: pass, wantReason: ReasonMetricsPassed},
		"MeshIdle":     {reason: "a source that does not scrape pods cannot tell an idle canary from an unmonitored canary", fixture: fixture{noUp: true, pods: []pod{idle("canary-1")}}, limit: "1%", at: 300, value: noData, step: noData, wantReason: string(metrics.NoSeries)},
		"GonePod":      {reason: "the samples of a deleted pod still count", fixture: fixture{pods: []pod{steady("canary-1", 0, 5, 0), gone}}, limit: "1%", at: 120, value: fail, step: fail, wantReason: ReasonLimitExceeded},
		"OldErrors":    {reason: "errors from before the exposure do not count", fixture: fixture{pods: []pod{old("canary-1", 280)}}, limit: "1%", at: 60, value: pass, step: pass, wantReason: ReasonMetricsPassed, message: "0 bad of", canary: "0/600"},
		"Restarts":     {reason: "a counter reset loses no scraped requests", fixture: fixture{pods: []pod{restarting}}, limit: "1%", at: 100, value: pass, step: pass, wantReason: ReasonMetricsPassed},
		"Stale":        {reason: "the source has stopped scraping", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0)}, outages: [][2]float64{{100, 1e9}}}, limit: "1%", at: 200, value: noData, step: noData, wantReason: string(metrics.StaleData), message: "the newest sample is 1m50s old"},
		"StaleFail":    {reason: "a proven failure stands after scraping stops", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0.05)}, outages: [][2]float64{{100, 1e9}}}, limit: "1%", at: 400, value: fail, step: fail, wantReason: ReasonLimitExceeded},
		"StaleIdle":    {reason: "a canary without requests that is no longer scraped", fixture: fixture{pods: []pod{idle("canary-1")}, outages: [][2]float64{{100, 1e9}}}, limit: "1%", at: 400, value: noData, step: noData, wantReason: string(metrics.StaleData)},
		"AfterGap":     {reason: "the first scrape after an outage includes the events during the outage", fixture: fixture{pods: []pod{steady("canary-1", 0, 10, 0.05)}, outages: [][2]float64{{15, 295}}}, limit: "1%", at: 331, value: fail, step: fail, wantReason: ReasonLimitExceeded},
		"Slow":         {reason: "scrapes a minute apart are not stale", fixture: fixture{scrape: 60, pods: []pod{steady("canary-1", 0, 10, 0)}}, limit: "1%", at: 290, value: pass, step: pass, wantReason: ReasonMetricsPassed},
		"BadLimit":     {reason: "the limit is invalid", fixture: fixture{pods: []pod{idle("canary-1")}}, limit: "1", at: 60, value: noData, step: noData, wantReason: string(metrics.BadQuery), message: `maxRatio: "1" is not a percentage`},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if tc.fixture.scrape == 0 {
				tc.fixture.scrape = 15
			}
			got, err := tc.fixture.evaluator().Evaluate(t.Context(), tc.fixture.request(tc.at, template(errorRate(tc.limit))))
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.value || got.Step != tc.step || got.Reason != tc.wantReason || !strings.Contains(got.Message, tc.message) {
				t.Errorf("%s: got %s, step %s, %s %q, want %s, step %s, %s %q", tc.reason, got.Value, got.Step, got.Reason, got.Message, tc.value, tc.step, tc.wantReason, tc.message)
			}
			if tc.canary != "" && got.Metrics[0].Canary != tc.canary {
				t.Errorf("%s: canary counts: got %s, want %s", tc.reason, got.Metrics[0].Canary, tc.canary)
			}
			if got.Release != 7 || got.Revision != "w2" || !got.NextLook.After(after(tc.at)) || got.NextLook.After(after(tc.at+30)) {
				t.Errorf("%s: release %d, revision %s, next evaluation at %s", tc.reason, got.Release, got.Revision, got.NextLook)
			}
			if (got.Value == noData) == got.MissingSince.IsZero() {
				t.Errorf("%s: %s with data missing since %s", tc.reason, got.Value, got.MissingSince)
			}
		})
	}
}

// TestRatioOfTwoMetrics checks that separate metrics take two queries, bad events first, and that
// contradictory counts result in NoData.
func TestRatioOfTwoMetrics(t *testing.T) {
	metric := func(bad, total v1alpha1.Selector) v1alpha1.Metric {
		m := errorRate("1%")
		m.Ratio.Bad, m.Ratio.Total = bad, total
		return m
	}
	cases := map[string]struct {
		reason  string
		metric  v1alpha1.Metric
		queries []string
		want    v1alpha1.VerdictValue
		message string
	}{
		"OneQuery": {reason: "one query suffices if the bad selector narrows the total selector", metric: metric(`requests_total{code="500"}`, `requests_total`), queries: []string{`requests_total`}, want: fail},
		"TwoNames": {reason: "two counters", metric: metric(`failures_total`, `requests_total`), queries: []string{`failures_total`, `requests_total`}, want: fail},
		"NoBad":    {reason: "a counter of bad events that does not exist is reported", metric: metric(`misnamed_total`, `requests_total`), queries: []string{`misnamed_total`, `requests_total`}, want: pass, message: "no series matches bad"},
		"Disjoint": {reason: "a total without the bad events", metric: metric(`requests_total{code="200"}`, `requests_total{code="500"}`), queries: []string{`requests_total{code="200"}`, `requests_total{code="500"}`}, want: noData, message: "total must select the bad events too"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: []pod{steady("canary-1", 0, 10, 0.05)}}
			got, err := f.evaluator().Evaluate(t.Context(), f.request(100, template(tc.metric)))
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.want || !strings.Contains(got.Message, tc.message) {
				t.Errorf("%s: got %s %q, want %s", tc.reason, got.Value, got.Message, tc.want)
			}
			if diff := cmp.Diff(tc.queries, f.queries[:len(tc.queries)]); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// until returns a pod that stops serving at end.
func until(p pod, end float64) pod {
	served, failed := p.served, p.failed
	p.served = func(t float64) float64 { return served(min(t, end)) }
	p.failed = func(t float64) float64 { return failed(min(t, end)) }
	return p
}

// TestRatioSteps checks that a failure uses the whole release, and a pass only the current step.
func TestRatioSteps(t *testing.T) {
	cases := map[string]struct {
		reason      string
		pod         pod
		stepStart   time.Time
		at          float64
		value, step v1alpha1.VerdictValue
		wantReason  string
	}{
		"NewStep":     {reason: "an earlier pass does not count for this step", pod: steady("canary-1", 0, 5, 0), stepStart: after(300), at: 316, value: pass, step: noFailure, wantReason: ReasonNotProven},
		"NoScrape":    {reason: "nothing was scraped in this step yet", pod: steady("canary-1", 0, 10, 0), stepStart: after(301), at: 302, value: pass, step: inconclusive, wantReason: ReasonNotSeenYet},
		"NoRequests":  {reason: "a step without requests", pod: until(steady("canary-1", 0, 10, 0), 300), stepStart: after(301), at: 360, value: pass, step: inconclusive, wantReason: ReasonNoRequests},
		"Later":       {reason: "after a while the step has enough requests of its own", pod: steady("canary-1", 0, 10, 0), stepStart: after(300), at: 331, value: pass, step: pass, wantReason: ReasonMetricsPassed},
		"NotVerified": {reason: "a step whose exposure is not verified has no evidence", pod: steady("canary-1", 0, 10, 0), at: 331, value: pass, step: inconclusive, wantReason: ReasonStepNotVerified},
		"FailedThen":  {reason: "an earlier failure counts in every step", pod: steady("canary-1", 0, 10, 0.05), stepStart: after(300), at: 305, value: fail, step: fail, wantReason: ReasonLimitExceeded},
		"FailedFirst": {reason: "a failure counts even before the step is verified", pod: steady("canary-1", 0, 10, 0.05), at: 331, value: fail, step: fail, wantReason: ReasonLimitExceeded},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, pods: []pod{tc.pod}}
			r := f.request(tc.at, template(errorRate("1%")))
			r.StepStart = tc.stepStart
			got, err := f.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.value || got.Step != tc.step || got.Reason != tc.wantReason {
				t.Errorf("%s: got %s, step %s, %s (%s), want %s, step %s, %s", tc.reason, got.Value, got.Step, got.Reason, got.Message, tc.value, tc.step, tc.wantReason)
			}
		})
	}
}

// TestStableIsShown checks that a failure also reports the stable version's counts for the same period.
func TestStableIsShown(t *testing.T) {
	stable := steady("stable-1", -3000, 100, 0.001)
	f := fixture{scrape: 15, pods: []pod{steady("canary-1", 0, 10, 0.05), stable}}
	got, err := f.evaluator().Evaluate(t.Context(), f.request(100, template(errorRate("1%"))))
	if err != nil {
		t.Fatal(err)
	}
	// The counts cover 0.7s to 90.7s, because the first scrape may include requests from before the release.
	if want := "9/9000"; got.Metrics[0].Stable != want {
		t.Errorf("got %q, want %q: the counts of the stable pods since the beginning", got.Metrics[0].Stable, want)
	}
}

// TestFailWithinOneScrape checks that a failure is reported within one scrape interval of the evidence
// becoming sufficient.
func TestFailWithinOneScrape(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 2))
		scrape := []float64{2, 5, 15, 30}[random.IntN(4)]
		broken := steady("canary-1", 0, 5+random.Float64()*30, 0.03+random.Float64()*0.5)
		from := random.Float64() * 200 // The start of the fault.
		failed := broken.failed
		broken.failed = func(t float64) float64 { return max(0, failed(t)-failed(from)) }
		f := fixture{scrape: scrape, pods: []pod{broken}}
		e := f.evaluator()
		first := func(step time.Duration) time.Time {
			for now := after(from); now.Before(after(3600)); now = now.Add(step) {
				r := f.request(0, template(errorRate("1%")))
				r.Now = now
				v, err := e.Evaluate(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				if v.Value == fail {
					return now
				}
			}
			t.Fatalf("seed %d: never found", seed)
			return time.Time{}
		}
		evidence := first(500 * time.Millisecond)
		// Evaluate at the times that the verdicts request, as the Runner does.
		for now := begin; ; {
			r := f.request(0, template(errorRate("1%")))
			r.Now = now
			v, err := e.Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			if v.Value == fail {
				if late := now.Sub(evidence); late > time.Duration(scrape*float64(time.Second)) {
					t.Errorf("seed %d: scrapes each %v s: found %s after the evidence was there", seed, scrape, late)
				}
				break
			}
			now = v.NextLook
		}
	}
}

// TestMissingDataDecidesNothing checks that outages, restarts, and idle or unscraped pods never fail a
// good canary, and that it never passes without recent scrapes.
func TestMissingDataDecidesNothing(t *testing.T) {
	seen := map[v1alpha1.VerdictValue]int{}
	for seed := range uint64(800) {
		random := rand.New(rand.NewPCG(seed, 3))
		f := fixture{scrape: float64(5 + random.IntN(40)), noUp: random.IntN(4) == 0}
		for i := range 1 + random.IntN(4) {
			p := steady(fmt.Sprintf("canary-%d", i), float64(random.IntN(200)), random.Float64()*20, random.Float64()*0.0005)
			p.unscraped, p.down = random.IntN(5) == 0, random.IntN(6) == 0
			if life := 20 + random.Float64()*300; random.IntN(3) == 0 {
				served, failed := p.served, p.failed
				p.served = func(t float64) float64 { return served(t - life*float64(int(t/life))) }
				p.failed = func(t float64) float64 { return failed(t - life*float64(int(t/life))) }
			}
			f.pods = append(f.pods, p)
		}
		for range random.IntN(3) {
			from := random.Float64() * 600
			f.outages = append(f.outages, [2]float64{from, from + random.Float64()*400})
		}
		at := 1 + random.Float64()*900
		r := f.request(at, template(errorRate("1%")))
		r.StepStart = after(random.Float64() * at)
		got, err := f.evaluator().Evaluate(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		again, err := f.evaluator().Evaluate(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(got, again); diff != "" {
			t.Errorf("seed %d: another evaluator comes to another verdict:\n%s", seed, diff)
		}
		seen[got.Step]++
		if got.Value == fail {
			t.Errorf("seed %d: %s", seed, got.Message)
		}
		silent := true
		for _, p := range f.pods {
			for back := 0.0; back < max(3*f.scrape, 30)+f.scrape; back++ {
				silent = silent && (p.unscraped || p.down || !f.scraped(p, at-back))
			}
		}
		if silent && (got.Value == pass || got.Step == pass) {
			t.Errorf("seed %d: passes without a new scrape: %s", seed, got.Message)
		}
	}
	for _, v := range []v1alpha1.VerdictValue{pass, noFailure, inconclusive, noData} {
		if seen[v] < 10 {
			t.Errorf("only %d fixtures end in %s: the test covers too few cases", seen[v], v)
		}
	}
}
