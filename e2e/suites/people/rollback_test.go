package people

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestRollbackDoesNotWaitForTheChat aborts a release while the chat and a webhook hang. The server
// is frozen meanwhile, so that no timeout can end its requests.
func TestRollbackDoesNotWaitForTheChat(t *testing.T) {
	f := weirServer.NewFixture(t, "hanging")
	var isAsked atomic.Bool
	serve(t, badIP+":8082", func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil && strings.Contains(string(body), "approval.waiting") {
			isAsked.Store(true)
			<-r.Context().Done()
		}
	})
	f.Must(weirServer.CreateWebhookChannel(t.Context(), "slow", "http://"+badHost+":8082/"))
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "leads"}, bySystem("slow")}}
	f.Deploy(framework.ShopOptions{Replicas: 1})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{step}, Notifications: server.Notify(teamChannel)})

	answer := chat.Hang()
	defer answer()
	f.Push("v2", nil)
	f.Eventually("the webhook to be asked", func(context.Context) error { return framework.Expect(isAsked.Load(), "it has no approval request") })
	resume := f.Suspend("pause", "resume", server.Name)
	f.Abort()
	f.TrafficRestored()
	resume()

	// Once the chat recovers, it gets the current state.
	answer()
	if text := weirServer.AwaitMessage(t, "hanging/shop has rolled back release 1"); !strings.Contains(text, "was rolled back: aborted by admin") {
		t.Errorf("the message does not give the reason:\n%s", text)
	}
	for _, m := range chat.Messages() {
		if strings.Contains(m.Text, "hanging/shop waits for approval") {
			t.Errorf("the chat shows an outdated approval request:\n%s", m.Text)
		}
	}
}
