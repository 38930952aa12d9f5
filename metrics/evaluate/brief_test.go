package evaluate

import "testing"

func TestBriefFailure(t *testing.T) {
	for name, tc := range map[string]struct {
		share, from, at float64
		limit           string
		want            bool
	}{
		"has just begun":      {share: 0.3, from: 120, at: 160, want: true},
		"above a limit":       {share: 0.3, from: 120, at: 160, limit: "1%", want: true},
		"began with the step": {share: 0.3, at: 40},
		"has lasted":          {share: 0.04, from: 120, at: 235},
	} {
		f := fixture{scrape: 15, pods: withPods(fleet(4, -4000, 20, 0.001), failingOnly(steady("canary", 0, 80, tc.share), tc.from, 900))}
		r := f.request(tc.at, template(errorRate(tc.limit)))
		r.AllTraffic = true
		got, err := f.evaluator().Evaluate(t.Context(), r)
		if d := got.FailedDecline(); err != nil || d == nil || d.IsBrief != tc.want {
			t.Errorf("%s: got %+v and error %v, want a failure with IsBrief %t", name, d, err, tc.want)
		}
	}
}

// A quiet stable version may not have the requests to show an outage before it ends.
func TestFewErrorsAtFullLoadAreBrief(t *testing.T) {
	for from, want := range map[float64]bool{400: true, 200: false} {
		f := fixture{scrape: 15, pods: withPods(fleet(2, -4000, 0.5, 0.001), failingOnly(steady("canary", 0, 1, 0.06), from, 900))}
		r := f.request(690, template(errorRate("")))
		r.AllTraffic, r.StepStart = true, after(400)
		got := verdictOf(t, f.evaluator(), r)
		if d := got.FailedDecline(); d == nil || d.IsBrief != want {
			t.Errorf("errors from %g s on: got %+v, want a failure with IsBrief %t", from, d, want)
		}
	}
}
