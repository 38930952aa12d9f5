package decide

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestSmokeTests checks when Jobs start and stop, and when they fail a release.
func TestSmokeTests(t *testing.T) {
	// The usual release, with a smoke test in addition to the soak time.
	tested := func(state gate.JobState, change func(*Input)) func(*Input) {
		return func(in *Input) {
			in.Rollout.Spec.Steps[0].Gates.Jobs = []v1alpha1.JobGate{{Name: "smoke"}}
			if state != gate.JobMissing {
				in.Rollout.Status.Record.Jobs = true
				in.Jobs = []gate.Job{{Name: gate.JobName(in.Rollout, &in.Rollout.Status, "smoke"), Release: 3, State: state, Created: now.Add(-time.Minute)}}
			}
			if change != nil {
				change(in)
			}
		}
	}
	down := func(in *Input) {
		in.Sets[0].Available = 0
		in.Rollout.Status.Release.StableDownSince = micro(now.Add(-time.Hour))
	}
	aborted := func(in *Input) {
		r := &in.Rollout.Status.Release
		r.Stage, r.Cause, r.FailedRevision, r.VerifiedAt = v1alpha1.StageAborted, v1alpha1.CauseUserAbort, "wc", nil
	}
	kinds := []EffectKind{EffectStartJob, EffectSuspendJob, EffectDeleteJob}
	cases := map[string]struct {
		reason string
		change func(*Input)
		// want lists the effects on Jobs, and ends is true if the release is rolled back.
		want []EffectKind
		ends bool
	}{
		"Begins":        {reason: "A test begins during the soak time.", change: tested(gate.JobMissing, nil), want: []EffectKind{EffectStartJob}},
		"Runs":          {reason: "A running test is not started again.", change: tested(gate.JobRunning, nil)},
		"NotAllowed":    {reason: "A barred Job is not started.", change: tested(gate.JobBarred, nil)},
		"Paused":        {reason: "No test starts while the Rollout is paused.", change: tested(gate.JobMissing, func(in *Input) { in.Rollout.Spec.Paused = true })},
		"FailsInPause":  {reason: "A test that fails during a pause ends the release.", change: tested(gate.JobFailed, func(in *Input) { in.Rollout.Spec.Paused = true }), ends: true},
		"Asleep":        {reason: "No test starts without pods to test.", change: tested(gate.JobMissing, func(in *Input) { in.Target.Replicas = 0 })},
		"FellAsleep":    {reason: "A Job that failed without pods to test runs again.", change: tested(gate.JobFailed, func(in *Input) { in.Target.Replicas = 0 }), want: []EffectKind{EffectDeleteJob}},
		"Fails":         {reason: "A failure does not wait for the end of the soak time.", change: tested(gate.JobFailed, nil), ends: true},
		"Late":          {reason: "A test that times out fails without waiting for the end of the soak time.", change: tested(gate.JobRunning, func(in *Input) { in.Jobs[0].Created = now.Add(-time.Hour) }), want: []EffectKind{EffectSuspendJob}, ends: true},
		"StableDown":    {reason: "While stable is down, the release still needs its test.", change: tested(gate.JobMissing, down), want: []EffectKind{EffectStartJob}},
		"FailsInOutage": {reason: "A failed test counts even while stable is down.", change: tested(gate.JobFailed, down), ends: true},
		"Aborted":       {reason: "An aborted release no longer waits for its test.", change: tested(gate.JobRunning, aborted), want: []EffectKind{EffectSuspendJob}},
		"Kept":          {reason: "A Job that has ended stays, with its log.", change: tested(gate.JobFailed, aborted)},
		"OfBefore": {reason: "Jobs of the previous release are deleted and do not count for this release.",
			change: tested(gate.JobFailed, func(in *Input) { in.Jobs[0].Release, in.Jobs[0].Name = 2, "old" }),
			want:   []EffectKind{EffectStartJob, EffectDeleteJob}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			d := Decide(release(tc.change))
			var got []EffectKind
			for _, e := range d.Effects {
				if slices.Contains(kinds, e.Kind) {
					got = append(got, e.Kind)
				}
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
			if ends := d.Status != nil && d.Status.Release.Cause == v1alpha1.CauseFailed; ends != tc.ends {
				t.Errorf("%s The release ends: %t", tc.reason, ends)
			}
		})
	}
}
