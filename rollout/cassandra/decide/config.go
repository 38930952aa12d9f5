package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// trackConfig records the time during which the ConfigMaps and Secrets of s may have had the content of a
// template that is gone. Tools such as Helm edit them in place, together with the template.
func (d *decider) trackConfig(s *Set) {
	k, was := d.statusOf(s), d.old.StatefulSet(s.Datacenter, s.Name)
	if k == nil || !s.Observed {
		return
	}
	if s.queued != "" {
		d.trackQueuedConfig(s)
		return
	}
	isReplaced := was != nil && was.Revision != k.Revision
	if isReplaced {
		k = d.editSet(s)
		k.QueuedAt = nil // The template of the release is gone too, so pushedAt applies.
	}
	isWithdrawn := k.QueuedAt != nil && k.RevertedAt == nil
	switch {
	case len(s.Unheld) > 0 && k.PushedAt == nil && hasNewTemplate(k):
		d.editSet(s).PushedAt = d.pushTime(s)
	case k.PushedAt == nil, s.UpdateRevision != k.Revision:
	case len(s.Unheld) > 0 && (isReplaced || isWithdrawn) && s.runs(k.Revision):
		d.editSet(s).RevertedAt = gate.Second(d.in.Now.Add(clockSkew))
	case slices.ContainsFunc(s.Pods, func(p Pod) bool { return d.hasRevertedConfig(&node{set: s, pod: &p}) }):
		// This includes condemned pods, which stay if the StatefulSet is scaled up again.
	case k.From == "":
		k = d.editSet(s)
		k.PushedAt, k.QueuedAt, k.RevertedAt = nil, nil, nil
	case k.RevertedAt != nil, k.QueuedAt != nil:
		k = d.editSet(s)
		k.QueuedAt, k.RevertedAt = nil, nil
	}
}

// trackQueuedConfig is trackConfig for a StatefulSet with a queued template.
func (d *decider) trackQueuedConfig(s *Set) {
	switch k := d.statusOf(s); {
	case k.RevertedAt != nil: // Nodes have yet to restart for an earlier revert.
		k = d.editSet(s)
		k.QueuedAt, k.RevertedAt = cmp.Or(k.QueuedAt, k.PushedAt), nil
	case k.QueuedAt == nil && len(s.Unheld) > 0:
		k = d.editSet(s)
		k.QueuedAt = d.pushTime(s)
		k.PushedAt = cmp.Or(k.PushedAt, k.QueuedAt)
	}
}

// pushTime returns when s got its newest template. The controller may have been down then.
func (d *decider) pushTime(s *Set) *metav1.Time {
	if !s.ChangedAt.IsZero() && s.ChangedAt.Before(d.in.Now) {
		return gate.Second(s.ChangedAt)
	}
	return gate.Second(d.in.Now)
}

// hasRevertedConfig reports whether n has the newest template, but may have read the configuration of
// another. Without Weir, the revert would have replaced its pod.
func (d *decider) hasRevertedConfig(n *node) bool {
	k := d.statusOf(n.set)
	if k == nil || k.PushedAt == nil || k.RevertedAt == nil || !n.isNew() || n.pod.Terminating {
		return false
	}
	// A ConfigMap is usually written before the template. Init containers read it only once for each pod.
	isBetween := func(t time.Time) bool {
		return !t.Before(cmp.Or(k.QueuedAt, k.PushedAt).Add(-d.waits.Settle)) && t.Before(k.RevertedAt.Time)
	}
	return isBetween(n.pod.CreatedAt) || isBetween(n.pod.StartedAt)
}

// reloadConfig restarts a node that may run with reverted configuration, and reports whether it did. If such a
// node has to wait, it sets the reason.
func (d *decider) reloadConfig() bool {
	var starting *node
	for i := range d.nodes {
		n := &d.nodes[i]
		if !d.hasRevertedConfig(n) {
			continue
		}
		k := d.statusOf(n.set)
		if k.HasFailed() || n.set.queued != "" || k.From != k.Revision && n.set.next(n.ordinal) != k.Revision {
			continue // Other pods must not get this template, and this one must not read newer content.
		}
		message := fmt.Sprintf("%s has to restart, because it may have read %s before the revert", n.title(), words.List(n.set.Unheld, 3))
		switch until, why := k.RevertedAt.Add(d.waits.Settle), d.whyWait(n, v1alpha1.RestartRollback); {
		case d.in.Rollout.Spec.Paused:
			d.awaitResume("The restart of "+n.title()+" is paused", message+".")
		case d.in.Now.Before(until):
			d.wake(until)
			d.waiting = wait{reason: WaitSettle, short: "templates to settle", until: until, detail: message + "."}
		case !n.pod.Ready && !d.cannotStart(n):
			starting = n
		case why != nil && !d.isDown(n):
			d.awaitRing(why, message+".")
		case n.pod.Ready && d.in.Ring.WhyUnhealthy(-1) == nil && d.awaitProbes(n):
		default:
			since := *gate.Second(d.in.Now)
			if entry := d.downEntry(n); entry != nil && !entry.MissedWrites {
				since = entry.Since
			}
			d.restart(n, v1alpha1.RestartRollback, k.Revision, since)
			d.restartOf(n).Attempt = lastAttempt
			d.event(EventNormal, "ConfigurationReverted", "Restart", message)
			return true
		}
	}
	if starting != nil { // The other nodes wait for this one.
		d.awaitStart(starting)
	}
	return false
}

// awaitStart waits for an unready node with reverted configuration. Only a user may end its process.
func (d *decider) awaitStart(n *node) {
	reason := WaitRing
	if entry := d.downEntry(n); entry != nil && !entry.MissedWrites {
		reason = WaitHeld
	}
	d.waiting = wait{
		reason: reason, short: n.title() + " to be ready", pods: n.pods(), obstacle: v1alpha1.RingObstacle{Type: string(ring.NodeDown)},
		summary: "Node " + n.title() + " is not ready",
		detail:  "It may have read " + words.List(n.set.Unheld, 3) + " before the revert. Weir restarts it once it is ready, because it may be replaying its commit log.",
		remedy:  "If it is stuck, run " + d.command("restart", "--node", n.name) + ".",
	}
}

// revertsFirst reports whether nodes still have a reverted template, and no fault keeps them from restarting.
// They are more urgent than the nodes that may only have its configuration.
func (d *decider) revertsFirst() bool {
	if !slices.ContainsFunc(d.nodes, func(n node) bool { return d.isGoingBack(&n) }) {
		return false
	}
	o := d.in.Ring.WhyUnhealthy(-1)
	return len(d.st.Ill) == 0 && (o == nil || !o.IsFault)
}

// editedConfig returns the ConfigMaps and Secrets that were edited along with the new template of s. Its old template
// reads the same edit, so that a failure with that template says nothing in favor of the change.
func (d *decider) editedConfig(s *Set) []string {
	if k := d.statusOf(s); hasNewTemplate(k) {
		return k.EditedConfig
	}

	return nil
}

// configRemedy returns the advice to restore what a new template of s may have brought along, or "".
func (d *decider) configRemedy(s *Set) string {
	if edited := d.editedConfig(s); len(edited) > 0 {
		return "Restore the previous content of " + words.List(edited, 3) + ", which every node that restarts reads, even with its old template."
	}
	if len(s.Unheld) > 0 && hasNewTemplate(d.statusOf(s)) {
		return "If you have edited " + words.List(s.Unheld, 3) + ", restore the previous content, which the old template reads too."
	}

	return ""
}

// adviseOnConfig names the ConfigMaps and Secrets to restore if a node cannot start, or their change has failed.
func (d *decider) adviseOnConfig(w *wait) {
	s := firstOf(d.in.Sets, func(s *Set) bool { return len(d.editedConfig(s)) > 0 && d.statusOf(s).HasFailed() })
	if n := firstOf(d.nodes, func(n *node) bool { return d.downEntry(n) != nil && d.cannotStart(n) }); n != nil && d.configRemedy(n.set) != "" {
		s = n.set
	}

	if s != nil {
		w.remedy = words.Join(" ", d.configRemedy(s), w.remedy)
	}
}

// hasReadEdit reports whether the process that has last exited in the pod of n may have read the edited configuration.
func (d *decider) hasReadEdit(n *node) bool {
	k := d.statusOf(n.set)
	if len(d.editedConfig(n.set)) == 0 || k.PushedAt == nil {
		return false
	}

	return !d.exitOf(n).Started.Before(k.PushedAt.Add(-d.waits.Settle))
}
