package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// checkPolicy checks F1, F2 and F4 for a status update.
func (env *environment) checkPolicy(p *process, old, now *v1alpha1.RolloutStatus) {
	if now.Next.Revision != "" && (isProgressing(now) || p.rollout.Spec.Paused || p.policy.missing || now.Next.Since == nil) {
		env.violate("F1", "status.next is %+v, but the version does not wait for its turn", now.Next)
	}
	if old.Next.Revision == now.Next.Revision && !old.Next.Since.Equal(now.Next.Since) {
		env.violate("F1", "revision %s loses its position in the queue", now.Next.Revision)
	}
	if !stageOf(now).UnderWay() || now.Record.Bypassed {
		return
	}
	free := env.passesFreezes(old, now) || env.wasRequested(v1alpha1.ActionExpedite, now)
	if now.Release.Number != old.Release.Number {
		env.checkTurn(p, old, now)
		standIn := old.Record.StandIn
		isShared := !env.pinsService() || env.cfg.OtherCallers == v1alpha1.OtherCallersShared
		if isShared && old.Release.StableDownSince != nil && stageOf(old) == v1alpha1.StageRollingBack && !old.Record.Unmet {
			standIn = cmp.Or(standIn, old.Canary.Revision) // It has all requests already, and may become the fallback in this update.
		}
		old = &v1alpha1.RolloutStatus{Release: v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing}, Canary: now.Canary, Record: v1alpha1.Record{StandIn: standIn}}
	}
	newRules := now.Record.DesiredExtras != "" && now.Record.DesiredExtras != old.Record.DesiredExtras
	grows := now.Record.DesiredWeight > old.Record.DesiredWeight || newRules && old.Record.DesiredWeight < v1alpha1.FullWeight
	if grows && isProgressing(old) && (p.policy.noGrowth && !free || p.policy.missing) {
		env.violate("F2", "release %d grows to %s although it is frozen", now.Release.Number, percent(now.Record.DesiredWeight))
	}
	if stageOf(old) == v1alpha1.StageProgressing {
		env.checkClassApprovals(p, old, now)
	}
}

// passesFreezes reports whether the release in now goes back in a way that no Freeze stops.
func (env *environment) passesFreezes(old, now *v1alpha1.RolloutStatus) bool {
	follows := now.Release.GoesBack && env.member.MayFollowRevert(now)

	return follows || now.Release.Revert || env.isWayBack(hashNamed(now.Canary.Revision).template, old)
}

// checkTurn checks F1 for a release that begins.
func (env *environment) checkTurn(p *process, old, now *v1alpha1.RolloutStatus) {
	full, stable := p.policy.isFull(now.Release.IsRevert()), p.kept.sets.find(hashNamed(now.Stable.Revision))
	serves := p.kept.target.replicas > 0 && stable != nil && stable.size > 0 && stable.available > 0
	inherits := stageOf(old).UnderWay() && now.History[0].Cause == v1alpha1.CauseSuperseded && old.Release.IsRevert() == now.Release.IsRevert() &&
		!old.Record.SlotReleased && env.Now.Sub(old.Release.StartTime.Time) < 2*time.Hour+maxAge+tolerance
	switch {
	case p.policy.missing:
		env.violate("F1", "release %d begins without its class", now.Release.Number)
	case env.wasRequested(v1alpha1.ActionExpedite, now):
	case p.policy.noStart && !env.passesFreezes(old, now):
		env.violate("F1", "release %d begins in a Freeze", now.Release.Number)
	case now.Record.Early && now.Record.SlotReleased: // It has no pods, and U5 checks its slot later.
	case full && serves && !inherits:
		env.violate("F1", "release %d begins without a slot", now.Release.Number)
	}
}

// allowedShare returns the share of the requests that a status allows the canary, without regard to pods.
func allowedShare(st *v1alpha1.RolloutStatus) int32 {
	matches := !st.Record.Lowered && slices.Contains(ruleIDs[1:], st.Record.DesiredExtras)
	if matches || stageOf(st) == v1alpha1.StagePromoting || st.Record.StandIn != "" && st.Record.StandIn == st.Canary.Revision {
		return v1alpha1.FullWeight
	}
	return decide.AllowedWeight(st)
}

// unapproved returns the name of an approval of the class that users have not given for a share, or "".
func (env *environment) unapproved(p *process, st *v1alpha1.RolloutStatus, share int32) string {
	for _, c := range p.policy.approvals {
		if !st.Release.Revert && share >= c.BeforeWeight*100 && approvers(&c.ApprovalGate, st, env.ledger.allApprovals) < int(c.MinApprovals) {
			return c.Name
		}
	}
	return ""
}

// checkClassApprovals checks F4. A share that has come to need an approval may stay only if stable is
// down, or if Weir cannot read the class.
func (env *environment) checkClassApprovals(p *process, old, now *v1alpha1.RolloutStatus) {
	if stageOf(now) == v1alpha1.StageRollingBack {
		// Pods that share a Service with stable get all requests anyway if that is down.
		isolated := env.routed() && env.cfg.OtherCallers != v1alpha1.OtherCallersShared
		if isolated && !now.Record.Unmet && !p.policy.missing && env.unapproved(p, now, v1alpha1.FullWeight) != "" {
			env.violate("F4", "release %d may become the fallback without its approvals", now.Release.Number)
		}
		return
	}
	share, stable := allowedShare(now), p.kept.sets.find(hashNamed(now.Stable.Revision))
	down := stable == nil || stable.available == 0 || stable.size == 0 || old.Record.StandIn != ""
	stays := share <= allowedShare(old) && !isCanaryShared(now) && (down || p.policy.missing)
	mayInherit := env.ledger.forced || old.Release.Number == 0 // A Rollout that waits may have added its finalizer.
	if c := p.kept.sets.find(hashNamed(now.Canary.Revision)); c != nil && mayInherit && now.Record.Seq == now.Record.ReleaseSeq {
		hasAllPods := !env.pinsService() && c.size >= p.kept.target.replicas
		stays = stays || hasAllPods || env.services.at(p.View[kindServices]).user.pin == c.hash // A former Rollout left it so.
	}
	if name := env.unapproved(p, now, share); name != "" && !stays {
		env.violate("F4", "release %d gets %s without approval %s", now.Release.Number, percent(share), name)
	}
}

// checkPolicyDecision checks F1 and F4 for the effects of a decision, and F2 for what it omits.
func (env *environment) checkPolicyDecision(p *process, in *decide.Input, d *decide.Decision) {
	if in.Rollout.UID != env.rollout.live().UID {
		return // The ledger has forgotten the Approvals of this Rollout, and no increase for it is confirmed.
	}
	env.checkStopped(p, in, d)
	env.checkFirstPods(p, in, d)
	env.checkMeasured(in, d)
	st := statusAfter(in, d)
	for i := range d.Effects {
		e := &d.Effects[i]
		if name := env.unapproved(p, st, env.shareOfPods(in, e, st)); name != "" {
			env.violate("F4", "%s to %d with %d replicas lacks approval %s", e.Kind, e.Size, in.Target.Replicas, name)
		}
		if e.Kind == decide.EffectUnpause && e.Size == 0 && !decide.IsExempt(in.Rollout, in.Target.Core, in.Now) {
			env.checkPromotionAtZero(p, in, *st)
		}
	}
	if !p.policy.noStart || !isProgressing(st) || d.ReadLive || st.Release.Number != in.Rollout.Status.Release.Number {
		return
	}
	unfrozen := *in
	unfrozen.Fleet.Freezes, unfrozen.Approvals = gate.Freezes{}, *env.approvals.at(p.View[kindApprovals])
	// A release that may not have pods cannot miss its deadline, and a frozen version supersedes none.
	if other := decide.Decide(unfrozen).Status; other != nil && other.Release.Cause != "" && other.Release.Cause != v1alpha1.CauseDeadlineExceeded &&
		other.Release.Cause != v1alpha1.CauseSuperseded {
		env.violate("F2", "a Freeze delays the rollback of release %d: %s", st.Release.Number, other.Release.Message)
	}
}

// checkPromotionAtZero checks F1 and F4 for a template that becomes stable without a release.
func (env *environment) checkPromotionAtZero(p *process, in *decide.Input, next v1alpha1.RolloutStatus) {
	next.Release.Number, next.Canary.Revision = next.Release.Number+1, in.Target.Revision
	if p.policy.noStart && !env.isWayBack(hashNamed(in.Target.Revision).template, &next) && !env.wasRequested(v1alpha1.ActionExpedite, &next) {
		env.violate("F1", "revision %s is promoted in a Freeze", in.Target.Revision)
	}
	if len(p.policy.approvals) > 0 && slices.ContainsFunc(in.Sets, func(s decide.Set) bool { return s.Hash == next.Stable.Revision && s.Owner == decide.OwnerTarget }) {
		env.violate("F4", "revision %s is promoted without approvals", in.Target.Revision)
	}
}

// shareOfPods returns the share of the requests that a step's scale-up gives the canary, or 0.
func (env *environment) shareOfPods(in *decide.Input, e *decide.Effect, st *v1alpha1.RolloutStatus) int32 {
	n, others := in.Target.Replicas, slices.ContainsFunc(in.Sets, func(s decide.Set) bool { return s.Hash == st.Stable.Revision && min(s.Size, s.Available) > 0 })
	if slices.ContainsFunc(in.Sets, func(s decide.Set) bool {
		return s.Hash == st.Canary.Revision && (s.Size >= e.Size || s.Available > 0 && !others)
	}) {
		return 0 // The canary gets no more pods, or takes no request from stable.
	}
	scales := e.Kind == decide.EffectCreateCanary || e.Kind == decide.EffectScaleCanary || e.Kind == decide.EffectAttachCanary
	switch weight := st.Record.DesiredWeight; {
	case !scales || !e.Raise || e.Size == 0 || stageOf(st) != v1alpha1.StageProgressing || st.Record.StandIn == st.Canary.Revision:
		return 0
	case env.routed() && env.cfg.OtherCallers == v1alpha1.OtherCallersShared:
		return weight + (v1alpha1.FullWeight-weight)*e.Size/(e.Size+n)
	case env.routed(), env.cfg.Switched && weight == 0:
		return 0
	case env.cfg.Replace:
		return v1alpha1.FullWeight * e.Size / max(n, 1)
	default:
		return v1alpha1.FullWeight * e.Size / (e.Size + n)
	}
}

// checkPolicyAtRest checks F4 for the actual share, and that the status shows the queue and the class.
func (env *environment) checkPolicyAtRest() {
	ro, st, p := env.rollout.live(), env.status(), env.leader
	if ro.class == nil {
		return
	}
	env.checkSlotAtRest()
	if queued := p.decision.Waiting.Reason == decide.WaitQueued; queued != (st.Next.Revision != "" && p.decision.Waiting.Reason != decide.WaitPredecessor && !env.waitsForSource() || st.Record.SlotRequestTime != nil) || st.Class.Name != ro.class.Name {
		env.violate("L1", "waits for %s with next %+v in class %q", p.decision.Waiting.Reason, st.Next, st.Class.Name)
	}
	if stageOf(st) != v1alpha1.StageProgressing || env.short() || !env.hasPods(hashNamed(st.Stable.Revision)) {
		return
	}
	if name := env.unapproved(p, st, env.canaryShare()); name != "" {
		env.violate("F4", "release %d rests at %s without approval %s", st.Release.Number, percent(env.canaryShare()), name)
	}
}

// waitsForPolicy reports whether the class justifies a wait at rest. Every Freeze has ended by then.
func (env *environment) waitsForPolicy(reason decide.WaitReason) bool {
	st, now := env.status(), &env.leader.policy
	if reason == decide.WaitQueued {
		return st.Next.Revision == env.liveRevision() && now.isFull(st.Next.Revert) || isProgressing(st) && now.isFull(st.Release.IsRevert())
	}
	return slices.ContainsFunc(now.approvals, func(c v1alpha1.ClassApproval) bool {
		return reason == decide.WaitTimedOut && env.hasTimedOut(&c, st) ||
			reason == decide.WaitApproval && askedAt(&c, st) != nil && !env.isApproved(&c.ApprovalGate, st, *env.approvals.live())
	})
}

// askedAt returns when Weir requested an approval that it still waits for, or nil.
func askedAt(c *v1alpha1.ClassApproval, st *v1alpha1.RolloutStatus) *time.Time {
	for i := range st.Release.Gates {
		if g := &st.Release.Gates[i]; g.Name == c.Name && g.AskedAt != nil && g.State == v1alpha1.GateWaiting {
			return &g.AskedAt.Time
		}
	}
	return nil
}

func (env *environment) hasTimedOut(c *v1alpha1.ClassApproval, st *v1alpha1.RolloutStatus) bool {
	asked := askedAt(c, st)
	return c.Timeout != "" && asked != nil && env.Now.Sub(*asked) >= c.Timeout.Or(0)-tolerance
}

// classApprovalMissed reports whether a gate of the class has timed out and asks for a rollback.
func (env *environment) classApprovalMissed(p *process, old *v1alpha1.RolloutStatus) bool {
	return slices.ContainsFunc(p.policy.approvals, func(c v1alpha1.ClassApproval) bool {
		return c.OnTimeout == v1alpha1.HoldActionRollback && env.hasTimedOut(&c, old) && !env.isApprovedInTime(p, &c.ApprovalGate, old)
	})
}

// lacksClassApproval reports whether p has read too few approvals for a gate of the class.
func (env *environment) lacksClassApproval(p *process, st *v1alpha1.RolloutStatus) bool {
	return slices.ContainsFunc(p.policy.approvals, func(c v1alpha1.ClassApproval) bool { return !env.isApprovedInTime(p, &c.ApprovalGate, st) })
}

// These apply only with a class, where F4 takes precedence.
var (
	unapprovedFallback  = limit(0, "O1: a rolled-back version lacks the approvals to serve for stable")
	unapprovedPromotion = limit(0, "L2: a promote command waits for the approvals of the class")
)

// fleetLimits returns the limits for schedules with a class.
func fleetLimits() simtest.Limits {
	all := replaceLimits()
	for e, perMillion := range map[exemption]int{
		unapprovedPromotion: 4000,
		unapprovedFallback:  4200,
		switchOfPorts:       14_000,
		keptFromUsers:       13_000,
		oldForAMoment:       2500,
		rejectedPushedAgain: 1100,
		adoptionUnplanned:   600,
		editedToLess:        1100,
	} {
		all[string(e)] = perMillion
	}
	return all
}
