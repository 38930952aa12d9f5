package analysis

import (
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// minute returns a time relative to the start of the release.
func minute(n int) *metav1.Time { return new(metav1.Date(2026, 3, 1, 12, n, 0, 0, time.UTC)) }

func statefulRollout() *v1alpha1.Rollout {
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
	r.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet, Name: "db"}
	r.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "a"}}}
	r.Status.Stable.Revision, r.Status.Release = "a", v1alpha1.ReleaseStatus{Number: 9, StartTime: minute(0)}
	return r
}

func TestUpdatedAfter(t *testing.T) {
	failed := func(start, end int) v1alpha1.HistoryEntry {
		return v1alpha1.HistoryEntry{Result: v1alpha1.ResultRolledBack, StartTime: minute(start), EndTime: minute(end)}
	}
	for name, tc := range map[string]struct {
		history   []v1alpha1.HistoryEntry
		onFailure v1alpha1.FailurePolicy
		want      int
	}{
		"recent failures":          {history: []v1alpha1.HistoryEntry{failed(-40, -30), failed(-90, -80)}, want: -90},
		"an old failure":           {history: []v1alpha1.HistoryEntry{failed(-90, -80)}},
		"its pods were kept":       {history: []v1alpha1.HistoryEntry{failed(-90, -80)}, onFailure: v1alpha1.FailureHold, want: -90},
		"a newer push kept them":   {history: []v1alpha1.HistoryEntry{{Cause: v1alpha1.CauseSuperseded, StartTime: minute(-90), EndTime: minute(-80)}}, want: -90},
		"a promotion since":        {history: []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultPromoted}, failed(-40, -30)}},
		"this release's promotion": {history: []v1alpha1.HistoryEntry{{Number: 9, Result: v1alpha1.ResultPromoted}, failed(-40, -30)}, want: -40},
	} {
		r := statefulRollout()
		r.Status.History, r.Spec.OnFailure = tc.history, tc.onFailure
		if got := updatedAfter(r); !got.Equal(minute(tc.want).Time) {
			t.Errorf("%s: the past ends at %s, want %s", name, got, minute(tc.want))
		}
	}
}

func TestStatefulSetAfterRelease(t *testing.T) {
	queries := []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: condition("max(lag)")}}}
	r := statefulRollout()
	release := &r.Status.Release
	check := func(what string, role v1alpha1.MetricRole) {
		t.Helper()
		got, ok := StableSubject(r, queries)
		if !ok || !got.Start.Equal(minute(20).Time) || !got.UpdatedAfter.Equal(minute(0).Time) || !got.StableUntil.Equal(minute(0).Time) ||
			got.WarmUp != time.Minute || got.WorkloadKind != v1alpha1.KindStatefulSet || got.Templates[0].Spec.Metrics[0].Role != role {
			t.Errorf("%s: got %+v, want cold pods from minute 20, a past until minute 0, and the role %q", what, got, role)
		}
	}
	release.Stage, release.Recheck.StartTime = v1alpha1.StageRollingBack, new(metav1.NewMicroTime(minute(10).Time))
	if _, ok := StableSubject(r, queries); ok {
		t.Error("the recheck runs while updated pods remain")
	}
	release.Stage, r.Status.History = v1alpha1.StageAborted, []v1alpha1.HistoryEntry{{Number: 9, EndTime: minute(20)}}
	check("recheck", v1alpha1.RoleAdvisory)
	release.Stage, release.Recheck.StartTime, release.Watch.StartTime = v1alpha1.StageIdle, nil, new(metav1.NewMicroTime(minute(20).Time))
	check("watch", "")
}

func TestPreflightOfStatefulSet(t *testing.T) {
	s := &TemplateStatus{Catalog: NewCatalog(counted(t, new(0), statefulRollout()))}
	got, err := s.users(t.Context(), template("a", v1alpha1.AnalysisTemplateSpec{}))
	if err != nil || len(got) != 1 || got[0].WorkloadKind != v1alpha1.KindStatefulSet {
		t.Errorf("got %+v and error %v, want the pods of a StatefulSet", got, err)
	}
}

// TestStepsAreSeparate checks that a step uses its own pods, and does not inherit a verdict.
func TestStepsAreSeparate(t *testing.T) {
	s := &script{next: []func(metrics.Request) (metrics.Verdict, error){returning(v1alpha1.VerdictFail, time.Minute)}}
	r := New(s, measureNothing, names{}, &counter{}, func(v1alpha1.Key) {})
	for i := range 2 {
		request := subject(metrics.Request{})
		Step{Start: minute(i).Time, Updated: []string{"db-0"}}.Apply(&request)
		r.Follow(web, request)
		if got, ok := r.Answer(web); ok {
			t.Errorf("step %d begins with %+v", i, got.Verdict)
		}
		r.poll(t.Context(), web, r.followed[web])
		if got := s.evaluations[i].CanaryPods; got[0] != "db-0" {
			t.Errorf("step %d evaluates %q", i, got)
		}
	}
}

func TestRollingUpdateKeepsItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{next: []func(metrics.Request) (metrics.Verdict, error){returning(v1alpha1.VerdictPass, time.Minute)}}
		r, _, _ := start(t, s, names{})
		for _, since := range []time.Time{{}, minute(1).Time, minute(2).Time} {
			r.Follow(web, subject(metrics.Request{RollingSince: since}))
			synctest.Wait()
		}
		if got := s.evaluations[s.count()-1].RollingSince; !got.Equal(minute(1).Time) {
			t.Errorf("the update began at %s, want %s", got, minute(1))
		}
	})
}
