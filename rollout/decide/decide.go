package decide

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// Decide returns the status update and the effects for an input. It is pure and does not modify in.
func Decide(in Input) Decision {
	if in.Unread.Workload {
		return decideWithoutWorkload(in)
	}
	if isBehindStatus(&in) {
		return Decision{
			ReadLive: !in.Fresh,
			Waiting:  Waiting{Reason: WaitNewerRead, Message: "an up-to-date copy of the workload"},
		}
	}
	if !in.Fresh && (in.Rollout.Spec.IsStatefulSet() || mayNeedSurge(&in)) { // The caches have no pods.
		return Decision{ReadLive: true, Waiting: Waiting{Reason: WaitLiveRead, Message: "live reads"}}
	}
	d := newDecision(in)
	if d.awaitsRetry() {
		return Decision{Waiting: retryWait()}
	}
	d.setTimers()
	return d.decision()
}

// isBehindStatus reports whether the workload that was read is older than the one the status is based on.
func isBehindStatus(in *Input) bool {
	w := &in.Rollout.Status.Workload
	return in.Target.UID == w.UID && in.Target.Generation < w.ObservedGeneration
}

// newDecision returns a decider that has run.
func newDecision(in Input) *decider {
	seen := in
	d := newDecider(&seen)
	d.run()
	// A process records its term before it first acts on a release, unless it only decreases exposure.
	acts := d.st != d.old || slices.ContainsFunc(d.effects, func(e Effect) bool { return !e.decreases() })
	// If the run has recorded the term only after it left a stage, that stage has fenced nothing.
	leavesStage := d.st.Release.Stage != d.old.Release.Stage && d.old.Record.Term != d.in.Term
	if leavesStage || acts && d.st.Record.Term != d.in.Term && d.stage.UnderWay() {
		seen = in
		d = newDecider(&seen)
		d.ensureTerm()
		d.run()
	}
	return d
}

// decider runs the guard and the stages of one decision.
type decider struct {
	draft
	outcome
	strategy strategy
	// toAnswer keeps the Approvals of the input if this decision starts a new release.
	toAnswer gate.Approvals
	// needsConfig is true if the template waits for its versioned ConfigMaps.
	needsConfig bool
	// isUnmeasured is true if the release goes on although an autoscaler does not measure the canary.
	isUnmeasured bool
	// isPropagating is true if anything waits for the load balancer.
	isPropagating bool
	// isPromotionDue is true if nothing but a Freeze or the lack of a slot can delay a promote command.
	isPromotionDue bool
}

// outcome is what the stages have decided, besides the status.
type outcome struct {
	actions
	gates []gate.Gate
	// next is the version that awaitTurn has held, without its time.
	next v1alpha1.NextStatus
	// trouble is why stable cannot start pods.
	trouble string
	// isInherited is true if the wait is the one that an earlier process has recorded.
	isInherited bool
}

func newDecider(in *Input) *decider {
	d := &decider{draft: draft{observation: observe(in), requeue: requeue{from: in.Now}}}
	d.toAnswer, d.strategy = d.approvals, newStrategy(d)
	d.refresh()
	d.observePropagation()
	return d
}

// refresh derives the plan and the workload. Call it when the provider, a revision, the fallback or the UID changes.
func (d *decider) refresh() {
	provider := d.in.Provider
	if d.stage.UnderWay() {
		// A release ends with the provider that it began with.
		provider = cmp.Or(d.st.Traffic.Provider, provider)
	}
	d.plan = planOf(&d.in.Rollout.Spec, provider).in(d.st)
	d.sharing, d.pinsAll = d.plan.sharing, d.plan.shielded && !d.sharedCallers
	d.workload = d.strategy.observe()
	if d.isStableTooSmall(d.fallbackGroup()) {
		d.stableAvailable = 0
	}
	d.verdict = d.verdictOn(d.st.Canary.Revision)
}

func (d *decider) run() {
	if d.in.Fresh {
		d.advancePastTokens()
	}
	if d.stage != v1alpha1.StageIdle {
		d.updateCores()
	}
	d.dropAutoscalerProblems()
	if d.unmanaged && (len(d.in.Problems) == 0 || d.in.Target.Label == v1alpha1.RolloutOff) {
		d.in.Problems = append([]Problem{{Reason: v1alpha1.ReasonUnsupported, Message: d.unmanagedText()}}, d.in.Problems...)
	}
	d.addReadProblem()
	d.checkCanaryConfig()
	d.recordClass()
	d.recordWithheld()
	d.followPredecessor()
	if d.stage.UnderWay() {
		d.guard()
	}
	if !d.in.Fresh && d.st == d.old && len(d.effects) > 0 && !d.repeatsFailure() {
		// Decrease the weight now, based on the caches. Everything else can wait for live reads.
		d.await(WaitExposure, awaitsAcceptance)
		return
	}
	if d.in.Rollout.Spec.Analysis.Reports() {
		d.reportFailure()
	}
	d.recordNotices()
	d.recordCounters()
	d.followRestart()
	d.replaceExposedPods()
	d.reportStableFailure()
	d.followStableFailing()
	if d.st.Release.Recheck.StartTime != nil {
		d.recheck()
	}
	d.runStages()
	d.followHarmTimeout()
	d.followMissingPods()
	d.explainDelayedPins()
	d.recordQueued()
	d.recordNext()
	d.updateClassGates()
	d.followConfig()
	if d.in.Target.UID != "" && !d.isLabeled() && !d.deleting && d.mayHold() {
		d.ensureLabel()
	}
	d.tidyJobs()
	d.resumeWatch()
	if d.st.Release.Watch.StartTime != nil {
		monitor{&d.draft}.watch()
	}
	if !d.in.Unread.Pods {
		d.strategy.maintain()
		d.followInjected()
	}
	d.protectServices()
	d.recordLoadBalancer()
	d.recordPropagation()
	d.explainScaling()
	if s := d.stable; s != nil && (s.Available < s.Size || d.st.Stable.Trouble != "") {
		d.checkStablePods()
	}
	d.noticePush()
	d.awaitDecision()
	d.explainWait()
	if d.reportConfig(); !d.needsLiveReads() {
		d.updateSlot()
		display{d.describe(), &d.draft}.update()
	}
	d.recordTemplate()
	d.recordPushes()
}

// runStages runs the current stage. A stage that enters another stage returns, and that one runs next.
func (d *decider) runStages() {
	for decided := d.needLive; !decided; {
		before := d.stage
		if d.inPlace || d.rolls {
			d.refresh() // The roles of the pods depend on the stage.
		}
		switch d.stage {
		case v1alpha1.StageProgressing, v1alpha1.StagePromoting:
			d.planProgressing()
		case v1alpha1.StageAdopting:
			d.planAdopting()
		case v1alpha1.StageRollingBack:
			d.planRollingBack()
		case v1alpha1.StageAborted:
			d.planAborted()
		default:
			d.planIdle()
		}
		decided = d.stage == before
	}
}

// maxToken is the limit up to which JSON represents integers exactly. No release reaches it.
const maxToken = 1 << 53

// advancePastTokens advances record.seq past all observed tokens. A Rollout that was recreated or restored
// finds such tokens from its predecessor. If another process wrote them, the status update conflicts.
func (d *draft) advancePastTokens() {
	newest := d.in.StatefulSet.Token
	for p := range d.in.StatefulSet.all {
		newest = max(newest, p.Token)
	}
	for _, g := range d.groups {
		newest = max(newest, g.Stamp)
	}
	for i := range d.in.Backends {
		newest = max(newest, d.in.Backends[i].Stamp)
	}
	if r := d.in.Route; r != nil {
		newest = max(newest, r.HighestStamp)
	}
	if v := d.in.Preview; v != nil {
		newest = max(newest, v.Stamp)
	}
	if newest > d.st.Record.Seq && newest < maxToken {
		d.edit().Record.Seq = newest + 1
	}
}

// isLabeled reports whether the workload has the labels that EffectLabel writes.
func (o *observation) isLabeled() bool {
	t := &o.in.Target
	return t.Label == o.in.Rollout.Name && t.ReadyWhenPromoted == (o.in.readyWhen() == v1alpha1.ReadyWhenPromoted)
}

// ensureLabel labels the workload for policies and health checks, before any effect with Raise. Between
// releases the label also precedes a pause, because only a labeled workload is resumed once its Rollout is gone.
func (d *decider) ensureLabel() {
	at := slices.IndexFunc(d.effects, func(e Effect) bool { return e.Raise || e.pauses() && d.stage == v1alpha1.StageIdle })
	if at < 0 {
		at = len(d.effects)
	}
	d.effects = slices.Insert(d.effects, at, Effect{
		Kind: EffectLabel, ReadyWhenPromoted: d.in.readyWhen() == v1alpha1.ReadyWhenPromoted, Why: "the policies know a managed workload by its label",
	})
}

// ensureTerm records that this process has taken over, so that older processes can be fenced.
func (d *draft) ensureTerm() {
	if d.st.Record.Term != d.in.Term {
		st := d.edit()
		st.Record.Term, st.Record.TermSeq = d.in.Term, st.Record.Seq
	}
}

const (
	// problemInterval is how often to recheck a problem, because its fix may cause no watch event.
	problemInterval = time.Minute
	// removalInterval is how often to check a deletion. The cache has no owners for empty ReplicaSets.
	removalInterval = 2 * time.Second
)

// setTimers requests the reconciles that the status calls for, whatever the stages wait for.
func (d *decider) setTimers() {
	if len(d.in.Problems) > 0 {
		d.wake(d.in.Now.Add(problemInterval))
	}
	if d.awaitsStart() {
		d.wake(d.st.Release.StableDownSince.Add(downFor))
	}
	if d.isSharingReplicas() && d.canary != nil {
		d.wake(d.serving().othersAt()) // The canary may have to give way then.
	}
	if slices.ContainsFunc(d.keptServices(), selector.differs) && !d.stage.GoesUp() {
		d.wake(d.followedAt(d.propagation.Weights)) // They are diverted then.
	}
	if d.lacksConfirmation() {
		d.wake(d.divertAt())
	}
	if d.waiting.Reason == WaitRemoval {
		d.wake(d.in.Now.Add(removalInterval))
	}
	if deadline := d.st.Release.Deadline; deadline != nil && d.stage.GoesUp() && !d.isBlocked() {
		d.wake(deadline.Time)
	}
	if d.freeze() != nil || d.st.Release.QueuedRevision != "" {
		d.wake(d.in.Fleet.Until)
	}
	d.wakeForPredecessors()
}

// decision returns the result. On cached reads it allows only decreases, or else asks for live reads.
func (d *decider) decision() Decision {
	recorded, effects := d.st != d.old, d.effects
	answers := d.toAnswer.Answers(&d.st.Release)
	if !d.in.Fresh {
		// Keep the leading decreases. Without a status update, drop an effect that only writes a token,
		// because the cache may be stale and the token already there.
		kept := 0
		for kept < len(effects) && effects[kept].decreases() && (recorded || d.takesWeight(&effects[kept])) {
			kept++
		}
		usable := kept == len(effects) && len(answers) == 0
		if recorded || kept > 0 {
			usable = !recorded || d.decreased
		}
		if d.needsLiveReads() || !usable {
			return Decision{ReadLive: true, Waiting: Waiting{Reason: WaitLiveRead, Message: d.waiting.Message}}
		}
		effects, answers = effects[:kept], nil
	}
	markIndependent(effects, d.stage == v1alpha1.StageRollingBack)
	out := Decision{Waiting: d.waiting, WakeAt: d.wakeAt, PollAt: d.pollAt, Effects: effects, Answers: answers, NeedsConfig: d.needsConfig}
	if recorded {
		out.Status, out.Events = d.st, d.events
	}
	return out
}

// needsLiveReads reports whether a part of the decision has found that cached reads do not suffice.
func (d *decider) needsLiveReads() bool {
	isIdle := d.st == d.old && len(d.effects) == 0
	return !d.in.Fresh && (d.needLive || d.prefersLive && isIdle)
}

// takesWeight reports whether an effect would reduce what the routes send to the canary.
func (o *observation) takesWeight(e *Effect) bool {
	return e.Kind == EffectSetWeight && o.in.Route.exceeds(e.Weight, e.Extras)
}

// recordGeneration records the workload generation that the status is based on.
func (d *draft) recordGeneration() {
	if d.isWorkloadNewer() {
		d.edit().Workload.ObservedGeneration = d.in.Target.Generation
	}
}

// isWorkloadNewer reports whether the workload has changed since the generation that the status is based on.
func (o *observation) isWorkloadNewer() bool {
	t, w := &o.in.Target, &o.st.Workload
	return t.UID == w.UID && t.Generation > w.ObservedGeneration
}

// awaitLiveRead asks for the decision to be repeated on live reads. It returns false.
func (d *decider) awaitLiveRead() bool {
	d.needLive = true
	return d.await(WaitLiveRead, "live reads")
}

const defaultProgressDeadline = 10 * time.Minute

// micro truncates t to the precision that the API server stores.
func micro(t time.Time) *metav1.MicroTime {
	return new(metav1.NewMicroTime(t.Truncate(time.Microsecond)))
}
