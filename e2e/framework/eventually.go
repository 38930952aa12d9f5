package framework

import (
	"context"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// Eventually asks until the answer is no error, and fails the test with the last
// one when that takes longer than the timeout.
func Eventually(t testing.TB, timeout time.Duration, what string, ask func(context.Context) error) {
	t.Helper()
	var last error
	err := wait.PollUntilContextTimeout(t.Context(), 50*time.Millisecond, timeout, true, func(ctx context.Context) (bool, error) {
		answer := ask(ctx)
		if last == nil || ctx.Err() == nil { // The end of the time cuts the last answer short.
			last = answer
		}
		return answer == nil, nil
	})
	if err != nil {
		t.Fatalf("%s: not within %s: %v", what, timeout, last)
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

// AwaitAPIServer waits until an API server that has started again is ready. It answers some
// requests before that, while it cannot give a Service an address yet, for example.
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
