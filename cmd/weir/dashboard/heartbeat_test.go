package dashboard

import (
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestNextStepWithoutController(t *testing.T) {
	r := rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing)
	r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionReleased, Reason: v1alpha1.ReasonReleasing})
	r.Status.Wait.Reason = v1alpha1.WaitPods
	d := listing(t)
	for want, stopped := range map[string]time.Time{"Nothing to do": {}, "Start Weir's controller": time.Now()} {
		d.controller.stopped = stopped
		if got := d.pageOf(t.Context(), r).Release.Actions[0].Note; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHeartbeat(t *testing.T) {
	now := time.Now()
	renewed := func(ago time.Duration, seconds int32) *coordinationv1.LeaseSpec {
		return &coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: now.Add(-ago)}, LeaseDurationSeconds: &seconds}
	}
	var h heartbeat
	for _, tc := range []struct {
		name   string
		lease  *coordinationv1.LeaseSpec
		isDown bool
	}{
		{"expired", renewed(2*time.Minute, 15), true},
		{"changing leader", renewed(30*time.Second, 15), false},
		{"long lease", renewed(2*time.Minute, 600), false},
		{"unreadable", &coordinationv1.LeaseSpec{}, false},
	} {
		if h.note(tc.lease, now); (h.outage() != "") != tc.isDown {
			t.Errorf("%s: the page says %q", tc.name, h.outage())
		}
	}
}
