package people

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
	"github.com/weir-dev/weir/e2e/framework/slack"
	"github.com/weir-dev/weir/rollout/people/slack/teamstest"
)

// TestMicrosoftTeams sets up a Channel with the values in the manual, and approves with the command on a card.
func TestMicrosoftTeams(t *testing.T) {
	var teams teamstest.Workflow
	serve(t, badIP+":8095", teams.ServeHTTP)
	ctx, admin := t.Context(), environment.Admin
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: "teams"},
		StringData: map[string]string{"url": "http://" + badHost + ":8095/workflows/a?sv=1.0&sig=b\r\n", "token": slack.BotToken},
	}
	framework.Must(t, admin.Create(ctx, secret))
	values := map[string]any{"server": map[string]any{"enabled": true, "clusterName": server.Cluster}}
	framework.Must(t, yaml.Unmarshal([]byte(manualBlock(t, "operate/notifications.md", "channel: {create: true, name: teams")), &values))
	framework.Must(t, chart.ApplyKind(ctx, admin, "Channel", values))
	defer func() {
		framework.Must(t, admin.Delete(ctx, &v1alpha1.Channel{ObjectMeta: metav1.ObjectMeta{Name: "teams"}}))
	}()
	awaitChannel(t, "teams", `spec.slack.format is Teams, but Secret "teams" has the token of a Slack app`)
	framework.Must(t, framework.Edit(ctx, admin, secret, func(s *corev1.Secret) { delete(s.Data, "token") }))

	f := startRelease(t, "teams", "teams", approvalStep(v1alpha1.ApprovalGate{Name: "leads"}))
	f.GrantApprove("sre-leads", "rollouts/leads")
	var command string
	f.Eventually("the card", func(context.Context) error {
		_, rest, _ := strings.Cut(strings.Join(teams.Posts(), "\n"), "teams/shop waits for approval")
		_, rest, _ = strings.Cut(rest, "To approve: ")
		command, _, _ = strings.Cut(rest, "\n")
		return framework.Expect(command != "", "Teams shows %q", teams.Posts())
	})
	paste(t, framework.Alice, command)
	f.Await("the promotion", framework.Promoted(1))
}
