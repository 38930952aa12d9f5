package tally_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

var start = time.Unix(1_000_000, 0)

// source is a fake whose pods have been scraped every 15 seconds since an hour before start.
type source struct {
	metrics.Source
	// served and failed hold the requests per scrape, by pod.
	served, failed map[string]float64
	// restarted holds the time of each pod's counter reset.
	restarted map[string]time.Time
	down      bool
	asked     time.Duration
}

const scrape = 15 * time.Second

func (s *source) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, from, to time.Time) ([]metrics.Series, error) {
	if s.down {
		return nil, errors.New("down")
	}
	s.asked += to.Sub(from)
	var out []metrics.Series
	for _, pod := range owners.Names {
		for code, each := range map[string]float64{"200": s.served[pod] - s.failed[pod], "500": s.failed[pod]} {
			if selector == `requests_total{code="500"}` && code != "500" {
				continue
			}
			one := metrics.Series{Owner: pod, Labels: map[string]string{"__name__": "requests_total", "pod": pod, "code": code}}
			for at := start.Add(-time.Hour); !at.After(to); at = at.Add(scrape) {
				since := start.Add(-time.Hour)
				if again := s.restarted[pod]; !again.IsZero() && !at.Before(again) {
					since = again
				}
				if at.After(from) {
					one.Samples = append(one.Samples, metrics.Sample{Time: at, Value: each * float64(at.Sub(since)/scrape)})
				}
			}
			out = append(out, one)
		}
	}
	return out, nil
}

func selector(t *testing.T, text string) []promql.Selector {
	t.Helper()
	s, err := promql.ParseSelector(text)
	if err != nil {
		t.Fatal(err)
	}
	return []promql.Selector{s}
}

// TestHistory checks that the counts do not depend on how often Count is called.
func TestHistory(t *testing.T) {
	s := &source{
		served: map[string]float64{"a": 10, "b": 20}, failed: map[string]float64{"b": 1},
		restarted: map[string]time.Time{"a": start.Add(10 * time.Minute)},
	}
	m := tally.Measure{Bad: selector(t, `requests_total{code="500"}`), Total: selector(t, `requests_total`)}
	sel := tally.VersionSelector{Names: []string{"a", "b"}, Version: tally.Stable}
	count := func(h *tally.History, after time.Duration) tally.Counted {
		t.Helper()
		c, err := h.Count(t.Context(), m.Query(s, sel), sel.Names, start.Add(after))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	often := sel.History(start, 0)
	for after := time.Minute; after < 30*time.Minute; after += time.Minute {
		count(often, after)
	}
	s.down = true
	if _, err := often.Count(t.Context(), m.Query(s, sel), sel.Names, start.Add(30*time.Minute)); err == nil {
		t.Error("want an error from a source that is down")
	}
	s.down, s.asked = false, 0
	c := count(often, 30*time.Minute)
	if s.asked > 20*time.Minute {
		t.Errorf("the last of many evaluations reads %s of samples again", s.asked)
	}
	once := count(sel.History(start, 0), 30*time.Minute)
	for name, c := range map[string]tally.Counted{"often": c, "once": once} {
		// The total is inexact, because events can be lost around the start and the counter reset.
		if bad, total := c.Of(0).Since(start); bad != 120 || total < 3580 || total > 3600 {
			t.Errorf("counted %s: %v of %v failed, want 120 of about 3590", name, bad, total)
		}
		if c.Culprits[0] != "b" || len(c.Owners) != 2 || c.Interval != scrape || !c.Newest.Equal(start.Add(30*time.Minute)) {
			t.Errorf("counted %s: got %+v", name, c)
		}
	}
	if warm, cold := c.Serving(start, start.Add(time.Minute), 0); warm != 2 || cold {
		t.Errorf("%d pods serve, some cold: %t", warm, cold)
	}
}

// splitSource refuses the parts that have more than a minute of several pods.
type splitSource struct {
	source
	queries int
}

func (s *splitSource) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, from, to time.Time) ([]metrics.Series, error) {
	if s.queries++; len(owners.Names) > 1 && to.Sub(from) > time.Minute {
		return nil, allowance.ErrSplit
	}
	return s.source.Counters(ctx, selector, owners, from, to)
}

func TestPartsRecoverAfterALongRead(t *testing.T) {
	s := &splitSource{}
	m := tally.Measure{Bad: selector(t, `requests_total{code="500"}`), Total: selector(t, `requests_total`)}
	sel := tally.VersionSelector{Names: []string{"a", "b", "c", "d"}, Version: tally.Stable}
	h := sel.History(start, 0)
	for _, step := range []struct {
		seconds int
		isShort bool
	}{{480, false}, {495, true}, {700, false}, {720, false}, {735, true}} {
		s.queries = 0
		if _, err := h.Count(t.Context(), m.Query(s, sel), sel.Names, start.Add(time.Duration(step.seconds)*time.Second)); err != nil || step.isShort != (s.queries == 1) {
			t.Errorf("after %d s: got %v after %d queries", step.seconds, err, s.queries)
		}
	}
}

// TestPast checks the pod count, event rate and scrape interval read from the hour before a release.
func TestPast(t *testing.T) {
	s := &source{served: map[string]float64{"a": 10, "b": 20, "idle": 0}}
	m := tally.Measure{Bad: selector(t, `requests_total{code="500"}`), Total: selector(t, `requests_total`)}
	sel := tally.VersionSelector{Names: []string{"a", "b", "idle"}, Version: tally.Stable}
	reading := tally.NewPastReading(sel.Names, start, 0)
	if err := reading.ReadOn(t.Context(), m.Query(s, sel), start); err != nil {
		t.Fatal(err)
	}
	if size := reading.Size(); size > 12<<10 {
		t.Errorf("the reading holds %d bytes, want its events packed", size)
	}
	past := reading.Past(m.Thresholds(), start)
	if len(past.Rows) != 2 || past.Interval != scrape || past.Rate < 1.9 || past.Rate > 2.1 {
		t.Errorf("%d pods had events, %v a second, scraped every %s; want 2, 2 and %s", len(past.Rows), past.Rate, past.Interval, scrape)
	}
}

// TestShared checks that a selector for proxy counters covers the Services of both versions.
func TestShared(t *testing.T) {
	by := &metrics.RequestCounters{ServiceLabel: "service"}
	m := tally.Measure{Total: selector(t, `requests_total`), By: by, Bounds: []float64{1, 2}}
	sel := tally.VersionSelector{Owners: metrics.Owners{Namespace: "shop", NamespaceLabel: "namespace", Label: "service"}, Names: []string{"web-canary"}, Others: []string{"web"}, Version: tally.Canary}
	if !sel.Shared() || sel.Kind() != "Service" || sel.Key() == (tally.VersionSelector{}).Key() {
		t.Errorf("the version selector is %+v, of kind %s", sel, sel.Kind())
	}
	if m.Kind() != judge.Durations || m.Thresholds() != 2 || !m.IsHistogram() {
		t.Errorf("the measure is %+v", m)
	}
	if got, want := sel.Describe(m.Total), `requests_total{namespace="shop",service=~"web|web-canary"}`; got != want {
		t.Errorf("described as %s, want %s", got, want)
	}
}
