package page

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/weir-dev/weir/e2e/framework"
)

// maxTabs limits the Tab presses to reach a control.
const maxTabs = 60

// browser is a headless Chromium with one page, operated by keyboard.
type browser struct {
	t   *testing.T
	ctx context.Context //nolint:containedctx // chromedp represents a page as a context.

	mu sync.Mutex
	// pageErrors holds the browser's errors: script failures, Content Security Policy violations and
	// missing files.
	pageErrors []string
}

// openBrowser opens a page in a window of the given size. A higher scale makes screenshots sharper.
func openBrowser(t *testing.T, url string, width, height int64, scale float64, isDark bool) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		// This feature lets scripts read an element's accessible name.
		chromedp.Flag("enable-blink-features", "ComputedAccessibilityInfo"),
	)
	if os.Geteuid() == 0 { // Chromium does not start as root otherwise, as in a container.
		options = append(options, chromedp.NoSandbox)
	}
	ctx, stop := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), options...)
	t.Cleanup(stop)
	ctx, closePage := chromedp.NewContext(ctx)
	t.Cleanup(closePage)
	b := &browser{t: t, ctx: ctx}
	framework.Must(t, chromedp.Listen(ctx, func(event any) {
		switch e := event.(type) {
		case *log.EventEntryAdded:
			if e.Entry.Level == log.EntryLevelError || e.Entry.Level == log.EntryLevelWarning {
				b.recordError(e.Entry.Text + " " + e.Entry.URL)
			}
		case *runtime.EventExceptionThrown:
			b.recordError(e.ExceptionDetails.Text + " " + e.ExceptionDetails.URL)
		}
	}))
	scheme := map[bool]string{true: "dark", false: "light"}[isDark]
	_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	framework.Must(t, err)
	b.do(chromedp.EmulateViewport(width, height, chromedp.EmulateScale(scale)), chromedp.Navigate(url))
	return b
}

func (b *browser) recordError(text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pageErrors = append(b.pageErrors, text)
}

func (b *browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, actions...); err != nil {
		b.t.Fatalf("the browser: %v", err)
	}
}

// evaluate evaluates a script and returns its string result.
func (b *browser) evaluate(script string) string {
	b.t.Helper()
	answer, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script))
	framework.Must(b.t, err)
	return answer
}

// awaitText waits until the page shows the texts in order.
func (b *browser) awaitText(texts ...string) {
	b.t.Helper()
	framework.Eventually(b.t, waitTimeout, fmt.Sprintf("the page to show %q", texts), func(context.Context) error {
		// Styles apply only once the page has loaded.
		shown, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.readyState === "complete" ? document.body.innerText : ""`))
		if err != nil {
			return err // A navigation may be in progress.
		}
		rest := shown
		for _, text := range texts {
			_, after, found := strings.Cut(rest, text)
			if !found {
				return fmt.Errorf("%q is missing in:\n%s", text, shown)
			}
			rest = after
		}
		return nil
	})
}

// awaitTextGone waits until the page does not show a text any more.
func (b *browser) awaitTextGone(text string) {
	b.t.Helper()
	framework.Eventually(b.t, waitTimeout, fmt.Sprintf("%q to vanish", text), func(context.Context) error {
		if shown := b.evaluate("document.body.innerText"); strings.Contains(shown, text) {
			return errors.New(shown)
		}
		return nil
	})
}

// tabTo presses Tab until the named control has focus.
func (b *browser) tabTo(name string) {
	b.t.Helper()
	var passed []string
	for range maxTabs {
		b.do(chromedp.KeyEvent(kb.Tab))
		focused := b.evaluate(`document.activeElement.computedName ?? ""`)
		if focused == name {
			return
		}
		passed = append(passed, focused)
	}
	b.t.Fatalf("no way by Tab to %q, past %q", name, passed)
}

// press types the keys in order.
func (b *browser) press(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
}

// checkAccessibility checks that all controls are named and large enough, and that nothing is wider than the window.
func (b *browser) checkAccessibility() {
	b.t.Helper()
	const faults = `(() => {
		const controls = [...document.querySelectorAll("a, button, summary, textarea, input:not([type=hidden]), [tabindex='0']")].filter((e) => e.checkVisibility());
		const found = controls.filter((e) => !e.computedName).map((e) => "no name: " + e.outerHTML);
		for (const e of document.querySelectorAll("button, summary, input:not([type=hidden])")) {
			const box = e.getBoundingClientRect();
			if (e.checkVisibility() && (box.height < 44 || box.width < 44)) found.push("too small: " + e.outerHTML);
		}
		if (controls.length < 3) found.push("only " + controls.length + " controls");
		const wide = document.documentElement.scrollWidth - innerWidth;
		if (wide > 0) found.push(wide + " pixels wider than the window");
		return found.join("\n");
	})()`
	if found := b.evaluate(faults); found != "" {
		b.t.Errorf("the page %s:\n%s", b.evaluate("location.pathname"), found)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.pageErrors) > 0 {
		b.t.Errorf("the browser reports:\n%s", strings.Join(b.pageErrors, "\n"))
	}
}

// screenshot saves a screenshot for the README if WEIR_PICTURES is set.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv("WEIR_PICTURES")
	if dir == "" {
		return
	}
	picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	framework.Must(b.t, err)
	framework.Must(b.t, os.MkdirAll(dir, 0o750))
	framework.Must(b.t, os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o600))
}
