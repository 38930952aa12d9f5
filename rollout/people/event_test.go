package people

import (
	"context"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// feed is an outlet that takes events, and remembers their types and IDs.
type feed struct {
	*chat
	ids map[string]string
}

func (f *feed) Tell(_ context.Context, event *Event) error {
	if before, ok := f.ids[event.Type]; ok && before != event.ID {
		f.lines = append(f.lines, "another ID")
	}
	f.ids[event.Type] = event.ID
	f.lines = append(f.lines, event.Type+" "+event.Rollout+" "+event.Gate)
	return f.err
}

// TestFeed checks that a Feed gets notifications as events, and that a retried event keeps its ID.
func TestFeed(t *testing.T) {
	f := newSenderFixture(t, rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle))
	f.outlet = &feed{chat: f.chat, ids: map[string]string{}}
	expect(t, "It is greeted by a text.", []string{"Weir in cluster prod-eu reports releases here. 0 of 1 rollouts are waiting for a person."}, f.run(time.Minute))
	f.update(rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing))
	f.chat.err = &Refusal{Reason: "Refused"}
	expect(t, "What is refused is sent again.", []string{"release.started shop/pay ", "release.started shop/pay "}, f.run(minPause+time.Second))
	f.chat.err = nil
	f.update(rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads")))
	expect(t, "An approval request names its gate.", []string{"release.waiting shop/pay leads"}, f.run(time.Minute))
	f.update(rolloutIn("pay", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, failed))
	expect(t, "A rollback is sent.", []string{"release.rolledBack shop/pay "}, f.run(time.Minute))
}

// TestIdleFeedIsPinged checks that a Channel's status tracks its receiver's health without any release.
func TestIdleFeedIsPinged(t *testing.T) {
	f := newSenderFixture(t)
	f.outlet = &feed{chat: f.chat}
	if pings := f.run(time.Hour); len(pings) != int(time.Hour/pingInterval) {
		t.Errorf("got %d pings in an hour", len(pings))
	}
	f.chat.err = &Refusal{Reason: "Unreachable"}
	if f.run(pingInterval + secretInterval); f.ready().Reason != "Unreachable" {
		t.Errorf("the receiver is dead, and the Channel says %v", f.ready())
	}
	f.chat.err = nil
	if f.run(time.Minute); f.ready().Reason != "Sent" {
		t.Errorf("the receiver is back, and the Channel says %v", f.ready())
	}
}
