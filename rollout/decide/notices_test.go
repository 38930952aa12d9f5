package decide

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestNotices(t *testing.T) {
	in := analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictInconclusive})
	// reconcile keeps nothing but the status, as a restarted controller does.
	reconcile := func(notices ...v1alpha1.Notice) Decision {
		before := in.Rollout.DeepCopy()
		in.Verdict.Notices = notices
		d := Decide(in)
		if diff := cmp.Diff(before, in.Rollout); diff != "" {
			t.Errorf("the input was modified:\n%s", diff)
		}
		if d.Status != nil {
			in.Rollout.Status = *d.Status
		}
		return d
	}
	reconcile()
	first, later := v1alpha1.Notice{Subject: "payments", Message: "3.1 calls"}, v1alpha1.Notice{Subject: "payments", Message: "2.9 calls"}
	if e := reconcile(first).Events; len(e) != 1 || e[0].Reason != "Noticed" || !strings.HasSuffix(e[0].Message, first.Message) {
		t.Fatalf("events are %+v, want one with the notice", e)
	}
	if reconcile().Status != nil || reconcile(later).Status != nil {
		t.Error("a notice that ends or changes causes a status update")
	}
	in.Rollout.Generation++
	if d := reconcile(later); len(d.Events) > 0 || !cmp.Equal(d.Status.Release.Notices, []v1alpha1.Notice{later}) {
		t.Errorf("got %+v and events %+v, want the later message without an event", d.Status.Release.Notices, d.Events)
	}

	for message, want := range map[string]string{"": "noticed: 2.9 calls", "It failed.": "It failed; noticed: 2.9 calls"} {
		d := newDecider(&in)
		d.addHistory(v1alpha1.ResultPromoted, message)
		if d.newRelease(); d.st.History[0].Message != want || len(d.st.Release.Notices) > 0 {
			t.Errorf("the history has %q and the next release %+v, want %q and nothing", d.st.History[0].Message, d.st.Release.Notices, want)
		}
	}

	many := make([]v1alpha1.Notice, 20)
	for i := range many {
		long := strconv.Itoa(i) + strings.Repeat("x", 300)
		many[i] = v1alpha1.Notice{Subject: long, Message: long}
	}
	in.Verdict.Release++
	if e := reconcile(many...).Events; len(e) > 0 {
		t.Errorf("the verdict on another release causes %+v", e)
	}
	in.Verdict.Release--
	d := reconcile(many...)
	if got := d.Status.Release.Notices; len(d.Events) != 7 || len(got) != 8 || len(got[7].Subject) > 256 || len(got[7].Message) > 256 {
		t.Errorf("got %d events and %+v, want as much as the schema allows", len(d.Events), got)
	}
	if reconcile(many...).Status != nil {
		t.Error("notices that do not fit cause a status update")
	}
}

func TestNoticeDoesNotDelay(t *testing.T) {
	in := analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictPass})
	want := Decide(in)
	if want.Status.Release.StepIndex == in.Rollout.Status.Release.StepIndex {
		t.Fatalf("the step waits for %+v", want.Waiting)
	}
	in.Verdict.Notices = []v1alpha1.Notice{{Subject: "payments", Message: "3.1 calls"}}
	got := Decide(in)
	want.Status.Release.Notices, want.Events = in.Verdict.Notices, got.Events
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("a notice changes the decision: -want, +got:\n%s", diff)
	}
}
