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
	f := newSenderFixture(t)
	f.chat.err = &Refusal{Reason: "Gone", Message: "it answers 410 Gone"}
	f.run(time.Second)
	f.chat.err = nil
	expect(t, "Nothing is sent after a 410.", nil, f.run(time.Hour))
	f.restart()
	expect(t, "A new process remembers it.", nil, f.run(time.Hour))
	if ready := f.ready(); ready == nil || ready.Reason != "Gone" {
		t.Errorf("the condition is %v", ready)
	}
	touch(t, f, "slack")
	if sent := f.run(time.Hour); len(sent) != 1 || f.ready().Status != metav1.ConditionTrue {
		t.Errorf("after a change of the Secret, %q is sent and the condition is %v", sent, f.ready())
	}
}

func TestAskerHonorsRetryAfter(t *testing.T) {
	for asked, want := range map[time.Duration]time.Duration{time.Second: 5 * time.Second, 20 * time.Minute: 20 * time.Minute, 1000 * time.Hour: time.Hour} {
		f := newAskerFixture(t, asking())
		f.board.err = &Refusal{Reason: "TooManyRequests", Message: "it answers 429", RetryAfter: asked}
		if f.run(want + time.Second); len(f.board.asked) != 2 || f.board.asked[1] != want {
			t.Errorf("with Retry-After %s, requests came after %v, want 0s and %s", asked, f.board.asked, want)
		}
	}
}

func TestAskerStopsWhenGone(t *testing.T) {
	f := newAskerFixture(t, asking())
	f.board.err = &Refusal{Reason: "Gone", Message: "it answers 410 Gone"}
	f.run(10 * time.Minute)
	if notes := f.notes(); len(f.board.asked) != 1 || len(notes) != 1 || !strings.Contains(notes[0], "410 Gone") {
		t.Errorf("requests came after %v, and the Events are %q", f.board.asked, notes)
	}
	f.board.err, f.board.reply = nil, Reply{Action: v1alpha1.ActionApprove}
	touch(t, f, "board")
	if f.run(10 * time.Minute); len(f.approvals()) != 1 {
		t.Error("no request is sent after the Secret changes")
	}

	f = newAskerFixture(t, asking())
	channel := &v1alpha1.Channel{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: "board"}, channel); err != nil {
		t.Fatal(err)
	}
	channel.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: "Gone"}}
	if err := f.Update(t.Context(), channel); err != nil {
		t.Fatal(err)
	}
	if f.run(time.Minute); len(f.board.asked) > 0 {
		t.Error("a Channel that answered a ping with 410 still gets requests")
	}
}
