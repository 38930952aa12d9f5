package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Unreachable returns the Problem for a datacenter whose cluster could not be read. why must end with a period.
func Unreachable(datacenter, why string) Problem {
	return Problem{
		Reason: v1alpha1.ReasonBlocked, Lost: datacenter, cause: why,
		Message: "Weir cannot reach datacenter " + datacenter + ": " + why + " No node restarts until it is reachable again.",
	}
}

// WithRemedy returns p with a sentence that tells users what to do.
func (p Problem) WithRemedy(remedy string) Problem {
	p.Message, p.remedy = p.Message+" "+remedy, remedy
	return p
}

// lost returns the Problem of the first datacenter that cannot be reached, or nil.
func (d *decider) lost() *Problem {
	return firstOf(d.problems, func(p *Problem) bool { return p.Lost != "" })
}

func (d *decider) isLost(datacenter string) bool {
	return datacenter != "" && slices.ContainsFunc(d.problems, func(p Problem) bool { return p.Lost == datacenter })
}

func (d *decider) awaitRegion(p *Problem) {
	o := v1alpha1.RingObstacle{UnreachableDatacenter: p.Lost}
	d.waiting = wait{
		reason: WaitRegion, short: "datacenter " + p.Lost + " to be reachable", obstacle: o, isFault: true,
		summary: describeObstacle(o, nil), remedy: p.remedy,
		detail: "No node restarts while Weir cannot reach datacenter " + p.Lost + ": " + cmp.Or(p.cause, p.Message),
	}
}

// adoptTokens advances the sequence number past any fencing tokens that an earlier CassandraRollout left
// on newly seen StatefulSets. Otherwise every write to them would fail.
func (d *decider) adoptTokens() {
	newest := d.highestToken()
	if newest > d.old.Record.Seq && slices.ContainsFunc(d.in.Sets, func(s Set) bool { return d.statusOf(&s) == nil }) {
		d.edit().Record.Seq = newest + 1
		d.permit()
	}
}

// lostNodes returns the last known nodes of the datacenters that cannot be reached.
func (d *decider) lostNodes() []v1alpha1.CassandraNodeStatus {
	var nodes []v1alpha1.CassandraNodeStatus
	for i := range d.old.Nodes {
		if d.isLost(d.old.Nodes[i].Datacenter) {
			nodes = append(nodes, d.old.Nodes[i])
			nodes[len(nodes)-1].State = stateUnknown
		}
	}
	return nodes
}
