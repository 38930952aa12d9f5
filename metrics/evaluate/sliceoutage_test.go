package evaluate

import (
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// failingBetween returns the series of an endpoint that fails a share of its requests for a time.
func failingBetween(owners, handler string, rate, share, from, to float64) []exported {
	good, bad := answers(owners, handler, "200", rate), answers(owners, handler, "500", share*rate).during(from, to)
	good.value = func(t float64) float64 { return rate*t - bad.value(t) }
	return []exported{good, bad}
}

func TestWaitForSliceOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		series []exported
		next   int32
		want   bool
	}{
		"Shared":      {failingBetween(everyPod, "/pay", 5, 0.5, 300, 900), v1alpha1.FullWeight, true},
		"Over":        {failingBetween(everyPod, "/pay", 5, 0.5, 100, 300), v1alpha1.FullWeight, false},
		"AsAlways":    {failingBetween(everyPod, "/pay", 5, 0.5, -4000, 900), v1alpha1.FullWeight, false},
		"EarlierStep": {failingBetween(everyPod, "/pay", 5, 0.5, 300, 900), 7500, false},
		"OnlyStable":  {append(failingBetween(stablePair, "/pay", 5, 0.5, 300, 900), answers(canaryPair, "/pay", "200", 5)), v1alpha1.FullWeight, false},
	} {
		r := sliceRequest(httpErrors(slicedBy("handler")), 360)
		r.NextWeight = tc.next
		got := verdictOf(t, evaluatorOn(busyApp(tc.series...)), r).Wait
		if waits := got.Until.After(r.Now) && strings.Contains(got.For, "outage of /pay"); waits != tc.want {
			t.Errorf("%s: got %+v, want a wait for the outage: %t", name, got, tc.want)
		}
	}
}

func TestDeclineOfOneSlice(t *testing.T) {
	pay := func(share, from float64) []exported { return failingBetween(canaryPair, "/pay", 10, share, from, 900) }
	items := func(share float64) []exported { return failingBetween(canaryPair, "/items", 90, share, 240, 900) }
	for name, tc := range map[string]struct {
		pay, items []exported
		at         float64
		slice      string
		isBrief    bool
	}{
		"DidWellAtFirst":   {pay(0.3, 240), items(0), 400, "/pay", true},
		"BeganWithTheStep": {pay(0.3, 120), items(0), 400, "/pay", false},
		"HasLasted":        {pay(0.3, 240), items(0), 600, "/pay", false},
		"OthersAreWorse":   {pay(0.15, 240), items(0.04), 400, "", false},
		"MostRequests":     {pay(0, 240), items(0.3), 400, "", false},
	} {
		stable := []exported{answers(stablePair, "/pay", "200", 10).during(-4000, 120), answers(stablePair, "/items", "200", 90).during(-4000, 120)}
		r := sliceRequest(httpErrors(slicedBy("handler")), tc.at)
		r.StepStart, r.AllTraffic, r.Weight = after(120), true, v1alpha1.FullWeight
		got := verdictOf(t, evaluatorOn(&app{series: slices.Concat(stable, tc.pay, tc.items)}), r)
		if d := got.FailedDecline(); d == nil || d.Slice != tc.slice || d.IsBrief != tc.isBrief || !strings.Contains(got.Message, tc.slice) {
			t.Errorf("%s: got %+v, want a failure with Slice %q and IsBrief %t", name, d, tc.slice, tc.isBrief)
		}
	}
}
