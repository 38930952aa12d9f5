package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// matching returns routing rules that match one value.
func matching(field string, v v1alpha1.ValueMatch) *v1alpha1.Extras {
	var m v1alpha1.Match
	switch field {
	case "cookies":
		m.Cookies = []v1alpha1.ValueMatch{v}
	case "queryParams":
		m.QueryParams = []v1alpha1.ValueMatch{v}
	default:
		m.Headers = []v1alpha1.ValueMatch{v}
	}
	return &v1alpha1.Extras{Matches: []v1alpha1.Match{m}}
}

// routingCases returns sample routing rules by name, and whether the provider supports each for kind.
func (c Capabilities) routingCases(kind string) map[string]struct {
	routingRules *v1alpha1.Extras
	can          bool
} {
	delay := matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "b"})
	delay.Fault = &v1alpha1.Fault{Type: v1alpha1.FaultDelay, Delay: &v1alpha1.FaultDelayed{Duration: "1500ms"}, Weight: 50}
	abort := matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "b"})
	abort.Fault = &v1alpha1.Fault{Type: v1alpha1.FaultAbort, Abort: &v1alpha1.FaultAborted{HTTPStatus: 503}, Weight: 10}
	several := matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "b"})
	several.Matches = append(several.Matches, v1alpha1.Match{
		Headers: []v1alpha1.ValueMatch{{Name: "X-Team", Value: "qa"}, {Type: v1alpha1.MatchRegularExpression, Name: "x-user", Value: "[a-f].*"}},
		Cookies: []v1alpha1.ValueMatch{{Name: "cohort", Value: "b"}},
	})
	return map[string]struct {
		routingRules *v1alpha1.Extras
		can          bool
	}{
		"headers":     {matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "b"}), c.Matches},
		"expressions": {matching("headers", v1alpha1.ValueMatch{Type: v1alpha1.MatchRegularExpression, Name: "x-cohort", Value: "b|c"}), c.Matches},
		"cookies":     {matching("cookies", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}), c.Matches && !c.OneHeader},
		"queryParams": {matching("queryParams", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}), c.Matches && slices.Contains(c.QueryParams, kind)},
		"several":     {several, c.Matches && !c.OneHeader},
		"mirror":      {&v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 20}}, c.Mirror},
		"mirrorAll":   {&v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 100}}, c.Mirror},
		"delay":       {delay, c.Fault},
		"abort":       {abort, c.Fault},
	}
}

// withRules returns target with the given routing rules.
func withRules(target providers.Target, routingRules *v1alpha1.Extras) providers.Target {
	target.Extras = routingRules
	target.Planned = []*v1alpha1.Extras{routingRules}
	return target
}

// mustHave checks that exactly the target's routing rules and the weight are applied.
func (f *fixture) mustHave(t *testing.T, target providers.Target, weight int32) {
	t.Helper()
	o := f.observe(t, target)
	got := []any{o.Split, o.Extras, o.Whole, o.Stray, o.LowestWeight, o.Weight}
	if diff := cmp.Diff([]any{true, true, true, false, weight, weight}, got); diff != "" {
		t.Fatalf("split, some of the routing rules, all of them, others, lowest and highest weight (-want +got):\n%s", diff)
	}
}

// testRoutingRules checks that Raise adds routing rules, Lower removes them, and the user's rules stay
// intact. Unsupported routing rules must be refused before any write.
func testRoutingRules(t *testing.T, f *fixture) {
	for name, tc := range f.Capabilities.routingCases(f.kind) {
		t.Run(name, func(t *testing.T) {
			start := f.create(t, f.route(strings.ToLower(name), shopRules()...))
			if tc.routingRules.Mirror == nil { // A mirror is in the user's rule itself.
				f.recorder.base(start)
			}
			plain := f.target(start.GetName())
			target := withRules(plain, tc.routingRules)
			if !tc.can {
				f.wantRefused(t, target)
				return
			}
			f.increase(t, target, 0, 1)
			f.mustHave(t, target, 0)
			reached := f.get(t, start.GetName())
			f.increase(t, target, 0, 1)
			f.decrease(t, target, 10000, 1)
			f.wantNoWrite(t, reached, "asking for the same again")
			if o := f.observe(t, plain); !o.Stray || !o.Exposes() {
				t.Errorf("routing rules that nobody asks for any more: %+v", o)
			}
			if tc.routingRules.Mirror == nil {
				f.increase(t, target, 500, 2)
				f.mustHave(t, target, 500)
			}
			f.decrease(t, plain, 0, 3)
			if o := f.observe(t, plain); o.Exposes() {
				t.Errorf("after decreasing to nothing: %+v", o)
			}
			f.increase(t, target, 0, 4)
			f.mustHave(t, target, 0)
			f.restore(t, plain, 5)
			mustBe(t, start, f.get(t, start.GetName()))
		})
	}
}

// throughCrashes repeats call, crashing after each write, until it succeeds. number identifies the call
// in messages.
func (f *fixture) throughCrashes(t *testing.T, number int, call func(providers.Router) error) {
	t.Helper()
	for n := 0; ; n++ {
		weir, _ := crashing(f.Weir)
		err := call(f.New(weir))
		if err == nil {
			return
		}
		if !errors.Is(err, errCrash) || n == 30 {
			t.Fatalf("call %d in process %d: %v", number, n, err)
		}
	}
}

// testRoutingRulesCrash checks that routing rules are added and removed despite a crash after each write.
func testRoutingRulesCrash(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	plain := f.target("shop")
	b := withRules(plain, matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "b"}))
	c := withRules(plain, matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "c"}))
	for i, call := range []func(providers.Router) error{
		func(p providers.Router) error { return p.Raise(t.Context(), b, 500, 1, nil) },
		func(p providers.Router) error { return p.Raise(t.Context(), c, 500, 2, nil) },
		func(p providers.Router) error { return p.Lower(t.Context(), plain, 100, 3) },
		func(p providers.Router) error { return p.Raise(t.Context(), b, 100, 4, nil) },
		func(p providers.Router) error { return p.Restore(t.Context(), plain, 5, nil) },
	} {
		f.throughCrashes(t, i, call)
		switch i {
		case 0, 3:
			f.mustHave(t, b, []int32{500, 0, 0, 100}[i])
		case 1:
			f.mustHave(t, c, 500)
		}
	}
	mustBe(t, start, f.get(t, "shop"))
}

// testRoutingRulesShared checks that two Rollouts on one route remove only their own routing rules.
func testRoutingRulesShared(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	routingRules := matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "b"})
	web, pay := withRules(f.target("shop"), routingRules), withRules(f.targetOf("pay", "shop"), routingRules)
	f.increase(t, web, 500, 40)
	f.increase(t, pay, 0, 3)
	f.mustHave(t, web, 500)
	f.mustHave(t, pay, 0)
	f.restore(t, web, 41)
	f.mustHave(t, pay, 0)
	f.restore(t, pay, 4)
	mustBe(t, start, f.get(t, "shop"))
}

// testRoutingRulesUndone reapplies the manifest with each GitOps tool. With the split policy, the
// routing rules must survive without drift. Without it, the provider must detect the loss and repair it.
func testRoutingRulesUndone(t *testing.T, f *fixture) {
	routingCases := f.Capabilities.routingCases(f.kind)
	for _, name := range []string{"headers", "mirror"} {
		if !routingCases[name].can {
			continue
		}
		for _, tool := range toolsOf(f.User) {
			t.Run(name+"/"+tool.manager, func(t *testing.T) {
				manifest := f.route(name+"-"+tool.manager, shopRules()...)
				f.create(t, manifest)
				target := withRules(f.target(manifest.GetName()), routingCases[name].routingRules)
				f.increase(t, target, 0, 1)
				f.undoneBy(t, tool, manifest, target)
			})
		}
	}
}

// undoneBy checks the routing rules at weight 0 after tool has written the manifest.
func (f *fixture) undoneBy(t *testing.T, tool tool, manifest *unstructured.Unstructured, target providers.Target) {
	t.Helper()
	before := f.get(t, manifest.GetName())
	if f.Capabilities.SplitPolicy {
		f.noDrift(t, manifest, "before "+tool.manager)
	}
	retryConflicts(t, tool.manager, func(ctx context.Context) error { return tool.write(ctx, manifest.DeepCopy()) })
	if f.Capabilities.SplitPolicy {
		f.mustHave(t, target, 0)
		wantSame(t, fmt.Sprintf("after %s (-before +after)", tool.manager), before.Object["spec"], f.get(t, manifest.GetName()).Object["spec"])
		return
	}
	if o := f.observe(t, target); o.Extras || o.Whole || o.ForeignWriter != tool.manager {
		t.Errorf("after %s undid the routing rules: %+v", tool.manager, o)
	}
	f.increase(t, target, 0, 1)
	f.mustHave(t, target, 0)
}

// testRoutingRulesOutdated checks that an edit of a user's rule reaches the rule generated from it,
// which keeps matching in the meantime.
func testRoutingRulesOutdated(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	target := withRules(f.target("shop"), matching("headers", v1alpha1.ValueMatch{Name: "x-cohort", Value: "b"}))
	f.increase(t, target, 0, 1)
	want := start.DeepCopy()
	f.Dialect.Annotate(want, "web", 1)
	f.recorder.base(want)
	live := f.get(t, "shop")
	f.Dialect.Annotate(live, "web", 1)
	must(t, f.User.Update(t.Context(), live))
	if o := f.observe(t, target); !o.Extras || o.Whole || o.Stray {
		t.Errorf("after an edit of a rule: %+v", o)
	}
	f.increase(t, target, 0, 2)
	f.mustHave(t, target, 0)
	f.restore(t, target, 3)
	mustBe(t, want, f.get(t, "shop"))
}
