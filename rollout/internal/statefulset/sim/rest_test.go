package sim

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest/atrest"
)

// CheckRest checks that the state in which the system has settled is justified.
func (env *environment) CheckRest() {
	if i := slices.IndexFunc(env.pods.Live()[:], func(p pod) bool { return p.relabeled }); i >= 0 && env.until == 0 && !env.hasDownPod() {
		excuse := ""
		switch {
		case env.wasLetGo || *env.rollout.Live() == nil:
			excuse = abandoned
		case env.wasScaledUp && env.holdsFailure(&env.live().Status):
			excuse = savedByScaleUp
		}
		if int32(i) >= env.set.Live().partition || !env.exempt(excuse) {
			env.Violate("L1", "a relabeled pod remains among %s", env.picture())
		}
	}
	if env.until != 0 || *env.rollout.Live() == nil {
		return
	}
	if !env.mayRest() {
		env.Violate("L1", "the pods rest at %s with %+v in %s", env.picture(), *env.set.Live(), env.Where())
	}
	if err := cmp.Or(atrest.Check(explain.SubjectOf(env.live()), env.Now), atrest.CheckCurrent(env.lead.observe(), decide.Decide)); err != nil {
		env.Violate("L6", "%v", err)
	}
	env.checkWayBack()
	env.checkKept()
	env.checkRestarted()
	env.checkHealth()
	env.checkJudged()
	st, s := &env.live().Status, env.set.Live()
	if st.Release.Stage == v1alpha1.StageProgressing && s.template.String() == st.Canary.Revision {
		env.checkScaling()
	}
	isSuspended := env.live().Spec.Paused || st.Wait.Reason == v1alpha1.WaitProblem
	if st.Release.Stage.GoesUp() && s.template.String() != st.Canary.Revision && !isSuspended && env.unavailable(-1) < 0 {
		env.checkQueued()
	}
	env.checkNothingAdded()
	for i := s.replicas - 1; i >= 0 && env.cfg.Hold && st.Release.Stage.GoesUp() && s.template.String() == st.Canary.Revision && env.pods.Live()[i].label() == s.template; i-- {
		if s.templateAt(i) != s.template {
			env.Violate("W3", "%s would not return with %s", podNames[i], s.template)
		}
	}
}

// checkJudged checks G3.
func (env *environment) checkJudged() {
	st := &env.live().Status
	canary := templateOf(st.Canary.Revision)
	if !env.cfg.Analysis || !st.Release.Stage.GoesUp() || env.cfg.Quality[canary.core()] != failing {
		return
	}

	for i := range env.set.Live().replicas {
		if p := &env.pods.Live()[i]; p.label() == canary && env.isAvailable(p) {
			env.Violate("G3", "%s fails its requests, and serves in %s", podNames[i], env.Where())
		}
	}
}

func (env *environment) mayRest() bool {
	r, s, waiting := env.live(), env.set.Live(), env.lead.decision.Waiting
	st, state := &r.Status, env.state()
	if r.DeletionTimestamp != nil {
		return waiting.Reason == decide.WaitStable && env.namesDownPod(waiting.Message)
	}
	switch waiting.Reason {
	case decide.WaitNothing:
		// A pod that is down delays the replacement of those with a reverted configuration.
		repairs := state == v1alpha1.ReasonHeld && env.cfg.SharedConfig && env.hasDownPod()
		return s.template.String() == st.Stable.Revision && (s.partition == held) == env.cfg.Validating &&
			(repairs || state == v1alpha1.ReasonStable || state == v1alpha1.ReasonServiceDown && env.availablePods() == 0 || state == v1alpha1.ReasonKnownBad) && (env.hasDownPod() || env.runsOnlyStable())
	case decide.WaitRevert:
		return env.mayRestAborted()
	case decide.WaitProblem:
		return s.label == v1alpha1.RolloutOff || env.configFault.Explains(waiting.Reason)
	case decide.WaitPaused:
		return r.Spec.Paused
	case decide.WaitFrozen:
		return env.fleet.NoStart != nil
	case decide.WaitPredecessor:
		return env.member.MayWait()
	case decide.WaitQueued:
		return env.fleet.Limit > 0 && !env.fleet.HasSlot
	case decide.WaitApproval:
		if strings.Contains(waiting.Message, classGate) {
			return len(env.fleet.Approvals) > 0 && !env.isRequested(approveClass, st.Release.Number)
		}
		return !env.isRequested(v1alpha1.ActionApprove, st.Release.Number)
	case decide.WaitTimedOut:
		return env.cfg.Doubt && slices.ContainsFunc(st.Release.Gates, gate.IsHarm) && !env.isRequested(v1alpha1.ActionPromote, st.Release.Number)
	case decide.WaitScaledToZero:
		return s.replicas == 0 || s.replicas == 1 && env.began > 1 && s.partition == held
	case decide.WaitFirst, decide.WaitHoldBypassed:
		return s.partition == 0 && env.hasDownPod()
	case decide.WaitObstacle, decide.WaitStable, decide.WaitWorkload:
		return env.namesDownPod(waiting.Message) && (state == v1alpha1.ReasonHeld || state == v1alpha1.ReasonServiceDown)
	default:
		return false
	}
}

func (env *environment) mayRestAborted() bool {
	st, s := &env.live().Status, env.set.Live()
	if env.isRequested(v1alpha1.ActionRetry, st.Release.Number) && !env.live().Spec.Paused && s.replicas > 0 || s.rolledBack != s.template {
		return false
	}
	if env.mayKeep(st) && env.state() != v1alpha1.ReasonRolledBack {
		return !env.isRequested(v1alpha1.ActionAbort, st.Release.Number) || env.runsOnlyStable()
	}
	return s.partition == held && env.runsOnlyStable()
}

// runsOnlyStable reports whether all replicas have the stable template, and would return with it.
func (env *environment) runsOnlyStable() bool {
	st, s := &env.live().Status, env.set.Live()
	for i := range s.replicas {
		if p, stable := &env.pods.Live()[i], templateOf(st.Stable.Revision); p.uid != 0 && p.template != stable || s.templateAt(i) != stable {
			return false
		}
	}
	return st.Release.RestartAt == nil || st.Record.RestartDeferred || env.hasDownPod()
}

func (env *environment) hasDownPod() bool {
	return slices.ContainsFunc(env.pods.Live()[:], func(p pod) bool { return p.uid != 0 && !p.ready })
}

func (env *environment) namesDownPod(message string) bool {
	for i, p := range env.pods.Live() {
		if p.uid != 0 && !p.ready && strings.Contains(message, podNames[i]) {
			return true
		}
	}
	return false
}

// state returns the reason of the Ready condition.
func (env *environment) state() string {
	if conditions := env.live().Status.Conditions; len(conditions) > 0 {
		return conditions[0].Reason
	}
	return "Gone"
}

// Where returns the Ready condition.
func (env *environment) Where() string {
	if conditions := env.live().Status.Conditions; len(conditions) > 0 {
		return env.state() + ", Ready " + string(conditions[0].Status) + ": " + conditions[0].Message
	}
	return env.state()
}
