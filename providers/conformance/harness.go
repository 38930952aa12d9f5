// Package conformance is the suite that every traffic provider must pass on a
// real API server.
//
// It checks the contract of package providers. Calls are idempotent and survive a crash at any point.
// Lower never increases a weight, stale tokens are rejected, and decreases precede increases. No write
// damages a rule or a field of the user's, and Restore keeps the user's edits. Some tests run while
// GitOps tools keep reapplying the routes.
//
// A provider supplies a [Harness] and declares its [Capabilities]. The suite fails if a declared
// capability does not work. A provider without weights supplies a [Switch].
package conformance

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
)

// Capabilities declares what a provider and the test cluster support.
type Capabilities struct {
	// Kinds of route that the provider writes.
	Kinds []string
	// OneRule is true if an object is a single rule. Manifest then gets only a Route's first rule.
	OneRule bool
	// Unwritten is true if the manifest omits the field that holds the split. Applying it then leaves
	// the split alone, and removing the split records no field manager.
	Unwritten bool
	// Beside is true if the split and the token are in a separate object, whose name ends with the
	// route's. Writing the route cannot undo such a split, so set SplitPolicy and Unwritten too.
	Beside bool
	// Annotations is true if the weights are in the route's annotations instead of its spec.
	Annotations bool
	// SmallRules is true if a rule can have only a few backends, with small weights.
	SmallRules bool
	// WholePercent is true if weights must be whole percentages.
	WholePercent bool
	// OneHeader is true if a step can match only a single header.
	OneHeader bool
	// RuleNames is true if rules can be selected by name.
	RuleNames bool
	// SharedRoutes is true if several Rollouts can split rules of one route.
	SharedRoutes bool
	// MixedRules is true if a rule can have other workloads' backends, with weights set by the user.
	MixedRules bool
	// Matches, Mirror and Fault declare which routing rules a step may use.
	Matches, Mirror, Fault bool
	// QueryParams lists the kinds of route that can match query parameters.
	QueryParams []string
	// Sticky lists the kinds of route with session affinity. Other kinds must ignore or refuse it.
	Sticky []string
	// Acceptance is true if a route's status shows what the data plane has accepted.
	Acceptance bool
	// Reported is true if the provider identifies the data plane by its name in each route's status.
	Reported bool
	// SplitPolicy is true if an admission policy adds the split to other clients' writes. Otherwise the
	// provider must name the writer that undid it.
	SplitPolicy bool
}

// Harness connects a provider to the suite.
type Harness struct {
	// New returns a provider that uses the client. It is called again after each simulated crash.
	New func(client.Client) providers.Router
	// Weir has the controller's identity. User has another identity, and may write routes and their status.
	Weir, User client.WithWatch
	// Namespace makes a namespace for one test.
	Namespace func(t *testing.T) string
	// Dialect of the provider's routes.
	Dialect Dialect
	// Capabilities of provider and cluster.
	Capabilities Capabilities
	// Shown, if not nil, is called with each capability whose test has passed. Calls may be concurrent.
	Shown func(kind string, shown Capability)
}

// Dialect turns routes into the objects of one API and back.
type Dialect interface {
	// Manifest returns the route as a user keeps it in Git. If the API prescribes object names, Manifest
	// derives one from the route's name, unless that already has the right form.
	Manifest(Route) *unstructured.Unstructured
	// Rules reads the rules of an object.
	Rules(*unstructured.Unstructured) []Rule
	// TwinRest returns the canary backend's Rest, given the stable backend's. It omits settings that
	// apply only to the user's Service.
	TwinRest(rest string) string
	// Annotate makes a change unrelated to weights, such as a timeout, in the named rule. Each n gives a
	// different change.
	Annotate(object *unstructured.Unstructured, rule string, n int)
	// Accept marks the current generation as accepted in the object's status.
	Accept(*unstructured.Unstructured)
}

// Route is an object with rules.
type Route struct {
	Kind, Namespace, Name string
	Rules                 []Rule
}

// Rule is one rule of a route.
type Rule struct {
	Name     string
	Backends []Backend
	// Rest is everything else in the rule, as canonical text. Manifest ignores
	// it.
	Rest string
}

// Backend is a weighted destination of a rule.
type Backend struct {
	Service string
	Weight  int64
	// Rest is everything else in the backend, as canonical text. Manifest
	// ignores it.
	Rest string
}

// Run tests a provider against its declared capabilities.
func Run(t *testing.T, h Harness) {
	t.Helper()
	for _, kind := range h.Capabilities.Kinds {
		t.Run(kind, func(t *testing.T) {
			for name, test := range h.tests() {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					t.Cleanup(func() { h.show(t, kind, name) })
					test(t, newFixture(t, h, kind))
				})
			}
		})
	}
}

// show calls h.Shown if the test has passed. It must run after the recorder's checks.
func (h Harness) show(t *testing.T, kind, test string) {
	t.Helper()
	if h.Shown == nil || t.Failed() {
		return
	}
	for _, shown := range h.Capabilities.shownBy(kind, test) {
		h.Shown(kind, shown)
	}
}

// tests returns the tests that apply to the declared capabilities, by name.
func (h Harness) tests() map[string]func(*testing.T, *fixture) {
	tests := map[string]func(*testing.T, *fixture){
		"Untouched":           testUntouched,
		"RaiseAndRestore":     testRaiseAndRestore,
		"RaiseAtZero":         testRaiseAtZero,
		"LowerIsMonotone":     testLowerIsMonotone,
		"LowerOnlyFences":     testLowerOnlyFences,
		"Fencing":             testFencing,
		"DeposedLeader":       testDeposedLeader,
		"Confirm":             testConfirm,
		"OvertakenWrite":      testOvertakenWrite,
		"CrashAnywhere":       testCrashAnywhere,
		"UserEdits":           testUserEdits,
		"DecreasesFirst":      testDecreasesFirst,
		"TwoOwnersOfOneRule":  testTwoOwnersOfOneRule,
		"MissingRoute":        testMissingRoute,
		"NoRuleOfTheWorkload": testNoRule,
		"UnderGitOps":         testUnderGitOps,
		"ChangesUnderGitOps":  testChangesUnderGitOps,
		"RestoreUnderGitOps":  testRestoreUnderGitOps,
		"Upgrades":            testUpgrades,
		"UpgradeInBetween":    testUpgradeInBetween,
		"MergesOnTheClient":   testMergesOnTheClient,
	}
	c := h.Capabilities
	tests["RoutingRules"] = testRoutingRules
	tests["Sessions"] = testSessions
	if len(c.Sticky) > 0 {
		tests["SessionsCrash"] = testSessionsCrash
		tests["SessionsUndone"] = testSessionsUndone
	}
	if !c.OneRule && !c.Beside {
		tests["OneRuleAtATime"] = testOneRuleAtATime
	}
	if c.Matches {
		tests["RoutingRulesCrash"] = testRoutingRulesCrash
		tests["RoutingRulesShared"] = testRoutingRulesShared
		tests["RoutingRulesUndone"] = testRoutingRulesUndone
	}
	if c.Matches && !c.Beside {
		tests["RoutingRulesOutdated"] = testRoutingRulesOutdated
	}
	if c.RuleNames {
		tests["RuleNames"] = testRuleNames
		tests["MissingRuleName"] = testMissingRuleName
	}
	if c.SharedRoutes {
		tests["TwoOwners"] = testTwoOwners
	}
	if c.MixedRules {
		tests["MixedRules"] = testMixedRules
	}
	if c.Acceptance {
		tests["Acceptance"] = testAcceptance
	}
	if c.SplitPolicy {
		tests["NoDrift"] = testNoDrift
	} else {
		tests["NamesForeignWriter"] = testNamesForeignWriter
	}
	return tests
}
