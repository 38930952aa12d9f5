package kubelet

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/clock"
)

// kubelet runs the pods of all its nodes.
type kubelet struct {
	client   kubernetes.Interface
	programs programs
	dir      string // directory for container logs
	events   record.EventRecorder
	nodes    map[string]*managedNode
	bulk     *bulk
	clock    clock.Clock // times the restart back-off

	mu      sync.Mutex
	workers map[types.UID]*worker
}

// managedNode is a node and its allocated pod IPs.
type managedNode struct {
	node
	addresses *addresses
}

func newKubelet(client kubernetes.Interface, nodes []node, programs programs, dir string) *kubelet {
	k := &kubelet{
		client:   client,
		programs: programs,
		dir:      dir,
		clock:    clock.RealClock{},
		nodes:    map[string]*managedNode{},
		workers:  map[types.UID]*worker{},
	}
	for _, n := range nodes {
		k.nodes[n.name] = &managedNode{node: n, addresses: newAddresses(n.pods)}
	}
	k.bulk = newBulk(client, k.nodes)
	return k
}

// run registers the nodes and runs pods until ctx ends. The pods' processes die
// with the calling process, not before.
func (k *kubelet) run(ctx context.Context) error {
	broadcaster := record.NewBroadcaster(record.WithContext(ctx))
	defer broadcaster.Shutdown()
	broadcaster.StartRecordingToSink(&typedcorev1.EventSinkImpl{Interface: k.client.CoreV1().Events("")})
	k.events = broadcaster.NewRecorder(scheme.Scheme, corev1.EventSource{Component: "kubelet"})

	if err := k.register(ctx); err != nil {
		return err
	}
	informer := k.newInformer()
	go informer.RunWithContext(ctx)
	if !cache.WaitForCacheSync(ctx.Done(), informer.HasSynced) {
		return ctx.Err()
	}
	// After a kubelet restart, reserve the IPs of existing pods before allocating new ones.
	for _, o := range informer.GetStore().List() {
		pod := o.(*corev1.Pod)
		if n, ok := k.nodes[pod.Spec.NodeName]; ok {
			n.addresses.reserve(pod.UID, pod.Status.PodIP)
		}
	}
	k.bulk.run(ctx, informer.GetStore())
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { k.sync(o.(*corev1.Pod)) },
		UpdateFunc: func(_, o any) { k.sync(o.(*corev1.Pod)) },
		DeleteFunc: func(o any) {
			if unknown, ok := o.(cache.DeletedFinalStateUnknown); ok {
				o = unknown.Obj
			}
			k.remove(o.(*corev1.Pod))
		},
	})
	if err != nil {
		return fmt.Errorf("cannot watch pods: %w", err)
	}
	<-ctx.Done()
	return nil
}

// register registers all nodes. It retries, because the kubelet may restart while the API server is down.
func (k *kubelet) register(ctx context.Context) error {
	var lastErr error
	err := wait.PollUntilContextCancel(ctx, 500*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(8)
		for _, n := range k.nodes {
			g.Go(func() error { return n.register(ctx, k.client) })
		}
		lastErr = g.Wait()
		return lastErr == nil, nil
	})
	if err != nil {
		return lastErr
	}
	return nil
}

// newInformer returns an informer for all scheduled pods.
func (k *kubelet) newInformer() cache.SharedIndexInformer {
	assigned := fields.OneTermNotEqualSelector("spec.nodeName", "").String()
	lw := cache.NewFilteredListWatchFromClient(k.client.CoreV1().RESTClient(), "pods", metav1.NamespaceAll,
		func(o *metav1.ListOptions) { o.FieldSelector = assigned })
	informer := cache.NewSharedIndexInformer(lw, &corev1.Pod{}, 0, nil)
	// Managed fields are unused here and make up half of a pod's size.
	_ = informer.SetTransform(stripManagedFields)
	return informer
}

func stripManagedFields(o any) (any, error) {
	if object, ok := o.(metav1.Object); ok {
		object.SetManagedFields(nil)
	}
	return o, nil
}

// sync passes a pod's current state to its worker.
func (k *kubelet) sync(pod *corev1.Pod) {
	n, ok := k.nodes[pod.Spec.NodeName]
	if !ok {
		return // a node that a test made by hand
	}
	if n.bulk {
		k.bulk.add(pod)
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if w, ok := k.workers[pod.UID]; ok {
		w.update(pod)
		return
	}
	w := newWorker(k, n, pod)
	k.workers[pod.UID] = w
	go w.run()
}

// remove kills a pod whose object is gone, as after a forced deletion.
func (k *kubelet) remove(pod *corev1.Pod) {
	n, ok := k.nodes[pod.Spec.NodeName]
	if !ok {
		return
	}
	k.mu.Lock()
	w, ok := k.workers[pod.UID]
	delete(k.workers, pod.UID)
	k.mu.Unlock()
	if !ok {
		n.addresses.release(pod.UID)
		return
	}
	w.forget()
	go func() {
		<-w.done
		n.addresses.release(pod.UID)
	}()
}

// find returns the worker of a pod by name, for logs.
func (k *kubelet) find(namespace, name string) (*worker, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, w := range k.workers {
		if pod := w.current(); pod.Namespace == namespace && pod.Name == name {
			return w, true
		}
	}
	return nil, false
}
