package framework

import (
	"context"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// pollInterval is the pause between two calls of a check that no watch can replace.
const pollInterval = 100 * time.Millisecond

// Eventually calls check until it returns nil. If the timeout passes first, it ends the test with
// the last error. To wait for the state of one object, use [Await] or a [Watcher] instead.
func Eventually(t testing.TB, timeout time.Duration, what string, check func(context.Context) error) {
	t.Helper()
	var last error
	err := wait.PollUntilContextTimeout(t.Context(), pollInterval, timeout, true, func(ctx context.Context) (bool, error) {
		answer := check(ctx)
		if last == nil || ctx.Err() == nil { // The timeout cuts the last call short.
			last = answer
		}
		return answer == nil, nil
	})
	if err != nil {
		Must(t, fmt.Errorf("%s: not within %s: %w: %w", what, timeout, err, last))
	}
}

// Consistently calls check for a period, and ends the test at the first error. A check that cannot
// read what it needs proves nothing, so it must return that error too.
func Consistently(t testing.TB, period time.Duration, what string, check func(context.Context) error) {
	t.Helper()
	for end := time.Now().Add(period); ; time.Sleep(pollInterval) {
		last := !time.Now().Before(end)
		if err := check(t.Context()); err != nil {
			t.Fatalf("%s: not for %s: %v", what, period, err)
		}
		if last {
			return
		}
	}
}

// AwaitCRDs waits until the CRDs that kubectl finds with these arguments are served. It retries,
// because kubectl wait fails on a CRD that has no conditions yet.
func (s *Sandbox) AwaitCRDs(t testing.TB, timeout time.Duration, args ...string) {
	t.Helper()
	Eventually(t, timeout, "CRDs to be served", func(ctx context.Context) error {
		_, _, err := s.Kubectl(ctx, Admin, "", append([]string{"wait", "--for=condition=Established"}, args...)...)
		return err
	})
}

// AwaitAPIServer waits until a restarted API server is ready. Before that, it serves some requests but
// cannot yet allocate Service IPs, for example.
func (s *Sandbox) AwaitAPIServer(ctx context.Context) error {
	for {
		_, _, err := s.Kubectl(ctx, Admin, "", "get", "--raw", "/readyz")
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the API server is not back: %w", err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// Expect returns nil if ok is true, or else an error that describes what was seen instead.
func Expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
