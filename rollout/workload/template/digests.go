package template

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/fence"
)

// MaxDigests limits the number of cached digests. Only releases in progress need them.
const MaxDigests = 8192

// objectKey is the cache key for one generation of an object.
type objectKey struct {
	uid        types.UID
	generation int64
}

// knownKey is the cache key for an object with a given digest of its typed template.
type knownKey struct {
	uid   types.UID
	known string
}

// Digests computes and caches the template digests of Deployments and ReplicaSets. It is safe for
// concurrent use.
type Digests struct {
	// Live reads from the API server.
	Live       client.Reader
	remembered *lru.Cache
}

// NewDigests returns an empty cache.
func NewDigests(live client.Reader) *Digests {
	return &Digests{Live: live, remembered: lru.New(MaxDigests)}
}

// Of returns the template digest of a typed Deployment or ReplicaSet that was read live. It makes the
// costly unstructured read only if the digest for that generation is not cached.
func (d *Digests) Of(ctx context.Context, kind schema.GroupVersionKind, obj client.Object) (string, error) {
	if digest, ok := d.Remembered(obj); ok {
		return digest, nil
	}
	return d.Reread(ctx, kind, obj)
}

// Reread computes the digest from a live read. An API server upgrade can add defaults to an unchanged
// template and make its cached digest stale. Call Reread before concluding that two templates differ.
func (d *Digests) Reread(ctx context.Context, kind schema.GroupVersionKind, obj client.Object) (string, error) {
	whole, err := d.ReadWhole(ctx, kind, obj)
	if err != nil {
		return "", err
	}
	return d.OfWhole(whole)
}

// ReadWhole reads obj in unstructured form. It returns fence.ErrPrecondition if obj is gone, or its UID
// or generation has changed.
func (d *Digests) ReadWhole(ctx context.Context, kind schema.GroupVersionKind, obj client.Object) (*unstructured.Unstructured, error) {
	whole := &unstructured.Unstructured{}
	whole.SetGroupVersionKind(kind)
	err := d.Live.Get(ctx, client.ObjectKeyFromObject(obj), whole)
	if apierrors.IsNotFound(err) {
		return nil, fence.Unmet("%s %q went while it was read", kind.Kind, obj.GetName())
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s %q: %w", kind.Kind, obj.GetName(), err)
	}
	if whole.GetUID() != obj.GetUID() || whole.GetGeneration() != obj.GetGeneration() {
		return nil, fence.Unmet("%s %q changed while it was read", kind.Kind, obj.GetName())
	}
	return whole, nil
}

// OfWhole computes and caches the template digest of an unstructured object.
func (d *Digests) OfWhole(whole *unstructured.Unstructured) (string, error) {
	t, err := shared(whole)
	if err != nil {
		return "", err
	}
	digest, err := t.Digest()
	if err != nil {
		return "", err
	}
	d.Remember(whole, digest)
	return digest, nil
}

// Remember caches the digest for the object's current generation.
func (d *Digests) Remember(obj client.Object, digest string) {
	d.remembered.Add(objectKey{obj.GetUID(), obj.GetGeneration()}, digest)
}

// Remembered returns the cached digest for the object's current generation.
func (d *Digests) Remembered(obj client.Object) (digest string, ok bool) {
	return d.get(objectKey{obj.GetUID(), obj.GetGeneration()})
}

// RememberedByKnown is like Remembered, but also accepts an earlier generation whose typed template had
// the same digest, known.
func (d *Digests) RememberedByKnown(obj client.Object, known string) (digest string, ok bool) {
	same := knownKey{obj.GetUID(), known}
	if digest, ok = d.Remembered(obj); ok {
		d.remembered.Add(same, digest)
	} else if digest, ok = d.get(same); ok {
		d.Remember(obj, digest)
	}
	return digest, ok
}

func (d *Digests) get(key any) (digest string, ok bool) {
	v, _ := d.remembered.Get(key)
	digest, ok = v.(string)
	return digest, ok
}
