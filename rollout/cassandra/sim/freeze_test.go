package sim

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/gate"
)

var sale = &gate.Freeze{WaitingFor: "Freeze sale to end", Reason: "peak trading"}

// freeze creates a Freeze, or deletes it if scope is empty.
func (env *environment) freeze(scope v1alpha1.FreezeScope) {
	var next gate.Freezes
	if scope != "" {
		next.NoStart = sale
	}
	if scope == v1alpha1.FreezeAllProgress {
		next.NoGrowth = sale
	}
	if next != env.freezes {
		env.freezes, env.ledger.isRunning = next, env.ledger.isRunning && scope != ""
		env.Log("user: sets the Freeze to %q", scope)
	}
}

var scopes = [...]v1alpha1.FreezeScope{"", v1alpha1.FreezeNewReleases, v1alpha1.FreezeAllProgress}

func (env *environment) hasFreezes() bool { return env.Seed%8 == 7 }

// changeFreezes lets users freeze and expedite.
func (env *environment) changeFreezes() {
	if !env.hasFreezes() {
		return
	}
	if n := env.Rand.IntN(12); n < len(scopes) {
		env.freeze(scopes[n])
	} else if n == len(scopes) {
		env.createApproval(v1alpha1.ActionExpedite, "", "alice")
	}
}

// checkFrozen checks F1 and F2 at a status update. begins is true if the update begins a restart.
func (env *environment) checkFrozen(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus, begins bool) {
	if stageOf(old) != v1alpha1.StageProgressing {
		env.ledger.started = [maxSets]string{}
	}
	r := now.Restarting
	if !begins || r.Purpose != v1alpha1.RestartUpdate && r.Purpose != v1alpha1.RestartRecovery ||
		env.isReturn(env.places[env.nodeOf(r.Datacenter, r.Pod)].set, templateNamed(r.Revision)) {
		return
	}
	env.checkDowngrade(s, now)
	before := env.ledger.started
	env.ledger.isRunning, env.ledger.isBehindFailed = true, false
	for i := range env.nsets {
		if k := env.known(i); k != nil { // A node can recover while another StatefulSet is deleted.
			env.ledger.started[i] = k.Revision
		}
		env.ledger.isRunning = env.ledger.isRunning && templateNamed(env.ledger.started[i]) == env.sets.Live()[i].template
	}
	switch {
	case env.isExpedited(now):
	case s.freezes.NoGrowth != nil:
		env.Violate("F2", "%s gets a new template in a Freeze of all progress", r.Pod)
	case s.freezes.NoStart != nil && before != env.ledger.started:
		env.Violate("F1", "%s is the first node to get new templates in a Freeze", r.Pod)
	}
}

// isExpedited reports whether a user has expedited the release, possibly while it was queued.
func (env *environment) isExpedited(st *v1alpha1.CassandraRolloutStatus) bool {
	return slices.ContainsFunc(*env.approvals.Live(), func(a v1alpha1.Approval) bool {
		// A retry of a node changes the release number, but not the start time.
		return a.Spec.Action == v1alpha1.ActionExpedite && (a.Spec.Release >= env.ledger.since || !a.CreationTimestamp.Add(clockSkew).Before(st.Release.StartTime.Time))
	})
}

// checkFrozenEffect checks F2 for a restart that may have been recorded before the Freeze.
func (env *environment) checkFrozenEffect(s *reconciler, node int, d *decide.Decision) {
	st := cmp.Or(d.Status, &env.owner.At(s.View[kindOwner]).Status)
	r, i := env.restartIn(st, node), env.places[node].set
	if s.freezes.NoGrowth != nil && r != nil && r.Purpose == v1alpha1.RestartUpdate && !env.isReturn(i, templateNamed(r.Revision)) && !env.isExpedited(st) {
		env.Violate("F2", "%s goes down for a new template in a Freeze of all progress", r.Pod)
	}
}

// checkRunning checks F3: a frozen or failed push neither ends nor stops a release, unless going on would break F5.
func (env *environment) checkRunning(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &env.ledger
	isPushed := false
	for i := range env.nsets {
		isPushed = isPushed || templateNamed(l.started[i]) != s.readSets[i].template
	}
	switch {
	case !l.isRunning:
	case l.isBehindFailed && env.isIrreversible(old):
		l.isRunning = false
	case hasEnded(old, now) && now.History[0].Result == v1alpha1.ResultSuperseded && isPushed && len(now.Ill) == 0:
		env.Violate("F3", "a frozen or failed push ends release %d", old.Release.Number)
	case hasEnded(old, now), stageOf(now) != v1alpha1.StageProgressing:
		l.isRunning = false
	case s.decision.Waiting.Reason == decide.WaitFrozen && s.freezes.NoGrowth == nil && len(now.Ill) == 0 && !env.isIrreversible(now):
		env.Violate("F3", "a frozen push stops release %d", old.Release.Number)
	}
}

// isIrreversible reports whether users have approved a major upgrade, or a node has data in the new format.
func (env *environment) isIrreversible(st *v1alpha1.CassandraRolloutStatus) bool {
	return st.Upgrade != nil || slices.ContainsFunc(env.nodes[:len(env.places)], func(c cassandra) bool { return c.rewritten })
}

// checkDowngrade checks F5: a major upgrade begins in no StatefulSet that has a newer template.
func (env *environment) checkDowngrade(s *reconciler, now *v1alpha1.CassandraRolloutStatus) {
	r := now.Restarting
	i, t := env.setOf(r.Datacenter, r.Pod), templateNamed(r.Revision)
	if now.Upgrade != nil && r.Purpose == v1alpha1.RestartUpdate && s.readSets[i].template != t &&
		!slices.ContainsFunc(s.readPods[env.first[i]:env.first[i]+env.cfg.Nodes], func(p pod) bool { return p.template == t }) {
		env.Violate("F5", "%s is upgraded, although an eviction would downgrade it", r.Pod)
	}
}

// trackStable notes the templates of an idle ring, and those that it had when Weir took it over.
func (env *environment) trackStable(s *reconciler, now *v1alpha1.CassandraRolloutStatus) {
	l := &env.ledger
	for i := range env.nsets {
		if k := env.knownIn(now, i); k == nil {
			l.stable[i], l.previous[i], l.hasRun[i] = 0, 0, false
		} else if t := templateNamed(cmp.Or(k.From, k.Revision)); t != l.stable[i] {
			if t == l.previous[i] && s.freezes.NoStart != nil {
				l.stable[i] = 0 // Users have left it in an emergency.
			}
			l.stable[i], l.previous[i] = t, l.stable[i]
		} else if ran := s.readPods[env.first[i]].template; ran == t {
			l.hasRun[i] = true
		} else if l.previous[i] == 0 && k.From == "" && !l.hasRun[i] {
			l.previous[i] = ran // Weir took the ring over without nodes, and they have started with an older template.
		}
	}
}

// isReturn reports whether t is the stable template of StatefulSet i, or the one before.
func (env *environment) isReturn(i int, t template) bool {
	return t == env.ledger.stable[i] || t == env.ledger.previous[i]
}

// checkReturns checks F4 while the ring rests because of a Freeze: no node waits for a return. A node
// that is down holds up all others in any case.
func (env *environment) checkReturns() {
	if slices.ContainsFunc(env.nodes[:len(env.places)], func(c cassandra) bool { return !c.up }) {
		return
	}
	for node, at := range env.places {
		t, k := env.sets.Live()[at.set].template, env.known(at.set)
		hasFailed := env.ledger.failed[at.set].template == t || k.HasFailed() && k.From == k.Revision // A node cannot start with the revert.
		if env.isReturn(at.set, t) && env.pods.Live()[node].template != t && !hasFailed {
			env.Violate("F4", "a Freeze keeps %s from returning to %s", env.podName(node), t)
		}
	}
}

// released returns the template that the release brings to StatefulSet i. That is newest, unless a Freeze holds it.
func (env *environment) released(i int, newest template) template {
	if k := env.known(i); k != nil && env.status().Release.QueuedRevision != "" {
		return templateNamed(k.Revision)
	}
	return newest
}
