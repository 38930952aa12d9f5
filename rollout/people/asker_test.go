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

// oracle is a system with one answer, and when it was asked.
type oracle struct {
	reply Reply
	err   error
	asked []time.Duration
	now   *time.Time
	// during is called while it is asked.
	during func()
}

func (b *oracle) Ask(context.Context, *Question) (Reply, error) {
	b.asked = append(b.asked, b.now.Sub(noon))
	if b.during != nil {
		b.during()
	}
	return b.reply, b.err
}

// answeredBy lets a Channel answer gate cab, which has been asked at noon.
func answeredBy(channel string) func(*v1alpha1.Rollout) {
	return func(r *v1alpha1.Rollout) {
		r.Spec.Steps = []v1alpha1.Step{{Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "cab", ChannelRef: &v1alpha1.ChannelReference{Name: channel}}}}}}
		r.Status.Canary.Revision = "w1"
		r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "cab", State: v1alpha1.GateWaiting, AskedAt: &metav1.Time{Time: noon}}}
	}
}

// hall is a cluster with one Rollout, whose gate a board answers.
type hall struct {
	client.Client
	t     *testing.T
	board *oracle
	asker *Asker
	now   time.Time
}

func newHall(t *testing.T, r *v1alpha1.Rollout, more ...client.Object) *hall {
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
	h := &hall{t: t, now: noon}
	h.Client = fake.NewClientBuilder().WithScheme(scheme).WithObjects(append(append(channels, r), more...)...).Build()
	h.board = &oracle{now: &h.now}
	h.asker = &Asker{
		Cluster: "prod-eu", Cached: h, Live: h, Writer: h, Namespace: "weir-system", Count: func(string) {}, Now: func() time.Time { return h.now },
		Open: func(*corev1.Secret) (System, error) { return h.board, nil },
	}
	return h
}

// work looks at the gate whenever it is time to.
func (h *hall) work(d time.Duration) {
	h.t.Helper()
	for end := h.now.Add(d); h.now.Before(end); {
		result, err := h.asker.Reconcile(h.t.Context(), GateKey{v1alpha1.RolloutKey(client.ObjectKey{Namespace: "shop", Name: "pay"}), "cab"})
		if err != nil {
			h.t.Fatal(err)
		}
		if result.RequeueAfter == 0 {
			h.now = end
			return
		}
		h.now = h.now.Add(result.RequeueAfter)
	}
}

func (h *hall) approvals() []v1alpha1.Approval {
	h.t.Helper()
	var list v1alpha1.ApprovalList
	if err := h.List(h.t.Context(), &list); err != nil {
		h.t.Fatal(err)
	}
	return list.Items
}

func (h *hall) notes() []string {
	h.t.Helper()
	var list eventsv1.EventList
	if err := h.List(h.t.Context(), &list); err != nil {
		h.t.Fatal(err)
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

// A clear answer is one Approval in the name of the Channel, and ends the asking.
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
			h := newHall(t, asking())
			h.board.reply = tc.reply
			h.work(time.Hour)
			got := h.approvals()
			if len(got) != 1 || len(h.board.asked) != 1 {
				t.Fatalf("want one question and one Approval, got %v and %+v", h.board.asked, got)
			}
			spec := got[0].Spec
			if spec.Approver.Username != "channel:board" || spec.Action != tc.reply.Action || spec.Gate != "cab" || spec.Release != 7 || spec.Revision != "w1" || spec.Reason != tc.why {
				t.Errorf("the Approval is %+v", spec)
			}
		})
	}
}

// Whoever says wait is asked again when they like, within limits.
func TestAskerWaits(t *testing.T) {
	cases := map[string]struct{ after, want time.Duration }{
		"Unsaid": {0, 30 * time.Second}, "Said": {time.Minute, time.Minute}, "Short": {time.Second, 10 * time.Second}, "Long": {24 * time.Hour, 10 * time.Minute},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			h := newHall(t, asking())
			h.board.reply = Reply{Reason: "the board meets at two", RetryAfter: tc.after}
			h.work(tc.want + time.Second)
			if len(h.board.asked) != 2 || h.board.asked[1] != tc.want || len(h.approvals()) > 0 {
				t.Errorf("it was asked after %v, want 0s and %s", h.board.asked, tc.want)
			}
			expect(t, "People read it once.", []string{"Channel board says that gate cab has to wait: the board meets at two"}, h.notes())
		})
	}
}

// Whatever is no clear answer approves nothing, and an Event says since when and why.
func TestAskerComplains(t *testing.T) {
	h := newHall(t, asking())
	h.board.err = &Refusal{Message: "board.tools.svc answers 500"}
	h.work(20 * time.Minute)
	want := []time.Duration{0, 5, 15, 35, 75, 155, 315, 615, 915}
	if len(h.board.asked) != len(want) {
		t.Fatalf("it was asked after %v", h.board.asked)
	}
	for i := range want {
		if h.board.asked[i] != want[i]*time.Second {
			t.Errorf("question %d came after %s, want %s", i, h.board.asked[i], want[i]*time.Second)
		}
	}
	note := "Gate cab has had no clear answer from Channel board since 2026-03-04T12:00:00Z: board.tools.svc answers 500"
	expect(t, "One Event says it.", []string{note}, h.notes())
	h.work(20 * time.Minute)
	expect(t, "It is repeated before the API server forgets it.", []string{note, note}, h.notes())
	if len(h.approvals()) > 0 {
		t.Error("there is an Approval")
	}
	h.board.err, h.board.reply = nil, Reply{Action: v1alpha1.ActionApprove}
	h.work(maxAskPause + time.Second)
	if len(h.approvals()) != 1 {
		t.Error("the answer after the outage is not recorded")
	}
}

// A question that cannot be asked says what is missing.
func TestAskerCannotAsk(t *testing.T) {
	for channel, want := range map[string]string{
		"nobody":  "there is no such Channel: create it, or correct channelRef",
		"chat":    "it is of type Slack: channelRef needs a Channel of type Webhook",
		"others":  "its namespaceSelector does not select namespace shop",
		"keyless": `Secret "gone" does not exist in namespace "weir-system": create it, or correct spec.webhook.secretRef`,
	} {
		t.Run(channel, func(t *testing.T) {
			h := newHall(t, asking(answeredBy(channel)))
			h.work(time.Minute)
			if notes := h.notes(); len(notes) != 1 || !strings.Contains(notes[0], want) || len(h.board.asked) > 0 {
				t.Errorf("want %q and no question, got %q and %v", want, notes, h.board.asked)
			}
		})
	}
}

// Nobody is asked before it is time, or when an answer would not count.
func TestNoQuestion(t *testing.T) {
	gate := func(change func(*v1alpha1.GateStatus)) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) { change(&r.Status.Release.Gates[0]) }
	}
	for name, change := range map[string]func(*v1alpha1.Rollout){
		"Pending":     gate(func(g *v1alpha1.GateStatus) { g.State = v1alpha1.GatePending }),
		"Passed":      gate(func(g *v1alpha1.GateStatus) { g.State = v1alpha1.GatePassed }),
		"Late":        gate(func(g *v1alpha1.GateStatus) { g.Deadline = &metav1.Time{Time: noon.Add(-time.Second)} }),
		"Paused":      func(r *v1alpha1.Rollout) { r.Spec.Paused = true },
		"RollingBack": func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageRollingBack },
		"People":      func(r *v1alpha1.Rollout) { r.Spec.Steps[0].Gates.Approvals[0].ChannelRef = nil },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHall(t, asking(change))
			h.work(time.Hour)
			if len(h.board.asked) > 0 || len(h.notes()) > 0 {
				t.Errorf("it was asked %v, and people read %q", h.board.asked, h.notes())
			}
		})
	}
}

// An Approval that cannot be stored is a question that is still open.
func TestAskerCannotRecord(t *testing.T) {
	h := newHall(t, asking())
	h.board.reply = Reply{Action: v1alpha1.ActionApprove}
	h.asker.Writer = interceptor.NewClient(h.Client.(client.WithWatch), interceptor.Funcs{ //nolint:forcetypeassert // the fake client is one
		Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			if _, ok := obj.(*v1alpha1.Approval); ok && h.now.Equal(noon) {
				return context.DeadlineExceeded
			}
			return c.Create(ctx, obj, opts...)
		},
	})
	h.work(time.Minute)
	if len(h.board.asked) != 2 || len(h.approvals()) != 1 {
		t.Errorf("it was asked after %v, and there are %d Approvals", h.board.asked, len(h.approvals()))
	}
}

// A Channel that hangs gets a few questions at a time, so that others get theirs.
func TestAskerIsNotHeldUp(t *testing.T) {
	h := newHall(t, asking())
	h.board.during = func() {
		for range asksAtOnce - 1 {
			if !h.asker.begin("board") {
				t.Error("the Channel gets fewer questions than it may")
			}
		}
		if h.asker.begin("board") {
			t.Error("the Channel gets more questions than it may")
		}
		if !h.asker.begin("other") {
			t.Error("another Channel is held up")
		}
	}
	h.work(time.Second)
}

// TestNameTaken: an answer is recorded if its Approval is there already, and not if another one has
// its name.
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
		there *v1alpha1.Approval
		fails bool
	}{{answer(), false}, {other, true}} {
		c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(tc.there).Build()
		if err := create(t.Context(), c, c, answer()); (err != nil) != tc.fails {
			t.Errorf("beside %+v: got %v", tc.there.Spec, err)
		}
	}
}
