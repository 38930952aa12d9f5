package prometheus

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// Native histograms in the API's format: with a bucket factor of 1.1; with negative, zero and infinite
// observations; and with custom buckets.
const (
	sparse    = `{"count":"6","sum":"0.5612","buckets":[[3,"-2.938735877055719e-39","2.938735877055719e-39","2"],[0,"0.018581361171917516","0.020263118041422026","1"],[0,"0.020263118041422026","0.022097086912079608","2"],[0,"0.45850202160233555","0.5","1"]]}`
	bothSigns = `{"count":"6","sum":"NaN","buckets":[[1,"-0.7071067811865475","-0.6484197773255048","1"],[1,"-0.5","-0.45850202160233555","1"],[3,"-2.938735877055719e-39","2.938735877055719e-39","1"],[0,"0.020263118041422026","0.022097086912079608","1"],[0,"1.7976931348623157e+308","+Inf","1"]]}`
	custom    = `{"count":"9","sum":"3","buckets":[[3,"-Inf","0.1","4"],[0,"0.1","0.25","3"],[0,"0.5","+Inf","2"]]}`
)

// nativeSeries returns a result with one native histogram for pod web-1, with one sample per second.
func nativeSeries(samples ...string) string {
	for i, s := range samples {
		samples[i] = fmt.Sprintf(`[%s,%s]`, timestamp(float64(i+1)), s)
	}
	return `[{"metric":{"__name__":"d","pod":"web-1"},"histograms":[` + strings.Join(samples, ",") + `]}]`
}

// classicSeries returns a result with a classic histogram for pod web-1. Each pair is an upper bound and
// its values, one per second. "-" is a missing sample.
func classicSeries(pairs ...string) string {
	var all []string
	for i := 0; i < len(pairs); i += 2 {
		var values []string
		for j, v := range strings.Fields(pairs[i+1]) {
			if v != "-" {
				values = append(values, fmt.Sprintf(`[%s,%q]`, timestamp(float64(j+1)), v))
			}
		}
		all = append(all, fmt.Sprintf(`{"metric":{"__name__":"d_bucket","code":"200","le":%q,"pod":"web-1"},"values":[%s]}`, pairs[i], strings.Join(values, ",")))
	}
	return `[` + strings.Join(all, ",") + `]`
}

// sample returns a histogram sample at the given second after noon. Each pair is an upper bound and a count.
func sample(second int, count float64, pairs ...float64) metrics.Distribution {
	d := metrics.Distribution{Time: noon.Add(time.Duration(second) * time.Second), Count: count}
	for i := 0; i < len(pairs); i += 2 {
		d.Buckets = append(d.Buckets, metrics.Bucket{Upper: pairs[i], Count: pairs[i+1]})
	}
	return d
}

func TestHistograms(t *testing.T) {
	inf := math.Inf(1)
	const tiny = 2.938735877055719e-39
	cases := map[string]struct {
		reason          string
		native, classic string
		want            []metrics.Distribution
		err             string
	}{
		"Native":    {reason: "empty buckets are omitted", native: nativeSeries(sparse), want: []metrics.Distribution{sample(1, 6, tiny, 2, 0.020263118041422026, 1, 0.022097086912079608, 2, 0.5, 1)}},
		"Idle":      {reason: "no events, no buckets", native: nativeSeries(`{"count":"0","sum":"0"}`), want: []metrics.Distribution{sample(1, 0)}},
		"BothSigns": {reason: "bounds run from below zero to infinity, and NaN is in no bucket", native: nativeSeries(bothSigns), want: []metrics.Distribution{sample(1, 6, -0.6484197773255048, 1, -0.45850202160233555, 1, tiny, 1, 0.022097086912079608, 1, inf, 1)}},
		"Custom":    {reason: "a classic histogram that the server stores as a native one", native: nativeSeries(custom), want: []metrics.Distribution{sample(1, 9, 0.1, 4, 0.25, 3, inf, 2)}},
		"Both":      {reason: "the native histogram is preferred because it is finer", native: nativeSeries(custom, sparse), classic: classicSeries("+Inf", "9"), want: []metrics.Distribution{sample(1, 9, 0.1, 4, 0.25, 3, inf, 2), sample(2, 6, tiny, 2, 0.020263118041422026, 1, 0.022097086912079608, 2, 0.5, 1)}},
		"Rounded":   {reason: "the bucket counts never exceed the total", native: nativeSeries(`{"count":"0.3","sum":"1","buckets":[[0,"1","2","0.1"],[0,"2","4","0.20000000000000004"]]}`), want: []metrics.Distribution{sample(1, 0.30000000000000004, 2, 0.1, 4, 0.20000000000000004)}},
		"Negative":  {reason: "a negative bucket count is rejected", native: nativeSeries(`{"count":"1","sum":"1","buckets":[[0,"1","2","-1"],[0,"2","4","2"]]}`), err: "d has buckets that are no counts of events: select a histogram that only grows"},
		"NoCount":   {reason: "a count of NaN is rejected", native: nativeSeries(`{"count":"NaN","sum":"1"}`), err: "d has buckets that are no counts"},
		"Disorder":  {reason: "decreasing bounds are invalid", native: nativeSeries(`{"count":"2","sum":"1","buckets":[[0,"2","4","1"],[0,"1","2","1"]]}`), err: "d has buckets that are no counts"},

		"Classic":      {reason: "cumulative buckets become per-bucket counts", classic: classicSeries("0.1", "4 5", "0.25", "7 8", "0.5", "7 8", "+Inf", "9 12"), want: []metrics.Distribution{sample(1, 9, 0.1, 4, 0.25, 3, inf, 2), sample(2, 12, 0.1, 5, 0.25, 3, inf, 4)}},
		"AnyOrder":     {reason: "bounds are numbers, not text", classic: classicSeries("+Inf", "9", "10.0", "8", "2.5", "3"), want: []metrics.Distribution{sample(1, 9, 2.5, 3, 10, 5, inf, 1)}},
		"NoEvents":     {reason: "a client begins with zero", classic: classicSeries("0.1", "0", "+Inf", "0"), want: []metrics.Distribution{sample(1, 0)}},
		"Unsteady":     {reason: "a client may count while it is scraped", classic: classicSeries("0.1", "4", "0.25", "3", "0.5", "10", "+Inf", "9"), want: []metrics.Distribution{sample(1, 9, 0.1, 4, 0.5, 5)}},
		"WithoutInf":   {reason: "a scrape without the +Inf bucket is skipped", classic: classicSeries("0.1", "4 5 6", "+Inf", "4 - 6"), want: []metrics.Distribution{sample(1, 4, 0.1, 4), sample(3, 6, 0.1, 6)}},
		"WithoutOne":   {reason: "a scrape that lacks a bucket is skipped, because those events would shift to the next bucket", classic: classicSeries("0.1", "4 - 6", "0.5", "4 5 6", "+Inf", "4 5 6"), want: []metrics.Distribution{sample(1, 4, 0.1, 4), sample(3, 6, 0.1, 6)}},
		"NewBucket":    {reason: "some clients have no bucket before its first event", classic: classicSeries("0.1", "- 1", "0.5", "4 5", "+Inf", "4 5"), want: []metrics.Distribution{sample(1, 4, 0.5, 4), sample(2, 5, 0.1, 1, 0.5, 4)}},
		"Restart":      {reason: "a restarted process may have different buckets", classic: classicSeries("0.1", "4 -", "0.5", "4 -", "1", "- 2", "+Inf", "4 3"), want: []metrics.Distribution{sample(1, 4, 0.1, 4), sample(2, 3, 1, 2, inf, 1)}},
		"TwoSpellings": {reason: "old and new servers write one bound in two ways", classic: classicSeries("1", "4", "1.0", "4", "+Inf", "5"), want: []metrics.Distribution{sample(1, 5, 1, 4, inf, 1)}},
		"NeverInf":     {reason: "a histogram that never has a +Inf bucket is rejected", classic: classicSeries("0.1", "4"), err: `d has no bucket with le="+Inf"`},
		"NoBound":      {reason: "buckets that were summed up", classic: `[{"metric":{"__name__":"d_bucket","pod":"web-1"},"values":[[` + timestamp(1) + `,"3"]]}]`, err: "select no le"},
		"Counter":      {reason: "a counter is not a histogram", native: `[{"metric":{"__name__":"d","pod":"web-1"},"values":[[` + timestamp(1) + `,"3"]]}]`},
		"Buckets":      {reason: "a selector of buckets is rejected with a fix", native: classicSeries("0.1", "4", "+Inf", "4"), err: "d selects buckets one by one: name the histogram, without the suffix _bucket"},
		"OldBuckets":   {reason: "a classic sample at the start time belongs to the previous period", classic: `[{"metric":{"__name__":"d_bucket","le":"1","pod":"web-1"},"values":[[` + timestamp(0) + `,"3"]]}]`},
		"OldHistogram": {reason: "a native sample at the start time belongs to the previous period", native: `[{"metric":{"pod":"web-1"},"histograms":[[` + timestamp(0) + `,` + sparse + `]]}]`},
		"None":         {reason: "no series of either kind"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			or := func(answer string) string {
				if answer == "" {
					return "[]"
				}
				return answer
			}
			s := serve(t, answers("matrix", "d_bucket{", or(tc.classic), "d{", or(tc.native)))
			got, err := s.Histograms(t.Context(), "d", shopOwners([]string{"web-1"}), noon, noon.Add(time.Minute))
			if tc.err != "" {
				var failure *metrics.Error
				if !errors.As(err, &failure) || failure.Failure != metrics.BadQuery || !strings.Contains(err.Error(), tc.err) {
					t.Fatalf("%s: got %v, want BadQuery with %q", tc.reason, err, tc.err)
				}
				return
			}
			if err != nil {
				t.Fatalf("%s: %v", tc.reason, err)
			}
			var want []metrics.Histogram
			if len(tc.want) > 0 {
				labels := map[string]string{"__name__": "d", "pod": "web-1"}
				if tc.native == "" {
					labels["code"] = "200"
				}
				want = []metrics.Histogram{{Owner: "web-1", Labels: labels, Samples: tc.want}}
			}
			if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(metrics.Bucket{}, "Lower")); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// TestLowerBounds checks that a bucket begins where the previous bucket ends, even if that bucket is empty.
func TestLowerBounds(t *testing.T) {
	inf := math.Inf(1)
	cases := map[string]struct {
		reason          string
		native, classic string
		want            []metrics.Bucket
	}{
		"Classic": {reason: "no event took from a tenth to a quarter of a second", native: "[]", classic: classicSeries("0.1", "4", "0.25", "4", "0.5", "8", "+Inf", "9"), want: []metrics.Bucket{{Lower: -inf, Upper: 0.1, Count: 4}, {Lower: 0.25, Upper: 0.5, Count: 4}, {Lower: 0.5, Upper: inf, Count: 1}}},
		"Native":  {reason: "the server says where a bucket begins", native: nativeSeries(custom), classic: "[]", want: []metrics.Bucket{{Lower: -inf, Upper: 0.1, Count: 4}, {Lower: 0.1, Upper: 0.25, Count: 3}, {Lower: 0.5, Upper: inf, Count: 2}}},
		"Zero":    {reason: "the bucket around zero reaches into the next one", native: nativeSeries(`{"count":"3","sum":"1","buckets":[[3,"-0.3","0.3","1"],[0,"0.25","0.5","2"]]}`), classic: "[]", want: []metrics.Bucket{{Lower: -0.3, Upper: 0.3, Count: 1}, {Lower: 0.3, Upper: 0.5, Count: 2}}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			s := serve(t, answers("matrix", "d_bucket{", tc.classic, "d{", tc.native))
			got, err := s.Histograms(t.Context(), "d", shopOwners([]string{"web-1"}), noon, noon.Add(time.Minute))
			if err != nil || len(got) != 1 {
				t.Fatalf("%s: got %v, %v", tc.reason, got, err)
			}
			if diff := cmp.Diff(tc.want, got[0].Samples[0].Buckets); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// TestHistogramsOfBothKinds checks that native and classic histograms can be read together, as after a
// client upgrade.
func TestHistogramsOfBothKinds(t *testing.T) {
	var got queryRecorder
	s := serve(t, got.handler(answers("matrix", "d_bucket{", strings.ReplaceAll(classicSeries("+Inf", "9"), "web-1", "web-2"), "d{", nativeSeries(sparse))))
	histograms, err := s.Histograms(t.Context(), `d{code="200"}`, shopOwners([]string{"web-1", "web-2", "web-3"}), noon, noon.Add(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]float64{}
	for _, h := range histograms {
		counts[h.Owner] += h.Samples[0].Count
	}
	if diff := cmp.Diff(map[string]float64{"web-1": 6, "web-2": 9}, counts); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
	want := []url.Values{
		{"query": {`d{code="200",namespace="shop",pod=~"web-1|web-2|web-3"}[60000ms]`}, "time": {timestamp(60)}},
		{"query": {`d_bucket{code="200",namespace="shop",pod=~"web-2|web-3"}[60000ms]`}, "time": {timestamp(60)}},
	}
	if diff := cmp.Diff(want, got.forms); diff != "" {
		t.Errorf("buckets must be queried for pods without a native histogram: -want, +got:\n%s", diff)
	}
}

// Only a pod of another ReplicaSet may have another kind of histogram than one that has been found.
func TestUnscrapedPodNeedsNoSecondQuery(t *testing.T) {
	const scraped, sibling, other = "web-7f9c6d8b4f-x2x4z", "web-7f9c6d8b4f-b5n6q", "web-5d8b7c6f9d-b5n6q"
	var got queryRecorder
	s := serve(t, got.handler(answers("matrix", "d_bucket{", strings.ReplaceAll(classicSeries("+Inf", "9"), "web-1", scraped), "d{", "[]")))
	for _, step := range []struct {
		pods    []string
		queries int
	}{{[]string{scraped}, 2}, {[]string{scraped, sibling}, 1}, {[]string{scraped, other}, 2}} {
		got.forms = nil
		if _, err := s.Histograms(t.Context(), "d", shopOwners(step.pods), noon, noon.Add(time.Minute)); err != nil || len(got.forms) != step.queries {
			t.Errorf("%s: got %v after the queries %v, want %d", step.pods, err, got.forms, step.queries)
		}
	}
}

func TestUnscrapedPodNeedsNoTargetInfo(t *testing.T) {
	const scraped = "web-7f9c6d8b4f-x2x4z"
	for pod, want := range map[string]int{"web-7f9c6d8b4f-b5n6q": 1, "web-5d8b7c6f9d-b5n6q": 2} {
		var got queryRecorder
		s := serve(t, got.handler(answers("matrix", "up{", strings.ReplaceAll(classicSeries("+Inf", "1"), "web-1", scraped), "target_info{", "[]")))
		if _, err := s.Counters(t.Context(), "up", shopOwners([]string{scraped, pod}), noon, noon.Add(time.Minute)); err != nil || len(got.forms) != want {
			t.Errorf("%s: got %v after the queries %v, want %d", pod, err, got.forms, want)
		}
	}
}

// TestHistogramsInParts checks that reads of many pods and long ranges are split, and the results merged.
func TestHistogramsInParts(t *testing.T) {
	for name, answer := range map[string]string{
		"native":  `{"metric":{"__name__":"d","pod":%q},"histograms":[[%.3f,` + custom + `],[%.3f,` + custom + `]]}`,
		"classic": `{"metric":{"__name__":"d_bucket","le":"+Inf","pod":%q},"values":[[%.3f,"9"],[%.3f,"9"]]}`,
	} {
		t.Run(name, func(t *testing.T) {
			s := serve(t, func(w http.ResponseWriter, r *http.Request) {
				var at float64
				_, _ = fmt.Sscan(r.FormValue("time"), &at)
				query, result := r.FormValue("query"), ""
				pod := "pod-0"
				if strings.Contains(query, "pod-100") {
					pod = "pod-100"
				}
				if strings.HasPrefix(query, "d_bucket{") == (name == "classic") {
					result = fmt.Sprintf(answer, pod, at-600, at)
				}
				_, _ = io.WriteString(w, success("matrix", "["+result+"]"))
			})
			var pods []string
			for i := range 150 {
				pods = append(pods, fmt.Sprintf("pod-%d", i))
			}
			histograms, err := s.Histograms(t.Context(), "d", shopOwners(pods), noon, noon.Add(25*time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			counts := map[string]int{}
			for _, h := range histograms {
				counts[h.Owner] = len(h.Samples)
			}
			if diff := cmp.Diff(map[string]int{"pod-0": 3, "pod-100": 3}, counts); diff != "" {
				t.Errorf("want one histogram per pod and no duplicate samples: -want, +got:\n%s", diff)
			}
		})
	}
}

// TestBudgetOfHistograms checks that each bucket counts as one sample toward the budget.
func TestBudgetOfHistograms(t *testing.T) {
	s := withTransport(t, transport{body: []byte(success("matrix", nativeSeries(sparse, custom, `{"count":"0","sum":"0"}`)))})
	selector, err := promql.ParseSelector("d")
	if err != nil {
		t.Fatal(err)
	}
	read := func(budget int) (int, error) {
		_, err := s.native(t.Context(), "shop", selector, span{noon, noon.Add(time.Minute), time.Hour}, &budget)
		return budget, err
	}
	if left, err := read(8); err != nil || left != 0 {
		t.Errorf("4, 3 and no buckets: %d of 8 are left, error %v", left, err)
	}
	var got *metrics.Error
	if _, err := read(7); !errors.As(err, &got) || got.Failure != metrics.AnswerTooLarge {
		t.Errorf("beyond the budget: got %v", err)
	}
}

// FuzzHistograms checks that any response results in an error or in valid histograms.
func FuzzHistograms(f *testing.F) {
	f.Add([]byte(success("matrix", nativeSeries(sparse, bothSigns, custom))))
	f.Add([]byte(success("matrix", nativeSeries(`{"count":"1","sum":"1","buckets":[null]}`))))
	f.Add([]byte(success("matrix", nativeSeries(`null`))))
	f.Add([]byte(success("matrix", strings.ReplaceAll(classicSeries("0.1", "4 3 NaN", "0.25", "7 -1 1", "+Inf", "5 9 3"), `"le"`, `"LE"`))))
	f.Fuzz(func(t *testing.T, body []byte) {
		// Serve the same body for both queries. LE becomes a bucket label only for the classic query.
		next := roundTripper(func(r *http.Request) (*http.Response, error) {
			_ = r.ParseForm()
			text := string(body)
			if strings.HasPrefix(r.Form.Get("query"), "d_bucket{") {
				text = strings.ReplaceAll(text, `"LE"`, `"le"`)
			}
			return transport{body: []byte(text)}.RoundTrip(r)
		})
		histograms, err := withTransport(t, next).Histograms(t.Context(), "d", shopOwners([]string{"p"}), noon, noon.Add(time.Minute))
		if err != nil && len(histograms) > 0 {
			t.Errorf("got both histograms and error %v", err)
		}
		for _, h := range histograms {
			if len(h.Samples) == 0 {
				t.Errorf("a histogram without samples: %v", h.Labels)
			}
			for _, d := range h.Samples {
				checkDistribution(t, d)
			}
		}
	})
}

// checkDistribution checks the invariants of a histogram sample.
func checkDistribution(t *testing.T, d metrics.Distribution) {
	t.Helper()
	if !d.Time.After(noon) || d.Time.After(noon.Add(time.Minute)) {
		t.Errorf("got a sample outside the time range: %v", d.Time)
	}
	sum, bound := 0.0, math.Inf(-1)
	for _, b := range d.Buckets {
		if !(b.Count > 0) || !(b.Lower >= bound) || !(b.Upper > b.Lower) {
			t.Errorf("bucket %v after bound %v", b, bound)
		}
		sum, bound = sum+b.Count, b.Upper
	}
	if !(d.Count >= 0) || math.IsInf(d.Count, 0) || sum > d.Count*(1+1e-9) {
		t.Errorf("%v events, of which %v are in buckets", d.Count, sum)
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }
