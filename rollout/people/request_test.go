package people

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestRequestHasNotices(t *testing.T) {
	s := explain.SubjectOf(&v1alpha1.Rollout{})
	s.Release.Notices = []v1alpha1.Notice{{Message: "calls audit"}, {Message: "calls\ncache"}}
	s.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "cab", State: v1alpha1.GateWaiting}}
	s.Approvals = []*v1alpha1.ApprovalGate{{Name: "cab", ChannelRef: &v1alpha1.ChannelReference{Name: "itsm"}}}
	if got, _ := requestOf("prod", s, "cab", time.Time{}); got == nil || got.Notices != "calls audit\ncalls cache" {
		t.Errorf("got %+v, want a line for each notice", got)
	}
}
