package decide

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestRecheckAfterSlowRollback checks that only the time after a rollback that starts pods can show an outage.
func TestRecheckAfterSlowRollback(t *testing.T) {
	failed, ended := now.Add(-time.Hour), now.Add(-time.Minute)
	for since, want := range map[time.Time]bool{failed: false, ended: true} {
		st := settled(atRest("wc", "cc", func(in *Input) {
			rolledBack(in)
			st := &in.Rollout.Status
			st.Release.Recheck = v1alpha1.RecheckStatus{StartTime: micro(failed), Metric: "errors", Excess: 250000}
			st.Record.Capacity, st.History[0].EndTime = v1alpha1.CapacityReplace, gate.Second(ended)
			in.Verdict, in.Target.PausedBy = onStable(micro(since), 0.25), v1alpha1.PausedByRollback
		}))
		if got := st.History[0].Outage; got != want {
			t.Errorf("errors since %s: outage is %t, want %t", since, got, want)
		}
	}
}

func TestNoRecheckOfKeptPods(t *testing.T) {
	for policy, want := range map[v1alpha1.FailurePolicy]bool{"": true, v1alpha1.FailureHold: false} {
		in := onlyUpdatedPodFails()
		in.Verdict.Lone, in.Verdict.Declines, in.Rollout.Spec.OnFailure = false, []evidence.Decline{{IsFailure: true}}, policy
		if got := settled(in).Release.Recheck.StartTime != nil; got != want {
			t.Errorf("onFailure %q: recheck is %t, want %t", policy, got, want)
		}
	}
}

func TestRecheckOfBriefFailure(t *testing.T) {
	type result struct {
		release       int64
		outage, brief bool
	}
	for name, tc := range map[string]struct {
		age     time.Duration
		excess  float64
		isBrief bool
		want    result
	}{
		"stable does well":       {4 * time.Minute, 0, true, result{4, true, true}},
		"but not for long":       {time.Minute, 0, true, result{3, false, false}},
		"stable fails as much":   {time.Minute, 0.25, true, result{3, true, false}},
		"stable fails a little":  {4 * time.Minute, 0.01, true, result{3, false, false}},
		"the failure has lasted": {4 * time.Minute, 0, false, result{3, false, false}},
	} {
		st := settled(atRest("wc", "cc", func(in *Input) {
			rolledBack(in)
			r := gate.RecheckOf(&gate.Verdict{Declines: []evidence.Decline{{Metric: "errors", Excess: 0.25, IsFailure: true, IsBrief: tc.isBrief}}}, now.Add(-tc.age))
			in.Rollout.Status.Release.Recheck, in.Verdict, in.Target.PausedBy = r, onStable(r.StartTime, tc.excess), v1alpha1.PausedByRollback
		}))
		if got := (result{st.Release.Number, st.History[0].Outage, st.History[0].Brief}); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}

// TestReleaseAfterBriefFailure checks that the second release stays longer at full weight, and is the last.
func TestReleaseAfterBriefFailure(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Status.History = []v1alpha1.HistoryEntry{{Number: 2, Revision: "wc", Outage: true, Brief: true}}
		in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", Value: v1alpha1.VerdictFail, Declines: []evidence.Decline{{IsFailure: true, IsBrief: true}}}
	})
	last := in.Rollout.DeepCopy()
	last.Spec.Steps, last.Status.Release.StepIndex, last.Status.Record.DesiredWeight = nil, 4, v1alpha1.FullWeight
	if got := Terms(last, 10, v1alpha1.ProviderGatewayAPI).Hold; got != 15*time.Minute {
		t.Errorf("the last default step lasts %s, want 15m", got)
	}
	if r := settled(in).Release; r.FailedRevision != "wc" || r.Recheck.StartTime != nil {
		t.Errorf("got %+v, want a final failure", r)
	}
}

func TestRecheckOfOneSlice(t *testing.T) {
	slow := evidence.Decline{Metric: "latency", Excess: 0.01, IsProven: true, IsFailure: true, IsBrief: true, Slice: "/pay"}
	for name, tc := range map[string]struct {
		outages int
		errors  evidence.Decline
		metric  string
		isBrief bool
	}{
		"first release":           {0, evidence.Decline{}, "latency", true},
		"second release":          {1, evidence.Decline{}, "latency", false},
		"third release":           {2, evidence.Decline{}, "", false},
		"all slices fail too":     {1, evidence.Decline{IsFailure: true}, "", false},
		"errors show it better":   {0, evidence.Decline{Excess: 0.03, IsProven: true, Slice: "/pay"}, "errors", true},
		"errors in another slice": {0, evidence.Decline{Excess: 0.03, IsProven: true, Slice: "/items"}, "latency", true},
	} {
		tc.errors.Metric = "errors"
		got := settled(release(func(in *Input) {
			in.Rollout.Status.History = []v1alpha1.HistoryEntry{{Number: 2, Revision: "wc", Outage: true}, {Number: 1, Revision: "wc", Outage: true}}[:tc.outages]
			in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", Value: v1alpha1.VerdictFail, Declines: []evidence.Decline{slow, tc.errors}}
		})).Release.Recheck
		if got.Metric != tc.metric || got.Brief != tc.isBrief {
			t.Errorf("%s: got %+v, want the metric %q and Brief %t", name, got, tc.metric, tc.isBrief)
		}
	}
}
