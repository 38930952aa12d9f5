package conformance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/providers"
)

// testUntouched checks the observation of a route that was never split.
func testUntouched(t *testing.T, f *fixture) {
	route := f.create(t, f.route("shop", shopRules()...))
	target := f.target("shop")
	target.Pairs = nil // not discovered yet
	o := f.observe(t, target)
	want := providers.Observation{
		Services: servicesOf(f.Dialect.Rules(route)), Routes: []string{f.kind + "/" + route.GetName()},
		Accepted: o.Accepted, Message: o.Message, Unconfirmed: o.Unconfirmed, ForeignWriter: o.ForeignWriter, ForeignWriteTime: o.ForeignWriteTime, // not checked here
		Requests: o.Requests, Uncounted: o.Uncounted, LoadBalancer: o.LoadBalancer, Stamp: f.unsplitToken(0),
		Processed: true, // its parents do not exist or report nothing
	}
	wantSame(t, "observation (-want +got)", want, o)
}

// servicesOf returns the sorted names of the rules' backends.
func servicesOf(rules []Rule) []string {
	var out []string
	for _, r := range rules {
		for _, b := range r.Backends {
			out = append(out, b.Service)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// testRaiseAndRestore checks that every weight is reached exactly, that repeated calls write nothing,
// and that Restore brings back the original route.
func testRaiseAndRestore(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	target := f.target("shop")
	for i, weight := range f.weights(10, 100, 1000, 3333, 5000, 10000, 0, 1) {
		token := int64(i + 1)
		f.recorder.atMost(max(weight, f.observe(t, target).Weight), number(f.get(t, "shop")))
		f.increase(t, target, weight, token)
		f.mustCarry(t, target, weight, token)
		reached := f.get(t, "shop")
		f.increase(t, target, weight, token)
		f.decrease(t, target, weight, token)
		f.wantNoWrite(t, reached, fmt.Sprintf("asking for %d again", weight))
	}
	f.restore(t, target, 9)
	end := f.get(t, "shop")
	mustBe(t, start, end)
	f.restore(t, target, 9)
	f.wantNoWrite(t, end, "restoring again")
	if o := f.observe(t, target); o.Split || o.Weight != 0 || o.HighestStamp != 0 {
		t.Errorf("after restoring: %+v", o)
	}
}

// testRaiseAtZero checks that weight 0 adds the canary backend to every route, and that only Restore removes it.
func testRaiseAtZero(t *testing.T, f *fixture) {
	first, second := f.begin(t, "first"), f.begin(t, "second")
	f.recorder.atMost(0, 0)
	target := f.target("first", "second")
	f.increase(t, f.target("first"), 0, 1)
	if o := f.observe(t, target); !o.Split || !o.Unsplit {
		t.Errorf("with the backend in one of two routes: %+v, want Split and Unsplit", o)
	}
	f.increase(t, target, 0, 2)
	f.decrease(t, target, 0, 3)
	f.mustCarry(t, target, 0, 3)
	if o := f.observe(t, target); o.Unsplit {
		t.Errorf("with the backend in both routes: %+v", o)
	}
	for _, rule := range f.Dialect.Rules(f.get(t, "second")) {
		if names := servicesOf([]Rule{rule}); !f.Capabilities.Beside && slices.Contains(names, "web") != slices.Contains(names, "web-canary") {
			t.Errorf("rule %s has the backends %v", rule.Name, names)
		}
	}
	f.restore(t, target, 4)
	mustBe(t, first, f.get(t, "first"))
	mustBe(t, second, f.get(t, "second"))
}

// testLowerIsMonotone checks that Lower never increases the weight.
func testLowerIsMonotone(t *testing.T, f *fixture) {
	f.begin(t, "shop")
	target := f.target("shop")
	f.increase(t, target, 2500, 1)
	f.recorder.atMost(2500, number(f.get(t, "shop")))
	f.decrease(t, target, 5000, 2)
	f.mustCarry(t, target, 2500, 2)
	f.decrease(t, target, 100, 3)
	f.mustCarry(t, target, 100, 3)
	f.decrease(t, target, 0, 4)
	f.mustCarry(t, target, 0, 4)
	f.recorder.atMost(0, number(f.get(t, "shop")))
	f.decrease(t, target, 10000, 5)
	f.mustCarry(t, target, 0, 5)
}

// testLowerOnlyFences checks that Lower writes only the token to a route that is not split.
func testLowerOnlyFences(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	f.recorder.atMost(0, 0)
	target := f.target("shop")
	f.decrease(t, target, 500, 7)
	wantSame(t, "decreasing changed the user's route (-want +got)", routing(start), routing(f.get(t, "shop")))
	if o := f.observe(t, target); o.Stamp != f.unsplitToken(7) || o.Split {
		t.Errorf("observation: %+v, want token 7 and no split", o)
	}
}

// testFencing checks that an object with a newer token is not written.
func testFencing(t *testing.T, f *fixture) {
	f.begin(t, "shop")
	target := f.target("shop")
	f.increase(t, target, 500, 9)
	reached := f.get(t, "shop")
	calls := map[string]error{
		"Lower":   f.provider.Lower(t.Context(), target, 0, 8),
		"Raise":   f.provider.Raise(t.Context(), target, 5000, 8, nil),
		"Restore": f.provider.Restore(t.Context(), target, 8, nil),
	}
	for name, err := range calls {
		if !errors.Is(err, providers.ErrFenced) {
			t.Errorf("%s with an older token: error is %v, want ErrFenced", name, err)
		}
	}
	f.wantNoWrite(t, reached, "a fenced call")
	f.decrease(t, target, 0, 9) // an equal token is accepted
}

// testDeposedLeader checks that former leaders cannot increase the weight once the current leader has
// decreased it.
func testDeposedLeader(t *testing.T, f *fixture) {
	f.begin(t, "shop")
	target := f.target("shop")
	if f.Capabilities.Beside {
		f.increase(t, target, 0, 1) // Until an object holds the token, only Confirm stops a leader.
	}
	var leaders sync.WaitGroup
	for i := range int64(4) {
		leaders.Go(func() {
			old := f.New(f.Weir)
			for n := range int32(10) {
				// Conflicts and ErrFenced are expected.
				_ = old.Raise(t.Context(), target, 1000+100*n*int32(i+1), i+1, nil)
			}
		})
	}
	retryConflicts(t, "decrease to 0", func(ctx context.Context) error { return f.provider.Lower(ctx, target, 0, 100) })
	f.recorder.atMost(0, number(f.get(t, "shop")))
	leaders.Wait()
	if o := f.observe(t, target); o.Weight != 0 || o.Stamp != 100 {
		t.Errorf("observation: %+v, want weight 0 and token 100", o)
	}
}

// testOvertakenWrite checks that a call does not overwrite a change that a newer leader or a user makes
// between its read and its write.
func testOvertakenWrite(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	target := f.target("shop")
	f.increase(t, target, 500, 1)
	deposed := f.New(overtaken(f.Weir, func() { f.decrease(t, target, 0, 3) }))
	if err := deposed.Raise(t.Context(), target, 5000, 2, nil); !errors.Is(err, providers.ErrFenced) {
		t.Errorf("an increase that a newer leader's decrease overtook: error is %v, want ErrFenced", err)
	}
	f.mustCarry(t, target, 0, 3)
	want := start.DeepCopy()
	f.Dialect.Annotate(want, "web", 1)
	f.recorder.base(want)
	edited := f.New(overtaken(f.Weir, func() {
		live := f.get(t, "shop")
		f.Dialect.Annotate(live, "web", 1)
		if err := f.User.Update(t.Context(), live); err != nil {
			t.Error(err)
		}
	}))
	if err := edited.Restore(t.Context(), target, 4, nil); err != nil {
		t.Errorf("a restore that a user's edit overtook: %v", err)
	}
	mustBe(t, want, f.get(t, "shop"))
}

// testConfirm checks that Raise and Restore call Confirm between reading and writing, and write nothing
// if it fails. Nothing else stops a stale process on a restored route, which has no token.
func testConfirm(t *testing.T, f *fixture) {
	f.begin(t, "shop")
	target := f.target("shop")
	refused := errors.New("others have decided since")
	before := f.get(t, "shop")
	refuse := func(context.Context) error { return refused }
	calls := map[string]error{"Raise": f.provider.Raise(t.Context(), target, 2500, 1, refuse)}
	f.wantNoWrite(t, before, "an increase without a confirmation")
	f.increase(t, target, 500, 2)
	before = f.get(t, "shop")
	calls["Restore"] = f.provider.Restore(t.Context(), target, 2, refuse)
	f.wantNoWrite(t, before, "a restore without a confirmation")
	for name, err := range calls {
		if !errors.Is(err, refused) {
			t.Errorf("%s without a confirmation: error is %v, want %v", name, err, refused)
		}
	}

	// A decision made during Confirm is newer than the read, so the write loses.
	f.decrease(t, target, 0, 2)
	err := f.provider.Raise(t.Context(), target, 5000, 3, func(context.Context) error {
		if f.observe(t, target).Stamp < 9 {
			f.decrease(t, target, 0, 9)
		}
		return nil
	})
	if !errors.Is(err, providers.ErrFenced) {
		t.Errorf("Raise with a decrease between its read and its write: error is %v, want ErrFenced", err)
	}
	f.mustCarry(t, target, 0, 9)
}

// testCrashAnywhere checks that repeating a call completes it after a crash at any write.
func testCrashAnywhere(t *testing.T, f *fixture) {
	calls := []struct {
		name string
		call func(providers.Router, providers.Target) error
	}{
		{"Raise", func(p providers.Router, target providers.Target) error {
			return p.Raise(t.Context(), target, 2500, 2, nil)
		}},
		{"Lower", func(p providers.Router, target providers.Target) error {
			return p.Lower(t.Context(), target, 0, 3)
		}},
		{"Restore", func(p providers.Router, target providers.Target) error {
			return p.Restore(t.Context(), target, 4, nil)
		}},
	}
	first, second := f.begin(t, "first"), f.begin(t, "second")
	f.recorder.oneRule()
	target := f.target("first", "second")
	for _, c := range calls {
		for n := 1; ; n++ {
			weir, writes := crashing(f.Weir)
			err := c.call(f.New(weir), target)
			if err == nil {
				if *writes > 0 || n == 1 {
					t.Errorf("%s: %d writes in process %d, and no error", c.name, *writes, n)
				}
				break
			}
			if !errors.Is(err, errCrash) {
				t.Fatalf("%s in process %d: %v", c.name, n, err)
			}
			if n == 20 {
				t.Fatalf("%s is not done in %d processes", c.name, n)
			}
		}
		switch c.name {
		case "Raise":
			f.mustCarry(t, target, 2500, 2)
		case "Lower":
			f.mustCarry(t, target, 0, 3)
		}
	}
	mustBe(t, first, f.get(t, "first"))
	mustBe(t, second, f.get(t, "second"))
}

// testOneRuleAtATime checks that no write changes two rules, or another workload's rule.
func testOneRuleAtATime(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	f.recorder.oneRule()
	target := f.target("shop")
	f.increase(t, target, 500, 1)
	f.increase(t, target, 2500, 2)
	f.decrease(t, target, 100, 3)
	f.restore(t, target, 4)
	f.recorder.caughtUp(t, f.get(t, "shop"))
	theirs := f.Dialect.Rules(start)[1]
	for _, v := range f.recorder.versions() {
		wantSame(t, fmt.Sprintf("version %d: somebody else's rule (-want +got)", v.number), theirs, v.rules[1])
	}
	mustBe(t, start, f.get(t, "shop"))
}

// testUserEdits checks that edits made during a release are kept, in split and unsplit rules.
func testUserEdits(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	target := f.target("shop")
	f.increase(t, target, 500, 1)
	want := start.DeepCopy()
	for i, rule := range []string{"pay", "web"} {
		live := f.get(t, "shop")
		f.Dialect.Annotate(live, rule, i+1)
		f.Dialect.Annotate(want, rule, i+1)
		f.recorder.base(want)
		if err := f.User.Update(t.Context(), live); err != nil {
			t.Fatalf("cannot edit rule %s: %v", rule, err)
		}
		f.mustCarry(t, target, 500, 1)
	}
	f.increase(t, target, 2500, 2)
	f.mustCarry(t, target, 2500, 2)
	f.restore(t, target, 3)
	mustBe(t, want, f.get(t, "shop"))
}

// testDecreasesFirst checks that Raise decreases one route's weight before it increases another's.
func testDecreasesFirst(t *testing.T, f *fixture) {
	for _, name := range []string{"first", "second"} {
		f.recorder.base(f.create(t, f.route(name, shopRules()[:1]...)))
	}
	f.increase(t, f.target("second"), 5000, 1)
	from := number(f.get(t, "second"))
	f.increase(t, f.target("first", "second"), 2500, 2)
	f.recorder.caughtUp(t, f.get(t, "first"))
	f.recorder.caughtUp(t, f.get(t, "second"))
	var names []string
	for _, v := range f.recorder.versions() {
		if v.number > from {
			names = append(names, v.name)
		}
	}
	want := []string{f.route("second").GetName(), f.route("first").GetName()}
	names = slices.Compact(names) // Each write is followed by one that returns the rules to their managers.
	if !slices.EqualFunc(names, want, belongsTo) {
		t.Errorf("objects written, in their order: got %v, want %v", names, want)
	}
}

// testTwoOwners checks that two Rollouts can split different rules of one route independently.
func testTwoOwners(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	web, pay := f.target("shop"), f.targetOf("pay", "shop")
	f.increase(t, web, 500, 40)
	f.increase(t, pay, 2500, 3) // each owner has its own token
	f.mustCarry(t, web, 500, 40)
	f.mustCarry(t, pay, 2500, 3)
	if o := f.observe(t, web); slices.Contains(o.Services, "pay-canary") {
		t.Errorf("Services are %v: pay-canary is Weir's", o.Services)
	}
	f.restore(t, web, 41)
	f.mustCarry(t, pay, 2500, 3)
	f.decrease(t, pay, 0, 4)
	f.increase(t, web, 100, 42)
	f.restore(t, pay, 5)
	f.mustCarry(t, web, 100, 42)
	f.restore(t, web, 43)
	mustBe(t, start, f.get(t, "shop"))
}

// testTwoOwnersOfOneRule checks that a rule split by another Rollout is refused.
func testTwoOwnersOfOneRule(t *testing.T, f *fixture) {
	f.begin(t, "shop")
	f.increase(t, f.target("shop"), 500, 1)
	other := f.target("shop")
	other.Owner = "other"
	f.wantRefused(t, other)
}

// testMixedRules checks that the user's backend weights keep their ratio and are restored.
func testMixedRules(t *testing.T, f *fixture) {
	rules := []Rule{
		{Name: "mixed", Backends: []Backend{{"legacy", 3, ""}, {"web", 90, ""}, {"other", 7, ""}}},
		{Name: "equal", Backends: []Backend{{"web", 1, ""}, {"legacy", 1, ""}}},
		{Name: "hundred", Backends: []Backend{{"web", 100, ""}}},
	}
	routes := map[string][]Rule{"shop": rules}
	if f.Capabilities.OneRule {
		routes = map[string][]Rule{"mixed": rules[:1], "equal": rules[1:2], "hundred": rules[2:]}
	}
	f.recorder.oneRule()
	starts := map[string]*unstructured.Unstructured{}
	for name, rules := range routes {
		starts[name] = f.create(t, f.route(name, rules...))
		f.recorder.base(starts[name])
	}
	target := f.target(slices.Sorted(maps.Keys(routes))...)
	for i, weight := range f.weights(10, 777, 5000, 10000) {
		f.increase(t, target, weight, int64(i+1))
		f.mustCarry(t, target, weight, int64(i+1))
	}
	f.restore(t, target, 9)
	for name, start := range starts {
		mustBe(t, start, f.get(t, name))
	}
}

// testAcceptance checks that Accepted is true only if the status covers the current generation.
func testAcceptance(t *testing.T, f *fixture) {
	f.recorder.base(f.create(t, f.route("shop", shopRules()[:1]...)))
	target := f.target("shop")
	accepted := func(want bool, when string) {
		t.Helper()
		o := f.observe(t, target)
		if o.Accepted != want || o.Accepted == (o.Message != "") {
			t.Errorf("%s: accepted is %t, want %t; message %q", when, o.Accepted, want, o.Message)
		}
	}
	accepted(false, "before any status")
	accept := func() {
		t.Helper()
		f.accept(t, f.get(t, "shop"))
	}
	accept()
	accepted(true, "when the status says so")
	f.increase(t, target, 500, 1)
	accepted(false, "after an increase")
	accept()
	accepted(true, "when the status says so of the increased weight")
	f.decrease(t, target, 500, 2)
	accepted(true, "after a mere token")
}
