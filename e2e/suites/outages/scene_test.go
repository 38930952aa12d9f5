package outages

import (
	"context"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

const (
	// rate of the requests through the gateway, a second.
	rate = 40
	// timeout bounds each wait for a state of a release.
	timeout = 90 * time.Second
)

// scene is one shop with users.
type scene struct {
	*framework.Shop
	t     *testing.T
	users *framework.Load
}

// openShop opens a shop of three pods under load.
func openShop(t *testing.T, namespace string, options framework.ShopOptions) *scene {
	t.Helper()
	if options.Replicas == 0 {
		options.Replicas = 3
	}
	shop, err := environment.NewShop(t.Context(), namespace, options)
	must(t, err)
	s := &scene{Shop: shop, t: t}
	s.EndWith(t)
	if options.Native {
		s.users, err = shop.LoadBesideRoute(t.Context(), rate)
	} else {
		s.users, err = shop.LoadThroughGateway(t.Context(), rate)
	}
	must(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		if _, err := s.users.Stop(ctx); err != nil {
			t.Log(err)
		}
	})
	return s
}

// manage gives the shop a Rollout, and waits until that is at rest.
func (s *scene) manage(spec v1alpha1.RolloutSpec) {
	s.t.Helper()
	if spec.Traffic == nil {
		spec.Traffic = framework.RouteRefs()
	}
	must(s.t, s.CreateRollout(s.t.Context(), spec))
}

// await waits for a state of the Rollout.
func (s *scene) await(what string, ok framework.Condition) *v1alpha1.Rollout {
	s.t.Helper()
	r, err := s.AwaitRollout(s.t.Context(), what, timeout, ok)
	must(s.t, err)
	return r
}

// release writes a new version into the Deployment.
func (s *scene) release(version string, env map[string]string) {
	s.t.Helper()
	must(s.t, s.Release(s.t.Context(), version, env))
}

// scale writes the size of the Deployment.
func (s *scene) scale(n int32) {
	s.t.Helper()
	must(s.t, s.EditDeployment(s.t.Context(), func(d *appsv1.Deployment) { d.Spec.Replicas = ptr.To(n) }))
}

// answers are what users got in the time that ends now.
func (s *scene) answers(last time.Duration) load.Counts {
	s.t.Helper()
	log, err := s.users.Log(s.t.Context())
	must(s.t, err)
	return log.Between(time.Now().Add(-last), time.Now())
}

// watchFor lets some time pass, and gives what users got in it.
func (s *scene) watchFor(span time.Duration) load.Counts {
	s.t.Helper()
	must(s.t, s.users.Until(s.t.Context(), time.Now().Add(span)))
	return s.answers(span)
}
