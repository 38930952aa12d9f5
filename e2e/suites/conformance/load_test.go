package conformance

import (
	"context"
	"errors"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/conformance"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/split"
)

const (
	canaryName = framework.Name + "-canary"
	// loadRate is in requests per second. Each weight is measured for measureTime.
	loadRate    = 200
	measureTime = 5 * time.Second
	// deviations is the tolerance of a measured share in standard deviations. About 1 run in 10,000
	// exceeds it by chance.
	deviations = 4.5
)

var errNotYet = errors.New("not yet")

// TestWeightsUnderLoad checks that traffic through the sandbox's gateway follows each weight and loses
// no request, while three GitOps tools reapply the route.
func TestWeightsUnderLoad(t *testing.T) {
	s, err := framework.Up(t.Context(), "conformance-load", "--no-prometheus", "--nodes=1")
	framework.Must(t, err)
	t.Cleanup(func() {
		if err := s.Down(context.Background()); err != nil {
			t.Error(err)
		}
	})
	environment, err := framework.NewEnvironment(t.Context(), s, framework.Options{WithoutController: true})
	framework.Must(t, err)
	framework.Must(t, awaitSplit(t.Context(), s, gatewayRoutes{}, gatewayRouteKinds()...))
	shop, err := environment.NewShop(t.Context(), "load", framework.ShopOptions{})
	framework.Must(t, err)
	openCanary(t, shop)
	run, err := shop.LoadThroughGateway(t.Context(), loadRate)
	framework.Must(t, err)
	git := conformance.StartGitOps(t, shop.Admin, manifestOf(t, shop))
	git.Round(t)

	c := weir(t, s)
	p := split.New(c, c, gatewayapi.Part(c))
	target := providers.Target{
		Namespace: shop.Namespace, Owner: framework.Name, Routes: framework.RouteRefs().RouteRefs,
		Pairs: []providers.Pair{{Stable: framework.Name, Canary: canaryName}},
	}
	for i, weight := range []int32{100, 1000, 5000, 10000, 0} {
		retry(t, func(ctx context.Context) error {
			if weight == 0 {
				return p.Lower(ctx, target, 0, int64(i+1))
			}
			return p.Raise(ctx, target, weight, int64(i+1), nil)
		})
		awaitAccepted(t, p, target, weight)
		measure(t, run, weight)
	}
	retry(t, func(ctx context.Context) error { return p.Restore(ctx, target, 9, nil) })
	git.Round(t)
	log, err := run.Stop(t.Context())
	framework.Must(t, err)
	all := log.All()
	t.Logf("%d requests, %d lost, %d failed; %+v", all.Total(), all.Lost().Total(), all.Bad().Total(), log.Totals())
	if bad := all.Bad(); bad.Total() > 0 || all.Total() < loadRate*int(measureTime.Seconds()) {
		t.Errorf("of %d requests failed: %v", all.Total(), bad)
	}
}

// openCanary makes a second version with a Service of its own.
func openCanary(t *testing.T, shop *framework.Shop) {
	t.Helper()
	stable, err := shop.Deployment(t.Context())
	framework.Must(t, err)
	var service corev1.Service
	framework.Must(t, shop.Admin.Get(t.Context(), client.ObjectKeyFromObject(stable), &service))
	labels := map[string]string{"app": canaryName}
	d := &appsv1.Deployment{Spec: *stable.Spec.DeepCopy()}
	d.Namespace, d.Name = shop.Namespace, canaryName
	d.Spec.Selector.MatchLabels, d.Spec.Template.Labels = labels, labels
	d.Spec.Template.Spec.Containers[0].Env[0].Value = "v2"
	canaryService := &corev1.Service{Spec: corev1.ServiceSpec{Selector: labels, Ports: service.Spec.Ports}}
	canaryService.Namespace, canaryService.Name = shop.Namespace, canaryName
	for _, o := range []client.Object{d, canaryService} {
		framework.Must(t, shop.Admin.Create(t.Context(), o))
	}
	framework.Eventually(t, timeout, "the canary to serve", func(ctx context.Context) error {
		pods, err := shop.ReadyEndpoints(ctx, d.Name)
		if err == nil && len(pods) < int(*d.Spec.Replicas) {
			err = errNotYet
		}
		return err
	})
}

// manifestOf returns the shop's route as a user keeps it in Git.
func manifestOf(t *testing.T, shop *framework.Shop) *unstructured.Unstructured {
	t.Helper()
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(gatewayRoutes{}.groupVersionKind("HTTPRoute"))
	framework.Must(t, shop.Admin.Get(t.Context(), client.ObjectKey{Namespace: shop.Namespace, Name: framework.Name}, live))
	out := &unstructured.Unstructured{Object: map[string]any{"spec": live.Object["spec"]}}
	out.SetGroupVersionKind(live.GroupVersionKind())
	out.SetNamespace(live.GetNamespace())
	out.SetName(live.GetName())
	return out
}

// retry repeats call until it succeeds.
func retry(t *testing.T, call func(context.Context) error) {
	t.Helper()
	framework.Eventually(t, timeout, "the provider's write", call)
}

// awaitAccepted waits until the gateway has accepted exactly this weight.
func awaitAccepted(t *testing.T, p providers.Router, target providers.Target, weight int32) {
	t.Helper()
	framework.Eventually(t, timeout, "the gateway to accept "+v1alpha1.FormatWeight(weight), func(ctx context.Context) error {
		o, err := p.Observe(ctx, target, true)
		if err != nil {
			return err
		}
		if !o.Accepted || o.Weight != weight || o.LowestWeight != weight {
			return errNotYet
		}
		return nil
	})
}

// measure checks that the canary's share of requests matches weight for measureTime.
func measure(t *testing.T, run *framework.Load, weight int32) {
	t.Helper()
	from := time.Now()
	var to time.Time
	framework.Eventually(t, timeout, "the time of measuring", func(context.Context) error {
		if to = time.Now(); to.Sub(from) < measureTime {
			return errNotYet
		}
		return nil
	})
	log, err := run.Log(t.Context())
	framework.Must(t, err)
	share, of := log.DueBetween(from, to).Share("v2")
	low, high := load.ShareBounds(float64(weight)/float64(v1alpha1.FullWeight), of, deviations)
	t.Logf("weight %s: %.2f%% of %d requests", v1alpha1.FormatWeight(weight), 100*share, of)
	if share < low || share > high || of == 0 {
		t.Errorf("weight %s: %.4f of %d requests met the canary, not %.4f to %.4f", v1alpha1.FormatWeight(weight), share, of, low, high)
	}
}
