package decide

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestMissingData checks that a release fails only if metrics are missing for the whole timeout, not
// after a restart or one failed evaluation.
func TestMissingData(t *testing.T) {
	verified := metav1.NewMicroTime(now.Add(-time.Hour))
	verdict := func(step v1alpha1.VerdictValue, since time.Time) *gate.Verdict {
		return &gate.Verdict{Release: 3, Revision: "wc", StepStart: verified.Time, Value: step, Step: step, MissingSince: since}
	}
	cases := map[string]struct {
		reason  string
		verdict *gate.Verdict
		policy  v1alpha1.HoldAction
		waits   WaitReason
		wake    time.Time
		stage   v1alpha1.Stage
	}{
		"Restarted":  {reason: "a process that has just started has not evaluated yet", policy: v1alpha1.HoldActionRollback, waits: WaitAnalysis},
		"OneLook":    {reason: "one evaluation failed", verdict: verdict(v1alpha1.VerdictNoData, now.Add(-time.Minute)), policy: v1alpha1.HoldActionRollback, waits: WaitMissingData, wake: now.Add(2 * time.Minute)},
		"Held":       {reason: "the timeout follows the call for a person", verdict: verdict(v1alpha1.VerdictNoData, now.Add(-3*time.Minute)), policy: v1alpha1.HoldActionRollback, waits: WaitMissingData, wake: now.Add(27 * time.Minute)},
		"LongEnough": {reason: "data have been missing for half an hour", verdict: verdict(v1alpha1.VerdictNoData, now.Add(-30*time.Minute)), policy: v1alpha1.HoldActionRollback, stage: v1alpha1.StageRollingBack},
		"Hold":       {reason: "the release stays halted indefinitely", verdict: verdict(v1alpha1.VerdictNoData, now.Add(-50*time.Minute)), waits: WaitMissingData},
		"TooFew":     {reason: "too little data is not missing data", verdict: verdict(v1alpha1.VerdictInconclusive, time.Time{}), policy: v1alpha1.HoldActionRollback, waits: WaitTimedOut},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			d := Decide(release(func(in *Input) {
				in.Rollout.Spec.Steps[0].Gates = nil
				in.Rollout.Spec.Analysis = &v1alpha1.Analysis{OnMissingData: tc.policy}
				in.Rollout.Status.Release.VerifiedAt = &verified
				in.Verdict = tc.verdict
			}))
			stage := v1alpha1.StageProgressing
			if d.Status != nil {
				stage = d.Status.Release.Stage
			}
			switch {
			case tc.stage != "" && stage != tc.stage:
				t.Errorf("%s: the stage is %s, want %s", tc.reason, stage, tc.stage)
			case tc.stage == "" && (stage != v1alpha1.StageProgressing || d.Waiting.Reason != tc.waits):
				t.Errorf("%s: the stage is %s, waiting for %s, want %s", tc.reason, stage, d.Waiting.Reason, tc.waits)
			case !tc.wake.IsZero() && !d.WakeAt.Equal(tc.wake):
				t.Errorf("%s: the next reconcile is at %s, want %s", tc.reason, d.WakeAt, tc.wake)
			}
		})
	}
}

// TestShareIsPolled checks that the measured share is polled, because its changes trigger no reconcile.
func TestShareIsPolled(t *testing.T) {
	verified := now.Add(-time.Minute)
	d := Decide(release(func(in *Input) {
		in.Rollout.Spec.Steps[0].Gates = nil
		in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
		in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", StepStart: verified, Value: v1alpha1.VerdictPass, Step: v1alpha1.VerdictPass}
		in.Measured = &Measured{Canary: 10, Total: 1000, Start: verified, End: now}
	}))
	if d.Waiting.Reason != WaitShare || !d.WakeAt.Equal(now.Add(5*time.Second)) {
		t.Errorf("waits for %s until %s, want %s until %s", d.Waiting.Reason, d.WakeAt, WaitShare, now.Add(5*time.Second))
	}
}

// TestSessionsAreNoShare checks that the measured share of requests does not block a step with session
// affinity, where the weight is a share of users.
func TestSessionsAreNoShare(t *testing.T) {
	verified := now.Add(-time.Minute)
	d := Decide(release(func(in *Input) {
		in.Rollout.Spec.Traffic = &v1alpha1.Traffic{SessionAffinity: &v1alpha1.SessionAffinity{}}
		in.Rollout.Spec.Steps[0].Gates = nil
		in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
		in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", StepStart: verified, Value: v1alpha1.VerdictPass, Step: v1alpha1.VerdictPass}
		in.Measured = &Measured{Canary: 10, Total: 1000, Start: verified, End: now}
	}))
	if d.Waiting.Reason == WaitShare || d.Status == nil || d.Status.Release.StepIndex != 1 {
		t.Errorf("waits for %s, status %+v: want the next step", d.Waiting.Reason, d.Status)
	}
}

// TestMissingAffinity checks that missing session affinity is restored by applying the same weight with
// Raise. The step's clock keeps running, and its gates are evaluated afterward.
func TestMissingAffinity(t *testing.T) {
	verified := metav1.NewMicroTime(now.Add(-time.Hour))
	d := Decide(release(func(in *Input) {
		in.Route.Loose = true
		in.Rollout.Status.Release.VerifiedAt = &verified
	}))
	if len(d.Effects) != 1 || d.Effects[0].Kind != EffectSetWeight || !d.Effects[0].Raise || d.Effects[0].Weight != release(func(*Input) {}).Rollout.Status.Record.DesiredWeight {
		t.Errorf("effects are %+v, want the same weight with Raise", d.Effects)
	}
	if st := d.Status; st != nil && (st.Release.Stage != v1alpha1.StageProgressing || st.Record.Rewrites.Count != 0 || !st.Release.VerifiedAt.Equal(&verified) || st.Release.StepIndex != 0) {
		t.Errorf("the release is at %s after %d rewrites, step %d since %s", st.Release.Stage, st.Record.Rewrites.Count, st.Release.StepIndex, st.Release.VerifiedAt)
	}
	before := Decide(release(func(in *Input) { in.Route.Loose, in.Rollout.Status.Release.VerifiedAt = true, nil }))
	if st := before.Status; st != nil && st.Release.VerifiedAt != nil {
		t.Error("the clock of the step has started without the sessions")
	}
}

func TestWeightBefore(t *testing.T) {
	at := func(weights ...int) *v1alpha1.RolloutSpec {
		spec := &v1alpha1.RolloutSpec{}
		for _, w := range weights {
			v := intstr.FromInt32(int32(w))
			spec.Steps = append(spec.Steps, v1alpha1.Step{Weight: &v})
		}
		return spec
	}
	for name, tc := range map[string]struct {
		spec         *v1alpha1.RolloutSpec
		weight, want int32
	}{
		"First":     {at(0, 5, 25), 500, 0},
		"Next":      {at(0, 5, 25), 2500, 500},
		"Same":      {at(5, 25, 25, 50), 2500, 500},
		"Promoted":  {at(5, 25), 10000, 2500},
		"NoSteps":   {at(), 2500, 500},
		"EditedOut": {at(5, 50), 2500, 500},
	} {
		if got := WeightBefore(tc.spec, tc.weight); got != tc.want {
			t.Errorf("%s: got %d, want %d", name, got, tc.want)
		}
	}
}

func TestWeightAfter(t *testing.T) {
	for name, tc := range map[string]struct {
		reason string
		by     v1alpha1.TrafficProvider
		change func(*v1alpha1.Rollout)
		want   int32
	}{
		"Next":     {"the next step", v1alpha1.ProviderGatewayAPI, func(*v1alpha1.Rollout) {}, 2500},
		"Last":     {"after the last step all of it", v1alpha1.ProviderGatewayAPI, func(r *v1alpha1.Rollout) { r.Status.Release.StepIndex, r.Status.Record.DesiredWeight = 1, 2500 }, 10000},
		"Edited":   {"a step that was edited to more comes to that first", v1alpha1.ProviderGatewayAPI, func(r *v1alpha1.Rollout) { r.Status.Record.DesiredWeight = 100 }, 500},
		"Promoted": {"without steps there is no next one", v1alpha1.ProviderGatewayAPI, func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StagePromoting }, 10000},
		"Pods": {"without routes the number of pods is the share", v1alpha1.ProviderKubernetes, func(r *v1alpha1.Rollout) {
			half := intstr.FromString("50%")
			r.Spec.Steps[1] = v1alpha1.Step{Replicas: &half}
		}, 3334},
		"NoSteps": {"a Rollout without steps has some all the same", v1alpha1.ProviderGatewayAPI, func(r *v1alpha1.Rollout) { r.Spec.Steps, r.Status.Release.StepIndex = nil, 1 }, 2500},
	} {
		rollout := &v1alpha1.Rollout{}
		rollout.Spec.Steps = []v1alpha1.Step{{Weight: percent(5)}, {Weight: percent(25)}}
		rollout.Status.Release.Stage, rollout.Status.Record.DesiredWeight = v1alpha1.StageProgressing, 500
		tc.change(rollout)
		if got := WeightAfter(rollout, 10, tc.by); got != tc.want {
			t.Errorf("%s: %s: got %d, want %d", name, tc.reason, got, tc.want)
		}
	}
}

// TestNoRequestReachesCanary checks that a waiting analysis reports when no request reaches the canary.
func TestNoRequestReachesCanary(t *testing.T) {
	const unmet = "the canary counts no requests"
	verified := now.Add(-time.Minute)
	for name, tc := range map[string]struct {
		reason string
		canary int64
		value  v1alpha1.VerdictValue
		want   bool
	}{
		"None":   {"callers without the mesh's proxy are one reason", 0, v1alpha1.VerdictInconclusive, true},
		"Some":   {"they are on their way", 400, v1alpha1.VerdictInconclusive, false},
		"Passed": {"that it is none of the allowed share is said in other words", 0, v1alpha1.VerdictPass, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := Decide(release(func(in *Input) {
				in.Rollout.Spec.Steps[0].Gates = nil
				in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
				in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", StepStart: verified, Value: tc.value, Step: tc.value}
				in.Measured = &Measured{Canary: tc.canary, Total: 1000, Start: verified, End: now}
			}))
			got := ""
			for _, g := range d.Status.Release.Gates {
				got += g.Message
			}
			if strings.Contains(got, unmet) != tc.want {
				t.Errorf("%s: gates say %q", tc.reason, got)
			}
		})
	}
}

// TestDeleteLeavesUnmanagedWorkload checks that a deleted Rollout leaves the template and pause of an unmanaged workload
// alone, and also its traffic if another Rollout manages it.
func TestDeleteLeavesUnmanagedWorkload(t *testing.T) {
	for label, want := range map[string][]EffectKind{
		v1alpha1.RolloutOff: {EffectSetWeight},
		"other":             {EffectRemoveFinalizer},
	} {
		d := Decide(release(func(in *Input) {
			deleted := metav1.NewTime(now)
			in.Rollout.DeletionTimestamp = &deleted
			in.Rollout.Status.Release.Stage = v1alpha1.StageAborted
			in.Rollout.Status.Release.FailedRevision = "wc"
			in.Target.Label = label
			in.Sets = in.Sets[:1]
		}))
		var got []EffectKind
		for _, e := range d.Effects {
			got = append(got, e.Kind)
		}
		if len(got) != len(want) || got[0] != want[0] {
			t.Errorf("label %s: effects %v, want %v", label, got, want)
		}
	}
}

// TestRewrites checks which route changes count as a rewrite in a step with a mirror.
func TestRewrites(t *testing.T) {
	cases := map[string]struct {
		change func(*Input)
		want   int32
	}{
		"Intact":            {func(*Input) {}, 0},
		"WeightGone":        {func(in *Input) { in.Route.LowestWeight = 0 }, 1},
		"MirrorGone":        {func(in *Input) { in.Route.Extras, in.Route.Whole = "", false }, 1},
		"MirrorGoneFromOne": {func(in *Input) { in.Route.Whole, in.Route.ForeignWriter = false, "flux" }, 1},
		"RuleEdited":        {func(in *Input) { in.Route.Whole = false }, 0},
		"SameSync": {func(in *Input) {
			in.Route.LowestWeight, in.Rollout.Status.Release.Deadline = 0, micro(now.Add(defaultProgressDeadline-time.Second))
		}, 0},
		"NotRaisedYet":      {func(in *Input) { in.Route.LowestWeight, in.RaisedExposureSeq = 0, 0 }, 0},
		"RaisedForLastStep": {func(in *Input) { in.Route.LowestWeight = 0; in.RaisedExposureSeq-- }, 0},
		"OnCaches":          {func(in *Input) { in.Route.LowestWeight, in.Fresh = 0, false }, 0},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			d := Decide(release(func(in *Input) {
				st, step := &in.Rollout.Status, &in.Rollout.Spec.Steps[0]
				step.Mirror = &v1alpha1.Mirror{Weight: 50}
				st.Record.DesiredExtras, st.Release.VerifiedAt = step.ID(), nil
				in.Route.Extras, in.Route.Whole, in.RaisedExposureSeq = step.ID(), true, st.Record.ExposureSeq
				c.change(in)
			}))
			var got int32
			if d.Status != nil {
				got = d.Status.Record.Rewrites.Count
			}
			if got != c.want {
				t.Errorf("%d rewrites are recorded, want %d", got, c.want)
			}
		})
	}
}
