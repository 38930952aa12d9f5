package conformance

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/internal/testseed"
)

// retryConflicts repeats call after a conflict, as the controller's next reconcile would.
func retryConflicts(t *testing.T, what string, call func(context.Context) error) {
	t.Helper()
	eventually(t, what, func(ctx context.Context) error {
		err := call(ctx)
		// The API server calls a JSON patch invalid if its test has lost a race.
		if err != nil && !apierrors.IsConflict(err) && !apierrors.IsInvalid(err) {
			t.Fatalf("%s: %v", what, err)
		}
		return err
	})
}

// carries checks that the weight survives a write by every tool. Without the split policy, it only waits
// until some version of the route has had the weight.
func (f *fixture) carries(t *testing.T, g *GitOps, target providers.Target, weight int32) {
	t.Helper()
	if !f.Capabilities.SplitPolicy {
		eventually(t, fmt.Sprintf("a version with %d", weight), func(context.Context) error {
			for _, v := range f.recorder.versions() {
				if len(v.rules) > 0 && f.recorder.share(v.rules[0]) == weight {
					return nil
				}
			}
			return fmt.Errorf("none among %d", len(f.recorder.versions()))
		})
		return
	}
	g.Round(t)
	o := f.observe(t, target)
	if o.Weight != weight || o.LowestWeight != weight || o.ForeignWriter != "" {
		t.Errorf("after every tool wrote: %+v, want weight %d", o, weight)
	}
}

// testUnderGitOps runs a release while three tools keep reapplying the manifest. The recorder checks
// that every version of the route is intact and within the requested weight.
func testUnderGitOps(t *testing.T, f *fixture) {
	manifest := f.route("shop", shopRules()...)
	f.recorder.base(f.create(t, manifest))
	f.recorder.atMost(0, 0)
	g := StartGitOps(t, f.User, manifest)
	target := f.target("shop")
	g.Round(t)
	token := int64(0)
	for _, weight := range f.weights(10, 500, 5000, 100, 0, 10000) {
		token++
		// The order matters, because a tool may undo the split between the two reads.
		if before := f.observe(t, target).Weight; before < weight {
			f.recorder.atMost(weight, number(f.get(t, "shop")))
		}
		retryConflicts(t, fmt.Sprintf("increase to %d", weight), func(ctx context.Context) error {
			return f.provider.Raise(ctx, target, weight, token, nil)
		})
		f.recorder.atMost(weight, number(f.get(t, "shop")))
		f.carries(t, g, target, weight)
	}
	retryConflicts(t, "decrease to 0", func(ctx context.Context) error { return f.provider.Lower(ctx, target, 0, token+1) })
	f.recorder.atMost(0, number(f.get(t, "shop")))
	g.Round(t)
	f.checkRestore(t, g, target, token+2)
}

// checkRestore restores the route and checks that it equals the tools' manifest.
func (f *fixture) checkRestore(t *testing.T, g *GitOps, target providers.Target, token int64) {
	t.Helper()
	retryConflicts(t, "restore", func(ctx context.Context) error { return f.provider.Restore(ctx, target, token, nil) })
	g.Round(t)
	g.lock.Lock()
	manifest := g.manifest.DeepCopy()
	g.lock.Unlock()
	want := manifest.DeepCopy()
	want.SetName(manifest.GetName() + "-fresh")
	want = f.create(t, want)
	want.SetName(manifest.GetName())
	mustBe(t, want, f.get(t, manifest.GetName()))
}

// testChangesUnderGitOps checks that commits during a release reach both split and unsplit rules, and
// that the split survives.
func testChangesUnderGitOps(t *testing.T, f *fixture) {
	manifest := f.route("shop", shopRules()...)
	f.recorder.base(f.create(t, manifest))
	g := StartGitOps(t, f.User, manifest)
	target := f.target("shop")
	retryConflicts(t, "increase", func(ctx context.Context) error { return f.provider.Raise(ctx, target, 500, 1, nil) })
	for i, rule := range []string{"pay", "web"} {
		next := manifest.DeepCopy()
		f.Dialect.Annotate(next, rule, i+1)
		f.recorder.base(f.stored(t, next))
		manifest = g.commit(func(u *unstructured.Unstructured) { f.Dialect.Annotate(u, rule, i+1) })
		g.Round(t)
		want := f.Dialect.Rules(f.stored(t, manifest))
		for n, r := range f.Dialect.Rules(f.get(t, "shop")) {
			if r.Rest != want[n].Rest {
				t.Errorf("rule %s is %s, and Git says %s", r.Name, r.Rest, want[n].Rest)
			}
		}
		if f.Capabilities.SplitPolicy {
			f.carries(t, g, target, 500)
		}
	}
	retryConflicts(t, "decrease to 0", func(ctx context.Context) error { return f.provider.Lower(ctx, target, 0, 2) })
	f.checkRestore(t, g, target, 3)
}

// stored returns the manifest as the API server would store it.
func (f *fixture) stored(t *testing.T, manifest *unstructured.Unstructured) *unstructured.Unstructured {
	t.Helper()
	u := manifest.DeepCopy()
	u.SetName("")
	u.SetGenerateName("dry-run-")
	must(t, f.User.Create(t.Context(), u, client.DryRunAll))
	u.SetName(manifest.GetName())
	return u
}

// testRestoreUnderGitOps checks that Restore finishes even if the tools write after each of its writes.
func testRestoreUnderGitOps(t *testing.T, f *fixture) {
	manifest := f.route("shop", shopRules()...)
	f.recorder.base(f.create(t, manifest))
	g := StartGitOps(t, f.User, manifest)
	target := f.target("shop")
	retryConflicts(t, "increase", func(ctx context.Context) error { return f.provider.Raise(ctx, target, 2500, 1, nil) })
	for n := 0; ; n++ {
		weir, _ := crashing(f.Weir)
		err := f.New(weir).Restore(t.Context(), target, 2, nil)
		if err == nil {
			break
		}
		if n == 20 {
			t.Fatalf("not restored in %d processes: %v", n, err)
		}
		g.Round(t)
	}
	f.checkRestore(t, g, target, 3)
}

// testNoDrift checks that, with the split policy, a dry run shows no difference for any rules and weights.
func testNoDrift(t *testing.T, f *fixture) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // It must repeat by its seed.
	for n := range 40 {
		rules := shopRules()
		if n > 0 && f.Capabilities.MixedRules {
			rules = randomRules(random, f.Capabilities.SmallRules)
		}
		weight := f.weights(0, 7, 10, 500, 777, 2500, 3333, 10000)[random.IntN(8)]
		manifest := f.route(fmt.Sprintf("shop-%d", n), rules...)
		f.create(t, manifest)
		target := f.target(manifest.GetName())
		f.increase(t, target, 100, 1) // so that there is a split at 0, too
		f.increase(t, target, weight, 1)
		f.noDrift(t, manifest, fmt.Sprintf("seed %d, route %d at %d", seed, n, weight))
	}
}

// randomRules returns rules with random weights. At least one leads to the workload.
func randomRules(random *rand.Rand, small bool) []Rule {
	backends, weights := 4, []int64{2, 10, 101, 1000}
	if small {
		backends, weights = 2, []int64{2, 9}
	}
	rules := make([]Rule, 1+random.IntN(5))
	for i := range rules {
		rules[i].Name = fmt.Sprintf("rule-%d", i)
		for range 1 + random.IntN(backends) {
			service := []string{"web", "pay", "legacy"}[random.IntN(3)]
			weight := random.Int64N(weights[random.IntN(len(weights))]) + 1
			rules[i].Backends = append(rules[i].Backends, Backend{Service: service, Weight: weight})
		}
	}
	rules[0].Backends[0].Service = "web"
	return rules
}

// noDrift checks that dry runs of apply, replace and edit leave the spec unchanged.
func (f *fixture) noDrift(t *testing.T, manifest *unstructured.Unstructured, what string) {
	t.Helper()
	live := f.get(t, manifest.GetName())
	applied := manifest.DeepCopy()
	err := f.User.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(applied), client.ForceOwnership, client.FieldOwner(reconciler), client.DryRunAll)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	replaced := manifest.DeepCopy()
	replaced.SetResourceVersion(live.GetResourceVersion())
	if err := f.User.Update(t.Context(), replaced, client.FieldOwner(replacer), client.DryRunAll); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	edited := live.DeepCopy()
	edited.SetLabels(map[string]string{"edited": "by-hand"})
	if err := f.User.Update(t.Context(), edited, client.DryRunAll); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	for name, u := range map[string]*unstructured.Unstructured{"server-side apply": applied, "replace": replaced, "an edit": edited} {
		wantSame(t, fmt.Sprintf("%s: %s would change (-live +written)", what, name), routing(live), routing(u))
	}
	delete(live.Object, companionField)
	wantSame(t, fmt.Sprintf("%s: replace would change (-live +written)", what), written(live), written(replaced))
}

// testNamesForeignWriter checks that, without the split policy, Observe names the writer that undid the split.
func testNamesForeignWriter(t *testing.T, f *fixture) {
	manifest := f.route("shop", shopRules()...)
	f.create(t, manifest)
	target := f.target("shop")
	f.increase(t, target, 500, 1)
	if o := f.observe(t, target); o.ForeignWriter != "" {
		t.Errorf("foreign writer is %q before anyone wrote", o.ForeignWriter)
	}
	writers := map[string]func() error{
		reconciler: func() error { return user{f.User}.reconcile(t.Context(), manifest.DeepCopy()) },
		replacer: func() error {
			live := f.get(t, "shop")
			live.Object["spec"] = manifest.DeepCopy().Object["spec"]
			annotations := live.GetAnnotations()
			maps.Copy(annotations, manifest.GetAnnotations())
			live.SetAnnotations(annotations)
			return f.User.Update(t.Context(), live, client.FieldOwner(replacer))
		},
	}
	names := map[string]string{reconciler: reconciler, replacer: replacer}
	if f.Capabilities.Unwritten {
		names = map[string]string{replacer: ""}
	}
	for writer, name := range names {
		must(t, writers[writer]())
		o := f.observe(t, target)
		if o.ForeignWriter != name || o.Weight != 0 || o.LowestWeight != 0 || o.Stamp != 1 {
			t.Errorf("after %s undid the split: %+v", writer, o)
		}
		f.increase(t, target, 500, 1)
		f.mustCarry(t, target, 500, 1)
		if o := f.observe(t, target); o.ForeignWriter != "" {
			t.Errorf("foreign writer is %q when the split is back", o.ForeignWriter)
		}
	}
}
