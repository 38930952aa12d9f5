package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
)

// suspicion is what the metrics show of a canary that they cannot prove bad.
type suspicion struct {
	// doubt and worse set Doubt and LooksWorse in the verdicts on steps with at least the given weight.
	doubt, worse bool
	weight       int32
	// counters makes the doubt one about a counter, which needs no verified step.
	counters bool
	// skew makes the doubt one about version skew.
	skew bool
	// accepts is the percentage of faults in which a user accepts a finding. others is the number of further
	// findings, of which each shows once the one before is accepted.
	accepts, others int
}

// harmConfig returns a configuration with an analysis, in which most canaries look harmful.
func harmConfig(rng *rand.Rand) Config {
	draw := []configs{randomConfig, replaceConfig, fleetConfig, propagationConfig}[rng.IntN(4)]
	c := draw(rng)
	for c.Analysis == nil {
		c = draw(rng)
	}
	doubt := rng.IntN(3) > 0
	c.Suspicion = suspicion{doubt: doubt, worse: !doubt || rng.IntN(2) == 0, weight: []int32{1, 1, 2500, v1alpha1.FullWeight}[rng.IntN(4)]}
	c.Suspicion.counters = doubt && c.Suspicion.worse
	return c
}

// skewConfig is like harmConfig, but the versions ask for each other's files.
func skewConfig(rng *rand.Rand) Config {
	c := harmConfig(rng)
	c.Suspicion = suspicion{doubt: true, worse: true, skew: true, weight: min(c.Suspicion.weight, 2500)}
	return c
}

// acceptConfig is like harmConfig or skewConfig, but users accept findings.
func acceptConfig(rng *rand.Rand) Config {
	c := []configs{harmConfig, harmConfig, skewConfig}[rng.IntN(3)](rng)
	c.Suspicion.accepts, c.Suspicion.others = 60, rng.IntN(3)
	return c
}

// acceptance is a finding that a user has seen in a release, and accepted.
type acceptance struct {
	release int64
	finding v1alpha1.Finding
}

// accept approves the finding that holds the release.
func (env *environment) accept(user string) {
	st := env.status()
	env.accepted = append(env.accepted, acceptance{st.Release.Number, gate.RecordedHarm(st.Release.Gates, "").Findings[0]})
	env.createApproval(v1alpha1.ActionApprove, gate.FindingGate(st.Release.Gates), user, nil)
}

// acceptRandomly accepts the current finding, or presses the button of an earlier finding or release.
func (env *environment) acceptRandomly() {
	earlier := env.accepted
	if len(earlier) == 0 || env.chance(2, 3) {
		env.accept("carol")
		return
	}
	a, g := earlier[env.Rand.IntN(len(earlier))], gate.HarmGate("", "").GateStatus
	g.Findings = []v1alpha1.Finding{a.finding}
	env.createApproval(v1alpha1.ActionApprove, gate.FindingGate([]v1alpha1.GateStatus{g}), "bob", func(s *v1alpha1.ApprovalSpec) { s.Release = a.release })
}

// wasAccepted reports whether a user has accepted what holds the release in st.
func (env *environment) wasAccepted(st *v1alpha1.RolloutStatus) bool {
	return slices.Contains(env.accepted, acceptance{st.Release.Number, gate.RecordedHarm(st.Release.Gates, "").Findings[0]})
}

// suspect adds the suspicion to a verdict. It disappears once the release is held for it, so the hold must last
// without it.
func (env *environment) suspect(v *gate.Verdict, st *v1alpha1.RolloutStatus) {
	s := env.cfg.Suspicion
	hasEvidence := v.WindowEnd.Sub(v.StepStart) >= 10*time.Second
	if v.StepStart.IsZero() {
		hasEvidence = s.counters && env.hasPods(hashNamed(st.Canary.Revision)) && v.WindowEnd.Sub(st.Release.StartTime.Time) >= 10*time.Second
	}
	if !s.doubt && !s.worse || v.Release%3 == 0 || v.Value == v1alpha1.VerdictFail || !hasEvidence ||
		st.Record.DesiredWeight < s.weight || slices.ContainsFunc(st.Release.Gates, gate.IsHarm) {
		return
	}
	if len(st.Release.Accepted) > s.others {
		return
	}
	v.Findings = []v1alpha1.Finding{{Type: v1alpha1.FindingUncounted, Subject: strconv.Itoa(len(st.Release.Accepted))}}
	if s.counters {
		v.Findings[0].Type = v1alpha1.FindingCounter
	}
	if v.LooksWorse = s.worse; s.doubt {
		v.Doubt = "errors: the canary has counted 485 requests where its share should give 634"
	}
	if v.IsSkew = s.skew; s.skew {
		v.Doubt = "errors: stable has refused 12% of its requests since the split (0 of 4800 before), and the canary 38%"
	}
	if v.Step == v1alpha1.VerdictPass {
		v.Value, v.Step = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure
	}
}

// checkDoubt checks D1: the first decision that sees a doubt holds the release, unless it ends the steps or a user
// has accepted it.
func (env *environment) checkDoubt(in *decide.Input, d *decide.Decision) {
	v, old, now := in.Verdict, &in.Rollout.Status, statusAfter(in, d)
	if v == nil || v.Doubt == "" || v.Release != old.Release.Number || v.Revision != old.Canary.Revision || !isCurrentDoubt(v, old) ||
		d.ReadLive || d.Waiting.Reason == decide.WaitNewerRead || now.Release.Number != v.Release || stageOf(now) != v1alpha1.StageProgressing || now.Release.IsRevert() {
		return
	}
	if slices.Contains(env.accepted, acceptance{v.Release, v.Findings[0]}) {
		return
	}
	if isHeld := slices.ContainsFunc(now.Release.Gates, gate.IsHarm); isHeld != enforced(&in.Rollout.Spec) {
		env.violate("D1", "release %d is in doubt, and held: %t", v.Release, isHeld)
	}
}

// isCurrentDoubt reports whether a doubt is about the step in st. Before that is verified, only counters count.
func isCurrentDoubt(v *gate.Verdict, st *v1alpha1.RolloutStatus) bool {
	if at := st.Release.VerifiedAt; at != nil {
		return v.StepStart.Equal(at.Time)
	}
	return v.Findings[0].Type == v1alpha1.FindingCounter
}

// checkHarm checks D1, D2 and D5 for a status update.
func (env *environment) checkHarm(p *process, old, now *v1alpha1.RolloutStatus) {
	env.checkCounters(old, now)
	if now.Release.UnprovenSteps > old.Release.UnprovenSteps && p.hasVerdict(old) && p.decidedBy.LooksWorse {
		env.violate("D1", "release %d advances unproven although it looks worse", now.Release.Number)
	}
	isAccepted := len(now.Release.Accepted) > len(old.Release.Accepted)
	if now.Release.Number != old.Release.Number && len(now.Release.Accepted) > 0 {
		env.violate("D5", "release %d inherits an acceptance", now.Release.Number)
	}
	if now.Release.Number == old.Release.Number && !isAccepted && now.Release.IsAbortable() && stageOf(now) != v1alpha1.StageProgressing &&
		slices.ContainsFunc(old.Release.Gates, gate.WasHarm) && !slices.ContainsFunc(now.Release.Gates, gate.WasHarm) {
		env.violate("D2", "the promotion of release %d forgets its hold, which the analysis must allow for", now.Release.Number)
	}
	wasHeld, isHeld := isHeldForHarm(old), isHeldForHarm(now)
	spec := &env.rollout.live().Spec
	isLate := p.hasVerdict(old) && enforced(spec) && p.Clock().Sub(p.decidedBy.StepStart) >= spec.Analysis.Timeout.Or(30*time.Minute)
	switch stage := stageOf(now); {
	case now.Release.Number != old.Release.Number:
	case isHeld && !wasHeld && p.decidedBy.Doubt == "" && (!p.decidedBy.LooksWorse || !isLate):
		env.violate("D1", "release %d is held as harmful without a reason", now.Release.Number)
	case isHeld && slices.ContainsFunc(now.Release.Accepted, func(a v1alpha1.Acceptance) bool { return a.Gate == gate.FindingGate(now.Release.Gates) }):
		env.violate("D5", "release %d is held again for what a user has accepted", now.Release.Number)
	case isAccepted && (!wasHeld || !env.wasAccepted(old)):
		env.violate("D5", "release %d goes on despite a finding that no user has accepted", now.Release.Number)
	case isAccepted: // The other invariants check that it passes every gate.
		env.acceptances++
	case !wasHeld, !enforced(spec), stage == v1alpha1.StageRollingBack, stage == v1alpha1.StageAborted, stage == v1alpha1.StageIdle, now.Record.Bypassed:
	case stage != v1alpha1.StageProgressing && env.wasRequested(v1alpha1.ActionPromote, old):
	case !isHeld || p.startsStep() || now.Record.DesiredWeight > old.Record.DesiredWeight:
		env.violate("D2", "release %d looks harmful, and goes on without a person", now.Release.Number)
	}
}

func isHeldForHarm(st *v1alpha1.RolloutStatus) bool {
	return stageOf(st) == v1alpha1.StageProgressing && slices.ContainsFunc(st.Release.Gates, gate.IsHarm)
}

func isHeldForSkew(st *v1alpha1.RolloutStatus) bool {
	return isHeldForHarm(st) && slices.ContainsFunc(st.Release.Gates, gate.IsSkew)
}

// hasEditsAfterSkew reports whether the steps have changed during a hold for version skew.
func (p *process) hasEditsAfterSkew(old *v1alpha1.RolloutStatus) bool {
	return isHeldForSkew(old) && p.env.stepsEdited(old)
}

// checkHarmAtRest checks D3 and D5.
func (env *environment) checkHarmAtRest() {
	ro, st, n := env.rollout.live(), env.status(), env.target.live().replicas
	if !isHeldForHarm(st) {
		return
	}
	for _, a := range *env.approvals.live() {
		if a.Spec.TargetRef.UID == ro.UID && env.about(&a, st) && a.Spec.Approver.Username == "carol" && a.Spec.Gate == gate.FindingGate(st.Release.Gates) {
			env.violate("D5", "release %d stays held although %s accepts its finding", st.Release.Number, a.Name)
		}
	}
	canary, rs := hashNamed(st.Canary.Revision), env.routes.live()
	hasStable := env.hasPods(hashNamed(st.Stable.Revision))
	isRouted := slices.ContainsFunc(rs.list[:rs.n], func(r route) bool { return r.served > 0 || r.servedRules != "" || r.session > 0 })
	if hasStable && (isRouted || env.cfg.Switched && env.slices.live().user.count(canary) > 0) {
		env.violate("D3", "canary %s looks harmful, and has traffic although stable can serve", canary)
	}
	if env.leader.decision.Waiting.Reason != decide.WaitTimedOut { // L1 checks the other reasons.
		return
	}
	isShared := !env.routed() && !env.cfg.Switched || env.cfg.OtherCallers == v1alpha1.OtherCallersShared
	if hasStable && (!isShared || !env.hasPods(canary)) && st.Exposure.Configured != "0%" {
		env.violate("D3", "canary %s has no traffic, and the status shows %s", canary, st.Exposure.Configured)
	}
	c, isStopped := env.sets.live().find(canary), env.leader.policy.noGrowth || env.leader.policy.isFull(false) || env.member.MayStop()
	if isShared && hasStable {
		// Replace keeps the canary's pods while stable has less than half of the replicas.
		isNeeded := st.Record.Capacity == v1alpha1.CapacityReplace && !env.routed() && 2*env.sets.live().find(hashNamed(st.Stable.Revision)).available < n
		if env.hasPods(canary) && !isNeeded {
			env.violate("D3", "canary %s looks harmful, and serves beside stable: %s", canary, env.objects())
		}
		isStopped = true
	}
	// A class's approval that has timed out withholds the step's pods, as it did while it was open.
	isFallback := st.Record.StandIn == st.Canary.Revision
	isStopped = isStopped || st.Record.Lowered && !isFallback && slices.ContainsFunc(env.leader.policy.approvals, func(c v1alpha1.ClassApproval) bool {
		return c.Name == env.leader.decision.Waiting.Gate
	})
	need := min(n, 1)
	if env.routed() {
		need = env.needs(st.Record.DesiredWeight, st.Record.DesiredExtras)
	}
	if st.Record.DesiredWeight > 0 && !isStopped && (c == nil && n > 0 || c != nil && (c.size < need || c.size > n)) {
		env.violate("D3", "canary %s looks harmful, and lacks the pods of its step: %s", canary, env.objects())
	}
	// A Service whose port fits only one version gives the canary nothing below 100 percent, with or without a hold.
	// H22 checks whether it should have become the fallback.
	hasNoShare := env.cfg.Switched && !isFallback && !st.Record.Lowered && st.Record.DesiredWeight < v1alpha1.FullWeight && env.services.live().user.asked != remembered(st)
	if !hasStable && !hasNoShare && env.hasPods(canary) && c.available >= c.size && st.Record.DesiredWeight > 0 && env.served() == 0 {
		env.violate("D3", "canary %s has the only pods, and no traffic", canary)
	}
	if state, _ := explain.State(&ro.Rollout); state != v1alpha1.ReasonHeld && state != v1alpha1.ReasonServiceDown || st.Release.Deadline != nil {
		env.violate("D3", "canary %s looks harmful, and the release is %s with the deadline %v", canary, state, st.Release.Deadline)
	}
}
