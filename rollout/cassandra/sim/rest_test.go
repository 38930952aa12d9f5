package sim

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

// CheckRest checks L1 once the system has settled.
func (env *environment) CheckRest() {
	o, all, why := env.owner.Live(), env.sets.Live(), &env.ledger.waiting
	for i := range env.nsets {
		switch s := &all[i]; {
		case s.uid == 0:
		case !o.exists && s.labelled:
			env.Violate("L1", "%s is still held, and its CassandraRollout is gone", env.setName(i))
		case o.exists && o.DeletionTimestamp == nil && !env.lost[env.datacenters[i]] && s.partition < env.allowed(i):
			env.Violate("L1", "%s is not held at rest", env.setName(i))
		}
	}
	switch {
	case !o.exists:
	case slices.Contains(env.lost[:], true):
		if why.Reason != decide.WaitRegion || !env.exempt(restRegion) {
			env.Violate("L1", "a region is lost, and the reason is %s: %s", why.Reason, why.Message)
		}
	case o.DeletionTimestamp != nil:
		env.Violate("L1", "the CassandraRollout does not go")
	case !env.isTrue(why):
		env.Violate("L1", "at rest in %s with a false reason, %s: %s", stageOf(&o.Status), why.Reason, why.Message)
	case o.Status.Restarting != nil:
		for _, r := range o.Status.RestartingNodes() {
			env.checkRestarting(&r, why)
		}
		env.checkRollback(why)
	default:
		env.checkRecovered(why)
		env.checkRollback(why)
	}
}

// isTrue reports whether Weir's reason to wait matches the actual state.
func (env *environment) isTrue(why *decide.Waiting) bool {
	switch stage := stageOf(env.status()); why.Reason {
	case decide.WaitNothing:
		env.checkConfig()
		return stage == v1alpha1.StageIdle
	case decide.WaitRevert:
		return stage == v1alpha1.StageAborted
	case decide.WaitPaused:
		return env.owner.Live().Spec.Paused && env.exempt(restPaused)
	case decide.WaitFrozen:
		env.checkReturns()
		return env.freezes.NoStart != nil && env.exempt(restFrozen)
	case decide.WaitApproval:
		return env.openGate() != nil && env.exempt(restApproval)
	case decide.WaitReason(gate.WaitMissingData):
		return env.noMetrics && env.exempt(restMetrics)
	case decide.WaitProblem:
		return env.isStopped() && env.exempt(restStopped) || env.hasTask && env.exempt(restTask)
	case decide.WaitRing, decide.WaitHeld, decide.WaitBack:
		return env.exempt(env.trouble(why))
	default:
		return false
	}
}

// checkRestarting checks that a restart is unfinished because of its own node. Only a rollback
// that has not taken the node down yet may wait for the others.
func (env *environment) checkRestarting(r *v1alpha1.RestartingNode, why *decide.Waiting) {
	node := env.nodeOf(r.Datacenter, r.Pod)
	c, one := &env.nodes[node], &env.sets.Live()[env.places[node].set]
	switch {
	case !c.up, c.unreachable, slices.Contains(env.cut[node][:], true), env.hasLostVolume(node), one.uid == 0, one.replicas == 0:
	case r.Purpose == v1alpha1.RestartRollback && podUID(env.pods.Live()[node].uid) == r.PodUID && (env.isStopped() || env.trouble(why) != ""):
	default:
		env.Violate("L1", "%s is restarting at rest; the reason is %s: %s", r.Pod, why.Reason, why.Message)
	}
}

// checkRecovered checks that a node does not stay down if its new template would fix it, unless a user has
// to act first.
func (env *environment) checkRecovered(why *decide.Waiting) {
	if why.Reason == decide.WaitApproval || why.Reason == decide.WaitPaused || why.Reason == decide.WaitFrozen || why.Reason == decide.WaitProblem || why.Short == unsupported {
		return // isTrue has checked and counted these.
	}
	for i, at := range env.places {
		s, p := &env.sets.Live()[at.set], &env.pods.Live()[i]
		if s.uid != 0 && p.uid != 0 && !p.terminating && !p.ready && !env.nodes[i].cordoned &&
			!env.starts(i, p.template) && env.starts(i, s.update) && templateNamed(env.known(at.set).FailedRevision) != s.update {
			env.Violate("L1", "%s is down, and its new template would fix it; the reason is %s: %s", env.podName(i), why.Reason, why.Message)
		}
	}
}

// isStopped reports whether any StatefulSet is deleted or scaled to zero.
func (env *environment) isStopped() bool {
	return slices.ContainsFunc(env.sets.Live()[:env.nsets], func(s set) bool { return s.replicas == 0 || s.uid == 0 })
}

// hasLostVolume reports whether the restarting node has come back with another host ID, which no
// user has accepted with a retry.
func (env *environment) hasLostVolume(node int) bool {
	host := hostNames[env.nodes[node].host]
	if !env.isRestarting(node) || host == env.ledger.acceptedHost[node] {
		return false
	}
	before := env.restartIn(env.status(), node).HostID
	return before != "" && before != host
}

// unsupported is what Weir waits for if it refuses a change of the major version.
const unsupported = "a supported version"

// trouble returns the exemption for the fault that Weir's message names, or "" if that fault does not
// exist. A fault elsewhere in the ring does not count.
func (env *environment) trouble(why *decide.Waiting) string {
	switch {
	case strings.HasPrefix(why.Short, "replicas of keyspace"):
		if !env.cfg.Allow && min(env.cfg.Factor, env.cfg.Racks*env.cfg.Nodes)-1 <= env.cfg.Factor/2 {
			return restQuorum
		}
	case strings.HasPrefix(why.Short, "a fix in"):
		if env.hasFailedTemplate() {
			return restFix
		}
	case strings.HasPrefix(why.Short, "the node at"):
		if env.isStopped() {
			return restStopped
		}
	case why.Short == "a problem to be fixed":
		if env.hasTask {
			return restTask
		}
	case why.Short == unsupported:
		if env.hasUnsupportedVersion() {
			return restVersion
		}
	default:
		for i, at := range env.places {
			if trouble := env.troubleOf(i); trouble != "" && strings.Contains(why.Message, env.podName(i)+" ("+datacenterNames[at.datacenter]+")") {
				return trouble
			}
		}
	}
	return ""
}

// troubleOf returns the exemption for a node's fault, or "" if the node is healthy.
func (env *environment) troubleOf(node int) string {
	switch c := &env.nodes[node]; {
	case !c.up:
		return restDown
	case c.unreachable:
		return restSilent
	case env.hasLostVolume(node):
		return restVolume
	case c.emptyTable:
		return restTable
	case slices.Contains(env.cut[node][:], true):
		return restCut
	case c.cordoned:
		return restCordoned
	case c.repairing && env.status().Upgrade != nil:
		return restRepair
	case c.rewritten && env.quality[env.released(env.places[node].set, env.sets.Live()[env.places[node].set].template)] != rewriting:
		return restFormat
	}
	return ""
}

// hasFailedTemplate reports whether any StatefulSet still has a failed template.
func (env *environment) hasFailedTemplate() bool {
	for i := range env.nsets {
		if k := env.known(i); k != nil && templateNamed(k.FailedRevision) == env.released(i, env.sets.Live()[i].template) {
			return true
		}
	}
	return false
}
