package rollout

import (
	"context"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
)

// Predecessors reads what spec.releaseAfter names.
type Predecessors interface {
	// Get returns a Rollout or CassandraRollout, which the caller does not modify. It must not wait for another
	// cluster, because a rollback may be due. It returns a NotFound error only if the object does not exist. Users see
	// the text of other errors, and each new text causes a status update.
	Get(ctx context.Context, namespace string, ref v1alpha1.PredecessorReference) (client.Object, error)
}

// ErrNotSynced is returned by [Predecessors] while a watch starts.
var ErrNotSynced = errors.New("the watch has not synced yet")

// PredecessorChanged reports whether an update of a Rollout or CassandraRollout matters to those that wait for it.
func PredecessorChanged(old, updated client.Object) bool {
	return !slices.Equal(releaseAfter(old), releaseAfter(updated)) || !equality.Semantic.DeepEqual(predecessor.StatusOf(old), predecessor.StatusOf(updated))
}

// releaseAfter returns spec.releaseAfter, or nil if obj is not a Rollout.
func releaseAfter(obj client.Object) []v1alpha1.Predecessor {
	if rollout, ok := obj.(*v1alpha1.Rollout); ok {
		return rollout.Spec.ReleaseAfter
	}
	return nil
}

// observePredecessors adds the entries of spec.releaseAfter. A failed read holds new versions, and nothing else.
func (r *Reconciler) observePredecessors(ctx context.Context, o *observation) {
	if len(o.stored.Spec.ReleaseAfter) == 0 {
		return
	}
	if o.memory.observedSince.IsZero() {
		o.memory.observedSince = o.input.Now
	}
	f := &o.input.Fleet
	f.ObservedSince = o.memory.observedSince
	for _, p := range o.stored.Spec.ReleaseAfter {
		f.Predecessors = append(f.Predecessors, predecessor.Entry{Predecessor: p, Status: r.readPredecessor(ctx, o.stored, p.PredecessorReference)})
	}
}

func (r *Reconciler) readPredecessor(ctx context.Context, rollout *v1alpha1.Rollout, ref v1alpha1.PredecessorReference) predecessor.Status {
	if r.Predecessors == nil {
		return predecessor.Status{State: v1alpha1.PredecessorUnreachable, Cause: "this controller does not support spec.releaseAfter"}
	}
	cycle := gate.Cycle(rollout.Name, ref, func(name string) []v1alpha1.Predecessor {
		obj, err := r.Predecessors.Get(ctx, rollout.Namespace, v1alpha1.PredecessorReference{Name: name})
		if err != nil {
			return nil
		}
		return releaseAfter(obj)
	})
	if cycle != nil {
		return predecessor.Status{State: v1alpha1.PredecessorCycle, Cause: strings.Join(cycle, " after ")}
	}
	switch obj, err := r.Predecessors.Get(ctx, rollout.Namespace, ref); {
	case errors.Is(err, ErrNotSynced):
		return predecessor.Status{State: v1alpha1.PredecessorConnecting}
	case apierrors.IsNotFound(err):
		return predecessor.Status{State: v1alpha1.PredecessorNotFound}
	case err != nil:
		return predecessor.Status{State: v1alpha1.PredecessorUnreachable, Cause: err.Error()}
	default:
		return predecessor.StatusOf(obj)
	}
}
