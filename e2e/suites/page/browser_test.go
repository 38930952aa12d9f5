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

// maxTabs is how often somebody presses Tab before they give up.
const maxTabs = 60

// browser is a headless Chromium with one page, which is used by its keys.
type browser struct {
	t   *testing.T
	ctx context.Context //nolint:containedctx // it stands for the page, as chromedp has it

	mu sync.Mutex
	// complaints are what the browser reports: scripts that fail, what the policy of the page
	// refuses, and files that are missing.
	complaints []string
}

// openBrowser opens a page in a window of a size. Its scale makes pictures sharp.
func openBrowser(t *testing.T, url string, width, height int64, scale float64, isDark bool) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		// By it scripts can ask for the name that a screen reader says.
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
				b.complain(e.Entry.Text + " " + e.Entry.URL)
			}
		case *runtime.EventExceptionThrown:
			b.complain(e.ExceptionDetails.Text + " " + e.ExceptionDetails.URL)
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

func (b *browser) complain(text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.complaints = append(b.complaints, text)
}

func (b *browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, actions...); err != nil {
		b.t.Fatalf("the browser: %v", err)
	}
}

// asks a script that gives a text.
func (b *browser) asks(script string) string {
	b.t.Helper()
	answer, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script))
	framework.Must(b.t, err)
	return answer
}

// reads waits until the page shows texts, one after the other.
func (b *browser) reads(texts ...string) {
	b.t.Helper()
	framework.Eventually(b.t, patience, fmt.Sprintf("the page to show %q", texts), func(context.Context) error {
		// Before a page is complete it has no style.
		shown, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.readyState === "complete" ? document.body.innerText : ""`))
		if err != nil {
			return err // Another page may be on its way.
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

// vanishes waits until the page does not show a text any more.
func (b *browser) vanishes(text string) {
	b.t.Helper()
	framework.Eventually(b.t, patience, fmt.Sprintf("%q to vanish", text), func(context.Context) error {
		if shown := b.asks("document.body.innerText"); strings.Contains(shown, text) {
			return errors.New(shown)
		}
		return nil
	})
}

// goes presses Tab until the focus is on a control with a name.
func (b *browser) goes(name string) {
	b.t.Helper()
	var passed []string
	for range maxTabs {
		b.do(chromedp.KeyEvent(kb.Tab))
		focused := b.asks(`document.activeElement.computedName ?? ""`)
		if focused == name {
			return
		}
		passed = append(passed, focused)
	}
	b.t.Fatalf("no way by Tab to %q, past %q", name, passed)
}

// presses keys, one after the other.
func (b *browser) presses(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
}

// isSound checks what everybody needs of each page: controls with names that are large enough,
// and nothing that is wider than the window.
func (b *browser) isSound() {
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
	if found := b.asks(faults); found != "" {
		b.t.Errorf("the page %s:\n%s", b.asks("location.pathname"), found)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.complaints) > 0 {
		b.t.Errorf("the browser reports:\n%s", strings.Join(b.complaints, "\n"))
	}
}

// pictures takes the page for the README: see the Makefile.
func (b *browser) pictures(name string) {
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
