package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// awaitFreeze reports whether a Freeze keeps nodes from getting a new template, and if so waits. A release
// can pick up templates while it runs, so it counts as new until it has updated a node to the newest ones.
func (d *decider) awaitFreeze() bool {
	f := d.in.Freezes.NoStart
	if d.st.Release.UpdateStarted {
		f = d.in.Freezes.NoGrowth
	}
	if f == nil || d.st.Release.ExpeditedBy != "" {
		return false
	}
	d.wake(d.in.Freezes.Until)
	d.await(WaitFrozen, f.WaitingFor, fmt.Sprintf("It waits for %s (%s).%s To go on now, run %s.",
		f.WaitingFor, words.Line(f.Reason), d.describeDownNodes(), words.Command("expedite", d.reference())))
	return true
}

// onlyGoesForward reports whether nodes wait for a template, and none of them for a revert.
func (d *decider) onlyGoesForward() bool {
	return d.hasOld() && !slices.ContainsFunc(d.nodes, func(n node) bool { return d.isGoingBack(&n) })
}

// noteExpedited records an expedite command. It lasts through all datacenters, until a template changes.
func (d *decider) noteExpedited() {
	if a := d.approvals.Command(v1alpha1.ActionExpedite); a != nil && d.st.Release.ExpeditedBy == "" {
		r := &d.edit().Release
		r.ExpeditedBy = gate.CommandOf(a).Username
		d.event(EventNormal, "Expedited", "Release", fmt.Sprintf("%s has exempted release %d from Freezes", r.ExpeditedBy, r.Number))
	}
}
