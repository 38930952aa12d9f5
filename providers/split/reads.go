package split

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// maxWritten limits the routes that are kept until the cache has them.
const maxWritten = 1024

// identityOf returns the key of a route in Splitter.written.
func identityOf(route *unstructured.Unstructured) corev1.ObjectReference {
	return corev1.ObjectReference{Kind: route.GetKind(), Namespace: route.GetNamespace(), Name: route.GetName(), UID: route.GetUID()}
}

// readCached reads a route from the cache, or returns the last written version if that is newer. Otherwise
// the caller would decide to write again, and need live reads to find that done.
func (p *Splitter) readCached(ctx context.Context, target providers.Target, ref v1alpha1.RouteReference) (*route, error) {
	r, err := p.read(ctx, p.cached, target, ref)
	if err != nil {
		return nil, err
	}
	stored, _ := p.written.Get(identityOf(r.object))
	if written, ok := stored.(*unstructured.Unstructured); ok {
		if objects.IsOlder(r.object, written) {
			return newRoute(r.dialect, written, ref, target), nil
		}
		p.written.Remove(identityOf(r.object))
	}
	return r, nil
}

// readOnce reads a route live, unless target.Reads has it. A write conflicts if that copy is stale.
func (p *Splitter) readOnce(ctx context.Context, target providers.Target, ref v1alpha1.RouteReference) (*route, error) {
	key := ref.Kind + "/" + ref.Name
	if object, ok := target.Reads[key].(*unstructured.Unstructured); ok {
		return newRoute(p.dialect(ref.Kind), object, ref, target), nil
	}
	r, err := p.read(ctx, p.live, target, ref)
	if err == nil && target.Reads != nil {
		target.Reads[key] = r.object
	}
	return r, err
}

// attachedOnce runs each provider's Attached check, unless target.Reads has them as passed. It returns the
// first error, and a warning for each kind that it could not check.
func (p *Splitter) attachedOnce(ctx context.Context, target providers.Target, routes []*unstructured.Unstructured) (warnings []string, err error) {
	key := fmt.Sprint(target.Pairs)
	for _, r := range routes {
		key += " " + r.GetKind() + "/" + r.GetName()
	}
	if warnings, ok := target.Reads[key].([]string); ok {
		return warnings, nil
	}
	ctx = context.WithValue(ctx, warningsKey{}, &warnings)
	for _, part := range p.parts {
		if part.Attached == nil {
			continue
		}
		if err := part.Attached(ctx, target, routes); err != nil {
			return warnings, err
		}
	}
	if target.Reads != nil {
		target.Reads[key] = warnings
	}
	return warnings, nil
}
