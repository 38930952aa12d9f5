package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/region"
)

// predecessorIndex indexes Rollouts by predecessorKey.
const predecessorIndex = "spec.releaseAfter"

// predecessorKey identifies a predecessor within a namespace. An empty name stands for any.
func predecessorKey(scope region.Scope, name string) string {
	return scope.Cluster + "/" + scope.Kind + "/" + name
}

// scopeOf returns the scope of a predecessor. Its Cluster is empty for this cluster.
func scopeOf(namespace string, ref v1alpha1.PredecessorReference) region.Scope {
	return region.Scope{Cluster: ref.ClusterRef.Name, Namespace: namespace, Kind: ref.KindOrDefault()}
}

func indexPredecessors(obj client.Object) (keys []string) {
	if r, ok := obj.(*v1alpha1.Rollout); ok {
		for _, entry := range r.Spec.ReleaseAfter {
			scope := scopeOf(r.Namespace, entry.PredecessorReference)
			keys = append(keys, predecessorKey(scope, entry.Name), predecessorKey(scope, ""))
		}
	}
	return keys
}

// predecessors reads the objects that spec.releaseAfter names, and wakes the Rollouts that name one when it changes.
type predecessors struct {
	cached client.Reader
	remote *region.Watches
	wake   func(client.ObjectKey)
	// unread has the keys of the CassandraRollouts that could not be read.
	unread sync.Map
}

func newPredecessors(ctx context.Context, mgr manager.Manager, reader *kindReader, regions *region.Clusters, call *trigger, options Options) (*predecessors, error) {
	p := &predecessors{cached: reader, wake: func(key client.ObjectKey) { call.add(normal, key) }}
	p.remote = region.NewWatches(regions, reader, p)
	watchRings := func() error {
		return p.watch(ctx, mgr.GetCache(), &v1alpha1.CassandraRollout{}, v1alpha1.KindCassandraRollout)
	}
	return p, errors.Join(
		mgr.GetFieldIndexer().IndexField(ctx, &v1alpha1.Rollout{}, predecessorIndex, indexPredecessors),
		p.watch(ctx, mgr.GetCache(), &v1alpha1.Rollout{}, v1alpha1.KindRollout),
		reader.whenListable(ctx, mgr, watchRings, options.Namespaces, &v1alpha1.CassandraRollout{}),
		mgr.Add(p.remote),
		daemon.Poll(mgr, unwatchedTTL, func(ctx context.Context) (bool, error) {
			p.retry(ctx)
			return false, nil
		}),
	)
}

// Get implements rollout.Predecessors.
func (p *predecessors) Get(ctx context.Context, namespace string, ref v1alpha1.PredecessorReference) (client.Object, error) {
	scope, key := scopeOf(namespace, ref), client.ObjectKey{Namespace: namespace, Name: ref.Name}
	switch {
	case scope.Cluster != "":
		return p.remote.Get(scope, ref.Name)
	case scope.Kind == v1alpha1.KindCassandraRollout:
		return p.getRing(ctx, key)
	default:
		r := &v1alpha1.Rollout{}
		return r, p.cached.Get(ctx, key, r, client.UnsafeDisableDeepCopy)
	}
}

// getRing reads a local CassandraRollout.
func (p *predecessors) getRing(ctx context.Context, key client.ObjectKey) (client.Object, error) {
	ring := &v1alpha1.CassandraRollout{}
	err := p.cached.Get(ctx, key, ring, client.UnsafeDisableDeepCopy)
	if err == nil || apierrors.IsNotFound(err) {
		return ring, err
	}
	p.unread.Store(key, nil)
	if !daemon.IsMissing(err) {
		log.FromContext(ctx).Error(err, "Cannot read a CassandraRollout", "predecessor", key.Name)
	}
	return nil, errors.New("cannot read CassandraRollouts: install their CRD, and set the chart value cassandra.enabled to true")
}

// retry wakes the Rollouts that could not read a CassandraRollout, because no event marks the end of that.
func (p *predecessors) retry(ctx context.Context) {
	for entry := range p.unread.Range {
		p.unread.Delete(entry)
		key := entry.(client.ObjectKey)
		p.wakeAll(p.naming(ctx, region.Scope{Namespace: key.Namespace, Kind: v1alpha1.KindCassandraRollout}, key.Name))
	}
}

// watch passes the events of a local kind to ObjectChanged.
func (p *predecessors) watch(ctx context.Context, informers cache.Informers, empty client.Object, kind string) error {
	informer, err := informers.GetInformer(ctx, empty)
	if err != nil {
		return fmt.Errorf("cannot watch %ss: %w", kind, err)
	}
	changed := func(oldObj, newObj any) {
		if missed, ok := oldObj.(toolscache.DeletedFinalStateUnknown); ok {
			oldObj = missed.Obj
		}
		before, _ := oldObj.(client.Object)
		after, _ := newObj.(client.Object)
		if obj := cmp.Or(after, before); obj != nil {
			p.ObjectChanged(ctx, region.Scope{Namespace: obj.GetNamespace(), Kind: kind}, before, after)
		}
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) { changed(nil, obj) }, UpdateFunc: changed, DeleteFunc: func(obj any) { changed(obj, nil) },
	})
	return err
}

// Needs implements region.Subscriber.
func (p *predecessors) Needs(ctx context.Context, scope region.Scope) bool {
	return len(p.naming(ctx, scope, "", client.Limit(1))) > 0
}

// ObjectChanged implements region.Subscriber.
func (p *predecessors) ObjectChanged(ctx context.Context, scope region.Scope, before, after client.Object) {
	if before == nil || after == nil || rollout.PredecessorChanged(before, after) {
		p.wakeAll(p.naming(ctx, scope, cmp.Or(after, before).GetName()))
	}
}

// ScopeChanged implements region.Subscriber.
func (p *predecessors) ScopeChanged(ctx context.Context, scope region.Scope) {
	p.wakeAll(p.naming(ctx, scope, ""))
}

// naming returns the Rollouts that name a predecessor, or any in the scope if name is empty.
func (p *predecessors) naming(ctx context.Context, scope region.Scope, name string, options ...client.ListOption) []*v1alpha1.Rollout {
	options = append(options, client.InNamespace(scope.Namespace), client.MatchingFields{predecessorIndex: predecessorKey(scope, name)})
	return cachedRollouts(ctx, p.cached, anyRollout, options...)
}

func (p *predecessors) wakeAll(rollouts []*v1alpha1.Rollout) {
	for _, r := range rollouts {
		p.wake(client.ObjectKeyFromObject(r))
	}
}
