package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file has backups and tools that replace objects, and checks H30 and H31.

// restore creates all objects again from a backup of this moment, without their status. The pods have
// to start again, and the Rollout comes later.
func (w *World) restore() {
	before, ro := *w.target.live(), w.rollout.live()
	if before.uid == 0 || before.uid+1 >= len(uids) || !ro.exists || ro.DeletionTimestamp != nil || w.replaced(w.status()) {
		return
	}
	t := w.target.next()
	t.uid, t.generation, t.observed, t.created = before.uid+1, 1, 0, w.Now
	all := w.sets.next()
	for i := range all.n {
		if s := &all.list[i]; s.ownerUID == before.uid {
			w.lastID++
			s.id, s.ownerUID, s.available, s.failure, s.crash, s.moved = w.lastID, t.uid, 0, podFailure{}, false, w.Now
		}
	}
	sv := w.services.next()
	sv.canary.ownerUID = t.uid
	sv.user.rv++
	sv.canary.rv++
	rs := w.routes.next()
	for i := range rs.n {
		rs.list[i].rv++
	}
	w.rollout.next().exists = false
	l := &w.ledger
	l.forced, l.restoring, l.restored, l.recreated = true, true, true, l.recreated && !sv.canary.exists
	l.restoredHeld = t.paused && (t.mark == byWeir || t.mark == byRollback) && w.hasRun()
	w.touched = true
	w.log("backup: restores all but the Rollout")
	w.trackExposure()
}

// finishRestore creates the Rollout of a restore. It reports whether there was one to create.
func (w *World) finishRestore() bool {
	missing := w.ledger.restoring && !w.rollout.live().exists
	if w.ledger.restoring = false; missing {
		w.recreateRollout()
	}
	return missing
}

// replaceTarget writes the whole Deployment as it is in Git, which has nothing of Weir's. Without
// mutating policies the manifest says paused.
func (w *World) replaceTarget(to template) {
	if t := w.target.live(); t.mark == byUser {
		return
	}
	w.userTarget(func(t *target) {
		t.template, t.labelled = to, false
		if w.cfg.Hold == v1alpha1.HoldAdmissionPolicy {
			t.paused = false
		}
	})
	w.turnService(to)
	w.pushConfig(to)
}

// hasOlderVersion reports whether the workload, as a process has read it, runs another template than its
// own that must stay: it has an available pod, or it was restored under Weir's hold. H30 forbids a resume then.
func (w *World) hasOlderVersion(p *process) bool {
	t, all := &p.kept.target, &p.kept.sets
	return slices.ContainsFunc(all.list[:all.n], func(s set) bool {
		return s.owner == decide.OwnerTarget && s.ownerUID == t.uid && s.size > 0 && s.hash.template != t.template && (s.available > 0 || w.ledger.restoredHeld)
	})
}

// noteVerdict remembers which templates have failed and have not been promoted since.
func (w *World) noteVerdict(old, now *v1alpha1.RolloutStatus) {
	if len(now.History) == 0 || len(old.History) > 0 && old.History[0].Number == now.History[0].Number {
		return
	}
	switch h := &now.History[0]; {
	case h.Cause == v1alpha1.CauseFailed, h.Cause == v1alpha1.CauseUserAbort, h.Cause == v1alpha1.CauseDeadlineExceeded:
		w.ledger.failed[hashNamed(h.Revision).template] = h.Number
	case h.Result == v1alpha1.ResultPromoted:
		w.ledger.failed[hashNamed(h.Revision).template] = 0
	}
}

// checkNotFailed checks H31 for a release that starts: a version that has failed needs a retry.
func (w *World) checkNotFailed(p *process, now *v1alpha1.RolloutStatus) {
	if now.Release.Command.Action == v1alpha1.ActionRetry {
		w.ledger.failed[hashNamed(now.Canary.Revision).template] = 0
		return
	}
	if now.Release.Number == 1 && p.kept.target.mark == byRollback {
		w.violate("H31", "a new Rollout releases %s, which is marked as rolled back", now.Canary.Revision)
	}
	const remembered = 10 // The history has no more.
	if in := w.ledger.failed[hashNamed(now.Canary.Revision).template]; in > 0 && now.Release.Number-in <= remembered && !w.isExcused(hashNamed(now.Canary.Revision).template) {
		w.violate("H31", "release %d starts %s, which failed in release %d", now.Release.Number, now.Canary.Revision, in)
	}
}
