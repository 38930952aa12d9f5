package evaluate

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// gateway is a fake source that implements RequestsByService.
type gateway struct {
	metrics.Source
	series   []metrics.Series
	ok       bool
	err      error
	services []string
	// mesh and meshErr are the results of Counters.
	mesh    map[v1alpha1.Selector][]metrics.Series
	meshErr error
}

func (g *gateway) Counters(_ context.Context, s v1alpha1.Selector, _ metrics.Owners, _, _ time.Time) ([]metrics.Series, error) {
	return g.mesh[s], g.meshErr
}

func (g *gateway) RequestsByService(_ context.Context, _ string, services []string, _, _ time.Time) ([]metrics.Series, bool, error) {
	g.services = services
	return g.series, g.ok, g.err
}

// gatewaySeries returns a gateway's series for a Service, given pairs of seconds and values.
func gatewaySeries(service, instance string, pairs ...float64) metrics.Series {
	s := metrics.Series{Owner: service, Labels: map[string]string{"instance": instance}}
	for i := 0; i < len(pairs); i += 2 {
		s.Samples = append(s.Samples, metrics.Sample{Time: after(pairs[i]), Value: pairs[i+1]})
	}
	return s
}

func TestMeasureShare(t *testing.T) {
	cases := map[string]struct {
		reason string
		series []metrics.Series
		want   Share
		weight int32
	}{
		"Nothing":   {reason: "no request, no share"},
		"Split":     {reason: "the share is computed from increases between scrapes", series: []metrics.Series{gatewaySeries("web", "g1", 5, 1000, 20, 1950), gatewaySeries("web-canary", "g1", 5, 10, 20, 60)}, want: Share{Canary: 50, Total: 1000}, weight: 500},
		"Before":    {reason: "requests before the first scrape may have been routed at another weight", series: []metrics.Series{gatewaySeries("web", "g1", 5, 1000), gatewaySeries("web-canary", "g1", 5, 10)}},
		"New":       {reason: "a series that begins after the first scrape began at zero", series: []metrics.Series{gatewaySeries("web", "g1", 5, 1000, 20, 1095), gatewaySeries("web-canary", "g1", 20, 5)}, want: Share{Canary: 5, Total: 100}, weight: 500},
		"Instances": {reason: "each gateway has its own first scrape", series: []metrics.Series{gatewaySeries("web", "g1", 5, 0, 20, 90), gatewaySeries("web-canary", "g2", 12, 7, 27, 17)}, want: Share{Canary: 10, Total: 100}, weight: 1000},
		"Reset":     {reason: "a gateway that restarts", series: []metrics.Series{gatewaySeries("web", "g1", 5, 1000, 20, 90), gatewaySeries("web-canary", "g1", 5, 10, 20, 10)}, want: Share{Total: 90}},
		"AllCanary": {reason: "at full weight", series: []metrics.Series{gatewaySeries("web-canary", "g1", 5, 0, 20, 10)}, want: Share{Canary: 10, Total: 10}, weight: 10000},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			g := &gateway{series: tc.series, ok: true}
			got, ok, err := MeasureShare(t.Context(), g, "shop", []string{"web"}, []string{"web-canary"}, begin, after(30))
			if err != nil || !ok {
				t.Fatalf("got %t, %v", ok, err)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
			if got.Weight() != tc.weight {
				t.Errorf("%s: got a weight of %s, want %s", tc.reason, v1alpha1.FormatWeight(got.Weight()), v1alpha1.FormatWeight(tc.weight))
			}
			if diff := cmp.Diff([]string{"web", "web-canary"}, g.services); diff != "" {
				t.Errorf("-want, +got:\n%s", diff)
			}
		})
	}
	if _, ok, err := MeasureShare(t.Context(), &gateway{}, "shop", nil, nil, begin, after(30)); ok || err != nil {
		t.Errorf("a source that does not count by Service: got %t, %v", ok, err)
	}
	failure := errors.New("down")
	if _, _, err := MeasureShare(t.Context(), &gateway{ok: true, err: failure}, "shop", nil, nil, begin, after(30)); !errors.Is(err, failure) {
		t.Errorf("got %v", err)
	}
}

func TestShareConsistent(t *testing.T) {
	s := Share{Canary: 52, Total: 1000}
	if !s.Consistent(500) || s.Consistent(2500) || s.Consistent(0) {
		t.Errorf("52 of 1000: plausible at 5%%, not at 25%% nor at 0%%: got %t, %t, %t", s.Consistent(500), s.Consistent(2500), s.Consistent(0))
	}
}

func TestShareInMesh(t *testing.T) {
	type mesh = map[v1alpha1.Selector][]metrics.Series
	split := func(canary float64) []metrics.Series {
		return []metrics.Series{gatewaySeries("web", "g", 5, 0, 20, 100-canary), gatewaySeries("web-canary", "g", 5, 0, 20, canary)}
	}
	request := metrics.Request{
		StableServices: []string{"web"}, CanaryServices: []string{"web-canary"}, Now: after(30),
		Requests: &metrics.RequestCounters{Total: []v1alpha1.Selector{"total"}, Started: []v1alpha1.Selector{"started"}},
	}
	for name, tc := range map[string]struct {
		source gateway
		want   Share
		ok     bool
	}{
		"Default":        {gateway{mesh: mesh{"total": split(80)}}, Share{Canary: 80, Total: 100, IncludesUnrouted: true}, true},
		"StableHangs":    {gateway{mesh: mesh{"total": split(80), "started": split(50)}}, Share{Canary: 50, Total: 100, IncludesUnrouted: true}, true},
		"Configured":     {gateway{ok: true, series: split(5), mesh: mesh{"total": split(1)}}, Share{Canary: 5, Total: 100}, true},
		"GatewayInFront": {gateway{ok: true, series: split(0), mesh: mesh{"total": split(5)}}, Share{Canary: 5, Total: 100, IncludesUnrouted: true}, true},
		"NoMeshedCaller": {gateway{ok: true, series: split(0)}, Share{Canary: 0, Total: 100}, true},
		"Down":           {gateway{meshErr: &metrics.Error{Failure: metrics.SourceUnavailable}}, Share{}, true},
		"Isolated":       {gateway{meshErr: &metrics.Error{Failure: metrics.BadQuery}}, Share{}, false},
	} {
		got, ok, err := MeasureRelease(t.Context(), &tc.source, request, begin)
		if got != tc.want || ok != tc.ok || !errors.Is(err, tc.source.meshErr) {
			t.Errorf("%s: got %+v, %t, %v, want %+v, %t", name, got, ok, err, tc.want, tc.ok)
		}
	}
}

// steadyGateway counts three requests a second for stable. For the canary it counts one, and three after an hour.
type steadyGateway struct {
	metrics.Source
	// read is the range of the last query.
	read time.Duration
}

func (g *steadyGateway) RequestsByService(_ context.Context, _ string, _ []string, start, end time.Time) ([]metrics.Series, bool, error) {
	var stable, canary []float64
	for at := 15.0; !after(at).After(end); at += 15 {
		if after(at).After(start) {
			stable, canary = append(stable, at, 3*at), append(canary, at, at+2*max(0, at-3600))
		}
	}
	g.read = end.Sub(start)
	return []metrics.Series{gatewaySeries("web", "a", stable...), gatewaySeries("web-canary", "a", canary...)}, true, nil
}

func TestShareReadsOnlyNewSamples(t *testing.T) {
	g, e := &steadyGateway{}, New(nil)
	r := metrics.Request{StableServices: []string{"web"}, CanaryServices: []string{"web-canary"}, StepStart: begin}
	for seconds := 60.0; seconds <= 7500; seconds += 60 {
		r.Now = after(seconds)
		start := after(max(0, seconds-3600))
		want, _, _ := MeasureRelease(t.Context(), g, r, start)
		got, ok, err := e.MeasureRelease(t.Context(), g, r, start)
		// A new read cannot count the first scrape of its range.
		if extra := got.Total - want.Total; !ok || err != nil || extra < 0 || extra > 6*15 || got.Canary < want.Canary || got.Canary > want.Canary+extra || g.read > 2*time.Minute {
			t.Fatalf("after %v s: got %+v and error %v from %s of samples, want %+v", seconds, got, err, g.read, want)
		}
	}
}
