package testring

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Witness records which pods are deleted. It asks Kubernetes, not Weir.
type Witness struct {
	mutex    sync.Mutex
	pods     map[string]Node // by ID, as last seen
	deleted  map[types.UID]bool
	restarts []string
	faults   []error
}

// Watch follows the nodes that exist now, until the context ends.
func (r *Ring) Watch(ctx context.Context) (*Witness, error) {
	nodes, err := r.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	w := newWitness(nodes)
	go func() {
		for tick := time.Tick(500 * time.Millisecond); ctx.Err() == nil; <-tick {
			// The next look makes up for one that fails.
			if nodes, err := r.Nodes(ctx); err == nil {
				w.see(nodes)
			}
		}
	}()
	return w, nil
}

func newWitness(nodes []Node) *Witness {
	w := &Witness{pods: map[string]Node{}, deleted: map[types.UID]bool{}}
	for _, n := range nodes {
		w.pods[n.ID()] = n
	}
	return w
}

func (w *Witness) see(nodes []Node) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for id, was := range w.pods {
		if w.deleted[was.UID] || slices.ContainsFunc(nodes, func(n Node) bool { return n.UID == was.UID && n.DeletionTimestamp == nil }) {
			continue
		}
		w.deleted[was.UID] = true
		w.restarts = append(w.restarts, id)
		for other := range w.pods {
			if other != id && was.IsReady() && !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID() == other && n.IsReady() }) {
				w.faults = append(w.faults, fmt.Errorf("%s was healthy and restarted while %s was down", id, other))
			}
		}
	}
	for _, n := range nodes {
		if _, watched := w.pods[n.ID()]; watched {
			w.pods[n.ID()] = n
		}
	}
}

// Ignore leaves out a pod that the caller is about to delete.
func (w *Witness) Ignore(n Node) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.deleted[n.UID] = true
}

// Restarts returns the IDs of the nodes whose pods were deleted, in order.
func (w *Witness) Restarts() []string {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return slices.Clone(w.restarts)
}

// Faults returns every restart of a healthy node while another node was down.
func (w *Witness) Faults() []error {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return slices.Clone(w.faults)
}
