package slack

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/weir-dev/weir/rollout/people"
)

// replyTo runs a Socket against a fake Slack that delivers one payload. It returns the reply to the
// user, or "closed" if the connection ends first.
func replyTo(t *testing.T, enterprise, payload string) string {
	t.Helper()
	replies := make(chan string, 10)
	mux := http.NewServeMux()
	for path, answer := range map[string]string{
		"/api/auth.test":             `{"ok": true, "team_id": "T1", "enterprise_id": "` + enterprise + `"}`,
		"/api/apps.connections.open": `{"ok": true, "url": "wss://wss.slack.com/link"}`,
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, answer) })
	}
	mux.HandleFunc("/api/chat.postEphemeral", func(w http.ResponseWriter, r *http.Request) {
		replies <- r.FormValue("channel") + " " + r.FormValue("user") + ": " + r.FormValue("text")
		_, _ = fmt.Fprint(w, `{"ok": true}`)
	})
	mux.HandleFunc("/link", func(w http.ResponseWriter, r *http.Request) {
		conn, err := (&websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }}).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		_ = conn.WriteJSON(map[string]any{"type": "interactive", "envelope_id": "1", "payload": json.RawMessage(payload)})
		for err == nil {
			_, _, err = conn.ReadMessage()
		}
		select {
		case replies <- "closed":
		default:
		}
	})
	server := httptest.NewTLSServer(mux)
	defer server.Close()
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
	trust := &tls.Config{RootCAs: server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: "example.com"} //nolint:forcetypeassert // httptest makes it
	socket := &Socket{
		Client: &http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: trust}}, TLS: trust, Dial: dial,
		Token: "xoxb-1", AppToken: "xapp-1", Faults: &people.ButtonFaults{}, Answerer: &people.Answerer{Cluster: "here", Count: func(string) {}},
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	go func() { _ = socket.Listen(ctx) }()
	select {
	case reply := <-replies:
		return reply
	case <-ctx.Done():
		return "no reply"
	}
}

// TestListenReturns checks that the library's own retries do not run, and that an outage is not mistaken for a wrong token.
func TestListenReturns(t *testing.T) {
	for answer, want := range map[string]string{"service_unavailable": people.ReasonUnreachable, "invalid_auth": "Refused", "missing_scope": "Refused"} {
		socket := &Socket{Faults: &people.ButtonFaults{}, Client: &http.Client{Transport: inMemory(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/auth.test" {
				_, _ = fmt.Fprint(w, `{"ok": true}`)
				return
			}
			_, _ = fmt.Fprintf(w, `{"ok": false, "error": %q}`, answer)
		})}}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		if r, ok := errors.AsType[*people.Refusal](socket.Listen(ctx)); !ok || r.Reason != want || !strings.Contains(r.Message, answer) {
			t.Errorf("%s: got %#v, want the reason %s", answer, r, want)
		}
		cancel()
	}
}

// TestWhoMayPress checks which Slack users may press buttons. The button names another cluster, so the
// reply needs no API server.
func TestWhoMayPress(t *testing.T) {
	const accepted, refused = "C1 U1: This message is about cluster there", "C1 U1: Weir has refused your press: it comes from outside"
	const inT1, inE1 = `"team": {"id": "T1"}, "enterprise": null`, `"team": {"id": "T1"}, "enterprise": {"id": "E1"}`
	value, err := json.Marshal(people.Press{Cluster: "there", Channel: "releases"})
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct{ enterprise, place, team, want string }{
		"Workspace":         {"", inT1, "T1", accepted},
		"Guest":             {"", inT1, "T2", refused},
		"Organization":      {"E1", inE1, "E1", accepted},
		"SisterWorkspace":   {"E1", inE1, "T2", accepted},
		"InstalledForAll":   {"E1", `"team": null, "enterprise": {"id": "E1"}, "is_enterprise_install": true`, "T2", accepted},
		"OtherOrganization": {"E1", inE1, "E2", refused},
		"Elsewhere":         {"E1", `"team": {"id": "T2"}, "enterprise": {"id": "E2"}`, "T2", refused},
		"TooLarge":          {"", inT1 + `, "x": "` + strings.Repeat("x", 1<<20) + `"`, "T1", "closed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := replyTo(t, tc.enterprise, fmt.Sprintf(`{"type": "block_actions", %s, "user": {"id": "U1", "team_id": %q}, "container": {"channel_id": "C1"},
				"actions": [{"type": "button", "block_id": "b", "action_id": "weir-0", "value": %q}]}`, tc.place, tc.team, value))
			if !strings.HasPrefix(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
