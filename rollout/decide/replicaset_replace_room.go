package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// retryInterval is the shortest time between two attempts to create pods that were refused.
const retryInterval = 2 * time.Second

func (rs replacingSets) maintain() {
	rs.retryPods()
	rs.replicaSets.maintain()
}

// retryPods prompts the ReplicaSet controller to create refused pods. Under a full quota, each pod is
// refused until the one that it replaces has terminated. The controller does not notice that moment, and
// its backoff soon reaches minutes.
func (rs replacingSets) retryPods() {
	if rs.st.Record.Capacity != v1alpha1.CapacityReplace || rs.unmanaged || rs.deleting && !rs.stage.UnderWay() {
		return
	}
	if c := rs.canary; c != nil && rs.stage.GoesUp() {
		rs.retrySet(c, c.Stalled)
	}
	switch s, h := rs.stable, rs.st.History; {
	case s == nil:
	case rs.stage.UnderWay():
		rs.retrySet(s, rs.waitsSince())
	case len(h) > 0 && h[0].EndTime != nil && rs.in.Now.Sub(h[0].EndTime.Time) < rs.timeout:
		rs.retrySet(s, h[0].EndTime.Time) // A rollback ends before the canary's pods have terminated.
	}
}

// retrySet retries less often the longer a ReplicaSet has waited. since is zero if that is unknown.
func (rs replacingSets) retrySet(s *podGroup, since time.Time) {
	if !s.Refused || s.Pods >= s.Size {
		return
	}
	if !rs.in.Fresh {
		rs.prefersLive = true
		return
	}
	interval := min(max(retryInterval, rs.in.Now.Sub(since)/20), podsInterval/2)
	next := s.Retried.Add(interval)
	if !rs.in.Now.Before(next) {
		rs.do(Effect{Kind: EffectRetryPods, Name: s.Name, Revision: s.Hash, Why: "terminated pods may have left room"})
		next = rs.in.Now.Add(interval)
	}
	rs.wake(next)
}
