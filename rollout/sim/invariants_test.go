package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// tolerance is how far the clocks of two leaders are apart at most.
const tolerance = 4100 * time.Millisecond

// checkGates checks, by the truth, that the step which a record leaves had all
// that it waits for.
func (w *World) checkGates(p *process, old, now *v1alpha1.RolloutStatus) {
	if old.Release.Revert { // H32 has checked that it may skip them.
		return
	}
	spec := &w.rollout.live().Spec
	i := int(old.Release.StepIndex)
	g := w.gatesOf(old)
	exposed := w.exposed(p)
	if w.hurries(p, old) && w.exempt(outageSkipsGates) {
		for j := range approvals(g) {
			w.checkApproved(&g.Approvals[j], old)
		}
		return
	}
	if g != nil {
		if hold := g.Hold.Or(0); hold > 0 && exposed < hold-tolerance {
			w.violate("H7", "step %d is left after %s of exposure, its hold is %s", i, exposed, hold)
		}
		w.checkStayedUp(g.Hold.Or(0))
		for j := range g.Approvals {
			w.checkApproved(&g.Approvals[j], old)
		}
		w.checkTested(g, old)
	} else if appended := len(spec.Steps) > 0 && i >= len(spec.Steps); !appended && !enforced(spec) && exposed < 5*time.Minute-tolerance {
		w.violate("H7", "step %d without gates is left after %s", i, exposed)
	}
	unproven := now.Release.UnprovenSteps > old.Release.UnprovenSteps // That has its own check.
	if enforced(spec) && !unproven && (old.Record.DesiredWeight > 0 || old.Record.DesiredExtras != "") {
		w.checkEvidence(p, old, i)
	}
}

// checkSkipped checks H7, H11 and H25 for the steps, from an index on, that a record passes without
// stopping at them.
func (w *World) checkSkipped(p *process, old, now *v1alpha1.RolloutStatus, from int32) {
	steps := w.rollout.live().Spec.Steps
	for i := from; int(i) < len(steps) && !old.Release.Revert && (i < now.Release.StepIndex || stageOf(now) != v1alpha1.StageProgressing); i++ {
		g := steps[i].Gates
		for j := range approvals(g) {
			w.checkApproved(&g.Approvals[j], old)
		}
		waits := g == nil && !enforced(&w.rollout.live().Spec) || g != nil && g.Hold.Or(0) > 0
		switch {
		case !waits && (g == nil || len(g.Jobs) == 0), w.exemptIf(w.hurries(p, old), outageSkipsGates):
		case waits:
			w.violate("H7", "step %d of release %d is skipped", i, now.Release.Number)
		default:
			w.checkTested(g, old) // An edit may have moved a test here that has passed.
		}
	}
}

// gatesOf returns the gates of the step of a record, or nil if it has none or nobody wrote it.
func (w *World) gatesOf(st *v1alpha1.RolloutStatus) *v1alpha1.Gates {
	if steps := w.rollout.live().Spec.Steps; int(st.Release.StepIndex) < len(steps) && !st.Release.Revert {
		return steps[st.Release.StepIndex].Gates
	}
	return nil
}

// checkStableDown checks H7 for the record that lets steps pass later: the process has seen stable
// without an available pod.
func (w *World) checkStableDown(p *process, old, now *v1alpha1.RolloutStatus) {
	if old.Release.StableDownSince != nil || now.Release.StableDownSince == nil {
		return
	}
	if s := p.kept.sets.find(hashNamed(now.Stable.Revision)); s != nil && s.available > 0 && s.ownerUID == p.kept.target.uid {
		w.violate("H7", "stable is recorded as down with %d available pods", s.available)
	}
}

// hurries says whether stable has had no pod for long enough to pass what only takes time. Pods that
// this release has never seen may still start.
func (w *World) hurries(p *process, old *v1alpha1.RolloutStatus) bool {
	since, spec, least := old.Release.StableDownSince, &w.rollout.live().Spec, 2*time.Minute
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

// enforced says whether the analysis decides.
func enforced(spec *v1alpha1.RolloutSpec) bool {
	return spec.Analysis != nil && spec.Analysis.Enforcement != v1alpha1.EnforcementReport
}

// checkUnproven: H18, a step goes on without a verdict only after sound data that showed
// too few requests, and after as much exposure as a step without an analysis has.
func (w *World) checkUnproven(p *process, old, now *v1alpha1.RolloutStatus) {
	spec, start := &w.rollout.live().Spec, old.Release.VerifiedAt
	if now.Release.UnprovenSteps != old.Release.UnprovenSteps+1 || start == nil || !enforced(spec) {
		w.violate("H18", "%d steps are unproven after %d", now.Release.UnprovenSteps, old.Release.UnprovenSteps)
		return
	}
	if a := spec.Analysis.OnLowTraffic; a != "" && a != v1alpha1.OnTimeoutAdvance {
		w.violate("H18", "step %d goes on unproven, and onLowTraffic is %s", old.Release.StepIndex, a)
	}
	if exposed := w.exposed(p); exposed < 5*time.Minute-tolerance {
		w.violate("H18", "step %d goes on unproven after %s of exposure", old.Release.StepIndex, exposed)
	}
	for i := range w.ledger.verdicts {
		if s := &w.ledger.verdicts[i]; s.few && s.release == old.Release.Number && s.start.Equal(start.Time) {
			return
		}
	}
	w.violate("H18", "step %d goes on unproven without data that say so", old.Release.StepIndex)
}

// checkReported: H19, what an analysis that only reports would have done is said once.
func (w *World) checkReported(p *process, old, now *v1alpha1.RolloutStatus) {
	said := 0
	for _, e := range p.decision.Events {
		if e.Reason == "WouldRollBack" {
			said++
		}
	}
	if first := old.Release.ReportedFailure == "" && now.Release.ReportedFailure != ""; first != (said == 1) || said > 1 {
		w.violate("H19", "%d events say what release %d would have come to, after %q", said, now.Release.Number, old.Release.ReportedFailure)
	}
}

// checkActs: H20, a failure that the core is shown ends the release in the same decision.
func (w *World) checkActs(in *decide.Input, d *decide.Decision) {
	v, st := in.Verdict, &in.Rollout.Status
	advances := slices.ContainsFunc(d.Events, func(e decide.Event) bool { return e.Reason == "StepStarted" })
	blind := v == nil || v.Value == v1alpha1.VerdictNoData
	if advances && blind && walks(st) && enforced(&in.Rollout.Spec) && d.Status != nil && d.Status.Release.SecondPodAt != nil &&
		(st.Release.StableDownSince == nil && d.Status.Release.StableDownSince == nil || !w.exempt(outageSkipsSecondPod)) {
		w.violate("H20", "release %d advances without a verdict on its second pod", st.Release.Number)
	}
	if v == nil || v.Value != v1alpha1.VerdictFail || v.Release != st.Release.Number || v.Revision != st.Canary.Revision ||
		!walks(st) || !enforced(&in.Rollout.Spec) || d.ReadLive || d.Waiting.Reason == decide.WaitNewerRead {
		return
	}
	after := st
	if d.Status != nil {
		after = d.Status
	}
	if asked := after.Release.SecondPodAt; v.Lone && asked != nil && in.Now.Sub(asked.Time) < 10*time.Minute {
		if advances {
			w.violate("H20", "release %d advances before a second pod has cleared it", st.Release.Number)
		}
		return
	}
	if d.Status == nil || d.Status.Release.Number == st.Release.Number && walks(d.Status) {
		w.violate("H20", "release %d goes on in spite of a failure", st.Release.Number)
	}
}

// walks says whether a release goes up.
func walks(st *v1alpha1.RolloutStatus) bool {
	return stageOf(st) == v1alpha1.StageProgressing || stageOf(st) == v1alpha1.StagePromoting
}

// exposed is how long the exposure has been what is recorded, as far as a
// process can know: a route that was rewritten since it was read is a race.
func (w *World) exposed(p *process) time.Duration {
	l := &w.ledger
	switch {
	case !l.exposedSince.IsZero():
		return l.beforeZero + w.Now.Sub(l.exposedSince)
	case w.routed() && p.View[kindRoutes] < l.lostBy:
		w.exempt(routeChanged)
		return l.beforeZero + l.lostAt.Sub(l.lastSince)
	default:
		return l.beforeZero
	}
}

// checkApproved: enough different people have approved this gate of this
// release, at any time.
func (w *World) checkApproved(g *v1alpha1.ApprovalGate, old *v1alpha1.RolloutStatus) {
	if n := approvers(g, old, w.ledger.everSaid); n < int(g.MinApprovals) {
		w.violate("H11", "gate %s of release %d passes with %d of %d approvals", g.Name, old.Release.Number, n, g.MinApprovals)
	}
}

// approvers returns how many different people have approved a gate of a release.
func approvers(g *v1alpha1.ApprovalGate, st *v1alpha1.RolloutStatus, said []v1alpha1.ApprovalSpec) int {
	var people []string
	for i := range said {
		a := &said[i]
		if a.Action != v1alpha1.ActionApprove || a.Gate != g.Name || a.Release != st.Release.Number || a.Revision != st.Canary.Revision {
			continue
		}
		excluded := g.ChangeAuthor == v1alpha1.ChangeAuthorExcluded && a.Approver.Username == st.Release.ChangeAuthor
		if !excluded && !slices.Contains(people, a.Approver.Username) {
			people = append(people, a.Approver.Username)
		}
	}
	return len(people)
}

// checkEvidence: the step was shown a verdict that may be enough.
func (w *World) checkEvidence(p *process, old *v1alpha1.RolloutStatus, step int) {
	verified := old.Release.VerifiedAt
	if verified == nil {
		w.violate("H9", "step %d with an analysis is left before it was verified", step)
		return
	}
	for i := range w.ledger.verdicts {
		s := &w.ledger.verdicts[i]
		if s.release != old.Release.Number || !s.start.Equal(verified.Time) || s.idle {
			continue
		}
		full := old.Record.DesiredWeight == v1alpha1.FullWeight
		if s.step == v1alpha1.VerdictPass || full && (s.step == v1alpha1.VerdictNoFailure || s.step == v1alpha1.VerdictInconclusive) {
			return
		}
	}
	// An earlier process, which had data, may have recorded that the gate has passed.
	recorded := w.ledger.passedWithData.Equal(verified.Time)
	if w.rollout.live().Spec.Analysis.OnTimeout == v1alpha1.OnTimeoutAdvance && w.analysisTimedOut(p) && (p.hasData(old) || recorded) {
		return
	}
	w.violate("H9", "step %d of release %d is left without evidence", step, old.Release.Number)
}

// beforeWrite checks the invariants of an effect on the state that it meets.
func (w *World) beforeWrite(p *process, e *decide.Effect) {
	w.checkFirstWrite(p, e)
	st := w.status()
	w.checkPreviewWrite(p, e, st)
	switch e.Kind {
	case decide.EffectSetWeight:
		if e.Raise {
			w.checkWeight(p, e, st)
		}
	case decide.EffectCreateCanary, decide.EffectScaleCanary:
		if e.Raise {
			w.checkSize(p, e, st)
		} else {
			w.checkShrink(p, e)
		}
	case decide.EffectPin:
		if w.cfg.Switched {
			w.checkSwitch(p, e, st)
		}
	case decide.EffectUnpause:
		w.checkUnpause(p)
	case decide.EffectBeginHandOver, decide.EffectAdopt:
		w.checkHandover(p, e, st)
	case decide.EffectDeleteCanary:
		w.checkDelete(p, e, st)
	default:
	}
}

// checkFirstWrite: H4, the first write after the record of a rollback takes the
// traffic. Writes in flight of others are races.
func (w *World) checkFirstWrite(p *process, e *decide.Effect) {
	l := &w.ledger
	if !l.firstWrite {
		return
	}
	switch {
	case !w.anySplit() && w.canaryOfWeir() == nil, e.Kind == decide.EffectSetWeight && !e.Raise && e.Weight == 0:
		l.firstWrite = false
	case w.stage() != v1alpha1.StageRollingBack || !e.Raise && !w.rolledBackBy(e):
	case w.stale(p) && w.exempt(staleFirstWrite):
		l.inFlight = l.inFlight || e.Raise
	default:
		w.violate("H4", "the first write of the rollback is %s", e.Kind)
	}
}

// rolledBackBy says whether an effect is of the rollback rather than of a pass
// before it, or of the deletion of label and finalizer, which touch no canary.
func (w *World) rolledBackBy(e *decide.Effect) bool {
	switch e.Kind {
	case decide.EffectDeleteCanary, decide.EffectRestoreRoute, decide.EffectDeleteBackend:
		return true
	default:
	}
	return false
}

// checkWeight: H1 and H3.
func (w *World) checkWeight(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	allowed, extras := st.Record.DesiredWeight, st.Record.DesiredExtras
	if st.Record.Lowered {
		allowed, extras = 0, ""
	}
	r := &w.routes.live().list[p.route]
	c := w.sets.live().find(hashNamed(st.Canary.Revision))
	need := w.needs(e.Weight, e.Extras)
	late := w.stale(p) && r.stamp < st.Record.ExposureSeq
	more := e.Extras != "" && e.Extras != extras
	switch {
	case more && late && st.Release.VerifiedAt == nil && w.exempt(staleRaise):
		w.ledger.inFlight = true
	case more:
		w.violate("H1", "route %d gets extras that are not allowed", p.route)
	case e.Weight > allowed && st.Release.VerifiedAt != nil:
		w.violate("H1", "route %d is raised to %s after %s was verified", p.route, percent(e.Weight), percent(allowed))
	case e.Weight > allowed && late && w.exempt(staleRaise):
		w.ledger.inFlight = true
	case e.Weight > allowed:
		w.violate("H1", "route %d is raised to %s, %s is allowed", p.route, percent(e.Weight), percent(allowed))
	case c != nil && c.size > 0 && c.available >= need:
	case c != nil && c.size < min(need, p.needs(e.Weight, e.Extras)) && !w.stale(p): // Only Weir sizes the canary.
		w.violate("H3", "route %d is raised to %s, and the canary is scaled to %d", p.route, percent(e.Weight), c.size)
	case p.seenAvailable >= min(need, p.needs(e.Weight, e.Extras)) && w.exempt(podsChangedBeforeRaise):
		w.ledger.inFlight = true
	default:
		w.violate("H3", "route %d is raised to %s with %d available canary pods, it needs %d", p.route, percent(e.Weight), p.seenAvailable, need)
	}
}

// checkSize: H1 for the native provider, whose pods are its exposure; for all,
// never more than the workload has.
func (w *World) checkSize(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	limit := w.mostPods(st, w.target.live().replicas)
	if stageOf(st) == v1alpha1.StageRollingBack && st.Release.DrainUntil != nil && e.Kind == decide.EffectScaleCanary {
		w.violate("H1", "the canary gets %d pods after the rollback was sealed", e.Size)
		return
	}
	if e.Size <= limit {
		return
	}
	var stamp int64
	if s := p.on.named(e); s != nil {
		stamp = s.stamp
	}
	switch {
	case e.Size > w.mostPods(&p.rollout.Status, p.kept.target.replicas):
		w.violate("H1", "the canary gets %d pods, more than the record of the writer allows", e.Size)
	case e.Kind == decide.EffectCreateCanary && w.stale(p) && w.exempt(staleCreate):
	case stamp < st.Record.ExposureSeq && w.stale(p) && w.exempt(staleScaleUp):
	case p.kept.target.replicas != w.target.live().replicas && w.exempt(scaledBeforeResize):
	default:
		w.violate("H1", "the canary gets %d pods, %d are allowed", e.Size, limit)
	}
}

// mostPods returns how many pods a record allows the canary of a workload with n replicas.
func (w *World) mostPods(st *v1alpha1.RolloutStatus, n int32) int32 {
	if s := stageOf(st); !w.routed() && (!w.cfg.Switched || st.Record.DesiredWeight > 0) && st.Record.StandIn != st.Canary.Revision && (s == v1alpha1.StageProgressing || s == v1alpha1.StageRollingBack || s == v1alpha1.StageAborted) {
		return podsFor(st.Record.DesiredWeight, n)
	}
	return n
}

// checkShrink: H3, pods are not taken from under the weight that they carry.
func (w *World) checkShrink(p *process, e *decide.Effect) {
	rs := w.routes.live()
	for i := range rs.n {
		weight := rs.list[i].weight
		need := w.needs(weight, rs.list[i].extras)
		switch {
		case e.Size >= need:
		case e.Size >= p.needs(weight, rs.list[i].extras) && w.exempt(scaledBeforeResize):
		default:
			w.violate("H3", "the canary shrinks to %d pods, and route %d carries %s, which needs %d", e.Size, i, percent(weight), need)
		}
	}
}

// checkDelete: H4, the end of it.
func (w *World) checkDelete(p *process, e *decide.Effect, st *v1alpha1.RolloutStatus) {
	if !w.shielded() {
		return
	}
	if w.cfg.Switched && pinName(w.services.live().user.pin) == e.Revision && !w.exemptIf(w.stale(p), staleDelete) {
		w.violate("H4", "pods of %s go while the Service selects no others", e.Name)
	}
	rs := w.routes.live()
	for i := range rs.n {
		if r := &rs.list[i]; (r.served > 0 || r.servedExtras != "") && w.services.live().canary.exists && w.services.live().canary.pin.name() == e.Name {
			w.violate("H4", "pods of %s go while route %d sends them %s", e.Name, i, percent(r.served))
		}
	}
	if stageOf(st) == v1alpha1.StageRollingBack && w.ledger.served && e.Revision == st.Canary.Revision {
		until := st.Release.DrainUntil
		drain := w.cfg.Drain.Or(30 * time.Second)
		if s := p.on.named(e); s.size > 0 && s.available > 0 && drain > 0 && (until == nil || w.Now.Before(until.Add(-tolerance))) {
			w.violate("H4", "pods of %s go before they have drained", e.Name)
		}
	}
}

// sizeFor is the number of pods that a weight needs with routes, podsFor
// without; told apart from the core's own on purpose.
func sizeFor(weight, n int32) int32 { return (weight*n + 9999) / 10000 }

// needs returns the number of pods that a weight and extras need.
func (w *World) needs(weight int32, extras string) int32 {
	return needs(&w.rollout.live().Spec, w.target.live().replicas, weight, extras)
}

// needs returns the same by what the process has read.
func (p *process) needs(weight int32, extras string) int32 {
	return needs(&p.rollout.Spec, p.kept.target.replicas, weight, extras)
}

func needs(spec *v1alpha1.RolloutSpec, n, weight int32, extras string) int32 {
	need := sizeFor(weight, n)
	if e := spec.Extras(extras); e != nil && n > 0 {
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
