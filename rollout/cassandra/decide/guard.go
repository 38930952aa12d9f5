package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// guard runs before planning in every stage. It holds the StatefulSets, then applies user commands and a
// failed verdict.
func (d *decider) guard() {
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if d.isForeign(s) {
			d.problems = append(slices.Clip(d.problems), Problem{Reason: v1alpha1.ReasonUnsupported, Message: fmt.Sprintf(
				"StatefulSet %s has the label %s=%s, so this CassandraRollout does not manage it. Remove the label to hand it back.", s.Name, v1alpha1.RolloutLabel, s.Label)})
			continue
		}
		if least := d.allowed(s); s.Partition < least || s.Label == "" {
			d.hold(s, "no pod may take a template before its turn")
		}
		if d.in.Fresh {
			d.keepOld(s)
		}
	}
	if d.st.Release.AbortedInPause && !d.in.Rollout.Spec.Paused {
		d.edit().Release.AbortedInPause = false
	}
	if d.stage().UnderWay() {
		d.applyCommands()
		d.applyVerdict()
		d.trackCrashes()
		d.trackDowntime()
	} else {
		d.retryRequested()
	}
}

// retryRequested retries a restarting node if a user has requested a restart of its current pod. This
// replaces the retry command between releases.
func (d *decider) retryRequested() {
	for _, r := range d.st.RestartingNodes() {
		n := d.find(r.Datacenter, r.Pod)
		if n != nil && n.pod != nil && n.pod.RestartRequested && (!n.pod.Ready || r.HostID != "" || r.Load != 0) {
			d.retryRestart(&r, d.in.Now)
		}
	}
}

// hold adds an effect that raises the partition of s to at least the allowed value and writes the fencing token.
func (d *decider) hold(s *Set, why string) {
	if e := firstOf(d.effects, func(e *Effect) bool { return e.Kind == EffectHold && e.isOn(s) }); e != nil {
		e.Partition = d.allowed(s) // The allowed partition may have risen since.
		return
	}
	d.do(Effect{Kind: EffectHold, Datacenter: s.Datacenter, Set: s.Name, Partition: d.allowed(s), Why: why})
}

// keepOld ensures that a held pod is recreated with its previous template. The currentRevision of a
// StatefulSet wrongly names the newest template after a recovery restart, or after the StatefulSet was
// recreated over its pods.
func (d *decider) keepOld(s *Set) {
	k := d.statusOf(s)
	if k == nil || !s.Observed || s.Partition < Held || d.isPinned(s) {
		return
	}
	if d.avoidBroken(s) {
		return
	}
	if shared := s.sharedRevision(); shared != "" && d.stage() == v1alpha1.StageProgressing && k.From != k.Revision &&
		!slices.Contains([]string{s.CurrentRevision, s.newest(), k.FailedRevision}, shared) {
		// A newer template arrived before the StatefulSet controller could make this one current.
		d.setRevision(s, shared, "a pod that is lost must not be downgraded")
		return
	}
	if s.CurrentRevision == k.From && k.From != "" {
		return
	}
	if k.From != "" && d.isPartlyFixed(s) {
		d.setRevision(s, k.From, "a pod that is lost must not return with a template that has failed")
		return
	}
	old := d.heldRevision(s, k.From)
	if old == "" && d.lacksOldPod(s) {
		old = k.From
	}
	// If currentRevision names a failed or reverted template that no pod has, the StatefulSet controller
	// corrects it only when all pods are ready.
	isUnwanted := s.CurrentRevision == k.FailedRevision || !hasNewTemplate(k) && !k.HasFailed()
	if old == "" && s.hasAllPods() && isUnwanted && s.CurrentRevision != s.UpdateRevision && !s.isComplete() {
		old = s.UpdateRevision
	}
	if old == "" && s.queued != "" && s.CurrentRevision == s.queued {
		old = s.UpdateRevision
	}
	if old != "" && old != s.CurrentRevision {
		d.setRevision(s, old, "a held pod that is lost has to return with its old template")
	}
}

// heldRevision returns the revision of a pod of s that is not updated, or "". It prefers from, and then
// the current revision.
func (d *decider) heldRevision(s *Set, from string) string {
	old := ""
	for i := range s.Pods {
		p := &s.Pods[i]
		if p.Revision == s.UpdateRevision || p.Terminating || d.isTryingFix(s, p) {
			continue
		}
		if p.Revision == from {
			return p.Revision
		}
		// A condemned pod does not return, and may have a reverted template.
		isCondemned := p.Ordinal < s.First || p.Ordinal >= s.First+s.Replicas
		if p.Revision == s.CurrentRevision || old == "" && !isCondemned {
			old = p.Revision
		}
	}
	return old
}

// lacksOldPod reports whether a node of s that was never updated waits for a pod while another is being recovered.
// The approval of that recovery covers only the nodes in status.ill.
func (d *decider) lacksOldPod(s *Set) bool {
	r := d.st.Restarting
	if r == nil || r.Purpose != v1alpha1.RestartRecovery || d.set(setOf(r.Datacenter, r.Pod)) != s {
		return false
	}

	return slices.ContainsFunc(d.nodes, func(n node) bool {
		isGone := n.set == s && (n.pod == nil || n.pod.Terminating)
		return isGone && d.downEntry(&n) == nil && d.updateOfNode(&n).PreviousRevision == ""
	})
}

// isTryingFix reports whether p has the template of its recovery restart, which a push may have superseded.
func (d *decider) isTryingFix(s *Set, p *Pod) bool {
	r := d.st.RestartOf(s.Datacenter, p.Name)
	return r != nil && r.Purpose == v1alpha1.RestartRecovery && r.Revision == p.Revision
}

// hasAllPods reports whether no pod of s is missing or terminating.
func (s *Set) hasAllPods() bool {
	return len(s.Pods) == int(s.Replicas) && !slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Terminating })
}

// isPartlyFixed reports whether some pods of s have left a failed template that a lost pod could get again.
func (d *decider) isPartlyFixed(s *Set) bool {
	failed := s.queued
	if k := d.statusOf(s); s.CurrentRevision == k.FailedRevision && !d.isIrreversible() && (s.queued != "" || !k.HasFailed()) {
		failed = k.FailedRevision
	}
	return s.runs(failed) && slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Revision != failed })
}

// sharedRevision returns the revision with which all pods of s are ready, or "" if there is none.
func (s *Set) sharedRevision() string {
	if len(s.Pods) == 0 || len(s.Pods) != int(s.Replicas) ||
		slices.ContainsFunc(s.Pods, func(p Pod) bool { return !p.Ready || p.Terminating || p.Revision != s.Pods[0].Revision }) {
		return ""
	}
	return s.Pods[0].Revision
}

// isPinned reports whether a restart still needs the currentRevision of s for its next pod.
func (d *decider) isPinned(s *Set) bool {
	return d.st.Restarting != nil && slices.ContainsFunc(d.nodes, func(n node) bool {
		r := d.restartOf(&n)
		return n.set == s && r != nil && pinsRevision(r) && (n.pod == nil || n.pod.Terminating || n.pod.UID == r.PodUID || n.pod.Revision != r.Revision)
	})
}

// pinsRevision reports whether r selects its template through currentRevision instead of the partition.
func pinsRevision(r *v1alpha1.RestartingNode) bool {
	return (r.Purpose != v1alpha1.RestartUpdate || r.Pinned) && !r.Cancelled
}

func (d *decider) setRevision(s *Set, revision, why string) {
	d.do(Effect{Kind: EffectSetRevision, Datacenter: s.Datacenter, Set: s.Name, Revision: revision, Raise: revision == s.UpdateRevision, Why: why})
}

// updates reports whether r gives its node the new template.
func updates(r *v1alpha1.RestartingNode) bool {
	return r.Purpose == v1alpha1.RestartUpdate || r.Purpose == v1alpha1.RestartRecovery
}

// applyCommands applies retries, aborts and rejections to a release that is under way.
func (d *decider) applyCommands() {
	// An earlier retry may have come when there was nothing to retry.
	if a := d.approvals.LatestCommand(v1alpha1.ActionRetry); a != nil && d.retry(a.CreationTimestamp.Time) {
		r := &d.edit().Release
		r.Number++ // A new release number allows another retry.
		r.Command = gate.CommandOf(a)
		d.resetGate(v1alpha1.GateUnhealthy) // Its approval names the previous number.
		d.loadApprovals()
	}
	if d.stage() != v1alpha1.StageProgressing {
		needsUser := d.isRollbackPaused() || d.awaitsConsentToGoBack()
		if a := d.approvals.LatestCommand(v1alpha1.ActionAbort); a != nil && needsUser && gate.CommandOf(a) != d.st.Release.Command {
			d.recordAbort(a)
		}
		return
	}
	if a := d.approvals.Command(v1alpha1.ActionAbort); a != nil {
		d.abort(a, "aborted by "+a.Spec.Approver.Username)
		return
	}
	if a := d.approvals.Rejection(0); a != nil {
		d.abort(a, fmt.Sprintf("gate %s was rejected by %s", a.Spec.Gate, a.Spec.Approver.Username))
	}
}

// retry tries a node or a Job again, and reports whether there was one at the time of the request.
func (d *decider) retry(asked time.Time) bool {
	if d.retryNode(asked) {
		return true
	}

	return d.stage() == v1alpha1.StageProgressing && d.retryJob(asked)
}

// retryNode replaces the pod of a node that has not come back, or accepts a node that came back with a
// different host ID or less data. It returns false if there was no such node at the time of the request.
func (d *decider) retryNode(asked time.Time) bool {
	if d.st.Restarting != nil {
		retried := false
		for _, r := range d.st.RestartingNodes() {
			retried = d.retryRestart(&r, asked) || retried
		}
		return retried
	}
	down := d.firstDown()
	if down == nil || d.lost() != nil {
		return false
	}
	for i := range d.edit().Ill {
		d.st.Ill[i].TriedRevision = ""
	}
	stranded := d.strandedNode()
	down = cmp.Or(stranded, down)
	if d.isForeign(down.set) {
		return true
	}
	if down.pod != nil && !down.pod.Ready && !down.pod.Terminating && down.set.Observed {
		revision := down.pod.Revision
		if k := d.statusOf(down.set); down == stranded && k.HasFailed() {
			revision = k.Revision
		}
		d.restart(down, v1alpha1.RestartRequest, revision, d.downEntry(down).Since)
	}
	return true
}

// retryRestart is retryNode for one restarting node.
func (d *decider) retryRestart(old *v1alpha1.RestartingNode, asked time.Time) bool {
	n := d.find(old.Datacenter, old.Pod)
	if n == nil || n.pod == nil || n.pod.Terminating {
		return false
	}
	// A pod that has started just before its deletion may carry an older request, so users get the warning first.
	if !n.isGone(old) && (!n.hasStarted(old) || d.old.Wait.Reason != v1alpha1.WaitHeld) {
		return false
	}
	f := d.fact(n)
	lack := d.whyLacksData(old)
	if f == nil || asked.Before(f.ChangedAt) || n.pod.Ready && f.HostID == old.HostID && (lack == nil || !lack.Lasting) {
		return false
	}
	superseded := old.Purpose == v1alpha1.RestartUpdate && n.pod.Revision == old.Revision && d.statusOf(n.set).Revision != old.Revision
	if superseded && !n.pod.Ready && d.reverseRestart(old) {
		return true // The template is superseded. The node gets the newest one in its turn.
	}
	r := d.permitFor(old)
	if r.HostID, r.LostPods = "", nil; n.isGone(old) {
		r.Attempt = 1
	}
	if n.pod.Ready {
		r.Load = 0
	} else {
		r.PodUID = n.pod.UID
	}
	return true
}

// abort stops the release at a user's request, and starts the rollback of the current datacenter.
func (d *decider) abort(a *v1alpha1.Approval, how string) {
	d.stop(v1alpha1.CauseUserAbort, how+words.Because(words.Plain(a.Spec.Reason)))
	d.recordAbort(a)
	d.reverseRestarts()
}

// recordAbort records the command behind a rollback. It overrides a pause that is known to be older.
func (d *decider) recordAbort(a *v1alpha1.Approval) {
	r := &d.edit().Release
	r.Stage, r.Cause, r.Command = v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, gate.CommandOf(a)
	r.AbortedInPause = d.in.Rollout.Spec.Paused && d.old.ObservedGeneration == d.in.Rollout.Generation
	if a.Spec.Action == v1alpha1.ActionAbort { // It also undoes the releases that this one has superseded.
		d.forgetFallbacks()
	}
}

// rollBack stops the release as an abort does, but leaves a return to an older major version to users.
func (d *decider) rollBack(message string) {
	if d.isUpgrading() {
		d.stop(v1alpha1.CauseFailed, message+". "+noDowngrade)
	} else {
		d.stop(v1alpha1.CauseUserAbort, message)
	}
}

func (d *decider) reverseRestarts() {
	for _, r := range d.st.RestartingNodes() {
		d.reverseRestart(&r)
	}
}

// fail ends the release because its template is at fault.
func (d *decider) fail(message string) {
	if d.stage() == v1alpha1.StageProgressing {
		d.stop(v1alpha1.CauseFailed, message)
	}
}

// stop ends the release in one status update. It holds all StatefulSets and marks the release's templates as
// failed in every datacenter, so that a change that failed in one does not start in the next.
func (d *decider) stop(cause v1alpha1.Cause, message string) {
	st := d.permit()
	r := &st.Release
	r.Stage, r.Cause, r.Message, r.VerifiedAt, r.Gates = v1alpha1.StageRollingBack, cause, words.Clip(words.Line(message), 2048), nil, nil
	for i := range st.Datacenters {
		sets := st.Datacenters[i].StatefulSets
		for j := range sets {
			k := &sets[j]
			k.Partition = nil
			if hasNewTemplate(k) {
				if s := d.set(setName{st.Datacenters[i].Name, k.Name}); s != nil && s.queued != "" && s.failedAs(k) != "" && !k.HasFailed() {
					k.OtherFailedRevision = s.queued
				}
				k.FailedRevision, k.FailedEarlier = k.Revision, k.HasFailed()
				dc := &st.Datacenters[i]
				if dc.Update.Change == k.Change {
					dc.FailedChange = k.Change
				}
				dc.Update.Revision, dc.Update.Change = "", v1alpha1.TemplateChange{} // Another attempt takes all gates again.
			}
		}
	}
	for i := range d.in.Sets {
		if s := &d.in.Sets[i]; s.Partition < Held {
			d.hold(s, "the release has ended")
		}
	}
	if c := d.comparison(); c != "" {
		message = c + ". " + words.Capitalize(message)
	}
	d.event(EventWarning, "ReleaseStopped", "Hold", d.releaseName()+" ends: "+message)
}

// reverseRestart turns an update or a recovery restart into a rollback, or cancels it if the node still
// has its old template. It returns false if the node cannot be rolled back.
func (d *decider) reverseRestart(r *v1alpha1.RestartingNode) bool {
	r = d.st.RestartOf(r.Datacenter, r.Pod) // This decision may have changed r.
	n := d.find(r.Datacenter, r.Pod)
	if updates(r) && d.isUnseen(r.Datacenter, r.Pod) {
		d.permitFor(r).Cancelled = true // Once the set is readable, follow checks whether the node went down.
	}
	if n == nil || !updates(r) {
		return true
	}
	if n.pod != nil && !n.pod.Terminating && n.pod.Revision != r.Revision {
		if !r.Cancelled {
			if pinsRevision(r) && n.set.CurrentRevision == r.Revision {
				// Do this now. By the next reconcile the pod may be gone, and its revision unknown.
				d.setRevision(n.set, n.pod.Revision, "the recovery restart is canceled")
			}
			d.permitFor(r).Cancelled = true
			d.fence(n, r)
		}
		return true
	}
	if from := d.statusOf(n.set).From; from == "" || from == r.Revision || !d.canRollBack(n) {
		return false
	}
	fallback := d.fallback(n)
	if fallback == r.Revision || d.needsConsentToGoBack(n) || d.risksFallback(n) {
		return false
	}
	r = d.permitFor(r)
	r.Purpose, r.Revision, r.Attempt, r.Cancelled, r.LostPods = v1alpha1.RestartRollback, fallback, lastAttempt, false, nil
	if n.pod != nil {
		r.PodUID = n.pod.UID
	}
	d.hold(n.set, "older writes must not give the node the new template")
	if n.isGone(r) {
		d.pinRevision(n, r)
	}
	return true
}

// fence writes fencing tokens, so that no older write can take n down.
func (d *decider) fence(n *node, r *v1alpha1.RestartingNode) {
	const why = "what was allowed before must not happen any more"
	d.hold(n.set, why)
	if deletes(n, r) {
		d.do(Effect{Kind: EffectFencePod, Datacenter: n.set.Datacenter, Set: n.set.Name, Pod: n.pod.Name, UID: n.pod.UID, Why: why})
	}
}

// isFenced reports whether the StatefulSet of n, and its pod if necessary, has the current fencing
// token, and the StatefulSet controller has observed the set.
func (d *decider) isFenced(n *node, r *v1alpha1.RestartingNode) bool {
	seq := d.st.Record.ExposureSeq
	if n.set.Stamp < seq || !n.set.Observed || n.set.Partition < d.allowed(n.set) {
		return false
	}
	return !deletes(n, r) || n.pod.Stamp >= seq
}

// deletes reports whether Weir may have sent a deletion for the current pod of n, even if the pod is
// still ready.
func deletes(n *node, r *v1alpha1.RestartingNode) bool {
	return (r.Purpose != v1alpha1.RestartUpdate || r.WithRack || r.Pinned) && n.pod != nil && n.pod.UID == r.PodUID
}

// canRollBack reports whether n has only SSTable formats that the ring had before the release, so that
// the old version can read its data.
func (d *decider) canRollBack(n *node) bool { return len(d.newFormats(n)) == 0 }

// newFormats returns the SSTable formats of n that the ring did not have before the release.
func (d *decider) newFormats(n *node) []string {
	before := d.st.Release.Formats
	f := d.fact(n)
	if f == nil || len(before) == 0 {
		return nil
	}
	return gate.Without(f.Formats, before)
}
