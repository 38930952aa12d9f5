package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// approvalsFrom returns the approval gates of a step and of all later ones.
func (p plan) approvalsFrom(index int32) (gates []v1alpha1.ApprovalGate) {
	for i := index; i < p.count(); i++ {
		gates = append(gates, p.at(i).gates.Approvals...)
	}
	return gates
}

// openApprovals returns the names of the unapproved gates in step from, in later steps and in the class.
func (o *observation) openApprovals(from int32) []string {
	return append(o.approvals.Lacking(o.plan.approvalsFrom(from), o.st.Release.Gates), o.missingClassApprovals(v1alpha1.FullWeight)...)
}

// followApprovals updates the pending and skipped approvals after an edit of the steps.
func (d *draft) followApprovals() {
	r := &d.st.Release
	open := d.openApprovals(r.StepIndex)
	removed := gate.Without(r.PendingApprovals, append(d.approvedGates(), open...))
	if len(removed) == 0 && slices.Equal(open, r.PendingApprovals) {
		return
	}
	r = &d.edit().Release
	r.PendingApprovals, r.SkippedApprovals = open, gate.Without(r.SkippedApprovals, open)
	d.noteRemoved(removed)
}

// inheritApprovals records the approvals that a version has lost by starting over. before is the status that its
// previous release has left.
func (d *draft) inheritApprovals(before *v1alpha1.RolloutStatus) {
	if h := before.History; len(h) == 0 || h[0].Cause != v1alpha1.CauseSuperseded || h[0].Revision != d.st.Canary.Revision || d.st.Release.Revert {
		return
	}
	lacked := gate.AddNames(before.Release.SkippedApprovals, before.Release.PendingApprovals...)
	d.noteRemoved(gate.Without(lacked, d.st.Release.PendingApprovals))
}

func (d *draft) noteRemoved(names []string) {
	how := "an edit of the Rollout has removed"
	if d.old.Record.ClassRevision != d.in.Fleet.ClassRevision {
		how = "a change of the class has removed"
	}
	d.noteSkipped(names, gate.ReasonApprovalRemoved, how)
}

// passApprovals records that the current step's approvals have passed.
func (d *draft) passApprovals() {
	if r := &d.st.Release; len(r.PendingApprovals) > 0 {
		d.edit().Release.PendingApprovals = d.openApprovals(r.StepIndex + 1)
	}
}

// skipApprovals records the approvals that a release lacks when it leaves its steps.
func (d *draft) skipApprovals() {
	if d.stage == v1alpha1.StageProgressing {
		d.noteSkipped(d.openApprovals(d.st.Release.StepIndex), gate.ReasonApprovalSkipped, "the promotion skips")
		d.edit().Release.PendingApprovals = nil
	}
}

// approvedGates returns the names of the approved gates, including gates since removed from the spec.
func (o *observation) approvedGates() []string {
	var names []string
	for _, g := range o.st.Release.Gates {
		if g.Type == v1alpha1.GateApproval && g.State == v1alpha1.GatePassed {
			names = append(names, g.Name)
		}
	}
	for _, g := range o.plan.approvalsFrom(0) {
		names = append(names, g.Name)
	}
	for _, c := range o.classApprovals() {
		names = append(names, c.Name)
	}
	return gate.Without(names, o.openApprovals(0))
}

func (d *draft) noteSkipped(names []string, reason, how string) {
	if len(names) == 0 {
		return
	}
	r := &d.edit().Release
	r.SkippedApprovals = gate.AddNames(r.SkippedApprovals, names...)
	d.event(EventWarning, reason, "Observe", fmt.Sprintf("Release %d: %s %s", r.Number, how, approvalsText(names)))
}

func approvalsText(names []string) string {
	if len(names) == 1 {
		return "approval " + names[0]
	}
	return "approvals " + words.List(names, 8)
}
