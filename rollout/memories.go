package rollout

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/rollout/decide"
)

// memories stores the in-memory state of each Rollout. The zero value is ready to use.
type memories struct {
	byName sync.Map
}

// memory is the in-memory state of one Rollout. The UID distinguishes Rollouts that reuse a name.
type memory struct {
	decide.Memory
	uid types.UID
	// increasedExposureSeq identifies the exposure for which this process last increased the weight, or is
	// 0. It lets package decide detect a split that a tool reverted before any reconcile saw it. After a
	// restart, one such revert may go uncounted.
	increasedExposureSeq int64
	// policies are those that the release has last read. They keep a preview closed while it ends.
	policies []policy.List
	// lastExposed is decide.Access.LastExposed.
	lastExposed time.Time
	// lastEnded is the number of the last release that is counted as ended.
	lastEnded int64
	// class is the last known class, or nil if the Rollout is at rest.
	class *v1alpha1.RolloutClass
	// observedSince is the time of the first observation with spec.releaseAfter.
	observedSince time.Time
	// unrecorded is a rollback whose status the API server has not accepted yet, or nil.
	unrecorded *unrecorded
	// config is the last sync of the versioned ConfigMaps.
	config configMemory
	// kept is the last sync of the configuration that is kept with each version.
	kept keepMemory
}

// of returns the memory of a Rollout. Only that Rollout's reconcile may use it.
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

func (m *memories) forget(name types.NamespacedName) { m.byName.Delete(name) }
