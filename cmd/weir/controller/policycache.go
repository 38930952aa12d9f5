package controller

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/rollout/decide"
)

// minDiscoveryInterval lets releases that begin together share one discovery.
const minDiscoveryInterval = time.Second

// policyCache implements rollout.PolicyLister. It watches every kind of policy that it may, because a policy
// can appear while a release waits and reads nothing. It has the other kinds read live.
type policyCache struct {
	live client.Reader
	// discover returns the kinds of policy, and watch starts to watch one.
	discover func() ([]policy.Kind, error)
	watch    func(policy.Kind) *policyWatch
	// changed is called with a namespace whose policies may have changed, or with metav1.NamespaceAll.
	changed func(namespace string)
	// isMeshStale reports whether changes of the policies of waypoints go unnoticed.
	isMeshStale func(context.Context) bool

	refreshes singleflight.Group
	last      atomic.Pointer[discoveredKinds]
}

// discoveredKinds is the result of a discovery.
type discoveredKinds struct {
	at      time.Time
	watches []*policyWatch
}

// newPolicyCache adds a policyCache to the manager. It calls readLive for each release that a change concerns.
func newPolicyCache(ctx context.Context, mgr manager.Manager, mesh *meshPolicies, call *trigger, readLive func(types.NamespacedName), options Options) (*policyCache, error) {
	api, err := discovery.NewDiscoveryClientForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return nil, fmt.Errorf("cannot make the discovery client: %w", err)
	}
	resources, err := dynamic.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return nil, fmt.Errorf("cannot make the client for policies: %w", err)
	}
	ctx, stop := context.WithCancel(ctx)
	kinds := &policy.Discovery{API: api, Reader: mgr.GetAPIReader()}
	c := &policyCache{live: mgr.GetAPIReader(), isMeshStale: mesh.isStale}
	c.discover = func() ([]policy.Kind, error) {
		ctx, cancel := context.WithTimeout(ctx, kindPollInterval)
		defer cancel()
		return kinds.Kinds(ctx)
	}
	c.watch = func(kind policy.Kind) *policyWatch {
		return watchPolicies(ctx, resources, kind, options.Namespaces, c.changed)
	}
	c.changed = func(namespace string) {
		for _, r := range cachedRollouts(ctx, mgr.GetCache(), hasTraffic, client.InNamespace(namespace)) {
			if r.Status.Release.Stage.GoesUp() {
				readLive(client.ObjectKeyFromObject(r))
			} else if namespace == metav1.NamespaceAll && decide.WaitReason(r.Status.Wait.Reason) != decide.WaitProblem {
				continue // It reads the policies before its next release.
			}
			call.add(normal, client.ObjectKeyFromObject(r))
		}
	}
	return c, mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		defer stop()
		wait.UntilWithContext(ctx, c.poll, kindPollInterval)
		return nil
	}))
}

// hasTraffic reports whether a policy may concern a Rollout.
func hasTraffic(r *v1alpha1.Rollout) bool { return r.Spec.Traffic != nil }

// poll looks for new kinds, and has the releases read those that no watch reports on.
func (c *policyCache) poll(ctx context.Context) {
	if err := c.Discover(ctx); err != nil && ctx.Err() == nil {
		log.FromContext(ctx).Error(err, "Cannot look for kinds of policy, trying again")
	}
	if last := c.last.Load(); c.isMeshStale(ctx) || last != nil && slices.ContainsFunc(last.watches, func(w *policyWatch) bool { return !w.informers.isCurrent() }) {
		c.changed(metav1.NamespaceAll)
	}
}

// Discover implements rollout.PolicyLister. The discovery goes on if ctx ends.
func (c *policyCache) Discover(ctx context.Context) error {
	select {
	case result := <-c.refreshes.DoChan("", func() (any, error) { return nil, safe.Call(c.refresh) }):
		return result.Err
	case <-ctx.Done():
		return fmt.Errorf("cannot discover the kinds of policy: %w", ctx.Err())
	}
}

// refresh starts and stops watches so that they match the kinds that the cluster serves.
func (c *policyCache) refresh() error {
	former := map[policy.Kind]*policyWatch{}
	if last := c.last.Load(); last != nil {
		if time.Since(last.at) < minDiscoveryInterval {
			return nil
		}
		for _, w := range last.watches {
			former[w.kind] = w
		}
	}
	kinds, err := c.discover()
	if err != nil {
		return err
	}
	next := &discoveredKinds{at: time.Now()}
	for _, kind := range kinds {
		w := former[kind]
		if delete(former, kind); w == nil {
			w = c.watch(kind)
		}
		next.watches = append(next.watches, w)
	}
	if last := c.last.Swap(next); last != nil && !slices.Equal(last.watches, next.watches) {
		c.changed(metav1.NamespaceAll)
	}
	for _, w := range former {
		w.stop()
	}
	return nil
}

// List implements rollout.PolicyLister.
func (c *policyCache) List(ctx context.Context, namespace string, live bool) ([]policy.List, error) {
	if c.last.Load() == nil {
		if !live {
			return nil, nil
		}
		if err := c.Discover(ctx); err != nil {
			return nil, err
		}
	}
	var lists []policy.List
	var unwatched []policy.Kind
	for _, w := range c.last.Load().watches {
		if w.informers.isCurrent() {
			lists = append(lists, w.list(namespace))
		} else if live {
			unwatched = append(unwatched, w.kind)
		}
	}
	return append(lists, policy.Read(ctx, c.live, namespace, unwatched)...), nil
}
