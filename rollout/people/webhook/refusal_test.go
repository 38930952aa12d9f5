package webhook

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/weir-dev/weir/rollout/people"
)

func TestRetryAfterAndGone(t *testing.T) {
	for name, tc := range map[string]struct {
		status         int
		header, reason string
		want           time.Duration
	}{
		"Seconds":  {429, "120", "TooManyRequests", 2 * time.Minute},
		"Date":     {503, time.Now().Add(time.Hour).UTC().Format(http.TimeFormat), "Refused", time.Hour},
		"Past":     {503, "Mon, 02 Jan 2006 15:04:05 GMT", "Refused", 0},
		"Negative": {503, "-600", "Refused", 0},
		"Gone":     {410, "", "Gone", 0},
	} {
		h := newSystem(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", tc.header)
			w.WriteHeader(tc.status)
		}).hook(t)
		h.client.Timeout = time.Minute
		_, asked := h.Ask(t.Context(), request())
		for _, err := range []error{asked, h.Send(t.Context(), "hello")} {
			if refusal, ok := errors.AsType[*people.Refusal](err); !ok || refusal.Reason != tc.reason || refusal.RetryAfter.Round(time.Minute) != tc.want {
				t.Errorf("%s: got %#v, want %s and %s", name, err, tc.reason, tc.want)
			}
		}
	}
}
