package conformance

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/ownership"
)

// helm is the field manager of a tool that uses server-side apply without force.
const helm = "helm"

// upgrade uses server-side apply without force, as Helm does. It fails if it would change a field that
// another manager owns.
func (u user) upgrade(ctx context.Context, manifest *unstructured.Unstructured) error {
	return u.Apply(ctx, client.ApplyConfigurationFromUnstructured(manifest), client.FieldOwner(helm))
}

// upgraded applies the manifest without force and returns the resulting object.
func (f *fixture) upgraded(t *testing.T, manifest *unstructured.Unstructured, when string) *unstructured.Unstructured {
	t.Helper()
	if err := (user{f.User}).upgrade(t.Context(), manifest.DeepCopy()); err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	return f.get(t, manifest.GetName())
}

// testUpgrades checks that an apply without force succeeds during and after a release, with both changed
// and unchanged manifests.
func testUpgrades(t *testing.T, f *fixture) {
	manifest := f.route("shop", shopRules()...)
	f.recorder.base(f.upgraded(t, manifest, "install"))
	target := f.target("shop")
	for i, weight := range f.weights(10, 2500, 10000, 100, 0) {
		f.increase(t, target, weight, int64(i+1))
		f.checkUpgrade(t, target, manifest, weight)
		f.Dialect.Annotate(manifest, "web", i+1)
		f.recorder.base(f.stored(t, manifest))
		f.upgraded(t, manifest, fmt.Sprintf("a change at %d", weight))
	}
	f.restore(t, target, 9)
	end := f.get(t, "shop")
	if ownership.Taken(end) {
		t.Errorf("after the release Weir manages fields of users: %v", end.GetManagedFields())
	}
	mustBe(t, end, f.upgraded(t, manifest, "the same after the release"))
	f.Dialect.Annotate(manifest, "web", 9)
	f.recorder.base(f.stored(t, manifest))
	f.upgraded(t, manifest, "a change after the release")
}

// checkUpgrade checks that an unchanged upgrade keeps the split. Without the split policy, it checks
// that Helm is reported as the foreign writer.
func (f *fixture) checkUpgrade(t *testing.T, target providers.Target, manifest *unstructured.Unstructured, weight int32) {
	t.Helper()
	before := f.get(t, "shop")
	if ownership.Taken(before) {
		t.Errorf("at %d Weir manages fields of users: %v", weight, before.GetManagedFields())
	}
	after := f.upgraded(t, manifest, fmt.Sprintf("the same at %d", weight))
	if f.Capabilities.SplitPolicy {
		wantSame(t, fmt.Sprintf("an upgrade without a change at %d (-before +after)", weight), routing(before), routing(after))
		return
	}
	if o := f.observe(t, target); weight > 0 && !f.Capabilities.Unwritten && o.ForeignWriter != helm {
		t.Errorf("the split was undone by %q, and %q is named", helm, o.ForeignWriter)
	}
}

// testUpgradeInBetween upgrades between Weir's write and its return of field ownership. That upgrade may
// be refused, but must then change nothing, and the next one must succeed.
func testUpgradeInBetween(t *testing.T, f *fixture) {
	manifest := f.route("shop", shopRules()[:1]...)
	f.recorder.base(f.upgraded(t, manifest, "install"))
	upgrade := func() {
		before := f.get(t, "shop")
		err := (user{f.User}).upgrade(t.Context(), manifest.DeepCopy())
		if err != nil && !apierrors.IsConflict(err) {
			t.Error(err)
		}
		if after := f.get(t, "shop"); err != nil && number(after) != number(before) {
			t.Error("an upgrade that was refused changed the route")
		}
	}
	target := f.target("shop")
	must(t, f.New(secondWrite(f.Weir, upgrade)).Raise(t.Context(), target, 500, 1, nil))
	f.upgraded(t, manifest, "after the increase")
	f.increase(t, target, 500, 2)
	must(t, f.New(secondWrite(f.Weir, upgrade)).Restore(t.Context(), target, 3, nil))
	f.upgraded(t, manifest, "after the release")
}

// secondWrite returns a client that calls by before its second patch.
func secondWrite(c client.WithWatch, by func()) client.Client {
	writes := 0
	return interceptor.NewClient(c, interceptor.Funcs{
		Patch: func(ctx context.Context, inner client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			if writes++; writes == 2 {
				by()
			}
			return inner.Patch(ctx, o, p, opts...)
		},
	})
}

// testMergesOnTheClient checks that a client-side three-way diff, Argo CD's default, shows only the
// changed lists during a release, and nothing afterward.
func testMergesOnTheClient(t *testing.T, f *fixture) {
	manifest := f.route("shop", shopRules()...)
	start := f.create(t, manifest)
	f.recorder.base(start)
	manifest.Object["spec"] = start.Object["spec"] // API defaults would count as drift too.
	f.increase(t, f.target("shop"), 500, 1)
	during := drift(t, manifest, f.get(t, "shop"))
	field := "spec"
	if f.Capabilities.Annotations {
		field = "metadata"
	}
	// A list that the manifest omits cannot drift.
	if f.Capabilities.Unwritten && len(during) != 0 || !f.Capabilities.Unwritten && (len(during) != 1 || during[field] == nil) {
		t.Errorf("during the release the drift is %v, want only fields of %s that the manifest has", during, field)
	}
	f.restore(t, f.target("shop"), 2)
	if after := drift(t, manifest, f.get(t, "shop")); len(after) != 0 {
		t.Errorf("after the release the drift is %v", after)
	}
}

// drift returns what a client-side apply would change in live, which was applied from the same manifest.
func drift(t *testing.T, manifest, live *unstructured.Unstructured) map[string]any {
	t.Helper()
	wanted, err := manifest.MarshalJSON()
	must(t, err)
	present, err := live.MarshalJSON()
	must(t, err)
	patch, err := jsonmergepatch.CreateThreeWayJSONMergePatch(wanted, wanted, present)
	must(t, err)
	changes := map[string]any{}
	must(t, json.Unmarshal(patch, &changes))
	return changes
}
