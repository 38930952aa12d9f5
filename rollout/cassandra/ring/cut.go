package ring

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

const cutRemedy = "Check the network between them, on port 7000 or 7001."

// IsUnproven reports whether o is about two nodes whose connection is neither proven nor known to be broken.
func (o *Obstacle) IsUnproven() bool { return o != nil && o.Kind == NotConnected && !o.IsFault }

// whyCut returns an obstacle for a broken connection, or else for an unproven one.
func (r *Ring) whyCut(except *exceptions) *Obstacle {
	from, to := -1, -1
	for i := range r.facts {
		for j := range r.facts {
			switch {
			case i == j, r.isClear(i, j), except.has(i), except.has(j):
			case r.link(i, j) == Broken:
				return r.cutObstacle(i, j)
			case from < 0:
				from, to = i, j
			}
		}
	}
	if from < 0 || except.unproven {
		return nil
	}
	return r.cutObstacle(from, to)
}

// whyUnproven returns an obstacle if the restart of a node depends on two replicas that are not known
// to be connected.
func (r *Ring) whyUnproven(f *Fact, except *exceptions) *Obstacle {
	if !r.isLarge() || except.unproven {
		return nil
	}
	return r.findUnproven(f, func(i, j int) bool { return r.link(i, j) != Connected && !except.has(i) && !except.has(j) })
}

// findUnproven returns an obstacle for the first of the quorum pairs of f that lacks proof, or nil.
func (r *Ring) findUnproven(f *Fact, lacksProof func(i, j int) bool) *Obstacle {
	pairs := r.quorumPairs(f, lacksProof)
	if len(pairs) == 0 {
		return nil
	}
	from, to := pairs[0][0], pairs[0][1]
	o := r.cutObstacle(from, to)
	o.Message += " They may have to form a quorum, so Weir tests them by reading system_traces.sessions at consistency ALL. " +
		"If the nodes refuse that, it waits for gossip, which takes minutes."
	if !r.isRecent(r.pairs[from*len(r.facts)+to].probedAt) { // Do not repeat a refused probe at every poll.
		o.restarting = f
	}
	return o
}

// quorumPairs returns the senders and receivers that match, and that may have to form a quorum without
// a node in the rack of f. If the token ranges are unknown, any two nodes of the datacenter may.
func (r *Ring) quorumPairs(f *Fact, match func(i, j int) bool) (pairs [][2]int) {
	nodes := r.nodesOf(f.Datacenter)
	for _, i := range nodes {
		for _, j := range nodes {
			if i != j && match(i, j) {
				pairs = append(pairs, [2]int{i, j})
			}
		}
	}
	if len(pairs) == 0 {
		return nil
	}
	needed := make([]bool, len(r.pairs))
	inRack := func(i int) bool { return r.facts[i].sharesRack(f) }
	for _, k := range r.replications(f.Datacenter) {
		ranges := r.ranges(k, f.Datacenter)
		if ranges == nil {
			return pairs
		}
		for _, replicas := range ranges {
			others := slices.DeleteFunc(slices.Clone(replicas), inRack)
			if len(others) == len(replicas) {
				continue
			}
			if len(others) < len(replicas)-1 {
				others = replicas // The rack has several replicas, and the quorum needs one of them.
			}
			for _, i := range others {
				for _, j := range others {
					needed[i*len(r.facts)+j] = true
				}
			}
		}
	}
	return slices.DeleteFunc(pairs, func(p [2]int) bool { return !needed[p[0]*len(r.facts)+p[1]] })
}

// cutObstacle returns the obstacle for a broken or unproven connection from node i to node j.
func (r *Ring) cutObstacle(i, j int) *Obstacle {
	from, to, p := &r.facts[i], &r.facts[j], &r.pairs[i*len(r.facts)+j]
	o := &Obstacle{Kind: NotConnected, Node: from.reference(), Receiver: to.reference(), Short: from.Name() + " and " + to.Name() + " to connect", Since: p.receivedAt}
	if r.link(i, j) != Broken {
		o.Message = fmt.Sprintf("It is not known yet whether messages from %s reach %s: none were counted lately.", from.Name(), to.Name())
		return o
	}
	sent := "although it tried to connect"
	if p.lost > 0 {
		sent = "although it sent " + words.Count(int32(min(p.lost, 1e9)), "message")
	}
	o.Message = fmt.Sprintf("%s has received nothing from %s since %s, %s. Gossip may report both as UN, since it learns that from other nodes.",
		to.Name(), from.Name(), words.Moment(p.receivedAt), sent)
	o.Remedy, o.IsFault = cutRemedy, true
	return o
}

// WhyStillCut returns an obstacle for a connection that was found broken earlier, if nothing has been proven
// about it since. Otherwise it returns nil.
func (r *Ring) WhyStillCut(from, to v1alpha1.PodReference) *Obstacle {
	i, j := r.indexOf(from.Datacenter, from.Name), r.indexOf(to.Datacenter, to.Name)
	if i < 0 || j < 0 || r.link(i, j) != Unproven {
		return nil
	}
	o := r.cutObstacle(i, j)
	o.Message = fmt.Sprintf("As far as Weir can tell, %s has received nothing from %s since the cut was found.", r.facts[j].Name(), r.facts[i].Name())
	o.Remedy, o.IsFault = cutRemedy, true
	return o
}
