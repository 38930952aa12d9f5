package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// freeze returns the Freeze that keeps nodes from getting a new template, or nil. A release can pick up
// templates while it runs, so it counts as new until it has updated a node to the newest ones.
func (d *decider) freeze() *gate.Freeze {
	switch r := &d.st.Release; {
	case r.ExpeditedBy != "":
		return nil
	case r.UpdateStarted:
		return d.in.Freezes.NoGrowth
	default:
		return d.in.Freezes.NoStart
	}
}

// awaitFreeze reports whether the release is frozen, and if so waits.
func (d *decider) awaitFreeze() bool {
	f := d.freeze()
	if f != nil {
		d.awaitEndOf(f)
	}
	return f != nil
}

func (d *decider) awaitEndOf(f *gate.Freeze) {
	d.wake(d.in.Freezes.Until)
	d.waiting = wait{
		reason: WaitFrozen, short: f.WaitingFor, until: f.End, summary: "The release is frozen",
		detail:   words.Join(" ", fmt.Sprintf("It waits for %s (%s).", cmp.Or(f.Event, f.WaitingFor), words.Plain(f.Reason)), d.describeDownNodes()),
		decision: "A user with the verb expedite can go on now with " + d.command("expedite") + ".",
	}
}

// isReturn reports whether a StatefulSet has its stable template, or the one before. From is empty if
// Weir has seen no other template. k may be nil.
func isReturn(k *v1alpha1.StatefulSetStatus) bool {
	return k != nil && (k.From == "" || k.Revision == k.From || k.Revision == k.PreviousRevision)
}

// isReturning reports whether a node waits for a template that no Freeze stops.
func (d *decider) isReturning(n *node) bool { return isReturn(d.statusOf(n.set)) && d.isOld(n) }

// onlyGoesForward reports whether a Freeze applies to all that the release has left to do.
func (d *decider) onlyGoesForward() bool {
	if d.hasOld() {
		return !slices.ContainsFunc(d.nodes, func(n node) bool { return d.isReturning(&n) })
	}
	// Like a pause, a Freeze of all progress also stops the last gates.
	return d.in.Freezes.NoGrowth != nil && slices.ContainsFunc(d.in.Sets, func(s Set) bool {
		k := d.statusOf(&s)
		return k != nil && !isReturn(k) && !k.HasFailed()
	})
}

// unfrozenDatacenter returns a datacenter with returning nodes if a Freeze stops other nodes, or else "". It
// prefers the current one.
func (d *decider) unfrozenDatacenter() (datacenter string) {
	if d.freeze() == nil || !slices.ContainsFunc(d.nodes, func(n node) bool { return d.isOld(&n) && !d.isReturning(&n) }) {
		return ""
	}
	for i := range d.nodes {
		if n := &d.nodes[i]; d.isReturning(n) && (datacenter == "" || n.set.Datacenter == d.st.Datacenter) {
			datacenter = n.set.Datacenter
		}
	}
	return datacenter
}

// noteExpedited records an expedite command. It lasts through all datacenters, until a template changes.
func (d *decider) noteExpedited() {
	if a := d.approvals.Command(v1alpha1.ActionExpedite); a != nil && d.st.Release.ExpeditedBy == "" {
		r := &d.edit().Release
		r.ExpeditedBy = gate.CommandOf(a).Username
		d.event(EventNormal, "Expedited", "Release", fmt.Sprintf("%s has exempted release %d from Freezes and the wait for templates", r.ExpeditedBy, r.Number))
	}
}
