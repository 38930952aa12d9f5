package split

import (
	"errors"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/internal/routetest"
)

// header returns routing rules that match one header.
func header(name, value string) *v1alpha1.Extras {
	return &v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Name: name, Value: value}}}}}
}

// mirror returns routing rules that mirror weight percent of the requests.
func mirror(weight int32) *v1alpha1.Extras {
	return &v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: weight}}
}

// with returns target with the given routing rules.
func with(target providers.Target, routingRules *v1alpha1.Extras) providers.Target {
	target.Extras = routingRules
	if routingRules != nil {
		target.Planned = []*v1alpha1.Extras{routingRules}
	}
	return target
}

// TestRoutingRulesPatches compares the patches that add and remove routing rules with golden files.
func TestRoutingRulesPatches(t *testing.T) {
	at := func(target providers.Target, weight int32) func(*testing.T) *unstructured.Unstructured {
		return func(t *testing.T) *unstructured.Unstructured {
			_, versions := run(t, shop(t), target, increasing(weight, 7))
			return last(versions)
		}
	}
	b, c := with(cart, header("x-cohort", "b")), with(cart, header("x-cohort", "c"))
	cases := map[string]struct {
		reason string
		start  func(*testing.T) *unstructured.Unstructured
		target providers.Target
		plan   plan
	}{
		"matches": {"each rule gets a generated rule, for requests that match", shop, b, increasing(0, 7)},
		"matches-other": {"other matches take the place of the old ones, which go first", at(b, 0), c, func(r *route) ([]jsonpatch.Operation, error) {
			if ops := r.decrease(0, atMost(0), 8); len(ops) > 0 {
				return ops, nil
			}
			return r.increase(0, 8), nil
		}},
		"matches-decrease": {"decreasing takes them away, and leaves those that are asked for", at(b, 500), cart, decreasing(500, 8)},
		"mirror":           {"each rule mirrors to the canary", shop, with(cart, mirror(20)), increasing(0, 7)},
		"restore-all":      {"what Weir added goes, then the weights come back", at(b, 2500), cart, restoring(9)},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			patches, versions := run(t, tc.start(t), tc.target, tc.plan)
			routetest.Golden(t, "rules-"+name, tc.reason, patches)
			if more, _ := run(t, last(versions), tc.target, tc.plan); len(more) > 0 {
				t.Errorf("\n%s\nthe same call again wrote:\n%s", tc.reason, routetest.Render(t, more))
			}
		})
	}
}

// TestRoutingRulesObserved checks that missing and unexpected routing rules are detected and repaired.
func TestRoutingRulesObserved(t *testing.T) {
	b := with(cart, header("x-cohort", "b"))
	rules := func(u *unstructured.Unstructured) []any { return u.Object["spec"].(map[string]any)["rules"].([]any) }
	set := func(u *unstructured.Unstructured, list []any) { u.Object["spec"].(map[string]any)["rules"] = list }
	cases := map[string]struct {
		reason    string
		increased providers.Target
		edit      func(*unstructured.Unstructured)
		asked     providers.Target
		want      ruleState
	}{
		"None":       {reason: "a route as the user wrote it", increased: cart, asked: cart},
		"Missing":    {reason: "the requested rules are not applied yet", increased: cart, asked: b},
		"AllApplied": {reason: "all requested rules are applied", increased: b, asked: b, want: ruleState{some: true, allApplied: true}},
		"Unexpected": {reason: "the applied rules are no longer requested", increased: b, asked: cart, want: ruleState{unexpected: true}},
		"Other":      {reason: "the requested rules differ from the applied rules", increased: b, asked: with(cart, header("x-cohort", "c")), want: ruleState{unexpected: true}},
		"OneGone": {
			reason: "a user has deleted one of two rules", increased: b, asked: b,
			edit: func(u *unstructured.Unstructured) { set(u, rules(u)[:4]) },
			want: ruleState{some: true},
		},
		"Outdated": {
			reason: "the user's rule has changed in a field other than its matches", increased: b, asked: b,
			edit: func(u *unstructured.Unstructured) {
				rules(u)[0].(map[string]any)["timeouts"] = map[string]any{"request": "9s"}
			},
			want: ruleState{some: true},
		},
		"BroaderMatch": {
			reason: "a user has broadened the match", increased: b, asked: b,
			edit: func(u *unstructured.Unstructured) {
				rules(u)[3].(map[string]any)["matches"] = []any{map[string]any{"name": "x-cohort", "value": "all"}}
			},
			want: ruleState{some: true, unexpected: true},
		},
		"Mirror":      {reason: "all rules mirror", increased: with(cart, mirror(20)), asked: with(cart, mirror(20)), want: ruleState{some: true, allApplied: true}},
		"OtherMirror": {reason: "the mirrored share differs", increased: with(cart, mirror(20)), asked: with(cart, mirror(50)), want: ruleState{unexpected: true}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, versions := run(t, shop(t), tc.increased, increasing(500, 1))
			u := last(versions).DeepCopy()
			if tc.edit != nil {
				tc.edit(u)
			}
			r := newRoute(plain("HTTPRoute"), u, tc.asked.Routes[0], tc.asked)
			if diff := cmp.Diff(tc.want, r.appliedRules(), cmp.AllowUnexported(ruleState{})); diff != "" {
				t.Errorf("\n%s\n-want +got:\n%s", tc.reason, diff)
			}
			_, versions = run(t, u, tc.asked, func(r *route) ([]jsonpatch.Operation, error) {
				if ops := r.decrease(500, atMost(500), 2); len(ops) > 0 {
					return ops, nil
				}
				return r.increase(500, 2), nil
			})
			got := newRoute(plain("HTTPRoute"), last(versions), tc.asked.Routes[0], tc.asked).appliedRules()
			if asked := tc.asked.Extras != nil; got.allApplied != asked || got.some != asked || got.unexpected {
				t.Errorf("\n%s\nafter an increase the route carries %+v", tc.reason, got)
			}
		})
	}
}

// TestGeneratedFor checks that the owner is parsed from the name of a generated rule.
func TestGeneratedFor(t *testing.T) {
	for name, want := range map[string]string{
		matched.name(0, "web"): "web", matched.name(12, "web"): "web", matched.name(0, "web-2"): "web-2",
		keepCanary.name(3, "web"): "web", assign.name(0, "web"): "web", "weir-0x-web": "", "weir-web": "", "weir--web": "", "weir-x-web": "", "web": "", "": "",
	} {
		if got := generatedFor(name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestCookiePattern(t *testing.T) {
	cases := map[string]struct {
		reason string
		match  v1alpha1.ValueMatch
		header string
		want   bool
	}{
		"Alone":     {"the only cookie", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}, "cohort=b", true},
		"First":     {"others follow", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}, "cohort=b; x=y", true},
		"Last":      {"others come before", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}, "x=y; cohort=b", true},
		"Tight":     {"some clients leave the space away", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}, "x=y;cohort=b;z=1", true},
		"Longer":    {"another value that begins alike", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}, "cohort=bb", false},
		"OtherName": {"another name that ends alike", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}, "my-cohort=b", false},
		"Quoted":    {"characters of expressions are themselves", v1alpha1.ValueMatch{Name: "c.x", Value: "a+b"}, "cXx=aab", false},
		"Expression": {
			"an expression is for the whole value",
			v1alpha1.ValueMatch{Type: v1alpha1.MatchRegularExpression, Name: "cohort", Value: "b|c"}, "cohort=c", true,
		},
		"ExpressionEnds": {
			"and no more than that",
			v1alpha1.ValueMatch{Type: v1alpha1.MatchRegularExpression, Name: "cohort", Value: "b|c"}, "cohort=d; b", false,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got := regexp.MustCompile(CookiePattern(tc.match)).MatchString(tc.header); got != tc.want {
				t.Errorf("%s: %q in %q: got %t", tc.reason, CookiePattern(tc.match), tc.header, got)
			}
		})
	}
}

// TestRoutingRulesRefused checks that unsupported routing rules are refused before a release starts.
func TestRoutingRulesRefused(t *testing.T) {
	target := cart
	faulty := header("x-cohort", "b")
	faulty.Fault = &v1alpha1.Fault{Type: v1alpha1.FaultAbort, Abort: &v1alpha1.FaultAborted{HTTPStatus: 503}, Weight: 10}
	target.Planned = []*v1alpha1.Extras{mirror(10), faulty}
	err := newRoute(plain("HTTPRoute"), shop(t), target.Routes[0], target).unsupported(0)
	var unsupported *providers.UnsupportedError
	if !errors.As(err, &unsupported) || unsupported.Field != `spec.rules[name="cart"].fault` {
		t.Errorf("error is %v, want one about the fault", err)
	}
}
