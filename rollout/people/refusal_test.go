package people

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// touch changes a Secret, but not its data.
func touch(t *testing.T, c client.Client, name string) {
	t.Helper()
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "weir-system", Name: name, Annotations: map[string]string{"again": "yes"}}}
	if err := c.Update(t.Context(), secret); err != nil {
		t.Fatal(err)
	}
}

func TestSenderStopsWhenGone(t *testing.T) {
	o := newOffice(t)
	o.chat.err = &Refusal{Reason: "Gone", Message: "it answers 410 Gone"}
	o.work(time.Second)
	o.chat.err = nil
	expect(t, "Nothing is sent after a 410.", nil, o.work(time.Hour))
	o.restart()
	expect(t, "A new process remembers it.", nil, o.work(time.Hour))
	if ready := o.ready(); ready == nil || ready.Reason != "Gone" {
		t.Errorf("the condition is %v", ready)
	}
	touch(t, o, "slack")
	if sent := o.work(time.Hour); len(sent) != 1 || o.ready().Status != metav1.ConditionTrue {
		t.Errorf("after a change of the Secret, %q is sent and the condition is %v", sent, o.ready())
	}
}

func TestAskerHonorsRetryAfter(t *testing.T) {
	for asked, want := range map[time.Duration]time.Duration{time.Second: 5 * time.Second, 20 * time.Minute: 20 * time.Minute, 1000 * time.Hour: time.Hour} {
		h := newHall(t, asking())
		h.board.err = &Refusal{Reason: "TooManyRequests", Message: "it answers 429", RetryAfter: asked}
		if h.work(want + time.Second); len(h.board.asked) != 2 || h.board.asked[1] != want {
			t.Errorf("with Retry-After %s it was asked after %v, want 0s and %s", asked, h.board.asked, want)
		}
	}
}

func TestAskerStopsWhenGone(t *testing.T) {
	h := newHall(t, asking())
	h.board.err = &Refusal{Reason: "Gone", Message: "it answers 410 Gone"}
	h.work(10 * time.Minute)
	if notes := h.notes(); len(h.board.asked) != 1 || len(notes) != 1 || !strings.Contains(notes[0], "410 Gone") {
		t.Errorf("it was asked after %v, and the Events are %q", h.board.asked, notes)
	}
	h.board.err, h.board.reply = nil, Reply{Action: v1alpha1.ActionApprove}
	touch(t, h, "board")
	if h.work(10 * time.Minute); len(h.approvals()) != 1 {
		t.Error("it is not asked after a change of the Secret")
	}

	h = newHall(t, asking())
	channel := &v1alpha1.Channel{}
	if err := h.Get(t.Context(), client.ObjectKey{Name: "board"}, channel); err != nil {
		t.Fatal(err)
	}
	channel.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: "Gone"}}
	if err := h.Update(t.Context(), channel); err != nil {
		t.Fatal(err)
	}
	if h.work(time.Minute); len(h.board.asked) > 0 {
		t.Error("a Channel that has answered a ping with 410 is asked")
	}
}
