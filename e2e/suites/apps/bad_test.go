package apps

import (
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestFirstRelease tells the README's story: init, apply, a bad version and its rollback.
func TestFirstRelease(t *testing.T) {
	t.Parallel()
	start(t, environment, fastAPI, quickRate).expectRollback(fails)
}

func TestBadVersions(t *testing.T) {
	t.Parallel()
	forEach(t, []app{spring, fastAPI, express, grpc}, func(t *testing.T, a app) {
		s := start(t, environment, a, usualRate)
		// Spring Boot shows a hang as an open request, Express as the status 499, and gRPC as a call
		// that has started and not ended.
		showsHangs := a.Name != fastAPI.Name
		s.expectHangWarning(!showsHangs)
		if showsHangs {
			s.expectRollback(hangs)
		}
		s.expectRollback(refuses)
		s.expectRollback(fails)
	})
}

// TestGatewaySeesHangs has a cluster of its own, because it changes the default MetricSource.
func TestGatewaySeesHangs(t *testing.T) {
	sandbox := framework.NewSandbox(t, "apps-gateway", sandboxFlags...)
	e, err := framework.NewEnvironment(t.Context(), sandbox, framework.Options{GatewaySignals: true})
	framework.Must(t, err)
	t.Parallel() // The cluster starts first, while the machine is quiet.
	s := start(t, e, fastAPI, quickRate)
	s.expectHangWarning(false)
	s.expectRollback(hangs)
}
