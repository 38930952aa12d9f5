package slack

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/rollout/people"
)

// newServer returns a webhook server with a fixed response, and a client that does not follow redirects.
func newServer(t *testing.T, status int, header, body string) (*httptest.Server, *http.Client) {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got, err := io.ReadAll(r.Body); err != nil || string(got) != `{"text":"Hello"}` || r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("the server got %q, %v", got, err)
		}
		if name, value, ok := strings.Cut(header, ": "); ok {
			w.Header().Set(name, value)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	client := server.Client()
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return server, client
}

func TestSend(t *testing.T) {
	cases := map[string]struct {
		reason, header, body string
		status               int
		want                 string
		after                time.Duration
	}{
		"Taken":    {reason: "an answer of 2xx is success", status: 200, body: "ok"},
		"Removed":  {reason: "Slack's error code is reported, with a remedy", status: 404, body: "no_service", want: "answers 404 no_service: the webhook was removed"},
		"Archived": {reason: "each code has its own remedy", status: 410, body: "channel_is_archived", want: "answers 410 channel_is_archived: the channel of the webhook is archived"},
		"Foreign":  {reason: "the response of an unknown server is not quoted", status: 403, body: "<html>token=abc</html>", want: "answers 403 Forbidden: check that the URL"},
		"Redirect": {reason: "a redirect is not followed", status: 302, header: "Location: https://example.com/", want: "does not follow redirects"},
		"Limit":    {reason: "Slack says how long to wait", status: 429, header: "Retry-After: 30", want: "answers 429 Too Many Requests", after: 30 * time.Second},
		"Broken":   {reason: "a server may be broken", status: 500, body: "rollup_error", want: "answers 500 rollup_error"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			server, client := newServer(t, tc.status, tc.header, tc.body)
			hook, err := NewWebhook(client, server.URL+"/services/T0/B0/secret\n")
			if err != nil {
				t.Fatal(err)
			}
			err = hook.Send(t.Context(), "Hello")
			if tc.want == "" {
				if err != nil {
					t.Errorf("%s: %v", tc.reason, err)
				}
				return
			}
			refusal, ok := errors.AsType[*people.Refusal](err)
			if !ok || !strings.Contains(refusal.Message, tc.want) || refusal.RetryAfter != tc.after {
				t.Errorf("%s: want a refusal with %q after %s, got %+v", tc.reason, tc.want, tc.after, err)
			}
			if strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "abc") {
				t.Errorf("the error leaks secrets: %v", err)
			}
		})
	}
}

// TestUnreachable checks that a network error does not leak the secret URL.
func TestUnreachable(t *testing.T) {
	server, client := newServer(t, 200, "", "ok")
	hook, err := NewWebhook(client, server.URL+"/services/secret")
	if err != nil {
		t.Fatal(err)
	}
	server.Close()
	err = hook.Send(t.Context(), "Hello")
	if err == nil || !strings.Contains(err.Error(), "cannot reach 127.0.0.1") || strings.Contains(err.Error(), "secret") {
		t.Errorf("want an error with the host and nothing else of the URL, got %v", err)
	}
}

func TestNewWebhook(t *testing.T) {
	cases := map[string]struct{ reason, url, want string }{
		"Slack":   {"Slack's URLs begin with https", "https://hooks.slack.com/services/T0/B0/x", ""},
		"Service": {"a chat in the cluster may do without", "http://mattermost.chat.svc:8065/hooks/x", ""},
		"Plain":   {"anybody between could read the password", "http://hooks.slack.com/services/T0/B0/x", "must begin with https"},
		"Similar": {"a host outside may be called like a Service", "http://chat.svc.example.com/x", "must begin with https"},
		"Empty":   {"an empty key is no URL", "", "is not a URL"},
		"Token":   {"nor is a token", "xoxb-1234", "is not a URL"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, err := NewWebhook(http.DefaultClient, tc.url)
			if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%s: want an error with %q, got %v", tc.reason, tc.want, err)
			}
		})
	}
}
