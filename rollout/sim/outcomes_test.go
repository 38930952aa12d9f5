package sim

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
)

// This file checks U1 and U3 to U5. They rest on what users have done, not on the step that the core has chosen.

// soak is an uninterrupted exposure of the canary.
type soak struct {
	weight int32
	length time.Duration
}

// checkGatesBehind checks U1 for a status update that gives the canary more.
func (env *environment) checkGatesBehind(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &env.ledger
	if now.Release.Number != old.Release.Number || stageOf(old) != v1alpha1.StageProgressing {
		l.soaks, l.left = nil, nil
		return
	}
	exposed := l.lostAt.Sub(l.lastSince)
	if !l.exposedSince.IsZero() {
		exposed = env.Now.Sub(l.exposedSince)
	}
	l.soaks = append(l.soaks, soak{old.Record.DesiredWeight, l.beforeZero + exposed})
	defer env.noteLeft(p, old, now)
	promoted := stageOf(now) == v1alpha1.StagePromoting || stageOf(now) == v1alpha1.StageAdopting
	grows := env.pinsService() && now.Record.DesiredWeight > old.Record.DesiredWeight
	skipped := now.Release.Command.Action == v1alpha1.ActionPromote || now.Release.Revert || now.Record.Bypassed // See H11, H32 and H7.
	if !promoted && !grows || skipped {
		return
	}
	for i, s := range env.rollout.live().Spec.Steps {
		weight, _ := v1alpha1.ParseWeight(s.Weight)
		if s.Gates == nil || !promoted && weight >= now.Record.DesiredWeight {
			continue
		}
		for _, g := range s.Gates.Approvals {
			if approvers(&g, old, l.allApprovals) < int(g.MinApprovals) {
				env.violate("U1", "release %d gets past approval %s, which was not given", now.Release.Number, g.Name)
			}
		}
		env.checkTested(s.Gates, old)
		hold := s.Gates.Hold.Or(0)
		if hold > 0 && !env.maySkipSoak(now) && !slices.Contains(l.left, exposureOf(weight, s.Replicas)) &&
			!slices.ContainsFunc(l.soaks, func(k soak) bool { return k.length >= hold-tolerance && (k.weight >= weight || !env.pinsService()) }) {
			env.violate("U1", "release %d gets past step %d without its soak time", now.Release.Number, i)
		}
	}
}

func exposureOf(weight int32, replicas *intstr.IntOrString) string {
	return percent(weight) + " " + replicas.String()
}

// noteLeft remembers the steps that a status update ends. They stay passed if their soak times are edited.
func (env *environment) noteLeft(p *process, old, now *v1alpha1.RolloutStatus) {
	if !p.startsStep() {
		return
	}
	l, steps := &env.ledger, env.rollout.live().Spec.Steps
	l.left = append(l.left, exposureOf(old.Record.DesiredWeight, nil))
	for i := int(old.Release.StepIndex); i < min(int(now.Release.StepIndex), len(steps)); i++ {
		weight, _ := v1alpha1.ParseWeight(steps[i].Weight)
		l.left = append(l.left, exposureOf(weight, steps[i].Replicas))
	}
}

func (p *process) startsStep() bool {
	return slices.ContainsFunc(p.decision.Events, func(e decide.Event) bool { return e.Reason == "StepStarted" })
}

// isWayBack reports whether a template was the stable one before the current one, within the history.
func (env *environment) isWayBack(t template, st *v1alpha1.RolloutStatus) bool {
	in := env.ledger.histories[env.core(t)].previousIn
	return in > 0 && slices.ContainsFunc(st.History, func(h v1alpha1.HistoryEntry) bool { return h.Number == in })
}

// checkSuperseded checks U3 for a release that a newer template ends.
func (env *environment) checkSuperseded(p *process, old *v1alpha1.RolloutStatus) {
	t, c, l := &p.kept.target, p.kept.sets.find(hashNamed(old.Canary.Revision)), &env.ledger
	if c == nil || c.ownerUID != t.uid || min(c.size, c.available, t.replicas) == 0 || !t.paused || l.bypassed || l.displaced || l.revived || p.backends[0].MissesCanary {
		return // Users do not reach the release, or Weir does not hold the workload.
	}
	if !l.histories[env.version(t.template)].replacedAt.IsZero() || env.member.TakesBack(chain.Version(env.version(t.template)), old) {
		return // To go back is to revert the release too.
	}
	next := *old
	next.Release.Number, next.Canary.Revision = old.Release.Number+1, hash{t.template, true}.String()
	wasStable := env.isWayBack(t.template, old) || env.cfg.Reverts && !l.histories[env.core(t.template)].replacedAt.IsZero()
	frozen := p.policy.noStart && !wasStable && !env.wasRequested(v1alpha1.ActionExpedite, &next)
	hasFailed := decide.HasFailed(old.History, next.Canary.Revision) && env.version(t.template) != env.versionOf(old.Canary.Revision)
	if frozen || p.rollout.Spec.Paused || p.policy.missing || hasFailed {
		env.violate("U3", "template %s ends release %d, and may not begin itself", t.template, old.Release.Number)
	}
}

// checkStopped checks U4, U5 and R2 for a decision.
func (env *environment) checkStopped(p *process, in *decide.Input, d *decide.Decision) {
	env.checkEviction(p, in, d)
	old, st := &in.Rollout.Status, statusAfter(in, d)
	if p.View[kindRollout] != env.rollout.Head() || d.ReadLive || st.Stable.Revision != old.Stable.Revision {
		return
	}
	t, all := env.target.at(p.View[kindTarget]), env.sets.at(p.View[kindSets])
	if d.Waiting.Reason == decide.WaitFrozen && in.Fresh && env.isWayBack(t.template, old) && (!isProgressing(st) || st.Release.QueuedRevision == "") {
		env.violate("U4", "the return to %s waits for a Freeze", t.template)
	}
	if !isProgressing(old) || st.Release.Number != old.Release.Number || st.Record.Bypassed || env.wasRequested(v1alpha1.ActionExpedite, st) || !advances(in, d) {
		return
	}
	if stable := all.find(hashNamed(st.Stable.Revision)); stable == nil || min(stable.size, stable.available) == 0 {
		return // The canary may serve in its place; see O3.
	}
	if v := env.version(t.template); v == env.versionOf(st.Stable.Revision) && v != env.versionOf(st.Canary.Revision) && !env.revertsFailure(st) {
		env.violate("RevertedVersionGainsNoTraffic", "release %d goes on, although template %s reverts it", st.Release.Number, t.template)
	}
	if p.policy.noGrowth && !env.passesFreezes(old, st) {
		env.violate("U4", "release %d goes on in a Freeze", st.Release.Number)
	}
	if old.Record.SlotReleased && p.policy.isFull(st.Release.IsRevert()) {
		env.violate("U5", "release %d goes on while other releases have all slots", st.Release.Number)
	}
}

// advances reports whether a decision gives the canary more traffic, or lets its promotion go on.
func advances(in *decide.Input, d *decide.Decision) bool {
	old, st := &in.Rollout.Status, statusAfter(in, d)
	if isRolling(st) && !in.Target.Paused && d.Waiting.Reason != decide.WaitNewerRead && in.Fresh {
		return !slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectPause })
	}
	return stageOf(st) == v1alpha1.StageAdopting || st.Record.DesiredWeight > old.Record.DesiredWeight && !st.Release.Revert && !st.Record.Lowered ||
		slices.ContainsFunc(d.Effects, func(e decide.Effect) bool {
			return e.Kind == decide.EffectBeginUpdate || e.Kind == decide.EffectSetWeight && e.Raise && e.Weight > in.Route.Weight
		})
}

// checkSlotAtRest checks U5: a release that has come to rest leaves its slot to the others.
func (env *environment) checkSlotAtRest() {
	ro := env.rollout.live()
	if ro.class.Spec.Policy.MaxConcurrentReleases > 0 && env.stage().UnderWay() && !ro.Status.Record.SlotReleased {
		env.violate("U5", "release %d keeps its slot while it waits for %s", ro.Status.Release.Number, env.leader.decision.Waiting.Message)
	}
}

// mutateOutcomes applies the mutants that violate U1 to U5 to the core's input.
func (env *environment) mutateOutcomes(in *decide.Input) {
	f, st := &in.Fleet, &in.Rollout.Status
	switch m := env.cfg.Mutant; {
	case m == EditSkipsGates && isProgressing(st) && env.stepsEdited(st):
		in.Rollout = new(*in.Rollout)
		in.Rollout.Status.Release.PassedSteps = append(slices.Clone(st.Release.PassedSteps), v1alpha1.PassedStep{
			Weight: v1alpha1.FullWeight, HoldSeconds: 3600, Require: v1alpha1.RequirePass, Gates: []string{"Approval/go/1", "Approval/sre/2", "Approval/qa/1"},
		})
	case m == RevertKeepsConfig:
		in.Target.ConfigSharedSince = time.Time{}
	case m == FrozenSupersedes && st.Release.VerifiedAt != nil && in.Target.Revision != st.Canary.Revision:
		f.NoStart = nil
	case m == ReturnIsFrozen && f.NoStart != nil && !stageOf(st).UnderWay():
		in.Target.Core = ""
	case m == PromotesInFreeze && stageOf(st) == v1alpha1.StagePromoting:
		f.NoGrowth = nil
	case m == ResumesWithoutSlot && isProgressing(st) && in.Target.Revision == st.Canary.Revision:
		f.HasSlot = true
	}
}
