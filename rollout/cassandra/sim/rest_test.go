package sim

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest/atrest"
)

// CheckRest checks L1 and L3 once the system has settled. It sees only the stored status, as users do.
func (env *environment) CheckRest() {
	o, all, why := env.owner.Live(), env.sets.Live(), &env.status().Wait
	for i := range env.nsets {
		switch s := &all[i]; {
		case s.uid == 0:
		case !o.exists && s.labelled:
			env.Violate("L1", "%s is still held, and its CassandraRollout is gone", env.setName(i))
		case o.exists && o.DeletionTimestamp == nil && !env.lost[env.datacenters[i]] && s.partition < env.allowed(i):
			env.Violate("L1", "%s is not held at rest", env.setName(i))
		}
	}
	if !o.exists {
		return
	}
	if err := atrest.Check(explain.SubjectOf(&o.CassandraRollout), env.Now); err != nil {
		env.Violate("L3", "%v", err)
	}
	env.checkHealth()
	isLost := slices.Contains(env.lost[:], true)
	if !isLost {
		env.checkRollback(why)
	}
	switch {
	case isLost:
		if at := slices.Index(datacenterNames[:], why.Obstacle.UnreachableDatacenter); why.Reason != v1alpha1.WaitRegion || at < 0 || !env.lost[at] || !env.exempt(restRegion) {
			env.Violate("L1", "a region is lost, and the reason is %s: %s", why.Reason, why.Summary)
		}
	case o.DeletionTimestamp != nil:
		env.Violate("L1", "the CassandraRollout does not go")
	case !env.isTrue(why):
		env.Violate("L1", "at rest in %s with a false reason, %s: %s", stageOf(&o.Status), why.Reason, why.Summary)
	case o.Status.Restarting != nil:
		for _, r := range o.Status.RestartingNodes() {
			env.checkRestarting(&r, why)
		}
	default:
		env.checkRecovered(why)
	}
}

// checkHealth checks that no calm state hides a node that is down, and that a serving ring is not called down.
func (env *environment) checkHealth() {
	list, nodes := env.status().Conditions, env.nodes[:len(env.places)]
	switch state := list[0].Reason; state {
	case v1alpha1.ReasonStable, v1alpha1.ReasonPaused, v1alpha1.ReasonFrozen:
		for i, at := range env.places {
			s := &env.sets.Live()[at.set] // Weir finds nodes only through their StatefulSet.
			if !nodes[i].up && s.uid != 0 && at.ordinal < int32(s.replicas) && !meta.IsStatusConditionTrue(list, v1alpha1.ConditionDegraded) {
				env.Violate("L3", "%s is down, and the ring is only %s", env.podName(i), state)
			}
		}
	case v1alpha1.ReasonServiceDown:
		if slices.ContainsFunc(nodes, func(c cassandra) bool { return c.up }) {
			env.Violate("L3", "a node is up, and the ring is %s", state)
		}
	}
}

// isTrue reports whether Weir's reason to wait matches the actual state.
func (env *environment) isTrue(why *v1alpha1.WaitStatus) bool {
	switch stage := stageOf(env.status()); why.Reason {
	case v1alpha1.WaitNothing:
		env.checkConfig()
		return stage == v1alpha1.StageIdle
	case v1alpha1.WaitRevert:
		return stage == v1alpha1.StageAborted
	case v1alpha1.WaitPaused:
		return env.owner.Live().Spec.Paused && env.exempt(restPaused)
	case v1alpha1.WaitFrozen:
		env.checkReturns()
		return env.freezes.NoStart != nil && env.exempt(restFrozen)
	case v1alpha1.WaitApproval:
		return env.openGate() != nil && why.Gate != "" && env.exempt(restApproval)
	case v1alpha1.WaitMissingData:
		return env.noMetrics && env.exempt(restMetrics)
	case v1alpha1.WaitProblem:
		return env.isStopped() && env.exempt(restStopped) || env.hasTask && env.exempt(restTask)
	case v1alpha1.WaitRing, v1alpha1.WaitHeld, v1alpha1.WaitBack:
		return why.Obstacle.Type == "" && env.hasFailedJob() || env.exempt(env.trouble(why))
	default:
		return false
	}
}

// checkRestarting checks that a restart is unfinished because of its own node. Only a rollback
// that has not taken the node down yet may wait for the others.
func (env *environment) checkRestarting(r *v1alpha1.RestartingNode, why *v1alpha1.WaitStatus) {
	node := env.nodeOf(r.Datacenter, r.Pod)
	c, one := &env.nodes[node], &env.sets.Live()[env.places[node].set]
	switch {
	case !c.up, c.unreachable, slices.Contains(env.cut[node][:], true), env.hasLostVolume(node), c.running == hiding, one.uid == 0, one.replicas == 0:
	case c.compactions > 0 && why.Reason == v1alpha1.WaitProblem: // The problem hides the question about its data.
	case r.Purpose == v1alpha1.RestartRollback && podUID(env.pods.Live()[node].uid) == r.PodUID && (env.isStopped() || env.trouble(why) != ""):
	default:
		env.Violate("L1", "%s is restarting at rest; the reason is %s: %s", r.Pod, why.Reason, why.Summary)
	}
}

// checkRecovered checks that a node does not stay down if its new template would fix it, unless a user has
// to act first.
func (env *environment) checkRecovered(why *v1alpha1.WaitStatus) {
	if why.Reason == v1alpha1.WaitApproval || why.Reason == v1alpha1.WaitPaused || why.Reason == v1alpha1.WaitFrozen || why.Reason == v1alpha1.WaitProblem || why.Obstacle.Type == unsupported {
		return // isTrue has checked and counted these.
	}
	for i, at := range env.places {
		s, p, k := &env.sets.Live()[at.set], &env.pods.Live()[i], env.known(at.set)
		hasFailed := env.isRecordedFailure(k, s.update) // See K7.
		if s.uid != 0 && p.uid != 0 && !p.terminating && !p.ready && !env.nodes[i].cordoned &&
			!env.starts(i, p.template) && env.starts(i, s.update) && !hasFailed {
			env.Violate("L1", "%s is down, and its new template would fix it; the reason is %s: %s", env.podName(i), why.Reason, why.Summary)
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

// unsupported is the obstacle if Weir refuses a change of the major version.
const unsupported = "UnsupportedUpgrade"

// trouble returns the exemption for the fault that a wait names, or "" if that fault does not exist. Another
// fault does not count, even one of the same node.
func (env *environment) trouble(why *v1alpha1.WaitStatus) string {
	o := &why.Obstacle
	switch kind := ring.Kind(o.Type); {
	case why.Reason == v1alpha1.WaitProblem:
		return when(env.hasTask, restTask)
	case kind == ring.QuorumLost:
		return when(!env.cfg.Allow && min(env.cfg.Factor, env.cfg.Racks*env.cfg.Nodes)-1 <= env.cfg.Factor/2, restQuorum)
	case kind == ring.ForeignNode:
		return when(env.isStopped(), restStopped)
	case kind == unsupported:
		return when(env.hasUnsupportedVersion(), restVersion)
	case kind == ring.NotConnected:
		return when(o.Broken && env.cut[env.nodeOf(o.From.Datacenter, o.From.Name)][env.nodeOf(o.To.Datacenter, o.To.Name)], restCut)
	case len(why.Pods) == 0, kind == "" && env.causeOfFinding() == restVolume:
		return when(kind == "", env.causeOfFinding())
	default:
		return env.troubleOf(env.nodeOf(why.Pods[0].Datacenter, why.Pods[0].Name), kind)
	}
}

// troubleOf returns the exemption for a kind of fault, or "" if the node does not have it.
func (env *environment) troubleOf(node int, kind ring.Kind) string {
	switch c, set := &env.nodes[node], env.places[node].set; kind {
	case ring.NodeDown:
		return when(!c.up, restDown)
	case ring.NodeUnknown:
		return when(c.unreachable, restSilent)
	case ring.WrongHost:
		return when(env.hasLostVolume(node), restVolume)
	case ring.DataMissing:
		return when(c.running == hiding || c.compactions > 0, restVolume)
	case ring.BareTable:
		return when(c.emptyTable, restTable)
	case ring.MachineDrained:
		return when(c.cordoned, restCordoned)
	case ring.Repairing:
		return when(c.repairing && env.status().Upgrade != nil, restRepair)
	case "": // Its pod is not replaced, or it cannot go back.
		return cmp.Or(when(!c.up, restDown), when(c.rewritten && env.quality[env.released(set, env.sets.Live()[set].template)] != rewriting, restFormat))
	default:
		return ""
	}
}

func when(applies bool, exemption string) string {
	if !applies {
		return ""
	}
	return exemption
}

// causeOfFinding returns the exemption for the finding that holds the release, or "" if it has no cause.
func (env *environment) causeOfFinding() string {
	switch g := gate.RecordedHarm(env.status().Release.Gates, ""); {
	case g == nil:
		return ""
	case g.Findings[0].Type == v1alpha1.FindingCrashes:
		return when(env.ledger.crashes >= 3 || env.cfg.ChangesSidecar, restCrashes)
	case g.Findings[0].Type == v1alpha1.FindingDataLoss:
		return when(slices.ContainsFunc(env.nodes[:], func(c cassandra) bool { return c.running == hiding || c.compactions > 0 }), restVolume)
	case env.hasFailedTemplate():
		return restFix
	}
	for i := range env.nsets {
		if k := env.known(i); isChanged(k) && datacenterNames[env.datacenters[i]] == env.status().Datacenter && env.sharesReplacedValue(k) {
			return restDropped
		}
	}
	return ""
}

// hasFailedTemplate reports whether any StatefulSet still has a failed template, or one that has failed elsewhere.
func (env *environment) hasFailedTemplate() bool {
	for i := range env.nsets {
		newest := env.released(i, env.sets.Live()[i].template)
		if k := env.known(i); k != nil && env.repeats(k, newest, templateNamed(k.FailedRevision)) {
			return true
		}
		if env.ledger.stopped[newest] && isChanged(env.known(i)) {
			return true
		}
	}
	return false
}
