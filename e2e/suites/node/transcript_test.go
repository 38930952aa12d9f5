package node

import (
	"bufio"
	"context"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
)

// blocks returns a page's code blocks in a language.
func blocks(page, language string) []string {
	found := strings.Split(page, "```"+language+"\n")[1:]
	for i := range found {
		found[i], _, _ = strings.Cut(found[i], "```")
	}
	return found
}

// nonzero matches the numbers that may differ between runs. It leaves out tags, such as v2.
var nonzero = regexp.MustCompile(`\b[1-9][0-9]*(\.[0-9]+)?`)

// shows reports whether output contains an excerpt, apart from spacing and the values of nonzero numbers.
// In the excerpt, "..." stands for any text.
func shows(output, excerpt string) bool {
	plain := func(text string) string {
		return strings.Join(strings.Fields(nonzero.ReplaceAllString(text, "#")), " ")
	}
	output = plain(output)
	for part := range strings.SplitSeq(excerpt, "...") {
		var found bool
		if _, output, found = strings.Cut(output, plain(part)); !found {
			return false
		}
	}
	return true
}

// expect runs a command line that must succeed and print an excerpt. If that ends with ^C, the command
// is interrupted once it has printed the rest.
func (term *terminal) expect(command, excerpt string) {
	t := term.t
	t.Helper()
	excerpt, interrupt := strings.CutSuffix(strings.TrimSpace(excerpt), "^C")
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = term.dir, term.env, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	pipe, err := cmd.StdoutPipe()
	framework.Must(t, err)
	cmd.Stderr = cmd.Stdout
	began := time.Now()
	framework.Must(t, cmd.Start())
	var output strings.Builder
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		output.WriteString(lines.Text() + "\n")
		if interrupt && shows(output.String(), excerpt) {
			cancel()
		}
	}
	err = cmd.Wait()
	t.Logf("$ %s (%s)\n%s", command, time.Since(began).Round(time.Second), &output)
	if !shows(output.String(), excerpt) {
		t.Errorf("the manual shows other output:\n%s", excerpt)
	}
	if !interrupt {
		framework.Must(t, err)
	}
}

func TestShows(t *testing.T) {
	const output = "Rolled back\nErrors:  31.5% on v2,\n  0% on v1\n"
	for excerpt, want := range map[string]bool{
		"Errors: 23% on v2, 0% on v1": true,
		"Rolled back\n...\non v1":     true,
		"on v1\n...\nRolled back":     false,
		"Errors: 0% on v2":            false,
		"Errors: 23% on v3":           false,
	} {
		if got := shows(output, excerpt); got != want {
			t.Errorf("shows(%q) = %t, want %t", excerpt, got, want)
		}
	}
}
