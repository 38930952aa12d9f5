package decide

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
	"github.com/weir-dev/weir/rollout/words"
)

// templatePredecessor returns the predecessor that keeps the workload's template from beginning, or nil. It needs live reads.
func (o *observation) templatePredecessor() *predecessor.Wait {
	if len(o.in.Fleet.Predecessors) == 0 || o.isExempt() {
		return nil
	}
	return o.predecessorOf(o.templatePushes())
}

// templatePushes returns the pushes that have led to the workload's template.
func (o *observation) templatePushes() predecessor.Version {
	pushes := o.withTemplate(o.st.Pushes)
	return predecessor.Version{Push: pushes[0], Earlier: pushes[1:]}
}

// Only the current template can get a ReplicaSet. If pushes come faster than a predecessor releases them, each would be
// replaced while it waits. So a Rollout that has fallen behind begins its release early, with an empty ReplicaSet, and
// later templates queue behind that.

// mayBeginEarly reports whether the workload's template begins its release although it has to wait. It needs live reads.
func (o *observation) mayBeginEarly() bool {
	canQueue := !o.stateful && o.in.Rollout.Spec.CapacityType() != v1alpha1.CapacityReplace
	isAtRest := o.stage == v1alpha1.StageIdle && o.in.Target.Replicas > 0 && o.stableAvailable > 0 && o.fallback() == fallbackNone
	w := o.templatePredecessor()
	isLongWait := w != nil && w.IsUnderWay && w.State != v1alpha1.PredecessorSettling
	return isLongWait && canQueue && isAtRest && o.in.Fleet.NoStart == nil && new(o.templatePushes()).IsBehind(o.in.Fleet.Predecessors)
}

// waitsInVain reports whether a release has begun early, and its predecessor has given up that change.
func (o *observation) waitsInVain() bool {
	if !o.st.Record.Early {
		return false
	}
	w := o.releasePredecessor()
	return w != nil && !w.IsUnderWay
}

// releasePredecessor returns the predecessor that keeps the running release from growing, or nil.
func (o *observation) releasePredecessor() *predecessor.Wait {
	if len(o.in.Fleet.Predecessors) == 0 {
		return nil
	}
	return o.predecessorOf(o.releasePushes())
}

// followsRevert reports whether the running release goes back together with a predecessor.
func (o *observation) followsRevert() bool {
	return len(o.in.Fleet.Predecessors) > 0 && new(o.releasePushes()).FollowsRevert(o.in.Fleet.Predecessors)
}

// templateFollowsRevert is like followsRevert for the workload's template, whose release need not have begun.
// It is false on cached reads.
func (o *observation) templateFollowsRevert() bool {
	return o.mayTemplateFollow() && new(o.templatePushes()).FollowsRevert(o.in.Fleet.Predecessors)
}

// templateLeavesRelease reports whether the workload's template takes back the running release, while a predecessor
// goes back too. It is false on cached reads.
func (o *observation) templateLeavesRelease() bool {
	return o.mayTemplateFollow() && new(o.templatePushes()).LeavesWithRevert(releaseVersion(&o.st.Record), o.in.Fleet.Predecessors)
}

// mayTemplateFollow reports whether there are predecessors, and the template can be compared with their pushes.
func (o *observation) mayTemplateFollow() bool {
	return len(o.in.Fleet.Predecessors) > 0 && o.isTemplateRead()
}

// releasePushes returns the pushes that have led to the running release.
func (o *observation) releasePushes() predecessor.Version {
	r, pushes, v := &o.st.Record, o.st.Pushes, predecessor.Version{HasBegun: !o.st.Record.Early}
	if o.isTemplateRead() {
		pushes = o.withTemplate(pushes)
	}
	if i := slices.IndexFunc(pushes, func(p v1alpha1.Push) bool { return p.VersionHash == releaseVersion(r) }); i >= 0 {
		v.Push, v.Earlier = pushes[i], pushes[i+1:]
	} else { // Many versions have been queued since.
		v.Push = v1alpha1.Push{Time: metav1.NewTime(o.in.Now), Revert: r.Core == r.StableCore || recordedVersion(o.st).goesBack(o.st.History)}
	}
	return v
}

func (o *observation) predecessorOf(v predecessor.Version) *predecessor.Wait {
	v.Rollout, v.ObservedSince = o.in.Rollout.UID, o.in.Fleet.ObservedSince
	return v.Await(o.in.Fleet.Predecessors, o.in.Now)
}

// wakeForPredecessors requests a reconcile for when a wait may change without an update of its predecessor.
func (d *decider) wakeForPredecessors() {
	var waits [2]*predecessor.Wait
	if d.in.Fresh && d.describe().hasWaitingVersion() {
		waits[0] = d.templatePredecessor()
	}
	if d.stage.GoesUp() {
		waits[1] = d.releasePredecessor()
	}
	for _, w := range waits {
		switch {
		case w == nil:
		case w.State == v1alpha1.PredecessorCycle: // It may be broken in a Rollout that this one does not name.
			d.wake(d.in.Now.Add(problemInterval))
		case w.State == v1alpha1.PredecessorSoaking, d.next.Revision != "", d.st.Record.Early: // Other times count from a push, which may not be recorded.
			d.wake(w.Until)
		}
	}
}

// describePredecessor adds the cause and the remedy of a wait for a predecessor.
func (d *description) describePredecessor(r *report, f *gate.Freeze) {
	if f.Predecessor.NeedsPerson() {
		r.Reason = v1alpha1.ReasonHeld
	}
	r.add(f.Reason)
	r.advise(f.Remedy)
	r.offer("To go on despite spec.releaseAfter, a user with the verb expedite can run " + words.Command("expedite", d.reference()))
}

// isQuietTime reports whether f only waits for further writes of a push.
func isQuietTime(f *gate.Freeze) bool {
	return f.Predecessor != nil && f.Predecessor.State == v1alpha1.PredecessorSettling
}

// isReconnecting reports whether the status waits for a predecessor, and the watch on one is starting again.
func (d *description) isReconnecting() bool {
	p := d.waiting.Predecessor
	return p != nil && p.State == v1alpha1.PredecessorConnecting && d.old.Wait.Reason == v1alpha1.WaitPredecessor
}
