package ownership

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// helm is a field manager that applies without force.
const helm = "helm"

// newAPI returns a fake client that tracks managedFields.
func newAPI(t *testing.T) client.WithWatch {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, gatewayv1.Install} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	mapper := meta.NewDefaultRESTMapper([]schema.GroupVersion{{Version: "v1"}, {Group: "apps", Version: "v1"}, {Group: gatewayv1.GroupName, Version: "v1"}})
	for _, tc := range cases {
		mapper.Add(tc.manifest.GroupVersionKind(), meta.RESTScopeNamespace)
	}
	return fake.NewClientBuilder().WithScheme(scheme).WithRESTMapper(mapper).WithReturnManagedFields().Build()
}

func object(apiVersion, kind string, spec map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": apiVersion, "kind": kind,
		"metadata": map[string]any{"namespace": "shop", "name": "web"},
		"spec":     spec,
	}}
}

// cases holds a user's manifest of each kind, and the patch that Weir applies to it.
var cases = map[string]struct {
	manifest *unstructured.Unstructured
	change   string
}{
	"Service": {
		object("v1", "Service", map[string]any{"selector": map[string]any{"app": "web"}, "ports": []any{map[string]any{"port": int64(80)}}}),
		`{"metadata":{"labels":{"weir.dev/pin":"abc"},"annotations":{"weir.dev/seq":"1"}},"spec":{"selector":{"pod-template-hash":"abc"}}}`,
	},
	"Deployment": {
		object("apps/v1", "Deployment", map[string]any{
			"selector": map[string]any{"matchLabels": map[string]any{"app": "web"}},
			"template": map[string]any{
				"metadata": map[string]any{"labels": map[string]any{"app": "web"}},
				"spec":     map[string]any{"containers": []any{map[string]any{"name": "web", "image": "web:2", "args": []any{"-v"}}}},
			},
		}),
		`{"spec":{"paused":true,"template":{"spec":{"containers":[{"name":"web","image":"web:1","args":["-q"]}]}}}}`,
	},
	"HTTPRoute": {
		object("gateway.networking.k8s.io/v1", "HTTPRoute", map[string]any{
			"hostnames": []any{"web.example"},
			"rules":     []any{map[string]any{"backendRefs": []any{map[string]any{"name": "web"}}}},
		}),
		`{"metadata":{"annotations":{"weir.dev/seq":"web=1"}},"spec":{"rules":[{"backendRefs":[{"name":"web","weight":9},{"name":"web-canary","weight":1}]}]}}`,
	},
}

// apply uses server-side apply without force, as Helm does.
func apply(ctx context.Context, c client.Client, manifest *unstructured.Unstructured) error {
	return c.Apply(ctx, client.ApplyConfigurationFromUnstructured(manifest.DeepCopy()), client.FieldOwner(helm))
}

func read(t *testing.T, c client.Client, manifest *unstructured.Unstructured) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(manifest.GroupVersionKind())
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(manifest), u); err != nil {
		t.Fatal(err)
	}
	return u
}

// write patches the object as Weir. It returns the previous managedFields and the patched object.
func write(t *testing.T, c client.Client, manifest *unstructured.Unstructured, change string) ([]metav1.ManagedFieldsEntry, *unstructured.Unstructured) {
	t.Helper()
	u := read(t, c, manifest)
	before := u.GetManagedFields()
	if err := c.Patch(t.Context(), u, client.RawPatch(types.MergePatchType, []byte(change)), client.FieldOwner(Controller)); err != nil {
		t.Fatal(err)
	}
	return before, u
}

// managers returns the managedFields of other managers than Weir, without timestamps.
func managers(u client.Object) []metav1.ManagedFieldsEntry {
	var out []metav1.ManagedFieldsEntry
	for _, e := range u.GetManagedFields() {
		if !ByWeir(e) {
			e.Time = nil
			out = append(out, e)
		}
	}
	return out
}

// TestGiveBack checks that an unforced apply conflicts after Weir's write, and succeeds once GiveBack
// has restored the previous owners.
func TestGiveBack(t *testing.T) {
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := newAPI(t)
			if err := apply(t.Context(), c, tc.manifest); err != nil {
				t.Fatal(err)
			}
			before, written := write(t, c, tc.manifest, tc.change)
			if err := apply(t.Context(), c, tc.manifest); !apierrors.IsConflict(err) {
				t.Fatalf("after Weir's write: error is %v, want a conflict", err)
			}
			if err := GiveBack(t.Context(), c, c, before, written); err != nil {
				t.Fatal(err)
			}
			live := read(t, c, tc.manifest)
			if Taken(live) {
				t.Errorf("Weir still owns fields of users: %v", live.GetManagedFields())
			}
			if diff := cmp.Diff(live.Object["spec"], written.Object["spec"]); diff != "" {
				t.Errorf("the object changed (-live +written):\n%s", diff)
			}
			if diff := cmp.Diff(withoutTimes(before), managers(live), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("managers (-before +after):\n%s", diff)
			}
			if err := apply(t.Context(), c, tc.manifest); err != nil {
				t.Errorf("after the second write: %v", err)
			}
		})
	}
}

func withoutTimes(entries []metav1.ManagedFieldsEntry) []metav1.ManagedFieldsEntry {
	u := &unstructured.Unstructured{}
	u.SetManagedFields(entries)
	return managers(u)
}

// TestGiveBackOvertaken checks that GiveBack preserves a concurrent edit and its field manager.
func TestGiveBackOvertaken(t *testing.T) {
	tc := cases["HTTPRoute"]
	byOthers := map[string]struct {
		change string
		owners map[string]bool // of spec.rules
	}{
		"Elsewhere": {`{"spec":{"hostnames":["other.example"]}}`, map[string]bool{helm: true}},
		"TheSame":   {`{"spec":{"rules":[{"backendRefs":[{"name":"other"}]}]}}`, map[string]bool{"kubectl-edit": true}},
	}
	for name, other := range byOthers {
		t.Run(name, func(t *testing.T) {
			c := newAPI(t)
			if err := apply(t.Context(), c, tc.manifest); err != nil {
				t.Fatal(err)
			}
			before, written := write(t, c, tc.manifest, tc.change)
			u := read(t, c, tc.manifest)
			if err := c.Patch(t.Context(), u, client.RawPatch(types.MergePatchType, []byte(other.change)), client.FieldOwner("kubectl-edit")); err != nil {
				t.Fatal(err)
			}
			if err := GiveBack(t.Context(), c, c, before, written); err != nil {
				t.Fatal(err)
			}
			live, owners := read(t, c, tc.manifest), map[string]bool{}
			entries, err := decode(live.GetManagedFields())
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range entries {
				if m.fields.Has(fieldpath.MakePathOrDie("spec", "rules")) {
					owners[m.Manager] = true
				}
			}
			if diff := cmp.Diff(other.owners, owners); diff != "" {
				t.Errorf("owners of spec.rules (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(u.Object["spec"], live.Object["spec"]); diff != "" {
				t.Errorf("what others wrote (-want +got):\n%s", diff)
			}
		})
	}
}

// TestSweep checks that Sweep releases the fields that Weir still owns, and writes nothing else.
func TestSweep(t *testing.T) {
	writes := 0
	c := interceptor.NewClient(newAPI(t), interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			writes++
			return c.Patch(ctx, o, p, opts...)
		},
	})
	sweeper := &Sweeper{Live: c, Client: c}
	for _, tc := range cases {
		sweeper.Kinds = append(sweeper.Kinds, tc.manifest.GroupVersionKind().GroupKind())
		other := tc.manifest.DeepCopy()
		other.SetName("other")
		for _, manifest := range []*unstructured.Unstructured{tc.manifest, other} {
			if err := apply(t.Context(), c, manifest); err != nil {
				t.Fatal(err)
			}
		}
		write(t, c, tc.manifest, tc.change)
	}
	writes = 0
	for range 2 {
		if err := sweeper.Sweep(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if writes != len(cases) {
		t.Errorf("%d writes, want one for each of %d objects", writes, len(cases))
	}
	for name, tc := range cases {
		if err := apply(t.Context(), c, tc.manifest); err != nil {
			t.Errorf("%s after the sweep: %v", name, err)
		}
	}
}

// TestSweepContinuesAfterErrors checks that an unknown or unavailable kind does not stop the sweep.
func TestSweepContinuesAfterErrors(t *testing.T) {
	unknown := schema.GroupKind{Group: "linkerd.io", Kind: "ServiceProfile"}
	broken, sound := cases["HTTPRoute"], cases["Service"]
	c := interceptor.NewClient(newAPI(t), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if list.GetObjectKind().GroupVersionKind().Kind == "HTTPRouteList" {
				return apierrors.NewServiceUnavailable("no endpoints")
			}
			return c.List(ctx, list, opts...)
		},
	})
	if err := apply(t.Context(), c, sound.manifest); err != nil {
		t.Fatal(err)
	}
	write(t, c, sound.manifest, sound.change)
	sweeper := &Sweeper{Live: c, Client: c, Kinds: []schema.GroupKind{
		unknown, broken.manifest.GroupVersionKind().GroupKind(), sound.manifest.GroupVersionKind().GroupKind(),
	}}
	if err := sweeper.Sweep(t.Context()); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("error is %v, want that of the kind that cannot be listed", err)
	}
	if Taken(read(t, c, sound.manifest)) {
		t.Error("the Service was not swept")
	}
}

// TestLastEntry checks that GiveBack never empties managedFields, which would make the next apply conflict.
func TestLastEntry(t *testing.T) {
	c := newAPI(t)
	manifest := object("linkerd.io/v1alpha2", "ServiceProfile", map[string]any{"dstOverrides": []any{}})
	u := manifest.DeepCopy()
	if err := c.Create(t.Context(), u, client.FieldOwner(Controller)); err != nil {
		t.Fatal(err)
	}
	if err := GiveBack(t.Context(), c, c, nil, u); err != nil {
		t.Fatal(err)
	}
	manifest.Object["spec"] = map[string]any{"dstOverrides": []any{map[string]any{"authority": "web"}}}
	if err := apply(t.Context(), c, manifest); err != nil {
		t.Error(err)
	}
}

// TestRestoredContainer checks that the next apply removes a container that Weir restored from an older
// template.
func TestRestoredContainer(t *testing.T) {
	c, manifest := newAPI(t), cases["Deployment"].manifest
	if err := apply(t.Context(), c, manifest); err != nil {
		t.Fatal(err)
	}
	before, written := write(t, c, manifest,
		`{"spec":{"template":{"spec":{"containers":[{"name":"web","image":"web:1"},{"name":"old","image":"old:1"}]}}}}`)
	if err := GiveBack(t.Context(), c, c, before, written); err != nil {
		t.Fatal(err)
	}
	if err := apply(t.Context(), c, manifest); err != nil {
		t.Fatal(err)
	}
	containers, _, err := unstructured.NestedSlice(read(t, c, manifest).Object, "spec", "template", "spec", "containers")
	if err != nil || len(containers) != 1 {
		t.Errorf("the template has %v, want the container of the manifest alone: %v", containers, err)
	}
}
