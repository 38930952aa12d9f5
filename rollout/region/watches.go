package region

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout"
)

const (
	// checkEvery is how often the RemoteClusters in use and their Secrets are read. Weir may not watch Secrets.
	checkEvery = 10 * time.Second
	// retryEvery is the least time between two lists of a scope.
	retryEvery = 5 * time.Second
	// unauthorizedFormat takes a cluster and the place of its credentials.
	unauthorizedFormat = "%s rejects the credentials: renew them in %s, or check that the endpoint accepts ServiceAccount tokens (GKE's DNS endpoint needs --enable-k8s-tokens-via-dns)"
)

// A Scope is the Rollouts or the CassandraRollouts of a namespace in a cluster.
type Scope struct{ Cluster, Namespace, Kind string }

func (s Scope) resource() schema.GroupResource {
	return schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: strings.ToLower(s.Kind) + "s"}
}

// explain replaces the error of a stream with one whose text is the same for every attempt.
func (s Scope) explain(err error) error {
	switch {
	case apierrors.IsUnauthorized(err):
		return fmt.Errorf(unauthorizedFormat, "cluster "+s.Cluster, fmt.Sprintf("the Secret of RemoteCluster %q", s.Cluster))
	case apierrors.IsForbidden(err):
		return fmt.Errorf("cluster %s does not let Weir list and watch %ss: add %s to the chart value remoteReader.namespaces there, and use the token of that ServiceAccount", s.Cluster, s.Kind, s.Namespace)
	case apierrors.IsNotFound(err):
		return fmt.Errorf("cluster %s does not know the kind %s: install Weir there", s.Cluster, s.Kind)
	default:
		return fmt.Errorf("cluster %s does not answer: to see the cause, run kubectl get remotecluster %s, or read Weir's log", s.Cluster, s.Cluster)
	}
}

// A Subscriber uses the objects of [Watches]. Its methods are called concurrently.
type Subscriber interface {
	// Needs reports whether a scope must still be watched.
	Needs(ctx context.Context, scope Scope) bool
	// ObjectChanged reports an event. Before is nil for a new object, and after for a deleted one.
	ObjectChanged(ctx context.Context, scope Scope, before, after client.Object)
	// ScopeChanged reports that any result for a scope may have changed.
	ScopeChanged(ctx context.Context, scope Scope)
}

// Watches keeps copies of objects in other clusters, with one watch for each scope in use. It has objects
// only while their watch works. It is safe for concurrent use.
type Watches struct {
	clusters   *Clusters
	namespaces client.Reader
	subscriber Subscriber
	// added signals that there are new scopes.
	added chan struct{}

	mutex  sync.Mutex
	scopes map[Scope]*scopeState
}

// scopeState is what Watches knows of a scope.
type scopeState struct {
	// Watches.mutex guards objects and err. One of them is nil.
	objects map[string]client.Object
	err     error

	// The rest belongs to the goroutine of Watches.Start.
	checked bool
	// cluster is the connection in use, if any. Then stop ends the watch, and waits for that.
	cluster *Cluster
	stop    func()
}

func (s *scopeState) disconnect() {
	if s.cluster != nil {
		s.stop()
		s.cluster = nil
	}
}

// NewWatches returns a Watches that reads the labels of namespaces from a cache.
func NewWatches(clusters *Clusters, namespaces client.Reader, subscriber Subscriber) *Watches {
	return &Watches{clusters: clusters, namespaces: namespaces, subscriber: subscriber, added: make(chan struct{}, 1), scopes: map[Scope]*scopeState{}}
}

// Get returns an object, which must not be modified. It makes no request, but the first call for a scope
// starts its watch. The error is NotFound only if the object does not exist. The text of an error stays the
// same while its cause lasts. It is [rollout.ErrNotSynced] for the seconds that a list may take.
func (w *Watches) Get(scope Scope, name string) (client.Object, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	state := w.scopes[scope]
	if state == nil {
		state = &scopeState{err: rollout.ErrNotSynced}
		w.scopes[scope] = state
		select {
		case w.added <- struct{}{}:
		default:
		}
	}
	if state.err == nil && state.objects[name] == nil {
		return nil, apierrors.NewNotFound(scope.resource(), name) //nolint:wrapcheck // It names the object.
	}
	return state.objects[name], state.err
}

// Start runs the watches until ctx is done.
func (w *Watches) Start(ctx context.Context) error {
	for ticks := time.Tick(checkEvery); ; {
		all := false
		select {
		case <-ctx.Done():
			return nil
		case <-w.added:
		case <-ticks:
			all = true
		}
		for cluster, scopes := range w.byCluster(all) {
			w.check(ctx, cluster, scopes)
		}
	}
}

// byCluster returns all scopes, or only the new ones.
func (w *Watches) byCluster(all bool) map[string]map[Scope]*scopeState {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	out := map[string]map[Scope]*scopeState{}
	for scope, state := range w.scopes {
		if all || !state.checked {
			if out[scope.Cluster] == nil {
				out[scope.Cluster] = map[Scope]*scopeState{}
			}
			out[scope.Cluster][scope], state.checked = state, true
		}
	}
	return out
}

// check starts and stops the watches of a cluster, as its RemoteCluster and its Secret now demand.
func (w *Watches) check(ctx context.Context, name string, scopes map[Scope]*scopeState) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	remote, readErr := w.clusters.read(limited, name)
	connect := sync.OnceValues(func() (*Cluster, error) { return w.clusters.connect(limited, remote) })
	connectFor := func(namespace string) (*Cluster, error) {
		if readErr != nil {
			return nil, readErr
		}
		if err := authorize(limited, w.namespaces, remote, namespace); err != nil {
			return nil, err
		}
		return connect()
	}
	for scope, state := range scopes {
		if !w.subscriber.Needs(ctx, scope) {
			w.remove(ctx, scope, state)
			continue
		}
		cluster, err := connectFor(scope.Namespace)
		if errors.Is(err, errRead) {
			log.FromContext(ctx).Error(err, "Cannot check the access to another cluster", "scope", scope)
			if state.cluster != nil && !apierrors.IsForbidden(err) {
				continue // An outage of Weir's own API server withdraws nothing.
			}
			err = fmt.Errorf("cannot read RemoteCluster %q, its Secret or the namespace: install the CRDs and roles of the current chart, or read Weir's log", name)
		}
		switch {
		case err != nil:
			state.disconnect()
			w.set(ctx, scope, state, nil, err)
		case cluster != state.cluster:
			state.disconnect()
			following, stop := context.WithCancel(ctx)
			var running safe.Group
			running.Go(func() error { w.follow(following, cluster, scope, state); return nil })
			state.cluster, state.stop = cluster, func() { stop(); _ = running.Wait() }
		}
	}
}

func (w *Watches) remove(ctx context.Context, scope Scope, state *scopeState) {
	state.disconnect()
	w.mutex.Lock()
	delete(w.scopes, scope)
	w.mutex.Unlock()
	w.subscriber.ScopeChanged(ctx, scope) // Whoever has just begun to need it must ask again.
}

// follow keeps the state of a scope current until ctx is done.
func (w *Watches) follow(ctx context.Context, cluster *Cluster, scope Scope, state *scopeState) {
	for ctx.Err() == nil {
		retry, synced := time.After(retryEvery), false
		s := &stream{cluster: cluster, scope: scope}
		s.synced = func(objects map[string]client.Object) {
			synced = true
			cluster.watching.Add(1)
			w.set(ctx, scope, state, objects, nil)
		}
		s.changed = func(name string, obj client.Object) {
			if old := w.swap(state, name, obj); old != nil || obj != nil {
				w.subscriber.ObjectChanged(ctx, scope, old, obj)
			}
		}
		err := safe.Call(func() error { return s.run(ctx) })
		if synced { // Watches break for harmless reasons too. The next list tells.
			cluster.watching.Add(-1)
			w.set(ctx, scope, state, nil, rollout.ErrNotSynced)
		} else if ctx.Err() == nil && w.set(ctx, scope, state, nil, scope.explain(err)) {
			log.FromContext(ctx).Error(err, "Cannot watch another cluster", "scope", scope)
		}
		select {
		case <-ctx.Done():
		case <-retry:
		}
	}
}

// set replaces the objects or the error of a scope. It reports whether that was news for the subscriber.
func (w *Watches) set(ctx context.Context, scope Scope, state *scopeState, objects map[string]client.Object, err error) bool {
	w.mutex.Lock()
	repeated := err != nil && state.err != nil && err.Error() == state.err.Error()
	state.objects, state.err = objects, err
	w.mutex.Unlock()
	if repeated || errors.Is(err, rollout.ErrNotSynced) {
		return false
	}
	w.subscriber.ScopeChanged(ctx, scope)
	return true
}

// swap stores an object, or deletes it if obj is nil. It returns the previous version.
func (w *Watches) swap(state *scopeState, name string, obj client.Object) client.Object {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	old := state.objects[name]
	if state.objects[name] = obj; obj == nil {
		delete(state.objects, name)
	}
	return old
}
