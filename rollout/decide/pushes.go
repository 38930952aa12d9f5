package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
	"github.com/weir-dev/weir/rollout/words"
)

// changeRef returns the workload's annotation as status.pushes has it.
func (t *Target) changeRef() string { return words.Clip(words.Line(t.ChangeRef), maxChangeRef) }

// withTemplate returns the pushes with that of the workload's template in front. It needs live reads.
func (o *observation) withTemplate(pushes []v1alpha1.Push) []v1alpha1.Push {
	t := &o.in.Target
	push := v1alpha1.Push{ChangeRef: t.changeRef(), VersionHash: t.version(), ImagesHash: t.ImagesHash, Revert: o.templateVersion().goesBack(o.st.History)}
	return predecessor.Record(o.withStable(pushes), push, o.promotedVersion(), o.in.Now)
}

// withStable adds the push of the stable version if that is missing, because a later revert has to find it.
func (o *observation) withStable(pushes []v1alpha1.Push) []v1alpha1.Push {
	if stable := o.promotedVersion(); o.stable != nil && stable != o.in.Target.version() && predecessor.Lacks(pushes, stable) {
		return predecessor.Record(pushes, v1alpha1.Push{VersionHash: stable}, stable, o.in.Now)
	}
	return pushes
}

// promotedVersion is like stableVersion, but also knows a stable version without a ReplicaSet.
func (o *observation) promotedVersion() string {
	if t := &o.in.Target; t.Revision == o.st.Stable.Revision {
		return t.version()
	}
	return o.stableVersion()
}

// pushes returns what status.pushes should be.
func (o *observation) pushes() []v1alpha1.Push {
	if !o.isTemplateRead() {
		return o.st.Pushes
	}
	stable := o.promotedVersion()
	pushes := predecessor.Promote(o.st.Pushes, stable, o.in.Now)
	isWatchOver := o.old.Release.Watch.Degraded != "" && o.st.Release.Watch.StartTime == nil
	isReplaced := o.st.Release.Number != o.old.Release.Number && releaseVersion(&o.st.Record) != stable && wasUnhealthy(o.old)
	if (isWatchOver || isReplaced) && o.st.Stable.Revision == o.old.Stable.Revision {
		pushes = predecessor.Degrade(pushes, stable)
	}
	// A template is only half of a version until its ConfigMaps are copied, unless it has become stable as it is.
	isUnreleased := o.st.Stable.Revision != o.old.Stable.Revision && o.in.Target.version() == stable && (len(pushes) == 0 || pushes[0].VersionHash != stable)
	if o.in.Config.State != ConfigVersioned && !isUnreleased {
		return o.withStable(pushes)
	}
	return o.withTemplate(pushes)
}

// hasUnrecordedPush reports whether status.pushes lacks a push that begins no release, and so may cause no
// other status update.
func (o *observation) hasUnrecordedPush() bool {
	t, st := &o.in.Target, o.st
	if o.stage.UnderWay() || !o.isManaged() || o.in.IsPruned || t.UID != st.Workload.UID || st.Stable.Revision == "" {
		return false
	}
	isStable := t.Revision == st.Stable.Revision
	if isStable && o.stage == v1alpha1.StageAborted {
		return false // The return to Idle records it.
	}
	if len(st.Pushes) == 0 {
		return isStable && t.changeRef() != ""
	}
	isKnown := isStable || t.Revision == st.Next.Revision || t.Revision == st.Release.FailedRevision
	return isKnown && st.Pushes[0].ChangeRef != t.changeRef() || isStable && st.Pushes[0].PromotionTime == nil
}

// noticePush causes a status update if other Rollouts may be waiting to see the workload's latest push.
func (d *draft) noticePush() {
	switch {
	case !d.hasUnrecordedPush(), d.in.Config.State != ConfigVersioned:
	case !d.in.Fresh:
		d.prefersLive = true
	case d.isTemplateRead():
		d.edit()
	}
}

// recordPushes updates status.pushes if the status changes anyway.
func (d *draft) recordPushes() {
	if d.st != d.old {
		d.st.Pushes = predecessor.Trim(d.pushes(), d.promotedVersion(), releaseVersion(&d.st.Record))
	}
}
