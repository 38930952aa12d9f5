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

// ledger is what the invariants need to remember.
type ledger struct {
	records, writes, releases, restarts, racks, cures, freezes int
	exemptions                                                 simtest.Exemptions

	release
	// fallen nodes went down because of Weir, and are not yet up again.
	fallen [maxNodes]bool
	// rack numbers the latest restart of each node if that was one of a whole rack, and is zero otherwise.
	rack [maxNodes]int
	// had is the template of each node's last pod.
	had [maxNodes]template
	// polls are those on which Weir's last write to take each node down was based.
	polls [maxNodes]poll
	// retriedPod and acceptedHost are the pod and the host ID of each node at its last retry.
	retriedPod   [maxNodes]types.UID
	acceptedHost [maxNodes]string

	windows [maxSets]window
	failed  [maxSets]failure
	// withdrawn is the last record that has raised the lowest allowed partition of each set.
	withdrawn [maxSets]int64
	// freed is the resourceVersion of each set when Weir stopped managing it.
	freed   [maxSets]int32
	waiting decide.Waiting
}

// release is the part of the ledger that ends with a release.
type release struct {
	// since is its first number.
	since    int64
	promoted bool
	// entered is the revision of the datacenter whose steps have begun.
	entered  string
	attempts [maxTemplates + 1][maxNodes]attempt
}

// poll is when Weir asked the nodes, and whether the pod that it took down was ready then.
type poll struct {
	at    time.Time
	ready bool
	// alone is true if the other nodes were scaled away, so that nobody could be asked about them.
	alone bool
}

// maxSilence is how long ago the last message between two nodes may be if they count as connected.
const maxSilence = 90 * time.Second

// takenDown checks that a node may go down because of Weir.
func (w *World) takenDown(node int, by string) {
	l := &w.ledger
	if !w.isRestarting(node) {
		w.Violate("K3", "%s takes down %s, which no record names", by, w.podName(node))
		return
	}
	if !w.pods.Live()[node].ready {
		return
	}
	l.restarts++
	for other := range w.places {
		if l.fallen[other] && other != node && !w.restartsWith(node, other) && (w.sets.Live()[w.places[other].set].replicas > 0 || !w.exempt(scaledDown)) {
			w.Violate("K1", "%s takes down %s while %s is not back", by, w.podName(node), w.podName(other))
		}
	}
	l.fallen[node] = true
	w.checkRanges(node, by)
	w.checkRing(node, by)
}

// checkRing checks that whatever is wrong with the ring when a node goes down is too recent for
// Weir to have seen it.
func (w *World) checkRing(node int, by string) {
	last := w.ledger.polls[node]
	unseen := func(since time.Time, delay time.Duration) bool {
		return last.at.Sub(since) <= delay && w.exempt(lateFailure) || !last.ready && w.exempt(lateRecovery) || last.alone && w.exempt(requested)
	}
	purpose := w.restartIn(w.status(), node).Purpose
	for i := range w.places {
		if c := &w.nodes[i]; i != node && !c.up && !w.restartsWith(node, i) && !unseen(c.downAt, ring.Normal.Answer) {
			w.Violate("K5", "%s takes down %s although %s was down before the last poll", by, w.podName(node), w.podName(i))
		}
		for j := range i {
			if w.cut[i][j] && !w.isExcused(i, node, purpose) && !w.isExcused(j, node, purpose) && !unseen(w.cutAt[i][j], maxSilence) {
				w.Violate("K5", "%s takes down %s although %s and %s were cut off before the last poll", by, w.podName(node), w.podName(i), w.podName(j))
			}
		}
	}
}

// isExcused reports whether a node may be silent or cut off while one restarts, which may be itself.
func (w *World) isExcused(i, node int, purpose v1alpha1.RestartPurpose) bool {
	if i != node {
		return w.restartsWith(node, i)
	}
	return purpose == v1alpha1.RestartRequest && w.exempt(requested) || purpose == v1alpha1.RestartTakeBack && w.exempt(ownFault)
}

// raised notes the poll on which a write is based that may take a node down.
func (w *World) raised(s *shell, node int) {
	w.ledger.polls[node] = poll{s.answers.asked, s.readPods[node].ready, w.isAlone(s, node)}
}

// isAlone reports whether a user wants a restart or a rollback of the only node that is left, which does not
// answer, and has allowed every keyspace to become unavailable.
func (w *World) isAlone(s *shell, node int) bool {
	left := 0
	for i := range w.nsets {
		left += int(s.readSets[i].replicas)
	}
	r := w.restartIn(&s.record, node)
	return left == 1 && w.cfg.Allow && r != nil && (r.Purpose == v1alpha1.RestartRequest || r.Purpose == v1alpha1.RestartTakeBack) &&
		!s.ring.Find(r.Datacenter, r.Pod).IsUp()
}

// deleted checks the deletion of a pod by Weir.
func (w *World) deleted(s *shell, node int, p *pod) {
	if seen := &s.readPods[node]; w.isRestarting(node) && !seen.ready && !seen.cannotStart() {
		switch {
		case p.template != templateNamed(w.restartIn(&s.record, node).Revision) && w.exempt(wrongTemplate):
		case (p.requested || w.ledger.retriedPod[node] == podUID(p.uid)) && w.exempt(requested):
		default:
			w.Violate("K11", "%s ends the process of %s, which may still start", s.Term, w.podName(node))
		}
	}
	w.raised(s, node)
	w.takenDown(node, s.Term)
}

// recorded checks a record.
func (w *World) recorded(s *shell, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &w.ledger
	for i := range w.nsets {
		if w.allowed(i) > w.allowedIn(old, i) {
			l.withdrawn[i] = now.Record.Seq
		}
	}
	r, begins := now.Restarting, false
	if r != nil && !r.Cancelled {
		was := old.RestartOf(r.Datacenter, r.Pod)
		if begins = was == nil || was.Cancelled || r.Purpose != was.Purpose || r.Revision != was.Revision || !r.DownSince.Equal(&was.DownSince); begins {
			w.trackRack(s, now)
		}
	}
	w.trackRelease(s, old, now)
	w.trackFailures(s, old, now)
	w.checkFailure(s, old, now)
	w.checkRefusal(old, now)
	w.checkMissing(s, old)
	w.checkFreeze(old, now)
	w.checkVerdict(s, old, now)
	w.checkBetween(s, now, begins && r.Purpose == v1alpha1.RestartUpdate)
	if !begins {
		return
	}
	switch node := w.nodeOf(r.Datacenter, r.Pod); r.Purpose {
	case v1alpha1.RestartCure:
		l.cures++
		if !w.isApproved(v1alpha1.GateUnhealthy, now, r.DownSince.Add(-clockSkew)) {
			w.Violate("K10", "%s gets its cure without an approval from after it went down", r.Pod)
		}
	case v1alpha1.RestartUpdate:
		w.checkStep(s, node, now)
		w.checkVersion(s, node, now)
	default:
	}
}

// checkFailure checks that a release fails only because of a pod that cannot start, or its analysis.
// Otherwise its rollback would end a process that may still start.
func (w *World) checkFailure(s *shell, old, now *v1alpha1.CassandraRolloutStatus) {
	if !hasStopped(old, now) || now.Release.Cause != v1alpha1.CauseFailed || now.Release.Command.Action == v1alpha1.ActionAbort || s.verdict.Value == v1alpha1.VerdictFail {
		return
	}
	if stageOf(now) == v1alpha1.StageAborted && now.History[0].Refused {
		return // Nothing is rolled back.
	}
	if !slices.ContainsFunc(old.RestartingNodes(), func(r v1alpha1.RestartingNode) bool { return s.readPods[w.nodeOf(r.Datacenter, r.Pod)].cannotStart() }) {
		w.Violate("K11", "the release fails although its node may still start: %s", now.Release.Message)
	}
}

// checkMissing checks that a record keeps the way back of the sets that are deleted or scaled to zero.
func (w *World) checkMissing(s *shell, old *v1alpha1.CassandraRolloutStatus) {
	for i := range w.nsets {
		seen := &s.readSets[i]
		if seen.uid != 0 && seen.replicas > 0 {
			continue
		}
		was, is := w.knownIn(old, i), w.known(i)
		if was != nil && was.From != "" && templateNamed(was.From) != seen.update && (is == nil || is.From != was.From) {
			w.Violate("K15", "the old template of %s is forgotten, although its nodes are in the ring", w.setName(i))
		}
	}
}

// checkRaise checks a decision by which a node may go down that is up.
func (w *World) checkRaise(s *shell, d *decide.Decision) {
	for i := range d.Effects {
		e := &d.Effects[i]
		if e.Kind != decide.EffectRelease && (e.Kind != decide.EffectDeletePod || !e.Ready) {
			continue
		}
		if node := w.nodeOf(e.Datacenter, e.Pod); s.readPods[node].ready {
			w.checkPoll(s, node)
		}
	}
}

// checkPoll checks what the nodes said when one of them was chosen to go down.
func (w *World) checkPoll(s *shell, node int) {
	if slices.Contains(w.lost[:], true) {
		w.Violate("K5", "%s may restart although a region is lost", w.podName(node))
	}
	if c := &w.nodes[node]; c.bare && c.up && !c.deaf {
		w.Violate("K13", "%s may restart although it has a table without columns", w.podName(node))
	}
	if len(w.places) > 1 && w.isAlone(s, node) && w.exempt(requested) {
		return
	}
	var purpose v1alpha1.RestartPurpose
	if r := w.restartIn(&s.record, node); r != nil {
		purpose = r.Purpose
	}
	// The record that begins a rack is not written yet, so all its nodes have to be well.
	isExcused := func(i int) bool {
		return (i == node || w.restartIn(&w.owner.At(s.View[kindOwner]).Status, i) != nil) && w.isExcused(i, node, purpose)
	}
	here := 0
	for i, at := range w.places {
		if at.datacenter == w.places[node].datacenter && at.ordinal < int32(s.readSets[at.set].replicas) {
			here++
		}
		if s.answers.asked.Sub(s.answers.said[i]) > ring.Normal.Answer && !isExcused(i) {
			w.Violate("K5", "%s may restart although %s has not answered", w.podName(node), w.podName(i))
		}
		for j := range i {
			if silence := s.answers.asked.Sub(w.passedAt[i][j]); silence > maxSilence && !isExcused(i) && !isExcused(j) {
				w.Violate("K5", "%s may restart although nothing has passed between %s and %s for %s", w.podName(node), w.podName(i), w.podName(j), silence)
			}
		}
	}
	if factor := w.cfg.Factor; !w.cfg.Allow && min(factor, here)-1 <= factor/2 {
		w.Violate("K2", "without %s keyspace shop has %d replicas of %d", w.podName(node), min(factor, here)-1, factor)
	}
}

// CheckState checks what must be true in every state.
func (w *World) CheckState() {
	l, all := &w.ledger, w.sets.Live()
	for i := range w.places {
		if l.fallen[i] && w.nodes[i].up {
			l.fallen[i] = false
		}
	}
	if !w.owner.Live().exists || w.owner.Live().DeletionTimestamp != nil {
		return
	}
	for i := range w.nsets {
		switch s := &all[i]; {
		case s.uid == 0 || !s.labelled || s.partition >= decide.Held || s.partition >= w.allowed(i):
		case w.cfg.Mutant == NoPolicy: // It lowers partitions by definition, and has to be found by the harm.
		case s.loose && w.exempt(loosened):
		case s.stamp < l.withdrawn[i] && w.exempt(holdInFlight):
		default:
			w.Violate("K4", "the partition of %s is %d, and the record allows %d", w.setName(i), s.partition, w.allowed(i))
		}
	}
}

// checkRefusal checks that a release is refused only if all its templates have failed before, and
// nobody has asked for a retry.
func (w *World) checkRefusal(old, now *v1alpha1.CassandraRolloutStatus) {
	if !hasEnded(old, now) || !now.History[0].Refused {
		return
	}
	failed, untried := false, false
	for i := range w.nsets {
		was, is := w.knownIn(old, i), w.knownIn(now, i)
		again := was != nil && is != nil && was.FailedRevision != "" && was.FailedRevision == is.Revision
		failed, untried = failed || again, untried || !again && isChanged(is)
	}
	if !failed || untried || stageOf(old) == v1alpha1.StageAborted && isRetry(old, now) {
		w.Violate("K7", "release %d is refused, although a template may be tried", now.History[0].Number)
	}
}
