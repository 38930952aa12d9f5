package plan

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func span(d time.Duration) metav1.Duration { return metav1.Duration{Duration: d} }

func TestPrintPlan(t *testing.T) {
	after := span(150 * time.Second)
	found := func(within time.Duration, share, events float64) Found {
		return Found{Within: span(within), Share: share, EventsPerHour: events}
	}
	cases := map[string]struct {
		reason string
		plan   Plan
		want   string
	}{
		"Steps": {
			reason: "each metric gets a row, and anything unusual gets a sentence",
			plan: Plan{Rollout: "web", Lasts: span(32 * time.Minute), Steps: []Step{
				{Weight: "1%", RequestsPerSecond: 0.02, End: EndUnproven, Lasts: span(5 * time.Minute), Metrics: []Metric{
					{Name: "errors", PassesAfter: &after, Found: []Found{found(time.Minute, 0, 0), found(30*time.Minute, 0.123, 0)}},
					{Name: "jobs", Found: []Found{found(time.Minute, 0, 0), found(30*time.Minute, 0, 4.4)}},
				}},
				{Weight: "100%", RequestsPerSecond: 2, End: EndPassed, Lasts: span(10 * time.Minute), Approvals: []string{"sre"}, Metrics: []Metric{
					{Name: "errors", Found: []Found{found(time.Minute, 0.0123, 0), found(10*time.Minute, 0.00123, 0)}},
				}},
			}, Warnings: []Warning{{Steps: []int{1, 2}, Metric: "jobs", Message: "no version can pass"}}},
			want: `STEP   WEIGHT   REQUESTS   LASTS          METRIC   PASSES AFTER   FOUND IN 1m   BY TIMEOUT
1/2    1%       1.2/min    5m, unproven   errors   2m30s          -             12%
                                          jobs     never          -             4/h
2/2    100%     2/s        10m            errors   -              1.2%          0.12%

A good version of web has passed all steps after 32m, plus the time for pod starts and approvals.
Step 2 then waits for the approval sre.
Unproven: the canary gets too few requests for a verdict in time. The step continues without one,
and the history records this.
Found: the smallest share of failed or slow requests that causes a rollback within that time. Each
step is calculated as if the release began with it. A dash means that no fault is found so soon.
Warning: jobs, steps 1, 2: no version can pass.
`,
		},
		"Alone": {
			reason: "a comparison finds nothing when there is nothing to compare with",
			plan: Plan{Rollout: "web", Lasts: span(10 * time.Minute), Steps: []Step{
				{Weight: "100%", RequestsPerSecond: 2, End: EndPassed, Lasts: span(10 * time.Minute), Metrics: []Metric{
					{Name: "errors", Found: []Found{found(10*time.Minute, 0, 0)}},
				}},
			}},
			want: `STEP   WEIGHT   REQUESTS   LASTS   METRIC   PASSES AFTER   FOUND IN 10m
1/1    100%     2/s        10m     errors   -              -

A good version of web has passed all steps after 10m, plus the time for pod starts and approvals.
Found: the smallest share of failed or slow requests that causes a rollback within that time. Each
step is calculated as if the release began with it. A dash means that no fault is found so soon.
At 100% there is no stable traffic to compare with, so only a metric with maxRatio finds a fault.
`,
		},
		"NoAnalysis": {
			reason: "without an analysis there is nothing to find",
			plan: Plan{Rollout: "web", Lasts: span(5 * time.Minute), Steps: []Step{
				{Weight: "100%", RequestsPerSecond: 20, End: EndPassed, Lasts: span(5 * time.Minute)},
			}},
			want: `STEP   WEIGHT   REQUESTS   LASTS
1/1    100%     20/s       5m

A good version of web has passed all steps after 5m, plus the time for pod starts and approvals.
`,
		},
		"Held": {
			reason: "a step that does not end by itself is mentioned first",
			plan: Plan{Rollout: "web", Lasts: span(30 * time.Minute), Steps: []Step{
				{Weight: "100%", RequestsPerSecond: 20, End: EndHeld, Lasts: span(30 * time.Minute), Message: "the analysis has come to no verdict"},
			}},
			want: `STEP   WEIGHT   REQUESTS   LASTS
1/1    100%     20/s       30m, then held

A good version of web is held at step 1 until somebody decides: the analysis has come to no verdict.
`,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var got strings.Builder
			if err := Print(&got, &tc.plan); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.want, got.String()); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}
