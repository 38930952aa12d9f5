package sim

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file checks K25 and K26: a rollback and a restart take no further node out of the ring.

// checkFallback checks the template of each rollback that a status update begins.
func (env *environment) checkFallback(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &env.ledger
	if now.Release.Command.Action == v1alpha1.ActionAbort || stageOf(now) == v1alpha1.StageIdle {
		l.before = [maxNodes]template{}
	}

	for node, at := range env.places {
		was, is, p := env.restartIn(old, node), env.restartIn(now, node), &s.readPods[node]
		if was != nil && is == nil && was.Purpose == v1alpha1.RestartRollback && p.hasFailed() && p.template == templateNamed(was.Revision) {
			env.noteFailedRollback(node, now)
		}

		isNew := is != nil && is.PodUID != "" && (was == nil || was.Purpose != is.Purpose)
		if !isNew {
			continue
		}

		target := templateNamed(is.Revision)
		switch before := l.before[node]; {
		case is.Purpose == v1alpha1.RestartUpdate, is.Purpose == v1alpha1.RestartRecovery:
			l.before[node] = p.template
		case is.Purpose != v1alpha1.RestartRollback, is.Revision == env.known(at.set).Revision:
		case before != 0 && target != before && !l.stopped[before]:
			env.Violate("K25", "%s goes back to %s, but has last rejoined with %s", env.podName(node), target, before)
		}
	}
}

// noteFailedRollback notes that Weir has given up a rollback in which the template is at fault.
func (env *environment) noteFailedRollback(node int, now *v1alpha1.CassandraRolloutStatus) {
	t, k := env.pods.Live()[node].template, env.known(env.places[node].set)
	isWanted := now.Release.Cause == v1alpha1.CauseUserAbort || now.Release.PodFailures.Count >= 3
	if isWanted && env.quality[t] == broken && !env.nodes[node].cordoned && isChanged(k) && templateNamed(k.From) == t && env.starts(node, templateNamed(k.Revision)) {
		env.ledger.brokenOld = t
	}
}

// checkBrokenOld checks that a new pod does not get an old template that has failed on another node, in place of one
// with which it starts.
func (env *environment) checkBrokenOld(node int, seen *set, before, t template) {
	l, k := &env.ledger, env.known(env.places[node].set)
	if t != l.brokenOld || env.starts(node, t) || !env.starts(node, before) || !isChanged(k) || templateNamed(k.From) != t {
		return
	}

	if !env.exempt(env.outOfControl(node, seen)) {
		env.Violate("K25", "%s gets %s, with which another node has failed to start", env.podName(node), t)
	}
}

// checkNeighbors checks that no other node in the datacenter of a node that may go down keeps crashing.
func (env *environment) checkNeighbors(s *reconciler, node int) {
	for other, at := range env.places {
		p := &s.readPods[other]
		isNeighbor := other != node && at.datacenter == env.places[node].datacenter && at.ordinal < int32(s.readSets[at.set].replicas)
		isSameRestart := env.restartIn(&s.status, other) != nil // The quorum does not depend on the rack.
		if isNeighbor && !isSameRestart && p.exits >= 2 && s.Clock().Sub(p.exitedAt) < provenUptime {
			env.Violate("K26", "%s may restart, although %s has exited %d times, last %s ago",
				env.podName(node), env.podName(other), p.exits, s.Clock().Sub(p.exitedAt))
		}
	}
}
