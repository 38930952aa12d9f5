package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// This file models the size of the nodes' data, and checks K21.

const (
	// fullLoad is the size of a node's data, and systemLoad that of its system tables.
	fullLoad, systemLoad = 10 << 30, 200 << 10
	// loadInterval is how often a node refreshes its load in gossip. It first does so firstLoad after its start.
	loadInterval, firstLoad = time.Minute, 2 * time.Second
)

// load returns the load of a node in gossip, or 0.
func (env *environment) load(node int) int64 {
	c := &env.nodes[node]
	started := time.Unix(c.generation/maxNodes, 0)
	switch {
	case c.up && !c.downAt.IsZero() && env.Now.Sub(started) < firstLoad:
		return 0
	case c.running == hiding:
		return systemLoad
	}
	load, compactions := int64(fullLoad), c.compactions
	if env.Now.Sub(c.compactedAt) < loadInterval && started.Before(c.compactedAt) {
		compactions--
	}
	for range compactions {
		load /= 5
	}
	return systemLoad + load
}

// compact shrinks the data of all nodes in a datacenter.
func (env *environment) compact(datacenter int) {
	for i, at := range env.places {
		if c := &env.nodes[i]; at.datacenter == datacenter && c.compactions < 2 {
			c.compactions, c.compactedAt = c.compactions+1, env.Now
		}
	}
	env.Log("user: compacts %s", datacenterNames[datacenter])
}

// rejectOrCompact rejects the gate that waits, or else compacts a datacenter.
func (env *environment) rejectOrCompact() {
	if g := env.openGate(); g != nil {
		env.createApproval(v1alpha1.ActionReject, g.Name, "alice")
	} else if env.Chance(1, 4) {
		env.compact(env.Rand.IntN(env.cfg.Datacenters))
	}
}

// answerMissingData lets a user decide about a node that lacks its data, once for each pod and status. It reports
// whether there was one.
func (env *environment) answerMissingData() bool {
	st := env.status()
	if st.Wait.Obstacle.Type != string(ring.DataMissing) || !env.owner.Live().exists {
		return false
	}
	node := env.nodeOf(st.Wait.Pods[0].Datacenter, st.Wait.Pods[0].Name)
	seen := [2]int64{st.Record.Seq, int64(env.pods.Live()[node].uid)}
	if env.ledger.answered == seen {
		return false
	}
	switch env.ledger.answered = seen; {
	case stageOf(st) == v1alpha1.StageProgressing && st.Restarting.Purpose == v1alpha1.RestartUpdate && env.Chance(3, 4):
		env.createApproval(v1alpha1.ActionAbort, "", "alice")
	case stageOf(st).UnderWay():
		env.createApproval(v1alpha1.ActionRetry, "", "alice")
	default:
		env.request(node)
	}
	return true
}

// checkData checks that no update ends or begins while an updated node lacks the data which its peers still have.
func (env *environment) checkData(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus, begins bool) {
	l := &env.ledger
	for node, at := range env.places {
		was, is, p := env.restartIn(old, node), env.restartIn(now, node), &s.readPods[node]
		f := s.ring.Find(datacenterNames[at.datacenter], env.podName(node))
		hasRejoined := was != nil && was.Purpose == v1alpha1.RestartUpdate && is == nil && p.ready && podUID(p.uid) != was.PodUID
		if hasRejoined {
			l.rejoined[node], l.updated[node], l.rejoinedAt = p.uid, p.uid, env.Now
		}
		hasData := func(f ring.Fact) bool { return f.Datacenter == datacenterNames[at.datacenter] && f.Load > systemLoad }
		updates := begins && now.Restarting.Purpose == v1alpha1.RestartUpdate
		switch {
		case updates && is != nil:
			l.hadData[node] = l.hadData[node] || hasData(*f)
		case f == nil && at.ordinal >= int32(s.readSets[at.set].replicas), p.requested:
			l.hadData[node] = false
		case is != nil || !f.IsUp():
		case hasData(*f) || !slices.ContainsFunc(s.ring.Facts(), hasData):
			l.hadData[node] = false
		case l.hadData[node] && env.quality[p.template] == hiding && (hasRejoined || updates):
			env.Violate("K21", "%s counts as rejoined without its data", env.podName(node))
		}
	}
}
