package people

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
	"github.com/weir-dev/weir/e2e/framework/slack"
)

// Members of Slack who are not linked to any user. The guest has Alice's ID in another workspace.
var (
	stranger = slack.Member{ID: "U00OTHER", Team: slack.Team}
	guest    = slack.Member{ID: server.Alice.ID, Team: "T00000002"}
)

// TestTestButton checks that the greeting's button tells each member who they are in the cluster.
func TestTestButton(t *testing.T) {
	weirServer.Press(t, stranger, "reports releases here", "Test")
	weirServer.AwaitReply(t, stranger, "Nobody in this cluster is linked to your Slack account. Add this to spec.slack.users of Channel buttons: {id: U00OTHER,")
	weirServer.Press(t, server.Alice, "reports releases here", "Test")
	weirServer.AwaitReply(t, server.Alice, "you are alice, with the groups sre-leads")
}

// TestPressesThatDoNotCount checks that a release ignores presses by unlinked users and by the author,
// as well as forged, repeated and stale presses. A rejection does count.
func TestPressesThatDoNotCount(t *testing.T) {
	const approvalRequest = "press/shop waits for approval leads, 0 of 1"
	f := startRelease(t, "press", server.AppChannel, approvalStep(v1alpha1.ApprovalGate{Name: "leads", ChangeAuthor: v1alpha1.ChangeAuthorExcluded}))
	f.GrantApprove("sre-leads", "rollouts/leads")
	value := weirServer.AwaitButton(t, approvalRequest, "Approve leads")
	weirServer.Press(t, stranger, approvalRequest, "Approve leads")
	weirServer.Press(t, server.Bob, approvalRequest, "Approve leads")
	weirServer.AwaitReply(t, server.Bob, "Your decision does not count: the author of the change may not approve it")
	for name, forged := range map[string]string{
		"garbage": "approve everything", "unknown field": strings.Replace(value, "{", `{"x":1,`, 1), "65 KiB": strings.Repeat("x", 65<<10),
	} {
		if err := chat.Forge(server.Alice, forged); !errors.Is(err, slack.ErrNotAcknowledged) {
			t.Errorf("a forged press with %s is acknowledged: %v", name, err)
		}
	}
	if err := chat.Forge(guest, value); !errors.Is(err, slack.ErrNotAcknowledged) {
		t.Errorf("a press from another workspace is acknowledged: %v", err)
	}
	waits := func(release int64) framework.Condition {
		return func(r *v1alpha1.Rollout) bool {
			return r.Status.Release.Number == release && r.Status.WaitingFor == "approval leads 0/1"
		}
	}
	f.Consistently("the first release waits", time.Second, waits(1))
	repeat := func() error { return chat.Forge(server.Alice, value) }
	weirServer.Press(t, server.Alice, approvalRequest, "Approve leads")
	server.UntilAcknowledged(t, repeat) // Slack may deliver a press twice.
	weirServer.AwaitMessage(t, "press/shop has promoted release 1")
	f.AwaitApprovals("leads by alice", "leads by bob, not accepted")

	f.Push("v3", nil)
	weirServer.AwaitButton(t, approvalRequest+"\nRelease 2", "Reject leads")
	server.UntilAcknowledged(t, repeat)
	f.Consistently("the second release waits", time.Second, waits(2))
	weirServer.Press(t, server.Alice, approvalRequest, "Reject leads...")
	server.UntilAcknowledged(t, func() error { return chat.Submit(server.Alice, "not on a <!channel> Friday") })
	weirServer.AwaitMessage(t, "gate leads was rejected by alice: not on a <!channel> Friday")
	for _, m := range chat.Messages() {
		if m.Only == "" && (strings.Contains(m.Text, "may not") || strings.Contains(m.Text, "does not count")) {
			t.Errorf("everybody reads a refusal:\n%s", m.Text)
		}
	}
}

// TestButtonsAfterOutage checks that the buttons of the first request after an outage work, and that the chat
// shows the result of a press.
func TestButtonsAfterOutage(t *testing.T) {
	const approvalRequest = "outage/shop waits for approval leads, 0 of 1\nRelease 1"
	awaitChannel(t, server.AppChannel, "The chat accepted the last message.")
	chat.SetDown(true)
	defer chat.SetDown(false)
	longestPause := time.After(33 * time.Second) // By then, the listener has just begun to pause for 30 seconds.
	awaitChannel(t, server.AppChannel, "503")
	f := weirServer.NewFixture(t, "outage")
	f.Deploy(framework.ShopOptions{Replicas: 1, Native: true})
	f.Manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{approvalStep(v1alpha1.ApprovalGate{Name: "leads"})}, Notifications: server.Notify(server.AppChannel)})
	f.GrantApprove("sre-leads", "rollouts/leads")
	<-longestPause
	if status := f.MustKubectl(framework.Admin, "", "get", "wch", server.AppChannel); strings.Contains(status, "appToken") {
		t.Errorf("the Channel blames the token:\n%s", status)
	}
	chat.SetDown(false)
	f.Push("v2", nil)

	weirServer.AwaitButton(t, approvalRequest, "Approve leads")
	framework.Eventually(t, 3*time.Second, "the connection", func(context.Context) error { return framework.Expect(chat.Connected(), "there is none") })
	weirServer.Press(t, server.Alice, approvalRequest, "Approve leads")
	weirServer.AwaitReply(t, server.Alice, "Weir has accepted your decision to approve gate leads for release 1 of outage/shop.")
	weirServer.AwaitMessage(t, "outage/shop has passed gate leads of release 1\nApproved by alice.")
}

// TestBadApp checks that a Channel reports first that its app is not invited, and then why its buttons
// will not work.
func TestBadApp(t *testing.T) {
	const room = "C0000002"
	f := weirServer.NewFixture(t, "typo")
	f.Create(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: "typo"},
		StringData: map[string]string{"token": slack.BotToken, "appToken": "xapp-wrong"},
	})
	channel := &v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "typo"}, Spec: v1alpha1.ChannelSpec{
		Type: v1alpha1.ChannelSlack, Slack: &v1alpha1.SlackChannel{SecretRef: v1alpha1.SecretReference{Name: "typo"}, Channel: room},
	}}
	f.Create(channel)
	defer f.Delete(channel)
	awaitChannel(t, channel.Name, "type /invite @weir in the channel")
	chat.Invite(room)
	awaitChannel(t, channel.Name, "key appToken")
}

// TestServerIsKilled kills the server during button presses, WEIR_E2E_KILLS times. Each acknowledged
// press must result in exactly one accepted Approval.
func TestServerIsKilled(t *testing.T) {
	kills := 4
	if n, err := strconv.Atoi(os.Getenv("WEIR_E2E_KILLS")); err == nil {
		kills = n
	}
	var gates []v1alpha1.ApprovalGate
	var rights, approvals []string
	for i := range kills {
		name := fmt.Sprintf("gate-%d", i)
		gates, rights, approvals = append(gates, v1alpha1.ApprovalGate{Name: name}), append(rights, "rollouts/"+name), append(approvals, name+" by alice")
	}
	var steps []v1alpha1.Step
	for some := range slices.Chunk(gates, 4) {
		steps = append(steps, approvalStep(some...))
	}
	f := startRelease(t, "killed", server.AppChannel, steps...)
	f.GrantApprove("sre-leads", rights...)
	value := weirServer.AwaitButton(t, "killed/shop waits for approval gate-0", "Approve gate-0")
	acknowledgedAtOnce := 0
	for i, gate := range gates {
		f.Eventually("the server to hear buttons", func(context.Context) error { return framework.Expect(chat.Connected(), "it has no connection") })
		press := func() error {
			return chat.Forge(server.Alice, strings.Replace(value, `"g":"gate-0"`, `"g":"`+gate.Name+`"`, 1))
		}
		done := make(chan error, 1)
		go func() { done <- press() }()
		time.Sleep(time.Duration(i*7%40) * time.Millisecond) // Each kill hits the press at another point.
		restart := f.KillLeader(server.Name)
		err := <-done
		restart()
		if err == nil {
			acknowledgedAtOnce++
			continue
		}
		server.UntilAcknowledged(t, press)
	}
	t.Logf("of %d presses %d were acknowledged before the server died", kills, acknowledgedAtOnce)
	f.Await("the promotion", framework.Promoted(1))
	f.AwaitApprovals(approvals...)
}
