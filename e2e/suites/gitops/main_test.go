package gitops

import (
	"context"
	"os"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithImages(m, "gitops", func(ctx context.Context, s *framework.Sandbox) (err error) {
		if err := scrapeByMonitors(ctx, s, "helm-plain", "helm-careful", "helm-frozen"); err != nil {
			return err
		}
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{ALB: true, WithoutMutatingPolicies: framework.PausedMode()})
		return err
	}))
}
