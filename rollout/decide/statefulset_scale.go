package decide

import (
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// reach returns the span that may have the template now, if the step asks for count. A step waits for
// unavailable pods only before it takes a ready one down. A promotion waits for none.
func (ss *statefulSet) reach(count int32) int32 {
	n, free := ss.in.Target.Replicas, ss.updatedOrDown()
	p, at := ss.blocker(count)
	switch {
	case p == nil, ss.stage != v1alpha1.StageProgressing:
		return count
	case count < n && !ss.set.has(func(p *Pod) bool { return p.Available }):
		return 0 // The pods start from the first one up; see updateIfDown.
	case at == 0, n-at <= count, n-at > free:
		return min(count, free)
	case p.Terminating, p.is(ss.st.Canary.Revision), !ss.isStuck(p), !ss.isApprovedFor(ss.podsWith(n - at)):
		return 0 // A pod that starts by itself keeps its version.
	default:
		return n - at // The step's own pods may not even be created before this one is ready.
	}
}

// blocker returns the lowest unavailable pod that is not updated, and its index, or nil. It ignores pods of
// an earlier release among the highest count.
func (ss *statefulSet) blocker(count int32) (*Pod, int32) {
	n := ss.in.Target.Replicas
	for i := range n - ss.updatedSpan() {
		if p := &ss.set.Pods[i]; !p.Available && (i < n-count || !p.isOther(ss.st.Stable.Revision)) {
			return p, i
		}
	}
	return nil, n
}

// updatedOrDown returns how many pods, from the highest down, can have the canary's template without the
// restart of a ready one.
func (ss *statefulSet) updatedOrDown() int32 {
	i := len(ss.set.Pods)
	for i > 0 && (!ss.set.Pods[i-1].Ready || ss.set.Pods[i-1].is(ss.st.Canary.Revision)) {
		i--
	}
	return int32(len(ss.set.Pods) - i)
}

// begunOf returns how many of the partition's pods it keeps whatever the step asks for, so that those that
// are down return with the template.
func (ss *statefulSet) begunOf(count int32) int32 {
	least := ss.updatedOrDown()
	if ss.set.Partition > 0 && ss.set.Token >= ss.st.Record.ExposureSeq {
		least = count // No edit has reduced the step since. Even if a pod has recovered, it may be restarting by now.
	}
	for count > least && ss.set.Pods[ss.in.Target.Replicas-count].exists() {
		count--
	}
	if count > 0 && !ss.isApprovedFor(ss.podsWith(count)) {
		return 0
	}
	return count
}

// isApprovedFor reports whether the class lets the release have a number of pods, which must be positive.
func (ss *statefulSet) isApprovedFor(pods int32) bool {
	return !ss.needsClassApproval(pods * v1alpha1.FullWeight / ss.in.Target.Replicas)
}

// hasOnlyStablePod reports whether a scale-down has left one pod, which the step must not take.
func (ss *statefulSet) hasOnlyStablePod(updated int32) bool {
	return ss.stage == v1alpha1.StageProgressing && ss.in.Target.Replicas == 1 && updated == 0 && ss.step().leavesStable(ss.sharing)
}

// reportExcess warns each time that a version gets further pods beyond its step, or after its failure.
func (ss *statefulSet) reportExcess() {
	c, n := ss.canary, ss.in.Target.Replicas
	if c == nil || !ss.isManaged() || c.Size <= ss.old.Canary.Replicas && ss.st.Release.Number == ss.old.Release.Number {
		return
	}
	var although string
	switch asked := ss.askedSize(); {
	case ss.hasAddedPods():
		return // They are being rolled back.
	case ss.stage == v1alpha1.StageProgressing && c.Size > asked:
		although = fmt.Sprintf("%s asks for %d", ss.stepText(), asked)
	case ss.stage == v1alpha1.StageAborted && ss.keepsServing && ss.st.Record.Replicas > 0 && n > ss.st.Record.Replicas:
		although = "it has failed"
	default:
		return
	}
	var added string
	if ss.holdsFailedPods() {
		added = "a scale-up adds, because onFailure is Hold, or that "
	}
	ss.edit()
	ss.event(EventWarning, "StepExceeded", "Observe", fmt.Sprintf(
		"Revision %s gets %d of %s, although %s: it keeps its pods, and gets those that %scannot start with the older template. %s rolls them back",
		c.Revision, c.Size, words.Count(n, "pod"), although, added, words.Command("abort", ss.reference())))
}
