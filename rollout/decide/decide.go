package decide

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Decide says what to record and to do, given what was observed. It is pure:
// equal inputs give equal decisions, and the input is not changed.
func Decide(in Input) Decision {
	if w := &in.Rollout.Status.Workload; in.Target.UID == w.UID && in.Target.Generation < w.ObservedGeneration {
		// An observation that is older than what the record rests on may miss anything.
		return Decision{
			ReadLive: !in.Fresh,
			Waiting:  Waiting{Reason: WaitNewerRead, Message: "an up-to-date copy of the workload"},
		}
	}
	seen := in
	d := newDecider(&seen)
	d.run()
	// Before this process acts on a release for the first time it says so. What only lowers
	// need not wait for that.
	acts := d.st != d.old || slices.ContainsFunc(d.effects, func(e Effect) bool { return !e.lowers() })
	if acts && d.st.Record.Term != d.in.Term && (d.stage.UnderWay() || d.st.Release.Stage != d.old.Release.Stage) {
		seen = in
		d = newDecider(&seen)
		d.ensureTerm()
		d.run()
	}
	return d.decision()
}

// decider is one decision in the making.
type decider struct {
	in       *Input
	strategy strategy
	groups   []podGroup
	// old is the status as it was read; st is the one to be recorded. They are
	// the same object until the first change.
	old, st *v1alpha1.RolloutStatus
	// stage of the release, as st has it.
	stage v1alpha1.Stage

	// deleting: the Rollout is being deleted, and finalizer: it cannot vanish before Weir lets
	// it go.
	deleting, finalizer bool
	// observed: the workload's controller has acted on its newest generation.
	observed bool
	// takenOut: somebody has taken the workload out of Weir's hands, or given it to another
	// Rollout. Its label has another value.
	takenOut bool
	// sharedCallers: callers beside the routes may meet the canary. sessions: users are kept
	// with the version that they met.
	sharedCallers, sessions bool
	// approvals count for the release as st has it, and heard are those to answer. They differ once
	// the pass has started another release.
	approvals, heard gate.Approvals
	// users are the user's Services behind the routes, and twins the canary's.
	users, twins []Backend
	// patience is how long the pods of a step may take, and deadline is that long from now. In
	// Progressing and Promoting the release fails at its deadline. Adopting and RollingBack must
	// finish whatever happens, so there it only dates the wait for display.
	patience time.Duration
	deadline *metav1.MicroTime

	// What follows is found by findSets.
	sharing
	plan plan
	// narrows: the release narrows all Services of the workload.
	narrows bool
	workload
	// verdict of the analysis, if it is about this release.
	verdict *gate.Verdict

	// lowered says that the guard has changed the status, and needLive that it saw something
	// that only live reads can show.
	lowered, needLive bool

	// For display, once the stages have decided: trouble is what keeps stable from starting pods,
	// and down says that it is needed and has none.
	trouble string
	down    bool
	// isUnanswered says that the data plane or a controller has kept the release waiting for long.
	isUnanswered bool

	effects []Effect
	events  []Event
	waiting Waiting
	wakeAt  time.Time
	pollAt  time.Time
	gates   []gate.Gate
	// deferred says that the analysis has failed, but a second pod may still clear the version. The
	// step does not end meanwhile, even if its gates have passed.
	deferred bool
}

// newDecider derives what decisions need from the input.
func newDecider(in *Input) *decider {
	r, t := in.Rollout, &in.Target
	st := &r.Status
	d := &decider{
		in: in, old: st, st: st, stage: cmp.Or(st.Release.Stage, v1alpha1.StageIdle),
		deleting:  r.DeletionTimestamp != nil,
		finalizer: slices.Contains(r.Finalizers, v1alpha1.Finalizer),
		observed:  t.ObservedGeneration >= t.Generation,
		takenOut:  t.UID != "" && t.Label != "" && t.Label != r.Name,
		approvals: gate.ApprovalsOf(r, in.Approvals),
		patience:  r.Spec.ProgressDeadline.Or(max(defaultProgressDeadline, t.Deadline)) + t.MinReady,
	}
	d.heard, d.groups, d.strategy = d.approvals, podGroups(in), newStrategy(d)
	d.deadline = micro(in.Now.Add(d.patience))
	canary := slices.IndexFunc(in.Backends, func(b Backend) bool { return b.Canary })
	if canary < 0 {
		canary = len(in.Backends)
	}
	d.users, d.twins = in.Backends[:canary], in.Backends[canary:]
	if traffic := r.Spec.Traffic; traffic != nil {
		d.sharedCallers = traffic.OtherCallers == v1alpha1.OtherCallersShared
		d.sessions = traffic.SessionAffinity != nil || d.in.Route != nil && d.in.Route.Sticky
	}
	d.findSets()
	return d
}

// findSets finds the place of each set in the release; again after a change of provider or
// revisions.
func (d *decider) findSets() {
	provider := d.in.Provider
	if d.stage.UnderWay() {
		// A release ends with the provider that it began with.
		provider = cmp.Or(d.st.Traffic.Provider, provider)
	}
	d.plan = planOf(&d.in.Rollout.Spec, provider).in(&d.st.Release)
	d.sharing, d.narrows = d.plan.sharing, d.plan.shielded && !d.sharedCallers
	d.workload = d.strategy.observe()
	d.verdict = verdictOn(d.st, d.in.Verdict)
}

// verdictOn is the verdict if it is about the recorded release and canary, and nil otherwise.
func verdictOn(st *v1alpha1.RolloutStatus, v *gate.Verdict) *gate.Verdict {
	if v == nil || v.Release != st.Release.Number || v.Revision != st.Canary.Revision {
		return nil
	}
	return v
}

// run is one pass: guard, stages, display.
func (d *decider) run() {
	if d.in.Fresh {
		d.outrunStamps()
	}
	if d.stage != v1alpha1.StageIdle {
		d.updateCores()
	}
	if d.takenOut && (len(d.in.Problems) == 0 || d.in.Target.Label == v1alpha1.RolloutOff) {
		d.in.Problems = append([]Problem{{Reason: v1alpha1.ReasonUnsupported, Message: d.takenOutText()}}, d.in.Problems...)
	}
	if d.stage.UnderWay() {
		d.guard()
	}
	if !d.in.Fresh && d.st == d.old && len(d.effects) > 0 && !d.repeatsFailure() {
		// Nothing but less weight, on what the caches say: the rest can wait for
		// live reads.
		d.await(WaitExposure, "the data plane to accept the routes")
		return
	}
	if d.in.Rollout.Spec.Analysis.Reports() {
		d.reportFailure()
	}
	if d.st.Release.Recheck.StartTime != nil {
		d.recheck()
	}
	// A stage records where the release goes next, and returns: that one then goes on in the
	// same pass.
	for decided := d.needLive; !decided; {
		before := d.stage
		switch d.stage {
		case v1alpha1.StageProgressing, v1alpha1.StagePromoting:
			d.planWalking()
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
	d.recordQueued()
	if d.in.Target.UID != "" && !d.isLabelled() && !d.deleting && d.mayHold() {
		d.ensureLabel()
	}
	if len(d.in.Jobs) > 0 || d.st.Record.Jobs {
		d.tidyJobs()
	}
	if d.st.Release.Watch.StartTime != nil {
		d.watch()
	}
	if d.st.Release.RestartAt != nil {
		d.strategy.restart()
	}
	if s := d.stable; s != nil && (s.Available < s.Size || d.st.Stable.Trouble != "") {
		d.lookAtStable()
	}
	if d.explainWait(); !d.needLive {
		d.display()
	}
}

// maxStamp is beyond what any release comes to, and within what JSON can say.
const maxStamp = 1 << 53

// outrunStamps makes the record newer than the stamps that are found. Within the life
// of a Rollout no stamp is newer; but one that was force-deleted and made again,
// or restored from a backup, finds what it has stamped before. Where somebody
// else has recorded since the Rollout was read, the record fails.
func (d *decider) outrunStamps() {
	newest := int64(0)
	for i := range d.groups {
		newest = max(newest, d.groups[i].Stamp)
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
	if newest > d.st.Record.Seq && newest < maxStamp {
		d.edit().Record.Seq = newest + 1
	}
}

// isLabelled reports whether the workload has the labels that EffectLabel writes.
func (d *decider) isLabelled() bool {
	t := &d.in.Target
	return t.Label == d.in.Rollout.Name && t.ReadyWhenPromoted == (d.readyWhen() == v1alpha1.ReadyWhenPromoted)
}

// ensureLabel keeps the labels by which policies and health checks know the workload. It comes after
// all that lowers, and before what raises.
func (d *decider) ensureLabel() {
	at := slices.IndexFunc(d.effects, func(e Effect) bool { return e.Raise })
	if at < 0 {
		at = len(d.effects)
	}
	d.effects = slices.Insert(d.effects, at, Effect{
		Kind: EffectLabel, ReadyWhenPromoted: d.readyWhen() == v1alpha1.ReadyWhenPromoted, Why: "the policies know a managed workload by its label",
	})
}

// ensureTerm records that this process has taken over. It must come before the
// first effect of a process, so that older ones can be told by their stamps.
func (d *decider) ensureTerm() {
	if d.st.Record.Term != d.in.Term {
		st := d.edit()
		st.Record.Term, st.Record.TermSeq = d.in.Term, st.Record.Seq
	}
}

const (
	// problemInterval is how often a Rollout with a problem is looked at again: what
	// repairs it may be an object that nobody watches.
	problemInterval = time.Minute
	// removalInterval is how often it is looked whether what was deleted is gone: of
	// an empty set the cache does not know to whom it belongs.
	removalInterval = 2 * time.Second
)

// decision turns the pass into its result. What rests on caches may only lower;
// everything else is decided again on live reads.
func (d *decider) decision() Decision {
	if len(d.in.Problems) > 0 {
		d.wake(d.in.Now.Add(problemInterval))
	}
	if d.waiting.Reason == WaitRemoval {
		d.wake(d.in.Now.Add(removalInterval))
	}
	if deadline := d.st.Release.Deadline; deadline != nil && d.stage.GoesUp() && d.obstacle() == "" && !d.in.Rollout.Spec.Paused {
		d.wake(deadline.Time)
	}
	recorded, effects := d.st != d.old, d.effects
	answers := d.heard.Answers(&d.st.Release)
	if !d.in.Fresh {
		// Of the effects those stay that lower, which come first. Without a record a mere stamp is
		// not worth an effect: the caches may be old, and the stamp may be there.
		kept := 0
		for kept < len(effects) && effects[kept].lowers() && (recorded || d.takesWeight(&effects[kept])) {
			kept++
		}
		usable := kept == len(effects) && len(answers) == 0
		if recorded || kept > 0 {
			usable = !recorded || d.lowered
		}
		if d.needLive || !usable {
			return Decision{ReadLive: true, Waiting: Waiting{Reason: WaitLiveRead, Message: d.waiting.Message}}
		}
		effects, answers = effects[:kept], nil
	}
	out := Decision{Waiting: d.waiting, WakeAt: d.wakeAt, PollAt: d.pollAt, Effects: effects, Answers: answers}
	if recorded {
		out.Status, out.Events = d.st, d.events
	}
	return out
}

// takesWeight reports whether an effect takes something off routes that have more.
func (d *decider) takesWeight(e *Effect) bool {
	return e.Kind == EffectSetWeight && d.in.Route.exceeds(e.Weight, e.Extras)
}

// edit gives the status to be changed: a copy, with the next number.
func (d *decider) edit() *v1alpha1.RolloutStatus {
	if d.st == d.old {
		st := *d.old
		st.Record.Seq++
		d.st = &st
	}
	return d.st
}

// enter records the stage to which the release goes.
func (d *decider) enter(stage v1alpha1.Stage) *v1alpha1.RolloutStatus {
	st := d.edit()
	st.Release.Stage, d.stage = stage, stage
	return st
}

// sawTarget records the generation of the workload that the record rests on.
func (d *decider) sawTarget() {
	w := &d.st.Workload
	if t := &d.in.Target; t.UID == w.UID && t.Generation > w.ObservedGeneration {
		w.ObservedGeneration = t.Generation
	}
}

// do adds an effect, unless it is there already.
func (d *decider) do(e Effect) {
	if !slices.Contains(d.effects, e) {
		d.effects = append(d.effects, e)
	}
}

// await says why the pass does no more. It gives false, so that callers can end
// with it.
func (d *decider) await(reason WaitReason, message string) bool {
	d.waiting = Waiting{Reason: reason, Message: message}
	return false
}

// awaitLiveRead asks for the decision to be repeated on live reads. It returns false.
func (d *decider) awaitLiveRead() bool {
	d.needLive = true
	return d.await(WaitLiveRead, "live reads")
}

// wake asks for another pass at t; the earliest wins.
func (d *decider) wake(t time.Time) {
	if t.After(d.in.Now) && (d.wakeAt.IsZero() || t.Before(d.wakeAt)) {
		d.wakeAt = t
	}
}

// event adds an event, which is sent only if the pass also records something.
func (d *decider) event(kind EventType, reason, action, message string) {
	d.events = append(d.events, Event{Type: kind, Reason: reason, Action: action, Message: words.Clip(message, words.MaxNote)})
}

// tellWorkload adds an event about the workload, for those who do not know of a Rollout.
func (d *decider) tellWorkload(kind EventType, reason, action, message string) {
	d.event(kind, reason, action, message)
	d.events[len(d.events)-1].OnWorkload = true
}

// defaultProgressDeadline is how long pods and exposure may take where the spec does not say.
const defaultProgressDeadline = 10 * time.Minute

// micro is a time as it can be recorded and read again without loss.
func micro(t time.Time) *metav1.MicroTime {
	m := metav1.NewMicroTime(t.Truncate(time.Microsecond))
	return &m
}
