package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// tolerance is the maximum difference between the clocks of two leaders.
const tolerance = 4100 * time.Millisecond

// checkGates checks against the ledger that all gates of the step that is ending have passed.
func (env *environment) checkGates(p *process, old, now *v1alpha1.RolloutStatus) {
	if old.Release.Revert { // H32 has checked that the revert may skip the gates.
		return
	}
	spec := &env.rollout.live().Spec
	i := int(old.Release.StepIndex)
	g := env.gatesOf(old)
	for j := range approvals(g) {
		env.checkApproved(&g.Approvals[j], old)
	}
	if g != nil {
		env.checkTested(g, old)
	}
	if env.maySkipSoak(now) && !env.hasAllTraffic(old) {
		return
	}
	exposed := env.exposed(p)
	if g != nil {
		if hold := g.Hold.Or(0); hold > 0 && exposed < hold-tolerance {
			env.violate("H7", "step %d is left after %s of exposure, its hold is %s", i, exposed, hold)
		}
		env.checkStayedUp(g.Hold.Or(0))
	} else if appended := len(spec.Steps) > 0 && i >= len(spec.Steps); !appended && !enforced(spec) && exposed < 5*time.Minute-tolerance {
		env.violate("H7", "step %d without gates is left after %s", i, exposed)
	}
	if now.Release.GoesBack {
		return // It keeps only its last soak time.
	}
	if enforced(spec) && env.skipsWait(p, old) && env.exempt(outageSkipsComparison) {
		return
	}
	env.checkHadWork(p, old)
	env.checkSeen(p, old, now)
	unproven := now.Release.UnprovenSteps > old.Release.UnprovenSteps // See checkUnproven.
	if enforced(spec) && !unproven && (old.Record.DesiredWeight > 0 || old.Record.DesiredExtras != "") {
		env.checkEvidence(p, old, i)
	}
}

// checkSkipped checks H7, H11 and H25 for the steps that a status update skips, starting at index from.
func (env *environment) checkSkipped(old, now *v1alpha1.RolloutStatus, from int32) {
	steps := env.rollout.live().Spec.Steps
	for i := from; int(i) < len(steps) && !old.Release.Revert && (i < now.Release.StepIndex || stageOf(now) != v1alpha1.StageProgressing); i++ {
		g := steps[i].Gates
		for j := range approvals(g) {
			env.checkApproved(&g.Approvals[j], old)
		}
		waits := g == nil && !enforced(&env.rollout.live().Spec) || g != nil && g.Hold.Or(0) > 0
		weight, _ := v1alpha1.ParseWeight(steps[i].Weight)
		maySkip := env.maySkipSoak(now) && (weight < v1alpha1.FullWeight || !env.pinsService())
		switch waits = waits && !maySkip; {
		case !waits && (g == nil || len(g.Jobs) == 0):
		case waits:
			env.violate("H7", "step %d of release %d is skipped", i, now.Release.Number)
		default:
			env.checkTested(g, old) // An edit may have moved a passed smoke test to this step.
		}
	}
}

// gatesOf returns the gates of the current step, or nil if it has none or is an implicit step.
func (env *environment) gatesOf(st *v1alpha1.RolloutStatus) *v1alpha1.Gates {
	if steps := env.rollout.live().Spec.Steps; int(st.Release.StepIndex) < len(steps) && !st.Release.Revert {
		return steps[st.Release.StepIndex].Gates
	}
	return nil
}

// checkStableDown checks H7: stable is recorded as down, which lets steps end early, only if p saw no
// available stable pod, or too few to take over from a fallback.
func (env *environment) checkStableDown(p *process, old, now *v1alpha1.RolloutStatus) {
	if old.Release.StableDownSince != nil || now.Release.StableDownSince == nil {
		return
	}
	s, other := p.kept.sets.find(hashNamed(now.Stable.Revision)), p.kept.sets.find(hashNamed(now.Record.StandIn))
	if s != nil && other != nil && s.available < min(other.available, (p.kept.target.replicas+1)/2) {
		return
	}
	if s != nil && s.available > 0 && (s.size > 0 || !env.cfg.Replace) && s.ownerUID == p.kept.target.uid {
		env.violate("H7", "stable is recorded as down with %d available pods", s.available)
	}
}

// skipsWait reports whether stable has been down long enough to do without the comparison. If it was
// down when the release began, its pods get the full progress deadline to start.
func (env *environment) skipsWait(p *process, old *v1alpha1.RolloutStatus) bool {
	since, spec, least := old.Release.StableDownSince, &env.rollout.live().Spec, 2*time.Minute
	if since == nil || spec.OnStableDown == v1alpha1.StableDownHold {
		return false
	}
	if since.Unix() == old.Release.StartTime.Unix() {
		least = max(least, spec.ProgressDeadline.Or(10*time.Minute))
	}
	return p.Clock().Sub(since.Time) >= least
}

func approvals(g *v1alpha1.Gates) []v1alpha1.ApprovalGate {
	if g == nil {
		return nil
	}
	return g.Approvals
}

// enforced reports whether the spec has an analysis that does more than report.
func enforced(spec *v1alpha1.RolloutSpec) bool {
	return spec.Analysis != nil && spec.Analysis.Enforcement != v1alpha1.EnforcementReport
}

// checkUnproven checks H18: a step ends without a verdict only if valid data showed too few requests,
// and only after the default soak time.
func (env *environment) checkUnproven(p *process, old, now *v1alpha1.RolloutStatus) {
	spec, start := &env.rollout.live().Spec, old.Release.VerifiedAt
	if now.Release.UnprovenSteps != old.Release.UnprovenSteps+1 || start == nil || !enforced(spec) {
		env.violate("H18", "%d steps are unproven after %d", now.Release.UnprovenSteps, old.Release.UnprovenSteps)
		return
	}
	if a := spec.Analysis.OnLowTraffic; a != "" && a != v1alpha1.OnTimeoutAdvance {
		env.violate("H18", "step %d goes on unproven, and onLowTraffic is %s", old.Release.StepIndex, a)
	}
	if exposed := env.exposed(p); exposed < 5*time.Minute-tolerance {
		env.violate("H18", "step %d goes on unproven after %s of exposure", old.Release.StepIndex, exposed)
	}
	for i := range env.ledger.verdicts {
		if s := &env.ledger.verdicts[i]; s.few && s.release == old.Release.Number && s.start.Equal(start.Time) {
			return
		}
	}
	env.violate("H18", "step %d goes on unproven without data that say so", old.Release.StepIndex)
}

// checkReported checks H19: a report-only analysis emits exactly one WouldRollBack event for a failure.
func (env *environment) checkReported(p *process, old, now *v1alpha1.RolloutStatus) {
	count := 0
	for _, e := range p.decision.Events {
		if e.Reason == "WouldRollBack" {
			count++
		}
	}
	if first := old.Release.ReportedFailure == "" && now.Release.ReportedFailure != ""; first != (count == 1) || count > 1 {
		env.violate("H19", "%d events say what release %d would have come to, after %q", count, now.Release.Number, old.Release.ReportedFailure)
	}
}

// checkActs checks H20: a Fail verdict ends the release in the first decision that sees it.
func (env *environment) checkActs(in *decide.Input, d *decide.Decision) {
	v, st := in.Verdict, &in.Rollout.Status
	advances := slices.ContainsFunc(d.Events, func(e decide.Event) bool { return e.Reason == "StepStarted" })
	noData := v == nil || v.Value == v1alpha1.VerdictNoData
	if advances && noData && isProgressing(st) && enforced(&in.Rollout.Spec) && d.Status != nil && d.Status.Release.SecondPodAt != nil {
		env.violate("H20", "release %d advances without a verdict on its second pod", st.Release.Number)
	}
	if v == nil || v.Value != v1alpha1.VerdictFail || v.Release != st.Release.Number || v.Revision != st.Canary.Revision ||
		!st.Release.IsAbortable() || !enforced(&in.Rollout.Spec) || d.ReadLive || d.Waiting.Reason == decide.WaitNewerRead {
		return
	}
	after := st
	if d.Status != nil {
		after = d.Status
	}
	if asked := after.Release.SecondPodAt; v.Lone && asked != nil && in.Now.Sub(asked.Time) < 10*time.Minute {
		if advances {
			env.violate("H20", "release %d advances before a second pod has cleared it", st.Release.Number)
		}
		return
	}
	if d.Status == nil || d.Status.Release.Number == st.Release.Number && isProgressing(d.Status) {
		env.violate("H20", "release %d goes on in spite of a failure", st.Release.Number)
	}
}

// isProgressing reports whether the release is in stage Progressing or Promoting.
func isProgressing(st *v1alpha1.RolloutStatus) bool {
	return stageOf(st) == v1alpha1.StageProgressing || stageOf(st) == v1alpha1.StagePromoting
}

// exposed returns how long the recorded exposure has been applied. A route that was rewritten after p
// read it is exempt as a race.
func (env *environment) exposed(p *process) time.Duration {
	l, canary := &env.ledger, hashNamed(env.status().Canary.Revision)
	switch {
	case !l.exposedSince.IsZero():
		return l.beforeZero + env.Now.Sub(l.exposedSince)
	case env.routed() && p.View[kindRoutes] < l.lostBy:
		env.exempt(routeChanged)
		return l.beforeZero + l.lostAt.Sub(l.lastSince)
	case !env.routed() && p.kept.sets.find(canary) != nil && env.sets.live().find(canary) == nil:
		return l.beforeZero + l.lostAt.Sub(l.lastSince) // The canary was deleted after p had read it.
	default:
		return l.beforeZero
	}
}

// checkApproved checks H11: enough distinct users have approved g for this release, at any time.
func (env *environment) checkApproved(g *v1alpha1.ApprovalGate, old *v1alpha1.RolloutStatus) {
	if n := approvers(g, old, env.ledger.allApprovals); n < int(g.MinApprovals) {
		env.violate("H11", "gate %s of release %d passes with %d of %d approvals", g.Name, old.Release.Number, n, g.MinApprovals)
	}
}

// approvers returns how many distinct users have approved a gate of a release.
func approvers(g *v1alpha1.ApprovalGate, st *v1alpha1.RolloutStatus, specs []v1alpha1.ApprovalSpec) int {
	var users []string
	for i := range specs {
		a := &specs[i]
		if a.Action != v1alpha1.ActionApprove || a.Gate != g.Name || a.Release != st.Release.Number || a.Revision != st.Canary.Revision {
			continue
		}
		excluded := g.ChangeAuthor == v1alpha1.ChangeAuthorExcluded && a.Approver.Username == st.Release.ChangeAuthor
		if !excluded && !slices.Contains(users, a.Approver.Username) {
			users = append(users, a.Approver.Username)
		}
	}
	return len(users)
}

// checkEvidence checks H9: the step has received a verdict that allows it to end.
func (env *environment) checkEvidence(p *process, old *v1alpha1.RolloutStatus, step int) {
	verified := old.Release.VerifiedAt
	if verified == nil {
		env.violate("H9", "step %d with an analysis is left before it was verified", step)
		return
	}
	for i := range env.ledger.verdicts {
		s := &env.ledger.verdicts[i]
		if s.release != old.Release.Number || !s.start.Equal(verified.Time) || s.idle {
			continue
		}
		needsNoPass := old.Record.DesiredWeight == v1alpha1.FullWeight || requiresNoFailure(p.rollout.Spec.Steps, step)
		if s.step == v1alpha1.VerdictPass || needsNoPass && (s.step == v1alpha1.VerdictNoFailure || s.step == v1alpha1.VerdictInconclusive) {
			return
		}
	}
	// An earlier process, which had data, may have recorded that the gate has passed.
	recorded := env.ledger.passedWithData.Equal(verified.Time)
	if env.rollout.live().Spec.Analysis.OnTimeout == v1alpha1.OnTimeoutAdvance && env.analysisTimedOut(p) && (p.hasData(old) || recorded) {
		return
	}
	env.violate("H9", "step %d of release %d is left without evidence", step, old.Release.Number)
}

// requiresNoFailure reports whether the user has written that step i needs only the verdict NoFailure.
func requiresNoFailure(steps []v1alpha1.Step, i int) bool {
	if i >= len(steps) || steps[i].Gates == nil {
		return false
	}
	a := steps[i].Gates.Analysis
	return a != nil && a.Require == v1alpha1.RequireNoFailure
}

// beforeWrite checks the invariants of an effect just before it is applied.
func (env *environment) beforeWrite(p *process, e *decide.Effect) {
	env.checkFirstWrite(p, e)
	st := env.status()
	env.checkPreviewWrite(p, e, st)
	switch e.Kind {
	case decide.EffectSetWeight:
		if e.Raise && !e.AddsBackends() {
			env.checkWeight(p, e, st)
		}
	case decide.EffectCreateCanary, decide.EffectScaleCanary:
		if e.Raise {
			env.checkSize(p, e, st)
		} else {
			env.checkShrink(p, e)
		}
	case decide.EffectPin:
		if env.cfg.Switched {
			env.checkSwitch(p, e, st)
		}
	case decide.EffectAttachCanary, decide.EffectDetachCanary, decide.EffectScaleStable, decide.EffectBeginUpdate:
		env.checkReplaceWrite(p, e)
	case decide.EffectKeepCanary:
		env.checkKept(e)
	case decide.EffectUnpause:
		env.checkUnpause(p)
	case decide.EffectBeginHandOver, decide.EffectAdopt:
		env.checkHandover(p, e, st)
	case decide.EffectDeleteCanary:
		env.checkDelete(p, e, st)
		env.checkAbandoned(p, e)
	default:
	}
}

// checkFirstWrite checks H4: the first write of a rollback removes the canary's traffic. In-flight
// writes of other processes are exempt as races.
func (env *environment) checkFirstWrite(p *process, e *decide.Effect) {
	l := &env.ledger
	if !l.firstWrite {
		return
	}
	switch {
	case env.routes.live().n == 0, !env.anySplit() && env.canaryOfWeir() == nil, e.Kind == decide.EffectSetWeight && !e.Raise && e.Weight == 0:
		l.firstWrite = false
	case env.cfg.Rates.rename > 0 && !env.anySplit() && !env.services.live().canary.exists: // No write can give the canary traffic.
		l.firstWrite = false
	case env.stage() != v1alpha1.StageRollingBack || !e.Raise && !env.isCleanup(e):
	case env.stale(p) && env.exempt(staleFirstWrite):
		l.inFlight = l.inFlight || e.Raise
	default:
		env.violate("H4", "the first write of the rollback is %s", effectName(e.Kind))
	}
}

// isCleanup reports whether e is part of the cleanup in a rollback, which must wait until the canary
// has no traffic.
func (env *environment) isCleanup(e *decide.Effect) bool {
	switch e.Kind {
	case decide.EffectDeleteCanary, decide.EffectRestoreRoute, decide.EffectDeleteBackend:
		return true
	default:
	}
	return false
}

// checkWeight checks H1 and H3 for a weight increase.
func (env *environment) checkWeight(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	allowed, rules := st.Record.DesiredWeight, st.Record.DesiredExtras
	if st.Record.Lowered {
		allowed, rules = 0, ""
	}
	r := &env.routes.live().list[p.route]
	c := env.sets.live().find(hashNamed(st.Canary.Revision))
	need := env.needs(e.Weight, e.Extras)
	late := env.stale(p) && r.token < st.Record.ExposureSeq
	more := e.Extras != "" && e.Extras != rules
	switch {
	case more && late && st.Release.VerifiedAt == nil && env.exempt(staleIncrease):
		env.ledger.inFlight = true
	case more:
		env.violate("H1", "route %d gets routing rules that are not allowed", p.route)
	case e.Weight > allowed && st.Release.VerifiedAt != nil:
		env.violate("H1", "route %d is increased to %s after %s was verified", p.route, percent(e.Weight), percent(allowed))
	case e.Weight > allowed && late && env.exempt(staleIncrease):
		env.ledger.inFlight = true
	case e.Weight > allowed:
		env.violate("H1", "route %d is increased to %s, %s is allowed", p.route, percent(e.Weight), percent(allowed))
	case c != nil && c.size > 0 && c.available >= need:
	case c != nil && c.size < min(need, p.needs(e.Weight, e.Extras)) && !env.stale(p): // Only Weir sizes the canary.
		env.violate("H3", "route %d is increased to %s, and the canary is scaled to %d", p.route, percent(e.Weight), c.size)
	case p.seenAvailable >= min(need, p.needs(e.Weight, e.Extras)) && env.exempt(podsChangedBeforeIncrease):
		env.ledger.inFlight = true
	default:
		env.violate("H3", "route %d is increased to %s with %d available canary pods, it needs %d", p.route, percent(e.Weight), p.seenAvailable, need)
	}
}

// checkSize checks H1 for a canary scale-up. The canary never exceeds the workload's replicas. Without
// routes, the pod count is the exposure, so the recorded weight limits it too.
func (env *environment) checkSize(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	limit := env.mostPods(st, env.target.live().replicas)
	if stageOf(st) == v1alpha1.StageRollingBack && st.Release.DrainUntil != nil && e.Kind == decide.EffectScaleCanary {
		env.violate("H1", "the canary gets %d pods after the rollback was fenced", e.Size)
		return
	}
	if e.Size <= limit {
		return
	}
	var token int64
	if s := p.on.named(e); s != nil {
		token = s.token
	}
	switch {
	case e.Size > env.mostPods(&p.rollout.Status, p.kept.target.replicas):
		env.violate("H1", "the canary gets %d pods, more than the status of the writer allows", e.Size)
	case e.Kind == decide.EffectCreateCanary && env.stale(p) && env.exempt(staleCreate):
	case token < st.Record.ExposureSeq && env.stale(p) && env.exempt(staleScaleUp):
	case p.kept.target.replicas != env.target.live().replicas && env.exempt(scaledBeforeResize):
	default:
		env.violate("H1", "the canary gets %d pods, %d are allowed", e.Size, limit)
	}
}

// mostPods returns the largest canary size that st allows for a workload with n replicas.
func (env *environment) mostPods(st *v1alpha1.RolloutStatus, n int32) int32 {
	if s := stageOf(st); !env.routed() && (!env.cfg.Switched || st.Record.DesiredWeight > 0) && st.Record.StandIn != st.Canary.Revision && (s == v1alpha1.StageProgressing || s == v1alpha1.StageRollingBack || s == v1alpha1.StageAborted) {
		return podsFor(st.Record.DesiredWeight, n)
	}
	return n
}

// checkShrink checks H3: a scale-down leaves enough canary pods for the current weight.
func (env *environment) checkShrink(p *process, e *decide.Effect) {
	rs := env.routes.live()
	for i := range rs.n {
		weight := rs.list[i].weight
		need := env.needs(weight, rs.list[i].rules)
		switch {
		case e.Size >= need:
		case e.Size >= p.needs(weight, rs.list[i].rules) && env.exempt(scaledBeforeResize):
		default:
			env.violate("H3", "the canary shrinks to %d pods, and route %d carries %s, which needs %d", e.Size, i, percent(weight), need)
		}
	}
}

// checkDelete checks H4: canary pods are deleted only after their traffic has stopped and drained.
func (env *environment) checkDelete(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	if !env.pinsService() {
		return
	}
	if env.cfg.Switched && pinName(env.services.live().user.pin) == e.Revision {
		env.violate("H4", "pods of %s go while the Service selects no others", e.Name)
	}
	rs := env.routes.live()
	for i := range rs.n {
		if r := &rs.list[i]; (r.served > 0 || r.servedRules != "") && env.services.live().canary.exists && env.services.live().canary.pin.name() == e.Name {
			env.violate("H4", "pods of %s go while route %d sends them %s", e.Name, i, percent(r.served))
		}
	}
	if stageOf(st) == v1alpha1.StageRollingBack && env.ledger.served && e.Revision == st.Canary.Revision {
		until := st.Release.DrainUntil
		drain := env.cfg.Drain.Or(30 * time.Second)
		if s := p.on.named(e); s.size > 0 && s.available > 0 && drain > 0 && (until == nil || env.Now.Before(until.Add(-tolerance))) {
			env.violate("H4", "pods of %s go before they have drained", e.Name)
		}
	}
}

// sizeFor returns the number of pods that a weight needs with routes, and podsFor the number without.
// Both are deliberately independent of the core's implementation.
func sizeFor(weight, n int32) int32 { return (weight*n + 9999) / 10000 }

// needs returns the number of pods that a weight and routing rules need.
func (env *environment) needs(weight int32, rules string) int32 {
	return needs(&env.rollout.live().Spec, env.target.live().replicas, weight, rules)
}

// needs is like environment.needs, but uses the objects that p has read.
func (p *process) needs(weight int32, rules string) int32 {
	return needs(&p.rollout.Spec, p.kept.target.replicas, weight, rules)
}

func needs(spec *v1alpha1.RolloutSpec, n, weight int32, rules string) int32 {
	need := sizeFor(weight, n)
	if e := spec.Extras(rules); e != nil && n > 0 {
		need = max(need, 1)
		if e.Mirror != nil {
			need = max(need, sizeFor(e.Mirror.Weight*100, n))
		}
	}
	return need
}

func podsFor(weight, n int32) int32 {
	if n == 0 || weight == 0 {
		return 0
	}
	best := int32(1)
	for c := int32(1); c <= n; c++ {
		if c*10000 <= weight*(n+c) {
			best = c
		}
	}
	if weight >= 5000 {
		best = n
	}
	return best
}
