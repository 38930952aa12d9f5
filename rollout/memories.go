package rollout

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// memories holds what this process remembers of each Rollout. The zero value is ready for use.
type memories struct {
	byName sync.Map
}

// memory is what is remembered of one Rollout. The UID tells it from an earlier one of its name.
type memory struct {
	decide.Memory
	uid types.UID
	// raisedExposureSeq is the exposure for which this process last raised the routes, or 0. By
	// that the core knows a split that a tool took away before any pass saw it. A restart forgets
	// it, and then one such rewrite is not counted.
	raisedExposureSeq int64
}

// of returns the memory of a Rollout. Only its pass may use it.
func (m *memories) of(rollout *v1alpha1.Rollout) *memory {
	name := client.ObjectKeyFromObject(rollout)
	stored, _ := m.byName.Load(name)
	known, ok := stored.(*memory)
	if !ok || known.uid != rollout.UID {
		known = &memory{uid: rollout.UID}
		m.byName.Store(name, known)
	}
	return known
}

// forget drops the memory of a Rollout that is gone.
func (m *memories) forget(name types.NamespacedName) { m.byName.Delete(name) }
