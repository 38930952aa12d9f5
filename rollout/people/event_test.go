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

// Another system gets what a chat does, as data. An event that is repeated has the same ID.
func TestFeed(t *testing.T) {
	o := newOffice(t, rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle))
	o.outlet = &feed{chat: o.chat, ids: map[string]string{}}
	expect(t, "It is greeted by a text.", []string{"Weir in cluster prod-eu reports releases here. 0 of 1 rollouts are waiting for a person."}, o.work(time.Minute))
	o.becomes(rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing))
	o.chat.err = &Refusal{Reason: "Refused"}
	expect(t, "What is refused is sent again.", []string{"release.started shop/pay ", "release.started shop/pay "}, o.work(minPause+time.Second))
	o.chat.err = nil
	o.becomes(rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads")))
	expect(t, "A question names its gate.", []string{"release.waiting shop/pay leads"}, o.work(time.Minute))
	o.becomes(rolloutIn("pay", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, failed))
	expect(t, "A rollback is told.", []string{"release.rolledBack shop/pay "}, o.work(time.Minute))
}

// A Channel shows that its receiver has died, and that it is back, without any release.
func TestIdleFeedIsPinged(t *testing.T) {
	o := newOffice(t)
	o.outlet = &feed{chat: o.chat}
	if pings := o.work(time.Hour); len(pings) != int(time.Hour/pingPace) {
		t.Errorf("got %d pings in an hour", len(pings))
	}
	o.chat.err = &Refusal{Reason: "Unreachable"}
	if o.work(pingPace + secretPace); o.ready().Reason != "Unreachable" {
		t.Errorf("the receiver is dead, and the Channel says %v", o.ready())
	}
	o.chat.err = nil
	if o.work(time.Minute); o.ready().Reason != "Sent" {
		t.Errorf("the receiver is back, and the Channel says %v", o.ready())
	}
}
