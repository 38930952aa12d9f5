package evaluate

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

const (
	hours = 3600.0
	days  = 24 * hours
)

// arrivals returns a count that grows by rate each second from one time to another.
func arrivals(from, to, rate float64) func(float64) float64 {
	return func(t float64) float64 { return math.Floor(max(0, min(t, to)-from) * rate) }
}

func never(float64) float64 { return 0 }

// jobSource is a fixture whose pods are workers: it offers their requests as the counters of a Counters metric.
type jobSource struct{ *fixture }

func (jobSource) CheckSeriesCount(context.Context, metrics.Owners, time.Time) error { return nil }

func (s jobSource) AllCounters(_ context.Context, pods metrics.Owners, points metrics.QueryRange) (metrics.PodCounters, error) {
	var all metrics.PodCounters
	for _, p := range s.pods {
		if pods.Workload == "" && !slices.Contains(pods.Names, p.name) {
			continue
		}

		read := func(name string, value func(float64) float64) metrics.Series {
			series := metrics.Series{Owner: p.name, Labels: labelsOf(name)}
			for i := range points.Count {
				at := points.Start.Add(time.Duration(i) * points.Step)
				seconds := at.Sub(begin).Seconds()
				if s.scraped(p, seconds) && value(seconds) > 0 {
					series.Samples = append(series.Samples, metrics.Sample{Time: at, Value: value(seconds)})
				}
			}
			return series
		}

		all.Scrapes = append(all.Scrapes, read("up", func(t float64) float64 { return float64(begin.Unix()) + t }))
		all.Counters = append(all.Counters,
			read("jobs_done_total", func(t float64) float64 { return p.served(t) - p.failed(t) }),
			read("jobs_failed_total", p.failed),
			read("connections_opened_total", func(float64) float64 { return 50 }),
			read("jvm_gc_pause_seconds_count", func(t float64) float64 { return t - p.born }),
		)
	}

	return all, nil
}

func TestMissingUsers(t *testing.T) {
	yesterday := arrivals(-20*hours, -10*hours, 1)

	for name, tc := range map[string]struct {
		// age is that of the stable pod. It defaults to a week.
		age                    float64
		stable, canary, failed func(float64) float64
		seconds                float64
		nextWeight             int32
		want                   int
	}{
		"at night":                     {stable: yesterday, seconds: 600, want: 10},
		"before a small step":          {stable: yesterday, seconds: 600, nextWeight: 5000},
		"after a few users":            {stable: yesterday, canary: arrivals(100, 104, 1), seconds: 600, want: 6},
		"after ten":                    {stable: yesterday, canary: arrivals(100, 110, 1), seconds: 600},
		"after ten who came just now":  {stable: yesterday, canary: arrivals(560, 570, 1), seconds: 600, want: 10},
		"after ten and two failures":   {stable: yesterday, canary: arrivals(100, 111, 1), failed: arrivals(100, 102, 1), seconds: 600, want: 1},
		"on a Monday morning":          {stable: arrivals(-70*hours, -62*hours, 1), seconds: 600, want: 10},
		"after three idle days":        {stable: arrivals(-5*days, -3.2*days, 1), seconds: 600},
		"once they have passed":        {stable: arrivals(-80*hours, -70.5*hours, 1), seconds: 8 * hours},
		"with 150 users a day":         {stable: arrivals(-7*days, 0, 150/days), seconds: 600, want: 10},
		"with 70 users a day":          {stable: arrivals(-7*days, 0, 70/days), seconds: 600},
		"a new service with users":     {age: 600, stable: arrivals(-500, -450, 1), seconds: 600, want: 10},
		"a new service that was tried": {age: 600, stable: arrivals(-500, -495, 1), seconds: 600},
		"beside a quiet leader":        {stable: arrivals(-days, days, 1.0/60), seconds: 1800},
		"beside a leader":              {stable: arrivals(-days, days, 1), seconds: 600},
	} {
		for _, metric := range []v1alpha1.Metric{errorRate(""), {Name: "counters", Type: v1alpha1.MetricCounters}} {
			t.Run(name+"/"+metric.Name, func(t *testing.T) {
				stable := pod{name: "s1", born: -7 * days, served: tc.stable, failed: never}
				if tc.age > 0 {
					stable.born = -tc.age
				}
				canary := pod{name: "c1", served: never, failed: never}
				if tc.canary != nil {
					canary.served = tc.canary
				}
				if tc.failed != nil {
					canary.failed = tc.failed
				}

				source := jobSource{&fixture{scrape: 15, pods: []pod{stable, canary}}}
				evaluator := NewSequential(func(context.Context, string) (metrics.Source, error) { return source, nil })
				request := source.request(tc.seconds, template(metric))
				request.CountsUsers, request.NextWeight = true, tc.nextWeight

				// The search through three days takes several evaluations.
				var v metrics.Verdict
				for range 8 {
					v, _ = evaluator.Evaluate(t.Context(), request)
				}

				if v.MissingUsers != tc.want {
					t.Errorf("got %d missing users, want %d (%s: %s)", v.MissingUsers, tc.want, v.Step, v.Message)
				}
			})
		}
	}
}

func TestBusyServiceReadsLittleOfItsPast(t *testing.T) {
	queries := func(countsUsers bool) int {
		f := &fixture{scrape: 15, pods: []pod{steady("s1", -days, 5, 0), steady("c1", 0, 1, 0)}}
		evaluator := f.evaluator()
		for seconds := 0.0; seconds < 300; seconds += 5 {
			request := f.request(seconds, template(errorRate("")))
			request.CountsUsers = countsUsers
			if _, err := evaluator.Evaluate(t.Context(), request); err != nil {
				t.Fatal(err)
			}
		}
		return len(f.queries)
	}

	if extra := queries(true) - queries(false); extra != 1 {
		t.Errorf("counting the users took %d queries, want 1", extra)
	}
}

func TestUsersReturn(t *testing.T) {
	const morning = 2 * hours

	for name, tc := range map[string]struct {
		from, rate, seconds float64
		want                bool
	}{
		"in the morning":          {from: morning, rate: 1, seconds: morning + 90, want: true},
		"but not for long":        {from: morning, rate: 1, seconds: morning + 700},
		"one by one":              {from: morning, rate: 0.02, seconds: morning + 1200},
		"as soon as a step began": {rate: 1, seconds: 90},
	} {
		users := arrivals(tc.from, days, tc.rate)
		f := &fixture{scrape: 15, pods: []pod{
			{name: "s1", born: -days, served: func(t float64) float64 { return arrivals(-600, -60, 1)(t) + users(t) }, failed: never},
			{name: "c1", served: users, failed: never},
		}}
		request := f.request(tc.seconds, template(errorRate("")))
		request.CountsUsers = true

		v, err := f.evaluator().Evaluate(t.Context(), request)
		if waits := v.Wait.Until.After(request.Now); err != nil || waits != tc.want {
			t.Errorf("%s: got the wait %+v and the error %v, want a wait: %t", name, v.Wait, err, tc.want)
		}
	}
}

func TestSilentCanaryBehindRoute(t *testing.T) {
	for name, tc := range map[string]struct {
		// rate is that of the stable pod during the release. Before, it is 1.
		rate     float64
		accepted []v1alpha1.Finding
		want     int
	}{
		"the canary loses its half": {rate: 0.5, want: 10},
		"the morning may hide that": {rate: 5, want: 10},
		"a person has accepted it":  {rate: 0.5, accepted: []v1alpha1.Finding{{Type: v1alpha1.FindingUncounted, Percent: 100}}},
	} {
		served := func(t float64) float64 { return arrivals(-days, 0, 1)(t) + arrivals(0, days, tc.rate)(t) }
		f := &fixture{scrape: 15, pods: []pod{{name: "s1", born: -days, served: served, failed: never}, {name: "c1", served: never, failed: never}}}
		request := f.request(600, template(errorRate("")))
		request.CountsUsers, request.Weight, request.Accepted = true, 5000, tc.accepted

		v, err := f.evaluator().Evaluate(t.Context(), request)
		if err != nil || v.MissingUsers != tc.want {
			t.Errorf("%s: got %d missing users and the error %v, want %d", name, v.MissingUsers, err, tc.want)
		}
	}
}

// TestBlueGreenInTheMorning has a canary with all traffic, and no requests in the hour before the release.
func TestBlueGreenInTheMorning(t *testing.T) {
	users := arrivals(5*hours, days, 1)

	for share, want := range map[float64]bool{1: true, 0.2: false} {
		f := &fixture{scrape: 15, pods: []pod{
			{name: "s1", born: -days, served: arrivals(-6*hours, -5*hours, 1), failed: never},
			{name: "c1", served: users, failed: func(t float64) float64 { return math.Floor(share * users(t)) }},
		}}
		request := f.request(5*hours+90, template(errorRate("")))
		request.AllTraffic = true

		v, err := f.evaluator().Evaluate(t.Context(), request)
		if err != nil || !v.IsDeclining() || (v.FailedDecline() != nil) != want {
			t.Errorf("with a share of %g failing, got %s, %+v and the error %v; want a failure: %t", share, v.Value, v.Declines, err, want)
		}
	}
}

// TestSilentCanaryGainsNothing has a canary that is scraped, but counts none of a share that is too small to miss in the sum.
func TestSilentCanaryGainsNothing(t *testing.T) {
	served := func(t float64) float64 { return arrivals(-days, 0, 2)(t) + arrivals(0, days, 1.9)(t) }
	f := &fixture{scrape: 15, pods: []pod{{name: "s1", born: -days, served: served, failed: never}, {name: "c1", served: never, failed: never}}}
	request := f.request(620, template(errorRate("")))
	request.Weight, request.NextWeight = 500, 2500

	v, err := f.evaluator().Evaluate(t.Context(), request)
	if err != nil || !v.IsIdle() && v.Doubt == "" {
		t.Errorf("got %s (%s) and the error %v, which would end the step for little traffic", v.Step, v.Reason, err)
	}
}
