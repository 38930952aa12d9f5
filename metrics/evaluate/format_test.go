package evaluate

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// TestWorseText checks the message for a failed comparison.
func TestWorseText(t *testing.T) {
	histogram, err := promql.ParseSelector("istio_request_duration_milliseconds")
	if err != nil {
		t.Fatal(err)
	}
	seen := sides{canary: judge.Counts{Bad: 93, Total: 1862}, stable: judge.Counts{Bad: 9, Total: 17400}}
	ran := sides{canary: judge.Counts{Bad: 6, Total: 1500}, stable: judge.Counts{Bad: 1, Total: 9.4 * 3600}}
	cases := map[string]struct {
		reason     string
		comparison comparison
		seen       sides
		least      float64
		culprit    string
		want       string
	}{
		"Ratio":   {reason: "a ratio is shown as a share", seen: seen, least: 54.7, want: "5.0% bad (93 of 1862), stable 0.052% (9 of 17400). That is at least 54 times as many after allowing for chance; 1.25 times is tolerated"},
		"Widened": {reason: "the factor differs from the documented one", comparison: comparison{tolerated: judge.Margin{Relative: 1.7}}, seen: seen, least: 40, want: "5.0% bad (93 of 1862), stable 0.052% (9 of 17400). That is at least 40 times as many after allowing for chance; 1.7 times is tolerated, not 1.25, because this service's pods vary"},
		"Culprit": {reason: "one pod alone may be broken", seen: seen, least: 1.289, culprit: "web-2", want: "5.0% bad (93 of 1862), stable 0.052% (9 of 17400). That is at least 1.28 times as many after allowing for chance; 1.25 times is tolerated. Nearly all are from web-2"},
		"Latency": {reason: "a duration has a unit", comparison: comparison{measure: measure{tally.Measure{Total: []promql.Selector{histogram}, Bounds: []float64{100, 250}}}}, seen: seen, least: 999, want: "5.0% slower than 250ms (93 of 1862), stable 0.052% (9 of 17400). That is at least 100 times as many after allowing for chance; 1.25 times is tolerated"},
		"Count":   {reason: "a count is shown relative to pod run time", comparison: comparison{measure: measure{tally.Measure{PerTime: true}}}, seen: ran, least: 2.5, want: "6 in 25m of pods, stable 1 in 9h of pods. That is at least 2.5 times as many after allowing for chance; 1.25 times is tolerated"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			tc.comparison.configured, tc.comparison.tolerated.Relative = 1.25, max(1.25, tc.comparison.tolerated.Relative)
			got := tc.comparison.worseText(len(tc.comparison.Bounds)-1, tc.seen, tc.least, tc.culprit)
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
	big := sides{canary: judge.Counts{Bad: 123456, Total: 12345678}, stable: judge.Counts{Bad: 123456, Total: 123456789}}
	long := strings.Repeat("x", 63)
	if text := cases["Latency"].comparison.worseText(1, big, 1.28, long); len(text) > maxMetricMessage {
		t.Errorf("%d characters are cut off: %s", len(text)-maxMetricMessage, text)
	}
}

// TestDuration checks that thresholds are formatted in readable units.
func TestDuration(t *testing.T) {
	for name, bounds := range map[string]map[float64]string{
		"call_seconds":           {1.98e-05: "20µs", 0.00013: "130µs", 0.0034: "3.4ms", 0.05: "50ms", 0.25: "250ms", 2.5: "2.5s", 0: "0s"},
		"call_milliseconds":      {250: "250ms", 0.25: "250µs", 0.0198: "20µs"},
		"call_duration_of_sorts": {0.25: "0.25"},
	} {
		selector, err := promql.ParseSelector(name)
		if err != nil {
			t.Fatal(err)
		}
		for bound, want := range bounds {
			if got := (measure{tally.Measure{Total: []promql.Selector{selector}}}).duration(bound); got != want {
				t.Errorf("%v of %s: got %s, want %s", bound, name, got, want)
			}
		}
	}
}

func TestNumbers(t *testing.T) {
	got := []string{
		quantity(0.1234), quantity(950), quantity(134217728), quantity(2.5e9), quantity(12345),
		runTime(45), runTime(300), runTime(36000), plaintext.Span(2 * time.Minute), plaintext.Span(time.Hour), plaintext.Span(90 * time.Second),
	}
	want := []string{"0.123", "950", "134M", "2.5G", "12.3k", "45s of pods", "5m of pods", "10h of pods", "2m", "1h", "1m30s"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
}

func TestThousandsHaveNoExponent(t *testing.T) {
	for value, want := range map[float64]string{99.94: "99.9", 999.7: "1000", 2500: "2500"} {
		if got := quantity(value); got != want {
			t.Errorf("%v: got %s, want %s", value, got, want)
		}
	}
}
