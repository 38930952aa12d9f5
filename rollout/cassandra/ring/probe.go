package ring

import (
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// A Probe is a read that makes two nodes exchange messages.
type Probe struct {
	// Coordinator is the pod of the node that gets the read.
	Coordinator types.UID
	// Token is the token to read, which the other node owns.
	Token string

	from, to int
}

// WhyQuiet returns an obstacle if the restart of a node depends on two replicas that have neither
// exchanged a message nor been probed recently. A cut between them would not show in their counters.
func (r *Ring) WhyQuiet(f *Fact) *Obstacle {
	if !r.isLarge() {
		return nil
	}
	return r.findUnproven(f, func(i, j int) bool {
		p := &r.pairs[i*len(r.facts)+j]
		return !r.isRecent(p.receivedAt) && !r.isRecent(p.probedAt) && r.canProbe(f, i, j)
	})
}

// isRecent reports whether evidence from time t is new enough for a restart to begin.
func (r *Ring) isRecent(t time.Time) bool { return r.at.Sub(t) <= r.timing.Answer }

// canProbe reports whether nodes i and j can be probed before another node, f, restarts.
func (r *Ring) canProbe(f *Fact, i, j int) bool {
	can := func(n *Fact) bool { return n != f && n.IsUp() && len(n.tokens) > 0 }
	return can(&r.facts[i]) && can(&r.facts[j])
}

// Probes returns the probes that may clear an obstacle, if there are any. They cover every pair that
// the restart depends on, so that all of them have recent evidence at the next poll.
func (r *Ring) Probes(o *Obstacle) (probes []Probe) {
	if o.restarting == nil {
		return nil
	}
	// One read covers both directions. Choose the coordinator by parity to spread the load.
	coordinates := func(i, j int) bool { return (i < j) == ((i+j)%2 == 0) && r.canProbe(o.restarting, i, j) }
	for _, pair := range r.quorumPairs(o.restarting, coordinates) {
		from, to := pair[0], pair[1]
		probes = append(probes, Probe{Coordinator: r.facts[from].UID, Token: r.facts[to].tokens[0], from: from, to: to})
	}
	return probes
}

// Probed records the probes that nodes have served or refused. It must be called before the next poll.
//
// Only counters prove a connection. If a node refuses probes, its pairs rely on gossip.
func (r *Ring) Probed(probes []Probe, at time.Time) {
	for _, p := range probes {
		r.pairs[p.from*len(r.facts)+p.to].probedAt = at
		r.pairs[p.to*len(r.facts)+p.from].probedAt = at
	}
}
