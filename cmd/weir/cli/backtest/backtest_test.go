package backtest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

func TestSameVersionPods(t *testing.T) {
	at := func(pods ...string) evaluate.Lives {
		found := evaluate.Lives{}
		for _, pod := range pods {
			found[pod] = [2]time.Time{}
		}
		return found
	}
	cases := map[string]struct {
		reason      string
		first, last evaluate.Lives
		want        []string
	}{
		"Gone":     {"pods that came or went are excluded", at("web-a-1", "web-a-2", "web-a-3"), at("web-a-2", "web-a-3", "web-a-4"), []string{"web-a-2", "web-a-3"}},
		"Versions": {"pods of two versions are not alike", at("web-a-1", "web-b-1", "web-b-2"), at("web-a-1", "web-b-1", "web-b-2"), []string{"web-b-1", "web-b-2"}},
		"Even":     {"a tie is broken deterministically", at("web-b-1", "web-a-1"), at("web-a-1", "web-b-1"), []string{"web-a-1"}},
		"None":     {"no pod ran at both times", at(), at("web-a-1"), nil},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, sameVersionPods(tc.first, tc.last)); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

func TestCanarySets(t *testing.T) {
	pods := []string{"a", "b", "c", "d"}
	gauge := Subject{Templates: []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Gauge: &v1alpha1.GaugeMetric{}}}}}}}
	cases := map[string]struct {
		reason  string
		subject Subject
		pods    []string
		limit   int
		turn    int
		want    [][]string
	}{
		"All":   {"each pod is the canary once", Subject{}, pods, 9, 0, [][]string{{"a"}, {"b"}, {"c"}, {"d"}}},
		"Some":  {"the number of runs is limited", Subject{}, pods, 2, 0, [][]string{{"a"}, {"c"}}},
		"Turn":  {"the next turn selects other pods", Subject{}, pods, 2, 1, [][]string{{"b"}, {"d"}}},
		"Gauge": {"gauges need two pods", gauge, pods, 9, 0, [][]string{{"a", "b"}, {"b", "c"}, {"c", "d"}, {"d", "a"}}},
		"Alone": {"a single pod has nothing to compare with", Subject{}, pods[:1], 9, 0, nil},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, tc.subject.canarySets(tc.pods, tc.limit, tc.turn)); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// counting is a source with one sample per pod and minute. It counts its queries.
type counting struct{ queries int }

func (c *counting) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	c.queries++
	var all []metrics.Series
	for _, pod := range owners.Names {
		s := metrics.Series{Owner: pod, Labels: map[string]string{"__name__": string(selector), "pod": pod}}
		for at := start.Truncate(time.Minute).Add(time.Minute); !at.After(end); at = at.Add(time.Minute) {
			s.Samples = append(s.Samples, metrics.Sample{Time: at, Value: float64(at.Unix())})
		}
		if len(s.Samples) > 0 {
			all = append(all, s)
		}
	}
	return all, nil
}

func (c *counting) Histograms(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Histogram, error) {
	series, err := c.Counters(ctx, selector, owners, start, end)
	var all []metrics.Histogram
	for _, s := range series {
		h := metrics.Histogram{Owner: s.Owner, Labels: s.Labels}
		for _, sample := range s.Samples {
			h.Samples = append(h.Samples, metrics.Distribution{Time: sample.Time, Count: sample.Value})
		}
		all = append(all, h)
	}
	return all, err
}

func (c *counting) Values(_ context.Context, _, query string, queryRange metrics.QueryRange) ([]metrics.Value, error) {
	c.queries++
	values := make([]metrics.Value, queryRange.Count)
	for i := range values {
		at := queryRange.Start.Add(time.Duration(i) * queryRange.Step)
		values[i] = metrics.Value{Time: at, Value: float64(at.Unix() + int64(len(query)))}
	}
	return values, nil
}

func (c *counting) RequestsByService(context.Context, string, []string, time.Time, time.Time) ([]metrics.Series, bool, error) {
	return nil, false, nil
}

// TestCachingSource checks that the cache returns the same data as its source, with far fewer queries.
func TestCachingSource(t *testing.T) {
	source, direct := &counting{}, &counting{}
	cached := newCachingSource(source, "shop")
	ctx, pods := t.Context(), []string{"a", "b", "c"}
	for stretch := range 3 {
		begin := noon.Add(time.Duration(stretch) * 30 * time.Minute)
		cached.advance(begin, begin.Add(30*time.Minute), pods)
		for _, owners := range []metrics.Owners{{Names: pods[:1]}, {Names: pods[1:]}} {
			for _, from := range []time.Duration{-65 * time.Minute, -5 * time.Minute, 0, 7 * time.Minute} {
				start, end := begin.Add(from), begin.Add(from+20*time.Minute)
				what := fmt.Sprintf("stretch %d, %v from %s", stretch, owners.Names, from)
				want, _ := direct.Counters(ctx, "requests", owners, start, end)
				got, err := cached.Counters(ctx, "requests", owners, start, end)
				if diff := cmp.Diff(want, got); diff != "" || err != nil {
					t.Errorf("%s: %v, -source, +cache:\n%s", what, err, diff)
				}
				times, _ := direct.Histograms(ctx, "durations", owners, start, end)
				durations, err := cached.Histograms(ctx, "durations", owners, start, end)
				if diff := cmp.Diff(times, durations); diff != "" || err != nil {
					t.Errorf("%s: %v, -source, +cache of histograms:\n%s", what, err, diff)
				}
			}
		}
		for first := 1; first < 40; first += 6 {
			queryRange := metrics.QueryRange{Start: begin.Add(time.Duration(first) * 30 * time.Second), Step: 30 * time.Second, Count: 5}
			want, _ := direct.Values(ctx, "shop", "up", queryRange)
			got, err := cached.Values(ctx, "shop", "up", queryRange)
			if diff := cmp.Diff(want, got); diff != "" || err != nil {
				t.Errorf("evaluation %d: %v, -source, +cache:\n%s", first, err, diff)
			}
		}
	}
	// Allow for counters and histograms over the 70-minute lookback and three stretches, plus one Values
	// query per stretch.
	if limit := 4 + 2 + 8 + 8 + 3; source.queries > limit {
		t.Errorf("%d queries were sent, %d suffice", source.queries, limit)
	}
}

// TestUnreadCalls checks that a run does not count as passed if its calls cannot be read.
func TestUnreadCalls(t *testing.T) {
	subject := Subject{Templates: []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{
		{Type: v1alpha1.MetricNeighbors, Neighbors: &v1alpha1.NeighborsMetric{Calls: "calls_total"}},
	}}}}}
	source, pods := subject.cached(metrics.ConditionsOnly{}), []string{"a", "b"}
	source.advance(noon, noon.Add(5*time.Minute), pods)
	if r := new(Report); r.addRun(t.Context(), source, subject, pods, pods[:1]) == nil {
		t.Errorf("got %+v, want an error", r)
	}
}
