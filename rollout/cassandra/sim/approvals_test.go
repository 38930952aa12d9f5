package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file checks that users have approved what goes on: K10.

// clockSkew is more than the clocks of two processes differ.
const clockSkew = 10 * time.Second

// follows reports whether a record follows a command that a user has given for a release.
func (w *World) follows(action v1alpha1.ApprovalAction, now *v1alpha1.CassandraRolloutStatus, release int64) bool {
	if c := &now.Release.Command; c.Action == action {
		for _, a := range *w.approvals.Live() {
			if a.Name == c.Approval {
				return a.Spec.Action == action && a.Spec.Release == release && a.Spec.TargetRef.UID == w.owner.Live().UID
			}
		}
	}
	return false
}

// isRetry reports whether a record is the first one after the command retry.
func isRetry(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return now.Release.Command.Action == v1alpha1.ActionRetry && now.Release.Command != old.Release.Command
}

// trackRelease notes where a release begins. The retry of a node changes its number, but continues
// it. The retry of a release that has ended begins another, which needs its own approvals.
func (w *World) trackRelease(s *shell, old, now *v1alpha1.CassandraRolloutStatus) {
	l, r := &w.ledger, &now.Release
	if r.Number != old.Release.Number {
		retried := w.follows(v1alpha1.ActionRetry, now, old.Release.Number)
		for node := range w.places {
			if n := w.restartIn(now, node); retried && n != nil {
				if l.retriedPod[node] = n.PodUID; s.readPods[node].ready && (!n.WithRack || n.HostID == "") {
					l.acceptedHost[node] = s.answers.list[node].HostID
				}
			}
		}
		if !retried || !stageOf(old).UnderWay() || hasEnded(old, now) {
			l.release = release{since: r.Number}
			l.releases++
		}
	}
	l.promoted = l.promoted || w.follows(v1alpha1.ActionPromote, now, r.Number)
}

// isApproved reports whether a user has approved a gate for this release in its datacenter, at or
// after a time.
func (w *World) isApproved(gate string, st *v1alpha1.CassandraRolloutStatus, since time.Time) bool {
	earlier := false
	for _, a := range *w.approvals.Live() {
		if a.Spec.Action != v1alpha1.ActionApprove || a.Spec.Gate != gate || a.Spec.TargetRef.UID != w.owner.Live().UID ||
			a.Spec.Revision != st.Release.Revision || a.CreationTimestamp.Time.Before(since) {
			continue
		}
		if a.Spec.Release == st.Release.Number {
			return true
		}
		earlier = earlier || w.ledger.since <= a.Spec.Release && a.Spec.Release < st.Release.Number
	}
	return earlier && w.exempt(approvedBeforeRetry)
}

// mayPass reports whether the release may pass an approval of the spec in a datacenter.
func (w *World) mayPass(gate string, datacenter int, st *v1alpha1.CassandraRolloutStatus) bool {
	if w.isApproved(gate, st, time.Time{}) || w.ledger.promoted && w.exempt(promoted) {
		return true
	}
	for i := range w.nsets {
		if k := w.known(i); w.datacenters[i] == datacenter && isChanged(k) && k.Revision != k.FailedRevision {
			return false
		}
	}
	return w.exempt(reverting)
}

// isChanged reports whether a set has another template than before the release.
func isChanged(k *v1alpha1.StatefulSetStatus) bool {
	return k != nil && k.From != "" && k.From != k.Revision
}

// progress returns the number of nodes in a datacenter and how many of them are new, as a process
// has read them, and whether the release changes one of its sets.
func (w *World) progress(s *shell, datacenter int) (nodes, updated int, changed bool) {
	all, pods := &s.readSets, &s.readPods
	for i, at := range w.places {
		one := &all[at.set]
		if at.datacenter != datacenter || at.ordinal >= int32(one.replicas) {
			continue
		}
		nodes++
		if pods[i].template == one.update && one.observed >= one.generation {
			updated++
		}
		changed = changed || isChanged(w.known(at.set))
	}
	return nodes, updated, changed
}

// checkBetween checks the approval between datacenters when the steps of one begin, or its first
// node restarts.
func (w *World) checkBetween(s *shell, st *v1alpha1.CassandraRolloutStatus, updates bool) {
	l := &w.ledger
	if st.Release.StepIndex < 0 && !updates {
		l.entered = ""
		return
	}
	if w.cfg.Between == nil || stageOf(st) != v1alpha1.StageProgressing || l.entered == st.Release.Revision {
		return
	}
	l.entered = st.Release.Revision
	here, finished := 0, false
	for dc, name := range datacenterNames[:w.cfg.Datacenters] {
		if name == st.Datacenter {
			here = dc
		} else if nodes, updated, changed := w.progress(s, dc); changed && nodes > 0 && nodes == updated {
			finished = true
		}
	}
	if finished && !w.mayPass(w.cfg.Between.Approvals[0].Name, here, st) {
		w.Violate("K10", "%s begins without the approval between datacenters", st.Datacenter)
	}
}

// checkStep checks the approval of the first step before a further node of a datacenter is updated.
func (w *World) checkStep(s *shell, node int, st *v1alpha1.CassandraRolloutStatus) {
	if len(w.cfg.Steps) == 0 || w.cfg.Steps[0].Gates == nil || len(w.cfg.Steps[0].Gates.Approvals) == 0 {
		return
	}
	dc, gate := w.places[node].datacenter, w.cfg.Steps[0].Gates.Approvals[0].Name
	if _, updated, _ := w.progress(s, dc); updated > 0 && !w.mayPass(gate, dc, st) {
		w.Violate("K10", "%s goes on without the approval of the first step", w.podName(node))
	}
}
