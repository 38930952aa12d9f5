package sim

import (
	"regexp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// This file checks that abort leads out of every wait: L2.

// abortAtRest aborts a release that waits, whatever for, and lets everything come to rest again.
func (w *World) abortAtRest() {
	o := w.owner.Live()
	if len(w.Violations) > 0 || !o.exists || o.DeletionTimestamp != nil || stageOf(&o.Status) != v1alpha1.StageProgressing {
		return
	}
	number := o.Status.Release.Number
	w.say(v1alpha1.ActionAbort, "", "alice")
	w.calmed = false
	w.Settle(w)
	if stageOf(w.status()) == v1alpha1.StageProgressing && w.status().Release.Number == number {
		w.Violate("L2", "abort does not end release %d: %s", number, w.ledger.waiting.Message)
	}
}

// nextStep matches a message that tells a person what to do.
var nextStep = regexp.MustCompile(`[.:,] ([Rr]un|Check|Bring|Raise|Add|Look at|see|Create|Correct|Select|put|Drop|Fix) `)

// checkRollback checks a rollback that is at rest.
func (w *World) checkRollback(why *decide.Waiting) {
	st := w.status()
	if stageOf(st) != v1alpha1.StageRollingBack {
		return
	}
	if !nextStep.MatchString(why.Message) {
		w.Violate("L2", "the rollback waits, and names no next step: %s", why.Message)
	}
	isUnderWay := func(r v1alpha1.RestartingNode) bool {
		p := &w.pods.Live()[w.nodeOf(r.Datacenter, r.Pod)]
		return podUID(p.uid) != r.PodUID || !p.ready
	}
	if st.Release.Cause != v1alpha1.CauseUserAbort || w.isStopped() || w.hasTask || slices.ContainsFunc(st.RestartingNodes(), isUnderWay) ||
		!w.cfg.Allow && min(w.cfg.Factor, w.cfg.Racks*w.cfg.Nodes)-1 <= w.cfg.Factor/2 {
		return
	}
	for node, at := range w.places {
		k, p, c := w.known(at.set), &w.pods.Live()[node], &w.nodes[node]
		goesBack := datacenterNames[at.datacenter] == st.Datacenter && k.HasFailed() && p.ready && p.template != templateNamed(k.From)
		if goesBack && !c.rewritten && !c.cordoned && !c.bare && w.isHealthyWithout(node) {
			w.Violate("L2", "%s is not rolled back, although all other nodes are well: %s", w.podName(node), why.Message)
		}
	}
}

func (w *World) isHealthyWithout(node int) bool {
	for i := range w.places {
		if i == node {
			continue
		}
		if !w.nodes[i].up || w.nodes[i].deaf {
			return false
		}
		for j := range i {
			if j != node && w.cut[i][j] {
				return false
			}
		}
	}
	return true
}
