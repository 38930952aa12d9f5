package decide

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// safety are the gates that Weir adds by itself. Promoting does not skip them.
var safety = []v1alpha1.ApprovalGate{
	{Name: v1alpha1.GateUnhealthy}, {Name: v1alpha1.GateIrreversible}, {Name: v1alpha1.GateRepaired}, {Name: v1alpha1.GateSchemaFrozen},
}

// clockSkew is how much later the clock of the API server may be than that of this process.
const clockSkew = 5 * time.Second

// subject is what people decide about: the gates of all steps, that between datacenters, and
// Weir's own.
func (d *decider) subject() gate.Subject {
	r, steps := d.in.Rollout, d.in.Rollout.Spec.StepsOf(d.st.Datacenter)
	return gate.Subject{
		Name: r.Name, UID: r.UID, Release: &d.st.Release.ReleaseStatus, Revision: d.st.Release.Revision,
		Steps: len(steps) + 2, Passes: d.isLate, Authors: d.authors(),
		Gates: func(i int) *v1alpha1.Gates {
			switch {
			case i < len(steps):
				return steps[i].Gates
			case i == len(steps):
				return r.Spec.Between
			default:
				return &v1alpha1.Gates{Approvals: safety}
			}
		},
	}
}

// authors of the change are those of all its StatefulSets.
func (d *decider) authors() []string {
	var authors []string
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if k := d.known(s); k == nil || k.From == "" {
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

// listen finds the approvals of the release, as it is on record now.
func (d *decider) listen() {
	if len(d.in.Approvals) == 0 {
		return
	}
	d.approvals = gate.ApprovalsFor(d.subject(), d.in.Approvals)
}

// isLate reports whether something was said at another time than it is about: a command that was
// refused before, or an approval of one of Weir's own gates from before people were asked, since
// what they approve there is a state of the ring, and not the release.
func (d *decider) isLate(a *v1alpha1.Approval) bool {
	if a.Spec.Action != v1alpha1.ActionApprove {
		return meta.IsStatusConditionFalse(a.Status.Conditions, v1alpha1.ConditionAccepted)
	}
	if !slices.ContainsFunc(safety, func(g v1alpha1.ApprovalGate) bool { return g.Name == a.Spec.Gate }) {
		return false
	}
	asked := d.asked(a.Spec.Gate)
	return asked == nil || asked.AskedAt == nil || a.CreationTimestamp.Time.Before(asked.AskedAt.Add(-clockSkew))
}

// asked is one of Weir's own gates as it was recorded, nil if nobody was asked.
func (d *decider) asked(name string) *v1alpha1.GateStatus {
	for i := range d.st.Release.SafetyGates {
		if g := &d.st.Release.SafetyGates[i]; g.Name == name {
			return g
		}
	}
	return nil
}

// forget lets one of Weir's own gates be asked anew.
func (d *decider) forget(name string) {
	r := &d.edit().Release
	r.SafetyGates = slices.DeleteFunc(slices.Clone(r.SafetyGates), func(g v1alpha1.GateStatus) bool { return g.Name == name })
}

// withdraw removes one of Weir's own gates that is still waiting, but no longer needed.
func (d *decider) withdraw(name string) {
	if g := d.asked(name); g != nil && g.State != v1alpha1.GatePassed {
		d.forget(name)
	}
}

// ask is true when people have approved one of Weir's own gates. The message tells them why it
// is there.
func (d *decider) ask(name, message string) bool {
	before := d.asked(name)
	if before != nil && before.State == v1alpha1.GatePassed {
		return true
	}
	at := slices.IndexFunc(safety, func(g v1alpha1.ApprovalGate) bool { return g.Name == name })
	step := gate.Step{
		Terms: gate.Terms{Approvals: safety[at : at+1]}, Now: d.in.Now, Recorded: d.st.Release.SafetyGates,
		Rollout: d.reference(), Approvals: d.approvals,
	}
	g := step.Weigh().Gates[0]
	if before == nil || before.State != g.State || len(before.Approvers) != len(g.Approvers) {
		d.forget(name)
		status := g.GateStatus
		status.Message = words.Clip(message, 256)
		d.st.Release.SafetyGates = append(d.st.Release.SafetyGates, status)
	}
	if g.State == v1alpha1.GatePassed {
		return true
	}
	then := " To approve, run "
	if name == v1alpha1.GateRepaired {
		then = " Then run "
	}
	d.await(WaitApproval, "approval "+name, message+then+words.Command("approve", d.reference()+" "+name)+".")
	return false
}
