package sim

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// CheckRest checks what must be true when nothing moves any more: L1.
func (w *World) CheckRest() {
	o, all, why := w.owner.Live(), w.sets.Live(), &w.ledger.waiting
	for i := range w.nsets {
		switch s := &all[i]; {
		case s.uid == 0:
		case !o.exists && s.labelled:
			w.Violate("L1", "%s is still held, and its CassandraRollout is gone", w.setName(i))
		case o.exists && o.DeletionTimestamp == nil && !w.lost[w.datacenters[i]] && s.partition < w.allowed(i):
			w.Violate("L1", "%s is not held at rest", w.setName(i))
		}
	}
	switch {
	case !o.exists:
	case slices.Contains(w.lost[:], true):
		if why.Reason != decide.WaitRegion || !w.exempt(restRegion) {
			w.Violate("L1", "a region is lost, and the reason is %s: %s", why.Reason, why.Message)
		}
	case o.DeletionTimestamp != nil:
		w.Violate("L1", "the CassandraRollout does not go")
	case !w.isTrue(why):
		w.Violate("L1", "at rest in %s with a false reason, %s: %s", stageOf(&o.Status), why.Reason, why.Message)
	case o.Status.Restarting != nil:
		for _, r := range o.Status.RestartingNodes() {
			w.checkRestarting(&r, why)
		}
		w.checkRollback(why)
	default:
		w.checkCured(why)
		w.checkRollback(why)
	}
}

// isTrue reports whether the reason for which Weir waits is a fact.
func (w *World) isTrue(why *decide.Waiting) bool {
	switch stage := stageOf(w.status()); why.Reason {
	case decide.WaitNothing:
		return stage == v1alpha1.StageIdle
	case decide.WaitRevert:
		return stage == v1alpha1.StageAborted
	case decide.WaitPaused:
		return w.owner.Live().Spec.Paused && w.exempt(restPaused)
	case decide.WaitApproval:
		return w.openGate() != nil && w.exempt(restApproval)
	case decide.WaitReason(gate.WaitMissingData):
		return w.blind && w.exempt(restMetrics)
	case decide.WaitWorkload:
		return slices.ContainsFunc(w.pods.Live()[:], func(p pod) bool { return p.terminating }) && w.exempt(restStuckPod)
	case decide.WaitProblem:
		return w.isStopped() && w.exempt(restStopped) || w.hasTask && w.exempt(restTask)
	case decide.WaitRing, decide.WaitHeld, decide.WaitBack:
		return w.exempt(w.trouble(why))
	default:
		return false
	}
}

// checkRestarting checks that a restart is unfinished because of its own node. Only a rollback
// that has not taken the node down yet may wait for the others.
func (w *World) checkRestarting(r *v1alpha1.RestartingNode, why *decide.Waiting) {
	node := w.nodeOf(r.Datacenter, r.Pod)
	c, one := &w.nodes[node], &w.sets.Live()[w.places[node].set]
	switch {
	case !c.up, c.deaf, slices.Contains(w.cut[node][:], true), w.hasLostVolume(node), one.uid == 0, one.replicas == 0:
	case r.Purpose == v1alpha1.RestartTakeBack && podUID(w.pods.Live()[node].uid) == r.PodUID && (w.isStopped() || w.trouble(why) != ""):
	default:
		w.Violate("L1", "%s is restarting at rest; the reason is %s: %s", r.Pod, why.Reason, why.Message)
	}
}

// checkCured checks that no node stays down that its new template would bring back, unless a user
// has to act first.
func (w *World) checkCured(why *decide.Waiting) {
	if why.Reason == decide.WaitApproval || why.Reason == decide.WaitPaused || why.Reason == decide.WaitProblem || why.Short == unsupported {
		return // isTrue has checked and counted these.
	}
	for i, at := range w.places {
		s, p := &w.sets.Live()[at.set], &w.pods.Live()[i]
		if s.uid != 0 && p.uid != 0 && !p.terminating && !p.ready && !w.nodes[i].cordoned &&
			!w.starts(i, p.template) && w.starts(i, s.update) && templateNamed(w.known(at.set).FailedRevision) != s.update {
			w.Violate("L1", "%s is down, and its new template would cure it; the reason is %s: %s", w.podName(i), why.Reason, why.Message)
		}
	}
}

// isStopped reports whether a set is gone, or has no pods.
func (w *World) isStopped() bool {
	return slices.ContainsFunc(w.sets.Live()[:w.nsets], func(s set) bool { return s.replicas == 0 || s.uid == 0 })
}

// hasLostVolume reports whether the restarting node has come back with another host ID, which no
// user has accepted with a retry.
func (w *World) hasLostVolume(node int) bool {
	host := hostNames[w.nodes[node].host]
	if !w.isRestarting(node) || host == w.ledger.acceptedHost[node] {
		return false
	}
	before := w.restartIn(w.status(), node).HostID
	return before != "" && before != host
}

// unsupported is what Weir waits for if it refuses a change of the major version.
const unsupported = "a supported version"

// trouble returns the exemption for what keeps a node from restarting, or "" if Weir's message is
// not about anything that is wrong. Trouble elsewhere in the ring does not make a message true.
func (w *World) trouble(why *decide.Waiting) string {
	switch {
	case strings.HasPrefix(why.Short, "replicas of keyspace"):
		if !w.cfg.Allow && min(w.cfg.Factor, w.cfg.Racks*w.cfg.Nodes)-1 <= w.cfg.Factor/2 {
			return restQuorum
		}
	case strings.HasPrefix(why.Short, "a fix in"):
		if w.hasFailedTemplate() {
			return restFix
		}
	case strings.HasPrefix(why.Short, "the node at"):
		if w.isStopped() {
			return restStopped
		}
	case why.Short == "a problem to be fixed":
		if w.hasTask {
			return restTask
		}
	case why.Short == unsupported:
		if w.hasUnsupportedVersion() {
			return restVersion
		}
	default:
		for i, at := range w.places {
			if trouble := w.troubleOf(i); trouble != "" && strings.Contains(why.Message, w.podName(i)+" ("+datacenterNames[at.datacenter]+")") {
				return trouble
			}
		}
	}
	return ""
}

// troubleOf returns the exemption for what is wrong with a node, or "".
func (w *World) troubleOf(node int) string {
	switch c := &w.nodes[node]; {
	case !c.up:
		return restDown
	case c.deaf:
		return restSilent
	case w.hasLostVolume(node):
		return restVolume
	case c.bare:
		return restTable
	case slices.Contains(w.cut[node][:], true):
		return restCut
	case c.cordoned:
		return restCordoned
	case c.repairing && w.status().Upgrade != nil:
		return restRepair
	case c.rewritten && w.quality[w.sets.Live()[w.places[node].set].template] != rewriting:
		return restFormat
	}
	return ""
}

// hasFailedTemplate reports whether a set still has a template that has failed.
func (w *World) hasFailedTemplate() bool {
	for i := range w.nsets {
		if k := w.known(i); k != nil && templateNamed(k.FailedRevision) == w.sets.Live()[i].template {
			return true
		}
	}
	return false
}
