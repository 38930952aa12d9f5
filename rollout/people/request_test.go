package people

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestRequestNamesVersionedKeys(t *testing.T) {
	const change = "ConfigMap web: key ERROR_RATE"
	s := explain.SubjectOf(rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing))
	s.Release.Number, s.Release.ReleaseChange = 1, v1alpha1.ReleaseChange{OtherChanges: change}
	for _, got := range []string{factsOf("eu", s).OtherChanges, message("eu", s, notification{event: v1alpha1.EventWaiting}, noon)} {
		if !strings.Contains(got, change) {
			t.Errorf("want %q in %q", change, got)
		}
	}
}

func TestCounterNamesAreNoLinks(t *testing.T) {
	const finding = `counters: errors_total{reason="see login.example.com"}: 60 a minute`
	r := rolloutIn("pay", v1alpha1.ReasonHeld, v1alpha1.StageProgressing)
	r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, Name: "harm", State: v1alpha1.GateWaiting, Message: finding}}
	r.Status.Wait = v1alpha1.WaitStatus{Reason: v1alpha1.WaitTimedOut, Summary: "The new version looks harmful", Detail: finding}
	if got := message("eu", explain.SubjectOf(r), notification{event: v1alpha1.EventHeld}, noon); !strings.Contains(got, "see login") || strings.Contains(got, "login.example.com") {
		t.Errorf("got %q, want the name without a host", got)
	}
}

func TestRequestHasNotices(t *testing.T) {
	s := explain.SubjectOf(&v1alpha1.Rollout{})
	s.Release.Notices = []v1alpha1.Notice{{Message: "calls audit"}, {Message: "calls\ncache"}}
	s.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "cab", State: v1alpha1.GateWaiting}}
	s.Approvals = []*v1alpha1.ApprovalGate{{Name: "cab", ChannelRef: &v1alpha1.ChannelReference{Name: "itsm"}}}
	if got, _ := requestOf("prod", s, "cab", time.Time{}); got == nil || got.Notices != "calls audit\ncalls cache" {
		t.Errorf("got %+v, want a line for each notice", got)
	}
}
