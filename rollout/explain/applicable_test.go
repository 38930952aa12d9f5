package explain

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestApplicable(t *testing.T) {
	stage := func(stage v1alpha1.Stage) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) { r.Status.Release.Stage = stage }
	}
	cases := map[string]struct {
		reason string
		change func(*v1alpha1.Rollout)
		action v1alpha1.ApprovalAction
		gate   string
		want   string
	}{
		"Approve":          {"a gate that is there can be approved", nil, v1alpha1.ActionApprove, "sre-leads", ""},
		"ApproveUnknown":   {"a gate that is not there is named", nil, v1alpha1.ActionApprove, "sre", `no approval gate named "sre": its gates are sre-leads`},
		"AbortIdle":        {"there is nothing to abort", stage(v1alpha1.StageIdle), v1alpha1.ActionAbort, "", "no release under way"},
		"AbortAdopting":    {"after the handover, only a new template reverts the release", stage(v1alpha1.StageAdopting), v1alpha1.ActionAbort, "", "put the old template"},
		"Retry":            {"what was rolled back can be tried again", stage(v1alpha1.StageAborted), v1alpha1.ActionRetry, "", ""},
		"RetryRollingBack": {"but not while it is being rolled back", stage(v1alpha1.StageRollingBack), v1alpha1.ActionRetry, "", "still being rolled back"},
		"RetryStable":      {"and not when nothing was", stage(v1alpha1.StageIdle), v1alpha1.ActionRetry, "", "nothing to retry"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			err := Applicable(pay(tc.change), tc.action, tc.gate)
			switch {
			case tc.want == "" && err != nil:
				t.Errorf("%s: %v", tc.reason, err)
			case tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)):
				t.Errorf("%s: want an error with %q, got %v", tc.reason, tc.want, err)
			}
		})
	}
}
