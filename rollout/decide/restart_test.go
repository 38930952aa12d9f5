package decide

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// atRest returns an input without a release, whose template has the given revision and core hash.
func atRest(revision, core string, change func(*Input)) Input {
	return release(func(in *Input) {
		st := &in.Rollout.Status
		st.Release, st.Canary = v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageIdle}, v1alpha1.RevisionStatus{}
		st.Record.DesiredWeight, st.Record.StableCore = 0, "cs"
		if in.Target.Revision, in.Target.Core = revision, core; strings.HasSuffix(revision, "r") {
			in.Target.RestartMarks = "mark"
		}
		in.Target.Paused, in.Target.PausedBy = revision != "s1", v1alpha1.PausedByWeir
		in.Sets, in.Backends = in.Sets[:1], []Backend{{Name: "web", Exists: true}}
		in.Route = &Route{Accepted: true, Processed: true}
		if change != nil {
			change(in)
		}
	})
}

// rolledBack marks revision wc, with core hash cc, as just failed.
func rolledBack(in *Input) {
	st := &in.Rollout.Status
	st.Release.Stage, st.Release.Cause, st.Release.FailedRevision, st.Release.Message = v1alpha1.StageAborted, v1alpha1.CauseFailed, "wc", "it crashed"
	st.Canary.Revision, st.Record.Core = "wc", "cc"
	st.History = []v1alpha1.HistoryEntry{{Number: 3, Revision: "wc", Core: "cc", Result: v1alpha1.ResultRolledBack, Cause: v1alpha1.CauseFailed, Message: "it crashed"}}
}

func TestRestartIsRecorded(t *testing.T) {
	type result struct {
		Stage               v1alpha1.Stage
		Requested, Deferred bool
	}
	flux := func(in *Input) { // Flux has removed the restart annotation, and the canary is gone.
		st := &in.Rollout.Status
		st.Release.Stage, st.Release.Cause, st.Canary.Revision = v1alpha1.StageRollingBack, v1alpha1.CauseReverted, "wsr"
		st.Release.RestartAt, st.Record.RestartDeferred, in.Restart = &metav1.Time{Time: now.Add(-time.Minute)}, true, Restart{Pod: "old", PodReady: true}
		in.Route.Stamp = st.Record.ExposureSeq
	}
	for name, tc := range map[string]struct {
		in   Input
		want result
	}{
		"a restart of stable is released in steps": {atRest("wsr", "cs", nil), result{v1alpha1.StageProgressing, true, true}},
		"a version with an old mark is no restart": {atRest("wdr", "cd", func(in *Input) {
			in.Sets[0].RestartMarks = "mark"
		}), result{v1alpha1.StageProgressing, false, false}},
		"a restart that comes with a version goes to stable": {atRest("wdr", "cd", nil), result{v1alpha1.StageProgressing, true, false}},
		"unless that push has edited shared configuration": {atRest("wdr", "cd", func(in *Input) {
			in.Target.Change.SharedConfig = "ConfigMap web"
		}), result{v1alpha1.StageProgressing, false, false}},
		"or the version was stable with that mark": {atRest("wdr", "cd", func(in *Input) {
			in.Rollout.Status.History = []v1alpha1.HistoryEntry{{Revision: "wdr", Result: v1alpha1.ResultPromoted}}
		}), result{v1alpha1.StageProgressing, false, false}},
		"an upgrade repeats no restart": {atRest("wcr", "cc", func(in *Input) {
			rolledBack(in)
			in.Rollout.Status.Release.FailedRevision = "wcr"
		}), result{v1alpha1.StageAborted, false, false}},
		"a request needs no release": {atRest("s1", "cs", func(in *Input) {
			in.Target.RestartRequest = RestartRequest(in.Rollout, now)
		}), result{v1alpha1.StageIdle, true, false}},
		"a request to an earlier Rollout is over": {atRest("s1", "cs", func(in *Input) {
			in.Target.RestartRequest = "earlier" + RestartRequest(in.Rollout, now)
		}), result{v1alpha1.StageIdle, false, false}},
		"an undo brings back no request": {atRest("s1", "cs", func(in *Input) {
			in.Target.RestartRequest = RestartRequest(in.Rollout, now.Add(-time.Hour))
			in.Rollout.Status.Record.RestartRequest = RestartRequest(in.Rollout, now)
		}), result{v1alpha1.StageIdle, false, false}},
		"a request from a slow clock counts": {atRest("s1", "cs", func(in *Input) {
			in.Rollout.Status.Record.RestartRequest = RestartRequest(in.Rollout, now)
			in.Target.RestartRequest = RestartRequest(in.Rollout, now.Add(-time.Hour))
		}), result{v1alpha1.StageIdle, true, false}},
		"an outdated CRD repeats no request": {atRest("s1", "cs", func(in *Input) {
			in.Target.RestartRequest, in.IsPruned = RestartRequest(in.Rollout, now), true
		}), result{v1alpha1.StageIdle, false, false}},
		"a restart outlasts the removal of its mark":   {atRest("s1", "cs", flux), result{v1alpha1.StageIdle, true, false}},
		"a restart of a failed version goes to stable": {atRest("wcr", "cc", rolledBack), result{v1alpha1.StageAborted, true, false}},
		"any other change of it is a version":          {atRest("wd", "cd", rolledBack), result{v1alpha1.StageProgressing, false, false}},
		"a mark that is removed restarts nothing": {atRest("wc", "cc", func(in *Input) {
			rolledBack(in)
			in.Rollout.Status.Release.FailedRevision = "wcr"
		}), result{v1alpha1.StageAborted, false, false}},
		"a restart that has failed is not resumed by a later revert": {atRest("s1", "cs", func(in *Input) {
			flux(in)
			in.Rollout.Status.Release.StartTime = &metav1.Time{Time: now}
		}), result{v1alpha1.StageIdle, true, true}},
		"a restart during a retry is released, and goes to stable": {atRest("wcr", "cc", func(in *Input) {
			st := &in.Rollout.Status
			st.Release.Cause, st.Record.Core = v1alpha1.CauseSuperseded, "cc"
			st.History = []v1alpha1.HistoryEntry{{Revision: "wc", Core: "cc", Result: v1alpha1.ResultSuperseded}, {Revision: "wc", Core: "cc", Result: v1alpha1.ResultRolledBack}}
		}), result{v1alpha1.StageProgressing, true, false}},
		"after a restart that failed, the next one is tried": {atRest("wsr", "cs", func(in *Input) {
			rolledBack(in)
			in.Rollout.Status.Record.Core, in.Rollout.Status.History[0].Core = "cs", "cs"
		}), result{v1alpha1.StageProgressing, true, true}},
	} {
		tc.in.Restart.Pod = "old"
		st := settled(tc.in)
		if diff := cmp.Diff(tc.want, result{st.Release.Stage, st.Release.RestartAt != nil, st.Record.RestartDeferred}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestRestartCoversItsSecond checks a pod that was created just before the restart. Its time has no fraction.
func TestRestartCoversItsSecond(t *testing.T) {
	for name, in := range map[string]Input{
		"requested": atRest("s1", "cs", func(in *Input) { in.Target.RestartRequest = RestartRequest(in.Rollout, now) }),
		"reverted": atRest("s1", "cs", func(in *Input) {
			st := &in.Rollout.Status
			st.Release.Stage, st.Release.Cause, st.Canary.Revision = v1alpha1.StageRollingBack, v1alpha1.CauseReverted, "wsr"
			st.Release.RestartAt, st.Record.RestartDeferred, in.Route.Stamp = gate.Second(now), true, st.Record.ExposureSeq
		}),
		"held":     atRest("wcr", "cc", rolledBack),
		"repeated": atRest("wsr", "cs", func(in *Input) { in.Rollout.Status.Release.RestartAt = gate.Second(now.Add(-time.Minute)) }),
	} {
		in.Now, in.Restart.Pod = now.Add(900*time.Millisecond), "old"
		if st := Decide(in).Status; !NeedsRestart(st, now, now) {
			t.Errorf("%s: the restart at %v skips a pod that was created at %v", name, st.Release.RestartAt, now)
		}
	}
}

// TestCanaryIsNewerThanRestart checks that a restart which comes with a version will not replace that version's pods.
func TestCanaryIsNewerThanRestart(t *testing.T) {
	for passed, want := range map[time.Duration]bool{900 * time.Millisecond: false, time.Second: true} {
		in := release(func(in *Input) {
			st := &in.Rollout.Status
			st.Release.VerifiedAt, st.Release.RestartAt, in.Restart.Pod = nil, gate.Second(now.Add(time.Second)), "old"
			in.Now, in.Sets, in.Route = now.Add(passed), in.Sets[:1], &Route{Accepted: true, Processed: true}
		})
		if got := summarize(Decide(in)); slices.Contains(got.Effects, EffectCreateCanary) != want {
			t.Errorf("after %s, want a canary: %t, but the decision is %+v", passed, want, got)
		}
	}
}

// TestReloadAndPush has Reloader set its mark around the push of version cd, which shares configuration with stable.
func TestReloadAndPush(t *testing.T) {
	// markFirst and pushFirst record the earlier of the two, which came ago.
	markFirst := func(ago time.Duration) func(*Input) {
		return func(in *Input) {
			st, at := &in.Rollout.Status, gate.Second(now.Add(-ago))
			st.Release.StartTime, st.Release.RestartAt, st.Record.RestartDeferred = at, at, true
			st.Record.Template = v1alpha1.TemplateRecord{Revision: "wsr", VersionHash: "cs", RestartMarks: "mark"}
		}
	}
	pushFirst := func(ago time.Duration) func(*Input) {
		return func(in *Input) {
			st := &in.Rollout.Status
			st.Record.ConfigSharedSince = gate.Second(now.Add(-ago - configLead))
			st.Record.Template = v1alpha1.TemplateRecord{Revision: "wd", VersionHash: "cd"}
		}
	}
	for name, tc := range map[string]struct {
		before func(*Input)
		// isOnePush is true if the stable pods must stay when the mark is for a ConfigMap.
		isOnePush bool
	}{
		"Together":      {func(*Input) {}, true},
		"MarkFirst":     {markFirst(20 * time.Second), true},
		"PushFirst":     {pushFirst(2 * time.Second), true},
		"MarkLongFirst": {markFirst(5 * time.Minute), false},
		"PushLongFirst": {pushFirst(20 * time.Second), false},
	} {
		for _, configMapMarks := range []string{"mark", ""} {
			st := settled(atRest("wdr", "cd", func(in *Input) {
				in.Target.ConfigMapMarks, in.Target.ConfigSharedSince, in.Restart.Pod = configMapMarks, now, "old"
				tc.before(in)
			}))
			got := st.Release.RestartAt != nil && !st.Record.RestartDeferred
			if want := !tc.isOnePush || configMapMarks == ""; got != want {
				t.Errorf("%s with ConfigMap marks %q: the stable pods restart: got %t, want %t", name, configMapMarks, got, want)
			}
		}
	}
}

func TestRestartReachesStable(t *testing.T) {
	for name, tc := range map[string]struct {
		restart   Restart
		available int32
		deferred  bool
		spare     int32
		want      EffectKind
		done      bool
	}{
		"one more pod comes first":          {restart: Restart{Pod: "old", PodReady: true, Ready: 10}, available: 10, want: EffectCreateSurge},
		"unless the workload can spare one": {restart: Restart{Pod: "old", PodReady: true, Ready: 10}, available: 10, spare: 1, want: EffectEvict},
		"it has to be available":            {restart: Restart{Pod: "old", PodReady: true, Ready: 10, Surge: "s1"}, available: 10},
		"then an old pod goes":              {restart: Restart{Pod: "old", PodReady: true, Ready: 10, Surge: "s1", SurgeAvailable: true}, available: 10, want: EffectEvict},
		"one at a time":                     {restart: Restart{Pod: "old", PodReady: true, Ready: 9, Surge: "s1", SurgeAvailable: true}, available: 10},
		"the last new pod has to be ready":  {restart: Restart{Ready: 9, Surge: "s1", SurgeAvailable: true}, available: 9},
		"then the additional one goes":      {restart: Restart{Ready: 10, Surge: "s1", SurgeAvailable: true}, available: 10, want: EffectDeleteSurge},
		"and the restart is done":           {restart: Restart{Ready: 10}, available: 10, done: true},
		"without an available pod all go":   {restart: Restart{Pod: "old"}, want: EffectRestart},
		"deferred, pods that serve stay":    {restart: Restart{Pod: "old", PodReady: true, Ready: 10}, available: 10, spare: 1, deferred: true},
		"deferred, one that fails goes":     {restart: Restart{Pod: "old", Ready: 9}, available: 9, deferred: true, want: EffectEvict},
	} {
		in := atRest("wc", "cc", func(in *Input) {
			rolledBack(in)
			in.Rollout.Status.Release.RestartAt, in.Rollout.Status.Record.RestartDeferred = &metav1.Time{Time: now.Add(-time.Minute)}, tc.deferred
			in.Target.MaxUnavailable = tc.spare
			in.Target.PausedBy, in.Restart, in.Sets[0].Available = v1alpha1.PausedByRollback, tc.restart, tc.available
			in.Health, in.Memory.health.noPodSince = crashing, now.Add(-time.Minute)
		})
		var got EffectKind
		for _, e := range Decide(in).Effects {
			got += e.Kind
		}
		st := settled(in)
		if done := st.Release.RestartAt == nil; got != tc.want || done != tc.done {
			t.Errorf("%s: got effect %q and done %t, want %q and %t", name, got, done, tc.want, tc.done)
		}
		if down := st.Conditions[0].Reason == v1alpha1.ReasonServiceDown; down != (tc.available == 0) {
			t.Errorf("%s: the state is %s", name, st.Conditions[0].Reason)
		}
	}
}

// TestStableFailsInRestart checks a restart between releases whose pods do well while the stable ones fail.
func TestStableFailsInRestart(t *testing.T) {
	for name, tc := range map[string]struct {
		enforcement    v1alpha1.Enforcement
		metric         string
		approvals      []string
		warns, replace bool
	}{
		"the stable pods are replaced":    {metric: "errors", approvals: []string{"sre"}, warns: true, replace: true},
		"nothing delays the shortcut":     {metric: "errors"},
		"a report only warns":             {enforcement: v1alpha1.EnforcementReport, metric: "errors", warns: true},
		"without proof, the steps decide": {},
	} {
		in := release(func(in *Input) {
			st := &in.Rollout.Status
			st.Release.StartTime, st.Release.RestartAt, st.Record.RestartDeferred = gate.Second(now.Add(-time.Minute)), gate.Second(now.Add(-time.Minute)), true
			st.Release.PendingApprovals = tc.approvals
			in.Rollout.Spec.Analysis = &v1alpha1.Analysis{Enforcement: tc.enforcement}
			in.Restart = Restart{Pod: "old", PodReady: true, Ready: 10}
			in.Verdict = &gate.Verdict{
				Release: st.Release.Number, Revision: st.Canary.Revision, Value: v1alpha1.VerdictNoFailure, StableFails: tc.metric,
				Metrics: []v1alpha1.MetricStatus{{Name: "errors", CanaryValue: "0%", StableValue: "57%"}},
			}
		})
		d, st := Decide(in), settled(in)
		warns := slices.ContainsFunc(d.Events, func(e Event) bool { return e.Type == EventWarning && strings.Contains(e.Message, "57%") })
		advises := strings.Contains(st.Wait.Remedy, "kubectl weir restart") && conditionOf(st, v1alpha1.ConditionDegraded).Reason == v1alpha1.ReasonStableFailing
		replaces := slices.ContainsFunc(d.Effects, func(e Effect) bool { return e.Kind == EffectCreateSurge })
		if warns != tc.warns || advises != tc.warns || replaces != tc.replace {
			t.Errorf("%s: warns %t, advises %t, replaces %t", name, warns, advises, replaces)
		}
	}
}

func TestRestartNamesFailureOfSurgePod(t *testing.T) {
	const failure = `container web: CreateContainerConfigError: secret "web" not found`
	in := atRest("wc", "cc", func(in *Input) {
		rolledBack(in)
		in.Rollout.Status.Release.RestartAt, in.Target.PausedBy = &metav1.Time{Time: now.Add(-time.Minute)}, v1alpha1.PausedByRollback
		in.Restart = Restart{Pod: "old", PodReady: true, Ready: 10, Surge: "s1", SurgeFailure: failure}
	})
	if got := settled(in).Stable.Trouble; got != failure {
		t.Errorf("the trouble of stable is %q, want %q", got, failure)
	}
}

// TestSurgePodGivesWay checks that an additional pod does not keep the room that a canary has left to stable.
func TestSurgePodGivesWay(t *testing.T) {
	for _, isRefused := range []bool{true, false} {
		in := atRest("wc", "cc", func(in *Input) {
			rolledBack(in)
			in.Rollout.Status.Release.RestartAt, in.Target.PausedBy = &metav1.Time{Time: now.Add(-time.Minute)}, v1alpha1.PausedByRollback
			in.Restart = Restart{Pod: "old", PodReady: true, Ready: 9, Surge: "s1", SurgeAvailable: true}
			in.Target.MaxUnavailable, in.Sets[0].Available, in.Sets[0].Refused = 1, 9, isRefused
		})
		if got := slices.ContainsFunc(Decide(in).Effects, func(e Effect) bool { return e.Kind == EffectDeleteSurge }); got != isRefused {
			t.Errorf("stable pods are refused: %t, the additional pod is deleted: %t", isRefused, got)
		}
	}
}
