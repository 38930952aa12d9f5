package safe

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
)

func TestPanicCancelsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group, ctx := WithContext(t.Context())
		group.Go(func() error { <-ctx.Done(); return ctx.Err() })
		group.Go(func() error { panic("bug") })
		Go(func() { panic("another bug") })
		if err := group.Wait(); err == nil || err.Error() != "panic: bug" {
			t.Errorf("got %v, want the panic", err)
		}
	})
}

// TestAllGoroutinesRecover looks for other ways to start a goroutine in the controller and the server.
func TestAllGoroutinesRecover(t *testing.T) {
	repository, starts := os.DirFS("../.."), regexp.MustCompile(`(?m)^\t+go .*|\berrgroup\.\w+|sync\.WaitGroup`)
	for _, root := range []string{"cmd/weir/controller", "cmd/weir/server", "metrics", "providers", "rollout"} {
		err := fs.WalkDir(repository, root, func(path string, _ fs.DirEntry, err error) error {
			if path == "metrics/safe" || path == "providers/conformance" || path == "rollout/faults" { // The last two are test code.
				return fs.SkipDir
			}
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(repository, path)
			if found := starts.Find(text); found != nil {
				t.Errorf("%s has %q: use package safe", path, found)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}
