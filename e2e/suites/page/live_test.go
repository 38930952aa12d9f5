package page

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// relay forwards TCP connections on loopback. It can drop their data without closing them.
type relay struct {
	address string
	// A connection forwards data only during the generation in which it was accepted, and while isDown is false.
	generation atomic.Int32
	isDown     atomic.Bool
}

func startRelay(t *testing.T, target string) *relay {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	framework.Must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	r := &relay{address: listener.Addr().String()}
	go func() {
		for t.Context().Err() == nil {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { _ = in.Close() })
			if out, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", target); err == nil {
				go r.forward(in, out, r.generation.Load())
				go r.forward(out, in, r.generation.Load())
			}
		}
	}()
	return r
}

func (r *relay) forward(from, to net.Conn, generation int32) {
	defer func() { _ = to.Close() }()
	buffer := make([]byte, 32<<10)
	for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
		if generation == r.generation.Load() && !r.isDown.Load() {
			_, _ = to.Write(buffer[:n]) // The other direction notices a closed connection.
		}
	}
}

// bufferingProxy returns the address of a proxy that sends a response only once it is complete. While
// isLoggedOut is true, it answers with a login page.
func bufferingProxy(t *testing.T, host string, isLoggedOut *atomic.Bool) string {
	t.Helper()
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: host}) },
		ModifyResponse: func(r *http.Response) error {
			_, err := httputil.DumpResponse(r, true) // This reads the body into memory.
			return err
		},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isLoggedOut.Load() {
			_, _ = w.Write([]byte("<h1>Sign in</h1>"))
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// JavaScript conditions for the look of the page.
const (
	looksGray  = `getComputedStyle(document.querySelector("main")).filter === "grayscale(1)"`
	looksLive  = `document.body.innerText.includes("Live") && !(document.title + document.body.innerText).includes("Not live") && !(` + looksGray + `)`
	looksStale = looksGray + ` && document.title.startsWith("Not live") && document.elementFromPoint(5, 5).innerText.startsWith("Not live since")`
)

// approveForm returns a JavaScript expression for the form that approves a release.
func approveForm(release int) string {
	return fmt.Sprintf(`document.getElementById("rollout-live-shop-%d-approve-%s")`, release, leads)
}

// awaitCondition waits up to 30 seconds for a JavaScript condition.
func (b *browser) awaitCondition(what, condition string) {
	b.t.Helper()
	began := time.Now()
	framework.Eventually(b.t, 30*time.Second, what, func(context.Context) error {
		shown, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`(`+condition+`) ? "" : location.href + "\n" + document.body.innerText`))
		if shown != "" {
			return fmt.Errorf("the page shows %s", shown)
		}
		return err
	})
	b.t.Logf("%s: after %.1fs", what, time.Since(began).Seconds())
}

// TestLive checks that the page is either current or looks stale, whatever happens between it and its server.
func TestLive(t *testing.T) {
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: leads}}}
	f := openShop(t, "live", v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}}, false)
	push := func(release int64) {
		f.Push(fmt.Sprint("v", release+1), nil)
		f.Await("the request for approval", func(r *v1alpha1.Rollout) bool {
			return r.Status.Release.Number == release && len(r.Status.Release.PendingApprovals) > 0
		})
	}
	push(1)
	printed, _ := serve(t, framework.Alice)
	address, err := url.Parse(printed)
	framework.Must(t, err)
	var isLoggedOut atomic.Bool
	network := startRelay(t, bufferingProxy(t, address.Host, &isLoggedOut))
	address.Host, address.Path = network.address, "/rollouts/live/shop"
	b := openBrowser(t, address.String(), 900, 400, 1, false)
	b.awaitCondition("the first release", looksLive+" && "+approveForm(1))

	network.generation.Add(1)
	push(2)
	b.awaitCondition("a new connection to replace the silent ones", looksLive+" && "+approveForm(2))

	// For the browser, this is the same as a server that hangs.
	network.isDown.Store(true)
	b.evaluate(`scrollTo(0, document.body.scrollHeight); ""`)
	b.awaitCondition("the warning on a scrolled page", "scrollY > 100 && "+looksStale)
	b.screenshot("stale")
	b.evaluate(approveForm(2) + `.requestSubmit(); ""`)
	b.awaitText("Your decision was not sent.")
	network.isDown.Store(false)
	b.awaitCondition("the recovery", looksLive)

	b.evaluate(`window.oldForm = ` + approveForm(2) + `.cloneNode(true); ""`)
	push(3)
	b.evaluate(`document.body.append(oldForm); oldForm.submit(); ""`)
	b.awaitText("Nothing was recorded: your page showed release 2")
	push(4)
	b.awaitCondition("updates after a refused decision", looksLive+" && "+approveForm(4)+` && location.pathname === "`+address.Path+`"`)
	b.awaitText("Nothing was recorded")

	b.do(chromedp.Navigate("http://" + network.address + "/"))
	push(5)
	b.evaluate(`history.back(); ""`)
	b.awaitCondition("the back button", looksLive+" && "+approveForm(5)+` && location.pathname !== "/"`)

	isLoggedOut.Store(true)
	b.awaitCondition("the warning after a logout", looksStale)
	isLoggedOut.Store(false)
	b.awaitCondition("the login", looksLive)

	// While a machine sleeps or a tab is frozen, the clock advances but no timer runs.
	for _, wake := range []string{`document.dispatchEvent(new Event("visibilitychange"))`, `dispatchEvent(new PageTransitionEvent("pageshow", {persisted: true}))`} {
		if b.evaluate(`{ const now = Date.now; Date.now = () => now() + 3_600_000; }`+wake+`; String(`+looksGray+`)`) != "true" {
			t.Errorf("after %s, a page that is an hour old looks current", wake)
		}
		b.awaitCondition("the page to catch up", looksLive)
	}
	b.checkCopy()
}

// TestLiveRevoked checks that healthy watches need no further lists, and that releases vanish once the
// user may no longer see them.
func TestLiveRevoked(t *testing.T) {
	f := openShop(t, "revoked", v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Weight(50)}}, false)
	f.MustKubectl(framework.Admin, "", "create", "clusterrolebinding", "dora", "--clusterrole=weir-approver", "--user=dora")
	printed, _ := serve(t, framework.Admin, "--as=dora")
	b := openBrowser(t, strings.Replace(printed, "/?", "/rollouts/revoked/shop?", 1), 900, 600, 1, false)
	b.awaitCondition("the release", looksLive+` && document.title.includes("shop")`)
	counter := regexp.MustCompile(`apiserver_request_total\{code="200".*resource="rolloutclasses".*verb="LIST".*`)
	lists := func() string {
		return counter.FindString(f.MustKubectl(framework.Admin, "", "get", "--raw", "/metrics"))
	}
	before := lists()
	framework.Consistently(t, 23*time.Second, "the page to stay live for two watches", func(context.Context) error {
		if b.evaluate("String("+looksLive+")") != "true" {
			return errors.New(b.evaluate("document.body.innerText"))
		}
		return nil
	})
	if after := lists(); before == "" || after != before {
		t.Errorf("the lists have gone from %q to %q", before, after)
	}
	f.MustKubectl(framework.Admin, "", "delete", "clusterrolebinding", "dora")
	b.awaitCondition("the refusal", `document.body.innerText.includes("show the release") && !document.title.includes("shop")`)
}

// checkCopy copies the page's first command and pastes it, with and without the Clipboard API.
func (b *browser) checkCopy() {
	b.t.Helper()
	for _, setup := range []string{``, `Object.defineProperty(navigator, "clipboard", {}); button.dataset.copy += " again";`} {
		want := b.evaluate(`var button = document.querySelector("[data-copy]").cloneNode(true); ` + setup + `document.body.append(button); button.focus(); button.dataset.copy`)
		b.press(kb.Enter)
		b.awaitCondition("the copy", `button.textContent === "Copied"`)
		b.evaluate(`document.body.appendChild(document.createElement("input")).focus(); ""`)
		if got := b.paste(); got != want {
			b.t.Errorf("pasted %q, want %q", got, want)
		}
	}
}
