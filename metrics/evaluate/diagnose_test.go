package evaluate

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

func TestLastBucket(t *testing.T) {
	x := durations(everyPod, "", 20, 1, 0.99)
	x.buckets[1].Upper = math.Inf(1)
	got, err := Diagnose(t.Context(), &app{series: []exported{x}}, template(httpLatency()), metrics.Owners{Workload: "web"}, nil, after(600))
	if err != nil || !strings.Contains(fmt.Sprint(got), "add higher buckets") {
		t.Errorf("got %v, %v, want a finding about the last bucket", got, err)
	}
}

// countingApp counts the queries for counters other than up.
type countingApp struct {
	app
	all, ofAllPods int
}

func (a *countingApp) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	if selector != "up" {
		if a.all++; owners.Workload != "" {
			a.ofAllPods++
		}
	}
	return a.app.Counters(ctx, selector, owners, start, end)
}

func TestPreflightQueries(t *testing.T) {
	for name, want := range map[v1alpha1.Selector]string{"http_requests_total": "<nil>", "served_responses": "total: http_requests_total"} {
		source := &countingApp{app: app{series: []exported{answers(stablePair, "/", "200", 5)}}}
		for i := range 50 {
			source.series = append(source.series, counter(stablePair, fmt.Sprintf("store%d_requests_total", i), 1))
		}
		pods, written := metrics.Owners{Workload: "web"}, template(httpErrors(func(m *v1alpha1.RatioMetric) {
			m.Total, m.Bad, m.Refused = name, name+`{status=~"5.."}`, name+`{status=~"4.."}`
		}))
		empty, _, err := PreflightPods(t.Context(), source, written, pods, after(600))
		if empty == nil && err == nil {
			_, err = Diagnose(t.Context(), source, written, pods, nil, after(600))
		}
		if err != nil || !strings.Contains(fmt.Sprint(empty), want) || source.all != 2 || source.ofAllPods != 1 {
			t.Errorf("%s: got %v, %v after %d queries, %d of all pods; want %q after 2 and 1", name, empty, err, source.all, source.ofAllPods, want)
		}
	}
}
