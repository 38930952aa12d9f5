package people

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// fakeSystem gives a fixed answer and records the time of each request.
type fakeSystem struct {
	reply Reply
	err   error
	asked []time.Duration
	now   *time.Time
	// during is called during each request.
	during func()
}

func (b *fakeSystem) Ask(context.Context, *ApprovalRequest) (Reply, error) {
	b.asked = append(b.asked, b.now.Sub(noon))
	if b.during != nil {
		b.during()
	}
	return b.reply, b.err
}

// answeredBy adds the gate "cab", which has waited for the given Channel since noon.
func answeredBy(channel string) func(*v1alpha1.Rollout) {
	return func(r *v1alpha1.Rollout) {
		r.Spec.Steps = []v1alpha1.Step{{Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "cab", ChannelRef: &v1alpha1.ChannelReference{Name: channel}}}}}}
		r.Status.Canary.Revision = "w1"
		r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "cab", State: v1alpha1.GateWaiting, AskedAt: &metav1.Time{Time: noon}}}
	}
}

// askerFixture is a fake cluster with one Rollout whose gate an external system approves.
type askerFixture struct {
	client.Client
	t     *testing.T
	board *fakeSystem
	asker *Asker
	now   time.Time
}

func newAskerFixture(t *testing.T, r *v1alpha1.Rollout, more ...client.Object) *askerFixture {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, eventsv1.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	channels := []client.Object{
		&v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "board"}, Spec: v1alpha1.ChannelSpec{
			Type: v1alpha1.ChannelWebhook, Webhook: &v1alpha1.WebhookChannel{SecretRef: v1alpha1.SecretReference{Name: "board"}},
		}},
		&v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "chat"}, Spec: v1alpha1.ChannelSpec{Type: v1alpha1.ChannelSlack, Slack: &v1alpha1.SlackChannel{}}},
		&v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "others"}, Spec: v1alpha1.ChannelSpec{
			Type: v1alpha1.ChannelWebhook, Webhook: &v1alpha1.WebhookChannel{}, NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"team": "others"}},
		}},
		&v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "keyless"}, Spec: v1alpha1.ChannelSpec{
			Type: v1alpha1.ChannelWebhook, Webhook: &v1alpha1.WebhookChannel{SecretRef: v1alpha1.SecretReference{Name: "gone"}},
		}},
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "weir-system", Name: "board"}},
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}},
	}
	f := &askerFixture{t: t, now: noon}
	f.Client = fake.NewClientBuilder().WithScheme(scheme).WithObjects(append(append(channels, r), more...)...).Build()
	f.board = &fakeSystem{now: &f.now}
	f.asker = &Asker{
		Cluster: "prod-eu", Cached: f, Live: f, Writer: f, Namespace: "weir-system", Count: func(string) {}, Now: func() time.Time { return f.now },
		Open: func(*corev1.Secret) (System, error) { return f.board, nil },
	}
	return f
}

// run reconciles the gate for d of simulated time.
func (f *askerFixture) run(d time.Duration) {
	f.t.Helper()
	for end := f.now.Add(d); f.now.Before(end); {
		result, err := f.asker.Reconcile(f.t.Context(), GateKey{v1alpha1.RolloutKey(client.ObjectKey{Namespace: "shop", Name: "pay"}), "cab"})
		if err != nil {
			f.t.Fatal(err)
		}
		if result.RequeueAfter == 0 {
			f.now = end
			return
		}
		f.now = f.now.Add(result.RequeueAfter)
	}
}

func (f *askerFixture) approvals() []v1alpha1.Approval {
	f.t.Helper()
	var list v1alpha1.ApprovalList
	if err := f.List(f.t.Context(), &list); err != nil {
		f.t.Fatal(err)
	}
	return list.Items
}

func (f *askerFixture) notes() []string {
	f.t.Helper()
	var list eventsv1.EventList
	if err := f.List(f.t.Context(), &list); err != nil {
		f.t.Fatal(err)
	}
	var notes []string
	for i := range list.Items {
		notes = append(notes, list.Items[i].Note)
	}
	return notes
}

func asking(change ...func(*v1alpha1.Rollout)) *v1alpha1.Rollout {
	return rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, append([]func(*v1alpha1.Rollout){answeredBy("board")}, change...)...)
}

// TestAskerRecords checks that "allow" or "deny" creates one Approval in the Channel's name and stops
// the requests.
func TestAskerRecords(t *testing.T) {
	cases := map[string]struct {
		reply Reply
		why   string
	}{
		"Allow":      {Reply{Action: v1alpha1.ActionApprove}, ""},
		"Deny":       {Reply{Action: v1alpha1.ActionReject, Reason: "stocktaking"}, "stocktaking"},
		"NoReason":   {Reply{Action: v1alpha1.ActionReject}, "Channel board gave no reason"},
		"LongReason": {Reply{Action: v1alpha1.ActionReject, Reason: strings.Repeat("x", 5000)}, strings.Repeat("x", maxWhy-3) + "…"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := newAskerFixture(t, asking())
			f.board.reply = tc.reply
			f.run(time.Hour)
			got := f.approvals()
			if len(got) != 1 || len(f.board.asked) != 1 {
				t.Fatalf("want one request and one Approval, got %v and %+v", f.board.asked, got)
			}
			spec := got[0].Spec
			if spec.Approver.Username != "channel:board" || spec.Action != tc.reply.Action || spec.Gate != "cab" || spec.Release != 7 || spec.Revision != "w1" || spec.Reason != tc.why {
				t.Errorf("the Approval is %+v", spec)
			}
		})
	}
}

// TestAskerWaits checks that the retry delay of a "wait" answer is honored within bounds.
func TestAskerWaits(t *testing.T) {
	cases := map[string]struct{ after, want time.Duration }{
		"Unsaid": {0, 30 * time.Second}, "Said": {time.Minute, time.Minute}, "Short": {time.Second, 10 * time.Second}, "Long": {24 * time.Hour, 10 * time.Minute},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := newAskerFixture(t, asking())
			f.board.reply = Reply{Reason: "the board meets at two", RetryAfter: tc.after}
			f.run(tc.want + time.Second)
			if len(f.board.asked) != 2 || f.board.asked[1] != tc.want || len(f.approvals()) > 0 {
				t.Errorf("requests came after %v, want 0s and %s", f.board.asked, tc.want)
			}
			expect(t, "The Event is emitted once.", []string{"Channel board says that gate cab has to wait: the board meets at two"}, f.notes())
		})
	}
}

// TestAskerWarns checks that failed requests back off, approve nothing and are reported in an Event.
func TestAskerWarns(t *testing.T) {
	f := newAskerFixture(t, asking())
	f.board.err = &Refusal{Message: "board.tools.svc answers 500"}
	f.run(20 * time.Minute)
	want := []time.Duration{0, 5, 15, 35, 75, 155, 315, 615, 915}
	if len(f.board.asked) != len(want) {
		t.Fatalf("requests came after %v", f.board.asked)
	}
	for i := range want {
		if f.board.asked[i] != want[i]*time.Second {
			t.Errorf("request %d came after %s, want %s", i, f.board.asked[i], want[i]*time.Second)
		}
	}
	note := "Gate cab has had no clear answer from Channel board since 2026-03-04T12:00:00Z: board.tools.svc answers 500"
	expect(t, "One Event says it.", []string{note}, f.notes())
	f.run(20 * time.Minute)
	expect(t, "It is repeated before the API server forgets it.", []string{note, note}, f.notes())
	if len(f.approvals()) > 0 {
		t.Error("there is an Approval")
	}
	f.board.err, f.board.reply = nil, Reply{Action: v1alpha1.ActionApprove}
	f.run(maxAskPause + time.Second)
	if len(f.approvals()) != 1 {
		t.Error("the answer after the outage is not recorded")
	}
}

// TestAskerCannotAsk checks that an Event explains each misconfigured Channel.
func TestAskerCannotAsk(t *testing.T) {
	for channel, want := range map[string]string{
		"nobody":  "there is no such Channel: create it, or correct channelRef",
		"chat":    "it is of type Slack: channelRef needs a Channel of type Webhook",
		"others":  "its namespaceSelector does not select namespace shop",
		"keyless": `Secret "gone" does not exist in namespace "weir-system": create it, or correct spec.webhook.secretRef`,
	} {
		t.Run(channel, func(t *testing.T) {
			f := newAskerFixture(t, asking(answeredBy(channel)))
			f.run(time.Minute)
			if notes := f.notes(); len(notes) != 1 || !strings.Contains(notes[0], want) || len(f.board.asked) > 0 {
				t.Errorf("want %q and no request, got %q and %v", want, notes, f.board.asked)
			}
		})
	}
}

// TestNoRequest checks that no request is sent if the gate is not waiting or the answer would not count.
func TestNoRequest(t *testing.T) {
	gate := func(change func(*v1alpha1.GateStatus)) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) { change(&r.Status.Release.Gates[0]) }
	}
	for name, change := range map[string]func(*v1alpha1.Rollout){
		"Pending":     gate(func(g *v1alpha1.GateStatus) { g.State = v1alpha1.GatePending }),
		"Passed":      gate(func(g *v1alpha1.GateStatus) { g.State = v1alpha1.GatePassed }),
		"Late":        gate(func(g *v1alpha1.GateStatus) { g.Deadline = &metav1.Time{Time: noon.Add(-time.Second)} }),
		"Paused":      func(r *v1alpha1.Rollout) { r.Spec.Paused = true },
		"RollingBack": func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageRollingBack },
		"NoChannel":   func(r *v1alpha1.Rollout) { r.Spec.Steps[0].Gates.Approvals[0].ChannelRef = nil },
	} {
		t.Run(name, func(t *testing.T) {
			f := newAskerFixture(t, asking(change))
			f.run(time.Hour)
			if len(f.board.asked) > 0 || len(f.notes()) > 0 {
				t.Errorf("the requests are %v, and the Events are %q", f.board.asked, f.notes())
			}
		})
	}
}

// TestAskerCannotRecord checks that the request is repeated if the Approval cannot be created.
func TestAskerCannotRecord(t *testing.T) {
	f := newAskerFixture(t, asking())
	f.board.reply = Reply{Action: v1alpha1.ActionApprove}
	f.asker.Writer = interceptor.NewClient(f.Client.(client.WithWatch), interceptor.Funcs{ //nolint:forcetypeassert // the fake client is one
		Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			if _, ok := obj.(*v1alpha1.Approval); ok && f.now.Equal(noon) {
				return context.DeadlineExceeded
			}
			return c.Create(ctx, obj, opts...)
		},
	})
	f.run(time.Minute)
	if len(f.board.asked) != 2 || len(f.approvals()) != 1 {
		t.Errorf("requests came after %v, and there are %d Approvals", f.board.asked, len(f.approvals()))
	}
}

// TestAskerLimitsConcurrency checks that concurrent requests are limited per Channel.
func TestAskerLimitsConcurrency(t *testing.T) {
	f := newAskerFixture(t, asking())
	f.board.during = func() {
		for range maxRequests - 1 {
			if !f.asker.acquire("board") {
				t.Error("the Channel gets fewer requests than the limit")
			}
		}
		if f.asker.acquire("board") {
			t.Error("the Channel gets more requests than the limit")
		}
		if !f.asker.acquire("other") {
			t.Error("another Channel is held up")
		}
	}
	f.run(time.Second)
}

// TestNameTaken checks that create accepts an existing Approval only if it has the same decision.
func TestNameTaken(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	answer := func() *v1alpha1.Approval {
		return approvalOf(Press{Namespace: "shop", Rollout: "pay", Release: 7, Revision: "w1", Action: v1alpha1.ActionReject, Gate: "board"}, "channel:board", "stocktaking")
	}
	other := answer()
	other.Spec.Action, other.Spec.Approver = v1alpha1.ActionApprove, &v1alpha1.Approver{Username: "mallory"}
	for _, tc := range []struct {
		existing *v1alpha1.Approval
		fails    bool
	}{{answer(), false}, {other, true}} {
		c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(tc.existing).Build()
		if err := create(t.Context(), c, c, answer()); (err != nil) != tc.fails {
			t.Errorf("with existing %+v: got %v", tc.existing.Spec, err)
		}
	}
}
