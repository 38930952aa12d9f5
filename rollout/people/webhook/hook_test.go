package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/people"
)

const timeout = 300 * time.Millisecond

// The keys have the documented format.
var newKey, oldKey = "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("n", 32))), "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("o", 32)))

// system is a test server that verifies signatures and records requests.
type system struct {
	*httptest.Server
	ids    []string
	bodies []map[string]any
}

func newSystem(t *testing.T, answer http.HandlerFunc) *system {
	t.Helper()
	s := &system{}
	s.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		id, signatures := r.Header.Get("webhook-id"), strings.Fields(r.Header.Get("webhook-signature"))
		for _, key := range []byte("no") {
			mac := hmac.New(sha256.New, []byte(strings.Repeat(string(key), 32)))
			mac.Write([]byte(id + "." + r.Header.Get("webhook-timestamp") + "." + string(body)))
			if !slices.Contains(signatures, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil))) {
				t.Errorf("the request is not signed by key %c: %q", key, signatures)
			}
		}
		var read map[string]any
		if err := json.Unmarshal(body, &read); err != nil {
			t.Errorf("cannot read %q: %v", body, err)
		}
		s.ids, s.bodies = append(s.ids, id), append(s.bodies, read)
		answer(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

// hook returns a Hook that sends to s and trusts its certificate.
func (s *system) hook(t *testing.T) *Hook {
	t.Helper()
	h, err := New(map[string][]byte{
		people.URLKey: []byte(s.URL + "/secret\n"), SecretKey: []byte(newKey + "\n"), PreviousSecretKey: []byte(oldKey),
		CAKey: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}),
	}, func(roots *x509.CertPool) *http.Client {
		client := s.Client()
		client.Transport.(*http.Transport).TLSClientConfig.RootCAs = roots //nolint:forcetypeassert // httptest makes it
		client.Timeout = timeout
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		return client
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func request() *people.ApprovalRequest {
	return &people.ApprovalRequest{ID: "9c31", Facts: people.Facts{Cluster: "prod-eu", Rollout: "shop/pay", Release: 7}, Gate: "change-board"}
}

// TestAsk checks that every invalid response yields a Refusal that explains it and leaks no secret.
func TestAsk(t *testing.T) {
	const allow = `{"answer": "allow"}`
	responds := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
	}
	cases := map[string]struct {
		reason string
		answer http.HandlerFunc
		want   string // empty if an approval is expected
	}{
		"Allow":   {"a clear answer", responds(200, allow), ""},
		"Created": {"another status may be that of a queue", responds(201, allow), "answers 201 Created"},
		"Error":   {"an error allows nothing, whatever it says", responds(500, allow), "answers 500 Internal Server Error"},
		"Key":     {"a wrong key is the usual mistake", responds(401, ""), "check that the receiver has the same key"},
		"Redirect": {"a redirect is not followed", func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/other", http.StatusTemporaryRedirect)
		}, "does not follow redirects"},
		"Huge":  {"2 MiB are no answer", responds(200, strings.Repeat(" ", 2<<20)+allow), "more than 64 KiB"},
		"Hangs": {"nobody waits for ever", func(http.ResponseWriter, *http.Request) { time.Sleep(2 * timeout) }, "does not answer in time"},
		"HangsInAnswer": {"nor for the end of an answer", func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, allow[:5])
			_ = http.NewResponseController(w).Flush()
			time.Sleep(2 * timeout) // Do not return as soon as the client hangs up, because it may still be reading.
		}, "does not answer in time"},
		"Cut": {"half an answer is none", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "cannot reach 127.0.0.1"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			s := newSystem(t, tc.answer)
			reply, err := s.hook(t).Ask(t.Context(), request())
			if tc.want == "" {
				if err != nil || reply.Action != v1alpha1.ActionApprove {
					t.Errorf("%s: got %+v, %v", tc.reason, reply, err)
				}
				return
			}
			refusal, ok := errors.AsType[*people.Refusal](err)
			if !ok || reply.Action != "" || !strings.Contains(refusal.Message, tc.want) || strings.Contains(refusal.Message, "secret") {
				t.Errorf("%s: want a refusal with %q, got %+v, %v", tc.reason, tc.want, reply, err)
			}
			if len(s.ids) != 1 {
				t.Errorf("%s: %d requests were sent", tc.reason, len(s.ids))
			}
		})
	}
}

// TestIDs checks that a repeated approval request gets a new webhook ID, while a repeated event keeps its ID.
func TestIDs(t *testing.T) {
	s := newSystem(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"answer": "wait"}`) })
	h := s.hook(t)
	event := &people.Event{ID: "e1", Type: "release.started", Facts: request().Facts, Message: "shop/pay begins release 7"}
	for range 2 {
		if _, err := h.Ask(t.Context(), request()); err != nil {
			t.Fatal(err)
		}
		if err := h.Tell(t.Context(), event); err != nil {
			t.Fatal(err)
		}
	}
	if s.ids[0] == s.ids[2] || !strings.HasPrefix(s.ids[0], "9c31-") || s.ids[1] != "e1" || s.ids[3] != "e1" {
		t.Errorf("the IDs are %q", s.ids)
	}
	asked, _ := s.bodies[0]["data"].(map[string]any)
	sent, _ := s.bodies[1]["data"].(map[string]any)
	if s.bodies[0]["type"] != "approval.waiting" || asked["question"] != "9c31" || asked["rollout"] != "shop/pay" || asked["gate"] != "change-board" {
		t.Errorf("the request is %v", s.bodies[0])
	}
	if s.bodies[1]["type"] != "release.started" || sent["release"] != 7.0 || sent["message"] != event.Message {
		t.Errorf("the event is %v", s.bodies[1])
	}
}

func TestNew(t *testing.T) {
	secret := func(change map[string]string) map[string][]byte {
		data := map[string][]byte{people.URLKey: []byte("http://change-board.tools.svc:8080/weir"), SecretKey: []byte(newKey)}
		for key, value := range change {
			data[key] = []byte(value)
		}
		return data
	}
	cases := map[string]struct {
		reason string
		data   map[string][]byte
		want   string
	}{
		"Valid":    {"as in the documentation", secret(nil), ""},
		"Plain":    {"answers are not signed, so http is for the cluster", secret(map[string]string{people.URLKey: "http://board.example.com/"}), "must begin with https"},
		"NoKey":    {"whoever asks has to sign", map[string][]byte{people.URLKey: []byte("https://board.example.com/")}, "key secret of the Secret must be whsec_"},
		"Password": {"a word is no key", secret(map[string]string{SecretKey: "hunter2!"}), "key secret of the Secret must be whsec_"},
		"Short":    {"a short key can be guessed", secret(map[string]string{SecretKey: "whsec_YWJj"}), "at least 24 bytes"},
		"OldKey":   {"the old key is a key, too", secret(map[string]string{PreviousSecretKey: ""}), "key previousSecret of the Secret"},
		"CA":       {"a certificate has a form", secret(map[string]string{CAKey: "MIIB"}), "-----BEGIN CERTIFICATE-----"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, err := New(tc.data, func(*x509.CertPool) *http.Client { return http.DefaultClient })
			if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%s: want an error with %q, got %v", tc.reason, tc.want, err)
			}
		})
	}
}

func TestDNSTimeoutDoesNotBlameTheServer(t *testing.T) {
	h := &Hook{url: &url.URL{Host: "board.tools.svc"}}
	err := h.unreachable(&net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Name: "board.tools.svc", Err: "i/o timeout", IsTimeout: true}})
	if want := "cannot resolve board.tools.svc"; !strings.Contains(err.Error(), want) {
		t.Errorf("got %q, want it to contain %q", err, want)
	}
}
