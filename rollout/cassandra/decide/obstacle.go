package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/words"
)

// whyStay returns the reason why a restarting node must stay up, or nil.
func (d *decider) whyStay(n *node, r *v1alpha1.RestartingNode) *ring.Obstacle {
	k, problem := d.statusOf(n.set), d.whyProblem(r.Purpose)
	switch {
	case r.Purpose == v1alpha1.RestartUpdate && (k.Revision != r.Revision || k.Partition == nil && !r.Pinned),
		r.Purpose == v1alpha1.RestartRecovery && k.Revision != r.Revision:
		return &ring.Obstacle{Short: "the newest template", Message: "StatefulSet " + n.set.Name + " has a newer template."}
	case r.Purpose == v1alpha1.RestartRecovery && n.pod.Ready:
		return &ring.Obstacle{Short: n.title() + " to be back", Message: n.title() + " has recovered without a restart."}
	case !n.pod.Ready && (r.Purpose == v1alpha1.RestartRecovery || d.isDown(n)):
		return nil // The node serves no requests anyway.
	case (r.Purpose == v1alpha1.RestartUpdate || r.Purpose == v1alpha1.RestartRequest) && d.in.Rollout.Spec.Paused,
		r.Purpose == v1alpha1.RestartRollback && n.pod.Ready && d.isRollbackPaused():
		return &ring.Obstacle{Short: "spec.paused to be false", Message: "The release is paused."}
	case r.Purpose == v1alpha1.RestartUpdate && !isReturn(k) && d.in.Freezes.NoGrowth != nil && d.freeze() != nil:
		return &ring.Obstacle{Short: d.freeze().WaitingFor, Message: "The release is frozen."}
	case problem != nil:
		return problem
	}
	if r.Purpose == v1alpha1.RestartUpdate && d.st.Upgrade != nil {
		if o := d.in.Ring.WhyRepairing(); o != nil {
			return o
		}
	}
	return cmp.Or(d.in.Ring.Obstacle(n.set.Datacenter, n.name, d.restartTerms(n, r)), d.whyCrashing(n))
}

// restartTerms returns the options of the ring's safety check for a restart that has begun.
func (d *decider) restartTerms(n *node, r *v1alpha1.RestartingNode) ring.Terms {
	terms := d.terms(r.Purpose)
	// An unready node may still serve requests, so all other nodes must be healthy.
	terms.Asked = terms.Asked || !n.pod.Ready
	if len(d.st.RestartingWith) > 0 {
		for _, other := range d.st.RestartingNodes() {
			if other.Pod != r.Pod {
				terms.With = append(terms.With, other.Pod)
			}
		}
	}
	return terms
}

// whyProblem returns the first problem that forbids a kind of restart, or nil.
func (d *decider) whyProblem(purpose v1alpha1.RestartPurpose) *ring.Obstacle {
	if at := slices.IndexFunc(d.problems, func(p Problem) bool { return p.forbids(purpose) }); at >= 0 {
		return &ring.Obstacle{Kind: hasProblem, Short: "a problem to be fixed", Message: d.problems[at].Message}
	}
	return nil
}

// terms returns the options of the ring's safety check for a kind of restart.
func (d *decider) terms(purpose v1alpha1.RestartPurpose) ring.Terms {
	return ring.Terms{
		AllowUnavailable: d.in.Rollout.Spec.AllowUnavailable, Asked: purpose == v1alpha1.RestartRequest, Rollback: purpose == v1alpha1.RestartRollback,
	}
}

// whyWait returns the reason why a restart of n cannot begin now, or nil.
func (d *decider) whyWait(n *node, purpose v1alpha1.RestartPurpose) *ring.Obstacle {
	if o := d.whyProblem(purpose); o != nil {
		return o
	}
	if o := d.in.Ring.Obstacle(n.set.Datacenter, n.name, d.terms(purpose)); o != nil {
		return o
	}
	if o := d.in.Ring.Late(n.set.Datacenter, n.name); o != nil {
		return o
	}
	return cmp.Or(d.whyCrashing(n), d.whyPause(n))
}

// awaitProbes reports whether quiet replicas must be probed before a node restarts, and waits if so.
// It is the last check before a restart, because its evidence expires within seconds.
func (d *decider) awaitProbes(n *node) bool {
	why := d.in.Ring.WhyQuiet(d.fact(n))
	if why != nil {
		d.awaitRing(why, n.title()+" cannot restart yet.")
	}
	return why != nil
}

// whyPause returns an obstacle if another node has not been ready for long enough, even if Weir did not
// restart it. The obstacle names the node with the longest wait.
func (d *decider) whyPause(n *node) (o *ring.Obstacle) {
	least, until := d.in.Rollout.Spec.PauseAfterNode.Or(0), d.in.Now
	for i := range d.nodes {
		other := &d.nodes[i]
		pause := max(least, other.set.MinReady)
		if pause == 0 || other == n {
			continue
		}
		if f := d.fact(other); f != nil && f.ChangedAt.Add(pause).After(until) {
			until = f.ChangedAt.Add(pause)
			o = &ring.Obstacle{
				Kind: WarmingUp, Node: other.pods()[0], Until: until,
				Short:   other.title() + " to warm up",
				Message: fmt.Sprintf("%s must be ready for %s first.", other.title(), words.Span(pause)),
			}
		}
	}
	d.wake(until)
	return o
}

// isDown reports whether a node is known to be down.
func (d *decider) isDown(n *node) bool {
	f := d.fact(n)
	return f != nil && f.State == ring.Down
}
