package evaluate

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

func TestRenamedSeries(t *testing.T) {
	const labels = `{handler="/items",status="200"}`
	stable := counterAndHistogram(stablePair, 2, 1)
	histogram := counter(canaryPair, "http_server_duration_seconds", 1)
	histogram.buckets = stable[1].buckets
	jobs := httpErrors(func(m *v1alpha1.RatioMetric) { m.Bad, m.Total = `jobs_total{result="failed"}`, "jobs_total" })
	withProbes := func(r *metrics.Request) { r.Probes = []metrics.Probe{{Path: "/healthz", Period: 10 * time.Second}} }
	for name, tc := range map[string]struct {
		added  []exported
		metric v1alpha1.Metric
		change func(*metrics.Request)
		// want is the new name, or empty if the canary must look harmful.
		want string
	}{
		"Similar":       {[]exported{counter(canaryPair, "http_server_requests_total"+labels, 1)}, httpErrors(), withProbes, "http_server_requests_total"},
		"OtherLibrary":  {[]exported{counter(canaryPair, "web_request_seconds_count"+labels, 1)}, httpErrors(), withProbes, "web_request_seconds_count"},
		"WithoutARoute": {[]exported{counter(canaryPair, "http_server_requests_total"+labels, 1)}, httpErrors(), withoutRoute, "http_server_requests_total"},
		"Histogram":     {[]exported{histogram}, httpLatency(), withProbes, "http_server_duration_seconds"},
		"Jobs":          {[]exported{counter(stablePair, `jobs_total{result="ok"}`, 1), counter(canaryPair, `app_jobs_total{result="ok"}`, 1)}, jobs, withoutRoute, "app_jobs_total"},
		"InBoth":        {[]exported{counter(everyPod, "http_server_requests_total"+labels, 1)}, httpErrors(), withProbes, ""},
		"OnlyProbes":    {[]exported{counter(canaryPair, `http_server_requests_total{handler="/healthz"}`, 0.1)}, httpErrors(), withProbes, ""},
		"Panics":        {[]exported{counter(canaryPair, "http_panics_total", 1)}, httpErrors(), withProbes, ""},
		"Calls":         {[]exported{counter(canaryPair, "http_client_requests_total"+labels, 1)}, httpErrors(), withProbes, ""},
	} {
		t.Run(name, func(t *testing.T) {
			series := append(tc.added, stable...)
			held := untilStopped(t, series, tc.metric, tc.change)
			if held.Doubt == "" {
				t.Fatalf("got %s %q, want a doubt", held.Step, held.Message)
			}
			if isRenamed := held.Findings[0].Type == v1alpha1.FindingRenamed; isRenamed != (tc.want != "") {
				t.Fatalf("got the doubt %q, want the new name %q", held.Doubt, tc.want)
			}
			if tc.want != "" && (!strings.Contains(held.Doubt, tc.want+" instead of") || !strings.Contains(held.Doubt, "update the template")) {
				t.Errorf("got the doubt %q, want %s and the remedy", held.Doubt, tc.want)
			}

			accept := func(r *metrics.Request) {
				tc.change(r)
				r.Accepted = held.Findings
			}
			eachVerdict(t, series, tc.metric, accept, func(age time.Duration, v metrics.Verdict) {
				if v.Doubt != "" || v.Wait.For != "" || v.Value == pass || v.IsIdle() && age >= minStepAge {
					t.Fatalf("%s after the acceptance: got %s %q and a wait for %q", age, v.Reason, v.Message, v.Wait.For)
				}

				// Requests under the old name will never come, so the step must not wait for them.
				mayEnd := tc.want != "" && age >= 2*minStepAge
				if (v.Step == pass) != mayEnd || mayEnd && !v.IsBlind {
					t.Fatalf("%s after the acceptance: the step has %s, blind %t; want it to end blind: %t", age, v.Step, v.IsBlind, mayEnd)
				}
			})
		})
	}
}
