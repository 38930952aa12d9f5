package framework

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// BadImage runs a shop that fails 30% of its requests. It is a separate image because Helm's starter
// chart cannot set environment variables.
const BadImage = "weir.dev/bad-shop"

// MainWithImages is like [Main], for a sandbox that can run [BadImage] and the manual's hook that waits for
// a release. The sandbox obeys [PausedMode], and Prometheus scrapes once a second.
func MainWithImages(m *testing.M, name string, prepare func(context.Context, *Sandbox) error) int {
	dir, err := os.MkdirTemp("", "weir-images-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	bad, hook := filepath.Join(dir, "bad-shop"), filepath.Join(dir, "weir")
	if err := errors.Join(writeScript(bad, "sandbox", `ERROR_RATE=0.3 exec %q shop "$@"`), writeScript(hook, "weir", "exec %q")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	flags := []string{"--scrape-interval=1s", "--image=" + BadImage + "=" + bad, "--image=weir-dev/weir=" + hook}
	if PausedMode() {
		flags = append(flags, "--disable-mutating-policies")
	}
	return Main(m, name, flags, func(ctx context.Context, s *Sandbox) error {
		// Pods of the sandbox get no tokens, so the hook impersonates its ServiceAccount.
		const command = `exec %q "$@" --kubeconfig %q --as system:serviceaccount:$NAMESPACE:%s-await-release`
		if err := writeScript(hook, "weir", command, filepath.Join(s.Dir, "kubeconfigs", "admin.yaml"), Name); err != nil {
			return err
		}
		return prepare(ctx, s)
	})
}

// writeScript writes a shell script. The path of the binary is the first argument of the format.
func writeScript(path, binary, format string, args ...any) error {
	program, err := Binary(binary)
	if err != nil {
		return err
	}
	return os.WriteFile(path, fmt.Appendf(nil, "#!/bin/sh\n"+format+"\n", append([]any{program}, args...)...), 0o700) //nolint:gosec // It must be executable.
}
