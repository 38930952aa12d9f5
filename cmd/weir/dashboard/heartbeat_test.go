package dashboard

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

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
