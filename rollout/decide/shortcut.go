package decide

import (
	"cmp"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// Steps protect the users of a working version from an untested one. In an incident, they would prolong the harm.
// So a revert, and a version that is proven to be the fix, take a shortcut. Their release stops only at the steps
// that have an approval or a smoke test, and at those that give it all traffic.

// shortcut is the reason why a release may skip steps.
type shortcut int

const (
	shortcutNone   shortcut = iota
	shortcutFix             // Only the stable version fails.
	shortcutRevert          // The version was stable before, or follows the revert of a predecessor.
	shortcutExempt          // spec.expedite.revertsWithin also exempts a revert from its remaining gates.
)

// shortcutOf returns the shortcut that the status of a release records.
func shortcutOf(r *v1alpha1.ReleaseStatus, analysis *v1alpha1.Analysis) shortcut {
	isEnforced := analysis != nil && !analysis.Reports()

	switch {
	case r.Stage == v1alpha1.StageIdle:
		return shortcutNone
	case r.Revert:
		return shortcutExempt
	case r.GoesBack:
		return shortcutRevert
	case r.StableFailing != "" && isEnforced:
		return shortcutFix
	default:
		return shortcutNone
	}
}

// shortcut returns the shortcut that the release may take now.
func (o *observation) shortcut() shortcut {
	s := shortcutOf(&o.st.Release, o.in.Rollout.Spec.Analysis)
	if s != shortcutFix {
		return s
	}

	// The version may fail in another way than stable, and stable may have recovered.
	if !isCalm(o.verdict) || !o.verdict.IsStableFailing {
		return shortcutNone
	}

	return s
}

// isCalm reports whether a verdict, which may be nil, has its data and no sign of harm.
func isCalm(v *gate.Verdict) bool {
	switch {
	case v == nil, v.Value == v1alpha1.VerdictNoData, v.Samples.AreMissing(), v.Reason == evidence.ReasonMeasuring:
		return false
	case isFail(v), v.Doubt != "", v.LooksWorse, v.Reason == evidence.ReasonLooksWorse:
		return false
	default:
		return !v.IsIdle() && !v.IsDeclining()
	}
}

func (s shortcut) String() string {
	if s == shortcutFix {
		return "only the stable version fails"
	}

	return "it is a revert"
}

// shorten returns what is left of the terms of a step. isKept is the result of keeps.
func (s shortcut) shorten(t gate.Terms, isKept bool) gate.Terms {
	switch {
	case s == shortcutNone, s == shortcutFix && isKept:
		return t
	case s == shortcutExempt:
		return gate.Terms{}
	case s == shortcutFix:
		t = t.WithoutAnalysis()
		t.Hold = 0
		t.Ungated = ""

		return t
	}

	// A revert waits for no metrics, and no doubt holds it. A failure still rolls it back.
	short := gate.Terms{Jobs: t.Jobs, Approvals: t.Approvals}
	if isKept {
		short.Hold = max(t.Hold, timeToFail(t))
		short.Ungated = t.Ungated
	}

	return short
}

// timeToFail returns how long a revert has to stay in a step for its analysis to find clear failures.
func timeToFail(t gate.Terms) time.Duration {
	const someScrapes = 3 * time.Minute

	if t.Require == "" {
		return 0
	}

	return min(someScrapes, t.Timeout)
}

// terms returns what the current step waits for now.
func (o *observation) terms() gate.Terms {
	return o.plan.shortTerms(o.shortcut(), o.st, o.in.Rollout.Spec.Analysis, o.in.Target.Replicas)
}

// shortTerms is like terms, for a release that may take a shortcut.
func (p plan) shortTerms(s shortcut, st *v1alpha1.RolloutStatus, analysis *v1alpha1.Analysis, n int32) gate.Terms {
	isKept := p.keeps(s, p.at(st.Release.StepIndex), n) && st.Record.DesiredWeight == v1alpha1.FullWeight

	return s.shorten(p.terms(st, analysis, n), isKept)
}

// keeps reports whether a shortcut keeps the soak time of a step, which takes the full weight. Even then, a Deployment
// without spec.traffic shares the traffic with its stable pods. Only an untested version is worth that delay.
func (p plan) keeps(s shortcut, candidate step, n int32) bool {
	if candidate.exposure(n, p.sharing) < v1alpha1.FullWeight {
		return false
	}

	return p.leavesStableIdle() || s == shortcutFix
}

// leavesStableIdle reports whether the stable version gets no traffic at the full weight.
func (s sharing) leavesStableIdle() bool { return s.shielded || s.stateful }

// isStop reports whether a release that takes a shortcut has to run step i.
func (o *observation) isStop(i int32) bool {
	s, n := o.plan.at(i), o.in.Target.Replicas
	if len(s.gates.Approvals) > 0 || len(s.gates.Jobs) > 0 || o.plan.keeps(o.shortcut(), s, n) {
		return true
	}

	// The release goes as far as it may without an approval of its class.
	if i+1 < o.plan.count() {
		next := o.plan.at(i + 1)

		return o.needsClassApproval(o.shareAt(next, max(next.exposure(n, o.sharing), o.st.Record.DesiredWeight)))
	}

	return o.needsClassApproval(v1alpha1.FullWeight) || o.needsPodsBeforeUpdate()
}

// needsPodsBeforeUpdate reports whether some pods must be replaced before the workload's rolling update, so that a
// load balancer can begin to use them.
func (o *observation) needsPodsBeforeUpdate() bool {
	canShare := !o.hasTooFewReplicas() && o.stableAvailable > 0

	return o.delay > 0 && o.rolls && o.inPlace && canShare
}

// nextStop returns the first step from index on that the release has to run. The result may be out of range.
func (o *observation) nextStop(index int32) int32 {
	if o.shortcut() == shortcutNone {
		return index
	}

	for index < o.plan.count() && !o.isStop(index) {
		index++
	}

	return index
}

// maySkipStep reports whether the release may leave its step now, even if that has not begun.
func (d *decider) maySkipStep() bool {
	switch {
	case d.stage != v1alpha1.StageProgressing, d.shortcut() == shortcutNone, d.isStop(d.st.Release.StepIndex):
		return false
	case d.isBanned(), d.deferred, d.isRejected(), d.isRelocated, d.freeze() != nil:
		return false
	case d.hasTooFewReplicas():
		return d.rolls // A rolling update needs no pod to spare.
	default:
		return true
	}
}

// EndsIncident reports whether a shortcut has given the release all traffic, which routes or Services would return to
// the stable version in a rollback. No newer version supersedes such a release, and all callers may reach it.
func EndsIncident(rollout *v1alpha1.Rollout) bool {
	st := &rollout.Status

	return planOf(&rollout.Spec, cmp.Or(st.Traffic.Provider, rollout.Spec.Provider())).in(st).endsIncident(st, rollout.Spec.Analysis)
}

func (o *observation) endsIncident() bool {
	return o.plan.endsIncident(o.st, o.in.Rollout.Spec.Analysis)
}

func (p plan) endsIncident(st *v1alpha1.RolloutStatus, analysis *v1alpha1.Analysis) bool {
	if !p.shielded || p.rolls || !st.Release.Stage.GoesUp() {
		return false
	}

	return shortcutOf(&st.Release, analysis) != shortcutNone && AllowedWeight(st) == v1alpha1.FullWeight
}

// followPredecessor records that the release goes back, if it follows the revert of a predecessor.
func (d *draft) followPredecessor() {
	// A pruned status would lose the field, and the event would repeat.
	if d.stage != v1alpha1.StageProgressing || d.st.Release.GoesBack || d.in.IsPruned {
		return
	}

	if d.harm() != nil || !d.followsRevert() { // Only a person ends a hold.
		return
	}

	d.edit().Release.GoesBack = true
	d.event(EventNormal, "PredecessorReverted", "RaiseExposure",
		fmt.Sprintf("Release %d skips its steps, apart from approvals and smoke tests, because a predecessor goes back too", d.st.Release.Number))
}
