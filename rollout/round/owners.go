package round

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/rollout/internal/bounds"
	"github.com/weir-dev/weir/rollout/words"
)

// ErrGone means that a live read did not find the owner.
var ErrGone = errors.New("the owner does not exist")

// Owners reads and writes the owners of one kind. An owner is an object whose status records decisions.
// Owners keeps each written object until the cache catches up, so a reconcile always sees earlier
// writes. The zero value is ready to use and safe for concurrent use.
type Owners[T client.Object] struct {
	mutex   sync.Mutex
	written map[types.NamespacedName]T
	// pruned maps names to values of type prunedWrite.
	pruned sync.Map
}

// Read reads an owner and returns it, or the last written version if that is newer. It reads live if
// cache is nil or does not have the owner.
//
// A cached owner is safe even if everything else is read live, because the status update and the
// confirmation before each effect both compare its resourceVersion. A stale copy only causes a retry,
// which reads the owner live.
func (o *Owners[T]) Read(ctx context.Context, cache, live client.Reader, name types.NamespacedName, into T) (T, error) {
	if cache != nil {
		err := cache.Get(ctx, name, into)
		switch {
		case err == nil:
			return o.newest(into), nil
		case !apierrors.IsNotFound(err):
			return into, fmt.Errorf("cannot read %s from the cache: %w", name, err)
		}
	}
	switch err := live.Get(ctx, name, into); {
	case apierrors.IsNotFound(err):
		return into, ErrGone
	case err != nil:
		return into, fmt.Errorf("cannot read %s: %w", name, err)
	}
	return into, nil
}

// Record updates an owner's status, unless the owner has changed since it was read. The caller must not
// modify owner afterward. Lists and strings that are too long for the CRD are shortened.
func (o *Owners[T]) Record(ctx context.Context, writer client.Client, owner T) error {
	owner.SetManagedFields(nil) // The API server keeps its own.
	bounds.Fit(owner)
	err := o.update(ctx, writer, owner)
	// The installed CRD may be older than the controller.
	if apierrors.IsInvalid(err) && bounds.DropMetrics(owner) {
		log.FromContext(ctx).Error(err, "The status was refused, trying without its metrics")
		err = o.update(ctx, writer, owner)
	}
	if err != nil {
		return err
	}
	o.keep(owner)
	return nil
}

// Warning returns the message of a Warning event for the result of [Owners.Record], or "". A status cannot
// itself report that it is refused or pruned.
func (o *Owners[T]) Warning(owner T, err error) string {
	switch {
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err), apierrors.IsBadRequest(err):
		return words.Clip(err.Error(), words.MaxNote)
	case err == nil && o.IsPruned(client.ObjectKeyFromObject(owner)):
		return OutdatedCRD
	default:
		return ""
	}
}

// SetFinalizer applies set, which is controllerutil.AddFinalizer or RemoveFinalizer. It returns the
// updated owner, which the rest of the reconcile must use.
func (o *Owners[T]) SetFinalizer(ctx context.Context, writer client.Client, owner T, set func(client.Object, string) bool, finalizer string) (T, error) {
	changed, ok := owner.DeepCopyObject().(T)
	if !ok || !set(changed, finalizer) {
		return owner, nil
	}
	// Computing the difference would encode and decode the whole status twice.
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": owner.GetResourceVersion(), "finalizers": changed.GetFinalizers()},
	})
	if err == nil {
		err = writer.Patch(ctx, changed, client.RawPatch(types.MergePatchType, patch))
	}
	if err != nil {
		return owner, fmt.Errorf("cannot change metadata.finalizers: %w", err)
	}
	o.keep(changed)
	return changed, nil
}

// keep remembers an owner that was just written.
func (o *Owners[T]) keep(owner T) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.written == nil {
		o.written = map[types.NamespacedName]T{}
	}
	o.written[client.ObjectKeyFromObject(owner)] = owner
}

// Forget drops the remembered copy of a deleted owner.
func (o *Owners[T]) Forget(name types.NamespacedName) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	delete(o.written, name)
	o.pruned.Delete(name)
}

// newest returns the last written version of an owner if it is newer than cached, and otherwise cached.
func (o *Owners[T]) newest(cached T) T {
	name := client.ObjectKeyFromObject(cached)
	o.mutex.Lock()
	defer o.mutex.Unlock()
	written, ok := o.written[name]
	if ok && objects.IsOlder(cached, written) && written.GetUID() == cached.GetUID() {
		return written
	}
	delete(o.written, name)
	return cached
}
