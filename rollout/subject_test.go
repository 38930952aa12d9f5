package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
)

// observedStep returns a step of a StatefulSet whose pods, named by their ordinals, have the given revisions.
func observedStep(partition int32, revisions ...string) *observation {
	o := &observation{rollout: newRollout(progressing), templates: []metrics.Template{{}}}
	o.rollout.Spec.WorkloadRef.Kind, o.rollout.Status.Record.Replicas = v1alpha1.KindStatefulSet, int32(len(revisions))
	release := &o.rollout.Status.Release
	release.StartTime, release.VerifiedAt = new(metav1.NewTime(began)), new(metav1.NewMicroTime(began.Add(time.Minute)))
	o.input.Target.Revision, o.input.StatefulSet = "w1", decide.StatefulSet{Partition: partition, CurrentRevision: "a"}
	for i, revision := range revisions {
		o.input.StatefulSet.Pods = append(o.input.StatefulSet.Pods, decide.Pod{Name: string(rune('0' + i)), Revision: revision})
	}
	return o
}

func TestSubjectOfStatefulSet(t *testing.T) {
	type compared struct {
		Stable, Canary string
		WithPast       bool
		Rate           float64
	}
	for name, tc := range map[string]struct {
		step *observation
		want compared
	}{
		"first of four steps":   {observedStep(4, "a", "a", "a", "a", "w1"), compared{"0123", "4", false, 0.0025}},
		"missing and kept pods": {observedStep(3, "", "a", "failed", "", "w1"), compared{"01", "34", false, 0.0025}},
		"last of two steps":     {observedStep(0, "w1", "w1"), compared{"01", "01", true, 0.005}},
		"one replica":           {observedStep(0, "w1"), compared{"0", "0", true, 0.01}},
	} {
		s := tc.step.subject()
		got := compared{strings.Join(s.StablePods, ""), strings.Join(s.CanaryPods, ""), s.StableUntil.Equal(began), s.FalseRollbackRate}
		if diff := cmp.Diff(tc.want, got); diff != "" || s.Start.Sub(s.UpdatedAfter) != time.Minute {
			t.Errorf("%s: from %s, -want, +got:\n%s", name, s.Start, diff)
		}
	}
}

func TestNoAnalysisWhilePodsRestart(t *testing.T) {
	s, o := newFixture(t), observedStep(0, "a", "w1")
	o.rollout.Status.Release.VerifiedAt = nil
	s.follow(o)
	if diff := cmp.Diff([]string{"watch pods of w1", "analyze nothing"}, s.log); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
}

func TestSignalOfStatefulSet(t *testing.T) {
	o := observedStep(0, "w1")
	o.templates[0].Spec.Metrics = []v1alpha1.Metric{{Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}}}
	o.setCounters(providers.Observation{})
	if got := o.signalProblems(); len(got) != 1 || !strings.Contains(got[0].Message, "StatefulSet apart: write bad and total") {
		t.Errorf("got %+v, want a refusal with its remedy", got)
	}
}

func TestSubjectWhilePromoting(t *testing.T) {
	for capacity, rolls := range map[v1alpha1.CapacityType]bool{v1alpha1.CapacitySurge: false, v1alpha1.CapacityReplace: true} {
		o := &observation{rollout: newRollout(progressing, routed("web")), provider: (*fakeProvider)(nil), input: decide.Input{Now: began}}
		status := &o.rollout.Status
		status.Release.Stage, status.Record.Capacity, status.Record.DesiredWeight = v1alpha1.StagePromoting, capacity, v1alpha1.FullWeight
		if got := o.subject(); got.RollingSince.Equal(began) != rolls || got.AllTraffic == rolls || (got.Weight == 0) != rolls {
			t.Errorf("%s: got %+v, want a rolling update without a weight: %t", capacity, got, rolls)
		}
	}
}
