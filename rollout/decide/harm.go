package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// A release whose canary looks harmful is held until a person decides. A gate in the status records that,
// and outlasts every interruption of the step. The canary of a Deployment then serves only while nothing else
// does: it loses its weight and, if that does not keep all work from it, its pods.

// harm returns the gate that holds the release because the canary looks harmful, or nil.
func (o *observation) harm() *gate.Gate {
	gates := o.st.Release.Gates
	if slices.ContainsFunc(gates, gate.IsHarm) && o.stage == v1alpha1.StageProgressing {
		return gate.RecordedHarm(gates, o.reference())
	}
	return nil
}

// ban returns the gate that keeps the canary from serving because it looks harmful or Weir cannot see it, or nil.
func (o *observation) ban() *gate.Gate { return cmp.Or(o.harm(), o.unseenGate()) }

// isBanned reports whether ban has a result. It builds no text, because a decision asks often.
func (o *observation) isBanned() bool { return o.harm() != nil || o.isUnseen() }

// isShielded reports whether the canary must have no traffic because it is banned.
func (o *observation) isShielded() bool { return o.shielded && o.isBanned() && !o.isOnlyServer() }

// servesThroughPods reports whether a banned canary gets work at any weight, and so can only be stopped by
// removing its pods. A StatefulSet is left out, because its pods would have to restart with the stable version.
func (o *observation) servesThroughPods() bool { return !o.pinsAll && !o.stateful && o.isBanned() }

// removesPods reports whether the canary must have no pods because it is banned. It gets them back during an
// outage of stable, but not while stable starts after a scale to zero.
func (o *observation) removesPods() bool {
	if !o.servesThroughPods() || o.fallback() == fallbackCanary {
		return false
	}
	return !o.isStableDown() || o.awaitsStart()
}

// findHarm is like harm, but also considers the verdict and the spec.
func (o *observation) findHarm() *gate.Gate {
	v := cmp.Or(o.stepVerdict(), o.earlyDoubt())
	if o.harm() == nil && (o.stage != v1alpha1.StageProgressing || v == nil || v.Doubt == "" && !v.LooksWorse) {
		return nil
	}

	step := o.plannedGates()
	step.Verdict = v
	return step.Harm()
}

// earlyDoubt returns the verdict if counters look harmful before the step is verified, and nil otherwise. They are
// compared per pod, so unlike other doubts, they do not assume that the canary has the step's share.
func (o *observation) earlyDoubt() *gate.Verdict {
	v := o.verdict
	if v == nil || v.Doubt == "" || o.st.Release.VerifiedAt != nil {
		return nil
	}

	isCounter := func(f v1alpha1.Finding) bool { return f.Type == v1alpha1.FindingCounter }
	if !slices.ContainsFunc(v.Findings, isCounter) || slices.ContainsFunc(v.Findings, o.isAccepted) {
		return nil // A verdict with an accepted finding is older than the acceptance.
	}
	return v
}

func (o *observation) isAccepted(f v1alpha1.Finding) bool {
	return slices.ContainsFunc(o.st.Release.Accepted, func(a v1alpha1.Acceptance) bool { return slices.Contains(a.Findings, f) })
}

// plannedGates returns the result of gateStep for the terms that the current step asks for.
func (o *observation) plannedGates() *gate.Step {
	return o.gateStep(o.terms())
}

// recordHarm begins the hold for a result of findHarm, or ends it if no analysis is enforced any more.
func (d *draft) recordHarm(g *gate.Gate) {
	if isRecorded := d.harm() != nil; isRecorded == (g != nil) || isRecorded && d.hasClassProblem() { // The analysis may be the class's.
		return
	}
	if d.setAnalysisGate(g); g != nil {
		reason, note := "LooksHarmful", fmt.Sprintf("Release %d waits at %s for %s", d.st.Release.Number, d.stepText(), g.Wait.Message)
		if gate.IsRename(g.GateStatus) {
			reason = "MetricRenamed"
		}
		if d.isSkewed() {
			reason, note = "VersionSkew", sentences(note, d.skewRemedy())
		} else {
			note = sentences(note, d.acceptText())
		}
		d.event(EventWarning, reason, "Hold", note)
	}
}

func (o *observation) acceptText() string {
	return "If the difference is on purpose, " + words.Command("approve", o.reference()+" "+gate.FindingGate(o.st.Release.Gates)) + " accepts it and keeps the steps"
}

// acceptHarm ends the hold if a person has accepted its findings, and reports whether it did. The step starts over,
// which outdates the verdicts that did not know of the acceptance.
func (d *draft) acceptHarm() bool {
	g, a := d.harm(), d.approvals.Acceptance(d.st.Release.Gates)
	if g == nil || a == nil {
		return false
	}
	d.setAnalysisGate(nil)
	d.resetClock()
	r, user := &d.edit().Release, a.Spec.Approver.Username
	note := words.Clip("accepted by "+words.Plain(user)+": "+g.Message, maxNotice)
	r.Accepted = prepend(v1alpha1.Acceptance{Gate: a.Spec.Gate, Username: user, Findings: g.Findings}, r.Accepted, maxAccepted)
	r.Notices, r.ResumedAt = prepend(v1alpha1.Notice{Subject: a.Spec.Gate, Message: note}, r.Notices, maxNotices), nil
	d.event(EventNormal, "DifferenceAccepted", "RaiseExposure", fmt.Sprintf("Release %d continues at %s with a difference that was %s", r.Number, d.stepText(), note))
	return true
}

// setAnalysisGate replaces the recorded analysis gate, or removes it if g is nil.
func (d *draft) setAnalysisGate(g *gate.Gate) {
	r := &d.edit().Release
	r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), func(g v1alpha1.GateStatus) bool { return g.Type == v1alpha1.GateAnalysis })
	if g != nil {
		r.Gates = slices.Insert(r.Gates, 0, g.GateStatus)
	}
}

// looksWorse reports whether the version looks worse in the current step, and is not held yet.
func (o *observation) looksWorse() bool {
	v := o.stepVerdict()
	return o.stage == v1alpha1.StageProgressing && v != nil && v.LooksWorse && o.harm() == nil
}

// rollBackAtTimeout applies a Rollback in onTimeout or onLowTraffic to a version that looks worse, whatever its release
// waits for. A promotion or an outage of stable may overrule the analysis.
func (d *decider) rollBackAtTimeout() {
	if !d.looksWorse() || !d.isApplied() || d.switched && d.needsSwitch() {
		return
	}
	if d.approvals.Command(v1alpha1.ActionPromote) != nil || d.st.Release.StableDownSince != nil {
		return
	}
	standing := d.plannedGates().Evaluate()
	open := find(standing.Gates, func(g gate.Gate) bool { return g.State != v1alpha1.GatePassed })
	if open.Type != v1alpha1.GateAnalysis || open.State != v1alpha1.GateFailed {
		d.wake(standing.LookAgain) // The soak time may end after the timeout.
	} else if d.ensureLive() {
		d.gates = standing.Gates
		d.rollBack(ending{cause: v1alpha1.CauseFailed, message: open.Message})
	}
}

// followHarmTimeout lets the timeout of a version that looks worse run, even if the release waits for something
// else and does not evaluate its gates.
func (d *draft) followHarmTimeout() {
	if !d.looksWorse() || d.needLive {
		return
	}
	at, restarted := d.plannedGates().HarmTimeout()
	if d.wake(at); restarted != nil {
		d.setAnalysisGate(restarted)
	}
}

// awaitDecision shows the hold of a banned canary, unless something else has to happen first.
func (d *decider) awaitDecision() {
	g := d.ban()
	if g == nil || d.needLive {
		return
	}
	if d.st.Record.Asleep && d.removesPods() && d.stableAvailable > 0 && !d.hasTooFewReplicas() {
		d.edit().Record.Asleep = false // A later loss of the stable pods is an outage.
	}

	d.stopDeadline()

	isPreparing := d.waiting.Reason == WaitPin // Each new process fences the Services.
	waitsForPolicy := d.isWithheldByPolicy() && !isPreparing
	if d.isSuspended() || waitsForPolicy || d.waitsFor(WaitScaledToZero, WaitRejected) {
		return
	}

	// If a person has decided already, show what delays the promotion.
	if d.approvals.Command(v1alpha1.ActionPromote) != nil {
		all := func(*v1alpha1.ClassApproval) bool { return true }
		if !d.awaitClassGates(all) || !d.awaitUnfrozen() {
			return
		}
	}

	d.awaitGate(g)
}

// describeHarm adds who still reaches a canary that looks harmful.
func (d *description) describeHarm(r *report) {
	g := d.harm()
	if g == nil {
		return
	}
	if d.waiting.Reason != WaitTimedOut || d.waiting.Gate != g.Name {
		r.add(g.Summary() + ": " + g.Message)
	}
	if d.isSkewed() {
		r.advise(d.skewRemedy() + ". Keep your gates. " + d.startOverText())
		r.advise("After a fix outside the Rollout, abort the release and then retry it")
		r.add("This does not count against the new version")
	} else {
		r.offer(d.acceptText())
	}
	switch {
	case d.hasTooFewReplicas(), d.isWithheldByPolicy():
	case d.stateful:
		r.add("Its pods keep serving")
	case !d.shielded:
		r.add("Weir removes its pods, because no route can keep work away from them")
	case !d.st.Record.Lowered || d.fallback() == fallbackCanary:
		r.add("It may have traffic only until stable has a pod again")
	case d.sharedCallers:
		r.add("Weir sets its weight to 0 and removes its pods, because otherCallers is Shared")
	default:
		r.add("Weir sets its weight to 0 and keeps its pods")
	}
}

// isBlamed reports whether the last gates of a release count against its version. Version skew does not.
func isBlamed(gates []v1alpha1.GateStatus) bool {
	return slices.ContainsFunc(gates, func(g v1alpha1.GateStatus) bool { return gate.IsHarm(g) && !gate.IsSkew(g) })
}

// hasBeenHeld reports whether the release is held because it looks harmful, or was until a person decided.
func (o *observation) hasBeenHeld() bool {
	return len(o.st.Release.Accepted) > 0 || slices.ContainsFunc(o.st.Release.Gates, gate.WasHarm)
}
