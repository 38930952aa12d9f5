package basics

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestSystems lets another system answer a gate through a webhook. It denies one release and allows the next.
func TestSystems(t *testing.T) {
	t.Parallel()
	f := weirServer.NewFixture(t, "systems")
	receive(f, "change-board", func(q approvalRequest) string {
		if q.Change == "shop v1 to v3" {
			return `{"answer": "allow"}`
		}
		return `{"answer": "deny", "reason": "stocktaking until Monday"}`
	})
	f.Deploy(framework.ShopOptions{Replicas: 1, Native: true})
	f.Manage(v1alpha1.RolloutSpec{
		Steps:         approvalSteps(v1alpha1.ApprovalGate{Name: "board", ChannelRef: &v1alpha1.ChannelReference{Name: "change-board"}}),
		Notifications: server.Notify(server.AppChannel),
	})

	f.Push("v2", nil)
	f.Await("the rollback", framework.RolledBack(1))
	weirServer.AwaitMessage(t, "gate board was rejected by channel:change-board: stocktaking until Monday")

	f.Push("v3", nil)
	f.Await("the promotion", framework.Promoted(2))
	f.AwaitApprovals("board by channel:change-board", "board by channel:change-board")
}

// approvalRequest is the payload that the server sends to an external system for a gate.
type approvalRequest struct{ Kind, Change, Datacenter string }

// receive creates a webhook Channel with a receiver that answers signed requests.
func receive(f *framework.Fixture, channel string, answer func(approvalRequest) string) {
	f.T.Helper()
	outside.HandleFunc(systemsHost+"/"+channel, func(w http.ResponseWriter, r *http.Request) {
		var request struct{ Data approvalRequest }
		body, err := io.ReadAll(r.Body)
		if err != nil || !isSigned(r.Header, body) || json.Unmarshal(body, &request) != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		_, _ = io.WriteString(w, answer(request.Data))
	})
	f.Must(weirServer.CreateWebhookChannel(f.T.Context(), channel, "https://"+systemsHost+"/"+channel))
}

// isSigned reports whether a request has the signature that Standard Webhooks defines.
func isSigned(header http.Header, body []byte) bool {
	mac := hmac.New(sha256.New, []byte(server.SigningKey))
	_, _ = fmt.Fprintf(mac, "%s.%s.%s", header.Get("webhook-id"), header.Get("webhook-timestamp"), body)
	return header.Get("webhook-signature") == "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
