package shop

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// neighbor is a transport that sends every call to an App.
type neighbor struct{ *App }

func (n neighbor) RoundTrip(r *http.Request) (*http.Response, error) {
	response := get(n.App, "/")
	return response, r.Context().Err()
}

// TestCalls checks what 100 requests do to the neighbors.
func TestCalls(t *testing.T) {
	cases := map[string]struct {
		reason   string
		env      []string
		neighbor Config
		want     string
	}{
		"Count": {
			reason: "each host has its own number of calls", env: []string{"CALLS", "stock=1,payments=3"},
			want: `{error_type="",http_response_status_code="200",server_address="payments"} 300`,
		},
		"Cache": {
			reason: "each item is missed once", env: []string{"CALLS", "payments=1", "CACHE_ITEMS", "10", "EVEN", "true"},
			want: `{error_type="",http_response_status_code="200",server_address="payments"} 140`,
		},
		"Overload": {
			reason: "calls beyond the neighbor's capacity fail", env: []string{"CALLS", "payments=2"}, neighbor: Config{ErrorRate: 1, ErrorsAbove: 150},
			want: `{error_type="500",http_response_status_code="500",server_address="payments"} 50`,
		},
		"Timeout": {
			reason: "a call without a response has no status", env: []string{"CALLS", "payments=1", "CALL_TIMEOUT", "1s"}, neighbor: Config{Latency: 2 * time.Second},
			want: `{error_type="timeout",http_response_status_code="",server_address="payments"} 100`,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg, err := FromEnv(env(append(tc.env, "CALL_VIA", "127.0.0.1:80")...))
				if err != nil {
					t.Fatal(err)
				}
				app := New(cfg)
				app.caller.transport = neighbor{New(tc.neighbor)}
				for range 100 {
					get(app, "/")
				}
				time.Sleep(time.Minute)
				got := text(t, get(app, "/metrics"))
				for _, want := range []string{
					"http_client_request_duration_seconds_count" + tc.want,
					`http_server_request_duration_seconds_count{http_response_status_code="200"} 100`,
				} {
					if !strings.Contains(got, want+"\n") {
						t.Errorf("%s: want %s in:\n%s", tc.reason, want, got)
					}
				}
			})
		})
	}
}
