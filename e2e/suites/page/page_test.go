package page

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestPage: one version fails and is rolled back, and another one is approved by keys alone
// and promoted, in a wide window and in one of 360 pixels.
func TestPage(t *testing.T) {
	for name, tc := range map[string]struct {
		// bad and good are the namespaces of the shops.
		bad, good     string
		width, height int64
		scale         float64
		isDark        bool
	}{
		"Wide":   {"cart", "pay", 1100, 800, 1, false},
		"Narrow": {"mail", "search", 360, 740, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bad := openShop(t, tc.bad, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Weight(50), framework.Weight(100)}}, true)
			asks := framework.Hold(25, "1s")
			asks.Gates.Approvals = []v1alpha1.ApprovalGate{{Name: leads}}
			good := openShop(t, tc.good, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{asks, framework.Hold(100, "1s")}}, true)

			url, _ := serve(t, framework.Alice, "--prometheus", environment.PrometheusURL)
			b := openBrowser(t, url, tc.width, tc.height, tc.scale, tc.isDark)
			b.reads("stable")
			bad.Push("v2", map[string]string{"ERROR_RATE": "0.3"})
			good.Push("v2", nil)
			b.reads("Need a person", tc.good+"/shop", "waits for approval sre-leads, 0 of 1", "Rolled back", tc.bad+"/shop")
			b.isSound()
			b.pictures("all-" + name)

			// The filter finds the release while it is typed.
			b.goes("Filter by name")
			b.presses(tc.good)
			b.reads("1 of 1 needs a person.")
			b.goes(tc.good + "/shop")
			b.presses(kb.Enter)
			b.reads("All releases", "shop v1 to v2", "Waits for approval sre-leads, 0 of 1", "Gates of this step")
			b.reads("Metrics since the release began", "errors bad events", "canary 0%", "stable 0%", "limit 1%", "Gates of this step")
			b.isSound()
			b.pictures("release-" + name)

			b.goes("Reject sre-leads...")
			b.presses(kb.Enter)
			b.reads("Reason (required). The author of the change will see your reason.")
			b.isSound()
			b.presses(kb.Enter) // She thinks better of it.
			b.do(chromedp.KeyEvent(kb.Tab, chromedp.KeyModifiers(chromedp.ModifierShift)))
			// A button that has just appeared is not what was meant to be pressed.
			b.asks(`changedAt = Infinity; ""`)
			b.presses(kb.Enter)
			b.reads("The page changed just before you pressed the button.")
			b.asks(`changedAt = -Infinity; ""`)
			b.presses(kb.Enter)
			b.reads("Approve gate sre-leads of rollout shop, release 1", "by alice")
			good.Await("the promotion", framework.Promoted(1))
			b.reads("It counts.", "Is Stable", "History", "Promoted", "alice")
			b.isSound()
			b.goes("All releases")
			b.presses(kb.Enter)
			b.reads("Rolled back", tc.bad+"/shop has rolled back release 1")

			// The pods of the one that failed are gone, and what they did is still to be seen.
			b.goes(tc.bad + "/shop")
			b.presses(kb.Enter)
			b.reads("Metrics since the release began", "errors bad events", "canary", "stable 0%", "limit 1%")
			b.isSound()
			b.asks(`document.querySelector(".plots").closest("section").scrollIntoView(); ""`)
			b.pictures("plots-" + name)
		})
	}
}

// TestRefused: who may not answer the gate sees no button for it, and reads why.
func TestRefused(t *testing.T) {
	asks := framework.Weight(50)
	asks.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: leads}}}
	f := openShop(t, "refused", v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{asks}}, false)
	f.Push("v2", nil)
	url, end := serve(t, framework.Carol)
	b := openBrowser(t, url, 1100, 800, 1, false)
	b.reads("refused/shop", "waits for approval sre-leads")
	b.goes("refused/shop")
	b.presses(kb.Enter)
	b.reads("Waits for approval", "You may not answer gate sre-leads of Rollout shop: it needs verb approve on rollouts/sre-leads in group weir.dev")
	if found := b.asks(`Array.from(document.querySelectorAll("button, summary"), (e) => e.textContent).join()`); strings.Contains(found, leads) {
		t.Errorf("carol has the buttons %s", found)
	}
	b.isSound()

	// While the API server is away, the page shows what it knows, and since when.
	f.Control("kill", "kube-apiserver")
	b.reads("Not up to date since", "Waits for approval")
	f.Control("start", "kube-apiserver")
	framework.Eventually(t, patience, "the API server", environment.AwaitAPIServer)
	b.vanishes("Not up to date since")

	end()
	b.reads("Not live since", "start it again", "Waits for approval")
}
