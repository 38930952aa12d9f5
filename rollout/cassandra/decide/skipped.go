package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// pendingApprovals returns the approval gates of the spec that the release has yet to pass, in
// this datacenter and in later ones. It reads only the status, so a lost region changes nothing.
func (d *decider) pendingApprovals() []string {
	if d.stage() != v1alpha1.StageProgressing {
		return nil
	}
	var names []string
	add := func(gates *v1alpha1.Gates, recorded []v1alpha1.GateStatus) {
		if gates == nil {
			return
		}
		for i := range gates.Approvals {
			name := gates.Approvals[i].Name
			passed := slices.ContainsFunc(recorded, func(g v1alpha1.GateStatus) bool {
				return g.Type == v1alpha1.GateApproval && g.Name == name && g.State == v1alpha1.GatePassed
			})
			if !passed {
				names = gate.AddNames(names, name)
			}
		}
	}
	spec, r, first := &d.in.Rollout.Spec, &d.st.Release, true
	for _, dc := range d.datacenters() {
		if d.isReverting(dc.Name) {
			continue // A revert has no gates.
		}
		steps := Steps(spec, dc.Name)
		switch here := dc.Name == d.st.Datacenter; {
		case here && r.StepIndex != atEntry:
			at := min(int(r.StepIndex), len(steps)-1)
			add(steps[at].Gates, r.Gates)
			steps = steps[at+1:]
		case !here && d.isEarlier(dc.Name):
			steps = nil
		case first:
		case here:
			add(spec.Between, r.Gates)
		default:
			add(spec.Between, nil)
		}
		for i := range steps {
			add(steps[i].Gates, nil)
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
