package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// A node that keeps crashing looks healthy between its crashes. If a neighbor restarted then, the next crash would
// cost the quorum.

const (
	// repeatedCrashes is the number of crashes from which another one is likely.
	repeatedCrashes = 2
	// shortRun is the longest time between two crashes that counts as a crash loop.
	shortRun = 30 * time.Minute
)

// provenAt returns when a node that has crashed repeatedly will have been up for long enough. It is zero for
// other nodes.
func (d *decider) provenAt(n *node) time.Time {
	f := d.fact(n)
	if f == nil || n.pod == nil || n.pod.Terminating || d.restartOf(n) != nil {
		return time.Time{}
	}

	exit := n.pod.Exit
	hasRestarted := n.pod.Restarts >= repeatedCrashes && !exit.Ended.IsZero()
	if !hasRestarted && f.Outages < repeatedCrashes {
		return time.Time{}
	}

	up := later(d.readyChangedAt(n, f), exit.Ended)
	uptime := d.waits.Ill

	// A node that crashes every ten minutes proves nothing in five. The crashes of an updated node are a finding
	// instead, which a user can accept.
	if run := exit.Ended.Sub(exit.Started); hasRestarted && run < shortRun && !d.hasChange(n) {
		uptime = max(uptime, run+run/4)
	}

	return up.Add(uptime)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}

	return b
}

// whyCrashing returns an obstacle if another node in the datacenter of n keeps crashing, or nil.
func (d *decider) whyCrashing(n *node) (o *ring.Obstacle) {
	until := d.in.Now
	for i := range d.nodes {
		other := &d.nodes[i]
		if other == n || other.set.Datacenter != n.set.Datacenter {
			continue
		}

		if proven := d.provenAt(other); proven.After(until) {
			until = proven
			o = &ring.Obstacle{
				Kind: WarmingUp, Node: other.pods()[0], Until: until, Short: other.title() + " to stay up",
				Message: other.title() + " has crashed repeatedly. Another crash during a restart could cost the quorum.",
				Remedy:  "If it goes on crashing, repair it, or push a template that fixes it.",
			}
		}
	}

	d.wake(until)

	return o
}

// crashingOldNode returns an old node of the current datacenter that does not stay up although the release has given
// it time, or nil. It prefers one that is down.
func (d *decider) crashingOldNode() (found *node) {
	due := d.changedAt(d.st.Datacenter).Add(d.waits.Ill)
	for i := range d.nodes {
		n := &d.nodes[i]
		if n.set.Datacenter != d.st.Datacenter || !d.provenAt(n).After(d.in.Now) || !d.isOld(n) {
			continue
		}

		if d.fact(n).Outages < repeatedCrashes {
			continue // Its restarts may be the failed starts of a single outage, such as a full disk.
		}

		lastCrash := n.pod.Exit.Ended
		if n.set.Operated { // The pod that showed it is gone.
			lastCrash = later(lastCrash, n.pod.CreatedAt)
		}
		if lastCrash.After(due) && (found == nil || d.isDown(n)) {
			found = n
		}
	}

	return found
}

// updateCrashingFirst offers the new template to a node that keeps its neighbors from restarting, and reports whether
// the release waits for that. The node gets the template at its next crash, so that no running node is taken down.
func (d *decider) updateCrashingFirst() bool {
	n := d.crashingOldNode()
	if n == nil {
		return false
	}

	d.wake(d.provenAt(n))
	if !d.isReturning(n) && d.awaitFreeze() {
		return true
	}
	if !d.acceptVersion(n) || !d.acceptFormats() {
		return true
	}

	message := n.title() + " keeps crashing, so no other node of its datacenter restarts until it has stayed up for at least " +
		words.Span(d.waits.Ill) + ". With your approval it gets the new template first, at its next crash."
	if !d.requireApproval(v1alpha1.GateUnhealthy, message) {
		return true
	}
	if !d.isDown(n) || n.pod.Ready || n.pod.Terminating {
		return false
	}

	d.restart(n, v1alpha1.RestartRecovery, d.statusOf(n.set).Revision, *gate.Second(d.in.Now))
	d.event(EventNormal, "CureStarted", "Restart", n.title()+" has crashed again. It gets the newest template")

	return true
}
