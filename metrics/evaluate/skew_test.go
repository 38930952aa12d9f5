package evaluate

import (
	"cmp"
	"context"
	"flag"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

var skewSeeds = flag.Int("skew-seeds", 10, "number of releases for each case of TestSkew")

// The traffic of a webApp is split from splitAt to splitEnd, in seconds since the release began.
const splitAt, splitEnd = 10, 490

// webApp draws the requests of users who load a page and then its files. It has two stable pods and a canary pod.
type webApp struct {
	// pages, calls and notFound are page loads, other requests and ordinary 404s per second. pages defaults to 4.
	pages, calls, notFound float64
	// weight is the canary's share of the requests, and age that of the service in seconds. It defaults to 30 minutes.
	weight, age float64
	// files is the number of files of a page, or 1. If isHashed is true, each version has only its own.
	files    int
	isHashed bool
	// cached is the share of users who have the stable version's files already.
	cached float64
	// The canary refuses the share lacks of all files, and fails the share fails of all pages.
	lacks, fails float64
	// lacksFrom is when it begins to refuse them.
	lacksFrom float64
	// gone is the share of files that no version has ever had.
	gone float64
	// splitFrom and end take the place of splitAt and splitEnd.
	splitFrom, end float64
	// flood is like scanner, but begins with the release.
	flood float64
	// From a random time on, scanners send requests per second through the route and to each pod, and both versions
	// refuse the share outage of all files.
	scanner, podScanner, outage float64
	// refusal is the status of a refused file, or 404.
	refusal string
	// until is when the canary loses its traffic, if it does.
	until  float64
	ratio  func(*v1alpha1.RatioMetric)
	change func(*metrics.Request)
}

var webPods = []string{"canary-1", "stable-1", "stable-2"}

// drawnRequests counts the requests of each second by pod, handler and status.
type drawnRequests map[[3]string][]float64

func (w webApp) draw(rng *rand.Rand) []exported {
	age, onset, all := cmp.Or(w.age, 1800), rng.Float64()*420-120, drawnRequests{}
	if w.weight == 0.5 && w.outage > 0 && math.Abs(onset-splitAt) < 30 { // Nothing tells that from version skew.
		onset += 60
	}
	end := cmp.Or(w.end, splitEnd)
	for t := -age; t < end; t++ {
		now := w
		if t >= 0 {
			now.notFound += w.flood
		}
		if t < cmp.Or(w.splitFrom, splitAt) || t >= cmp.Or(w.until, end) {
			now.weight = 0
		}
		if t < w.lacksFrom {
			now.lacks = 0
		}
		if t < onset {
			now.scanner, now.podScanner, now.outage = 0, 0, 0
		}
		now.drawSecond(rng, func(pod int, handler, status string) {
			k := [3]string{webPods[pod], handler, status}
			if all[k] == nil {
				all[k] = make([]float64, int(age+end))
			}
			all[k][int(t+age)]++
		})
	}
	// Each stable pod is scraped at other times.
	born := map[string]float64{"stable-1": -age - rng.Float64()*15, "stable-2": -age - rng.Float64()*15}
	var series []exported
	for _, k := range slices.SortedFunc(maps.Keys(all), func(a, b [3]string) int { return slices.Compare(a[:], b[:]) }) {
		x, sums := answers(k[0], k[1], k[2], 0), []float64{0}
		for i, n := range all[k] {
			sums = append(sums, sums[i]+n)
		}
		x.born, x.value = math.Floor(born[k[0]]), func(t float64) float64 { return sums[int(max(0, t+age))] }
		series = append(series, x)
	}
	return series
}

func (w webApp) drawSecond(rng *rand.Rand, count func(pod int, handler, status string)) {
	arrive := func(rate float64, request func()) {
		for t := rng.ExpFloat64(); t < rate; t += rng.ExpFloat64() {
			request()
		}
	}
	route := func() int {
		if rng.Float64() < w.weight {
			return 0
		}
		return 1 + rng.IntN(2)
	}
	arrive(w.calls, func() { count(route(), "/api", "200") })
	arrive(w.notFound+w.scanner, func() { count(route(), "none", "404") })
	arrive(3*w.podScanner, func() { count(rng.IntN(3), "none", "404") })
	arrive(cmp.Or(w.pages, 4), func() {
		page := route()
		if page == 0 && rng.Float64() < w.fails {
			count(page, "/", "500")
			return
		}
		if count(page, "/", "200"); page != 0 && rng.Float64() < w.cached {
			return
		}
		for range max(1, w.files) {
			pod, status := route(), "200"
			if w.isHashed && (pod == 0) != (page == 0) || pod == 0 && rng.Float64() < w.lacks || rng.Float64() < w.outage {
				status = cmp.Or(w.refusal, "404")
			}
			if w.gone > 0 && rng.Float64() < w.gone {
				status = "404"
			}
			count(pod, "/assets", status)
		}
	})
}

// start returns the source and the request of a release.
func (w webApp) start(seed int) (Sources, metrics.Request) {
	source := &app{series: w.draw(rand.New(rand.NewPCG(uint64(seed), 1)))}
	metric := httpErrors(withRefused, func(m *v1alpha1.RatioMetric) { m.By = &v1alpha1.LabelNames{"handler"} })
	if w.ratio != nil {
		w.ratio(metric.Ratio)
	}
	r := metrics.Request{
		Namespace: "shop", Workload: "web", Start: begin, StepStart: after(splitAt), WarmUp: time.Minute, Weight: int32(w.weight * 10000),
		CanaryPods: webPods[:1], StablePods: webPods[1:], StableServices: []string{"web"}, CanaryServices: []string{"web-canary"},
		Templates: []metrics.Template{template(metric)},
	}
	if w.change != nil {
		w.change(&r)
	}
	return func(context.Context, string) (metrics.Source, error) { return source, nil }, r
}

// How a step of a webApp ends.
const endsSkewed, endsFailed, endsInDoubt, goesOn = "skew", "failure", "other doubt", "goes on"

// release returns how the step ends, and after how many seconds.
func (w webApp) release(t *testing.T, seed int) (end string, seconds float64) {
	t.Helper()
	sources, r := w.start(seed)
	for e := NewSequential(sources); seconds < splitEnd-splitAt; {
		seconds += 15
		r.Now = after(splitAt + seconds)
		switch v := verdictOf(t, e, r); {
		case v.Value == fail:
			return endsFailed, seconds
		case v.IsSkew:
			if fresh := verdictOf(t, NewSequential(sources), r); fresh.Doubt != v.Doubt || !strings.Contains(v.Doubt, "since the split") {
				t.Errorf("seed %d: got %q, and %q after a restart", seed, v.Doubt, fresh.Doubt)
			}
			return endsSkewed, seconds
		case v.Doubt != "":
			return endsInDoubt, seconds
		}
	}
	return goesOn, seconds
}

// TestSkew expects nine of ten releases to end as they should, and in time. With -v, it prints the figures.
func TestSkew(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	unsliced := func(m *v1alpha1.RatioMetric) { m.By = nil }
	for name, tc := range map[string]struct {
		app     webApp
		want    string
		seconds float64
	}{
		"Quarter":              {webApp{isHashed: true, weight: 0.25}, endsSkewed, 120},
		"OnePercent":           {webApp{isHashed: true, weight: 0.01, pages: 20}, endsSkewed, 120},
		"OnePercentOfFew":      {webApp{isHashed: true, weight: 0.01}, endsSkewed, 480},
		"FivePercent":          {webApp{isHashed: true, weight: 0.05}, endsSkewed, 120},
		"Half":                 {webApp{isHashed: true, weight: 0.5}, endsSkewed, 120},
		"ManyFiles":            {webApp{isHashed: true, weight: 0.05, files: 10}, endsSkewed, 120},
		"ManyFilesFewPages":    {webApp{isHashed: true, weight: 0.01, files: 10}, endsSkewed, 210},
		"Cached":               {webApp{isHashed: true, weight: 0.05, files: 5, cached: 0.7}, endsSkewed, 120},
		"MostlyCalls":          {webApp{isHashed: true, weight: 0.25, calls: 50}, endsSkewed, 180},
		"WithoutARoute":        {webApp{isHashed: true, weight: 1.0 / 3, change: withoutRoute}, endsSkewed, 120},
		"WithoutCookies":       {webApp{isHashed: true, weight: 0.25, change: withSessions}, endsSkewed, 120},
		"WithoutRefused":       {webApp{isHashed: true, weight: 0.25, ratio: func(m *v1alpha1.RatioMetric) { m.Refused = "" }}, endsSkewed, 120},
		"WithALimit":           {webApp{isHashed: true, weight: 0.25, ratio: withLimit}, endsSkewed, 120},
		"Young":                {webApp{isHashed: true, weight: 0.25, age: 45}, endsSkewed, 120},
		"WithoutAPast":         {webApp{isHashed: true, weight: 0.25, age: 1}, endsSkewed, 120},
		"Ordinary404s":         {webApp{isHashed: true, weight: 0.25, notFound: 0.5, ratio: unsliced}, endsSkewed, 120},
		"HiddenBy404s":         {webApp{isHashed: true, weight: 0.01, pages: 20, notFound: 2}, endsSkewed, 270},
		"Bad":                  {webApp{lacks: 1, weight: 0.25}, endsFailed, 90},
		"BadBeside404s":        {webApp{lacks: 1, weight: 0.25, notFound: 0.5}, endsFailed, 120},
		"BadHiddenBy404s":      {webApp{lacks: 1, weight: 0.01, pages: 20, notFound: 2, ratio: unsliced}, endsFailed, 315},
		"BadWith403":           {webApp{lacks: 1, weight: 0.25, refusal: "403"}, endsFailed, 75},
		"BadWith403And404s":    {webApp{lacks: 1, weight: 0.01, pages: 20, notFound: 2, refusal: "403", ratio: unsliced}, endsFailed, 240},
		"ForeignTokens":        {webApp{isHashed: true, weight: 0.05, pages: 20, notFound: 1, refusal: "401", ratio: unsliced}, endsFailed, 120},
		"ForeignTokensInSlice": {webApp{isHashed: true, weight: 0.05, pages: 10, calls: 200, notFound: 20, refusal: "401"}, endsFailed, 270},
		"BadAndHashed":         {webApp{isHashed: true, fails: 0.3, weight: 0.25}, endsFailed, 120},
		"GoodBeside404s":       {webApp{weight: 0.5, notFound: 2}, goesOn, 480},
		"GoodYoungWith404s":    {webApp{weight: 0.25, notFound: 2, age: 1}, goesOn, 480},
		"Scanner":              {webApp{weight: 0.25, scanner: 5}, goesOn, 480},
		"ScannerAtFive":        {webApp{weight: 0.05, scanner: 20}, goesOn, 480},
		"ScannerAtHalf":        {webApp{weight: 0.5, scanner: 3}, goesOn, 480},
		"ScannerOfPods":        {webApp{weight: 0.05, podScanner: 0.5}, goesOn, 480},
		"Outage":               {webApp{weight: 0.25, outage: 0.5}, goesOn, 480},
		"OutageWithoutRoute":   {webApp{weight: 1.0 / 3, outage: 1, change: withoutRoute}, goesOn, 480},
		"OutageAtHalf":         {webApp{weight: 0.5, outage: 1}, goesOn, 480},
	} {
		t.Run(name, func(t *testing.T) {
			ends, times := map[string]int{}, []float64{}
			for seed := range *skewSeeds {
				end, seconds := tc.app.release(t, seed)
				if ends[end]++; end != tc.want {
					seconds = math.Inf(1)
				}
				times = append(times, seconds)
			}
			slices.Sort(times)
			most := times[(len(times)-1)*9/10]
			if t.Logf("%s: %v, half within %g s, nine of ten within %g s", name, ends, times[len(times)/2], most); most > tc.seconds {
				t.Errorf("want %q within %g s", tc.want, tc.seconds)
			}
		})
	}
}

// The refusals stay in the data of the release after a hold, and after a step that only reports them.
func TestSkewFailsNoLaterEvaluation(t *testing.T) {
	for name, later := range map[string]func(*metrics.Request){
		"Held":       func(r *metrics.Request) { r.StepStart, r.Weight = time.Time{}, 0 },
		"NextStep":   stepAt(400),
		"AllTraffic": func(r *metrics.Request) { withAllTraffic(r); r.StepStart = after(420) },
	} {
		sources, r := webApp{isHashed: true, weight: 0.05, pages: 20, until: 400, change: later}.start(1)
		r.Now = after(450)
		if v := verdictOf(t, NewSequential(sources), r); v.Value == fail {
			t.Errorf("%s: got the failure %q", name, v.Message)
		}
	}
}

// An endpoint begins to lack files late in the step, and its ordinary 404s leave version skew possible.
func TestPossibleSkewPromotesNoFaultySlice(t *testing.T) {
	sources, r := webApp{weight: 0.01, pages: 150, calls: 2400, age: 300, gone: 0.2, lacks: 1, lacksFrom: 480, end: 900}.start(1)
	r.Now = after(720)
	v := verdictOf(t, NewSequential(sources), r)
	if v.Value == fail {
		t.Fatalf("got the failure %q while version skew is possible", v.Message)
	}
	for name, later := range map[string]func(*metrics.Request){
		"EndOfWait":  func(r *metrics.Request) { r.Now = v.Wait.Until },
		"AllTraffic": func(r *metrics.Request) { withAllTraffic(r); r.StepStart = r.Now },
		"Rolling":    func(r *metrics.Request) { r.RollingSince = r.Now },
	} {
		next := r
		later(&next)
		// With all traffic, the slice of a single pod fails no release.
		if got := verdictOf(t, NewSequential(sources), next); got.Slices[0].Verdict != fail || got.Value != fail && !next.AllTraffic {
			t.Errorf("%s: got %s after %s (%v), want a failure", name, got.Value, next.Now.Sub(begin), got.Slices)
		}
	}
}

// Version skew grows with the weight. Bots that were there at a lower weight are no sign of it.
func TestEarlierFloodIsNoSkew(t *testing.T) {
	unsliced := func(m *v1alpha1.RatioMetric) { m.By = nil }
	for seed := range 3 {
		sources, r := webApp{weight: 0.05, pages: 20, lacks: 0.4, flood: 4, splitFrom: 130, age: 700, ratio: unsliced, change: stepAt(130)}.start(seed)
		r.Now = after(400)
		if v := verdictOf(t, NewSequential(sources), r); v.IsSkew {
			t.Errorf("seed %d: got version skew: %s", seed, v.Doubt)
		}
	}
}
