package page

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestPage follows a rollback in the dashboard, and approves another release using only the keyboard. It
// runs in a wide window and a 360-pixel one.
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
			step := framework.Hold(25, "1s")
			step.Gates.Approvals = []v1alpha1.ApprovalGate{{Name: leads}}
			good := openShop(t, tc.good, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step, framework.Hold(100, "1s")}}, true)

			url, _ := serve(t, framework.Alice, "--prometheus", environment.PrometheusURL)
			b := openBrowser(t, url, tc.width, tc.height, tc.scale, tc.isDark)
			b.awaitText("stable")
			bad.Push("v2", map[string]string{"ERROR_RATE": "0.3"})
			good.Push("v2", nil)
			b.awaitText("Need a person", tc.good+"/shop", "waits for approval sre-leads, 0 of 1", "Rolled back", tc.bad+"/shop")
			b.checkAccessibility()
			b.screenshot("all-" + name)

			// The list is filtered as the user types.
			b.tabTo("Filter by name")
			b.press(tc.good)
			b.awaitText("1 of 1 needs a person.")
			b.tabTo(tc.good + "/shop")
			b.press(kb.Enter)
			b.awaitText("All releases", "shop v1 to v2", "Waits for approval sre-leads, 0 of 1", "Gates of this step")
			b.awaitText("Metrics since the release began", "errors bad events", "canary 0%", "stable 0%", "limit 1%", "Gates of this step")
			b.checkAccessibility()
			b.screenshot("release-" + name)

			b.tabTo("Reject sre-leads...")
			b.press(kb.Enter)
			b.awaitText("Reason (required). The author of the change will see your reason.")
			b.checkAccessibility()
			b.press(kb.Enter) // The user cancels.
			b.do(chromedp.KeyEvent(kb.Tab, chromedp.KeyModifiers(chromedp.ModifierShift)))
			// A press on a button that has just appeared is treated as accidental.
			b.evaluate(`changedAt = Infinity; ""`)
			b.press(kb.Enter)
			b.awaitText("The page changed just before you pressed the button.")
			b.evaluate(`changedAt = -Infinity; ""`)
			b.press(kb.Enter)
			b.awaitText("Approve gate sre-leads of rollout shop, release 1", "by alice")
			good.Await("the promotion", framework.Promoted(1))
			b.awaitText("It counts.", "Is Stable", "History", "Promoted", "alice")
			b.checkAccessibility()
			b.tabTo("All releases")
			b.press(kb.Enter)
			b.awaitText("Rolled back", tc.bad+"/shop has rolled back release 1")

			// The failed version's results stay visible after its pods are gone.
			b.tabTo(tc.bad + "/shop")
			b.press(kb.Enter)
			b.awaitText("Metrics since the release began", "errors bad events", "canary", "stable 0%", "limit 1%")
			b.checkAccessibility()
			b.evaluate(`document.querySelector(".plots").closest("section").scrollIntoView(); ""`)
			b.screenshot("plots-" + name)
		})
	}
}

// TestRefused checks that a user who may not approve a gate sees the reason instead of a button.
func TestRefused(t *testing.T) {
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: leads}}}
	f := openShop(t, "refused", v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}}, false)
	f.Push("v2", nil)
	url, end := serve(t, framework.Carol)
	b := openBrowser(t, url, 1100, 800, 1, false)
	b.awaitText("refused/shop", "waits for approval sre-leads")
	b.tabTo("refused/shop")
	b.press(kb.Enter)
	b.awaitText("Waits for approval", "You may not answer gate sre-leads of Rollout shop: it needs verb approve on rollouts/sre-leads in group weir.dev")
	if found := b.evaluate(`Array.from(document.querySelectorAll("button, summary"), (e) => e.textContent).join()`); strings.Contains(found, leads) {
		t.Errorf("carol has the buttons %s", found)
	}
	b.checkAccessibility()

	// While the API server is down, the page shows its last data and their age.
	f.Control("kill", "kube-apiserver")
	b.awaitText("Not up to date since", "Waits for approval")
	f.Control("start", "kube-apiserver")
	framework.Eventually(t, waitTimeout, "the API server", environment.AwaitAPIServer)
	b.awaitTextGone("Not up to date since")

	end()
	b.awaitText("Not live since", "start it again", "Waits for approval")
}
