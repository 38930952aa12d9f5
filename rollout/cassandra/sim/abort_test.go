package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file checks L2: an abort ends a release, whatever it is waiting for.

// abortAtRest aborts a waiting release, and lets the system settle again.
func (env *environment) abortAtRest() {
	o := env.owner.Live()
	if len(env.Violations) > 0 || !o.exists || o.DeletionTimestamp != nil || stageOf(&o.Status) != v1alpha1.StageProgressing {
		return
	}
	number := o.Status.Release.Number
	env.createApproval(v1alpha1.ActionAbort, "", "alice")
	env.recoveryStarted = false
	env.Settle(env)
	if stageOf(env.status()) == v1alpha1.StageProgressing && env.status().Release.Number == number {
		env.Violate("L2", "abort does not end release %d: %s", number, env.ledger.waiting.Message)
	}
}

// checkRollback checks a rollback that is at rest.
func (env *environment) checkRollback(why *v1alpha1.WaitStatus) {
	st := env.status()
	if stageOf(st) != v1alpha1.StageRollingBack {
		return
	}
	if why.Remedy == "" {
		env.Violate("L2", "the rollback waits, and names no next step: %s", why.Summary)
	}
	if env.owner.Live().Spec.Paused && !st.Release.AbortedInPause {
		return
	}
	isUnderWay := func(r v1alpha1.RestartingNode) bool {
		p := &env.pods.Live()[env.nodeOf(r.Datacenter, r.Pod)]
		return podUID(p.uid) != r.PodUID || !p.ready
	}
	if st.Release.Cause != v1alpha1.CauseUserAbort || env.isStopped() || env.hasTask || slices.ContainsFunc(st.RestartingNodes(), isUnderWay) ||
		!env.cfg.Allow && min(env.cfg.Factor, env.cfg.Racks*env.cfg.Nodes)-1 <= env.cfg.Factor/2 {
		return
	}
	for node, at := range env.places {
		k, p, c := env.known(at.set), &env.pods.Live()[node], &env.nodes[node]
		goesBack := datacenterNames[at.datacenter] == st.Datacenter && k.HasFailed() && p.ready && p.template != templateNamed(k.From) &&
			(st.Release.Command.Action != v1alpha1.ActionReject || p.template == templateNamed(k.Revision))
		if goesBack && !c.rewritten && !c.cordoned && !c.emptyTable && env.isHealthyWithout(node) {
			env.Violate("L2", "%s is not rolled back, although all other nodes are healthy: %s", env.podName(node), why.Summary)
		}
	}
}

func (env *environment) isHealthyWithout(node int) bool {
	for i := range env.places {
		if i == node {
			continue
		}
		if !env.nodes[i].up || env.nodes[i].unreachable {
			return false
		}
		for j := range i {
			if j != node && env.cut[i][j] {
				return false
			}
		}
	}
	return true
}

// checkRejection checks K22 when a rollback begins: a rejection restarts no node that the release has not touched.
func (env *environment) checkRejection(s *reconciler, now *v1alpha1.CassandraRolloutStatus, begins bool) {
	if !begins || stageOf(now) != v1alpha1.StageRollingBack || now.Release.Command.Action != v1alpha1.ActionReject {
		return
	}
	node := env.nodeOf(now.Restarting.Datacenter, now.Restarting.Pod)
	if p := &s.readPods[node]; p.ready && p.template != env.ledger.failed[env.places[node].set].template {
		env.Violate("K22", "a rejection restarts %s, which the release has not touched", env.podName(node))
	}
}
