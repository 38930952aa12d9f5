package sim

// This file models cass-operator's deletion of pods, and checks K17.

// operatorPatience is how many pods in a row the simulated operator deletes. The real one never stops, but a
// schedule has to come to rest.
const operatorPatience = 6

func (env *environment) notePodEnd(node int) { env.ledger.ended[node] = env.pods.Live()[node] }

// failedPods returns the value of pod.failedPods for the next pod of a node, which has template t.
func (env *environment) failedPods(node int, t template) int8 {
	last := &env.ledger.ended[node]
	if last.ready || last.template != t {
		env.ledger.deletedByOperator[node] = 0
		return 0
	}
	return last.failedPods + 1
}

// operatorDeletes lets the operator delete a pod in which Cassandra has failed, and reports whether it did.
func (env *environment) operatorDeletes(node int) bool {
	l, p, at := &env.ledger, &env.pods.Live()[node], &env.places[node]
	if !env.cfg.Operator || env.nodes[node].cordoned || p.failedPods >= operatorPatience {
		return false
	}
	if env.Calm && env.isRestarting(node) && env.owner.Live().DeletionTimestamp == nil && !env.lost[at.datacenter] && !env.isStopped() {
		if l.deletedByOperator[node]++; l.deletedByOperator[node] == operatorPatience {
			env.Violate("K17", "%s has failed to start %d times with %s, and Weir still waits for it", env.podName(node), operatorPatience, p.template)
		}
	}
	env.Log("operator: deletes %s", env.podName(node))
	env.endPod(node)
	return true
}
