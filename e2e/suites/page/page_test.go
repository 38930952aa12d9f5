package page

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	checkoutPath = "/rollouts/shop/checkout"
	ringPath     = "/cassandrarollouts/data/orders-db"
)

// TestPage reads and operates the dashboard of a cluster with releases in all states.
func TestPage(t *testing.T) {
	f := newFleet(t)
	url, _ := serve(t, framework.Alice, "--prometheus", environment.PrometheusURL)
	b := openBrowser(t, url, desktop.width, desktop.height, 1, false)
	b.run("List", b.checkList)
	b.run("Releases", b.checkReleases)
	b.run("Findings", b.checkFindings)
	for _, s := range []screen{phone, desktop} {
		b.setScreen(s)
		b.run("Keyboard/"+s.name, b.checkKeyboard)
	}
	b.run("Approve", func() { b.checkApproval(f["shop"].For(b.t)) })
	b.setScreen(phone)
	b.run("Undo", func() { b.checkUndo(f["shop"].For(b.t)) })
}

// checkScreens checks and saves the page on each screen.
func (b *browser) checkScreens(name string, on ...screen) {
	b.t.Helper()
	for _, s := range on {
		b.setScreen(s)
		b.checkAccessibility()
		b.screenshot(name + "-" + s.name)
	}
}

// checkList checks that the list alone says who must act, what failed and why, and how far the others are.
func (b *browser) checkList() {
	b.visit("/")
	for _, row := range []struct {
		group, name string
		texts       []string
	}{
		{"needs", "checkout", []string{"Needs approval", "1 of 2", "Approve", "2/4", "25%", "v2.14.0", "v2.15.0", "Pass"}},
		{"needs", "webhooks", []string{"Invalid spec", "critical"}},
		{"needs", "orders-db", []string{"Held", cutFrom, "do not reach", cutTo, "5.0.4", "5.0.6"}},
		{"failed", "cart", []string{"Rolled back", "Errors: ", "% on v1.32.0, 0% on v1.31.2", "v1.31.2", "v1.32.0", "Fail"}},
		{"failed", "mailer", []string{"Rolled back", "alice", "Wrong sender address"}},
		{"runs", "storefront", []string{"Releasing", "2/3", "50%", "Pass", "left"}},
		{"runs", "search-api", []string{"Releasing", "4/5", "50%", "v3.8.0", "v3.9.0", "left"}},
		{"runs", "exports", []string{"Releasing", "1/4", "5%", "left"}},
		{"runs", "ranker", []string{"Releasing", "2/3", "left"}},
		{"runs", "sessions", []string{"Releasing", "2/3", "7.4.1", "7.4.2", "left"}},
		{"stuck", "thumbnails", []string{"Stuck", "exit code 1", "1/3"}},
		{"needs", "recommendations", []string{"Held", "Metrics are missing", "1/3", "No data"}},
		{"waits", "accounts", []string{"Paused", "2/4", "20%"}},
		{"waits", "invoices", []string{"Frozen", "quarter-end"}},
		{"waits", "reports", []string{"Queued"}},
		{"stable", "catalog", []string{"Stable", "v5.1.0"}},
	} {
		b.run(row.name, func() { b.awaitTextIn("#"+row.group+" li[id$='/"+row.name+"']", row.texts...) })
	}
	b.awaitTextIn(".groups", "shop/checkout", "shop/cart", "shop/storefront", "billing/invoices", "shop/catalog")
	b.awaitTextIn("#fleet", "quarter-end", "Closing the books", "batch")
	b.checkScreens("list", screens...)
}

// checkReleases checks the page of every release.
func (b *browser) checkReleases() {
	want := map[string]map[string][]string{
		"checkout": {
			"#next-step": {"kubectl weir approve checkout"},
			"#evidence":  {"v2.15.0", "v2.14.0", "errors", "0%", "Pass"},
			"#traffic":   {"75%", "25%"},
			"#pods":      {"v2.14.0", "4 of 4 ready, 0 restarts", "v2.15.0"},
			"#changes":   {"WALLET_PAYMENTS"},
			"#approvals": {leads, "1 of 2", "bob"},
			"#timeline":  {"bob", "Wallet payments work in staging"},
			".plots":     {"errors", "canary", "stable", "limit", "latency slower than"},
			"a[href^='https://git.example.com/acme/checkout/commit/']": {"git.example.com"},
		},
		// The failed version's results stay visible after its pods are gone.
		"cart":       {".plots": {"errors", "canary", "stable", "limit"}},
		"thumbnails": {"#pods": {"1 of 1 ready", "0 of 1 ready", "restart"}},
		"sessions":   {"#pods": {"3 of 3 ready", "2 of 2 ready", "sessions-4"}},
		"catalog":    {"#history": {"Promoted"}},
		"orders-db":  {"#ring": {"Broken connection", cutFrom, cutTo, "eu-west", cutFrom, "broken connection", "us-east", cutTo, "broken connection"}},
	}
	paths := []string{ringPath}
	for _, s := range services {
		paths = append(paths, path.Join("/rollouts", s.Namespace, s.Name))
	}
	for _, page := range slices.Backward(paths) { // Those with plots come last, so that they have more data.
		name := path.Base(page)
		b.run(name, func() {
			b.visit(page)
			b.awaitTextIn("h1", name)
			for selector, texts := range want[name] {
				b.awaitTextIn(selector, texts...)
			}
			b.checkScreens(name, screens...)
		})
	}
}

// checkFindings checks that each kind of fault in a page is found.
func (b *browser) checkFindings() {
	b.setScreen(phone)
	b.visit("/?filter=checkout")
	b.evaluate(`
		document.body.appendChild(document.createElement("button")).style.cssText = "min-height: 0; height: 30px; min-width: 200vw";
		Object.assign(document.body.appendChild(document.createElement("p")), { textContent: "2026-01-02T03:04:05Z" }).style.color = "#333";
		Object.assign(document.body.appendChild(document.createElement("div")), { id: "evidence", className: "card", innerHTML: "<b>1</b>" })
			.firstChild.style.marginLeft = "100vw"`)
	found := b.findings()
	for _, want := range []string{"button-name", "color-contrast", "too small", "wider than the window", "timestamp", "outside its card"} {
		if !strings.Contains(found, want) {
			b.t.Errorf("%q is missing in the findings:\n%s", want, found)
		}
	}
}

// checkKeyboard filters the list, opens a release, and copies a command.
func (b *browser) checkKeyboard() {
	b.visit("/")
	b.tabTo("Filter by name")
	b.press("ck")
	b.awaitText("1 of 1 needs a person.")
	b.press(kb.Backspace + kb.Backspace)
	b.awaitText("of 16 need a person.")
	b.tabTo("Namespace")
	b.press(kb.End)
	b.awaitText("1 of 4 needs a person.")
	b.tabTo("shop/checkout")
	b.press(kb.Enter)
	b.awaitTextIn("#now", "Needs approval")

	b.tabTo("Copy kubectl weir approve checkout")
	command := b.evaluate(`document.activeElement.previousElementSibling.textContent`)
	b.press(kb.Enter)
	b.awaitText("Copied")
	b.checkAccessibility()
	b.tabTo("Reject sre-leads...")
	b.press(kb.Enter)
	b.tabTo("Reason (required)")
	if pasted := b.paste(); pasted != command {
		b.t.Errorf("pasted %q, want %q", pasted, command)
	}
	b.checkAccessibility()
	b.tabTo("All releases")
	b.press(kb.Enter)
	b.awaitTextIn("#failed", "shop/cart")
}

// checkApproval gives the second of two approvals by keyboard.
func (b *browser) checkApproval(f *framework.Fixture) {
	b.visit(checkoutPath)
	b.tabTo("Approve sre-leads")
	// A press on a button that has just appeared is treated as accidental.
	b.evaluate(`changedAt = Infinity; ""`)
	b.press(kb.Enter)
	b.awaitText("The page changed just before you pressed the button.")
	b.evaluate(`changedAt = -Infinity; ""`)
	b.press(kb.Enter)
	f.AwaitApprovals(leads+" by bob", leads+" by alice")
	f.AwaitNamed("checkout", "the next step", framework.AtStep(2))
	b.awaitText("by alice", "It counts.", "Releasing")
	b.awaitTextIn("#traffic", "50%", "50%")
	b.checkScreens("approved", desktop)
}

// checkUndo goes back to the previous version by keyboard.
func (b *browser) checkUndo(f *framework.Fixture) {
	b.visit("/")
	b.tabTo("shop/catalog")
	b.press(kb.Enter)
	b.awaitTextIn("#now", "Undo...")
	b.tabTo("Undo...")
	b.press(kb.Enter)
	b.awaitTextIn("#now", "catalog:v5.1.0", "catalog:v5.0.3")
	b.checkScreens("undo", desktop, phone)
	b.tabTo("Go back to")
	b.press(kb.Enter)
	f.AwaitNamed("catalog", "the release of the previous version", framework.Promoted(2))
	b.awaitTextIn("#pods", "Stable v5.0.3", "3 of 3 ready")
}

// TestRefused checks that a user who may not approve a gate sees the reason instead of a button.
func TestRefused(t *testing.T) {
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: leads}}}
	f := openShop(t, "refused", v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}}, false)
	f.Push("v2", nil)
	url, end := serve(t, framework.Carol)
	b := openBrowser(t, url, 1100, 800, 1, false)
	b.awaitText("refused/shop", "Needs approval")
	b.tabTo("refused/shop")
	b.press(kb.Enter)
	b.awaitText("Needs approval", "You may not answer gate sre-leads of Rollout shop: it needs verb approve on rollouts/sre-leads in group weir.dev")
	if found := b.evaluate(`Array.from(document.querySelectorAll("button, summary"), (e) => e.textContent).join()`); strings.Contains(found, leads) {
		t.Errorf("carol has the buttons %s", found)
	}
	b.checkAccessibility()

	// While the API server is down, the page shows its last data and their age.
	f.Control("kill", "kube-apiserver")
	b.awaitText("Not up to date since", "Needs approval")
	f.Control("start", "kube-apiserver")
	framework.Eventually(t, waitTimeout, "the API server", environment.AwaitAPIServer)
	b.awaitTextGone("Not up to date since")

	end()
	b.awaitText("Not live since", "start it again", "Needs approval")
}
