package fence

import (
	"context"
	"fmt"
	"reflect"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ownership"
)

// Client makes fenced writes to one cluster. It is safe for concurrent use.
type Client struct {
	// Live reads from the API server, bypassing the cache.
	Live   client.Reader
	Writer client.Client
}

// A Confirmation runs after an object is read and just before it is written. An error cancels the write.
// See [Client.Confirm].
type Confirmation func(context.Context) error

// NoOwner confirms every write. Use it to clean up after a deleted owner.
func NoOwner(context.Context) error { return nil }

// Confirm checks that owner still has the same UID and resourceVersion on the API server.
func (c *Client) Confirm(ctx context.Context, owner client.Object) error {
	kind, err := c.Writer.GroupVersionKindFor(owner)
	if err != nil {
		return fmt.Errorf("cannot tell the kind of %q: %w", owner.GetName(), err)
	}
	// The metadata is enough, and the API server can send it as protobuf.
	now := &metav1.PartialObjectMetadata{}
	now.SetGroupVersionKind(kind)
	if err := c.Live.Get(ctx, client.ObjectKeyFromObject(owner), now); err != nil {
		return fmt.Errorf("cannot read %s %q: %w", kind.Kind, owner.GetName(), Missing(err))
	}
	if now.UID != owner.GetUID() || now.ResourceVersion != owner.GetResourceVersion() {
		return Unmet("%s %q changed since the decision", kind.Kind, now.Name)
	}
	return nil
}

// Patch writes the difference between before and after, unless the object has changed since it was read.
// It preserves fields that this client library does not know.
func (c *Client) Patch(ctx context.Context, confirm Confirmation, before, after client.Object) error {
	if err := confirm(ctx); err != nil {
		return err
	}
	if err := c.Writer.Patch(ctx, after, Difference(before), client.FieldOwner(ownership.Controller)); err != nil {
		return fmt.Errorf("cannot change %q: %w", after.GetName(), err)
	}
	return c.restoreManagers(ctx, before.GetManagedFields(), after)
}

// PatchStatus is Patch for the status of an object.
func (c *Client) PatchStatus(ctx context.Context, confirm Confirmation, before, after client.Object) error {
	if err := confirm(ctx); err != nil {
		return err
	}
	if err := c.Writer.Status().Patch(ctx, after, Difference(before), client.FieldOwner(ownership.Controller)); err != nil {
		return fmt.Errorf("cannot change the status of %q: %w", after.GetName(), err)
	}
	return nil
}

// Difference returns a merge patch against before that requires the same resourceVersion.
func Difference(before client.Object) client.Patch {
	return leanPatch{client.MergeFromWithOptions(withoutManagedFields(before), client.MergeFromWithOptimisticLock{})}
}

// leanPatch is a patch that ignores managedFields. Callers never change them, and they take longer to encode
// and decode than the rest of the object.
type leanPatch struct{ client.Patch }

// Data implements client.Patch.
func (p leanPatch) Data(after client.Object) ([]byte, error) {
	return p.Patch.Data(withoutManagedFields(after)) //nolint:wrapcheck // it is the patch
}

// withoutManagedFields returns a shallow copy of obj without managedFields.
func withoutManagedFields(obj client.Object) client.Object {
	if _, ok := obj.(runtime.Unstructured); ok {
		return obj // A shallow copy would share the map that contains managedFields.
	}
	shared := reflect.New(reflect.TypeOf(obj).Elem())
	shared.Elem().Set(reflect.ValueOf(obj).Elem())
	out := shared.Interface().(client.Object)
	out.SetManagedFields(nil)
	return out
}

// Replace updates an object, unless it has changed since it was read. Pass an unstructured object to
// preserve unknown fields.
func (c *Client) Replace(ctx context.Context, confirm Confirmation, obj client.Object) error {
	if err := confirm(ctx); err != nil {
		return err
	}
	managed := obj.GetManagedFields()
	if err := c.Writer.Update(ctx, obj, client.FieldOwner(ownership.Controller)); err != nil {
		return fmt.Errorf("cannot change %q: %w", obj.GetName(), err)
	}
	return c.restoreManagers(ctx, managed, obj)
}

// restoreManagers returns the written fields of a user's object to their previous field managers. It skips
// ReplicaSets, which users do not apply.
func (c *Client) restoreManagers(ctx context.Context, managed []metav1.ManagedFieldsEntry, written client.Object) error {
	if _, ok := written.(*appsv1.ReplicaSet); ok || written.GetLabels()[v1alpha1.ManagedLabel] != "" {
		return nil
	}
	return ownership.GiveBack(ctx, c.Live, c.Writer, managed, written) //nolint:wrapcheck // it says what could not be done
}

// Create creates an object. A new object has no fencing token to compare, so only confirm guards the write.
func (c *Client) Create(ctx context.Context, confirm Confirmation, obj client.Object) error {
	if err := confirm(ctx); err != nil {
		return err
	}
	if err := c.Writer.Create(ctx, obj, client.FieldOwner(ownership.Controller)); err != nil {
		return fmt.Errorf("cannot create %q: %w", obj.GetName(), err)
	}
	return nil
}

// Delete deletes an object, unless it has changed since it was read.
func (c *Client) Delete(ctx context.Context, confirm Confirmation, obj client.Object, propagation metav1.DeletionPropagation) error {
	if err := confirm(ctx); err != nil {
		return err
	}
	uid, version := obj.GetUID(), obj.GetResourceVersion()
	err := c.Writer.Delete(ctx, obj,
		client.Preconditions{UID: &uid, ResourceVersion: &version},
		client.PropagationPolicy(propagation))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot delete %q: %w", obj.GetName(), err)
	}
	return nil
}
