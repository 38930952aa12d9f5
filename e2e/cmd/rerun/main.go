// Command rerun wraps "go test" so that gotestsum reruns only tests that timed out.
//
//	gotestsum --rerun-fails=1 --jsonfile=EVENTS --raw-command -- rerun EVENTS go test -json
//
// gotestsum reruns every failed test by appending -test.run to the command. On such a call, rerun reads
// the test events and refuses to run if any failure is not retryable.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/weir-dev/weir/e2e/framework/rerun"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: rerun EVENTS COMMAND...")
		os.Exit(2)
	}
	fmt.Fprintln(os.Stderr, run(os.Args[1], os.Args[2:]))
	os.Exit(2)
}

// run replaces this process with command. It returns only on an error or a refused rerun.
func run(events string, command []string) error {
	if slices.ContainsFunc(command, func(arg string) bool { return strings.HasPrefix(arg, "-test.run=") }) {
		data, err := os.ReadFile(events) //nolint:gosec // The caller names the file.
		if err != nil {
			return err
		}
		if err := rerun.Check(data); err != nil {
			return fmt.Errorf("no rerun: %w", err)
		}
	}
	path, err := exec.LookPath(command[0])
	if err != nil {
		return err
	}
	return syscall.Exec(path, command, os.Environ()) //nolint:gosec // The caller names the command.
}
