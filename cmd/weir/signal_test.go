//go:build unix

package main

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestSignalEndsCommand checks that SIGTERM ends a command that is blocked on standard input.
func TestSignalEndsCommand(t *testing.T) {
	const child = "WEIR_TEST_MAIN"
	if os.Getenv(child) != "" {
		os.Args = []string{"weir", "lint", "-f", "-"}
		main()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$")
	var stderr strings.Builder
	command.Env, command.Stderr = append(os.Environ(), child+"=1"), &stderr
	stdin, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	// This is more than a pipe holds, so the command is reading when the write returns.
	if _, err := stdin.Write(make([]byte, 2<<20)); err != nil {
		t.Fatal(err)
	}
	if err := command.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := command.Wait(); command.ProcessState.ExitCode() != 1 || !strings.Contains(stderr.String(), "terminated") {
		t.Errorf("the command ended with %v and said %q", err, stderr.String())
	}
}
