package framework

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
)

// CLI runs the weir command as a user in the shop's namespace, and returns its output and exit code. It
// returns an error only if the command could not run.
//
// The paragraphs of why are returned unwrapped.
func (s *Shop) CLI(ctx context.Context, user User, args ...string) (output string, exitCode int, err error) {
	binary, err := Binary("weir")
	if err != nil {
		return "", 0, err
	}
	cmd := exec.CommandContext(ctx, binary, append(args, "--namespace", s.Namespace)...) //nolint:gosec // the binary under test
	cmd.Env = append(os.Environ(), "KUBECONFIG="+s.Kubeconfig(user))
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err = cmd.Run()
	if cmd.ProcessState == nil {
		return out.String(), 0, err
	}
	if output = out.String(); slices.Contains(args, "why") && !slices.Contains(args, "-o") {
		output = continuation.ReplaceAllString(output, " ")
	}
	return output, cmd.ProcessState.ExitCode(), nil
}

// continuation matches the beginning of a line that continues a section.
var continuation = regexp.MustCompile(`\n +`)
