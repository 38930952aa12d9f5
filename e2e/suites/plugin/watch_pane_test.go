package plugin

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
)

// A pane is a shell in a real terminal. It has a tmux server of its own.
type pane struct {
	workstation
	socket string
}

// openPane starts a shell on a workstation.
func openPane(w workstation, width, height int) pane {
	w.T.Helper()
	p := pane{w, filepath.Join(w.T.TempDir(), "tmux")}
	p.tmux("new-session", "-d", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height), "env", "TERM=screen", "PS1=$ ", "HISTFILE=", "bash", "--norc")
	w.T.Cleanup(func() { p.tmux("kill-server") })
	p.awaitPrompt()
	return p
}

func (p pane) tmux(args ...string) string {
	p.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), p.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "tmux", append([]string{"-u", "-f", os.DevNull, "-S", p.socket}, args...)...)
	cmd.Env = p.command(ctx, "").Env
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.T.Fatalf("tmux %v: %v: %s", args, err, out)
	}
	return string(out)
}

// enter types a command.
func (p pane) enter(command string) { p.tmux("send-keys", command, "Enter") }

func (p pane) resize(width, height int) {
	p.tmux("resize-window", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height))
}

// text returns the scrollback and the screen as a user would copy them.
func (p pane) text() string { return p.tmux("capture-pane", "-p", "-J", "-S", "-") }

// screen returns the visible rows with their colors.
func (p pane) screen() string { return p.tmux("capture-pane", "-p", "-e") }

// await waits until the text matches each pattern exactly once, and returns it.
func (p pane) await(patterns ...string) (text string) {
	p.T.Helper()
	framework.Eventually(p.T, 40*time.Second, "the terminal", func(context.Context) error {
		text = p.text()
		for _, pattern := range patterns {
			if n := len(regexp.MustCompile("(?m)"+pattern).FindAllString(text, -1)); n != 1 {
				return fmt.Errorf("%d matches of %q, want 1:\n%s", n, pattern, text)
			}
		}
		return nil
	})
	return text
}

// awaitPrompt waits for the shell, and checks that the terminal is in its usual modes.
func (p pane) awaitPrompt() {
	p.T.Helper()
	p.await(`^\$\s*\z`)
	const want = "alternate=0 cursor=1 wrap=1"
	if got := p.tmux("display-message", "-p", "alternate=#{alternate_on} cursor=#{cursor_flag} wrap=#{wrap_flag}"); strings.TrimSpace(got) != want {
		p.T.Errorf("the terminal has %s, want %s", got, want)
	}
}
