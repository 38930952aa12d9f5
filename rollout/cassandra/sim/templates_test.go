package sim

import (
	"math"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// This file checks which template a new pod gets: K4, K6 and K7.

// window is a time in which status.currentRevision of a StatefulSet may be wrong for its held pods.
type window struct {
	exemption string
	// until is the first resourceVersion at which currentRevision is correct again.
	until int32
}

// failure is a template that stopped a release, and the sequence number of that status update.
type failure struct {
	template template
	seq      int64
}

// attempt is the outcome of trying a broken template on one node.
type attempt struct {
	made bool
	// exemption is why another node may get the template too, if there is a reason.
	exemption string
}

// openWindow notes that held pods of StatefulSet i may be recreated with a different template.
func (env *environment) openWindow(i int, exemption string) {
	env.ledger.windows[i] = window{exemption, math.MaxInt32}
}

// closeWindow ends the window of StatefulSet i at its current resourceVersion.
func (env *environment) closeWindow(i int) {
	win := &env.ledger.windows[i]
	win.until = min(win.until, env.sets.Live()[i].rv)
}

// closeWindows closes the window of each StatefulSet that Weir has read live and found correct. All pods
// must exist, because Weir cannot know the template of a missing pod.
func (env *environment) closeWindows(s *reconciler, in *decide.Input, d *decide.Decision) {
	if !in.Fresh || in.Rollout.DeletionTimestamp != nil {
		return
	}
	all, pods := &s.readSets, &s.readPods
	for i := range env.nsets {
		seen := &all[i]
		if env.ledger.windows[i].until != math.MaxInt32 || env.lost[env.datacenters[i]] || *seen != env.sets.Live()[i] ||
			seen.uid == 0 || seen.replicas == 0 || seen.observed < seen.generation || seen.partition < decide.Held {
			continue
		}
		if slices.ContainsFunc(in.Rollout.Status.RestartingNodes(), func(r v1alpha1.RestartingNode) bool {
			p := &pods[env.nodeOf(r.Datacenter, r.Pod)]
			return env.setOf(r.Datacenter, r.Pod) == i && r.Purpose != v1alpha1.RestartUpdate && !r.Cancelled &&
				(podUID(p.uid) == r.PodUID || p.template != templateNamed(r.Revision))
		}) {
			continue // A restarting node still needs currentRevision.
		}
		if !slices.ContainsFunc(pods[env.first[i]:env.first[i]+env.cfg.Nodes], func(p pod) bool { return p.uid == 0 || p.terminating }) &&
			!slices.ContainsFunc(d.Effects, func(e decide.Effect) bool {
				return e.Kind == decide.EffectSetRevision && env.setOf(e.Datacenter, e.Set) == i
			}) {
			env.closeWindow(i)
		}
	}
}

// wroteRevision notes that Weir has written status.currentRevision of StatefulSet i.
func (env *environment) wroteRevision(s *reconciler, i int, t template) {
	if slices.ContainsFunc(s.status.RestartingNodes(), func(r v1alpha1.RestartingNode) bool {
		return env.setOf(r.Datacenter, r.Pod) == i && r.Purpose != v1alpha1.RestartUpdate && templateNamed(r.Revision) == t
	}) {
		env.openWindow(i, borrowed)
	} else if t != env.sets.Live()[i].template {
		env.closeWindow(i)
	}
}

// changedRevision notes that the StatefulSet controller has changed status.currentRevision.
func (env *environment) changedRevision(i int, seen *set, t template) {
	until := env.ledger.windows[i].until
	switch had := env.ledger.had[env.first[i] : env.first[i]+env.cfg.Nodes]; {
	case !slices.ContainsFunc(had, func(one template) bool { return one != t }):
	case seen.current == 0:
		env.openWindow(i, recreated)
	case seen.replicas == 0:
		env.openWindow(i, scaledToZero)
	case t == seen.current && seen.rv < until && until != math.MaxInt32:
		env.openWindow(i, overwritten)
	case t != seen.current && env.controller.pods != env.pods.Head():
		env.openWindow(i, stalePods)
	}
}

// pushed notes that a user has written a template.
func (env *environment) pushed(i int, t template) {
	l := &env.ledger
	isFrozen := env.freezes.NoStart != nil && !slices.Contains(l.had[env.first[i]:env.first[i]+env.cfg.Nodes], t)
	hasFailed := env.repeats(env.known(i), t, l.failed[i].template)
	l.isBehindFailed = l.isBehindFailed || hasFailed && !isFrozen
	if env.isReturn(i, t) || !isFrozen && !hasFailed {
		l.isRunning = false
	}
	if env.sets.Live()[i].current == t {
		env.openWindow(i, pushedAgain)
	}
}

// rollsNatively returns the exemption that lets the StatefulSet controller replace pods without Weir, or
// "" if Weir wrote the partition in seen.
func (env *environment) rollsNatively(i int, seen *set) string {
	switch {
	case !seen.labelled || seen.rv < env.ledger.freed[i]:
		return unmanaged
	case seen.partitionReset:
		return resetByUser
	}
	return ""
}

// outOfControl returns the exemption that applies if Weir cannot control a new pod's template, or "".
func (env *environment) outOfControl(node int, seen *set) string {
	at := &env.places[node]
	if at.ordinal >= seen.partition {
		return env.rollsNatively(at.set, seen)
	}
	if win := &env.ledger.windows[at.set]; seen.rv < win.until {
		return win.exemption
	}
	return ""
}

// created checks the template of a new pod. seen is the StatefulSet in its controller's cache.
func (env *environment) created(node int, seen *set, t template) {
	l, at := &env.ledger, &env.places[node]
	before := l.had[node]
	if l.had[node] = t; before == t {
		return
	}
	env.checkBrokenOld(node, seen, before, t)
	if t == seen.template && !env.isRestarting(node) {
		l.isRunning = false // The newest template has begun without Weir.
	}
	var purpose v1alpha1.RestartPurpose
	wanted, cancelled := false, false
	if r := env.restartIn(env.status(), node); r != nil {
		purpose, wanted, cancelled = r.Purpose, templateNamed(r.Revision) == t, r.Cancelled
	}
	if purpose != v1alpha1.RestartRollback {
		l.attempts[before][node].exemption = interrupted
	}
	k, held := env.known(at.set), at.ordinal < seen.partition
	if !held && env.rollsNatively(at.set, seen) == unmanaged {
		env.openWindow(at.set, unmanaged) // Weir has not yet seen that this pod differs from currentRevision.
	}
	// Once a release has finished, its template counts as the old template.
	old := k != nil && (templateNamed(k.From) == t || k.From == "" && stageOf(env.status()) == v1alpha1.StageIdle && templateNamed(k.Revision) == t)
	// status.updateRevision names the older template until the controller updates it.
	newest := t == seen.update && before != seen.template

	if failed := env.status().FailedRollback; failed != nil && held && t != templateNamed(failed.Revision) && l.ran[at.set][t] {
		return // The old template would leave the node down.
	}
	if held && newest && k != nil && !old && !wanted && !env.exempt(env.outOfControl(node, seen)) {
		env.Violate("K4", "%s was held, and returns with the new template %s", env.podName(node), t)
	}
	if l.failed[at.set].template == t {
		env.checkFailedTemplate(node, seen, before, wanted && purpose == v1alpha1.RestartRequest)
	}
	if env.quality[t] != broken || old {
		return
	}
	if wanted && purpose != v1alpha1.RestartRequest || !wanted && !env.exempt(env.outOfControl(node, seen)) {
		env.checkSpread(node, before, t, wanted && !cancelled)
	}
}

// checkFailedTemplate checks K7 for a new pod that has a failed template. before is the template of the last pod.
func (env *environment) checkFailedTemplate(node int, seen *set, before template, isRequested bool) {
	at := &env.places[node]
	switch f, held := env.ledger.failed[at.set], at.ordinal < seen.partition; {
	case isRequested && env.exempt(requested):
	case env.exempt(env.outOfControl(node, seen)):
	case !held && seen.token < f.seq && env.exempt(holdInFlight):
	case held && env.isPushedBetweenPods(node, seen, before) && f.template == env.nodes[node].ran && env.exempt(pushedBetweenPods):
	default:
		env.Violate("K7", "%s starts with template %s, which has failed", env.podName(node), f.template)
	}
}

// isPushedBetweenPods reports whether the last pod of a node had the template of its update, before, and a user has
// replaced that template since the pod's deletion.
func (env *environment) isPushedBetweenPods(node int, seen *set, before template) bool {
	r := env.restartIn(env.status(), node)
	return r != nil && r.Purpose == v1alpha1.RestartUpdate && templateNamed(r.Revision) == before && seen.template != before &&
		!seen.pushedAt.Before(env.ledger.endedAt[node])
}

// checkSpread checks that a broken template reaches no second node in a release. watched is true
// if Weir follows this attempt to its end, and before is the template that the node had.
func (env *environment) checkSpread(node int, before, t template, watched bool) {
	attempts := &env.ledger.attempts[t]
	for other := range env.places {
		if old := env.ledger.had[other]; old != t && !env.starts(other, old) && !env.starts(node, before) {
			continue // Neither starts with its old template, so the first has shown nothing, and the second loses nothing.
		}
		if a := &attempts[other]; other != node && a.made && !env.restartsWith(node, other) && !env.exempt(a.exemption) {
			env.Violate("K6", "template %s, which starts nowhere, reaches %s after %s", t, env.podName(node), env.podName(other))
		}
	}
	if attempts[node] = (attempt{made: true}); !watched {
		attempts[node].exemption = interrupted
	}
}

// trackFailures tracks which templates count as failed. It does not rely on status.failedRevision, or a
// defect that clears the field would pass K7.
func (env *environment) trackFailures(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &env.ledger
	to := stageOf(now)
	if isRetry(old, now) && l.since == now.Release.Number {
		l.failed = [maxSets]failure{}
	}
	if was := old.Restarting; was != nil && hasResumed(old, now) {
		node := env.nodeOf(was.Datacenter, was.Pod)
		if p := &s.readPods[node]; p.hasFailed() && p.template != l.failed[env.places[node].set].template {
			l.failed = [maxSets]failure{}
		}
	}
	for node := range env.places {
		was, r := env.restartIn(old, node), env.restartIn(now, node)
		if was != nil && r == nil && s.readPods[node].uid == 0 {
			l.attempts[templateNamed(was.Revision)][node].exemption = interrupted
		}
		if r != nil && r.Cancelled {
			l.attempts[templateNamed(r.Revision)][node].exemption = interrupted
		}
	}
	stops := hasStopped(old, now)
	for i := range env.nsets {
		k := env.known(i)
		if k == nil {
			l.failed[i] = failure{}
			continue
		}
		newest := templateNamed(k.Revision)
		if env.repeats(k, newest, l.failed[i].template) {
			l.failed[i].template = newest
		}
		if to == v1alpha1.StageIdle && l.failed[i].template == newest && k.From == "" {
			l.failed[i] = failure{} // All nodes run the template.
		}
		if stops && k.From == k.Revision && k.HasFailed() {
			l.failed[i] = failure{} // A node cannot start with the revert, and returns to what it ran.
		}
		if stops && k.From != "" && k.From != k.Revision && (to != v1alpha1.StageProgressing || !isRetry(old, now)) {
			l.failed[i] = failure{newest, now.Record.Seq}
		}
	}
}

// hasEnded reports whether a status update adds a release to the history.
func hasEnded(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return len(now.History) > 0 && (len(old.History) == 0 || now.History[0].Number != old.History[0].Number)
}

// isRolledBack reports whether a status update ends the rollback of a release.
func isRolledBack(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return hasEnded(old, now) && now.History[0].Result == v1alpha1.ResultRolledBack
}

// hasStopped reports whether a status update stops a release, because it has failed or was aborted.
func hasStopped(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return stageOf(old) == v1alpha1.StageProgressing && (stageOf(now) == v1alpha1.StageRollingBack || isRolledBack(old, now))
}

// hasResumed reports whether a status update continues a release that had failed.
func hasResumed(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return stageOf(old) == v1alpha1.StageRollingBack && old.Release.Cause == v1alpha1.CauseFailed &&
		stageOf(now) != v1alpha1.StageRollingBack && !isRolledBack(old, now)
}
