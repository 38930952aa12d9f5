package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// The approvals of a class belong to no step, because a team controls its steps and its replicas. Every
// decision compares their beforeWeight with the share of the requests that the canary may get. A step does
// not end if the next one lacks an approval. If the current step lacks one, it is withheld: the canary
// waits without traffic and pods.

// highestShare returns the share of the requests that a step may give the canary at a weight, with the
// given pods for n replicas.
func (s step) highestShare(weight, pods, n int32, by sharing, sharedCallers bool) int32 {
	of := func(total, all int32) int32 { return int32(int64(total) * int64(pods) / int64(max(all, 1))) }
	switch {
	case s.rules != nil && len(s.rules.Matches) > 0:
		return v1alpha1.FullWeight // Every request may match.
	case by.inPlace:
		return max(weight, of(v1alpha1.FullWeight, n))
	case by.routed && sharedCallers:
		return weight + of(v1alpha1.FullWeight-weight, pods+n)
	case by.routed, by.switched && weight == 0 && !sharedCallers:
		return weight
	default:
		return max(weight, of(v1alpha1.FullWeight, pods+n))
	}
}

// appliesTo reports whether a share of the requests needs an approval.
func appliesTo(c *v1alpha1.ClassApproval, share int32) bool {
	return share >= c.BeforeWeight*(v1alpha1.FullWeight/100)
}

// FirstStepNeeding returns the index of the first effective step that needs an approval of the class, given
// the workload's replicas. If only the promotion needs it, that is the number of steps.
func FirstStepNeeding(spec *v1alpha1.RolloutSpec, replicas int32, provider v1alpha1.TrafficProvider, approval *v1alpha1.ClassApproval) int {
	p, weight := planOf(spec, provider), int32(0)
	p.replicas = replicas
	shared := spec.Traffic != nil && spec.Traffic.OtherCallers == v1alpha1.OtherCallersShared
	for i := range p.count() {
		s := p.at(i)
		weight = max(weight, s.exposure(replicas, p.sharing))
		if appliesTo(approval, s.highestShare(weight, s.size(weight, replicas, p.sharing), replicas, p.sharing, shared)) {
			return int(i)
		}
	}
	return int(p.count())
}

func (o *observation) shareAt(s step, weight int32) int32 {
	return s.highestShare(weight, o.stepSize(s, weight, o.sharing), o.in.Target.Replicas, o.sharing, o.sharedCallers)
}

// currentShare returns the highest share of the current step.
func (o *observation) currentShare() int32 {
	s := o.step()
	pods := o.stepSize(s, o.st.Record.DesiredWeight, o.sharing)
	if o.st.Record.DesiredExtras == "" {
		s.rules = nil // Edited rules apply only after the gates.
	}
	return s.highestShare(o.st.Record.DesiredWeight, pods, o.in.Target.Replicas, o.sharing, o.sharedCallers)
}

// classApprovals returns the approvals of the class, if they apply to the release now.
func (o *observation) classApprovals() []v1alpha1.ClassApproval {
	if o.stage != v1alpha1.StageProgressing || o.st.Release.Revert {
		return nil
	}
	return o.in.Fleet.Approvals
}

// missingClassApprovals returns the names of the approvals that the release lacks for a share.
func (o *observation) missingClassApprovals(share int32) []string {
	var names []string
	for _, c := range o.classApprovals() {
		if appliesTo(&c, share) && !o.approvals.Satisfy(&c, &o.st.Release) {
			names = append(names, c.Name)
		}
	}
	return names
}

func (o *observation) needsClassApproval(share int32) bool {
	return len(o.missingClassApprovals(share)) > 0
}

// isUnapproved reports whether the current step lacks an approval of the class.
func (o *observation) isUnapproved() bool {
	return len(o.classApprovals()) > 0 && o.needsClassApproval(o.currentShare())
}

// isDue reports whether the current step cannot end without an approval of the class.
func (o *observation) isDue(c *v1alpha1.ClassApproval) bool {
	index, weight := o.nextStep()
	return index >= o.plan.count() || hasApproval(o.step().gates, c.Name) || appliesTo(c, max(o.currentShare(), o.shareAt(o.plan.at(index), weight)))
}

// isWithheld reports whether the current step must have no pods.
func (o *observation) isWithheld() bool {
	return o.isWithheldByPolicy() || o.st.Record.Lowered && o.removesPods()
}

// isWithheldByPolicy reports whether an approval of the class or a Freeze keeps the current step from beginning.
func (o *observation) isWithheldByPolicy() bool {
	return o.st.Record.Lowered && o.fallback() != fallbackCanary && (o.isUnapproved() || o.isDormant() && o.freeze() != nil)
}

// isOnlyServer reports whether the service would be down without the canary. A StatefulSet keeps its updated pods.
func (o *observation) isOnlyServer() bool {
	if g := o.fallbackGroup(); g != o.canary && g.isUp() {
		return false
	}
	return o.fallback() == fallbackCanary || o.isCanaryAlone() && !o.stateful
}

// awaitWithheld removes the pods of a withheld step, and waits for what withholds it.
func (d *decider) awaitWithheld() {
	if d.st.Record.Early && d.canary == nil {
		d.strategy.size(0, "it keeps the template that waits for a predecessor")
	}
	d.shrinkWithheld()
	d.stopDeadline()
	if d.awaitClassGates(func(c *v1alpha1.ClassApproval) bool { return appliesTo(c, d.currentShare()) }) {
		d.awaitUnfrozen()
	}
}

// shrinkWithheld removes the pods of a withheld step, once no switched Service selects them.
func (d *decider) shrinkWithheld() {
	selects := func(b *Backend) bool { return b.Exists && (b.Revision != d.base() || b.Seen != d.base()) }
	isNeeded := d.isOnlyServer() && d.in.Target.Replicas > 0
	if d.isWithheld() && !isNeeded && d.hasSurplus() && (!d.switched || !slices.ContainsFunc(d.userServices, selects)) {
		d.ensureSize(routesKept)
	}
}

// awaitPolicy reports whether the class and the Freezes let a step end whose own gates have passed.
func (d *decider) awaitPolicy() bool {
	if d.awaitClassGates(d.isDue) && d.awaitUnfrozen() {
		return true
	}
	if d.awaitExposed() {
		d.startClock() // A step without gates has not started it.
	}
	return false
}

// awaitClassGates requests the selected approvals of the class, and reports whether all are given.
func (d *decider) awaitClassGates(selects func(*v1alpha1.ClassApproval) bool) bool {
	passed := true
	for _, c := range d.classApprovals() {
		if !selects(&c) || d.approvals.Satisfy(&c, &d.st.Release) {
			continue
		}
		if g := d.recordClassGate(&c, true); passed {
			passed = d.awaitGate(&g)
		}
	}
	return passed
}

func (o *observation) classGate(c *v1alpha1.ClassApproval, ask bool) gate.Gate {
	s := gate.Step{Now: o.in.Now, Recorded: o.st.Release.Gates, Rollout: o.reference(), Approvals: o.approvals}
	return s.EvaluateClass(c, ask)
}

// gateIndex returns the index of an approval gate in the status, or -1.
func (o *observation) gateIndex(name string) int {
	return slices.IndexFunc(o.st.Release.Gates, func(g v1alpha1.GateStatus) bool { return g.Type == v1alpha1.GateApproval && g.Name == name })
}

// recordClassGate evaluates a gate of the class, and records it if it has changed.
func (d *draft) recordClassGate(c *v1alpha1.ClassApproval, ask bool) gate.Gate {
	g, gates := d.classGate(c, ask), slices.Clone(d.st.Release.Gates)
	if g.State == v1alpha1.GateWaiting && g.Deadline != nil {
		d.wake(g.Deadline.Time)
	}
	switch i := d.gateIndex(c.Name); {
	case i < 0:
		d.edit().Release.Gates = append(gates, g.GateStatus)
	case gates[i].State != g.State || gates[i].Message != g.Message:
		gates[i] = g.GateStatus
		d.edit().Release.Gates = gates
	}
	return g
}

// updateClassGates keeps the gates of the class up to date in the status. It requests all of them early
// for a promote command or a lasting outage, because the steps may then never reach them.
func (d *draft) updateClassGates() {
	if len(d.classApprovals()) == 0 {
		return
	}
	d.passClassGates(d.currentShare())
	urgent := d.approvals.Command(v1alpha1.ActionPromote) != nil
	if since := d.st.Release.StableDownSince; since != nil && d.in.Rollout.Spec.OnStableDown != v1alpha1.StableDownHold {
		urgent = d.awaitTime(since.Add(downFor)) || urgent
	}
	for _, c := range d.classApprovals() {
		shown := urgent || d.gateIndex(c.Name) >= 0 || d.st.Release.VerifiedAt != nil && d.isDue(&c)
		if shown && !slices.Contains(d.st.Release.ClassApprovals, c.Name) {
			d.recordClassGate(&c, urgent)
		}
	}
}

// passClassGates records the approvals that a share rests on, so that they outlast their objects.
func (d *draft) passClassGates(share int32) {
	for _, c := range d.classApprovals() {
		if r := &d.st.Release; !appliesTo(&c, share) || slices.Contains(r.ClassApprovals, c.Name) || !d.approvals.Satisfy(&c, r) {
			continue
		}
		r := &d.edit().Release
		r.ClassApprovals = slices.DeleteFunc(gate.AddNames(r.ClassApprovals, c.Name), func(name string) bool { return !d.approvals.IsOfClass(name) })
		r.PendingApprovals = gate.Without(r.PendingApprovals, r.ClassApprovals)
		if i := d.gateIndex(c.Name); i >= 0 {
			r.Gates = slices.Delete(slices.Clone(r.Gates), i, i+1)
		}
	}
}

// recordedClassGates returns the gates of the class in the status. They outlast a step.
func (o *observation) recordedClassGates() []v1alpha1.GateStatus {
	var gates []v1alpha1.GateStatus
	for _, c := range o.classApprovals() {
		if i := o.gateIndex(c.Name); i >= 0 {
			gates = append(gates, o.st.Release.Gates[i])
		}
	}
	return gates
}

// dropClassGates removes the gates that the class no longer has from the status, which ends their requests.
func (d *draft) dropClassGates() {
	own, r := d.step().gates, &d.edit().Release
	r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), func(g v1alpha1.GateStatus) bool {
		return g.Type == v1alpha1.GateApproval && !d.approvals.IsOfClass(g.Name) && !hasApproval(own, g.Name)
	})
}

// hasApproval reports whether gates include the named approval.
func hasApproval(gates v1alpha1.Gates, name string) bool {
	return slices.ContainsFunc(gates.Approvals, func(g v1alpha1.ApprovalGate) bool { return g.Name == name })
}

// failedClassGate describes a gate of the class that has timed out and asks for a rollback, or returns "".
func (o *observation) failedClassGate() string {
	for _, c := range o.classApprovals() {
		if g := o.classGate(&c, false); g.State == v1alpha1.GateFailed {
			return g.Message
		}
	}
	return ""
}
