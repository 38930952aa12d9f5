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
	"github.com/chromedp/cdproto/input"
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
	b.setScreen(screen{width: width, height: height, scale: scale, isDark: isDark})
	b.do(chromedp.Navigate(url))
	b.awaitTextIn("#live", "Weir") // The URL with the key reloads, which would abort another navigation.
	return b
}

// screen is the size and color scheme of a window.
type screen struct {
	name          string
	width, height int64
	scale         float64
	isDark        bool
}

var (
	desktop = screen{"desktop-light", 1440, 900, 1, false}
	phone   = screen{"phone-dark", 360, 740, 1, true}
	screens = []screen{{"phone-light", 360, 740, 1, false}, phone, {"desktop-dark", 1440, 900, 1, true}, desktop}
)

func (b *browser) setScreen(s screen) {
	b.t.Helper()
	scheme := map[bool]string{true: "dark", false: "light"}[s.isDark]
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	framework.Must(b.t, err)
	b.do(chromedp.EmulateViewport(s.width, s.height, chromedp.EmulateScale(s.scale)))
}

// run runs a subtest on the same page.
func (b *browser) run(name string, test func()) {
	parent := b.t
	defer func() { b.t = parent }()
	parent.Run(name, func(t *testing.T) {
		b.t = t
		test()
	})
}

// visit opens a path of the dashboard.
func (b *browser) visit(path string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.evaluate("location.origin") + path))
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
	answer, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	framework.Must(b.t, err)
	return answer
}

// awaitText waits until the page shows the texts in order.
func (b *browser) awaitText(texts ...string) {
	b.t.Helper()
	b.awaitTextIn("body", texts...)
}

// awaitTextIn waits until the element that matches a selector shows the texts in order.
func (b *browser) awaitTextIn(selector string, texts ...string) {
	b.t.Helper()
	// Styles apply only once the page has loaded.
	script := fmt.Sprintf(`document.readyState === "complete" && document.querySelector(%q)?.innerText || ""`, selector)
	framework.Eventually(b.t, waitTimeout, fmt.Sprintf("%s to show %q", selector, texts), func(context.Context) error {
		shown, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script))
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

// tabTo presses Tab until a control whose name begins with name has focus, which must be visible.
func (b *browser) tabTo(name string) {
	b.t.Helper()
	var passed []string
	for range maxTabs {
		b.do(chromedp.KeyEvent(kb.Tab))
		focused := b.evaluate(`document.activeElement.computedName ?? ""`)
		if strings.HasPrefix(focused, name) {
			if b.evaluate(`getComputedStyle(document.activeElement).outlineStyle`) == "none" {
				b.t.Errorf("%q does not show that it has focus", focused)
			}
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

// paste pastes the clipboard into the field that has focus, and returns its value.
func (b *browser) paste() string {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Commands: []string{"paste"}})
	framework.Must(b.t, err)
	return b.evaluate("document.activeElement.value")
}

// findings returns the findings of testdata/findings.js, one per line.
func (b *browser) findings() string {
	b.t.Helper()
	if b.evaluate("typeof findings") == "undefined" {
		axe, err := framework.Binary("axe-core-4.14.1/axe.min.js")
		framework.Must(b.t, err)
		for _, path := range []string{axe, "testdata/findings.js"} {
			script, err := os.ReadFile(path)
			framework.Must(b.t, err)
			b.evaluate(string(script) + "\n;''")
		}
	}
	return b.evaluate("findings()")
}

// checkAccessibility checks that the page has no findings, and that the browser has reported no errors.
func (b *browser) checkAccessibility() {
	b.t.Helper()
	if found := b.findings(); found != "" {
		b.t.Errorf("the page %s:\n%s", b.evaluate("`${location.pathname}, ${innerWidth} pixels wide`"), found)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.pageErrors) > 0 {
		b.t.Errorf("the browser reports:\n%s", strings.Join(b.pageErrors, "\n"))
		b.pageErrors = nil
	}
}

// screenshot saves a picture of the whole page if WEIR_PICTURES is set.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv("WEIR_PICTURES")
	if dir == "" {
		return
	}
	picture, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	framework.Must(b.t, err)
	framework.Must(b.t, os.MkdirAll(dir, 0o750))
	framework.Must(b.t, os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o600))
}
