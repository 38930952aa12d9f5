package framework

import (
	"context"
	"errors"
	"testing"

	"github.com/weir-dev/weir/e2e/framework/rerun"
)

// Must ends the test if err is not nil. A test whose first failure is a timeout may run once more.
func Must(t testing.TB, err error) {
	t.Helper()
	if err == nil {
		return
	}
	if errors.Is(err, context.DeadlineExceeded) && !t.Failed() {
		t.Attr(rerun.Attribute, rerun.Allowed)
	}
	t.Fatal(err)
}

// Unsafe fails the test for a safety violation, such as a lost request or a wrong weight. Such a test is
// never rerun, even if it also timed out.
func Unsafe(t testing.TB, format string, args ...any) {
	t.Helper()
	t.Attr(rerun.Attribute, rerun.Forbidden)
	t.Errorf(format, args...)
}
