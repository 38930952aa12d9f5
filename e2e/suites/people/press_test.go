package people

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/slack"
)

// room is the channel with the app.
const room = "C0000001"

// Members of the workspace. The last two are not linked to anybody.
var (
	alice    = slack.Member{ID: "U00ALICE", Team: slack.Team}
	bob      = slack.Member{ID: "U000BOB1", Team: slack.Team}
	carol    = slack.Member{ID: "U00CAROL", Team: slack.Team}
	stranger = slack.Member{ID: "U00OTHER", Team: slack.Team}
	guest    = slack.Member{ID: "U00ALICE", Team: "T00000002"}
)

// useApp makes a Channel with the app, once.
func useApp(t *testing.T) {
	t.Helper()
	channel := &v1alpha1.Channel{
		ObjectMeta: metav1.ObjectMeta{Name: "buttons"},
		Spec: v1alpha1.ChannelSpec{Type: "Slack", Slack: &v1alpha1.SlackChannel{
			SecretRef: v1alpha1.SecretReference{Name: "slack-app"}, Channel: room,
			Users: []v1alpha1.SlackUser{
				{ID: alice.ID, Username: "alice", Groups: []string{"sre-leads"}}, {ID: bob.ID, Username: "bob", Groups: []string{"sre-leads"}},
				{ID: carol.ID, Username: "carol", Groups: []string{"devs"}},
			},
		}},
	}
	if err := environment.Admin.Get(t.Context(), client.ObjectKeyFromObject(channel), channel.DeepCopy()); err == nil {
		return
	}
	must(t, environment.Admin.Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: "slack-app"},
		StringData: map[string]string{"token": slack.BotToken, "appToken": slack.SocketToken},
	}))
	must(t, environment.Admin.Create(t.Context(), channel))
	framework.Eventually(t, patience, "the Channel to say that the app is not invited", func(ctx context.Context) error {
		if err := environment.Admin.Get(ctx, client.ObjectKeyFromObject(channel), channel); err != nil {
			return err
		}
		ready := meta.FindStatusCondition(channel.Status.Conditions, v1alpha1.ConditionReady)
		if ready == nil || !strings.Contains(ready.Message, "type /invite @weir in the channel") {
			return fmt.Errorf("it says %v", ready)
		}
		return nil
	})
	chat.Invite(room)
	reads(t, "reports releases here. There is nothing to report yet.\n[Test]")
	connected(t)
}

func connected(t *testing.T) {
	t.Helper()
	framework.Eventually(t, patience, "the server to hear buttons", func(context.Context) error {
		if !chat.Connected() {
			return errors.New("it has no connection")
		}
		return nil
	})
}

// asked makes a Rollout that is reported in the room, and releases a version of it.
func asked(t *testing.T, namespace string, gates []string, perStep int) *framework.Shop {
	t.Helper()
	shop, err := environment.NewShop(t.Context(), namespace, framework.ShopOptions{Replicas: 1, Native: true})
	must(t, err)
	var steps []v1alpha1.Step
	var resources []string
	for some := range slices.Chunk(gates, perStep) {
		step := v1alpha1.Step{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{}}
		for _, gate := range some {
			step.Gates.Approvals = append(step.Gates.Approvals, v1alpha1.ApprovalGate{Name: gate, ChangeAuthor: v1alpha1.ChangeAuthorExcluded})
			resources = append(resources, "rollouts/"+gate)
		}
		steps = append(steps, step)
	}
	meta := metav1.ObjectMeta{Namespace: namespace, Name: "gates"}
	must(t, environment.Admin.Create(t.Context(), &rbacv1.Role{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"weir.dev"}, Resources: resources, Verbs: []string{"approve"}},
	}}))
	must(t, environment.Admin.Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: meta, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: "gates"},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: "sre-leads"}},
	}))
	must(t, shop.CreateRollout(t.Context(), v1alpha1.RolloutSpec{
		Steps: steps, Notifications: []v1alpha1.Notification{{ChannelRef: v1alpha1.ChannelReference{Name: "buttons"}}},
	}))
	kubectl(t, framework.Admin, "-n", namespace, "annotate", "deployment/shop", v1alpha1.ChangeAuthorAnnotation+"=bob")
	must(t, shop.Release(t.Context(), "v2", nil))
	return shop
}

// TestButtons: four people press one button. One of them lets the release go on, and the
// others alone read why they do not.
func TestButtons(t *testing.T) {
	useApp(t)
	presses(t, stranger, "reports releases here", "Test")
	whispers(t, stranger, "Nobody in this cluster is linked to your Slack account. Add this to spec.slack.users of Channel buttons: {id: U00OTHER,")
	presses(t, alice, "reports releases here", "Test")
	whispers(t, alice, "you are alice, with the groups sre-leads")

	const question = "press/shop waits for approval leads, 0 of 1"
	shop := asked(t, "press", []string{"leads"}, 1)
	value := offers(t, question, "Approve leads")
	presses(t, stranger, question, "Approve leads")
	presses(t, carol, question, "Approve leads")
	presses(t, bob, question, "Approve leads")
	whispers(t, carol, "you may not answer gate leads of Rollout shop: it needs verb approve on rollouts/leads in group weir.dev")
	whispers(t, bob, "Your decision does not count: the author of the change may not approve it")
	for name, forged := range map[string]string{
		"garbage": "approve everything", "unknown field": strings.Replace(value, "{", `{"x":1,`, 1), "65 KiB": strings.Repeat("x", 65<<10),
	} {
		if err := chat.Forge(alice, forged); !errors.Is(err, slack.ErrNotAcknowledged) {
			t.Errorf("a forged press with %s is acknowledged: %v", name, err)
		}
	}
	if err := chat.Forge(guest, value); !errors.Is(err, slack.ErrNotAcknowledged) {
		t.Errorf("a press from another workspace is acknowledged: %v", err)
	}
	if r, err := shop.Rollout(t.Context()); err != nil || r.Status.WaitingFor != "approval leads 0/1" {
		t.Errorf("after presses that do not count the release waits for %q, %v", r.Status.WaitingFor, err)
	}
	presses(t, alice, question, "Approve leads")
	acknowledged(t, func() error { return chat.Forge(alice, value) }) // It may come twice.
	reads(t, "press/shop has promoted release 1")
	counts(t, "press", map[string]bool{"alice": true, "bob": false})

	must(t, shop.Release(t.Context(), "v3", nil))
	offers(t, question, "Reject leads")
	acknowledged(t, func() error { return chat.Forge(alice, value) })
	if r, err := shop.AwaitRollout(t.Context(), "the second question", patience, framework.InState(v1alpha1.ReasonWaitingForApproval)); err != nil || r.Status.Release.Number != 2 {
		t.Errorf("an old button affects a newer release: %v", err)
	}
	presses(t, alice, question, "Reject leads...")
	acknowledged(t, func() error { return chat.Submit(alice, "not on a <!channel> Friday") })
	reads(t, "gate leads was rejected by alice: not on a <!channel> Friday")
	for _, m := range chat.Messages() {
		if m.Only == "" && (strings.Contains(m.Text, "may not") || strings.Contains(m.Text, "does not count")) {
			t.Errorf("everybody reads a refusal:\n%s", m.Text)
		}
	}
}

// TestBadAppToken: the greeting arrives, and the Channel says why its button will not work.
func TestBadAppToken(t *testing.T) {
	const other = "C0000002"
	chat.Invite(other)
	kubectl(t, framework.Admin, "-n", chart.Namespace, "create", "secret", "generic", "typo", "--from-literal=token="+slack.BotToken, "--from-literal=appToken=xapp-wrong")
	channel := &v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "typo"}, Spec: v1alpha1.ChannelSpec{
		Type: v1alpha1.ChannelSlack, Slack: &v1alpha1.SlackChannel{SecretRef: v1alpha1.SecretReference{Name: "typo"}, Channel: other},
	}}
	must(t, environment.Admin.Create(t.Context(), channel))
	framework.Eventually(t, patience, "the Channel to name the token", func(ctx context.Context) error {
		// A new annotation saves the minute until the server's next look.
		if err := framework.Edit(ctx, environment.Admin, channel, func(c *v1alpha1.Channel) { c.Annotations = map[string]string{"at": time.Now().Format(time.TimeOnly)} }); err != nil {
			return err
		}
		if ready := meta.FindStatusCondition(channel.Status.Conditions, v1alpha1.ConditionReady); ready == nil || !strings.Contains(ready.Message, "key appToken") {
			return fmt.Errorf("it says %v", ready)
		}
		return nil
	})
	must(t, environment.Admin.Delete(t.Context(), channel))
}

// offers waits until a message has a button, and gives what that sends.
func offers(t *testing.T, message, label string) string {
	t.Helper()
	reads(t, message)
	var value string
	framework.Eventually(t, patience, fmt.Sprintf("the message %q to have the button %q", message, label), func(context.Context) error {
		if value = chat.Value(message, label); value == "" {
			return fmt.Errorf("the chat shows %+v", chat.Messages())
		}
		return nil
	})
	return value
}

// presses presses a button of a message until that is acknowledged.
func presses(t *testing.T, by slack.Member, message, label string) {
	t.Helper()
	value := offers(t, message, label)
	acknowledged(t, func() error {
		if chat.Value(message, label) != value { // An earlier press has counted, and the card has moved on.
			return chat.Forge(by, value)
		}
		return chat.Press(by, message, label)
	})
}

// acknowledged repeats a press that Slack shows as failed, as a person does. The server gives one
// up when the API server takes two seconds.
func acknowledged(t *testing.T, send func() error) {
	t.Helper()
	framework.Eventually(t, patience, "the press to be acknowledged", func(context.Context) error { return send() })
}

// whispers waits until a member alone reads a text.
func whispers(t *testing.T, to slack.Member, text string) {
	t.Helper()
	framework.Eventually(t, patience, fmt.Sprintf("%s to read %q", to.ID, text), func(context.Context) error {
		var all []string
		for _, m := range chat.Messages() {
			if m.Only == to.ID {
				all = append(all, m.Text)
			}
		}
		if !slices.ContainsFunc(all, func(m string) bool { return strings.Contains(m, text) }) {
			return fmt.Errorf("only %q; refused were %q", all, chat.Refused())
		}
		return nil
	})
}

// counts checks whose Approvals there are of the first release, and which of them count.
func counts(t *testing.T, namespace string, want map[string]bool) {
	t.Helper()
	var list v1alpha1.ApprovalList
	must(t, environment.Admin.List(t.Context(), &list, client.InNamespace(namespace)))
	got := map[string]bool{}
	for i := range list.Items {
		a := &list.Items[i]
		if _, twice := got[a.Spec.Approver.Username]; twice {
			t.Errorf("there are two Approvals of %s", a.Spec.Approver.Username)
		}
		got[a.Spec.Approver.Username] = meta.IsStatusConditionTrue(a.Status.Conditions, v1alpha1.ConditionAccepted)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the Approvals and whether they count are %v, want %v", got, want)
	}
}

// TestServerIsKilled kills the server while presses are under way, WEIR_E2E_KILLS times: each
// press that was acknowledged is one Approval that counts.
func TestServerIsKilled(t *testing.T) {
	useApp(t)
	kills := 4
	if n, err := strconv.Atoi(os.Getenv("WEIR_E2E_KILLS")); err == nil {
		kills = n
	}
	gates := make([]string, kills)
	for i := range gates {
		gates[i] = fmt.Sprintf("gate-%d", i)
	}
	shop := asked(t, "killed", gates, 4)
	value := offers(t, "killed/shop waits for approval gate-0", "Approve gate-0")
	acknowledgedAtOnce := 0
	for i, gate := range gates {
		press := strings.Replace(value, `"g":"gate-0"`, `"g":"`+gate+`"`, 1)
		done := make(chan error, 1)
		go func() { done <- chat.Forge(alice, press) }()
		// Where a press is by then differs from kill to kill.
		time.Sleep(rand.N(40 * time.Millisecond))
		_, err := environment.Run(t.Context(), "kill", serverName)
		must(t, err)
		err = <-done
		_, startErr := environment.Run(t.Context(), "start", serverName)
		must(t, startErr)
		connected(t)
		if err == nil {
			acknowledgedAtOnce++
			continue
		}
		framework.Eventually(t, patience, fmt.Sprintf("press %d to be acknowledged", i), func(context.Context) error { return chat.Forge(alice, press) })
	}
	t.Logf("of %d presses %d were acknowledged before the server died", kills, acknowledgedAtOnce)
	_, err := shop.AwaitRollout(t.Context(), "the promotion", patience, framework.Promoted(1))
	must(t, err)
	var list v1alpha1.ApprovalList
	must(t, environment.Admin.List(t.Context(), &list, client.InNamespace("killed")))
	counted := map[string]int{}
	for i := range list.Items {
		if meta.IsStatusConditionTrue(list.Items[i].Status.Conditions, v1alpha1.ConditionAccepted) {
			counted[list.Items[i].Spec.Gate]++
		}
	}
	for _, gate := range gates {
		if counted[gate] != 1 {
			t.Errorf("gate %s has %d Approvals that count, want 1", gate, counted[gate])
		}
	}
	if len(list.Items) != kills {
		t.Errorf("there are %d Approvals of %d presses", len(list.Items), kills)
	}
}
