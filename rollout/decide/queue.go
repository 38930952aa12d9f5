package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// A release goes on although the workload has a newer template if onNewVersion is Queue, if the release ends an
// incident, or if that template may not begin.
// The workload's template is the queue, so only the newest version waits. The
// workload stays paused throughout, even while it adopts the canary, and so cannot start the queued version.

// queued returns the revision that waits for the end of the release, or "".
func (o *observation) queued() string {
	t, st := &o.in.Target, o.st
	adopting := o.stage == v1alpha1.StageAdopting && !o.hasReplacedPods()
	switch {
	case !o.stage.GoesUp() && !adopting, t.UID != st.Workload.UID, t.Revision == st.Canary.Revision:
		return ""
	case t.Revision == st.Stable.Revision && !o.wouldResumeIncident():
		return ""
	case o.endsIncident(), o.wouldResumeIncident():
		return t.Revision
	case o.in.Rollout.Spec.OnNewVersion == v1alpha1.NewVersionQueue, adopting && t.Revision == st.Release.QueuedRevision, !o.handedOver && o.whyNotBegin() != "":
		return t.Revision
	default:
		return ""
	}
}

// whyNotBegin returns why the workload's template could not begin if the running release ended, or "".
// Only live reads give a reliable answer.
func (o *observation) whyNotBegin() string {
	switch f, freeze := &o.in.Fleet, o.templateFreeze(); {
	case o.hasFailed():
		return "it has failed before"
	case o.templateKind() == versionHeld:
		return "it is the version that was held"
	case o.in.Rollout.Spec.Paused, slices.ContainsFunc(o.in.Problems, func(p Problem) bool { return !isTemplateProblem(p) }):
		return "the Rollout begins no release now"
	case o.approvals.NextExpedite() != nil:
		return ""
	case freeze != nil && !isQuietTime(freeze):
		return "it waits for " + freeze.WaitingFor
	case f.IsFull && !o.isTemplateRevert() && (o.stableAvailable > 0 || o.canQueue && !o.isDownAfterRollback()) && !o.mayPassSlotOn(false):
		return "it needs " + o.slotText()
	default:
		return ""
	}
}

// isTemplateProblem reports whether a problem concerns one of the two templates rather than the Rollout.
func isTemplateProblem(p Problem) bool {
	return p.Field == workloadField || p.Reason == v1alpha1.ReasonHeld
}

// superseded returns the ending for a newer template, or the zero value if the template is queued. known
// is true if the status already has the workload's generation.
func (o *observation) superseded(known bool) ending {
	const pushed = "a newer version was pushed"
	if o.queued() == "" {
		mayHaveFailed := slices.ContainsFunc(o.st.History, func(h v1alpha1.HistoryEntry) bool { return isFailure(h.Cause) || h.Held })
		mayNeedCanary := o.stable.serves() && !o.canCarry(o.stablePods(), v1alpha1.FullWeight) // The caches may lack its pods.
		needsKind := mayHaveFailed || o.hasBeenHeld() || mayNeedCanary || o.hasOutgrownFallback()
		return ending{cause: v1alpha1.CauseSuperseded, message: pushed, live: known || needsKind || o.in.Fleet.IsFull}
	}
	if why := o.whyNotQueue(); why != "" {
		return ending{cause: v1alpha1.CauseSuperseded, message: pushed + ", and was not queued because " + why, live: true}
	}
	return ending{}
}

// whyNotQueue returns why the newer template does not wait for the release, or "" if it does.
func (o *observation) whyNotQueue() string {
	t, c := &o.in.Target, o.canary
	unfit := find(o.userServices, func(b *Backend) bool { return b.MissesCanary })
	switch {
	case o.wouldResumeIncident():
		return ""
	case o.templateKind() == versionPrevious:
		return "it goes back to an earlier version"
	case o.templateFollowsRevert(), o.templateLeavesRelease():
		return "it goes back together with a predecessor"
	case o.restoresImages():
		return "it goes back to the stable images"
	case o.canQueue:
	case c == nil, (c.Size == 0 || t.Replicas == 0) && (o.whyNotBegin() == "" || o.rolls || !o.stage.GoesUp() || o.waitsInVain()):
		return "the canary has no pods" // A canary can be created only from the current template.
	case o.mayRoll, o.active > 0 && o.sole != o.stable:
		return "the workload has begun to roll out another version"
	case unfit != nil:
		return fmt.Sprintf("Service %s no longer fits the canary", unfit.Name)
	case o.whyNotBegin() != "":
		return "" // The other cases make way for a version that may be the remedy.
	case c.Available == 0 && (c.Stuck != "" || c.LacksConfig):
		return "the canary cannot start pods: " + cmp.Or(c.Stuck, c.Obstacle)
	case o.isBanned():
		return "the release is held"
	case c.Refused:
		return "the cluster refuses the canary's pods"
	case slices.ContainsFunc(o.in.Problems, isTemplateProblem):
		return "the release cannot go on: " + o.in.Problems[0].Message
	case o.fallback() != fallbackNone:
		return "the stable version" + o.shortageText()
	case o.isTemplateRevert():
		return "it is a revert that skips the steps"
	case o.scheduledFreeze() != nil:
		return "the release has to wait, and the newer version does not"
	}
	return ""
}

// restoresImages reports whether the template takes back the images of the release, although it is another version
// than stable. That is a revert too: Helm's checksum of a ConfigMap, for example, covers the label of the chart.
func (o *observation) restoresImages() bool {
	change, none := &o.in.Target.Change, v1alpha1.Images{}
	return change.OtherChanges != "" && change.Images == none && o.st.Release.Images != none
}

// recordQueued records the queued revision. The reconciler checks effects with Raise against it.
func (d *draft) recordQueued() {
	queued := d.queued()
	if queued != "" && d.in.Fleet.IsFull {
		d.pollAt = d.in.Now.Add(podsInterval) // The queue does not know that this version waits.
	}
	if queued != "" && !d.in.Fresh && (queued != d.st.Release.QueuedRevision || d.freeze() != nil || len(d.in.Fleet.Predecessors) > 0) {
		d.needLive = d.needLive || !d.decreased // The caches do not show whether it is the previous stable version.
		return
	}
	if queued == d.st.Release.QueuedRevision || queued == PendingRevision {
		return
	}
	st := d.edit()
	if st.Release.QueuedRevision = queued; queued != "" {
		d.recordGeneration()
		d.event(EventNormal, "Queued", "Hold", fmt.Sprintf("%s waits until release %d of %s has ended%s",
			d.title(queued), st.Release.Number, d.name(st.Canary.Revision), words.Because(d.whyNotBegin())))
	}
}

func (d *description) queuedNote() string {
	if queued := d.queued(); queued != "" && queued != PendingRevision {
		return "; " + d.name(queued) + " is queued"
	}
	return ""
}

// endsWithCanary reports whether the workload will keep the canary's pods after the handover. With a
// queued revision it stays paused, and keeps only its largest group. Pinned Services send the other
// groups no requests, so Weir can remove those even if a scale-up has made them larger.
func (o *observation) endsWithCanary() bool {
	if o.queued() == "" {
		return o.in.Target.Revision == o.st.Canary.Revision
	}
	c := o.canary
	return c != nil && (!o.handedOver || o.pinsAll && c.serves() ||
		!slices.ContainsFunc(o.groups, func(s *podGroup) bool { return s.active() && s.Size > c.Size }))
}

// warnBehind warns if release after release is superseded.
func (d *draft) warnBehind() {
	if text := words.StableBehind(d.in.Rollout, d.st.History, d.in.Now); text != "" {
		d.event(EventWarning, "StableBehind", "Observe", text)
	}
}
