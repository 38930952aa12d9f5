package decide

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// onStable returns a verdict in which stable's error rate has risen by excess since the given time.
func onStable(since *metav1.MicroTime, excess float64) *gate.Verdict {
	v := &gate.Verdict{Release: 3, Revision: "s1", StepStart: since.Time, Value: v1alpha1.VerdictNoFailure}
	if excess > 0 {
		v.Declines = []evidence.Decline{{Metric: "errors", Message: "many bad", Excess: excess, IsProven: true, IsFailure: true}}
	}
	return v
}

func TestRecheckBegins(t *testing.T) {
	declined := []evidence.Decline{{Metric: "errors", Excess: 0.25, IsFailure: true}}
	for name, tc := range map[string]struct {
		declines []evidence.Decline
		history  []v1alpha1.HistoryEntry
		want     v1alpha1.RecheckStatus
	}{
		"after a failure with all traffic":   {declines: declined, want: v1alpha1.RecheckStatus{StartTime: micro(now), Metric: "errors", Excess: 250000}},
		"not after a comparison with stable": {},
		"not a second time":                  {declines: declined, history: []v1alpha1.HistoryEntry{{Number: 2, Revision: "other"}, {Number: 1, Revision: "wc", Outage: true}}},
	} {
		st := settled(release(func(in *Input) {
			in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", Value: v1alpha1.VerdictFail, Declines: tc.declines}
			in.Rollout.Status.History = tc.history
		}))
		if diff := cmp.Diff(tc.want, st.Release.Recheck); diff != "" || st.Release.Stage != v1alpha1.StageRollingBack {
			t.Errorf("%s: stage %s, -want, +got:\n%s", name, st.Release.Stage, diff)
		}
	}
}

func TestRecheck(t *testing.T) {
	type result struct {
		Release           int64
		State             string
		Excused, Rechecks bool
	}
	for name, tc := range map[string]struct {
		age       time.Duration
		excess    float64
		wasOutage bool
		isBlind   bool
		isChance  bool
		hasNoPods bool
		want      result
	}{
		"stable fails as much":       {age: time.Minute, excess: 0.1, want: result{3, v1alpha1.ReasonHeld, true, true}},
		"stable fails a little":      {age: time.Minute, excess: 0.05, want: result{3, v1alpha1.ReasonRolledBack, false, true}},
		"stable fails too late":      {age: gate.RecheckTime, excess: 0.3, want: result{3, v1alpha1.ReasonRolledBack, false, false}},
		"the outage goes on":         {age: time.Hour, excess: 0.01, wasOutage: true, want: result{3, v1alpha1.ReasonHeld, true, true}},
		"nobody knows if it is over": {age: time.Hour, wasOutage: true, isBlind: true, want: result{3, v1alpha1.ReasonHeld, true, true}},
		"no pod could show it":       {age: time.Hour, wasOutage: true, hasNoPods: true, want: result{3, v1alpha1.ReasonHeld, true, true}},
		"it does not end":            {age: gate.LongestOutage, excess: 0.3, wasOutage: true, want: result{3, v1alpha1.ReasonRolledBack, true, false}},
		"it may be chance":           {age: time.Minute, excess: 0.3, isChance: true, want: result{3, v1alpha1.ReasonRolledBack, false, true}},
		"it is over":                 {age: time.Hour, wasOutage: true, want: result{4, v1alpha1.ReasonReleasing, true, false}},
	} {
		in := atRest("wc", "cc", func(in *Input) {
			rolledBack(in)
			st, since := &in.Rollout.Status, micro(now.Add(-tc.age))
			st.Release.Recheck, in.Target.PausedBy = v1alpha1.RecheckStatus{StartTime: since, Metric: "errors", Excess: 250000}, v1alpha1.PausedByRollback
			if in.Verdict = onStable(since, tc.excess); tc.isBlind {
				in.Verdict.Value, in.Verdict.MissingSince = v1alpha1.VerdictNoData, now
			}
			if tc.hasNoPods {
				in.Verdict.Value = v1alpha1.VerdictInconclusive
			}
			if tc.isChance {
				in.Verdict.Declines[0].IsProven = false
			}
			if tc.wasOutage {
				st.Release.Recheck.Outage, st.History[0].Outage = "errors: many bad", true
			}
		})
		st := settled(in)
		got := result{st.Release.Number, st.Conditions[0].Reason, st.History[0].Outage, st.Release.Recheck.StartTime != nil}
		if diff := cmp.Diff(tc.want, got); diff != "" || in.Rollout.Status.History[0].Outage != tc.wasOutage {
			t.Errorf("%s: the input has changed, or -want, +got:\n%s", name, diff)
		}
	}
}

// TestOutageBlamesNoVersion checks that a version rolled back in a shared outage can be pushed again.
func TestOutageBlamesNoVersion(t *testing.T) {
	st := settled(atRest("wc", "cc", func(in *Input) {
		in.Rollout.Status.History = atRest("wc", "cc", rolledBack).Rollout.Status.History
		in.Rollout.Status.History[0].Outage = true
	}))
	if st.Release.Stage != v1alpha1.StageProgressing {
		t.Errorf("the release is %s: %s", st.Release.Stage, st.Conditions[0].Message)
	}
}

func TestWatch(t *testing.T) {
	for name, tc := range map[string]struct {
		age         time.Duration
		excess      float64
		wasDegraded bool
		isRevert    bool
		findsLeaks  bool
		tool        v1alpha1.Tool
		want        metav1.ConditionStatus
		message     string
	}{
		"all is well":            {age: time.Minute, want: metav1.ConditionFalse, message: "until 2026-01-01T12:29:00Z"},
		"it gets worse":          {age: time.Minute, excess: 0.1, want: metav1.ConditionTrue, message: "errors: many bad. If the version is the cause, run 'kubectl weir undo web"},
		"under Git":              {age: time.Minute, excess: 0.1, tool: v1alpha1.ToolFlux, want: metav1.ConditionTrue, message: "in Git"},
		"after a revert":         {age: time.Minute, excess: 0.1, isRevert: true, want: metav1.ConditionTrue, message: "errors: many bad"},
		"the time is over":       {age: 30 * time.Minute, excess: 0.1},
		"but not while it's bad": {age: time.Hour, excess: 0.1, wasDegraded: true, want: metav1.ConditionTrue},
		"leaks take longer":      {age: time.Hour, findsLeaks: true, want: metav1.ConditionFalse, message: "until 2026-01-01T12:30:00Z"},
		"it recovers":            {age: 9 * time.Minute, wasDegraded: true, want: metav1.ConditionFalse},
	} {
		d := Decide(atRest("s1", "cs", func(in *Input) {
			st, since := &in.Rollout.Status, micro(now.Add(-tc.age))
			in.Rollout.Spec.Analysis, in.Rollout.Finalizers, st.Workload.ManagedBy = &v1alpha1.Analysis{}, nil, tc.tool
			in.FindsLeaks = tc.findsLeaks
			if st.Release.Watch.StartTime, in.Verdict = since, onStable(since, tc.excess); tc.wasDegraded {
				st.Release.Watch.Degraded = "errors: many bad"
			}
			st.History = []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultPromoted, Core: "cs", ReplacedCore: "old", Revert: tc.isRevert}}
		}))
		got := conditionOf(d.Status, v1alpha1.ConditionDegraded)
		if tc.isRevert && strings.Contains(got.Message, "undo") {
			t.Errorf("%s: the message offers the reverted version: %s", name, got.Message)
		}
		if got.Status != tc.want || !strings.Contains(got.Message, tc.message) || len(d.Effects) > 0 || d.Status.Conditions[0].Reason != v1alpha1.ReasonStable {
			t.Errorf("%s: got %+v with effects %v, want %q, %q and no effect", name, got, d.Effects, tc.want, tc.message)
		}
	}
}

// TestWatchWithoutData checks that the watch reports missing metrics and writes nothing else.
func TestWatchWithoutData(t *testing.T) {
	in := atRest("s1", "cs", func(in *Input) {
		in.Rollout.Spec.Analysis, in.Rollout.Finalizers, in.Rollout.Status.Release.Watch.StartTime = &v1alpha1.Analysis{}, nil, micro(now)
	})
	for i, tc := range []struct {
		value     v1alpha1.VerdictValue
		noControl bool
		want      metav1.ConditionStatus
	}{
		{v1alpha1.VerdictInconclusive, false, metav1.ConditionFalse},
		{v1alpha1.VerdictNoData, false, metav1.ConditionUnknown},
		{v1alpha1.VerdictPass, false, metav1.ConditionFalse},
		{v1alpha1.VerdictInconclusive, true, metav1.ConditionUnknown},
	} {
		in.Verdict = onStable(micro(now), 0)
		in.Verdict.Value, in.Verdict.NoControl = tc.value, tc.noControl
		in.Rollout.Status = *settled(in)
		if got := conditionOf(&in.Rollout.Status, v1alpha1.ConditionDegraded); got.Status != tc.want || Decide(in).Status != nil {
			t.Errorf("verdict %d: got %+v, want %s and no further write", i, got, tc.want)
		}
	}
}

// TestRevert checks which versions revertsWithin exempts from their approvals.
func TestRevert(t *testing.T) {
	// replaced returns the history entry of a past promotion of one core hash over another.
	replaced := func(old, core string, ago time.Duration, revert bool) v1alpha1.HistoryEntry {
		return v1alpha1.HistoryEntry{Result: v1alpha1.ResultPromoted, Core: core, ReplacedCore: old, Revert: revert, EndTime: gate.Second(now.Add(-ago))}
	}
	lately := replaced("cc", "cs", time.Minute, false)
	for name, tc := range map[string]struct {
		within  v1alpha1.Duration
		history []v1alpha1.HistoryEntry
		want    bool
	}{
		"it was stable lately": {"1h", []v1alpha1.HistoryEntry{lately}, true},
		"before the last one":  {"1h", []v1alpha1.HistoryEntry{replaced("cd", "cs", 0, false), replaced("cc", "cd", time.Minute, false)}, true},
		"the field is not set": {"", []v1alpha1.HistoryEntry{lately}, false},
		"too long ago":         {"1m", []v1alpha1.HistoryEntry{lately}, false},
		"it never was":         {"1h", []v1alpha1.HistoryEntry{replaced("cd", "cs", 0, false)}, false},
		"it has failed since": {"1h", []v1alpha1.HistoryEntry{
			{Number: 2, Core: "cc", Result: v1alpha1.ResultSuperseded}, {Number: 1, Core: "cc", Result: v1alpha1.ResultRolledBack, Cause: v1alpha1.CauseFailed}, lately,
		}, false},
		"a revert took it away": {"1h", []v1alpha1.HistoryEntry{replaced("cc", "cs", 0, true), lately}, false},
	} {
		st := settled(atRest("wc", "cc", func(in *Input) {
			in.Rollout.Spec.Expedite, in.Rollout.Status.History = &v1alpha1.Expedite{RevertsWithin: tc.within}, tc.history
		}))
		skips := len(st.Release.PendingApprovals) == 0
		if st.Release.Stage != v1alpha1.StageProgressing || st.Release.Revert != tc.want || skips != tc.want {
			t.Errorf("%s: got %+v, want a revert: %t", name, st.Release, tc.want)
		}
	}
}

// TestNumbersDuringSoak checks that analysis results stay current during the soak time.
func TestNumbersDuringSoak(t *testing.T) {
	for age, want := range map[time.Duration]bool{30 * time.Second: false, time.Minute: true} {
		in := release(func(in *Input) {
			st := &in.Rollout.Status
			in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
			in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", StepStart: st.Release.VerifiedAt.Time, Value: v1alpha1.VerdictPass, Step: v1alpha1.VerdictPass, WindowEnd: now}
			st.Analysis = v1alpha1.AnalysisStatus{Verdict: v1alpha1.VerdictPass, WindowEnd: gate.Second(now.Add(-age))}
		})
		if d := Decide(in); (d.Status != nil) != want || !want && d.WakeAt.After(now.Add(time.Minute)) {
			t.Errorf("numbers that are %s old: written anew %t, want %t; next reconcile at %s", age, d.Status != nil, want, d.WakeAt)
		}
	}
}
