// Package policies tests that Weir's copies of rules and Services lose no policy. The sandbox's gateway carries
// the requests, and Envoy Gateway's own translator says which routes would have a policy.
package policies

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "policies", framework.Options{}))
}

// A plan is a Rollout with one kind of step. Its first step lasts until the test ends it.
type plan struct {
	rules       v1alpha1.Extras
	sessions    *v1alpha1.SessionAffinity
	copiesRules bool
}

func plans() map[string]plan {
	match := func(m v1alpha1.Match) plan {
		return plan{rules: v1alpha1.Extras{Matches: []v1alpha1.Match{m}}, copiesRules: true}
	}
	team := []v1alpha1.ValueMatch{{Name: "team", Value: "qa"}}
	return map[string]plan{
		"weight":   {},
		"mirror":   {rules: v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 100}}},
		"header":   match(v1alpha1.Match{Headers: team}),
		"cookie":   match(v1alpha1.Match{Cookies: team}),
		"query":    match(v1alpha1.Match{QueryParams: team}),
		"sessions": {sessions: &v1alpha1.SessionAffinity{}, copiesRules: true},
	}
}

// open deploys a shop whose only rule is named admin, with the Rollout of a plan.
func open(t *testing.T, namespace string, p plan) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Replicas: 1})
	nameRule(f, "admin")
	f.LoadGateway(10)
	spec := v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(50, framework.UntilEnded), framework.Hold(100, "1s")}}
	spec.Traffic.SessionAffinity = p.sessions
	if first := &spec.Steps[0]; p.rules.ID() != "" {
		first.Extras, first.Weight, first.Replicas = p.rules, nil, new(intstr.FromInt32(1))
	}
	f.Manage(spec)
	return f
}

func nameRule(f *framework.Fixture, name gatewayv1.SectionName) {
	f.T.Helper()
	f.Must(framework.Edit(f.T.Context(), f.Admin, &gatewayv1.HTTPRoute{ObjectMeta: f.Meta(framework.Name)}, func(r *gatewayv1.HTTPRoute) {
		own := slices.IndexFunc(r.Spec.Rules, func(rule gatewayv1.HTTPRouteRule) bool { return rule.Name == nil || *rule.Name == "admin" })
		r.Spec.Rules[own].Name = &name
	}))
}

func route(f *framework.Fixture) *gatewayv1.HTTPRoute {
	f.T.Helper()
	r := &gatewayv1.HTTPRoute{}
	f.Get(framework.Name, r)
	return r
}

// refused is met if the Rollout is Unsupported with these texts, and blames no version.
func refused(texts ...string) framework.Condition {
	return func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonUnsupported && framework.Mentions(texts...)(r) && r.Status.Release.FailedRevision == ""
	}
}

// expectNoRelease checks that a pushed version is refused before its release begins.
func expectNoRelease(f *framework.Fixture, texts ...string) {
	f.T.Helper()
	f.T.Log(framework.Message(f.Await("the refusal", refused(texts...))))
	f.Consistently("no release", time.Second, func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 0 })
}

// expectWithdrawal checks that a running release loses its copied rules and its weight.
func expectWithdrawal(f *framework.Fixture, texts ...string) {
	f.T.Helper()
	began := time.Now()
	f.Eventually("the copies to lose their traffic", func(context.Context) error {
		rules := route(f).Spec.Rules
		hasWeight := slices.ContainsFunc(rules[0].BackendRefs[1:], func(b gatewayv1.HTTPBackendRef) bool { return *b.Weight > 0 })
		return framework.Expect(len(rules) == 1 && !hasWeight, "the rules are %+v", rules)
	})
	f.T.Logf("the copies lost their traffic after %v", time.Since(began))
	f.Await("the refusal", refused(texts...))
	generation := route(f).Generation
	if f.Consistently("the refusal", 2*time.Second, refused(texts...)); route(f).Generation != generation {
		framework.Unsafe(f.T, "Weir keeps writing the route: %+v", route(f).Spec.Rules)
	}
}

func promote(f *framework.Fixture) {
	f.T.Helper()
	f.Await("the first step", framework.AtStep(0))
	f.EndStep(0)
	f.Await("the promotion", framework.Promoted(1))
	f.NoneFailed()
}
