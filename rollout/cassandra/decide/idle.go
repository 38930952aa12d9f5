package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// planIdle begins a release when a node has an older template than its set.
func (d *decider) planIdle() {
	if !d.follow() {
		return
	}
	if d.isWhole() && slices.ContainsFunc(d.datacenters(), func(dc v1alpha1.CassandraDatacenter) bool { return d.hasChanged(dc.Name) }) {
		d.rest() // A template has arrived without a release. The next abort must not go back beyond it.
	}
	switch {
	case d.hasOld(), d.hasOnlyFailed():
		d.begin()
	case len(d.problems) > 0:
		d.await(WaitProblem, "a problem to be fixed", d.problems[0].Message)
	case !d.serveRequest() && d.waiting.Reason == "":
		d.await(WaitNothing, "", "All nodes have the newest template.")
		if d.in.Rollout.Spec.Paused {
			d.waiting.Message += " The next release will wait, because spec.paused is true."
		}
	}
}

// begin starts a release, or starts it anew with another number: whoever approved the one before
// has not approved this one.
func (d *decider) begin() {
	st := d.edit()
	number, formats := st.Release.Number+1, st.Release.Formats
	st.Release = v1alpha1.CassandraReleaseStatus{Formats: formats, MajorVersion: st.Release.MajorVersion}
	r := &st.Release
	r.Number, r.Stage, r.StartTime = number, v1alpha1.StageProgressing, gate.Second(d.in.Now)
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if k := d.known(s); k == nil || k.From == "" || k.From == k.Revision {
			continue
		}
		r.ReleaseChange, r.ChangeAuthor, r.ChangedBy = s.Change, s.ChangeAuthor, s.ChangedBy
		r.Change, r.ChangeRef = words.Line(r.Change), words.Line(r.ChangeRef)
		break
	}
	d.enter(cmp.Or(d.choose(), st.Datacenter)) // After a revert, no node may be left to update.
	if !d.hasOnlyFailed() {
		d.event(EventNormal, "ReleaseStarted", "Release", fmt.Sprintf("Release %d begins in %s", r.Number, st.Datacenter))
		d.warnUnheld()
	}
}

// warnUnheld names the configuration that can change under nodes which keep their old template.
func (d *decider) warnUnheld() {
	var names []string
	for i := range d.in.Sets {
		names = append(names, d.in.Sets[i].Unheld...)
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	d.event(EventWarning, "ConfigurationNotHeld", "Release", "Weir cannot hold or roll back "+words.List(slices.Compact(names), 5)+
		". Any node that restarts reads the current content, even with the old template. Give each version its own name, as kustomize does")
}

// finish ends a release that has reached all nodes.
func (d *decider) finish(result v1alpha1.ReleaseResult, message string) {
	d.record(result, message)
	d.event(EventNormal, "ReleaseFinished", "Hold", fmt.Sprintf("Release %d has reached all nodes", d.st.Release.Number))
	if d.isAtRest() {
		d.rest()
		return
	}
	r := &d.edit().Release
	r.Stage, r.Cause, r.Message = v1alpha1.StageAborted, v1alpha1.CauseFailed, "other StatefulSets still have a template that failed earlier"
}

// rest forgets what only a release needs. A template stays failed unless all nodes run it.
func (d *decider) rest() {
	st := d.edit()
	r := &st.Release
	r.Stage, r.Cause, r.Formats, r.Gates, r.SafetyGates, r.VerifiedAt, r.StepName = v1alpha1.StageIdle, "", nil, nil, nil, nil, ""
	r.MajorVersion = 0
	for i := range st.Datacenters {
		for j := range st.Datacenters[i].StatefulSets {
			k := &st.Datacenters[i].StatefulSets[j]
			if k.From = ""; k.HasFailed() {
				k.FailedRevision = ""
			}
		}
	}
}

// maxHistory is how many ends of releases are kept.
const maxHistory = 10

// record keeps how a release has ended.
func (d *decider) record(result v1alpha1.ReleaseResult, message string) {
	r := &d.st.Release
	entry := v1alpha1.HistoryEntry{
		Number: r.Number, Revision: r.Revision, Result: result, Message: words.Clip(message, 2048),
		StartTime: r.StartTime, EndTime: gate.Second(d.in.Now), Approvers: d.approvals.Everyone(), SkippedApprovals: r.SkippedApprovals,
	}
	st := d.edit()
	st.History = slices.Insert(slices.Clone(st.History), 0, entry)
	st.History = st.History[:min(len(st.History), maxHistory)]
}

// ensureFinalizer keeps the CassandraRollout from vanishing while its sets are held.
func (d *decider) ensureFinalizer() {
	if !slices.Contains(d.in.Rollout.Finalizers, v1alpha1.Finalizer) {
		d.do(Effect{Kind: EffectAddFinalizer, Why: "the StatefulSets are held as long as it exists"})
	}
}

// planLeaving gives the sets back when the CassandraRollout is deleted.
func (d *decider) planLeaving() {
	d.await(WaitDeletion, "", "Weir is releasing its hold on the StatefulSets.")
	for i := range d.in.Sets {
		// The stamp makes a late write fail that would hold the set for ever.
		if s := &d.in.Sets[i]; s.Label == d.in.Rollout.Name || s.Label == "" && s.Stamp < d.st.Record.Seq {
			d.do(Effect{Kind: EffectFree, Datacenter: s.Datacenter, Set: s.Name, Why: "the CassandraRollout is deleted"})
		}
	}
	if p := d.lost(); p != nil { // Its sets would stay held forever.
		d.awaitRegion(p)
		return
	}
	if len(d.effects) == 0 && slices.Contains(d.in.Rollout.Finalizers, v1alpha1.Finalizer) {
		d.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing is held any more"})
	}
}
