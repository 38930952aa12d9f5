package sim

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// ledger tracks what really happened in a schedule, so that the invariants need not trust Weir's status.
type ledger struct {
	// started holds the templates at the time of the latest update of a node.
	started                                                                           [maxSets]string
	statusUpdates, writes, releases, promotions, restarts, racks, recoveries, freezes int
	exemptions                                                                        simtest.Exemptions

	release
	// downByWeir marks the nodes that Weir took down and that are not up again yet.
	downByWeir [maxNodes]bool
	// rack identifies the rack restart that last included each node, or is zero if the node restarted alone.
	rack [maxNodes]int
	// had is the template of each node's last pod.
	had [maxNodes]template
	// ran marks the templates with which a node of each StatefulSet has started.
	ran [maxSets][maxTemplates + 1]bool
	// trials lists the values that Weir has given to nodes. hasAccepted marks the kinds of findings that users have accepted.
	trials      []trial
	hasAccepted map[v1alpha1.FindingType]bool
	// isRenamed is true until a renamed CassandraRollout has a status.
	isRenamed bool
	// updated is the pod of each node whose update has last ended, in any release.
	updated [maxNodes]int32
	// polls holds, for each node, the poll that Weir relied on when it last took the node down.
	polls [maxNodes]poll
	// retriedPod and acceptedHost are the pod and the host ID of each node at its last retry.
	retriedPod   [maxNodes]types.UID
	acceptedHost [maxNodes]string

	// crashes counts the exits of ready nodes.
	crashes int
	// replaced marks the templates that a user has replaced in any StatefulSet.
	replaced [maxTemplates + 1]bool
	// answered is the status and the pod of the last decision about missing data.
	answered [2]int64

	// ended is the last pod of each node that was deleted.
	ended [maxNodes]pod
	// endedAt is when that happened.
	endedAt [maxNodes]time.Time
	// deletedByOperator counts the consecutive pods of each node that the operator has deleted in the recovery phase.
	deletedByOperator [maxNodes]int
	// configSeen marks the nodes that have read the ConfigMap of a template that Weir has seen.
	configSeen [maxNodes]bool
	// datacenterOf maps the revision in an Approval to the datacenter that its author saw in the status.
	datacenterOf map[string]string

	history

	windows [maxSets]window
	failed  [maxSets]failure
	// withdrawn is, for each StatefulSet, the last status update that increased its minimum partition.
	withdrawn [maxSets]int64
	// freed is the resourceVersion of each StatefulSet when Weir stopped managing it.
	freed   [maxSets]int32
	waiting decide.Waiting
}

// history is the part of the ledger that ends with the CassandraRollout.
type history struct {
	// stable is the template that all nodes of each StatefulSet ran when the ring was last idle. previous
	// is the one before.
	stable, previous [maxSets]template
	// hasRun marks the StatefulSets that Weir has seen with a pod of the stable template.
	hasRun [maxSets]bool
	// isRunning is true if a release has updated a node, and users have since pushed only frozen templates.
	isRunning bool
	// isBehindFailed is true if users have since pushed a failed template that no Freeze holds.
	isBehindFailed bool
	updates        [maxDatacenters]datacenterUpdate
	// admitted is the template with which each datacenter was last entered.
	admitted [maxDatacenters]template
	// withdrawnTemplate is the template that each datacenter has last lost before its release ended.
	withdrawnTemplate [maxDatacenters]template
	// hadData marks the nodes that have shown Weir their data before an update, until they do again or a user accepts the loss.
	hadData [maxNodes]bool
	// before is the template that each node had when its latest update began, until a user aborts.
	before [maxNodes]template
	// brokenOld is a stable template that Weir has seen fail in a rollback.
	brokenOld template
	// stopped marks the templates whose release was ever stopped.
	stopped [maxTemplates + 1]bool
}

// release is the part of the ledger that ends with a release.
type release struct {
	// since is the release's number before any retry.
	since    int64
	promoted bool
	// entered is the revision of the datacenter whose steps have begun.
	entered  string
	attempts [maxTemplates + 1][maxNodes]attempt
	// rejoined is the pod of each node whose update has ended. rejoinedAt is when the last one did.
	rejoined   [maxNodes]int32
	rejoinedAt time.Time
	// watchedCrashes counts the crashes of each node with the release's template, in the recovery phase.
	watchedCrashes [maxNodes]int
	// wasBlocked is true if a lost volume blocked the release at one of the watched crashes.
	wasBlocked [maxNodes]bool
	// silentCrashes counts the crashes of each node while the release waits for it to stay up, without an alert.
	silentCrashes [maxNodes]int
}

// poll records when Weir polled the nodes.
type poll struct {
	at time.Time
	// wasUnready is true if the node itself was not ready then.
	wasUnready bool
	// downAt is a later poll that must have shown any node that was down, or zero.
	downAt time.Time
	// alone is true if all other nodes were scaled away, so that none could be polled.
	alone bool
}

// maxSilence is how long two nodes may exchange no message and still count as connected.
const maxSilence = 90 * time.Second

// takenDown checks that Weir is allowed to take a node down.
func (env *environment) takenDown(node int, by string) {
	l := &env.ledger
	if !env.isRestarting(node) {
		env.Violate("K3", "%s takes down %s, which the status does not list", by, env.podName(node))
		return
	}
	if !env.pods.Live()[node].ready {
		return
	}
	l.restarts++
	for other := range env.places {
		if l.downByWeir[other] && other != node && !env.restartsWith(node, other) {
			if l.polls[node].alone && env.exempt(requested) {
				continue // A user has scaled it away meanwhile.
			}
			env.Violate("K1", "%s takes down %s while %s is not back", by, env.podName(node), env.podName(other))
		}
	}
	l.downByWeir[node] = true
	env.checkRanges(node, by)
	env.checkRing(node, by)
}

// checkRing checks K5 when a node goes down: any fault in the ring must be too recent for Weir to have seen.
func (env *environment) checkRing(node int, by string) {
	last := env.ledger.polls[node]
	// A node that is down may be replaced whatever the state of the ring. This one has come up too late for any poll.
	up := env.pods.Live()[node].changedAt
	hasRecovered := (last.wasUnready || up.After(last.at)) && env.Now.Sub(up) <= ring.Normal.Answer
	unseen := func(since time.Time, delay time.Duration) bool {
		return (hasRecovered || last.at.Sub(since) <= delay) && env.exempt(lateFailure) || last.alone && env.exempt(requested)
	}
	purpose := env.restartIn(env.status(), node).Purpose
	for i := range env.places {
		c := &env.nodes[i]
		wasSeen := last.downAt.Sub(c.downAt) > ring.Normal.Answer
		if i != node && !c.up && !env.restartsWith(node, i) && (wasSeen || !unseen(c.downAt, ring.Normal.Answer)) {
			env.Violate("K5", "%s takes down %s although %s was down before the last poll", by, env.podName(node), env.podName(i))
		}
		for j := range i {
			if env.cut[i][j] && !env.isExcused(i, node, purpose) && !env.isExcused(j, node, purpose) && !unseen(env.cutAt[i][j], maxSilence) {
				env.Violate("K5", "%s takes down %s although %s and %s were cut off before the last poll", by, env.podName(node), env.podName(i), env.podName(j))
			}
		}
	}
}

// isExcused reports whether node i may be unresponsive or cut off while node restarts. The two may be equal.
func (env *environment) isExcused(i, node int, purpose v1alpha1.RestartPurpose) bool {
	if i != node {
		return env.restartsWith(node, i)
	}
	return purpose == v1alpha1.RestartRequest && env.exempt(requested) || purpose == v1alpha1.RestartRollback && env.exempt(ownFault)
}

// notePoll saves the poll behind a write that may take a node down.
func (env *environment) notePoll(s *reconciler, node int) {
	env.ledger.polls[node] = poll{at: s.answers.asked, wasUnready: !s.readPods[node].ready, alone: env.isAlone(s, node)}
}

// noteIdlePoll saves a poll after which Weir leaves an update in force that the StatefulSet controller has yet to see.
// A fault that this poll shows is no late failure.
func (env *environment) noteIdlePoll(s *reconciler, in *decide.Input, d *decide.Decision) {
	r := in.Rollout.Status.Restarting
	isIdle := in.Fresh && s.Process == env.Leader && d.Status == nil && len(in.Problems) == 0
	if !isIdle || r == nil || r.Purpose != v1alpha1.RestartUpdate || r.Cancelled || r.WithRack {
		return
	}

	node := env.nodeOf(r.Datacenter, r.Pod)
	if seen := &s.readSets[env.places[node].set]; seen.observed < seen.generation && s.readPods[node].ready {
		env.ledger.polls[node].downAt = s.answers.asked
	}
}

// isAlone reports whether node is the only one left, is unresponsive, and is being rolled back or
// restarted on request. The spec must also allow every keyspace to become unavailable.
func (env *environment) isAlone(s *reconciler, node int) bool {
	left := 0
	for i := range env.nsets {
		left += int(s.readSets[i].replicas)
	}
	r := env.restartIn(&s.status, node)
	return left == 1 && env.cfg.Allow && r != nil && (r.Purpose == v1alpha1.RestartRequest || r.Purpose == v1alpha1.RestartRollback) &&
		!s.ring.Find(r.Datacenter, r.Pod).IsUp()
}

// deleted checks the deletion of a pod by Weir.
func (env *environment) deleted(s *reconciler, node int, p *pod) {
	if seen := &s.readPods[node]; env.isRestarting(node) && !seen.ready && !seen.hasFailed() {
		switch {
		case p.template != templateNamed(env.restartIn(&s.status, node).Revision) && env.exempt(wrongTemplate):
		case (p.requested || env.ledger.retriedPod[node] == podUID(p.uid)) && env.exempt(requested):
		default:
			env.Violate("K11", "%s ends the process of %s, which may still start", s.Term, env.podName(node))
		}
	}
	env.notePoll(s, node)
	env.takenDown(node, s.Term)
}

// recorded checks the invariants of a status update.
func (env *environment) recorded(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &env.ledger
	if l.isRenamed {
		l.isRenamed = false
		for _, m := range env.memories {
			old.Datacenters = append(old.Datacenters, m.Datacenter)
		}
	}
	env.trackDecisions(old, now)
	for i := range env.nsets {
		if env.allowed(i) > env.allowedIn(old, i) {
			l.withdrawn[i] = now.Record.Seq
		}
	}
	r, begins := now.Restarting, false
	if r != nil && !r.Cancelled && r.PodUID != "" {
		was := old.RestartOf(r.Datacenter, r.Pod)
		if begins = was == nil || was.Cancelled || r.Purpose != was.Purpose || r.Revision != was.Revision || !r.DownSince.Equal(&was.DownSince); begins {
			env.trackRack(s, now)
		}
	}
	env.checkPromotion(s, old, now)
	env.trackRelease(s, old, now)
	env.trackFailures(s, old, now)
	env.checkFailure(s, old, now)
	env.checkBlame(s, old, now)
	env.checkFallback(s, old, now)
	env.trackWithdrawn(old)
	env.checkRefusal(old, now)
	env.checkMissing(s, old)
	env.checkSchemaFreeze(old, now)
	env.checkVerdict(s, old, now)
	env.checkBetween(s, now, begins && r.Purpose == v1alpha1.RestartUpdate)
	env.checkUptime(s, old, now, begins && r.Purpose == v1alpha1.RestartUpdate)
	env.checkJobs(s, old, now, begins && r.Purpose == v1alpha1.RestartUpdate)
	env.checkData(s, old, now, begins)
	env.checkRejection(s, now, begins && r.Purpose == v1alpha1.RestartRollback)
	env.checkRunning(s, old, now)
	env.checkFrozen(s, old, now, begins)
	env.trackStable(s, now)
	if !begins {
		return
	}
	switch node := env.nodeOf(r.Datacenter, r.Pod); r.Purpose {
	case v1alpha1.RestartRecovery:
		l.recoveries++
		since := r.DownSince.Add(-clockSkew)
		if s.readPods[node].exits >= 2 || env.cfg.Operator { // A node that keeps crashing is approved between two crashes.
			since = now.Release.StartTime.Add(-clockSkew)
		}
		if !env.isApproved(v1alpha1.GateUnhealthy, now, since) {
			env.Violate("K10", "%s gets its recovery restart without an approval from after it went down", r.Pod)
		}
	case v1alpha1.RestartUpdate:
		env.checkStep(s, node, now)
		env.checkTrials(s, node, now)
		env.trackUpdate(node, now)
		env.checkVersion(s, node, now)
	default:
	}
}

// checkFailure checks that a release fails only because of a pod that cannot start, crashes or its analysis.
// Otherwise its rollback would end a process that may still start.
func (env *environment) checkFailure(s *reconciler, old, now *v1alpha1.CassandraRolloutStatus) {
	isByUser := now.Release.Command.Action == v1alpha1.ActionAbort || now.Release.Command.Action == v1alpha1.ActionReject
	if !hasStopped(old, now) || now.Release.Cause != v1alpha1.CauseFailed || isByUser || s.verdict.Value == v1alpha1.VerdictFail {
		return
	}
	if stageOf(now) == v1alpha1.StageAborted && now.History[0].Refused {
		return // Nothing is rolled back.
	}
	if now.Release.PodFailures.Count >= 3 && env.ledger.crashes > 0 {
		return
	}
	if !slices.ContainsFunc(old.RestartingNodes(), func(r v1alpha1.RestartingNode) bool { return s.readPods[env.nodeOf(r.Datacenter, r.Pod)].hasFailed() }) &&
		!env.exempt(when(now.Release.PodFailures.Count >= 3 && env.hasFailedUpdate(s, old), failedStarts)) {
		env.Violate("K11", "the release fails although its node may still start: %s", now.Release.Message)
	}
}

// checkMissing checks K15: the status keeps the old template of a StatefulSet that is deleted or scaled to zero.
func (env *environment) checkMissing(s *reconciler, old *v1alpha1.CassandraRolloutStatus) {
	for i := range env.nsets {
		seen := &s.readSets[i]
		if seen.uid != 0 && seen.replicas > 0 {
			continue
		}
		was, is := env.knownIn(old, i), env.known(i)
		if was != nil && was.From != "" && templateNamed(was.From) != seen.update && (is == nil || is.From != was.From) {
			env.Violate("K15", "the old template of %s is forgotten, although its nodes are in the ring", env.setName(i))
		}
	}
}

// checkRestartEffects checks each effect of d that may take down a ready node.
func (env *environment) checkRestartEffects(s *reconciler, d *decide.Decision) {
	for i := range d.Effects {
		e := &d.Effects[i]
		if e.Kind != decide.EffectRelease && (e.Kind != decide.EffectDeletePod || !e.Ready) {
			continue
		}
		if node := env.nodeOf(e.Datacenter, e.Pod); s.readPods[node].ready {
			env.checkPoll(s, node)
			env.checkNeighbors(s, node)
			env.checkFrozenEffect(s, node, d)
		}
	}
}

// checkPoll checks that the latest poll allowed Weir to take the node down.
func (env *environment) checkPoll(s *reconciler, node int) {
	if slices.Contains(env.lost[:], true) {
		env.Violate("K5", "%s may restart although a region is lost", env.podName(node))
	}
	if c := &env.nodes[node]; c.emptyTable && c.up && !c.unreachable {
		env.Violate("K13", "%s may restart although it has a table without columns", env.podName(node))
	}
	if len(env.places) > 1 && env.isAlone(s, node) && env.exempt(requested) {
		return
	}
	var purpose v1alpha1.RestartPurpose
	if r := env.restartIn(&s.status, node); r != nil {
		purpose = r.Purpose
	}
	// Until a rack's restart is recorded in the status, all its nodes must be healthy.
	isExcused := func(i int) bool {
		return (i == node || env.restartIn(&env.owner.At(s.View[kindOwner]).Status, i) != nil) && env.isExcused(i, node, purpose)
	}
	here := 0
	for i, at := range env.places {
		if at.datacenter == env.places[node].datacenter && at.ordinal < int32(s.readSets[at.set].replicas) {
			here++
		}
		if s.answers.asked.Sub(s.answers.answered[i]) > ring.Normal.Answer && !isExcused(i) {
			env.Violate("K5", "%s may restart although %s has not answered", env.podName(node), env.podName(i))
		}
		for j := range i {
			if silence := s.answers.asked.Sub(env.passedAt[i][j]); silence > maxSilence && !isExcused(i) && !isExcused(j) {
				env.Violate("K5", "%s may restart although nothing has passed between %s and %s for %s", env.podName(node), env.podName(i), env.podName(j), silence)
			}
		}
	}
	if factor := env.cfg.Factor; !env.cfg.Allow && min(factor, here)-1 <= factor/2 {
		env.Violate("K2", "without %s keyspace shop has %d replicas of %d", env.podName(node), min(factor, here)-1, factor)
	}
}

// CheckState checks what must be true in every state.
func (env *environment) CheckState() {
	l, all := &env.ledger, env.sets.Live()
	for i := range env.places {
		if l.downByWeir[i] && env.nodes[i].up {
			l.downByWeir[i] = false
		}
	}
	if !env.owner.Live().exists || env.owner.Live().DeletionTimestamp != nil || l.isRenamed {
		return
	}
	env.trackConfig()
	for i := range env.nsets {
		switch s := &all[i]; {
		case s.uid == 0 || !s.labelled || s.partition >= decide.Held || s.partition >= env.allowed(i):
		case env.cfg.Mutant == NoPolicy: // This mutant always resets partitions, so another check must detect it.
		case s.partitionReset && env.exempt(resetByUser):
		case s.token < l.withdrawn[i] && env.exempt(holdInFlight):
		default:
			env.Violate("K4", "the partition of %s is %d, and the status allows %d", env.setName(i), s.partition, env.allowed(i))
		}
	}
}

// checkRefusal checks that a release is refused only if all its templates have failed before, and
// nobody has asked for a retry.
func (env *environment) checkRefusal(old, now *v1alpha1.CassandraRolloutStatus) {
	if !hasEnded(old, now) || !now.History[0].Refused {
		return
	}
	failed, untried := false, false
	for i := range env.nsets {
		was, is := env.knownIn(old, i), env.knownIn(now, i)
		again := is != nil && is.Revision != "" && env.isRecordedFailure(was, templateNamed(is.Revision))
		failed, untried = failed || again, untried || !again && isChanged(is)
	}
	if !failed || untried || stageOf(old) == v1alpha1.StageAborted && isRetry(old, now) {
		env.Violate("K7", "release %d is refused, although a template may be tried", now.History[0].Number)
	}
}
