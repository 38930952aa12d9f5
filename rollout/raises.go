package rollout

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// raises remembers for which exposure this process last raised the routes of each Rollout.
// By that the core knows a split that a tool took away before any pass saw it. A restart
// forgets it, and then one such rewrite is not counted. The zero value is ready for use.
type raises struct {
	byName sync.Map
}

// raise is what is remembered. The UID tells a Rollout from an earlier one of its name.
type raise struct {
	uid         types.UID
	exposureSeq int64
}

// remember that the routes have the exposure that the Rollout's record allows.
func (r *raises) remember(rollout *v1alpha1.Rollout) {
	r.byName.Store(client.ObjectKeyFromObject(rollout), raise{rollout.UID, rollout.Status.Record.ExposureSeq})
}

// last is the exposureSeq of the last raise, or 0.
func (r *raises) last(rollout *v1alpha1.Rollout) int64 {
	stored, _ := r.byName.Load(client.ObjectKeyFromObject(rollout))
	if last, ok := stored.(raise); ok && last.uid == rollout.UID {
		return last.exposureSeq
	}
	return 0
}

// forget a Rollout that is gone.
func (r *raises) forget(name types.NamespacedName) { r.byName.Delete(name) }
