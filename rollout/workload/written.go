package workload

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// maxWritten limits the size of the per-object caches. Only releases in progress need entries.
const maxWritten = 1024

// keepWritten remembers a Deployment or ReplicaSet that was just written. Otherwise a reconcile that
// starts before the cache catches up would repeat the decision and need live reads.
func (c *Client) keepWritten(obj client.Object) {
	switch obj := obj.(type) {
	case *appsv1.ReplicaSet:
		if kept, err := template.StripReplicaSet(obj); err == nil {
			c.written.Add(obj.UID, kept)
		}
	case *appsv1.Deployment:
		digest, ok := c.digests.Remembered(obj)
		if !ok {
			return
		}
		kept := &appsv1.Deployment{Spec: obj.Spec, Status: obj.Status}
		kept.Spec.Template.Reset() // The digest replaces the template.
		template.StripMetadata(kept, obj, digest)
		template.NoteUsage(kept, &obj.Spec.Template)
		c.written.Add(obj.UID, kept)
	}
}

// newestSet returns the cached or the last written version of a ReplicaSet, whichever is newer. The
// result is shared and must not be modified.
func (c *Client) newestSet(cached *appsv1.ReplicaSet) *appsv1.ReplicaSet {
	kept, _ := c.written.Get(cached.UID)
	written, ok := kept.(*appsv1.ReplicaSet)
	if ok && objects.IsOlder(cached, written) {
		return written
	}
	c.written.Remove(cached.UID)
	return cached
}

// newestTarget is like newestSet for a Deployment. It also keeps the typed conversion, because most
// reconciles find the Deployment unchanged.
func (c *Client) newestTarget(cached *unstructured.Unstructured) (*appsv1.Deployment, error) {
	kept, _ := c.written.Get(cached.GetUID())
	if target, ok := kept.(*appsv1.Deployment); ok && (target.ResourceVersion == cached.GetResourceVersion() || objects.IsOlder(cached, target)) {
		return target, nil
	}
	target := &appsv1.Deployment{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(cached.Object, target); err != nil {
		return nil, fmt.Errorf("cannot read Deployment %q: %w", cached.GetName(), err)
	}
	if target.Spec.Paused || hasHandoverLock(target) { // A release is probably in progress.
		c.written.Add(target.UID, target)
	}
	return target, nil
}
