package ownership

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// GiveBack returns the user's fields that Weir owns to their previous managers. before holds
// managedFields from before Weir's write, and written is the result of that write. GiveBack does not
// update written, which becomes stale. It writes nothing if Weir owns no such field.
func GiveBack(ctx context.Context, live client.Reader, writer client.Writer, before []metav1.ManagedFieldsEntry, written client.Object) error {
	object, err := metadataOf(written)
	if err != nil {
		return err
	}
	// Retry for a few seconds. Conflicts are common, because a gateway updates a route's status as soon as
	// its rules change.
	backoff := wait.Backoff{Duration: 5 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 10}
	var last error
	err = wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		if last != nil {
			if object, last = reread(ctx, live, object); last != nil || object == nil {
				return last == nil, nil
			}
		}
		if last = client.IgnoreNotFound(giveBack(ctx, writer, before, object)); last != nil && !isTransient(last) {
			return false, last //nolint:wrapcheck // wrapped below
		}
		return last == nil, nil
	})
	if last != nil {
		err = last
	}
	if err != nil {
		return fmt.Errorf("cannot return the fields of %s %q to their managers: %w", object.Kind, written.GetName(), err)
	}
	return nil
}

// isTransient reports whether err is a conflict or a temporary failure of the API server.
func isTransient(err error) bool {
	_, later := apierrors.SuggestsClientDelay(err)
	return later || apierrors.IsConflict(err) || apierrors.IsInternalError(err) || apierrors.IsServiceUnavailable(err) ||
		utilnet.IsConnectionRefused(err) || utilnet.IsConnectionReset(err) || utilnet.IsProbableEOF(err)
}

// Taken reports whether Weir owns any of the user's fields in object.
func Taken(object client.Object) bool {
	entries, err := returned(nil, object.GetManagedFields())
	return err == nil && entries != nil
}

// giveBack tries once, if there is anything to return.
func giveBack(ctx context.Context, writer client.Writer, before []metav1.ManagedFieldsEntry, object *metav1.PartialObjectMetadata) error {
	entries, err := returned(before, object.ManagedFields)
	if err != nil || entries == nil {
		return err
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{
		"resourceVersion": object.ResourceVersion, "managedFields": entries,
	}})
	if err != nil {
		return fmt.Errorf("cannot render the patch: %w", err)
	}
	// Patch a copy, so that object keeps its kind for a retry.
	return writer.Patch(ctx, object.DeepCopy(), client.RawPatch(types.MergePatchType, patch), client.FieldOwner(Direct)) //nolint:wrapcheck // GiveBack says what was attempted
}

// metadataOf returns the metadata of object. It looks up the kind, which typed objects leave empty.
func metadataOf(object client.Object) (*metav1.PartialObjectMetadata, error) {
	kind, err := apiutil.GVKForObject(object, clientgoscheme.Scheme)
	if err != nil {
		return nil, fmt.Errorf("cannot tell the kind of %q: %w", object.GetName(), err)
	}
	out := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
		Namespace: object.GetNamespace(), Name: object.GetName(), UID: object.GetUID(),
		ResourceVersion: object.GetResourceVersion(), ManagedFields: object.GetManagedFields(),
	}}
	out.SetGroupVersionKind(kind)
	return out, nil
}

// reread reads object again. It returns nil if the object was deleted or recreated.
func reread(ctx context.Context, live client.Reader, object *metav1.PartialObjectMetadata) (*metav1.PartialObjectMetadata, error) {
	out := &metav1.PartialObjectMetadata{TypeMeta: object.TypeMeta}
	err := live.Get(ctx, client.ObjectKeyFromObject(object), out)
	if apierrors.IsNotFound(err) || err == nil && out.UID != object.UID {
		return nil, nil
	}
	if err != nil {
		return object, err //nolint:wrapcheck // GiveBack says what was attempted
	}
	return out, nil
}
