package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// hashGates identifies what gates demand at a number of nodes. Names of steps and timeouts do not count.
func hashGates(nodes string, terms gate.Terms) string {
	data := fmt.Appendln(nil, nodes, terms.Hold, terms.Require)
	for i := range terms.Approvals {
		a := &terms.Approvals[i]
		data = fmt.Appendln(data, a.Name, max(a.MinApprovals, 1), a.ChangeAuthor)
	}
	return hashOf(data)
}

func (d *decider) hashStep(step *v1alpha1.CassandraStep) string {
	return hashGates(step.Nodes.String(), TermsOf(&d.in.Rollout.Spec, step, true))
}

// passed returns the gates that the release has passed. The caller must not modify their lists.
func (d *decider) passed() v1alpha1.CassandraPassedGates {
	return *cmp.Or(d.st.Release.Passed, &v1alpha1.CassandraPassedGates{})
}

// adoptPosition derives the passed gates of a release that an older controller began. If the spec has changed
// since that controller's last update, the datacenter takes all its gates again.
func (d *decider) adoptPosition() {
	r := &d.st.Release
	if d.stage() != v1alpha1.StageProgressing || r.Passed != nil || r.StepIndex == atEntry {
		return
	}
	var p v1alpha1.CassandraPassedGates
	var between gate.Terms
	if steps := d.steps(); d.st.ObservedGeneration == d.in.Rollout.Generation {
		between = d.termsBetween()
		for i := range min(int(r.StepIndex), len(steps)-1) {
			p.Steps = append(p.Steps, d.hashStep(&steps[i]))
		}
	}
	if d.hasFinished() {
		p.Between = hashGates("", between)
	}
	d.edit().Release.Passed = &p
	d.setGatesPending(d.st.Datacenter, true)
}

// passedSteps reports for each step of the current datacenter whether the release has passed it as it is now.
// The last one never counts, because the release would have left the datacenter.
func (d *decider) passedSteps(steps []v1alpha1.CassandraStep) []bool {
	passed, left := make([]bool, len(steps)), slices.Clone(d.passed().Steps)
	for i := 0; i < len(steps)-1 && len(left) > 0; i++ {
		if at := slices.Index(left, d.hashStep(&steps[i])); at >= 0 {
			passed[i], left = true, slices.Delete(left, at, at+1)
		}
	}
	return passed
}

// passStep records that the release has passed steps[at].
func (d *decider) passStep(steps []v1alpha1.CassandraStep, at int) {
	p := d.passed()
	p.Steps = nil
	for i, passed := range d.passedSteps(steps) {
		if passed || i == at {
			p.Steps = append(p.Steps, d.hashStep(&steps[i]))
		}
	}
	if here := d.st.Datacenter; at == len(steps)-1 {
		p.Datacenters = gate.AddNames(p.Datacenters, here)
		d.setGatesPending(here, false)
		d.endUpdate()
	}
	d.pass(p, approvalsOf(steps[at].Gates))
}

// pass records p with further approvals, and stops the clock of the gates.
func (d *decider) pass(p v1alpha1.CassandraPassedGates, approvals []v1alpha1.ApprovalGate) {
	for i := range approvals {
		if name := approvals[i].Name; !slices.Contains(p.Approvals, name) {
			p.Approvals = append(slices.Clip(p.Approvals), name)
		}
	}
	r := &d.edit().Release
	r.Passed, r.VerifiedAt, r.Gates, d.gates = &p, nil, nil, nil
}

func approvalsOf(gates *v1alpha1.Gates) []v1alpha1.ApprovalGate {
	return cmp.Or(gates, &v1alpha1.Gates{}).Approvals
}

// passEarlierGates evaluates the gates that precede the steps of the current datacenter, and reports whether
// they have passed. After an edit, that can be necessary at any step.
func (d *decider) passEarlierGates() bool {
	if missed := d.missedApprovals(); len(missed) > 0 {
		if !d.evaluateGates(gate.Terms{Approvals: missed[:1]}) {
			return false
		}
		d.pass(d.passed(), missed[:1])
		return d.passEarlierGates()
	}
	return d.passBetween()
}

// missedApprovals returns the approvals that an edit has added to the steps of finished datacenters. It is
// empty if the current datacenter has the same steps, and so asks for them anyway.
func (d *decider) missedApprovals() (missed []v1alpha1.ApprovalGate) {
	spec, p := &d.in.Rollout.Spec, d.passed()
	// Only spec.steps can change during a release.
	usesSpecSteps := func(name string) bool { dc := spec.Datacenter(name); return dc != nil && len(dc.Steps) == 0 }
	if usesSpecSteps(d.st.Datacenter) || !slices.ContainsFunc(p.Datacenters, usesSpecSteps) {
		return nil
	}
	for i := range spec.Steps {
		missed = append(missed, approvalsOf(spec.Steps[i].Gates)...)
	}
	return slices.DeleteFunc(missed, func(a v1alpha1.ApprovalGate) bool { return slices.Contains(p.Approvals, a.Name) })
}

func (d *decider) setGatesPending(datacenter string, pending bool) {
	if dc := d.editDatacenter(datacenter); dc != nil {
		dc.GatesPending = pending
	}
}

// owesGates reports whether a datacenter has begun to get a new template, and has yet to pass its last step.
// It may have no old node left. If datacenter is "", it reports whether any does.
func (d *decider) owesGates(datacenter string) bool {
	return slices.ContainsFunc(d.st.Datacenters, func(dc v1alpha1.CassandraDatacenterStatus) bool {
		return dc.GatesPending && (datacenter == "" || dc.Name == datacenter) && d.hasTemplateToTryIn(dc.Name)
	})
}
