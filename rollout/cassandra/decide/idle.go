package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/image"
	"github.com/weir-dev/weir/rollout/words"
)

// planIdle begins a release when a node has an older template than its set.
func (d *decider) planIdle() {
	if !d.follow() {
		return
	}
	d.holdFinished()
	if d.allUpdated() && !d.owesGates("") && slices.ContainsFunc(d.datacenters(), func(dc v1alpha1.CassandraDatacenter) bool { return d.hasChanged(dc.Name) }) {
		d.becomeIdle() // All nodes got a template without a release. Make it the baseline for the next abort.
	}
	switch {
	case d.hasOld(), d.hasOnlyFailed(), d.owesGates(""):
		d.begin()
	case len(d.problems) > 0:
		d.waiting = problemWait(d.problems[0].Message)
	case d.queued != "": // The next reconcile begins its release.
		d.awaitQueue()
	default:
		if started := d.reloadConfig() || d.serveRequest(); started || d.waiting.reason != "" {
			return
		}
		if slices.ContainsFunc(d.in.Sets, func(s Set) bool { return d.allowed(&s) < Held && !s.isComplete() }) {
			d.awaitPods() // A node went down before its set was held again.
			return
		}
		d.waiting = wait{reason: WaitNothing, summary: "All nodes have the newest template"}
		if d.in.Rollout.Spec.Paused {
			d.waiting.detail = "The next release will wait, because spec.paused is true."
		}
	}
}

// begin starts a release with a new number, so that earlier approvals do not count.
func (d *decider) begin() {
	st := d.edit()
	number, formats := st.Release.Number+1, st.Release.Formats
	st.Release = v1alpha1.CassandraReleaseStatus{Formats: formats, MajorVersion: st.Release.MajorVersion}
	st.Release.QueuedRevision = d.queued
	d.resetJobs()
	r := &st.Release
	r.Number, r.Stage, r.StartTime = number, v1alpha1.StageProgressing, gate.Second(d.in.Now)
	if s := d.changedSet(""); s != nil {
		d.setChange(s)
		r.ChangeAuthor, r.ChangedBy = s.ChangeAuthor, s.ChangedBy
	}
	d.enter(cmp.Or(d.chooseDatacenter(), st.Datacenter)) // After a revert, no node may be left to update.
	if !d.hasOnlyFailed() {
		d.event(EventNormal, "ReleaseStarted", "Release", d.releaseName()+" begins in "+st.Datacenter)
		d.noteUnheld()
	}
}

// changedSet returns the first StatefulSet with a new template in a datacenter, or in any if that is "". It may be nil.
func (d *decider) changedSet(datacenter string) *Set {
	return firstOf(d.in.Sets, func(s *Set) bool {
		return hasNewTemplate(d.statusOf(s)) && (datacenter == "" || s.Datacenter == datacenter)
	})
}

// setChange describes the release by the change to s.
func (d *decider) setChange(s *Set) {
	r := &d.edit().Release
	r.ReleaseChange = s.Change
	r.Change, r.ChangeRef = words.Line(r.Change), words.Line(r.ChangeRef)
}

// releaseName returns the number of the release, and the tag of its image if that changes.
func (d *decider) releaseName() string {
	if _, version := image.Names(d.st.Release.Images); version != "" {
		return fmt.Sprintf("Release %d (%s)", d.st.Release.Number, version)
	}
	return fmt.Sprintf("Release %d", d.st.Release.Number)
}

// supersede begins a release that is as exempt from Freezes as the current one. If a template has changed,
// observe has already withdrawn that.
func (d *decider) supersede() {
	started, user := d.st.Release.UpdateStarted, d.st.Release.ExpeditedBy
	d.begin()
	d.st.Release.UpdateStarted, d.st.Release.ExpeditedBy = started, user
}

// noteUnheld lists the ConfigMaps and Secrets whose changes also reach nodes with the old template.
func (d *decider) noteUnheld() {
	var names []string
	for i := range d.in.Sets {
		names = append(names, d.in.Sets[i].Unheld...)
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	d.event(EventNormal, "ConfigurationNotHeld", "Release", "Weir cannot hold or roll back "+words.List(slices.Compact(names), 5)+
		". Any node that restarts reads the current content, even with the old template. Give each version its own name, as kustomize does")
}

// finish ends a release that has no node left to update. It is promoted unless it has left out StatefulSets.
func (d *decider) finish() {
	note := fmt.Sprintf("Release %d has reached all nodes", d.st.Release.Number)
	if d.isAtRest() {
		d.addHistory(v1alpha1.ResultPromoted, "")
		d.event(EventNormal, "ReleaseFinished", "Hold", note)
		d.becomeIdle()
		return
	}
	d.event(EventNormal, "ReleaseFinished", "Hold", note+", except in StatefulSets whose template has failed before")
	r := &d.edit().Release
	r.Stage, r.Cause, r.Message = v1alpha1.StageAborted, v1alpha1.CauseFailed, "other StatefulSets still have a template that failed earlier"
	d.addHistory(v1alpha1.ResultAborted, r.Message)
}

// adoptResult corrects the history if an older controller has recorded a release that left out StatefulSets as promoted.
func (d *decider) adoptResult() {
	r := &d.st.Release
	if h := d.st.History; r.Stage == v1alpha1.StageAborted && len(h) > 0 && h[0].Number == r.Number && h[0].Result == v1alpha1.ResultPromoted {
		h = slices.Clone(h)
		h[0].Result, h[0].Message = v1alpha1.ResultAborted, r.Message
		d.edit().History = h
	}
}

// becomeIdle clears the state of the release. A template stays marked as failed unless all nodes run it.
func (d *decider) becomeIdle() {
	st := d.edit()
	r := &st.Release
	r.Stage, r.Cause, r.Gates, r.SafetyGates, r.VerifiedAt, r.StepName = v1alpha1.StageIdle, "", nil, nil, nil, ""
	r.Finishing = false
	d.removeJobs(func(j v1alpha1.NodeJobStatus) bool { return j.State != v1alpha1.NodeJobRunning })
	d.makeStable()
}

// makeStable makes the newest templates the stable ones, so that nothing takes a node back behind them.
func (d *decider) makeStable() {
	st := d.edit()
	st.Release.Formats, st.Release.MajorVersion, st.Release.Passed, st.FailedRollback = nil, 0, nil, nil
	d.forgetFallbacks()
	for i := range st.Datacenters {
		st.Datacenters[i].GatesPending, st.Datacenters[i].Update.Acceptances = false, 0
		for j := range st.Datacenters[i].StatefulSets {
			k := &st.Datacenters[i].StatefulSets[j]
			switch {
			case !hasNewTemplate(k):
			case isReturn(k) && d.in.Freezes.NoStart != nil:
				k.PreviousRevision = "" // An outdated sync may push the version that users have just left.
			default:
				k.PreviousRevision = k.From
			}
			k.Updated = k.Updated || hasNewTemplate(k)
			k.PushedAt = cmp.Or(k.QueuedAt, k.PushedAt) // Only a queued push is left to revert.
			if k.From = ""; k.HasFailed() {
				k.FailedRevision = ""
			}
		}
	}
}

// maxHistory is the maximum length of status.history.
const maxHistory = 10

// addHistory adds the result of the release to status.history.
func (d *decider) addHistory(result v1alpha1.ReleaseResult, message string) {
	r := &d.st.Release
	entry := v1alpha1.HistoryEntry{
		Number: r.Number, Revision: r.Revision, Result: result, Message: words.Clip(message, 2048),
		StartTime: r.StartTime, EndTime: gate.Second(d.in.Now), Approvers: d.approvals.Everyone(), SkippedApprovals: r.SkippedApprovals,
		ExpeditedBy: r.ExpeditedBy,
	}
	st := d.edit()
	st.History = append([]v1alpha1.HistoryEntry{entry}, st.History[:min(len(st.History), maxHistory-1)]...)
}

// ensureFinalizer keeps the CassandraRollout from disappearing while it holds StatefulSets.
func (d *decider) ensureFinalizer() {
	if !slices.Contains(d.in.Rollout.Finalizers, v1alpha1.Finalizer) {
		d.do(Effect{Kind: EffectAddFinalizer, Why: "the StatefulSets are held as long as it exists"})
	}
}

// planDeletion stops managing the StatefulSets of a deleted CassandraRollout.
func (d *decider) planDeletion() {
	d.waiting = wait{reason: WaitDeletion, summary: "Weir is releasing its hold on the StatefulSets"}
	for i := range d.in.Sets {
		// Fence unlabeled sets too, or a late write could hold them forever.
		if s := &d.in.Sets[i]; s.Label == d.in.Rollout.Name || s.Label == "" && s.Stamp < d.st.Record.Seq {
			d.do(Effect{Kind: EffectFree, Datacenter: s.Datacenter, Set: s.Name, Why: "the CassandraRollout is deleted"})
		}
	}
	if p := d.lost(); p != nil { // Its StatefulSets would stay held forever.
		d.awaitRegion(p)
		return
	}
	if d.awaitProblem(Problem.hidesSets) {
		return
	}
	if len(d.effects) == 0 && slices.Contains(d.in.Rollout.Finalizers, v1alpha1.Finalizer) {
		d.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing is held any more"})
	}
}
