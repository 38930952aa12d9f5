package decide

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// safetyGates are the approval gates that Weir adds itself. A promotion does not skip them.
var safetyGates = []v1alpha1.ApprovalGate{
	{Name: v1alpha1.GateUnhealthy}, {Name: v1alpha1.GateIrreversible}, {Name: v1alpha1.GateRepaired}, {Name: v1alpha1.GateSchemaFrozen},
}

// clockSkew is how far the API server's clock may lag behind the local clock.
const clockSkew = 5 * time.Second

// subject describes the release to package gate. It lists the gates of each step, then the gates between
// datacenters, then the safety gates and any that finished datacenters have missed.
func (d *decider) subject() gate.Subject {
	r, steps := d.in.Rollout, d.in.Rollout.Spec.StepsOf(d.st.Datacenter)
	last := append(slices.Clip(safetyGates), d.missedApprovals()...)
	return gate.Subject{
		Name: r.Name, UID: r.UID, Release: &d.st.Release.ReleaseStatus, Revision: d.st.Release.Revision, Next: d.st.Release.QueuedRevision,
		Steps: len(steps) + 2, Passes: d.isOutdated, Authors: d.authors(),
		Gates: func(i int) *v1alpha1.Gates {
			switch {
			case i < len(steps):
				return steps[i].Gates
			case i == len(steps):
				return r.Spec.Between
			default:
				return &v1alpha1.Gates{Approvals: last}
			}
		},
	}
}

// authors returns the users who changed any StatefulSet of the release.
func (d *decider) authors() []string {
	var authors []string
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if k := d.statusOf(s); k == nil || k.From == "" {
			continue
		}
		for _, user := range [...]string{s.ChangeAuthor, s.ChangedBy} {
			if user != "" {
				authors = append(authors, user)
			}
		}
	}
	return authors
}

// loadApprovals selects the Approvals that apply to the current state of the release.
func (d *decider) loadApprovals() {
	if len(d.in.Approvals) == 0 {
		return
	}
	d.approvals = gate.ApprovalsFor(d.subject(), d.in.Approvals)
}

// isOutdated reports whether a is a command that was already refused, or approves a safety gate before
// the approval was requested. A safety gate cannot be approved in advance, because it concerns the
// current state of the ring.
func (d *decider) isOutdated(a *v1alpha1.Approval) bool {
	if a.Spec.Action == v1alpha1.ActionExpedite { // It counts once, or it would also cover later templates.
		return meta.FindStatusCondition(a.Status.Conditions, v1alpha1.ConditionAccepted) != nil
	}
	if a.Spec.Action != v1alpha1.ActionApprove {
		return meta.IsStatusConditionFalse(a.Status.Conditions, v1alpha1.ConditionAccepted)
	}
	if !slices.ContainsFunc(safetyGates, func(g v1alpha1.ApprovalGate) bool { return g.Name == a.Spec.Gate }) {
		return false
	}
	asked := d.safetyGate(a.Spec.Gate)
	return asked == nil || asked.AskedAt == nil || a.CreationTimestamp.Time.Before(asked.AskedAt.Add(-clockSkew))
}

// safetyGate returns the status of a safety gate, or nil if no approval was requested.
func (d *decider) safetyGate(name string) *v1alpha1.GateStatus {
	return firstOf(d.st.Release.SafetyGates, func(g *v1alpha1.GateStatus) bool { return g.Name == name })
}

// resetGate removes a safety gate from the status, so that it needs a new approval.
func (d *decider) resetGate(name string) {
	r := &d.edit().Release
	r.SafetyGates = slices.DeleteFunc(slices.Clone(r.SafetyGates), func(g v1alpha1.GateStatus) bool { return g.Name == name })
}

// withdrawGate removes a safety gate from the status unless it has passed.
func (d *decider) withdrawGate(name string) {
	if g := d.safetyGate(name); g != nil && g.State != v1alpha1.GatePassed {
		d.resetGate(name)
	}
}

// requireApproval reports whether a safety gate has passed. If not, it requests an approval and gives
// message as the reason.
func (d *decider) requireApproval(name, message string) bool {
	before := d.safetyGate(name)
	if before != nil && before.State == v1alpha1.GatePassed {
		return true
	}
	at := slices.IndexFunc(safetyGates, func(g v1alpha1.ApprovalGate) bool { return g.Name == name })
	step := gate.Step{
		Terms: gate.Terms{Approvals: safetyGates[at : at+1]}, Now: d.in.Now, Recorded: d.st.Release.SafetyGates,
		Rollout: d.reference(), Approvals: d.approvals,
	}
	g := step.Evaluate().Gates[0]
	if before == nil || before.State != g.State || len(before.Approvers) != len(g.Approvers) {
		d.resetGate(name)
		status := g.GateStatus
		status.Message = words.Clip(message, 256)
		d.st.Release.SafetyGates = append(d.st.Release.SafetyGates, status)
	}
	if g.State == v1alpha1.GatePassed {
		return true
	}
	then := "To approve, run "
	if name == v1alpha1.GateRepaired {
		then = "Then run "
	}
	d.waiting = wait{
		reason: WaitApproval, short: "approval " + name, gate: name,
		summary: g.Summary(), detail: message, decision: then + d.command("approve", name) + ".",
	}
	return false
}
