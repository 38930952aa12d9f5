package decide

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestPromotionWaitsAfterRestart checks that a new process does not promote before it has a verdict on
// the second pod.
func TestPromotionWaitsAfterRestart(t *testing.T) {
	for asked, want := range map[bool]v1alpha1.Stage{false: v1alpha1.StagePromoting, true: v1alpha1.StageProgressing} {
		in := release(func(in *Input) {
			in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
			in.Approvals = []v1alpha1.Approval{{
				ObjectMeta: metav1.ObjectMeta{Name: "promote", CreationTimestamp: metav1.NewTime(now)},
				Spec: v1alpha1.ApprovalSpec{
					TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: in.Rollout.Name, UID: in.Rollout.UID},
					Action:    v1alpha1.ActionPromote, Release: 3, Revision: "wc", Approver: &v1alpha1.Approver{Username: "alice"},
				},
			}}
			if asked {
				in.Rollout.Status.Release.SecondPodAt = micro(now)
			}
		})
		if got := settled(in).Release.Stage; got != want {
			t.Errorf("second pod asked for: %t; stage %s, want %s", asked, got, want)
		}
	}
}
