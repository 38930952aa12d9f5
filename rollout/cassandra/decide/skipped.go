package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// pendingApprovals returns the approval gates of the spec that the release has yet to pass, in
// this datacenter and in later ones. A lost region counts as done only if the release is past it.
func (d *decider) pendingApprovals() []string {
	if d.stage() != v1alpha1.StageProgressing || d.st.Release.Finishing {
		return nil
	}
	var names []string
	add := func(gates *v1alpha1.Gates, recorded []v1alpha1.GateStatus) {
		for _, approval := range approvalsOf(gates) {
			passed := slices.ContainsFunc(recorded, func(g v1alpha1.GateStatus) bool {
				return g.Type == v1alpha1.GateApproval && g.Name == approval.Name && g.State == v1alpha1.GatePassed
			})
			if !passed {
				names = gate.AddNames(names, approval.Name)
			}
		}
	}
	spec, r, here := &d.in.Rollout.Spec, &d.st.Release, d.st.Datacenter
	isDone := func(name string) bool {
		_, _, old := d.count(name)
		return old == 0 && !d.owesGates(name) && (d.isEarlier(name) || slices.Contains(d.passed().Datacenters, name))
	}
	others := slices.DeleteFunc(slices.Clone(d.datacenters()), func(dc v1alpha1.CassandraDatacenter) bool {
		return dc.Name == here || d.isReverting(dc.Name) // A revert has no gates.
	})
	first := !slices.ContainsFunc(others, func(dc v1alpha1.CassandraDatacenter) bool { return isDone(dc.Name) })
	if !d.isReverting(here) {
		add(&v1alpha1.Gates{Approvals: d.missedApprovals()}, r.Gates)
		if r.StepIndex == atEntry && d.isGuarded(here, !first) || d.isBetweenEdited() {
			add(spec.Between, r.Gates)
		}
		steps := d.steps()
		for i, passed := range d.passedSteps(steps) {
			if !passed {
				add(steps[i].Gates, r.Gates)
			}
		}
		first = false
	}
	for _, dc := range others {
		if isDone(dc.Name) {
			continue
		}
		if d.isGuarded(dc.Name, !first) {
			add(spec.Between, nil)
		}
		for _, step := range Steps(spec, dc.Name) {
			add(step.Gates, nil)
		}
		first = false
	}
	return names
}

// noteRemovedApprovals records the pending approvals that a change of the spec has taken away.
func (d *decider) noteRemovedApprovals() {
	if d.stage() != v1alpha1.StageProgressing || d.st.ObservedGeneration == d.in.Rollout.Generation {
		return
	}
	for _, name := range gate.Without(d.st.Release.PendingApprovals, d.pendingApprovals()) {
		d.skip(name, gate.ReasonApprovalRemoved, "a change of the spec removed it")
		r := &d.edit().Release
		r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), func(g v1alpha1.GateStatus) bool { return g.Type == v1alpha1.GateApproval && g.Name == name })
	}
}

// notePromotedApprovals records the approvals of a step that a promotion skips.
func (d *decider) notePromotedApprovals(gates []v1alpha1.ApprovalGate) {
	for _, name := range d.approvals.Lacking(gates, d.st.Release.Gates) {
		d.skip(name, gate.ReasonApprovalSkipped, words.Line(d.st.Release.Command.Username)+" promoted the release")
	}
}

// skip records that the release continues without an approval.
func (d *decider) skip(name, reason, why string) {
	if all := gate.AddNames(d.st.Release.SkippedApprovals, name); len(all) > len(d.st.Release.SkippedApprovals) {
		d.edit().Release.SkippedApprovals = all
		d.event(EventWarning, reason, "Release", fmt.Sprintf("Release %d continues without approval %s: %s", d.st.Release.Number, name, why))
	}
}
