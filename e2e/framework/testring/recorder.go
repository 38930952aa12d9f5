package testring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// A Recorder watches the pods of a ring and records which of them are deleted. It does not rely on
// what Weir reports.
type Recorder struct {
	watchers []*framework.Watcher[*corev1.Pod]
	// members are the IDs of the nodes whose restarts count.
	members []string
	// byRack allows the nodes of a rack to be down together.
	byRack bool

	mutex sync.Mutex
	// pods has the latest version of each node's pod, by ID.
	pods     map[string]Node
	deleted  map[types.UID]bool
	restarts []string
	faults   []error
	// changed is closed and replaced when a pod changes.
	changed chan struct{}
}

// Record records the restarts of the nodes that exist now, until the context ends.
func (r *Ring) Record(ctx context.Context) (*Recorder, error) {
	nodes, err := r.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	recorder := newRecorder(nodes)
	recorder.byRack = r.Layout.RackSize > 1
	// Datacenters in the same cluster share a watch, which keeps their events in order.
	watched := map[string]bool{}
	for _, cluster := range r.Clusters {
		if watched[cluster.Dir] {
			continue
		}
		watched[cluster.Dir] = true
		w, err := framework.Watch[*corev1.Pod](ctx, cluster.Admin, &corev1.PodList{}, client.InNamespace(Namespace), client.MatchingLabels{appLabel: app})
		if err != nil {
			return nil, err
		}
		recorder.watchers = append(recorder.watchers, w)
		go func() {
			// Next only returns when the context ends.
			_, _ = w.Next(ctx, func(pod *corev1.Pod) bool { recorder.add(Node{pod}); return false })
		}()
	}
	return recorder, nil
}

func newRecorder(nodes []Node) *Recorder {
	r := &Recorder{pods: map[string]Node{}, deleted: map[types.UID]bool{}, changed: make(chan struct{})}
	for _, n := range nodes {
		r.members, r.pods[n.ID()] = append(r.members, n.ID()), n
	}
	return r
}

// add records a version of a pod.
func (r *Recorder) add(n Node) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	id := n.ID()
	if was := r.pods[id]; slices.Contains(r.members, id) && !r.deleted[was.UID] && (n.UID != was.UID || n.DeletionTimestamp != nil) {
		r.deleted[was.UID] = true
		r.restarts = append(r.restarts, id)
		for _, other := range r.members {
			together := r.byRack && r.pods[other].Datacenter() == n.Datacenter() && r.pods[other].Labels["rack"] == n.Labels["rack"]
			if other != id && !together && was.IsReady() && !r.pods[other].IsReady() {
				r.faults = append(r.faults, fmt.Errorf("%s was healthy and restarted while %s was down", id, other))
			}
		}
	}
	r.pods[id] = n
	close(r.changed)
	r.changed = make(chan struct{})
}

// Await waits until ok returns true. It calls ok at once and after changes to the pods. The argument
// has the pods that are not being deleted, by ID, and includes nodes that have joined since Record.
func (r *Recorder) Await(ctx context.Context, timeout time.Duration, ok func(map[string]Node) bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		r.mutex.Lock()
		nodes, changed := maps.Clone(r.pods), r.changed
		maps.DeleteFunc(nodes, func(_ string, n Node) bool { return r.deleted[n.UID] || n.DeletionTimestamp != nil })
		r.mutex.Unlock()
		if ok(nodes) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return errors.Join(ctx.Err(), r.Gap())
		}
	}
}

// Ignore leaves out a pod that the caller is about to delete.
func (r *Recorder) Ignore(n Node) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.deleted[n.UID] = true
}

// Restarts returns the IDs of the nodes whose pods were deleted, in order.
func (r *Recorder) Restarts() []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.Clone(r.restarts)
}

// Faults returns every restart of a healthy node while another node was down.
func (r *Recorder) Faults() []error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.Clone(r.faults)
}

// Gap returns nil if the Recorder has seen every change, or else the reason why it may have missed some.
func (r *Recorder) Gap() (err error) {
	for _, w := range r.watchers {
		err = errors.Join(err, w.Gap())
	}
	return err
}
