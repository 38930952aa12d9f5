package calls

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge/neighbors"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/metrics/promql"
)

var _ sumReader = &prometheus.Source{}

func TestNeighborNames(t *testing.T) {
	c := Counters{By: []string{"name"}, NamespaceLabel: "namespace", HostLabel: "host"}
	for _, tc := range [][4]string{
		{"payments", "shop", "", "payments"},
		{"payments-canary", "bank", "", "payments.bank"},
		{"payments", "unknown", "payments-canary.shop.svc.cluster.local", "payments"},
		{"PassthroughCluster", "unknown", "api.example.com:443", "api.example.com"},
		{"", "", "payments.bank.svc.cluster.local:80", "payments.bank"},
		{"unknown", "unknown", "unknown", unnamed},
	} {
		if got := c.neighbor(map[string]string{"name": tc[0], "namespace": tc[1], "host": tc[2]}, "shop"); got != tc[3] {
			t.Errorf("%q: got %q", tc, got)
		}
	}
}

func TestCounting(t *testing.T) {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	total, err := promql.ParseSelector("d_ms_count")
	if err != nil {
		t.Fatal(err)
	}
	// series takes pairs of seconds and values.
	series := func(name, job string, pairs ...float64) metrics.Series {
		s := metrics.Series{Owner: "p", Labels: map[string]string{"__name__": name, "job": job}}
		for i := 0; i < len(pairs); i += 2 {
			s.Samples = append(s.Samples, metrics.Sample{Time: start.Add(time.Duration(pairs[i] * float64(time.Second))), Value: pairs[i+1]})
		}
		return s
	}
	steady := series("d_ms_count", "web", 15, 100, 30, 101, 45, 102)
	for name, tc := range map[string]struct {
		series []metrics.Series
		want   neighbors.Counts
	}{
		"Reset":        {[]metrics.Series{series("d_ms_count", "web", 15, 100, 30, 3)}, neighbors.Counts{Total: 3}},
		"LongGap":      {[]metrics.Series{series("d_ms_count", "web", 15, 1, 200, 900, 215, 905)}, neighbors.Counts{Total: 5}},
		"NewSeries":    {[]metrics.Series{steady, series("d_ms_sum", "web", 45, 1000)}, neighbors.Counts{Total: 2, Seconds: 1}},
		"SplitPush":    {[]metrics.Series{steady, series("d_ms_sum", "web", 15.001, 9000)}, neighbors.Counts{Total: 2}},
		"ReadTwice":    {[]metrics.Series{steady, steady}, neighbors.Counts{Total: 2}},
		"ScrapedTwice": {[]metrics.Series{steady, series("d_ms_count", "web-canary", 16, 100, 31, 101)}, neighbors.Counts{Total: 2}},
	} {
		tracker := New(Release{Counters: Counters{Served: Selectors{Total: []promql.Selector{total}, Time: SumOf(total)}}})
		tracker.grid.until, tracker.grid.step = start, minStep
		pods := Pods{Aliases: map[string]string{"web-canary": "web"}, AliasedSince: start}
		windows, err := tracker.grid.advance(tracker.trim(tc.series, pods, start.Add(time.Hour)), 40)
		var got neighbors.Counts
		for _, w := range windows["p"] {
			got = got.Plus(w.Served)
		}
		if err != nil || got != tc.want || len(tracker.grid.targets) > 0 {
			t.Errorf("%s: got %+v and %v, and kept %d targets; want %+v", name, got, err, len(tracker.grid.targets), tc.want)
		}
	}
	if _, err := (&grid{}).advance(make([]metrics.Series, maxSeries+1), 1); err == nil || !strings.Contains(err.Error(), "select fewer") {
		t.Errorf("too many series: got %v", err)
	}
}

// Linkerd has series for each pod of a neighbor, so they keep changing in a long release.
func TestSeriesThatEnded(t *testing.T) {
	g := New(Release{PastEnd: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}).grid
	g.step = maxStep
	for round := range 12 {
		series := make([]metrics.Series, maxSeries/8)
		for i := range series {
			series[i] = metrics.Series{Labels: map[string]string{"dst_pod": strconv.Itoa(round*maxSeries + i)}, Samples: []metrics.Sample{{Time: g.until.Add(g.step)}}}
		}
		if _, err := g.advance(series, 1); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
}
