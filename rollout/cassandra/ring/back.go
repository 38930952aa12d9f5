package ring

import (
	"fmt"

	"github.com/weir-dev/weir/rollout/words"
)

// WhyNotBack returns the reason why a restarted node has not rejoined. It returns nil if the last two
// polls found the node up, connected to the other live nodes, and without pending hints. If hostID is
// set, the node must have that ID.
func (r *Ring) WhyNotBack(datacenter, pod, hostID string) *Obstacle {
	at := r.indexOf(datacenter, pod)
	if at < 0 {
		return notPolled(datacenter, pod)
	}
	f := &r.facts[at]
	switch {
	case f.State == Up && hostID != "" && f.HostID != hostID:
		return &Obstacle{
			Kind: WrongHost, Node: f.reference(), Lasting: true, Short: f.Name() + " to have its data",
			Message: fmt.Sprintf("%s has come back with the host ID %s instead of %s: its volume was lost, and it may lack data.", f.Name(), f.HostID, hostID),
			Remedy:  "Check that it has streamed its data from the other replicas, or run nodetool rebuild.",
		}
	case f.back && f.wasBack:
		return nil
	}
	other, kind := r.awaited(at)
	switch {
	case kind == "":
		return &Obstacle{Kind: NotConnected, Node: f.reference(), Short: f.Name() + " to stay connected", Message: f.Name() + " is back. Weir confirms this with one more poll."}
	case kind == NodeUnknown:
		return r.unknownObstacle(f)
	case kind == NodeDown:
		return &Obstacle{Kind: kind, Node: f.reference(), Short: f.Name() + " to be back", Message: f.Name() + " is not up yet" + words.Because(f.Silence) + "."}
	case kind == HintsPending:
		return &Obstacle{
			Kind: kind, Node: f.reference(), Short: f.Name() + " to get its missed writes",
			Message: fmt.Sprintf("%s still has hints for %s from its downtime.", r.facts[other].Name(), f.Name()),
		}
	case r.link(other, at) != Broken && (r.link(at, other) != Connected || !r.isClear(at, other)):
		return r.cutObstacle(at, other)
	default:
		return r.cutObstacle(other, at)
	}
}

// awaited returns the kind of obstacle that keeps a node from rejoining, or "", and the index of the
// node involved.
func (r *Ring) awaited(at int) (other int, kind Kind) {
	f := &r.facts[at]
	if f.State == Unknown && f.Ready {
		return at, NodeUnknown
	}
	if f.State != Up {
		return at, NodeDown
	}
	for i := range r.facts {
		if i == at || r.facts[i].State != Up {
			continue
		}
		if !r.reaches(at, i) {
			return i, NotConnected
		}
		// Hints reach the disk up to 10 seconds late, so also count hints from just after the node returned.
		for _, h := range r.facts[i].Answer.Hints {
			if h.HostID == f.HostID && !f.ChangedAt.IsZero() && h.Oldest.Before(f.ChangedAt.Add(r.timing.Return)) {
				return i, HintsPending
			}
		}
	}
	return at, ""
}

// reaches reports whether a node that has restarted is connected with another, in both directions.
// In a large ring, any node of the other's rack will do, unless messages are lost. The pairs that
// matter for the next restart need proof before that.
func (r *Ring) reaches(at, other int) bool {
	if !r.isLarge() {
		return r.isClear(at, other) && r.isClear(other, at)
	}
	if r.link(at, other) == Broken || r.link(other, at) == Broken {
		return false
	}
	for i := range r.facts {
		if r.link(at, i) == Connected && r.link(i, at) == Connected && r.facts[i].sharesRack(&r.facts[other]) {
			return true
		}
	}
	return false
}
