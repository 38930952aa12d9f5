package split

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/internal/routetest"
)

// sticky returns target with session affinity.
func sticky(target providers.Target, weight, before int32) providers.Target {
	target.Session = &providers.Session{Cookie: "weir-cart", MaxAge: 24 * time.Hour, Release: "5d8f-3", Weight: weight, Before: before}
	return target
}

// increased returns u with the target's session and its weight applied.
func increased(t *testing.T, u *unstructured.Unstructured, target providers.Target) *unstructured.Unstructured {
	t.Helper()
	_, versions := run(t, u, target, increasing(target.Session.Weight, 7))
	return last(versions)
}

// TestSessionPatches compares the patches that add, update and remove session rules with golden files.
func TestSessionPatches(t *testing.T) {
	first, next := sticky(cart, 500, 0), sticky(cart, 2500, 500)
	both := with(next, header("x-cohort", "b"))
	at := func(target providers.Target) func(*testing.T) *unstructured.Unstructured {
		return func(t *testing.T) *unstructured.Unstructured { return increased(t, shop(t), target) }
	}
	cases := map[string]struct {
		reason string
		start  func(*testing.T) *unstructured.Unstructured
		target providers.Target
		plan   plan
	}{
		"first":    {"each rule gets those that keep and assign users in the write that increases it", shop, first, increasing(500, 7)},
		"next":     {"the assignment changes in the write that increases the rule, and the canary's users stay", at(first), next, increasing(2500, 8)},
		"matches":  {"matches come before what keeps users", at(next), both, increasing(2500, 8)},
		"full":     {"at the full weight nothing is left to keep, and nobody met stable meanwhile", at(next), sticky(cart, 10000, 2500), increasing(10000, 8)},
		"decrease": {"the first write of a decrease takes all sessions", at(next), sticky(cart, 0, 0), decreasing(0, 8)},
		"restore":  {"what Weir added goes, then the weights come back", at(next), next, restoring(9)},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			patches, versions := run(t, tc.start(t), tc.target, tc.plan)
			routetest.Golden(t, "session-"+name, tc.reason, patches)
			if more, _ := run(t, last(versions), tc.target, tc.plan); len(more) > 0 {
				t.Errorf("\n%s\nthe same call again wrote:\n%s", tc.reason, routetest.Render(t, more))
			}
		})
	}
}

// allRuleNames returns the names of the route's rules in order.
func allRuleNames(u *unstructured.Unstructured) string {
	var names []string
	for _, r := range plain("HTTPRoute").Rules(u) {
		names = append(names, r.Name)
	}
	return strings.Join(names, " ")
}

// TestSessionObserved checks that missing and unexpected session rules are detected and repaired.
func TestSessionObserved(t *testing.T) {
	first, next := sticky(cart, 500, 0), sticky(cart, 2500, 500)
	other := sticky(cart, 500, 0)
	other.Session.Release = "5d8f-4"
	remove := func(name string) func(*unstructured.Unstructured) {
		return func(u *unstructured.Unstructured) {
			spec := u.Object["spec"].(map[string]any)
			spec["rules"] = slices.DeleteFunc(spec["rules"].([]any), func(r any) bool { return r.(map[string]any)["name"] == name })
		}
	}
	change := func(name string, edit func(map[string]any)) func(*unstructured.Unstructured) {
		return func(u *unstructured.Unstructured) {
			for _, r := range u.Object["spec"].(map[string]any)["rules"].([]any) {
				if rule := r.(map[string]any); rule["name"] == name {
					edit(rule)
				}
			}
		}
	}
	cases := map[string]struct {
		reason    string
		increased providers.Target
		edit      func(*unstructured.Unstructured)
		asked     providers.Target
		want      ruleState
	}{
		"AllApplied": {reason: "all session rules are applied", increased: next, asked: next},
		"Idle":       {reason: "no session rules are requested yet", increased: sticky(cart, 0, 0), asked: sticky(cart, 0, 0)},
		"NextStep":   {reason: "the next step's assignment is not applied yet, and existing sessions are kept meanwhile", increased: first, asked: next, want: ruleState{affinityMissing: true}},
		"Promotion":  {reason: "at full weight the session rules are unnecessary, and the increase removes them", increased: next, asked: sticky(cart, 10000, 2500), want: ruleState{affinityMissing: true}},
		"Rollback":   {reason: "at weight zero the session rules must be removed at once", increased: next, asked: sticky(cart, 0, 0), want: ruleState{unexpected: true}},
		"StepBack":   {reason: "an assignment above the weight must be removed at once", increased: next, asked: first, want: ruleState{unexpected: true, affinityMissing: true}},
		"Release":    {reason: "rules left by an older release must be removed at once", increased: first, asked: other, want: ruleState{unexpected: true, affinityMissing: true}},
		"NoAssign":   {reason: "a user has deleted the assignment rule", increased: next, asked: next, edit: remove("weir-0d-cart"), want: ruleState{affinityMissing: true}},
		"NoCanary":   {reason: "a user has deleted the rule for canary sessions", increased: next, asked: next, edit: remove("weir-1c-cart"), want: ruleState{affinityMissing: true}},
		"NoStable":   {reason: "a user has deleted the rule for stable sessions, which precedes the reassignment rule", increased: next, asked: next, edit: remove("weir-0s-cart"), want: ruleState{affinityMissing: true}},
		"NoRule": {
			reason: "deleting a user rule orphans the rules that Weir added for it", increased: next, asked: next,
			edit: remove("mixed"), want: ruleState{unexpected: true, affinityMissing: true},
		},
		"BroaderMatch": {
			reason: "a user has broadened the match of the canary's rule", increased: next, asked: next,
			edit: change("weir-0c-cart", func(r map[string]any) { r["matches"] = []any{map[string]any{}} }),
			want: ruleState{unexpected: true, affinityMissing: true},
		},
		"StableMoved": {
			reason: "an edit sends stable sessions to the canary", increased: next, asked: next,
			edit: change("weir-0s-cart", func(r map[string]any) { r["backendRefs"].([]any)[0].(map[string]any)["name"] = "cart-canary" }),
			want: ruleState{unexpected: true, affinityMissing: true},
		},
		"NoCookie": {
			reason: "a user has removed the cookie from a response", increased: next, asked: next,
			edit: change("weir-0d-cart", func(r map[string]any) { delete(r["backendRefs"].([]any)[0].(map[string]any), "cookie") }),
			want: ruleState{affinityMissing: true},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			u := increased(t, shop(t), tc.increased)
			if tc.edit != nil {
				tc.edit(u)
			}
			seen := func(u *unstructured.Unstructured) ruleState {
				return newRoute(plain("HTTPRoute"), u, tc.asked.Routes[0], tc.asked).appliedRules()
			}
			if diff := cmp.Diff(tc.want, seen(u), cmp.AllowUnexported(ruleState{})); diff != "" {
				t.Errorf("\n%s\n-want +got:\n%s", tc.reason, diff)
			}
			weight := tc.asked.Session.Weight
			_, versions := run(t, u, tc.asked, func(r *route) ([]jsonpatch.Operation, error) {
				if ops := r.decrease(weight, atMost(weight), 8); len(ops) > 0 {
					return ops, nil
				}
				return r.increase(weight, 8), nil
			})
			if got := seen(last(versions)); got != (ruleState{}) {
				t.Errorf("\n%s\nafter a decrease and an increase the route carries %+v", tc.reason, got)
			}
			if tc.edit == nil || name == "NoRule" {
				return
			}
			if want, got := allRuleNames(increased(t, shop(t), tc.increased)), allRuleNames(last(versions)); got != want {
				t.Errorf("\n%s\nthe rules are %s, not %s", tc.reason, got, want)
			}
		})
	}
}

// TestSessionOfOtherKinds checks that kinds without cookies get no session rules.
func TestSessionOfOtherKinds(t *testing.T) {
	target := sticky(cart, 500, 0)
	r := newRoute(plain("GRPCRoute"), shop(t), target.Routes[0], target)
	if ops := r.syncRules(&r.views[0]); len(ops) > 0 {
		t.Errorf("rules for sessions: %v", ops)
	}
	if got := r.appliedRules(); got.affinityMissing {
		t.Errorf("the route lacks something: %+v", got)
	}
}

// fakeGateway routes simulated requests by a list of rules.
type fakeGateway struct {
	rules    []Rule
	patterns map[string]*regexp.Regexp
}

// visit sends a request with an optional session cookie. It returns the Service that answers and the
// cookie's new value.
func (s *fakeGateway) visit(rng *rand.Rand, cookie string) (version, value string) {
	rule := s.chosen(cookie)
	total := int64(0)
	for _, b := range rule.Backends {
		total += b.Weight
	}
	at := rng.Int64N(total)
	for _, b := range rule.Backends {
		if at -= b.Weight; at >= 0 {
			continue
		}
		if set, ok := b.Raw["cookie"].(string); ok {
			cookie, _, _ = strings.Cut(strings.TrimPrefix(set, "weir-cart="), ";")
		}
		return b.Service, cookie
	}
	return "", cookie
}

// chosen returns the rule for a request to /cart: the first that matches the cookie, or else the first
// without a cookie match.
func (s *fakeGateway) chosen(cookie string) Rule {
	var plainest *Rule
	for i, r := range s.rules {
		match := r.Raw["matches"].([]any)[0].(map[string]any)
		if match["path"].(map[string]any)["value"] != "/cart" {
			continue
		}
		headers, _ := match["headers"].([]any)
		switch {
		case len(headers) == 0 && plainest == nil:
			plainest = &s.rules[i]
		case len(headers) == 0 || cookie == "":
		default:
			if s.pattern(headers[0].(map[string]any)["value"].(string)).MatchString("weir-cart=" + cookie) {
				return r
			}
		}
	}
	return *plainest
}

// pattern compiles and caches a regular expression.
func (s *fakeGateway) pattern(text string) *regexp.Regexp {
	if s.patterns[text] == nil {
		s.patterns[text] = regexp.MustCompile(text)
	}
	return s.patterns[text]
}

// TestShareOfUsers checks that the canary's share of both new and returning users equals each step's
// weight, and that no user switches versions within a step.
func TestShareOfUsers(t *testing.T) {
	const some = 5000
	rng := newRandom(t)
	u := shop(t)
	var cookies []string
	before := int32(0)
	for _, weight := range []int32{100, 500, 2500, 5000, 9000} {
		u = increased(t, u, sticky(cart, weight, before))
		before = weight
		shop := fakeGateway{plain("HTTPRoute").Rules(u), map[string]*regexp.Regexp{}}
		cookies = append(cookies, make([]string, some)...)
		counts := map[bool]int{}
		for i := range cookies {
			isNew := i >= len(cookies)-some
			var met, had string
			for range 3 {
				had = met
				if met, cookies[i] = shop.visit(rng, cookies[i]); had != "" && met != had {
					t.Fatalf("at %d a user was routed to %s after %s", weight, met, had)
				}
			}
			if met == "cart-canary" {
				counts[isNew]++
			}
		}
		for isNew, n := range map[bool]int{true: some, false: len(cookies) - some} {
			want := float64(weight) / float64(v1alpha1.FullWeight)
			if off := math.Abs(float64(counts[isNew]) - want*float64(n)); off > 5*math.Sqrt(float64(n)*want*(1-want)) {
				t.Errorf("at %d, %d of %d users (new: %t) reached the canary", weight, counts[isNew], n, isNew)
			}
		}
	}
	decreased, _ := run(t, u, sticky(cart, 0, 0), decreasing(0, 8))
	if len(decreased) == 0 {
		t.Error("a rollback wrote nothing")
	}
}

// TestAgain checks the share of stable's users that moves to the canary between two weights.
func TestAgain(t *testing.T) {
	for _, tc := range []struct{ weight, before, want int32 }{
		{500, 0, 500}, {2500, 500, 2105}, {5000, 2500, 3333}, {9000, 5000, 8000}, {9999, 9998, 5000},
	} {
		s := providers.Session{Weight: tc.weight, Before: tc.before}
		if got := s.Again(); got != tc.want {
			t.Errorf("%s: got %d, want %d", fmt.Sprint(tc.before, " to ", tc.weight), got, tc.want)
		}
	}
}
