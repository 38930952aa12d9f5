package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file simulates pod failures, and checks H28 and H29.

// podFailure is the latest failure visible in the pods of a ReplicaSet.
type podFailure struct {
	at time.Time
	// own is true if the version itself caused the failure.
	own bool
}

// failPod records a failure in the status of a pod of ReplicaSet i.
func (env *environment) failPod(i int, own bool, how string) {
	n := &env.sets.next().list[i]
	n.failure = podFailure{env.Now, own}
	n.rv++
	if st := env.status(); own && (n.hash == hashNamed(st.Canary.Revision) || n.hash == hashNamed(st.Record.StandIn)) {
		env.ledger.ownFailures[n.hash.template]++
	}
	env.touched = true
	env.log("a pod of %s %s", n.hash, how)
	env.leader.WakeLive()
}

// restartPod restarts a container of a pod that stays ready.
func (env *environment) restartPod(i int) {
	if env.sets.live().list[i].available > 0 {
		env.failPod(i, true, "restarts and stays ready")
	}
}

// evictPod evicts a pod for exceeding its own limit if own is true, and for node pressure otherwise.
func (env *environment) evictPod(i int, own bool) {
	if s := &env.sets.live().list[i]; s.available > 0 && s.pods > 0 {
		env.drainNode(i)
		env.failPod(i, own, "is evicted")
	}
}

// refusePod makes a kubelet reject a new pod of ReplicaSet i.
func (env *environment) refusePod(i int) {
	if s := &env.sets.live().list[i]; s.available < s.size {
		env.failPod(i, true, "is refused")
	}
}

// collectPod deletes the failed pod of ReplicaSet i.
func (env *environment) collectPod(i int) {
	if !env.sets.live().list[i].failure.at.IsZero() {
		env.sets.next().list[i].failure = podFailure{}
		env.log("the failed pod of %s is deleted", env.sets.live().list[i].hash)
	}
}

// disturbPods restarts, evicts, rejects or deletes a canary pod at random.
func (env *environment) disturbPods() {
	all := env.sets.live()
	for i := range all.n {
		if all.list[i].hash != hashNamed(env.status().Canary.Revision) {
			continue
		}
		switch env.Rand.IntN(6) {
		case 0, 1:
			env.restartPod(i)
		case 2, 3:
			env.evictPod(i, env.chance(1, 2))
		case 4:
			env.refusePod(i)
		default:
			env.collectPod(i)
		}
		return
	}
}

// hasUnreadFailure reports whether a new process must read live because a canary pod has failed. In the
// real controller, the initial list of the pod watch triggers this read.
func (p *process) hasUnreadFailure(fresh bool) bool {
	c := p.env.sets.live().find(hashNamed(p.env.status().Canary.Revision))
	p.listed = p.listed || fresh
	return !p.listed && c != nil && !c.failure.at.IsZero()
}

// observeFailures adds the canary's pod failure to the input of a live read.
func (p *process) observeFailures(in *decide.Input) {
	c := p.env.sets.at(p.View[kindSets]).find(hashNamed(in.Rollout.Status.Canary.Revision))
	if in.Fresh && c != nil && !c.failure.at.IsZero() {
		in.Failures = []decide.PodFailure{{Time: c.failure.at, Counts: c.failure.own, Message: "pod web-1 has failed"}}
	}
}

// shownFailure returns the canary pod failure that p read for its decision.
func (p *process) shownFailure(st *v1alpha1.RolloutStatus) podFailure {
	if c := p.kept.sets.find(hashNamed(st.Canary.Revision)); p.decidedOn != nil && c != nil && c.token >= st.Record.ReleaseSeq {
		return c.failure
	}
	return podFailure{}
}

// checkFailures checks H29: a release ends once Weir has read three pod failures that its version
// caused, more than 20 seconds apart. This holds even if the failed pods were deleted.
func (env *environment) checkFailures(p *process, old, now *v1alpha1.RolloutStatus) {
	l, f := &env.ledger, p.shownFailure(old)
	if !isProgressing(old) || !f.at.After(l.lastFailure) {
		return
	}
	if f.own && f.at.Sub(l.lastFailure) > 20*time.Second {
		l.shownFailures++
	}
	if l.lastFailure = f.at; l.shownFailures >= 3 && isProgressing(now) && now.Release.Number == old.Release.Number {
		env.violate("H29", "release %d goes on after %d failures of its pods", now.Release.Number, l.shownFailures)
	}
}

// checkStayedUp checks H28: no pod has failed during the soak time of the step that is ending.
func (env *environment) checkStayedUp(hold time.Duration) {
	l := &env.ledger
	if up := env.Now.Sub(l.lastFailure) + l.beforeZero; !l.lastFailure.IsZero() && up < hold-tolerance {
		env.violate("H28", "a step with a hold of %s is left %s after a pod has failed", hold, up)
	}
}
