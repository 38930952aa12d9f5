package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// planIdle keeps the workload as it should be between releases, learns what is
// stable, and starts a release when there is a new template.
func (d *decider) planIdle() {
	t := &d.in.Target
	switch {
	case d.deleting:
		d.leave()
		return
	case len(d.in.Problems) > 0:
		if d.mayHold() {
			d.holdOnly()
		}
		d.holdServices()
		d.await(WaitProblem, d.in.Problems[0].Message)
		return
	case t.UID == "" && !d.in.Fresh:
		// A cache has only workloads with the label, and somebody may have taken
		// that off.
		d.needLive = true
		d.await(WaitLiveRead, "live reads")
		return
	case t.UID == "":
		d.await(WaitWorkload, "the workload to exist")
		return
	case t.isHeld() && d.heldStable() != nil && !d.ensureKnown():
		return // Services that fit only the stable version must not be cleared before that is known.
	case !d.ensureClear() || !d.ensurePreview():
		return
	case t.UID != d.st.Workload.UID && t.Label == "" && d.isPausedByOthers():
		d.await(WaitWorkload, "Weir to label the workload and record who paused it")
		return
	}
	if !d.ensureKnown() {
		return
	}
	if t.Generation > d.st.Workload.ObservedGeneration && d.observed && t.Revision == d.st.Stable.Revision {
		d.edit() // People and pipelines compare the generation on record.
		d.sawTarget()
	}
	if s := d.running(); s != nil && s.Hash != d.st.Stable.Revision && (d.st.Stable.Revision != "" || d.isComplete(s)) {
		d.follow(s)
	}
	d.planTemplate()
}

// planTemplate decides what becomes of the workload's template, once the stable version is up to date.
func (d *decider) planTemplate() {
	t := &d.in.Target
	switch stable := d.st.Stable.Revision; {
	case stable == "":
		d.awaitFirst()
	case t.Revision == stable:
		d.restAtStable()
	case !t.Paused && t.Replicas > 0:
		d.await(WaitHoldBypassed, "the workload to finish a rolling update that was not held")
	case !t.Paused:
		// Caches have no empty sets, so only live reads show that it is done.
		d.needLive = !d.in.Fresh
		d.await(WaitWorkload, "the workload to take its new template: it is scaled to zero")
	case d.active > 1 && d.stable != nil && d.stable.Size > 0:
		d.returnToStable()
	case d.active > 1:
		d.follow(d.heldStable()) // Two rolls without Weir have overlapped.
	case d.active == 0 && t.Replicas > 0 && d.observed && d.stable == nil:
		// The stable set is gone. What is stable will be known when it runs alone.
		d.edit()
		d.callStable(v1alpha1.RevisionStatus{})
		d.awaitFirst()
	default:
		d.begin()
	}
}

// mayHold reports whether new templates of the workload are to be held: also as long as an error
// in the spec keeps them from being released. Else they would go to all users, past the gates that
// the rest of the spec asks for. What is wrong with spec.workloadRef is that the workload is
// another Rollout's, or one that cannot be released in steps at all.
func (d *decider) mayHold() bool {
	return !d.takenOut && !slices.ContainsFunc(d.in.Problems, func(p Problem) bool { return strings.HasPrefix(p.Field, workloadField) })
}

// holdOnly sees that new templates are held while a problem keeps the Rollout from anything else,
// but not the first version, nor the one that is to mend it: as long as none has been up, there is
// nothing to hold another one for.
func (d *decider) holdOnly() {
	t, s := &d.in.Target, d.running()
	if t.UID == "" || d.st.Workload.UID == "" && !d.isPausedByOthers() && !d.ensureKnown() {
		return
	}
	up := s != nil && d.isComplete(s)
	if up && d.st.Stable.Revision == "" {
		d.edit().Workload.UID = t.UID
		d.follow(s) // Later it may be down, and is what others are held for all the same.
	}
	switch {
	case !d.observed:
	case !up && t.Paused && d.st.Stable.Revision == "" && !d.isPausedByOthers():
		d.do(Effect{Kind: EffectUnpause, Revision: t.Revision, Size: -1, Why: "there is no stable version"})
	case up && !t.Paused && t.Hold == v1alpha1.HoldPaused && s.Revision == t.Revision:
		d.ensureFinalizer()
		d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: withoutPolicies})
	}
}

// callStable records which version is the stable one.
func (d *decider) callStable(r v1alpha1.RevisionStatus) {
	d.st.Stable = r
	d.findSets()
}

// begin starts a release of a new template that is held.
func (d *decider) begin() {
	t := &d.in.Target
	switch {
	case d.st.Stable.Revision != d.old.Stable.Revision:
		// What a template is called depends on what is stable, so its name has to
		// be read again.
		d.await(WaitWorkload, awaitsNewStable)
	case d.observed && !d.isPausedByOthers() && d.stable != nil && d.holdFailed():
	case d.in.Rollout.Spec.Paused:
		d.holdServices()
		d.await(WaitPaused, "spec.paused to be false")
	case d.isPausedByOthers():
		d.holdServices()
		d.await(WaitPaused, d.resumeText())
	case !d.observed:
		d.await(WaitWorkload, awaitsObservation)
	case t.Replicas == 0 && d.mayPromoteAtZero() != "":
		d.do(Effect{Kind: EffectUnpause, Revision: t.Revision, Size: 0, Why: d.mayPromoteAtZero()})
		d.await(WaitWorkload, "the workload to take its new template at zero replicas: "+d.mayPromoteAtZero())
	case d.active == 0 && t.Replicas > 0:
		d.await(WaitWorkload, "the workload to run its stable version")
	case d.awaitRestored():
		d.start(v1alpha1.CommandStatus{})
	}
}

// mayPromoteAtZero says why a version that is pushed at zero replicas takes the place of the
// stable one at once. Empty: it waits for pods, and is released like any other.
func (d *decider) mayPromoteAtZero() string {
	switch {
	case d.stable == nil:
		return "nothing is left of the stable version" // Its set is gone from the history.
	case d.in.Rollout.Spec.OnScaledToZero == v1alpha1.ZeroPromote:
		return "spec.onScaledToZero is Promote"
	default:
		return ""
	}
}

// start records a new release of the workload's template.
func (d *decider) start(command v1alpha1.CommandStatus) {
	t, st := &d.in.Target, d.edit()
	st.Traffic.Provider, st.Traffic.Routes, st.Traffic.Services = d.in.Provider, nil, nil
	if r, switched := d.in.Route, d.in.Provider == v1alpha1.ProviderService; r != nil || switched {
		if !switched {
			st.Traffic.Routes = r.Routes
		}
		for i := range d.users {
			if !d.users[i].Beside {
				st.Traffic.Services = append(st.Traffic.Services, d.users[i].Name)
			}
		}
	}
	if d.stable != nil && d.stable.Core != "" {
		st.Record.StableCore = d.stable.Core
	}
	before, isRevert := *st, d.isRevert()
	d.number()
	st.Release.Revert = isRevert
	d.noteRestart(&before)
	st.Release.Command, st.Release.Deadline = command, d.deadline
	d.enter(v1alpha1.StageProgressing)
	st.Record.ReleaseSeq, st.Record.ExposureSeq = st.Record.Seq, st.Record.Seq
	asleep := t.Replicas == 0
	st.Record.Lowered, st.Record.Asleep, st.Record.Lowerings = asleep, asleep, 0
	st.Record.Unmet, st.Record.Bypassed = false, false
	if asleep { // The steps begin when there are pods of the stable version again.
		st.Release.Deadline = nil
	}
	st.Record.StepsGeneration = d.in.Rollout.Generation
	d.sawTarget()
	d.findSets()
	st.Release.PendingApprovals = d.openApprovals(0)
	first := d.plan.at(0)
	st.Release.StepName = first.name
	st.Record.DesiredWeight, st.Record.DesiredExtras = first.exposure(t.Replicas, d.shielded), first.extras.ID()
	how := "with " + words.Count(d.plan.count(), "step")
	if isRevert {
		how = "as a revert that skips the steps"
	}
	d.event(EventNormal, "ReleaseStarted", "StartRelease", fmt.Sprintf("Release %d of revision %s begins, %s; stable is revision %s",
		st.Release.Number, st.Canary.Revision, how, st.Stable.Revision))
}

// running is the set that the workload runs alone, once its controller has seen
// its newest generation; nil if there is none. Scaled to zero, it is the set of
// its template.
func (d *decider) running() *Set {
	t := &d.in.Target
	switch {
	case !d.observed:
		return nil
	case d.active > 0 || t.Replicas > 0 || t.Paused:
		return d.lone
	case d.stable != nil && d.stable.Revision == t.Revision:
		return d.stable
	}
	for i := range d.in.Sets {
		if s := &d.in.Sets[i]; s.Owner == OwnerTarget && s.Revision == t.Revision {
			return s
		}
	}
	return nil
}

// isComplete reports whether a set may be taken for what is stable: it has all the pods of the
// workload's template, or it serves while another template is held.
func (d *decider) isComplete(s *Set) bool {
	t := &d.in.Target
	if s.Revision != t.Revision {
		return t.Paused && s.Available > 0
	}
	return s.Size == t.Replicas && s.Available >= t.Replicas
}

// awaitFirst waits for the first version, which has nothing to be compared with and
// is rolled out by the workload itself.
func (d *decider) awaitFirst() {
	switch t, s := &d.in.Target, d.heldStable(); {
	case d.isPausedByOthers():
		d.await(WaitPaused, d.resumeText())
		return
	case !t.Paused:
	case s != nil && s.Revision != t.Revision && s.Available > 0:
		d.follow(s) // The template came while the workload was still rolling by itself.
		d.await(WaitWorkload, awaitsNewStable)
		return
	default:
		d.do(Effect{Kind: EffectUnpause, Revision: t.Revision, Size: -1, Why: "there is no stable version"})
	}
	d.await(WaitFirst, "the first version to be up: there is no stable version to compare it with")
}

// isPausedByOthers reports whether somebody else than Weir has paused the workload. The label
// comes with the annotation, so that one without it was paused by an older version; and where no
// policy keeps the two, somebody may have dropped both.
func (d *decider) isPausedByOthers() bool {
	t := &d.in.Target
	switch t.PausedBy {
	case v1alpha1.PausedByWeir, v1alpha1.PausedByRollback:
		return false
	case "":
		return t.Paused && t.Label == "" && (t.Hold == v1alpha1.HoldAdmissionPolicy || t.UID != d.st.Workload.UID && d.hasRun())
	default:
		return t.Paused
	}
}

// hasRun reports whether the workload has ever made pods. Where no policy holds templates, it is
// written as paused in Git, and one that has yet to start is not meant to wait.
func (d *decider) hasRun() bool {
	return slices.ContainsFunc(d.in.Sets, func(s Set) bool { return s.Owner == OwnerTarget })
}

// resumeText says what ends somebody else's pause. Without a mutating policy Weir cannot hold
// a workload that somebody resumes, so there the pause is handed over.
func (d *decider) resumeText() string {
	t, name := &d.in.Target, d.in.Rollout.Spec.WorkloadRef.Name
	who, how := cmp.Or(t.PausedBy, "somebody"), "kubectl rollout resume deployment/"+name
	if t.Hold == v1alpha1.HoldPaused {
		how = fmt.Sprintf("kubectl annotate deployment/%s %s=%s --overwrite", name, v1alpha1.PausedByAnnotation, v1alpha1.PausedByWeir)
	}
	return fmt.Sprintf("'%s', since %s has paused the workload", how, who)
}

// restAtStable is where a Rollout spends its life. The workload is not paused
// then, except in the mode for clusters that cannot hold it otherwise.
func (d *decider) restAtStable() {
	t := &d.in.Target
	rests := d.active == 0 && t.Replicas == 0 || d.lone != nil && d.lone.Hash == d.st.Stable.Revision
	switch pauses := t.Hold == v1alpha1.HoldPaused; {
	case t.Paused && pauses && rests:
		d.await(WaitNothing, "")
	case d.isPausedByOthers() && !rests:
		d.await(WaitPaused, d.resumeText())
	case t.Paused && !d.isPausedByOthers():
		d.do(Effect{Kind: EffectUnpause, Revision: t.Revision, Size: -1, Why: "its template is the stable one"})
		d.await(WaitWorkload, "the workload to be resumed at its stable template")
	case !rests:
		d.await(WaitWorkload, "the workload to run only its stable template")
	case pauses && !d.observed:
		d.await(WaitWorkload, awaitsObservation)
	case pauses:
		d.ensureFinalizer() // Deleting the Rollout must resume the workload.
		d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: withoutPolicies})
		d.await(WaitNothing, "")
	default:
		if d.finalizer {
			d.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing of a release is left"})
		}
		d.await(WaitNothing, "")
	}
}

// withoutPolicies is why a workload is paused at its stable template.
const withoutPolicies = "without admission policies a new template is held by the pause"

// leave lets go of the workload, as the Rollout is being deleted and nothing of
// a release is left. What was not promoted is not shipped, unless the user
// wants it.
func (d *decider) leave() {
	if !d.in.Fresh {
		d.needLive = true
		return
	}
	// Where the workload belongs to another Rollout by now, routes and Services may be split and
	// narrowed for that one, and what was this one's went when the workload did.
	another := d.takenOut && d.in.Target.Label != v1alpha1.RolloutOff
	if !d.finalizer || another && !d.clearPods() || !another && !d.ensureClear() {
		return
	}
	t := &d.in.Target
	if t.UID != "" && !d.takenOut && !d.giveBackWorkload() {
		return
	}
	if t.UID != "" && t.Label == d.in.Rollout.Name {
		d.do(Effect{Kind: EffectUnlabel, Revision: t.Revision, Why: "the Rollout is being deleted"})
		if t.Paused && t.Revision != d.st.Stable.Revision {
			d.edit()
			d.tellWorkload(EventWarning, "NotReleased", "LetGo", fmt.Sprintf("Rollout %s is deleted, and the newest template stays paused: 'kubectl rollout resume deployment/%s' rolls it out",
				d.in.Rollout.Name, d.in.Rollout.Spec.WorkloadRef.Name))
		}
	}
	d.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing of Weir's is left"})
	d.await(WaitDeletion, "the Rollout to be gone")
}

// giveBackWorkload takes the workload out of the hold by the deletion policy. It is true
// when the workload is as it should be left.
func (d *decider) giveBackWorkload() bool {
	t, stable, policy := &d.in.Target, d.st.Stable.Revision, d.in.Rollout.Spec.DeletionPolicy
	switch {
	case !t.Paused || d.isPausedByOthers() || t.Revision != stable && policy == v1alpha1.DeletionKeepPaused:
		return true
	case !d.hasFailed() || t.Revision == stable || d.stable == nil || policy == v1alpha1.DeletionRelease:
		// A version that was never tried is let go with its Rollout: nobody else would release it.
		d.do(Effect{Kind: EffectUnpause, Revision: t.Revision, Size: -1, Why: "the Rollout is being deleted"})
	default:
		d.do(Effect{Kind: EffectRevertTemplate, Revision: stable, Why: "a template that was not promoted is not left behind"})
		d.edit()
		d.tellWorkload(EventWarning, "Reverted", "LetGo", fmt.Sprintf("Rollout %s was deleted before it promoted revision %s, so the template was reverted to revision %s (spec.deletionPolicy)",
			d.in.Rollout.Name, t.Revision, stable))
	}
	return d.await(WaitDeletion, "the workload to be restored")
}
