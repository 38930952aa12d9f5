package decide

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestRollbackSaysWhatWasHandled(t *testing.T) {
	const failed = "the analysis failed: too many errors"
	const period = " between 2026-03-02T10:02:11Z and 2026-03-02T10:03:12Z, according to messages_total"
	start := time.Date(2026, 3, 2, 10, 2, 11, 0, time.UTC)
	for name, tc := range map[string]struct {
		events int64
		routed bool
		want   string
	}{
		"Many":    {events: 18402, want: failed + ". The canary handled at least 18402 events" + period},
		"One":     {events: 1, want: failed + ". The canary handled at least 1 event" + period},
		"Unknown": {want: failed},
		"Routed":  {events: 18402, routed: true, want: failed},
	} {
		in := release(func(in *Input) {
			if !tc.routed {
				in.Rollout.Spec.Traffic, in.Route = nil, nil
				in.Provider, in.Rollout.Status.Traffic.Provider = v1alpha1.ProviderKubernetes, v1alpha1.ProviderKubernetes
			}
			in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
			in.Verdict = &evidence.Verdict{
				Release: 3, Revision: "wc", Value: v1alpha1.VerdictFail, Message: "too many errors",
				Metrics: []v1alpha1.MetricStatus{{Name: "errors", CanaryValue: "20%", Decisive: true}},
				Handled: evidence.Handled{Events: tc.events, Series: "messages_total", Start: start, End: start.Add(time.Minute + time.Millisecond)},
			}
		})
		st := settled(in)
		if _, want, _ := strings.Cut(tc.want, ". "); !strings.Contains(st.Wait.Detail, want) {
			t.Errorf("%s: the detail %q lacks %q", name, st.Wait.Detail, want)
		}
		if got := st.Release.Message; got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
