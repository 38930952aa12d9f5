// Package traefik tests what is particular to the real Traefik as a gateway of Gateway API. The make targets
// traefik-basics and traefik-release run the common stories on it.
package traefik

import (
	"cmp"
	"log"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// gateway is Traefik's address in the sandbox.
const gateway = "10.0.0.3"

var environment *framework.Environment

func TestMain(m *testing.M) {
	if err := os.Setenv(framework.TraefikVariable, cmp.Or(os.Getenv(framework.TraefikVariable), "3.7.1")); err != nil {
		log.Fatal(err)
	}
	os.Exit(framework.MainWithWeir(m, &environment, "traefik", framework.Options{}))
}

// open deploys a shop under load, with a Rollout of these steps.
func open(t *testing.T, namespace string, steps ...v1alpha1.Step) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.DeployUnderLoad(framework.ShopOptions{Replicas: 2})
	f.Manage(v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: steps})
	return f
}

func edit(f *framework.Fixture, change func(*v1alpha1.RolloutSpec)) {
	f.T.Helper()
	f.Must(f.EditRollout(f.T.Context(), func(r *v1alpha1.Rollout) { change(&r.Spec) }))
}

// onePod returns a step without weight that lasts until the test ends it.
func onePod(rules v1alpha1.Extras) v1alpha1.Step {
	return v1alpha1.Step{Replicas: ptr.To(intstr.FromInt(1)), Extras: rules, Gates: &v1alpha1.Gates{Hold: framework.UntilEnded}}
}

// refused is met if the Rollout is Unsupported for a reason, and blames no version.
func refused(reason string) framework.Condition {
	return func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonUnsupported && strings.Contains(framework.Message(r), reason) && r.Status.Release.FailedRevision == ""
	}
}

// TestRefuseThenPromote checks that neither a mirror nor sessions begin, and that the version is released
// without them.
func TestRefuseThenPromote(t *testing.T) {
	t.Parallel()
	f := open(t, "refused", framework.HeldSteps(20, 100)...)
	edit(f, func(s *v1alpha1.RolloutSpec) {
		s.Steps[0] = onePod(v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 20}})
	})
	t.Log(framework.Message(f.Await("the refusal of the mirror", refused("lacks HTTPRouteRequestMirror in"))))
	f.Push("v2", nil)
	unreleased := func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 0 }
	f.Consistently("no release", time.Second, unreleased)

	edit(f, func(s *v1alpha1.RolloutSpec) {
		s.Steps, s.Traffic.SessionAffinity = framework.HeldSteps(20, 100), &v1alpha1.SessionAffinity{}
	})
	f.Await("the refusal of sessions", refused("Traefik before 3.7.6"))
	f.Consistently("no release", time.Second, unreleased)
	var route gatewayv1.HTTPRoute
	if f.Get(framework.Name, &route); route.Generation != 1 {
		framework.Unsafe(t, "Weir has changed the route that it refuses: %+v", route.Spec.Rules)
	}

	edit(f, func(s *v1alpha1.RolloutSpec) { s.Traffic.SessionAffinity = nil })
	from, to := f.During(0, 3*time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 0.2, from, to)
	f.EndStep(1)
	f.EndStep(0)
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	from, to = f.Sample(time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 1, from, to)
	f.NoneFailed()
}

// TestMirrorAddedMidRelease checks that an edited step is refused too, and that an abort still works.
func TestMirrorAddedMidRelease(t *testing.T) {
	t.Parallel()
	f := open(t, "edited", onePod(v1alpha1.Extras{}), framework.Hold(100, framework.UntilEnded))
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	edit(f, func(s *v1alpha1.RolloutSpec) {
		s.Steps[0].Mirror, s.Steps[0].Gates.Hold = &v1alpha1.Mirror{Weight: 100}, "1s"
	})
	f.Await("the refusal", refused("HTTPRouteRequestMirror"))
	f.Sample(2 * time.Second)
	f.Weir(0, framework.Admin, "abort", framework.Name)
	f.Await("the rollback", framework.InStage(v1alpha1.StageAborted))
	f.TrafficRestored()
	f.NoneFailed()
}

// TestPropagationDelay checks a promotion and a rollback in which the route names the canary's Service
// before it has endpoints.
func TestPropagationDelay(t *testing.T) {
	t.Parallel()
	f := open(t, "delay", framework.Hold(50, "1s"), framework.Hold(100, "1s"))
	edit(f, func(s *v1alpha1.RolloutSpec) { s.PropagationDelay = "3s" })
	routes, err := framework.Watch[*gatewayv1.HTTPRoute](t.Context(), f.Admin, &gatewayv1.HTTPRouteList{}, framework.Named(f.Key(framework.Name))...)
	f.Must(err)
	f.Push("v2", nil)
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	if !slices.ContainsFunc(routes.Stop(), func(r *gatewayv1.HTTPRoute) bool {
		backends := r.Spec.Rules[0].BackendRefs
		return r.Generation == 2 && len(backends) == 2 && *backends[1].Weight == 0
	}) {
		t.Error("the first write did not add the canary at weight 0")
	}

	f.HoldStep(0)
	f.Push("v3", nil)
	f.AwaitAnswer(framework.ViaGateway, "v3", time.Time{})
	f.Abort()
	f.TrafficRestored()
	from, to := f.Sample(time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 1, from, to)
	f.NoneFailed()
}

// TestPatterns checks that patterns match whole values, although Traefik searches for them. The route has as
// many rules as Traefik's priorities allow for a match of one query parameter.
func TestPatterns(t *testing.T) {
	t.Parallel()
	user := []v1alpha1.ValueMatch{{Type: v1alpha1.MatchRegularExpression, Name: "user", Value: "12|34"}}
	f := open(t, "patterns", onePod(v1alpha1.Extras{Matches: []v1alpha1.Match{
		{Headers: user}, {Cookies: user}, {QueryParams: user}, {QueryParams: []v1alpha1.ValueMatch{{Name: "team", Value: "qa"}}},
	}}))
	f.Must(framework.Edit(t.Context(), f.Admin, &gatewayv1.HTTPRoute{ObjectMeta: f.Meta(framework.Name)}, func(r *gatewayv1.HTTPRoute) {
		for range 8 {
			r.Spec.Rules = append(r.Spec.Rules, gatewayv1.HTTPRouteRule{Matches: []gatewayv1.HTTPRouteMatch{{Path: &gatewayv1.HTTPPathMatch{Value: ptr.To("/other")}}}})
		}
	}))
	requests := map[string]struct{ query, header, version string }{
		"header":        {"", "User=34", "v2"},
		"longer-header": {"", "User=91234", "v1"},
		"cookie":        {"", "Cookie=a=b; user=12", "v2"},
		"longer-cookie": {"", "Cookie=user=1234", "v1"},
		"query":         {"user=12", "User=0", "v2"},
		"longer-query":  {"user=1234", "User=0", "v1"},
		"exact-query":   {"team=qa", "User=0", "v2"},
	}
	for name, r := range requests {
		// The last parameter takes the slash that a load appends.
		f.LoadProxy(name, gateway+"/?"+r.query+"&path=", f.Host(), load.HTTP, 5, r.header)
	}
	f.Push("v2", nil)
	f.Await("the step", framework.AtStep(0))
	// An older version of Weir wrote the pattern without anchors.
	route := &gatewayv1.HTTPRoute{ObjectMeta: f.Meta(framework.Name)}
	pattern := func(r *gatewayv1.HTTPRoute) *string { return &r.Spec.Rules[9].Matches[0].Headers[0].Value }
	f.Must(framework.Edit(t.Context(), f.Admin, route, func(r *gatewayv1.HTTPRoute) { *pattern(r) = user[0].Value }))
	_, err := framework.Await(t.Context(), f.Admin, &gatewayv1.HTTPRouteList{}, f.Key(framework.Name), f.Timeout, func(r *gatewayv1.HTTPRoute) bool {
		return r.Generation == route.Generation+1 && len(r.Spec.Rules) == 10 && *pattern(r) == "^(?:12|34)$"
	})
	f.Must(err)
	if n := f.Await("the step to go on", framework.AtStep(0)).Status.Record.Rewrites.Count; n > 0 {
		t.Errorf("the old pattern counts as %d losses of exposure", n)
	}
	from, to := f.During(0, 2*time.Second)
	for name, r := range requests {
		f.ShareIs(name, r.version, 1, from, to)
	}
	f.Abort()
	f.Sample(time.Second)
	f.NoneFailed()
}
