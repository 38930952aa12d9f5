package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file has what kubelets do to pods, and checks H28 and H29.

// podFailure is the latest failure that the pods of a set show.
type podFailure struct {
	at time.Time
	// own is true if the version has caused it.
	own bool
}

// failPod lets a pod of a set fail in a way that its status shows.
func (w *World) failPod(i int, own bool, how string) {
	n := &w.sets.next().list[i]
	n.failure = podFailure{w.Now, own}
	n.rv++
	if st := w.status(); own && (n.hash == hashNamed(st.Canary.Revision) || n.hash == hashNamed(st.Record.StandIn)) {
		w.ledger.ownFailures[n.hash.template]++
	}
	w.touched = true
	w.log("a pod of %s %s", n.hash, how)
	w.leader.WakeLive()
}

// restartPod restarts a container of a pod that stays ready.
func (w *World) restartPod(i int) {
	if w.sets.live().list[i].available > 0 {
		w.failPod(i, true, "restarts and stays ready")
	}
}

// evictPod evicts a pod for a limit of its own, or because its node is short of what it overuses.
func (w *World) evictPod(i int, own bool) {
	if s := &w.sets.live().list[i]; s.available > 0 && s.pods > 0 {
		w.drainNode(i)
		w.failPod(i, own, "is evicted")
	}
}

// refusePod lets a kubelet refuse a pod that a set lacks.
func (w *World) refusePod(i int) {
	if s := &w.sets.live().list[i]; s.available < s.size {
		w.failPod(i, true, "is refused")
	}
}

// collectPod deletes the pod that shows a set's failure.
func (w *World) collectPod(i int) {
	if !w.sets.live().list[i].failure.at.IsZero() {
		w.sets.next().list[i].failure = podFailure{}
		w.log("the failed pod of %s is deleted", w.sets.live().list[i].hash)
	}
}

// disturbPods lets a kubelet do something to a canary pod.
func (w *World) disturbPods() {
	all := w.sets.live()
	for i := range all.n {
		if all.list[i].hash != hashNamed(w.status().Canary.Revision) {
			continue
		}
		switch w.Rand.IntN(6) {
		case 0, 1:
			w.restartPod(i)
		case 2, 3:
			w.evictPod(i, w.chance(1, 2))
		case 4:
			w.refusePod(i)
		default:
			w.collectPod(i)
		}
		return
	}
}

// hasUnreadFailure reports whether a new process has to read live, as the first list of its watch on
// the canary's pods makes it do if one has failed.
func (p *process) hasUnreadFailure(fresh bool) bool {
	c := p.w.sets.live().find(hashNamed(p.w.status().Canary.Revision))
	p.listed = p.listed || fresh
	return !p.listed && c != nil && !c.failure.at.IsZero()
}

// observeFailures shows the failure of the canary's pods to a live read.
func (p *process) observeFailures(in *decide.Input) {
	c := p.w.sets.at(p.View[kindSets]).find(hashNamed(in.Rollout.Status.Canary.Revision))
	if in.Fresh && c != nil && !c.failure.at.IsZero() {
		in.Failures = []decide.PodFailure{{Time: c.failure.at, Counts: c.failure.own, Message: "pod web-1 has failed"}}
	}
}

// shownFailure returns the failure of a release's canary that a process has read for its decision.
func (p *process) shownFailure(st *v1alpha1.RolloutStatus) podFailure {
	if c := p.kept.sets.find(hashNamed(st.Canary.Revision)); p.decidedOn != nil && c != nil && c.stamp >= st.Record.ReleaseSeq {
		return c.failure
	}
	return podFailure{}
}

// checkFailures checks H29 for a record: a release does not survive the third failure of its own that
// Weir has read, if those are well apart. Their pods may be gone.
func (w *World) checkFailures(p *process, old, now *v1alpha1.RolloutStatus) {
	l, f := &w.ledger, p.shownFailure(old)
	if !walks(old) || !f.at.After(l.lastFailure) {
		return
	}
	if f.own && f.at.Sub(l.lastFailure) > 20*time.Second {
		l.shownFailures++
	}
	if l.lastFailure = f.at; l.shownFailures >= 3 && walks(now) {
		w.violate("H29", "release %d goes on after %d failures of its pods", now.Release.Number, l.shownFailures)
	}
}

// checkStayedUp checks H28: the pods have stayed up for the whole hold of the step that a record leaves.
func (w *World) checkStayedUp(hold time.Duration) {
	l := &w.ledger
	if up := w.Now.Sub(l.lastFailure) + l.beforeZero; !l.lastFailure.IsZero() && up < hold-tolerance {
		w.violate("H28", "a step with a hold of %s is left %s after a pod has failed", hold, up)
	}
}
