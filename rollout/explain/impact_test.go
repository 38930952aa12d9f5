package explain

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestImpactOfStates(t *testing.T) {
	noShare := func(r *v1alpha1.Rollout) {
		r.Status.Exposure = v1alpha1.ExposureStatus{Configured: "0%", Accepted: "0%"}
	}
	for name, tc := range map[string]struct {
		change func(*v1alpha1.Rollout)
		want   string
	}{
		"Pass":        {func(*v1alpha1.Rollout) {}, "No sign"},
		"EarlierPass": {func(r *v1alpha1.Rollout) { r.Status.Analysis.WindowEnd = &metav1.Time{Time: noon.Add(-time.Hour)} }, "Unknown"},
		"Blind":       {func(r *v1alpha1.Rollout) { r.Status.Release.Blind = true }, "Unknown: a new version may serve them, and no metric shows"},
		"Preview":     {noShare, "Not affected"},
		"Unconfirmed": {func(r *v1alpha1.Rollout) { r.Status.Exposure.Configured = "0%" }, "No sign"},
		"CrashingWorker": {func(r *v1alpha1.Rollout) {
			noShare(r)
			r.Status.Traffic.Provider, r.Status.Release.PodFailures.Count = v1alpha1.ProviderKubernetes, 1
			r.Status.Canary.AvailableReplicas, r.Status.Analysis.Verdict = 0, v1alpha1.VerdictNoData
		}, "May be affected"},
		"SuspectAtHandOver": {func(r *v1alpha1.Rollout) {
			r.Status.Release.Stage, r.Status.Analysis.Reason = v1alpha1.StageAdopting, evidence.ReasonLooksWorse
		}, "May be affected"},
		"FixForKnownBad": {func(r *v1alpha1.Rollout) { noShare(r); r.Status.Stable.FailedBefore = true }, "Probably affected"},
		"PodsKeptWithoutTraffic": {func(r *v1alpha1.Rollout) {
			noShare(waitsIn(r, v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, v1alpha1.WaitRevert))
		}, "Not affected"},
		"FixForKeptPods": {func(r *v1alpha1.Rollout) {
			noShare(r)
			r.Spec.WorkloadRef.Kind, r.Spec.OnFailure = "StatefulSet", v1alpha1.FailureHold
			r.Status.Canary, r.Status.Analysis = v1alpha1.RevisionStatus{}, v1alpha1.AnalysisStatus{}
			r.Status.History = []v1alpha1.HistoryEntry{{Number: 6, Result: v1alpha1.ResultRolledBack}}
		}, "Unknown"},
	} {
		r := pay(func(r *v1alpha1.Rollout) { r.Status.Analysis.Verdict = v1alpha1.VerdictPass })
		tc.change(r)
		if got := SubjectOf(r).View(noon).Impact; !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
