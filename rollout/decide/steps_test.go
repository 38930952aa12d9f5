package decide

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestExposures(t *testing.T) {
	half := intstr.FromString("50%")
	cases := map[string]struct {
		reason string
		steps  []v1alpha1.Step
		by     v1alpha1.TrafficProvider
		want   []Exposure
	}{
		"Default": {
			reason: "a Rollout without steps gets five default steps", by: v1alpha1.ProviderGatewayAPI,
			want: []Exposure{{Weight: 100, Pods: 1}, {Weight: 500, Pods: 1}, {Weight: 2500, Pods: 3}, {Weight: 5000, Pods: 5}, {Weight: 10000, Pods: 10}},
		},
		"Appended": {
			reason: "a final step with all of the traffic is appended", by: v1alpha1.ProviderGatewayAPI,
			steps: []v1alpha1.Step{{Name: "first", Weight: percent(20), Replicas: &half}},
			want:  []Exposure{{Name: "first", Weight: 2000, Pods: 5}, {Weight: 10000, Pods: 10}},
		},
		"Service": {
			reason: "a preview gets no traffic, and a weight becomes whole pods", by: v1alpha1.ProviderService,
			steps: []v1alpha1.Step{{Replicas: &half}, {Weight: percent(1)}, {Weight: percent(80)}},
			want:  []Exposure{{Pods: 5}, {Weight: 909, Pods: 1}, {Weight: 5000, Pods: 10}, {Weight: 10000, Pods: 10}},
		},
		"ByPods": {
			reason: "without routes, the traffic share is the share of pods", by: v1alpha1.ProviderKubernetes,
			steps: []v1alpha1.Step{{Replicas: &half}},
			want:  []Exposure{{Weight: 3334, Pods: 5}, {Weight: 10000, Pods: 10}},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			got := Exposures(&v1alpha1.RolloutSpec{Steps: tc.steps}, 10, tc.by)
			for i := range got {
				got[i].Extras = nil
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// TestTermsMatchRelease checks that Terms predicts what a release waits for.
func TestTermsMatchRelease(t *testing.T) {
	verified := metav1.NewMicroTime(now.Add(-6 * time.Minute))
	cases := map[string]struct {
		reason      string
		step        v1alpha1.VerdictValue
		reconcileAt time.Time
		state       v1alpha1.GateState
		unproven    bool
	}{
		"Pass":       {reason: "a step with a Pass verdict ends", step: v1alpha1.VerdictPass, state: v1alpha1.GatePassed},
		"Waits":      {reason: "a step without a verdict waits", step: v1alpha1.VerdictNoFailure, reconcileAt: now.Add(time.Minute), state: v1alpha1.GateWaiting},
		"LowTraffic": {reason: "a step with too little traffic for a verdict advances", step: v1alpha1.VerdictNoFailure, reconcileAt: now.Add(3 * time.Hour), state: v1alpha1.GatePassed, unproven: true},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			in := release(func(in *Input) {
				in.Rollout.Spec.Steps[0].Gates = nil
				in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
				in.Rollout.Status.Release.VerifiedAt = &verified
				in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", StepStart: verified.Time, Value: tc.step, Step: tc.step, SoonestPass: tc.reconcileAt}
			})
			step := gate.Step{
				Terms: Terms(in.Rollout, in.Target.Replicas, in.Provider), Now: now, Since: verified.Time, Verdict: in.Verdict,
			}
			got := step.Evaluate().Gates
			if len(got) != 1 || got[0].State != tc.state || got[0].IsUnproven() != tc.unproven || step.Terms.Timeout != gate.DefaultTimeout {
				t.Errorf("%s: want the analysis %s, unproven %t, got %+v", tc.reason, tc.state, tc.unproven, got)
			}
			if advanced := Decide(in).Status != nil && Decide(in).Status.Release.StepIndex == 1; advanced != (tc.state == v1alpha1.GatePassed) {
				t.Errorf("%s: the release advances: %t", tc.reason, advanced)
			}
		})
	}
}

func TestStepEditedToFullNeedsPass(t *testing.T) {
	for _, r := range []*v1alpha1.Rollout{release(nil).Rollout, heldStatefulSet().Rollout} {
		r.Spec.Steps, r.Spec.Analysis = []v1alpha1.Step{{Weight: percent(100)}}, &v1alpha1.Analysis{}
		for weight, want := range map[int32]string{2500: "Pass", v1alpha1.FullWeight: "NoFailure"} {
			r.Status.Record.DesiredWeight = weight
			if got := Terms(r, 4, v1alpha1.ProviderKubernetes).Require; string(got) != want {
				t.Errorf("kind %q at weight %d requires %s, want %s", r.Spec.WorkloadRef.Kind, weight, got, want)
			}
		}
	}
}
