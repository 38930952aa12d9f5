package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
)

// This file models nodes that crash after they have rejoined, and checks K20.

const (
	// flakyUptime is how long a node runs with a flaky template.
	flakyUptime = 200 * time.Second
	// flakyCrashes is how often a node does that. A real one never stops, but a schedule has to come to rest.
	flakyCrashes = 5
	// crashReconciles is what one such crash may add to the reconciles until rest. The node can stay down until Weir
	// recovers it, which takes about nine minutes, with a poll every ten seconds.
	crashReconciles = 60
	// provenUptime is how long a node must have been up after a crash before the release goes on.
	provenUptime = 5*time.Minute - clockSkew
)

// exit returns the last exit of the pod's container, as the kubelet reports it.
func (p *pod) exit() decide.Exit {
	if p.exitedAt.IsZero() {
		return decide.Exit{}
	}
	return decide.Exit{Container: "cassandra", Started: p.exitedAfter, Ended: p.exitedAt, Cause: "exit code 1", WasReady: !p.ready && !p.startedAt.IsZero()}
}

// isUpdated reports whether the pod has the template to which the release changes its StatefulSet.
func (p *pod) isUpdated(k *v1alpha1.StatefulSetStatus) bool {
	return isChanged(k) && p.template == templateNamed(k.Revision)
}

// nextCrash returns when the template of a node makes it exit, or zero.
func (env *environment) nextCrash(node int) time.Time {
	if p := &env.pods.Live()[node]; p.ready && env.quality[p.template] == flaky && env.nodes[node].crashes < flakyCrashes {
		return p.startedAt.Add(flakyUptime)
	}
	return time.Time{}
}

// crash ends the process of a node with a flaky template. It checks that a release does not watch that forever.
func (env *environment) crash(node int) {
	env.die(node)
	p, at, l := &env.pods.Next()[node], env.places[node], &env.ledger
	env.nodes[node].crashes++
	env.Leader.Passes -= crashReconciles // The limit of Settle assumes that faults have stopped.
	k, o := env.known(at.set), env.owner.Live()
	isReleased := stageOf(&o.Status) == v1alpha1.StageProgressing && p.isUpdated(k) && !k.HasFailed()
	isShared := false // Nodes that the release has not updated exit too.
	for i, place := range env.places {
		other, known := &env.pods.Live()[i], env.known(place.set)
		isStable := known != nil && templateNamed(cmp.Or(known.From, known.Revision)) == other.template
		isShared = isShared || !other.exitedAt.IsZero() && (other.template != p.template || isStable)
	}
	l.wasBlocked[node] = l.wasBlocked[node] && l.watchedCrashes[node] > 0 || o.Status.Wait.Obstacle.Type == string(ring.WrongHost)
	// Without evidence, the release only has to stop: a user has been told, or has decided.
	isWithUser := len(o.Status.Conditions) > 0 && o.Status.Conditions[0].Reason == v1alpha1.ReasonHeld || o.Spec.Paused ||
		slices.ContainsFunc(o.Status.Release.Gates, gate.IsRingFinding) || hasAccepted(&o.Status, v1alpha1.FindingCrashes)
	if !env.Calm || !isReleased || isShared || isWithUser || !o.exists || o.DeletionTimestamp != nil || slices.Contains(env.lost[:], true) || env.isStopped() {
		l.watchedCrashes[node] = 0
	} else if l.watchedCrashes[node]++; l.watchedCrashes[node] == flakyCrashes && !env.exempt(when(l.wasBlocked[node], crashesWhileBlocked)) {
		env.Violate("K20", "%s has crashed %d times with %s, and the release goes on", env.podName(node), flakyCrashes, p.template)
	}
	// Crashes that stop no release must not delay it forever without an alert. The first one begins the wait.
	if !env.Calm || !isReleased || o.Status.Wait.Obstacle.Type != string(decide.WarmingUp) || len(explain.SubjectOf(&o.CassandraRollout).Alerts()) > 0 {
		l.silentCrashes[node] = 0
	} else if l.silentCrashes[node]++; l.silentCrashes[node] == flakyCrashes-1 {
		env.Violate("K20", "%s keeps crashing with %s, and the release waits without an alert", env.podName(node), p.template)
	}
	p.isDoomed = env.cfg.Operator
}

// checkUptime checks that a release neither updates a node nor is promoted soon after a node has crashed with its template.
func (env *environment) checkUptime(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus, updates bool) {
	if hasStopped(old, now) {
		env.ledger.watchedCrashes = [maxNodes]int{}
	}
	isPromotion := hasEnded(old, now) && now.History[0].Result == v1alpha1.ResultPromoted && old.Release.StepIndex >= 0
	if !updates && !isPromotion || env.ledger.promoted {
		return
	}
	isNew := func(set int) bool {
		k := env.knownIn(old, set)
		return isChanged(k) && !k.HasFailed() && k.Revision == env.known(set).Revision
	}
	if updates && !isNew(env.setOf(now.Restarting.Datacenter, now.Restarting.Pod)) {
		return
	}
	for node, at := range env.places {
		p := &s.readPods[node]
		isUnseen := p.wasOutdated && env.ledger.rejoinedAt.After(p.crashedAt)
		if p.isRejoined && s.Clock().Sub(p.crashedAt) < provenUptime && isNew(at.set) && p.isUpdated(env.knownIn(old, at.set)) &&
			!env.exempt(when(isUnseen, crashedWhileOutdated)) {
			env.Violate("K20", "the release goes on %s after %s has crashed with %s", s.Clock().Sub(p.crashedAt), env.podName(node), p.template)
		}
	}
}

// hasFailedUpdate reports whether a pod keeps exiting at its start with a template of the release.
func (env *environment) hasFailedUpdate(s *reconciler, st *v1alpha1.CassandraRolloutStatus) bool {
	for node, at := range env.places {
		if p := &s.readPods[node]; p.hasFailed() && !p.exitedAt.IsZero() && p.isUpdated(env.knownIn(st, at.set)) {
			return true
		}
	}
	return false
}
