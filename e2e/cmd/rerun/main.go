// Command rerun stands between gotestsum and "go test", so that only timeouts are repeated.
//
//	gotestsum --rerun-fails=1 --jsonfile=EVENTS --raw-command -- rerun EVENTS go test -json
//
// gotestsum repeats every failed test, by appending -test.run to the command. Before rerun passes
// such a call on, it reads the events so far and refuses if any failure is final.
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

// run replaces this process with the command. It returns only if it cannot or must not.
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
