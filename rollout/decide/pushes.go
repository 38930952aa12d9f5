package decide

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
	"github.com/weir-dev/weir/rollout/words"
)

// goesBack reports whether the version with the given core hash was stable, and was not left by going back.
func goesBack(history []v1alpha1.HistoryEntry, core string) bool {
	isBack := false
	for i := range history {
		if h := Replacement(history[i:i+1], core); h != nil {
			isBack, core = !isBack, h.Core // If its successor went back in turn, this one goes forward.
		}
	}
	return isBack
}

// changeRef returns the workload's annotation as status.pushes has it.
func (t *Target) changeRef() string { return words.Clip(words.Line(t.ChangeRef), maxChangeRef) }

// withTemplate returns the pushes with that of the workload's template in front. It needs live reads.
func (d *decider) withTemplate(pushes []v1alpha1.Push) []v1alpha1.Push {
	t := &d.in.Target
	push := v1alpha1.Push{ChangeRef: t.changeRef(), VersionHash: t.version(), ImagesHash: t.ImagesHash, Revert: goesBack(d.st.History, t.Core)}
	return predecessor.Record(d.withStable(pushes), push, d.promotedVersion(), d.in.Now)
}

// withStable adds the push of the stable version if that is missing, because a later revert has to find it.
func (d *decider) withStable(pushes []v1alpha1.Push) []v1alpha1.Push {
	if stable := d.promotedVersion(); d.stable != nil && stable != d.in.Target.version() && predecessor.Lacks(pushes, stable) {
		return predecessor.Record(pushes, v1alpha1.Push{VersionHash: stable}, stable, d.in.Now)
	}
	return pushes
}

// promotedVersion is like stableVersion, but also knows a stable version without a ReplicaSet.
func (d *decider) promotedVersion() string {
	if t := &d.in.Target; t.Revision == d.st.Stable.Revision {
		return t.version()
	}
	return d.stableVersion()
}

// pushes returns what status.pushes should be.
func (d *decider) pushes() []v1alpha1.Push {
	if !d.isTemplateRead() {
		return d.st.Pushes
	}
	stable := d.promotedVersion()
	pushes := predecessor.Promote(d.st.Pushes, stable, d.in.Now)
	isWatchOver := d.old.Release.Watch.Degraded != "" && d.st.Release.Watch.StartTime == nil
	isReplaced := d.st.Release.Number != d.old.Release.Number && releaseVersion(&d.st.Record) != stable &&
		conditionOf(d.old, v1alpha1.ConditionDegraded).Status == metav1.ConditionTrue
	if (isWatchOver || isReplaced) && d.st.Stable.Revision == d.old.Stable.Revision {
		pushes = predecessor.Degrade(pushes, stable)
	}
	// A template is only half of a version until its ConfigMaps are copied, unless it has become stable as it is.
	isUnreleased := d.st.Stable.Revision != d.old.Stable.Revision && d.in.Target.version() == stable && (len(pushes) == 0 || pushes[0].VersionHash != stable)
	if d.in.Config.State != ConfigVersioned && !isUnreleased {
		return d.withStable(pushes)
	}
	return d.withTemplate(pushes)
}

// hasUnrecordedPush reports whether status.pushes lacks a push that begins no release, and so may cause no
// other status update.
func (d *decider) hasUnrecordedPush() bool {
	t, st := &d.in.Target, d.st
	if d.stage.UnderWay() || d.deleting || d.unmanaged || d.in.IsPruned || t.UID != st.Workload.UID || st.Stable.Revision == "" {
		return false
	}
	isStable := t.Revision == st.Stable.Revision
	if isStable && d.stage == v1alpha1.StageAborted {
		return false // The return to Idle records it.
	}
	if len(st.Pushes) == 0 {
		return isStable && t.changeRef() != ""
	}
	isKnown := isStable || t.Revision == st.Next.Revision || t.Revision == st.Release.FailedRevision
	return isKnown && st.Pushes[0].ChangeRef != t.changeRef() || isStable && st.Pushes[0].PromotionTime == nil
}

// noticePush causes a status update if other Rollouts may be waiting to see the workload's latest push.
func (d *decider) noticePush() {
	switch {
	case !d.hasUnrecordedPush(), d.in.Config.State != ConfigVersioned:
	case !d.in.Fresh:
		d.readLiveIfIdle()
	case d.isTemplateRead():
		d.edit()
	}
}

// recordPushes updates status.pushes if the status changes anyway.
func (d *decider) recordPushes() {
	if d.st != d.old {
		d.st.Pushes = d.pushes()
	}
}
