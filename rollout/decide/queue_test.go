package decide

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestQueue checks that a newer template waits, unless the release cannot or should not finish.
func TestQueue(t *testing.T) {
	cases := map[string]struct {
		change func(*Input)
		// why is part of the reason for superseding the release, or empty if the template waits.
		why string
	}{
		"Waits":        {func(*Input) {}, ""},
		"Paused":       {func(in *Input) { in.Rollout.Spec.Paused = true }, ""},
		"SlowScaleUp":  {func(in *Input) { in.Sets[1].Available, in.Sets[1].Stuck = 1, "a probe fails" }, ""},
		"Default":      {func(in *Input) { in.Rollout.Spec.OnNewVersion = "" }, "a newer version was pushed"},
		"NoCanary":     {func(in *Input) { in.Sets = in.Sets[:1] }, "the canary has no pods"},
		"ScaledToZero": {func(in *Input) { in.Target.Replicas = 0 }, "the canary has no pods"},
		"NoSecret": {func(in *Input) {
			in.Sets[1].Available, in.Sets[1].Obstacle, in.Sets[1].LacksConfig = 0, "no secret", true
		}, "cannot start pods: no secret"},
		"WrongImage": {func(in *Input) { in.Sets[1].Available, in.Sets[1].Stuck = 0, "ErrImagePull" }, "cannot start pods: ErrImagePull"},
		"NodesFull":  {func(in *Input) { in.Sets[1].Available, in.Sets[1].Obstacle = 1, "Unschedulable" }, ""},
		"Refused": {func(in *Input) {
			in.Sets[1].Available, in.Sets[1].Obstacle, in.Sets[1].Refused = 1, "exceeded quota", true
		}, "refuses the canary's pods"},
		"Volume": {func(in *Input) {
			in.Problems = []Problem{{Reason: v1alpha1.ReasonUnsupported, Field: workloadField, Message: "a volume"}}
		}, "a volume"},
		"Mutated":    {func(in *Input) { in.Problems = []Problem{{Reason: v1alpha1.ReasonHeld, Message: "a policy"}} }, "a policy"},
		"StableDown": {func(in *Input) { in.Sets[0].Available = 0 }, "the stable version has no available pod"},
		"NotHeld":    {func(in *Input) { in.Target.Paused = false }, "has begun to roll out"},
		"OtherChecksum": {func(in *Input) {
			in.Rollout.Status.Release.Images = v1alpha1.Images{Stable: "web:1", Canary: "web:2"}
			in.Target.Change.OtherChanges = "annotation checksum/config"
		}, "goes back to the stable images"},
		"OtherSetting": {func(in *Input) { in.Target.Change.OtherChanges = "env LEVEL" }, ""},
		"OtherPort":    {func(in *Input) { in.Backends[0].MissesCanary = true }, "Service web no longer fits"},
	}
	for name, tc := range cases {
		st := settled(release(func(in *Input) {
			in.Rollout.Spec.OnNewVersion, in.Rollout.Spec.ReadyWhen = v1alpha1.NewVersionQueue, v1alpha1.ReadyWhenPromoted
			in.Target.Revision, in.Target.Generation, in.Target.ObservedGeneration = "wd", 6, 6
			tc.change(in)
		}))
		r, ready := &st.Release, st.Conditions[0]
		if tc.why != "" {
			if r.Cause != v1alpha1.CauseSuperseded || !strings.Contains(r.Message, tc.why) || r.QueuedRevision != "" {
				t.Errorf("%s: got cause %q (%s) and queued revision %q, want Superseded because %s", name, r.Cause, r.Message, r.QueuedRevision, tc.why)
			}
			continue
		}
		if r.Stage != v1alpha1.StageProgressing || r.QueuedRevision != "wd" || st.Workload.ObservedGeneration != 6 {
			t.Errorf("%s: the release is %s with queued revision %q at generation %d", name, r.Stage, r.QueuedRevision, st.Workload.ObservedGeneration)
		}
		if ready.Status != "Unknown" || !strings.Contains(ready.Message, "revision wd is queued") {
			t.Errorf("%s: Ready is %s: %s", name, ready.Status, ready.Message)
		}
	}
}

// TestQueueKeepsServicesOnCanary checks the pins when the canary has followed a scale-down before stable.
func TestQueueKeepsServicesOnCanary(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Spec.OnNewVersion, in.Rollout.Status.Release.Stage = v1alpha1.NewVersionQueue, v1alpha1.StageAdopting
		in.Target.Revision, in.Target.Generation, in.Target.Replicas = "wd", 6, 2
		in.Route = &Route{Accepted: true, Processed: true}
		in.Backends[0].Revision, in.Backends[0].Seen = "wc", "wc"
	})
	expectReconcile(t, &in, "before the adoption", WaitWorkload)
}

// TestQueueSurvivesScaleUp checks that the canary stays when a scale-up during its adoption goes to stable.
func TestQueueSurvivesScaleUp(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Spec.OnNewVersion, in.Rollout.Status.Release.Stage = v1alpha1.NewVersionQueue, v1alpha1.StageAdopting
		in.Target.Revision, in.Target.Generation, in.Target.ObservedGeneration, in.Target.Replicas = "wd", 6, 6, 20
		in.Route = &Route{Accepted: true, Processed: true}
		in.Backends[0].Revision, in.Backends[0].Seen = "wc", "wc"
		in.Sets[0].Size = 20
		in.Sets[1].Owner, in.Sets[1].Labelled = OwnerTarget, true
	})
	if got := Decide(in).Effects; len(got) != 1 || got[0].Kind != EffectExpelSet || got[0].Name != in.Sets[0].Name {
		t.Errorf("got effects %+v, want only the removal of the stable pods", got)
	}
}

// TestQueueKeepsSizesEven checks that stable is not shrunk in part before the Deployment controller has
// acted on the adoption, because the controller would then scale the canary down.
func TestQueueKeepsSizesEven(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Spec.OnNewVersion, in.Rollout.Status.Release.Stage = v1alpha1.NewVersionQueue, v1alpha1.StageAdopting
		in.Target.Revision, in.Target.Generation, in.Target.ObservedGeneration = "wd", 6, 6
		in.Route = &Route{Accepted: true, Processed: true}
		in.Backends[0].Revision, in.Backends[0].Seen = "wc", "wc"
		in.Sets[1].Owner, in.Sets[1].Labelled = OwnerTarget, true
		in.Sets[1].Size, in.Sets[1].Available = in.Target.Replicas, 1
	})
	expectReconcile(t, &in, "after the adoption", WaitHandOver)
}
