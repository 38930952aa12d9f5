package framework

import (
	"context"
	"os"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// PausedMode reports whether WEIR_E2E_HOLD asks for a cluster without MutatingAdmissionPolicy,
// where Deployments stay paused between releases.
func PausedMode() bool { return os.Getenv("WEIR_E2E_HOLD") == string(v1alpha1.HoldPaused) }

// MainWithWeir is like [Main], but also installs Weir in the hold mode that [PausedMode] selects, and
// sets *environment. Prometheus scrapes once a second. The flags are more flags of "sandbox up".
func MainWithWeir(m *testing.M, environment **Environment, name string, opts Options, flags ...string) int {
	flags = append([]string{"--scrape-interval=1s"}, flags...)
	if PausedMode() {
		opts.WithoutMutatingPolicies = true
	}
	if opts.WithoutMutatingPolicies {
		flags = append(flags, "--disable-mutating-policies")
	}
	traefik := os.Getenv(TraefikVariable)
	if traefik != "" {
		flags = append(flags, "--no-gateway")
	}
	return Main(m, name, flags, func(ctx context.Context, s *Sandbox) (err error) {
		if *environment, err = NewEnvironment(ctx, s, opts); err != nil || traefik == "" {
			return err
		}
		return (*environment).useTraefik(ctx, traefik)
	})
}
