package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Deleting a Rollout opens no gate. Another Rollout of the workload gets it as it is, and a version that waits stays
// held for one that comes later.

// recordWithheld records the version that waits when the deletion begins, because the cleanup replaces its wait.
func (d *draft) recordWithheld() {
	if d.deleting && d.st.Record.Withheld == "" && d.isToldToWait() && d.ensureLive() {
		d.edit().Record.Withheld = d.in.Target.Revision
	}
}

// isToldToWait reports whether the status shows that the workload's template waits for a person or for its turn.
func (o *observation) isToldToWait() bool {
	revision, st := o.in.Target.Revision, o.old
	if !o.hasOtherTemplate() || !o.mayHold() || revision == "" {
		return false
	}

	switch {
	case revision == st.Next.Revision, revision == st.Release.QueuedRevision:
		return true
	case revision != st.Record.Template.Revision && revision != st.Canary.Revision, o.hasFailed():
		return false
	case st.Release.Cause == v1alpha1.CauseSuperseded && o.stage == v1alpha1.StageRollingBack:
		// It waits for the version before it to go, unless one sync has brought both the push and the deletion.
		return st.Release.Deadline != nil && o.in.Rollout.DeletionTimestamp.After(st.Release.Deadline.Add(oneSync-o.timeout))
	default:
		return slices.Contains([]WaitReason{
			WaitApproval, WaitTimedOut, WaitPaused, WaitProblem, WaitRejected, WaitFrozen, WaitPredecessor, WaitQueued, WaitScaledToZero,
		}, WaitReason(st.Wait.Reason))
	}
}

// oneSync is how far apart a push and a deletion may be if they come together.
const oneSync = 2 * syncSpan

// isTemplateWithheld reports whether the template was waiting when the Rollout was deleted: at a gate, or for its first pod.
func (o *observation) isTemplateWithheld() bool {
	revision, start := o.in.Target.Revision, o.st.Release.StartTime
	switch {
	case !o.deleting, !o.hasOtherTemplate():
		return false
	case revision == o.st.Record.Withheld:
		return true
	case revision != o.st.Canary.Revision, start == nil, o.hasFailed(), !o.mayHold():
		return false
	default:
		return o.in.Rollout.DeletionTimestamp.After(start.Add(oneSync))
	}
}

// nextRollout returns the Rollout that gets the workload, or "". None can while a fallback delays the deletion, so a fix
// would wait forever.
func (o *observation) nextRollout() string {
	if o.lastServer() != nil {
		return ""
	}
	return o.in.Successor
}

// deletionPolicy returns the policy that applies to the workload's template.
func (o *observation) deletionPolicy() v1alpha1.DeletionPolicy {
	written := o.in.Rollout.Spec.DeletionPolicy
	if o.nextRollout() != "" || o.isTemplateWithheld() && written != v1alpha1.DeletionRelease {
		return v1alpha1.DeletionKeepPaused
	}
	return written
}

// leave cleans up for a deleted Rollout and stops managing the workload.
func (d *decider) leave() {
	if !d.ensureLive() || !d.finalizer {
		return
	}
	if d.unmanaged && d.in.Target.Label != v1alpha1.RolloutOff { // The splits and pins are now another Rollout's.
		if !d.strategy.discard(discardAllCanaries) || !d.ensure(goal{unused: d.canaries(), why: whyOver}) {
			return
		}
	} else if !d.ensureClear() {
		return
	}
	t := &d.in.Target
	if t.UID != "" && !d.unmanaged && !d.applyDeletionPolicy() {
		return
	}
	if last := d.lastServer(); last != nil {
		remedy := d.stableRemedy()
		if d.held && d.stable == nil { // A paused Deployment creates no ReplicaSet.
			remedy = "run " + d.resumeCommand()
		}
		d.awaitAs(d.stableWait(last.Hash, remedy))
		return
	}
	if t.UID != "" && t.Label == d.in.Rollout.Name {
		d.unlabel()
	}
	d.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing of Weir's is left"})
	d.await(WaitDeletion, "the Rollout to be gone")
}

// unlabel gives the workload to the next Rollout, or back to Kubernetes.
func (d *decider) unlabel() {
	e := Effect{
		Kind: EffectUnlabel, Name: d.nextRollout(), Revision: d.in.Target.Revision,
		KeepsHold: d.deletionPolicy() == v1alpha1.DeletionKeepPaused, Why: "the Rollout is being deleted",
	}
	d.do(e)

	switch {
	case d.in.Memory.isFailing(e): // The first attempt has sent the event.
	case e.Name != "":
		d.edit()
		d.workloadEvent(EventNormal, "TakenOver", "TakeOver", fmt.Sprintf("Rollout %s is deleted, and Rollout %s takes over", d.in.Rollout.Name, e.Name))
	case d.held && e.Revision != d.st.Stable.Revision:
		d.edit()
		d.workloadEvent(EventWarning, "NotReleased", "LetGo", fmt.Sprintf(
			"Rollout %s is deleted, and the newest template stays paused until another Rollout releases it: %s rolls it out without gates",
			d.in.Rollout.Name, d.resumeCommand()))
	}
}

// resumeCommand returns the command that ends the hold of a workload without a Rollout.
func (o *observation) resumeCommand() string {
	name := o.in.Rollout.Spec.WorkloadRef.Name
	if o.stateful {
		return "setting spec.updateStrategy.rollingUpdate.partition of statefulset/" + name + " to 0"
	}
	return words.Kubectl("rollout resume deployment/"+name, o.in.Rollout.Namespace)
}

// applyDeletionPolicy applies the deletion policy, and reports whether that is done.
func (d *decider) applyDeletionPolicy() bool {
	t, stable, policy := &d.in.Target, d.st.Stable.Revision, d.deletionPolicy()
	keepsFailedPods := d.keepsServing && d.in.Rollout.Spec.OnFailure == v1alpha1.FailureHold
	switch {
	case d.nextRollout() != "", !d.isHeldByWeir():
		return true
	case t.Revision != stable && policy == v1alpha1.DeletionKeepPaused:
		return true
	case keepsFailedPods && policy != v1alpha1.DeletionRelease:
		return true
	case !d.hasFailed() || t.Revision == stable || d.stable == nil || policy == v1alpha1.DeletionRelease:
		if t.Revision != stable && !d.awaitConfig() {
			return false
		}
		// Roll out a template that was never tried, because nothing else would release it.
		d.strategy.resume(t.Revision, anyReplicas, "the Rollout is being deleted")
	default:
		d.strategy.resume(stable, anyReplicas, "a template that was not promoted is not left behind")
		if slices.ContainsFunc(d.effects, d.in.Memory.isFailing) {
			break // The first attempt has sent the event.
		}
		d.edit()
		d.workloadEvent(EventWarning, "Reverted", "LetGo", fmt.Sprintf("Rollout %s was deleted before it promoted %s, so the template was reverted to %s (spec.deletionPolicy)",
			d.in.Rollout.Name, d.name(t.Revision), d.name(stable)))
	}
	return d.await(WaitDeletion, "the workload to be restored")
}
