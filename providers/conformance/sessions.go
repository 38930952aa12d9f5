package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// withSession returns target with session affinity at weight. before is the previous weight.
func withSession(target providers.Target, weight, before int32) providers.Target {
	target.Session = &providers.Session{
		Cookie: "weir-" + target.Owner, MaxAge: time.Hour, Release: "new-1", Weight: weight, Before: before,
	}
	return target
}

// mustKeep checks that the target's session and its weight are applied to every rule.
func (f *fixture) mustKeep(t *testing.T, target providers.Target) {
	t.Helper()
	o := f.observe(t, target)
	got := []any{o.Split, o.Stray, o.Loose, o.LowestWeight, o.Weight}
	if diff := cmp.Diff([]any{true, false, false, target.Session.Weight, target.Session.Weight}, got); diff != "" {
		t.Fatalf("split, others' rules, lack of sessions, lowest and highest weight (-want +got):\n%s", diff)
	}
}

// testSessions checks that session rules are added, updated and removed with the weight, and that
// updates lose no session. A kind without session affinity must ignore or refuse it.
func testSessions(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	plain := f.target("shop")
	first, next := withSession(plain, 500, 0), withSession(plain, 2500, 500)
	if !slices.Contains(f.Capabilities.Sticky, f.kind) {
		f.wantNoSessions(t, first, len(f.Dialect.Rules(start)))
		return
	}
	f.increase(t, first, 500, 1)
	f.mustKeep(t, first)
	reached := f.get(t, "shop")
	f.increase(t, first, 500, 1)
	f.decrease(t, first, 500, 1)
	f.wantNoWrite(t, reached, "asking for the same again")
	if o := f.observe(t, next); !o.Loose || o.Stray {
		t.Errorf("before the next step's increase: %+v, want what only lacks the new assignment", o)
	}
	f.increase(t, next, 2500, 2)
	f.mustKeep(t, next)
	both := withRules(next, matching("cookies", v1alpha1.ValueMatch{Name: "cohort", Value: "b"}))
	f.increase(t, both, 2500, 3)
	f.mustKeep(t, both)
	f.mustHave(t, both, 2500)
	f.increase(t, next, 2500, 4)
	f.mustKeep(t, next)
	full := withSession(plain, v1alpha1.FullWeight, 2500)
	f.increase(t, full, v1alpha1.FullWeight, 5)
	f.mustKeep(t, full)
	if got, most := len(f.Dialect.Rules(f.get(t, "shop"))), len(f.Dialect.Rules(start)); got != most {
		t.Errorf("at the full weight there are %d rules, not %d", got, most)
	}
	f.decrease(t, withSession(plain, 0, 0), 0, 6)
	f.increase(t, next, 2500, 7)
	none := withSession(plain, 0, 0)
	if o := f.observe(t, none); !o.Stray || !o.Exposes() {
		t.Errorf("sessions that nobody asks for any more: %+v", o)
	}
	f.decrease(t, none, 0, 8)
	if o := f.observe(t, none); o.Exposes() {
		t.Errorf("after a decrease to nothing: %+v", o)
	}
	f.increase(t, next, 2500, 9)
	f.restore(t, plain, 10)
	mustBe(t, start, f.get(t, "shop"))
}

// wantNoSessions checks that a target with sessions is refused, or that its routes
// get no rule for them.
func (f *fixture) wantNoSessions(t *testing.T, target providers.Target, rules int) {
	t.Helper()
	err := f.provider.Raise(t.Context(), target, 500, 1, nil)
	var unsupported *providers.UnsupportedError
	if errors.As(err, &unsupported) {
		if unsupported.Remedy == "" {
			t.Errorf("the refusal has no remedy: %v", err)
		}
		return
	}
	must(t, err)
	f.mustKeep(t, target)
	if got := len(f.Dialect.Rules(f.get(t, "shop"))); got != rules {
		t.Errorf("the route has %d rules, not %d", got, rules)
	}
}

// testSessionsCrash checks that session rules are added and removed despite a crash after each write.
func testSessionsCrash(t *testing.T, f *fixture) {
	start := f.begin(t, "shop")
	plain := f.target("shop")
	first, next := withSession(plain, 500, 0), withSession(plain, 2500, 500)
	for i, call := range []func(providers.Router) error{
		func(p providers.Router) error { return p.Raise(t.Context(), first, 500, 1, nil) },
		func(p providers.Router) error { return p.Raise(t.Context(), next, 2500, 2, nil) },
		func(p providers.Router) error { return p.Lower(t.Context(), withSession(plain, 0, 0), 0, 3) },
		func(p providers.Router) error { return p.Raise(t.Context(), next, 2500, 4, nil) },
		func(p providers.Router) error { return p.Restore(t.Context(), plain, 5, nil) },
	} {
		f.throughCrashes(t, i, call)
		switch i {
		case 0:
			f.mustKeep(t, first)
		case 1, 3:
			f.mustKeep(t, next)
		}
	}
	mustBe(t, start, f.get(t, "shop"))
}

// testSessionsUndone reapplies the manifest with each GitOps tool. With the split policy, the session
// rules must survive. Without it, the provider must detect the loss and repair it.
func testSessionsUndone(t *testing.T, f *fixture) {
	sticky := slices.Contains(f.Capabilities.Sticky, f.kind)
	for _, tool := range toolsOf(f.User) {
		t.Run(tool.manager, func(t *testing.T) {
			manifest := f.route(tool.manager, shopRules()...)
			f.create(t, manifest)
			target := withSession(f.target(tool.manager), 500, 100)
			f.increase(t, target, 500, 1)
			before := f.get(t, tool.manager)
			retryConflicts(t, tool.manager, func(ctx context.Context) error { return tool.write(ctx, manifest.DeepCopy()) })
			if f.Capabilities.SplitPolicy {
				wantSame(t, fmt.Sprintf("after %s (-before +after)", tool.manager), before.Object["spec"], f.get(t, tool.manager).Object["spec"])
			} else if o := f.observe(t, target); o.Stray || sticky && o.Split && !o.Loose {
				t.Errorf("after %s: %+v", tool.manager, o)
			}
			retryConflicts(t, "increase again", func(ctx context.Context) error { return f.provider.Raise(ctx, target, 500, 1, nil) })
			f.mustKeep(t, target)
			f.touch(t, tool.manager)
			f.mustKeep(t, target)
		})
	}
}

// touch adds a label to the live object, as kubectl edit would.
func (f *fixture) touch(t *testing.T, name string) {
	t.Helper()
	eventually(t, "an edit of the live object", func(ctx context.Context) error {
		live := f.get(t, name)
		labels := live.GetLabels()
		labels["touched"] = "true"
		live.SetLabels(labels)
		return f.User.Update(ctx, live)
	})
}
