package conformance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/conformance"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/split"
)

// routeFormat describes one kind of route for the tests of the split policy.
type routeFormat struct {
	kind    string
	dialect conformance.Dialect
	list    string
	// matches, backends and mirrors are fields of a rule.
	matches, backends, mirrors string
	provider                   func(client.Client) providers.Router
	// rule returns a rule that sends requests with the header value to service.
	rule func(name, value, service string) map[string]any
	// mirror returns an entry that mirrors to service.
	mirror func(service string) map[string]any
}

func routeFormats() []routeFormat {
	return []routeFormat{{
		kind: "HTTPRoute", dialect: gatewayRoutes{}, list: "rules", matches: "matches", backends: "backendRefs", mirrors: "filters",
		provider: func(c client.Client) providers.Router { return split.New(c, c, gatewayapi.Part(c)) },
		rule: func(name, value, service string) map[string]any {
			return map[string]any{
				"name":        name,
				"matches":     []any{map[string]any{"headers": []any{map[string]any{"name": "x-rule", "value": value}}}},
				"backendRefs": []any{map[string]any{"name": service, "port": int64(80)}},
			}
		},
		mirror: func(service string) map[string]any {
			return map[string]any{"type": "RequestMirror", "requestMirror": map[string]any{"backendRef": map[string]any{"name": service, "port": int64(80)}}}
		},
	}, {
		kind: virtualServiceKind, dialect: virtualServices{lists: []string{"http"}}, list: "http", matches: "match", backends: "route", mirrors: "mirrors",
		provider: func(c client.Client) providers.Router { return split.New(c, c, istio.Part(c, nil)) },
		rule: func(name, value, service string) map[string]any {
			return map[string]any{
				"name":  name,
				"match": []any{map[string]any{"headers": map[string]any{"x-rule": map[string]any{"exact": value}}}},
				"route": []any{map[string]any{"destination": map[string]any{"host": service}}},
			}
		},
		mirror: func(service string) map[string]any {
			return map[string]any{"destination": map[string]any{"host": service}}
		},
	}}
}

// rules returns the rules of u without copying them.
func (s routeFormat) rules(u *unstructured.Unstructured) []any {
	spec, _ := u.Object["spec"].(map[string]any)
	list, _ := spec[s.list].([]any)
	return list
}

func (s routeFormat) set(u *unstructured.Unstructured, rules ...any) {
	u.Object["spec"].(map[string]any)[s.list] = rules
}

// manifest returns a route with three rules, two of them for the workload "web".
func (s routeFormat) manifest(namespace string) *unstructured.Unstructured {
	u := s.dialect.Manifest(conformance.Route{Kind: s.kind, Namespace: namespace, Name: "shop"})
	s.set(u, s.rule("web", "0", "web"), s.rule("pay", "1", "pay"), s.rule("web-too", "2", "web"))
	return u
}

// outline lists the rule names in order, each followed by ">SERVICE" for its mirrors.
func (s routeFormat) outline(u *unstructured.Unstructured) string {
	var out []string
	for _, item := range s.rules(u) {
		rule, _ := item.(map[string]any)
		text := fmt.Sprint(rule["name"])
		mirrors, _ := rule[s.mirrors].([]any)
		for _, m := range mirrors {
			mirror, _ := m.(map[string]any)
			to, _, _ := unstructured.NestedString(mirror, "requestMirror", "backendRef", "name")
			host, _, _ := unstructured.NestedString(mirror, "destination", "host")
			if to+host != "" {
				text += ">" + to + host
			}
		}
		out = append(out, text)
	}
	return strings.Join(out, " ")
}

// policyCase is a change to a manifest and the expected result of writing it.
type policyCase struct {
	reason string
	change func(s routeFormat, u *unstructured.Unstructured)
	// matched and mirrored are the expected outlines by kind, for a step with matches and with a mirror.
	matched, mirrored map[string]string
	// refused is true if the changed route cannot be split.
	refused bool
}

// placed returns separate outlines for VirtualService, where order matters, and HTTPRoute.
func placed(ordered, plain string) map[string]string {
	return map[string]string{virtualServiceKind: ordered, "HTTPRoute": plain}
}

// alike returns the same outline for all kinds.
func alike(outline string) map[string]string { return placed(outline, outline) }

func policyCases() map[string]policyCase {
	all := placed("weir-0-web web pay weir-2-web web-too", "web pay web-too weir-0-web weir-2-web")
	mirrored := alike("web>web-canary pay web-too>web-canary")
	rule := func(s routeFormat, u *unstructured.Unstructured, i int) map[string]any {
		return s.rules(u)[i].(map[string]any)
	}
	return map[string]policyCase{
		"Again": {reason: "the same manifest takes nothing away", matched: all, mirrored: mirrored},
		"OtherEdit": {
			reason:  "an edit that does not tell requests apart leaves what was made for the rule",
			change:  func(s routeFormat, u *unstructured.Unstructured) { s.dialect.Annotate(u, "web", 1) },
			matched: all, mirrored: mirrored,
		},
		"OtherMatch": {
			reason: "what was made for a rule with other requests is out of date",
			change: func(s routeFormat, u *unstructured.Unstructured) {
				rule(s, u, 0)[s.matches] = s.rule("", "9", "web")[s.matches]
			},
			matched:  placed("web pay weir-2-web web-too", "web pay web-too weir-2-web"),
			mirrored: alike("web pay web-too>web-canary"),
		},
		"OtherBackend": {
			reason: "a rule that does not go to the workload any more has nothing of its canary",
			change: func(s routeFormat, u *unstructured.Unstructured) {
				rule(s, u, 2)[s.backends] = s.rule("", "", "pay")[s.backends]
			},
			matched:  placed("weir-0-web web pay web-too", "web pay web-too weir-0-web"),
			mirrored: alike("web>web-canary pay web-too"),
		},
		"Renamed": {
			reason:   "a name says which rules are split",
			change:   func(s routeFormat, u *unstructured.Unstructured) { rule(s, u, 0)["name"] = "front" },
			matched:  placed("front pay weir-2-web web-too", "front pay web-too weir-2-web"),
			mirrored: alike("front pay web-too>web-canary"),
		},
		"Inserted": {
			reason: "rules that have moved are others, and those before them are not",
			change: func(s routeFormat, u *unstructured.Unstructured) {
				s.set(u, slices.Insert(s.rules(u), 1, any(s.rule("new", "7", "pay")))...)
			},
			matched:  placed("weir-0-web web new pay web-too", "web new pay web-too weir-0-web"),
			mirrored: alike("web>web-canary new pay web-too"),
		},
		"Removed": {
			reason:   "nothing comes back for a rule that is gone",
			change:   func(s routeFormat, u *unstructured.Unstructured) { s.set(u, s.rules(u)[:2]...) },
			matched:  placed("weir-0-web web pay", "web pay weir-0-web"),
			mirrored: alike("web>web-canary pay"),
		},
		"OwnMirror": {
			reason: "a mirror of the user's is the user's",
			change: func(s routeFormat, u *unstructured.Unstructured) {
				rule(s, u, 0)[s.mirrors] = []any{s.mirror("audit")}
			},
			matched:  placed("weir-0-web web>audit pay weir-2-web web-too", "web>audit pay web-too weir-0-web weir-2-web"),
			mirrored: alike("web>audit>web-canary pay web-too>web-canary"),
		},
		"Off": {
			reason: "the label set to off lets every write through",
			change: func(_ routeFormat, u *unstructured.Unstructured) {
				u.SetLabels(map[string]string{v1alpha1.SplitAnnotation: "off"})
			},
			matched:  alike("web pay web-too"),
			mirrored: alike("web pay web-too"),
		},
		"NoRules": {
			reason:   "a route may lose its rules",
			change:   func(s routeFormat, u *unstructured.Unstructured) { delete(u.Object["spec"].(map[string]any), s.list) },
			matched:  placed("", "<nil>"), // Gateway API adds a default rule
			mirrored: placed("", "<nil>"),
			refused:  true,
		},
	}
}

// TestSplitPolicyOfRoutingRules checks which generated rules and mirrors the policy keeps when a
// manifest replaces the route.
func TestSplitPolicyOfRoutingRules(t *testing.T) {
	experiment := &v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Name: "x-cohort", Value: "b"}}}}}
	shadow := &v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 20}}
	for _, s := range routeFormats() {
		for name, tc := range policyCases() {
			t.Run(s.kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				s.replaced(t, tc, experiment, tc.matched[s.kind])
				s.replaced(t, tc, shadow, tc.mirrored[s.kind])
			})
		}
	}
}

// replaced applies the routing rules, replaces the route with the changed manifest, and checks its outline.
func (s routeFormat) replaced(t *testing.T, tc policyCase, routingRules *v1alpha1.Extras, want string) {
	t.Helper()
	written := s.manifest(newNamespace(t, sandbox))
	users, c := user(t, sandbox), weir(t, sandbox)
	live := written.DeepCopy()
	framework.Must(t, users.Create(t.Context(), live))
	target := webOn(live.GetNamespace())
	target.Routes[0].Kind = s.kind
	target.Extras, target.Planned = routingRules, []*v1alpha1.Extras{routingRules}
	framework.Must(t, s.provider(c).Raise(t.Context(), target, 0, 1, nil))
	if tc.change != nil {
		tc.change(s, written)
	}
	err := framework.Edit(t.Context(), users, live, func(u *unstructured.Unstructured) {
		u.Object["spec"] = written.Object["spec"]
		u.SetLabels(written.GetLabels())
		u.SetAnnotations(nil)
	})
	framework.Must(t, err)
	if diff := cmp.Diff(want, s.outline(live)); diff != "" {
		t.Errorf("%s\nwith routing rules %+v (-want +got):\n%s", tc.reason, routingRules, diff)
	}
	switch o, err := s.provider(c).Observe(t.Context(), target, true); {
	case (err != nil) != tc.refused:
		t.Errorf("%s\nthe route is refused: %v", tc.reason, err)
	case o.Stray:
		t.Errorf("%s\nsomething came back that is not to be: %+v", tc.reason, o)
	}
}

// TestSplitPolicyHasNoRoomForRules checks that the policy drops generated rules that would exceed the
// API's limits, so that the user's edit succeeds.
func TestSplitPolicyHasNoRoomForRules(t *testing.T) {
	s := routeFormats()[0]
	cases := map[string]struct {
		reason        string
		rules, values int // rules that are added, and matches of each
		want          bool
	}{
		"Room":          {"there is room", 11, 2, true},
		"FullOfRules":   {"a route has at most 16 rules", 13, 1, false},
		"FullOfMatches": {"its rules have at most 128 matches", 4, 31, false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			written := s.manifest(newNamespace(t, sandbox))
			users, c := user(t, sandbox), weir(t, sandbox)
			framework.Must(t, users.Create(t.Context(), written.DeepCopy()))
			target := webOn(written.GetNamespace())
			target.Routes[0].Kind = s.kind
			target.Extras = &v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Name: "x-cohort", Value: "b"}}}}}
			framework.Must(t, s.provider(c).Raise(t.Context(), target, 0, 1, nil))
			for i := range tc.rules {
				rule := s.rule(fmt.Sprintf("more-%d", i), "", "pay")
				var matches []any
				for j := range tc.values {
					one, _ := s.rule("", fmt.Sprintf("%d-%d", i, j), "")[s.matches].([]any)
					matches = append(matches, one...)
				}
				rule[s.matches] = matches
				s.set(written, append(s.rules(written), rule)...)
			}
			live := written.DeepCopy()
			if err := framework.Edit(t.Context(), users, live, func(u *unstructured.Unstructured) { u.Object["spec"] = written.Object["spec"] }); err != nil {
				t.Fatalf("%s: %v", tc.reason, err)
			}
			if got := strings.Contains(s.outline(live), "weir-"); got != tc.want {
				t.Errorf("%s: rules of Weir's are back: %t", tc.reason, got)
			}
		})
	}
}

// TestSplitPolicyWithLegacyMirror checks that the policy does not add "mirrors" to a rule that has
// "mirror". Istio rejects a rule with both.
func TestSplitPolicyWithLegacyMirror(t *testing.T) {
	s := routeFormats()[1]
	s.replaced(t, policyCase{
		reason: "a VirtualService with both would be refused",
		change: func(s routeFormat, u *unstructured.Unstructured) {
			s.rules(u)[0].(map[string]any)["mirror"] = map[string]any{"host": "audit"}
		},
		refused: true,
	}, &v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 20}}, "web pay web-too>web-canary")
}
