// Package outages plays the bad days of a cluster: the stable version loses its pods,
// nodes are drained, a push brings more than a new version. Users must never be worse
// off with Weir than with a plain Deployment.
package outages

import (
	"context"
	"os"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

// withoutMutatingPolicies runs the suite on a cluster that does not know
// MutatingAdmissionPolicy, where Deployments stay paused between releases.
var withoutMutatingPolicies = os.Getenv("WEIR_E2E_HOLD") == string(v1alpha1.HoldPaused)

func TestMain(m *testing.M) {
	flags := []string{"--scrape-interval=1s"}
	if withoutMutatingPolicies {
		flags = append(flags, "--disable-mutating-policies")
	}
	os.Exit(framework.Main(m, "outages", flags, func(ctx context.Context, s *framework.Sandbox) (err error) {
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutMutatingPolicies: withoutMutatingPolicies})
		return err
	}))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
