package dashboard

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"

	"github.com/weir-dev/weir/rollout/explain"
)

// TestGuard checks that requests with the wrong host, key or origin are rejected.
func TestGuard(t *testing.T) {
	v := visit(t, waiting("pay"))
	cases := map[string]struct {
		reason string
		change func(*http.Request)
		status int
	}{
		"Host":      {"a name that leads here may be another site's", func(r *http.Request) { r.Host = "weir.example.com" }, http.StatusMisdirectedRequest},
		"Localhost": {"another name of this machine was not printed", func(r *http.Request) { r.Host = strings.Replace(r.Host, "127.0.0.1", "localhost", 1) }, http.StatusMisdirectedRequest},
		"NoKey":     {"other users share the machine", func(r *http.Request) { r.Header.Del("Cookie") }, http.StatusForbidden},
		"WrongKey": {"and may guess", func(r *http.Request) {
			r.Header.Del("Cookie")
			r.AddCookie(&http.Cookie{Name: v.cookie.Name, Value: "A" + v.cookie.Value[1:]})
			if v.cookie.Value[0] == 'A' {
				r.Header.Del("Cookie")
			}
		}, http.StatusForbidden},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			for _, r := range []*http.Request{v.request(http.MethodGet, payPage, nil), v.request(http.MethodPost, "/decisions", v.form(payPage, approve))} {
				tc.change(r)
				answer := v.do(r)
				if text := body(t, answer); answer.StatusCode != tc.status || strings.Contains(text, "pay") {
					t.Errorf("%s: %s: got %d, want %d:\n%s", tc.reason, r.Method, answer.StatusCode, tc.status, text)
				}
			}
		})
	}
	for name, value := range map[string]string{"Origin": "https://example.com", "Sec-Fetch-Site": "cross-site"} {
		r := v.request(http.MethodPost, "/decisions", v.form(payPage, approve))
		r.Header.Set(name, value)
		if answer := v.do(r); answer.StatusCode != http.StatusForbidden {
			t.Errorf("a form with %s %s: got %d", name, value, answer.StatusCode)
		}
	}
	if all := v.recorded(); len(all) > 0 {
		t.Errorf("these were recorded: %+v", all)
	}
	if got := v.do(v.request(http.MethodGet, "/", nil)).Header.Get("Content-Security-Policy"); got != policy {
		t.Errorf("the policy is %q", got)
	}
}

// TestPoll checks that a page is sent again only if it has changed.
func TestPoll(t *testing.T) {
	v := visit(t, waiting("pay"))
	poll := func(etag string) *http.Response {
		r := v.request(http.MethodGet, "/", nil)
		r.Header.Set("If-None-Match", etag)
		return v.do(r)
	}
	etag := poll("").Header.Get("ETag")
	if got := poll(etag).StatusCode; got != http.StatusNotModified {
		t.Errorf("an unchanged page has status %d", got)
	}
	if err := v.cluster.Create(t.Context(), waiting("cart")); err != nil {
		t.Fatal(err)
	}
	await(t, "the new release", func() bool { return strings.Contains(body(t, poll(etag)), "shop/cart") })
}

// TestOutage checks that the page shows the last known state and a warning during an API server outage.
func TestOutage(t *testing.T) {
	v := visit(t, waiting("pay"))
	form := v.form(payPage, approve)
	v.setDown(true)
	answer := v.do(v.request(http.MethodPost, "/decisions", form))
	if text := body(t, answer); answer.StatusCode != http.StatusBadGateway || !strings.Contains(text, "connection refused") {
		t.Errorf("a decision meanwhile: got %d:\n%s", answer.StatusCode, text)
	}
	inOrder(t, v.reads(payPage), "Needs approval", "Approve sre-leads")

	late := visit(t, waiting("pay"))
	late.setDown(true)
	k := &kind{client: late.cluster, plural: "rollouts", Kind: explain.Kinds()[0]}
	k.follow(t.Context())
	await(t, "the outage", func() bool { return releases{k}.outage() != "" })
	late.setDown(false)
	await(t, "its end", func() bool { return releases{k}.outage() == "" && len(k.all()) == 1 })
}

// TestLibrary checks that the embedded idiomorph is the unmodified 0.8.0 release.
func TestLibrary(t *testing.T) {
	text, err := assets.ReadFile("assets/idiomorph.min.js")
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(text)
	if got := hex.EncodeToString(sum[:]); got != "4cbd535caf7663a51eda9bce6595371c384fc430d54b8d414e29a61167f19f96" {
		t.Errorf("idiomorph.min.js has the SHA-256 %s", got)
	}
}
