package fence_test

import (
	"context"
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/rollout/fence"
)

// newFixture returns a client for a fake API server, a ConfigMap that acts as the owner, and a StatefulSet
// to write.
func newFixture(t *testing.T) (fence.Client, *corev1.ConfigMap, *appsv1.StatefulSet) {
	t.Helper()
	owner := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "ring", UID: "1"}}
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "cassandra", UID: "2"}}
	api := fake.NewClientBuilder().WithScheme(clientgoscheme.Scheme).WithObjects(owner, set).WithStatusSubresource(set).Build()
	for _, obj := range []client.Object{owner, set} {
		if err := api.Get(t.Context(), client.ObjectKeyFromObject(obj), obj); err != nil {
			t.Fatal(err)
		}
	}
	return fence.Client{Live: api, Writer: api}, owner, set
}

// writes has one entry for each write method of Client.
var writes = map[string]func(context.Context, fence.Client, fence.Confirmation, *appsv1.StatefulSet) error{
	"Patch": func(ctx context.Context, c fence.Client, confirm fence.Confirmation, set *appsv1.StatefulSet) error {
		before := set.DeepCopy()
		set.Spec.Replicas = ptr.To[int32](3)
		fence.SetToken(set, 7)
		return c.Patch(ctx, confirm, before, set)
	},
	"PatchStatus": func(ctx context.Context, c fence.Client, confirm fence.Confirmation, set *appsv1.StatefulSet) error {
		before := set.DeepCopy()
		set.Status.UpdateRevision = "cassandra-1"
		return c.PatchStatus(ctx, confirm, before, set)
	},
	"Replace": func(ctx context.Context, c fence.Client, confirm fence.Confirmation, set *appsv1.StatefulSet) error {
		set.Spec.Replicas = ptr.To[int32](3)
		return c.Replace(ctx, confirm, set)
	},
	"Create": func(ctx context.Context, c fence.Client, confirm fence.Confirmation, set *appsv1.StatefulSet) error {
		return c.Create(ctx, confirm, &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Name: "another"}})
	},
	"Delete": func(ctx context.Context, c fence.Client, confirm fence.Confirmation, set *appsv1.StatefulSet) error {
		return c.Delete(ctx, confirm, set, metav1.DeletePropagationBackground)
	},
}

// version returns the names and resourceVersions of all StatefulSets.
func version(t *testing.T, c fence.Client) string {
	t.Helper()
	var sets appsv1.StatefulSetList
	if err := c.Live.List(t.Context(), &sets); err != nil {
		t.Fatal(err)
	}
	out := ""
	for _, set := range sets.Items {
		out += set.Name + " " + set.ResourceVersion + " "
	}
	return out
}

// TestOutdatedOwner checks that every write fails after the owner has changed.
func TestOutdatedOwner(t *testing.T) {
	for name, write := range writes {
		t.Run(name, func(t *testing.T) {
			c, owner, set := newFixture(t)
			confirm := func(ctx context.Context) error { return c.Confirm(ctx, owner) }
			newer := owner.DeepCopy()
			newer.Data = map[string]string{"record": "8"}
			if err := c.Writer.Update(t.Context(), newer); err != nil {
				t.Fatal(err)
			}
			before := version(t, c)
			if err := write(t.Context(), c, confirm, set.DeepCopy()); !errors.Is(err, fence.ErrPrecondition) {
				t.Errorf("on an outdated owner the error is %v, want ErrPrecondition", err)
			}
			if after := version(t, c); after != before {
				t.Errorf("on an outdated owner %q became %q", before, after)
			}
			owner = newer
			if err := write(t.Context(), c, confirm, set); err != nil {
				t.Errorf("on the newest owner: %v", err)
			}
			if after := version(t, c); after == before {
				t.Errorf("on the newest owner nothing was written")
			}
		})
	}
}

// TestChangedObject checks that a write fails if the object changed after it was read.
func TestChangedObject(t *testing.T) {
	for _, name := range []string{"Patch", "PatchStatus", "Replace", "Delete"} {
		t.Run(name, func(t *testing.T) {
			c, owner, set := newFixture(t)
			overtaken := func(ctx context.Context) error {
				theirs := set.DeepCopy()
				theirs.Spec.ServiceName = "theirs"
				if err := c.Writer.Update(ctx, theirs); err != nil {
					return err
				}
				return c.Confirm(ctx, owner)
			}
			if err := writes[name](t.Context(), c, overtaken, set.DeepCopy()); !apierrors.IsConflict(err) {
				t.Errorf("the error is %v, want a conflict", err)
			}
		})
	}
}

func TestConfirmOwnerIsGone(t *testing.T) {
	c, owner, _ := newFixture(t)
	if err := c.Writer.Delete(t.Context(), owner.DeepCopy()); err != nil {
		t.Fatal(err)
	}
	if err := c.Confirm(t.Context(), owner); !errors.Is(err, fence.ErrPrecondition) {
		t.Errorf("the error is %v, want ErrPrecondition", err)
	}
	owner.UID = "3"
	owner.ResourceVersion = ""
	if err := c.Writer.Create(t.Context(), owner.DeepCopy()); err != nil {
		t.Fatal(err)
	}
	owner.UID = "1"
	if err := c.Confirm(t.Context(), owner); !errors.Is(err, fence.ErrPrecondition) {
		t.Errorf("for another owner of the same name the error is %v, want ErrPrecondition", err)
	}
}

// TestDifference checks that a patch omits managedFields and does not remove them from the objects.
func TestDifference(t *testing.T) {
	managed := []metav1.ManagedFieldsEntry{{Manager: "kubectl", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{}}`)}}
	typed := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "cassandra", ResourceVersion: "7", ManagedFields: managed}}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		t.Fatal(err)
	}
	for _, before := range []client.Object{typed, &unstructured.Unstructured{Object: content}} {
		after, ok := before.DeepCopyObject().(client.Object)
		if !ok {
			t.Fatalf("%T is not an object", before)
		}
		fence.SetToken(after, 9)
		patch, err := fence.Difference(before).Data(after)
		if want := `{"metadata":{"annotations":{"weir.dev/seq":"9"},"resourceVersion":"7"}}`; err != nil || string(patch) != want {
			t.Errorf("the patch of a %T is %s with error %v, want %s", before, patch, err, want)
		}
		if len(before.GetManagedFields()) != 1 || len(after.GetManagedFields()) != 1 {
			t.Errorf("a %T has lost its managed fields", before)
		}
	}
}

func TestToken(t *testing.T) {
	set := &appsv1.StatefulSet{}
	if token := fence.TokenOf(set); token != 0 {
		t.Errorf("without a fencing token got %d", token)
	}
	fence.SetToken(set, 7)
	for seq, want := range map[int64]error{6: fence.ErrFenced, 7: nil, 8: nil} {
		if err := fence.Check(set, seq); !errors.Is(err, want) {
			t.Errorf("seq %d on fencing token 7: got %v, want %v", seq, err, want)
		}
	}
}
