package explain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestReplace checks that texts follow the capacity type that the release began with.
func TestReplace(t *testing.T) {
	for _, tc := range []struct {
		provider          v1alpha1.TrafficProvider
		stage             v1alpha1.Stage
		reason, want, not string
	}{
		{v1alpha1.ProviderKubernetes, v1alpha1.StageProgressing, v1alpha1.ReasonReleasing, "has to start stable pods", "traffic"},
		{v1alpha1.ProviderIngress, v1alpha1.StageProgressing, v1alpha1.ReasonReleasing, "share of the traffic", "has to start"},
		{v1alpha1.ProviderIngress, v1alpha1.StagePromoting, v1alpha1.ReasonPromoting, "rolling update is replacing", "traffic"},
		{v1alpha1.ProviderKubernetes, v1alpha1.StageRollingBack, v1alpha1.ReasonRollingBack, "starts the stable pods", "traffic"},
	} {
		r := pay(nil)
		waitsIn(r, tc.reason, tc.stage, v1alpha1.WaitWorkload)
		r.Status.Record.Capacity, r.Status.Traffic.Provider, r.Status.Release.Stage = v1alpha1.CapacityReplace, tc.provider, tc.stage
		e := New(r, noon)
		if got := fmt.Sprint(e.SharesHeading(), e.Next); !strings.Contains(got, tc.want) || strings.Contains(got, tc.not) {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

func TestRollbackOfRollingUpdateCountsPods(t *testing.T) {
	for began, want := range map[bool]string{true: "pods[{allowed 0%} {updated 100%}]", false: "traffic[{allowed 0%} {configured 100%}"} {
		r := pay(nil)
		in(r, v1alpha1.ReasonRollingBack, "")
		r.Status.Traffic.Provider, r.Status.Release.Stage = v1alpha1.ProviderIngress, v1alpha1.StageRollingBack
		r.Status.Record = v1alpha1.Record{Capacity: v1alpha1.CapacityReplace, RollingUpdate: began}
		r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "0%", Configured: "100%"}
		e := New(r, noon)
		if got := fmt.Sprint(e.SharesHeading(), e.Shares()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestAbortAfterFailure checks that a failed release can be aborted only while its pods serve.
func TestAbortAfterFailure(t *testing.T) {
	for name, tc := range map[string]struct {
		kind, reason string
		pods         int32
		want         bool
	}{
		"Kept":        {v1alpha1.KindStatefulSet, v1alpha1.ReasonHeld, 1, true},
		"Recreated":   {v1alpha1.KindStatefulSet, v1alpha1.ReasonHeld, 0, true},
		"Down":        {v1alpha1.KindStatefulSet, v1alpha1.ReasonServiceDown, 1, true},
		"NoneUpdated": {v1alpha1.KindStatefulSet, v1alpha1.ReasonRolledBack, 0, false},
		"Deployment":  {v1alpha1.KindDeployment, v1alpha1.ReasonHeld, 1, false},
	} {
		r := pay(nil)
		in(r, tc.reason, "")
		r.Spec.WorkloadRef.Kind, r.Spec.OnFailure, r.Status.Canary.Replicas = tc.kind, v1alpha1.FailureHold, tc.pods
		r.Status.Release.Stage, r.Status.Release.Cause = v1alpha1.StageAborted, v1alpha1.CauseFailed
		if err := Applicable(r, v1alpha1.ActionAbort, ""); (err == nil) != tc.want {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}

func TestSharesShowWorkOfReplacedPods(t *testing.T) {
	e := Explanation{ByPods: true, Exposure: v1alpha1.ExposureStatus{Desired: "25%", Configured: "25%", Measured: "0%", MeasuredRequests: 900}}
	if got, want := e.Shares(), (Share{"measured", "0% of 900 events"}); got[len(got)-1] != want {
		t.Errorf("got %v, want %v last", got, want)
	}
}
