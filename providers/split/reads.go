package split

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// readCached reads a route from the cache.
func (p *Splitter) readCached(ctx context.Context, target providers.Target, ref v1alpha1.RouteReference) (*route, error) {
	return p.read(ctx, p.cached, target, ref)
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

// attachedOnce is like attached, but does not repeat a check that target.Reads has as passed.
func (p *Splitter) attachedOnce(ctx context.Context, target providers.Target, routes []*unstructured.Unstructured) error {
	key := fmt.Sprint(target.Pairs)
	for _, r := range routes {
		key += " " + r.GetKind() + "/" + r.GetName()
	}
	if target.Reads[key] != nil {
		return nil
	}
	err := p.attached(ctx, target, routes)
	if err == nil && target.Reads != nil {
		target.Reads[key] = true
	}
	return err
}
