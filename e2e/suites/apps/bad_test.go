package apps

import (
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestFirstRelease tells the README's story: init, apply, a bad version and its rollback.
func TestFirstRelease(t *testing.T) {
	t.Parallel()
	// The first step gets a hundredth of the requests, so a higher rate ends it sooner.
	start(t, environment, fastAPI, 100).expectRollback(fails)
}

func TestFailsAndRefuses(t *testing.T) {
	t.Parallel()
	forEach(t, []app{spring, fastAPI, express, grpc}, func(t *testing.T, a app) {
		s := start(t, environment, a, usualRate)
		s.expectRollback(fails)
		s.expectRollback(refuses)
	})
}

// TestHangs covers the exporters that show a hang: Spring Boot's as an open request, Express's as the
// status 499, and gRPC's as a call that has started and not ended.
func TestHangs(t *testing.T) {
	t.Parallel()
	forEach(t, []app{spring, express, grpc}, func(t *testing.T, a app) {
		s := start(t, environment, a, usualRate)
		s.expectHangWarning(false)
		s.expectRollback(hangs)
	})
}

// TestInvisibleHangs covers FastAPI's exporter, which shows no hang.
func TestInvisibleHangs(t *testing.T) {
	t.Parallel()
	start(t, environment, fastAPI, usualRate).expectHangWarning(true)
}

// TestGatewaySeesHangs has a cluster of its own, because it changes the default MetricSource.
func TestGatewaySeesHangs(t *testing.T) {
	t.Parallel()
	e, err := framework.NewEnvironment(t.Context(), framework.NewSandbox(t, "apps-gateway", sandboxFlags...), framework.Options{GatewaySignals: true})
	framework.Must(t, err)
	s := start(t, e, fastAPI, usualRate)
	s.expectHangWarning(false)
	s.expectRollback(hangs)
}
