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

func (d *decider) shareAt(s step, weight int32) int32 {
	return s.highestShare(weight, d.stepSize(s, weight, d.sharing), d.in.Target.Replicas, d.sharing, d.sharedCallers)
}

// currentShare returns the highest share of the current step.
func (d *decider) currentShare() int32 {
	s := d.step()
	pods := d.stepSize(s, d.st.Record.DesiredWeight, d.sharing)
	if d.st.Record.DesiredExtras == "" {
		s.rules = nil // Edited rules apply only after the gates.
	}
	return s.highestShare(d.st.Record.DesiredWeight, pods, d.in.Target.Replicas, d.sharing, d.sharedCallers)
}

// classApprovals returns the approvals of the class, if they apply to the release now.
func (d *decider) classApprovals() []v1alpha1.ClassApproval {
	if d.stage != v1alpha1.StageProgressing || d.st.Release.Revert {
		return nil
	}
	return d.in.Fleet.Approvals
}

// missingClassApprovals returns the names of the approvals that the release lacks for a share.
func (d *decider) missingClassApprovals(share int32) []string {
	var names []string
	for _, c := range d.classApprovals() {
		if appliesTo(&c, share) && !d.approvals.Satisfy(&c, &d.st.Release) {
			names = append(names, c.Name)
		}
	}
	return names
}

func (d *decider) needsClassApproval(share int32) bool {
	return len(d.missingClassApprovals(share)) > 0
}

// isUnapproved reports whether the current step lacks an approval of the class.
func (d *decider) isUnapproved() bool {
	return len(d.classApprovals()) > 0 && d.needsClassApproval(d.currentShare())
}

// isDue reports whether the current step cannot end without an approval of the class.
func (d *decider) isDue(c *v1alpha1.ClassApproval) bool {
	index, weight := d.nextStep()
	return index >= d.plan.count() || hasApproval(d.step().gates, c.Name) || appliesTo(c, max(d.currentShare(), d.shareAt(d.plan.at(index), weight)))
}

// isWithheld reports whether the current step must have no pods.
func (d *decider) isWithheld() bool {
	return d.isWithheldByPolicy() || d.st.Record.Lowered && d.removesPods()
}

// isWithheldByPolicy reports whether an approval of the class or a Freeze keeps the current step from beginning.
func (d *decider) isWithheldByPolicy() bool {
	return d.st.Record.Lowered && d.fallback() != fallbackCanary && (d.isUnapproved() || d.isDormant() && d.freeze() != nil)
}

// isOnlyServer reports whether the service would be down without the canary. A StatefulSet keeps its updated pods.
func (d *decider) isOnlyServer() bool {
	if g := d.fallbackGroup(); g != nil && g != d.canary && g.Available > 0 {
		return false
	}
	return d.fallback() == fallbackCanary || d.stableAvailable == 0 && d.available > 0 && !d.stateful
}

// withhold removes the exposure of a step that has come to need an approval, after an edit or a scale-down,
// or whose canary looks harmful.
func (d *decider) withhold() {
	switch {
	case d.st.Record.Lowered || !d.isUnapproved() && !d.isShielded() && !d.removesPods() || d.isOnlyServer():
	case !d.in.Fresh:
		d.needLive = true // The caches may lack the Approval, or the loss of the stable pods.
	default:
		d.stopClock()
		d.st.Record.Lowered = true
		why := "The canary's traffic goes to stable because it looks harmful"
		if d.isSkewed() {
			why = "The canary's traffic goes to stable because " + gate.SkewCause
		}
		if d.isUnapproved() {
			why = "The step is interrupted because it now needs " + approvalsText(d.missingClassApprovals(d.currentShare())) + " of class " + d.in.Fleet.Class.Name
		}
		d.event(EventWarning, "ExposureLowered", "LowerExposure", why)
	}
}

// awaitWithheld removes the pods of a withheld step, and waits for what withholds it.
func (d *decider) awaitWithheld() {
	d.shrinkWithheld()
	d.stopDeadline()
	if d.awaitClassGates(func(c *v1alpha1.ClassApproval) bool { return appliesTo(c, d.currentShare()) }) {
		d.awaitUnfrozen()
	}
}

// shrinkWithheld removes the pods of a withheld step, once no switched Service selects them.
func (d *decider) shrinkWithheld() {
	selects := func(b Backend) bool { return b.Exists && (b.Revision != d.base() || b.Seen != d.base()) }
	isNeeded := d.isOnlyServer() && d.in.Target.Replicas > 0
	if d.isWithheld() && !isNeeded && d.canary != nil && d.canary.Size > d.desiredSize() && (!d.switched || !slices.ContainsFunc(d.userServices, selects)) {
		d.shrink(d.desiredSize())
	}
}

// isUnapprovedFallback reports whether the canary must not become the fallback after its rollback, because
// that would give it all traffic without an approval of the class. Pods that share a Service with stable
// get all of its traffic anyway if stable is down.
func (d *decider) isUnapprovedFallback() bool {
	isolated := d.pinsAll && (d.routed || d.st.Record.Lowered)
	return isolated && (d.needsClassApproval(v1alpha1.FullWeight) || d.hasClassProblem() && len(d.st.Release.PendingApprovals) > 0)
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

func (d *decider) classGate(c *v1alpha1.ClassApproval, ask bool) gate.Gate {
	s := gate.Step{Now: d.in.Now, Recorded: d.st.Release.Gates, Rollout: d.reference(), Approvals: d.approvals}
	return s.EvaluateClass(c, ask)
}

// gateIndex returns the index of an approval gate in the status, or -1.
func (d *decider) gateIndex(name string) int {
	return slices.IndexFunc(d.st.Release.Gates, func(g v1alpha1.GateStatus) bool { return g.Type == v1alpha1.GateApproval && g.Name == name })
}

// recordClassGate evaluates a gate of the class, and records it if it has changed.
func (d *decider) recordClassGate(c *v1alpha1.ClassApproval, ask bool) gate.Gate {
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
func (d *decider) updateClassGates() {
	if len(d.classApprovals()) == 0 {
		return
	}
	d.passClassGates(d.currentShare())
	urgent := d.approvals.Command(v1alpha1.ActionPromote) != nil
	if since := d.st.Release.StableDownSince; since != nil && d.in.Rollout.Spec.OnStableDown != v1alpha1.StableDownHold {
		d.wake(since.Add(downFor))
		urgent = urgent || d.in.Now.Sub(since.Time) >= downFor
	}
	for _, c := range d.classApprovals() {
		shown := urgent || d.gateIndex(c.Name) >= 0 || d.st.Release.VerifiedAt != nil && d.isDue(&c)
		if shown && !slices.Contains(d.st.Release.ClassApprovals, c.Name) {
			d.recordClassGate(&c, urgent)
		}
	}
}

// passClassGates records the approvals that a share rests on, so that they outlast their objects.
func (d *decider) passClassGates(share int32) {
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
func (d *decider) recordedClassGates() []v1alpha1.GateStatus {
	var gates []v1alpha1.GateStatus
	for _, c := range d.classApprovals() {
		if i := d.gateIndex(c.Name); i >= 0 {
			gates = append(gates, d.st.Release.Gates[i])
		}
	}
	return gates
}

// dropClassGates removes the gates that the class no longer has from the status, which ends their requests.
func (d *decider) dropClassGates() {
	own, r := d.step().gates, &d.edit().Release
	r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), func(g v1alpha1.GateStatus) bool {
		return g.Type == v1alpha1.GateApproval && !d.approvals.IsOfClass(g.Name) && !hasApproval(own, g.Name)
	})
}

// hasApproval reports whether gates, which may be nil, include the named approval.
func hasApproval(gates *v1alpha1.Gates, name string) bool {
	return gates != nil && slices.ContainsFunc(gates.Approvals, func(g v1alpha1.ApprovalGate) bool { return g.Name == name })
}

// failedClassGate describes a gate of the class that has timed out and asks for a rollback, or returns "".
func (d *decider) failedClassGate() string {
	for _, c := range d.classApprovals() {
		if g := d.classGate(&c, false); g.State == v1alpha1.GateFailed {
			return g.Message
		}
	}
	return ""
}
