package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Unreachable returns the Problem for a datacenter whose cluster could not be read. why must end with a period.
func Unreachable(datacenter, why string) Problem {
	return Problem{
		Reason: v1alpha1.ReasonBlocked, Lost: datacenter,
		Message: "Weir cannot reach datacenter " + datacenter + ": " + why + " No node restarts until it is reachable again.",
	}
}

// lost returns the Problem of the first datacenter that cannot be reached, or nil.
func (d *decider) lost() *Problem {
	if at := slices.IndexFunc(d.problems, func(p Problem) bool { return p.Lost != "" }); at >= 0 {
		return &d.problems[at]
	}
	return nil
}

func (d *decider) isLost(datacenter string) bool {
	return datacenter != "" && slices.ContainsFunc(d.problems, func(p Problem) bool { return p.Lost == datacenter })
}

func (d *decider) awaitRegion(p *Problem) {
	d.await(WaitRegion, "datacenter "+p.Lost+" to be reachable", p.Message)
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

// awaitFix blocks the release, and returns true, while an earlier datacenter has a failed template. A
// template that arrived after the failure, for example in an unreachable region, is not marked as failed
// but may be the same change.
func (d *decider) awaitFix() bool {
	here := d.st.Datacenter
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if k := d.statusOf(s); k != nil && k.FailedRevision == k.Revision && d.isEarlier(s.Datacenter) && d.hasTemplateToTry() && !d.checkPromoted() {
			d.await(WaitHeld, "a fix in "+s.Datacenter, fmt.Sprintf(
				"%s still has a template that failed, and the new template of %s may be the same change. Revert or fix it in %[2]s first, then in %[1]s. To update %[2]s anyway, without gates, run %[3]s.",
				s.Datacenter, here, words.Command("promote", d.reference())))
			return true
		}
	}
	return false
}
