package ring

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/rollout/words"
)

// IsUnproven reports whether the obstacle is a pair of nodes that is not known to be connected, or
// to be cut off.
func (o *Obstacle) IsUnproven() bool { return o != nil && o.Kind == NotConnected && !o.IsFault }

// whyCut finds a pair of nodes that is broken, or else one that may be.
func (r *Ring) whyCut(except *exceptions) *Obstacle {
	from, to := -1, -1
	for i := range r.facts {
		for j := range r.facts {
			switch {
			case i == j, r.isClear(i, j), except.has(i), except.has(j):
			case r.link(i, j) == Broken:
				return r.sayCut(i, j)
			case from < 0:
				from, to = i, j
			}
		}
	}
	if from < 0 || except.unproven {
		return nil
	}
	return r.sayCut(from, to)
}

// whyUnproven finds two replicas that are not known to be connected, although they would have to
// form a quorum without a node of some rack. All nodes of a rack need the same proof, so a quiet ring
// waits for gossip once, and not before each restart.
func (r *Ring) whyUnproven(at int, except *exceptions) *Obstacle {
	if !r.isLarge() || except.unproven {
		return nil
	}
	f := &r.facts[at]
	among := func(nodes []int) *Obstacle {
		for _, i := range nodes {
			for _, j := range nodes {
				if i != j && r.link(i, j) != Connected && !except.has(i) && !except.has(j) &&
					r.facts[i].Datacenter == f.Datacenter && r.facts[j].Datacenter == f.Datacenter {
					o := r.sayCut(i, j)
					o.Message += " They may have to form a quorum. Without requests between them, gossip takes minutes to show that."
					return o
				}
			}
		}
		return nil
	}
	anywhere := among(r.nodesOf(f.Datacenter))
	if anywhere == nil {
		return nil
	}
	inRack := func(i int) bool { return r.facts[i].sharesRack(f) }
	for _, k := range r.replications(f.Datacenter) {
		ranges := r.ranges(k, f.Datacenter)
		if ranges == nil {
			return anywhere
		}
		for _, replicas := range ranges {
			others := slices.DeleteFunc(slices.Clone(replicas), inRack)
			if len(others) == len(replicas) {
				continue
			}
			if len(others) < len(replicas)-1 {
				others = replicas // While one of the rack restarts, another is needed.
			}
			if o := among(others); o != nil {
				return o
			}
		}
	}
	return nil
}

// sayCut says that messages from one node do not reach another, as far as is known.
func (r *Ring) sayCut(i, j int) *Obstacle {
	from, to, p := &r.facts[i], &r.facts[j], &r.pairs[i*len(r.facts)+j]
	o := &Obstacle{Kind: NotConnected, Short: from.Name() + " and " + to.Name() + " to connect", Since: p.heardAt}
	if r.link(i, j) != Broken {
		o.Message = fmt.Sprintf("It is not known yet whether messages from %s reach %s: none were counted%s.", from.Name(), to.Name(), words.Since(p.heardAt))
		return o
	}
	sent := "although it tried to connect"
	if p.unheard > 0 {
		sent = "although it sent " + words.Count(int32(min(p.unheard, 1e9)), "message")
	}
	o.Message = fmt.Sprintf("%s has received nothing from %s since %s, %s. Gossip may report both as UN, since it learns that from other nodes.",
		to.Name(), from.Name(), words.Clock(p.heardAt), sent)
	o.Remedy, o.IsFault = "Check the network between them, on port 7000 or 7001.", true
	return o
}
