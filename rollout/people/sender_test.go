package people

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// chat is an outlet that remembers the first line of each message.
type chat struct {
	url   string
	lines []string
	err   error
}

func (c *chat) Fingerprint() string { return c.url }

func (c *chat) Send(_ context.Context, text string) error {
	if c.err != nil {
		return c.err
	}
	first, _, _ := strings.Cut(text, "\n")
	c.lines = append(c.lines, first)
	return nil
}

// office is a cluster with one Channel and its sender.
type office struct {
	client.Client
	t      *testing.T
	chat   *chat
	outlet Outlet
	sender *Sender
	now    time.Time
}

func newOffice(t *testing.T, objects ...client.Object) *office {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	channel := &v1alpha1.Channel{
		ObjectMeta: metav1.ObjectMeta{Name: "releases", UID: "channel", Generation: 1, Annotations: map[string]string{v1alpha1.DefaultChannelAnnotation: "true"}},
		Spec:       v1alpha1.ChannelSpec{Type: "Slack", Slack: &v1alpha1.SlackChannel{SecretRef: v1alpha1.SecretReference{Name: "slack"}}},
	}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "weir-system", Name: "slack"}}
	c := fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(&v1alpha1.Channel{}).
		WithObjects(append(objects, channel, secret)...).Build()
	o := &office{Client: c, t: t, chat: &chat{url: "one"}, now: noon}
	o.outlet = o.chat
	o.restart()
	return o
}

// restart makes a new sender, as after the death of the process.
func (o *office) restart() {
	o.sender = &Sender{
		Cluster: "prod-eu", Kinds: explain.Kinds(), Buttons: &ButtonFaults{}, Cached: o, Live: o, Writer: o, Namespace: "weir-system",
		Open:  func(*v1alpha1.Channel, *corev1.Secret) (Outlet, error) { return o.outlet, nil },
		Count: func(string, string) {},
		Now:   func() time.Time { return o.now },
	}
}

// work makes passes for a time, and gives the messages of it.
func (o *office) work(d time.Duration) []string {
	o.t.Helper()
	o.chat.lines = nil
	for end := o.now.Add(d); o.now.Before(end); {
		result, err := o.sender.Reconcile(o.t.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Name: "releases"}})
		if err != nil {
			o.t.Fatal(err)
		}
		o.now = o.now.Add(max(result.RequeueAfter, time.Millisecond))
	}
	return o.chat.lines
}

// becomes changes a Rollout or a CassandraRollout.
func (o *office) becomes(r client.Object) {
	o.t.Helper()
	kind, _ := explain.KindNamed(explain.SubjectOf(r).Kind)
	stored := kind.New()
	if err := o.Get(o.t.Context(), client.ObjectKeyFromObject(r), stored); err != nil {
		o.t.Fatal(err)
	}
	r.SetResourceVersion(stored.GetResourceVersion())
	if err := o.Update(o.t.Context(), r); err != nil {
		o.t.Fatal(err)
	}
}

func (o *office) ready() *metav1.Condition {
	o.t.Helper()
	var channel v1alpha1.Channel
	if err := o.Get(o.t.Context(), client.ObjectKey{Name: "releases"}, &channel); err != nil {
		o.t.Fatal(err)
	}
	return meta.FindStatusCondition(channel.Status.Conditions, v1alpha1.ConditionReady)
}

func expect(t *testing.T, why string, want, got []string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", why, diff)
	}
}

// TestSender follows a Channel from its greeting through a release.
func TestSender(t *testing.T) {
	o := newOffice(t,
		rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle),
		rolloutIn("cart", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads")),
		rolloutIn("old", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, failed),
	)
	expect(t, "A new Channel is greeted, and told what waits for people.", []string{
		"Weir in cluster prod-eu reports releases here. 1 of 3 rollouts are waiting for a person.",
		"prod-eu: shop/cart waits for approval leads",
	}, o.work(time.Hour))
	if ready := o.ready(); ready == nil || ready.Status != metav1.ConditionTrue {
		t.Errorf("the Channel is not ready: %v", ready)
	}

	o.becomes(rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing))
	expect(t, "A release begins.", []string{"prod-eu: shop/pay has started release 7"}, o.work(time.Minute))
	o.restart()
	expect(t, "A new process does not repeat what was said.", nil, o.work(time.Minute))
	o.becomes(rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle, promoted))
	expect(t, "It is promoted.", []string{"prod-eu: shop/pay has promoted release 7"}, o.work(time.Hour))

	o.chat.url = "two"
	expect(t, "Another chat is greeted.", []string{"Weir in cluster prod-eu reports releases here. 1 of 3 rollouts are waiting for a person."}, o.work(2*time.Minute))
}

// TestSenderPace: people first read what needs them, and a chat gets a message a second.
func TestSenderPace(t *testing.T) {
	o := newOffice(t, rolloutIn("a", v1alpha1.ReasonStable, v1alpha1.StageIdle), rolloutIn("b", v1alpha1.ReasonStable, v1alpha1.StageIdle), rolloutIn("c", v1alpha1.ReasonStable, v1alpha1.StageIdle))
	o.work(time.Minute)
	o.becomes(rolloutIn("a", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing))
	o.becomes(rolloutIn("b", v1alpha1.ReasonRollingBack, v1alpha1.StageRollingBack, failed))
	o.becomes(rolloutIn("c", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads")))
	expect(t, "The question comes first.", []string{"prod-eu: shop/c waits for approval leads"}, o.work(messagePace))
	expect(t, "The rollback is next.", []string{"prod-eu: shop/b is rolling back release 7"}, o.work(messagePace))
	expect(t, "What goes on by itself is last.", []string{"prod-eu: shop/a has started release 7"}, o.work(messagePace))
}

// TestSenderOutage: after an outage of the chat people read what is true then.
func TestSenderOutage(t *testing.T) {
	o := newOffice(t, rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle))
	o.work(time.Minute)
	o.chat.err = &Refusal{Reason: "Unreachable", Message: "cannot reach hooks.slack.com: no route"}
	o.becomes(rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing))
	o.work(10 * time.Minute)
	if ready := o.ready(); ready.Status != metav1.ConditionFalse || ready.Message != "cannot reach hooks.slack.com: no route" {
		t.Errorf("the Channel does not say what is wrong: %v", ready)
	}
	o.becomes(rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads")))
	o.work(time.Minute)
	o.chat.err = nil
	expect(t, "The newest state is told soon.", []string{"prod-eu: shop/pay waits for approval leads"}, o.work(maxPause+messagePace))
	if ready := o.ready(); ready.Status != metav1.ConditionTrue {
		t.Errorf("the Channel does not say that messages arrive again: %v", ready)
	}
}

// A Channel shows that its buttons have stopped working, and that they work again, without a message.
func TestSenderShowsButtonFaults(t *testing.T) {
	o := newOffice(t)
	o.work(time.Minute)
	for _, step := range [][2]string{{"invalid_auth", reasonButtonsFail}, {"", "Sent"}} {
		o.sender.Buttons.Set("slack", step[0])
		if o.work(time.Minute); o.ready().Reason != step[1] {
			t.Errorf("with the fault %q the Channel says %v", step[0], o.ready())
		}
	}
}

// A chat that asks to be left alone is.
func TestSenderRetryAfter(t *testing.T) {
	o := newOffice(t)
	o.chat.err = &Refusal{Reason: "TooManyRequests", RetryAfter: 10 * time.Minute}
	o.work(time.Second)
	o.chat.err = nil
	if got := o.now.Sub(noon); got < 10*time.Minute {
		t.Errorf("the next message would be sent after %s", got)
	}
}

// A Secret that is not there is named, and its return is greeted.
func TestSenderWithoutSecret(t *testing.T) {
	o := newOffice(t)
	o.work(time.Minute)
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "weir-system", Name: "slack"}}
	if err := o.Delete(t.Context(), secret); err != nil {
		t.Fatal(err)
	}
	expect(t, "Nothing is sent.", nil, o.work(2*time.Minute))
	if ready := o.ready(); ready.Reason != "NoSecret" || !strings.Contains(ready.Message, `Secret "slack" does not exist in namespace "weir-system"`) {
		t.Errorf("the Channel does not name the Secret: %v", ready)
	}
	secret.ResourceVersion = ""
	if err := o.Create(t.Context(), secret); err != nil {
		t.Fatal(err)
	}
	expect(t, "The chat is greeted.", []string{"Weir in cluster prod-eu reports releases here. There is nothing to report yet."}, o.work(2*time.Minute))
}

func TestReach(t *testing.T) {
	names := func(channels ...string) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) {
			for _, name := range channels {
				r.Spec.Notifications = append(r.Spec.Notifications, v1alpha1.Notification{ChannelRef: v1alpha1.ChannelReference{Name: name}})
			}
		}
	}
	elsewhere := rolloutIn("elsewhere", v1alpha1.ReasonStable, v1alpha1.StageIdle, names("team"))
	elsewhere.Namespace = "lab"
	o := newOffice(t,
		rolloutIn("plain", v1alpha1.ReasonStable, v1alpha1.StageIdle), rolloutIn("named", v1alpha1.ReasonStable, v1alpha1.StageIdle, names("team", "releases")),
		rolloutIn("other", v1alpha1.ReasonStable, v1alpha1.StageIdle, names("team")), elsewhere,
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"team": "shop"}}},
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "lab"}},
	)
	ofShop := &metav1.LabelSelector{MatchLabels: map[string]string{"team": "shop"}}
	isDefault := map[string]string{v1alpha1.DefaultChannelAnnotation: "true"}
	cases := map[string]struct {
		reason  string
		channel v1alpha1.Channel
		want    []string
	}{
		"Default": {"a default Channel gets Rollouts that name none", v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "releases", Annotations: isDefault}}, []string{"named", "plain"}},
		"Named":   {"another one those that name it", v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "team"}}, []string{"elsewhere", "named", "other"}},
		"Selector": {
			"from the namespaces that it admits, whoever names it",
			v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Spec: v1alpha1.ChannelSpec{NamespaceSelector: ofShop}}, []string{"named", "other"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			found, err := reach(t.Context(), o, explain.Kinds(), &tc.channel)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, r := range found {
				got = append(got, r.Name)
			}
			expect(t, tc.reason, tc.want, got)
		})
	}
}

// What people and servers wrote stands in a message as text.
func TestMessageIsPlain(t *testing.T) {
	r := rolloutIn("pay", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, failed, func(r *v1alpha1.Rollout) {
		r.Status.Release.Message = "aborted by bob: <!channel> <https://example.com|click> @here & so on"
	})
	got := message("prod-eu", explain.SubjectOf(r), news{event: v1alpha1.EventRolledBack}, noon)
	for _, bad := range []string{"<", "@here", "& "} {
		if strings.Contains(got, bad) {
			t.Errorf("the message has %q:\n%s", bad, got)
		}
	}
	if want := "To see more: `kubectl weir why pay -n shop`"; !strings.Contains(got, want) {
		t.Errorf("the message lacks %q:\n%s", want, got)
	}
}
