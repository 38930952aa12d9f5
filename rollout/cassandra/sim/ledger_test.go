package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
)

// ledger is what the invariants need to remember.
type ledger struct {
	records, writes, releases, restarts, cures, races, surprises, freezes int

	// fallen nodes went down because of Weir, and are not yet up again.
	fallen [maxNodes]bool
	// had is the template of each node's last pod.
	had [maxNodes]template
	// reached are the nodes to which a release has given each template.
	reached  [maxTemplates + 1][maxNodes]bool
	acquits  int
	curedIn  string // datacenter of the last cure
	number   int64
	tainted  [maxSets]bool     // somebody has given its pods templates by other means
	remade   [maxSets]bool     // its controller has forgotten the old template, and Weir has yet to see it
	steered  [maxSets]template // the last that Weir has written into its status
	freed    [maxSets]int32    // its version when its CassandraRollout, with the record, was deleted
	retried  bool              // the release got its number from a retry
	newHosts bool              // a volume was lost
	waiting  decide.Waiting
}

// pushed notes that a person has written a template: what failed may be tried once more.
func (w *World) pushed(_ int, t template) { w.ledger.reached[t] = [maxNodes]bool{} }

// scaled notes that a person has taken nodes away, or brought them back.
func (w *World) scaled(i int) {
	w.ledger.tainted[i] = true
	for o := range w.cfg.Nodes {
		w.ledger.fallen[w.first[i]+o] = false
	}
}

func (w *World) loosened(i int) { w.ledger.tainted[i] = true }
func (w *World) remade(i int)   { w.ledger.remade[i] = true }

// corrected notes that Weir has seen the sets that were made anew, and has nothing to correct.
// Nothing tells it which template a pod had that is gone.
func (w *World) corrected(s *shell, in *decide.Input, d *decide.Decision) {
	for i := range w.nsets {
		seen := &w.sets.At(s.View[kindSets])[i]
		if w.ledger.remade[i] && in.Fresh && !w.lost[w.datacenters[i]] && seen.uid == w.sets.Live()[i].uid && seen.observed >= seen.generation && seen.rv == w.sets.Live()[i].rv &&
			in.Rollout.Status.Restarting == nil && seen.partition >= decide.Held &&
			!slices.ContainsFunc(w.pods.At(s.View[kindPods])[w.first[i]:w.first[i]+w.cfg.Nodes], func(p pod) bool { return p.uid == 0 || p.terminating }) &&
			!slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Set != "" && w.setOf(e.Datacenter, e.Set) == i }) {
			w.ledger.remade[i] = false
		}
	}
}

// created checks which template a new pod has. seen is the set as its controller saw it.
func (w *World) created(node int, seen *set, t template) {
	l, i := &w.ledger, w.places[node].set
	before := l.had[node]
	l.had[node] = t
	if seen.loose && before != t {
		w.loosened(i)
	}
	if before == t || before == 0 || l.tainted[i] || l.remade[i] {
		return
	}
	st := w.status()
	if r := st.Restarting; r != nil && !w.isRestarting(node) && r.Purpose != v1alpha1.RestartUpdate && w.places[w.nodeOf(r.Datacenter, r.Pod)].set == i && seen.current == t {
		l.races++ // It was lost in the moment in which another pod of its set was to get its cure.
		return
	}
	if l.steered[i] == t && !w.isRestarting(node) && seen.current == t && !slices.ContainsFunc(w.pods.Live()[w.first[i]:w.first[i]+w.cfg.Nodes], func(p pod) bool { return p.uid != 0 && !p.terminating && p.template != t }) {
		l.races++ // All old pods were lost during a cure, so the set looks like one that is finished.
		return
	}
	k := w.known(i)
	if held := w.places[node].ordinal < seen.partition; held && t == seen.update && seen.current == w.sets.Live()[i].current && !w.isRestarting(node) && k != nil && templateNamed(k.From) != t {
		w.Violate("K4", "%s was held, and returns with the new template %s", w.podName(node), t)
	}
	// A node on its way to a cure may get its pod in the moment in which people end the release.
	late := w.isRestarting(node) && st.Restarting.Purpose == v1alpha1.RestartTakeBack
	if k != nil && !late && templateNamed(k.FailedRevision) == t && seen.stamp >= st.Record.ExposureSeq {
		w.Violate("K7", "%s starts with template %s, which has failed", w.podName(node), t)
	}
	if w.quality[t] != broken {
		return
	}
	l.reached[t][node] = true
	count := 0
	for _, one := range l.reached[t] {
		if one {
			count++
		}
	}
	if count > 1+l.acquits {
		w.Violate("K6", "template %s, which starts nowhere, reaches %d nodes", t, count)
	}
}

// takenDown checks that a node may go down because of Weir.
func (w *World) takenDown(node int, by string) {
	l := &w.ledger
	l.had[node] = w.pods.Live()[node].template
	if !w.isRestarting(node) {
		w.Violate("K3", "%s takes down %s, which no record names", by, w.podName(node))
	}
	if !w.pods.Live()[node].ready {
		return
	}
	l.restarts++
	for other := range w.places {
		if other != node && (!w.nodes[other].up || slices.Contains(w.cut[other][:], true)) {
			l.surprises++
			break
		}
	}
	for other := range w.places {
		if l.fallen[other] && other != node {
			w.Violate("K1", "%s takes down %s while %s is not back", by, w.podName(node), w.podName(other))
		}
	}
	l.fallen[node] = true
}

// deleted checks the deletion of a pod by Weir.
func (w *World) deleted(s *shell, node int, p *pod) {
	st := w.status()
	if r := st.Restarting; r != nil && !p.ready && p.failures < 3 && r.Attempt > 1 && r.Purpose != v1alpha1.RestartRequest &&
		st.Release.Cause != v1alpha1.CauseUserAbort && revisionNames[w.names[w.places[node].set]][p.template] == r.Revision {
		w.Violate("K11", "%s ends the process of %s, which may still start", s.Term, w.podName(node))
	}
	w.takenDown(node, s.Term)
}

// recorded checks a record.
func (w *World) recorded(s *shell, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &w.ledger
	if now.Release.Number != l.number {
		l.number, l.acquits = now.Release.Number, 0
		l.reached = [maxTemplates + 1][maxNodes]bool{}
		l.retried = now.Release.Command.Action != ""
		l.releases++
	}
	if old.Release.Cause == v1alpha1.CauseFailed && stageOf(old) == v1alpha1.StageRollingBack && stageOf(now) == v1alpha1.StageProgressing {
		l.acquits++
	}
	w.checkMissing(s, old)
	w.checkFreeze(old, now)
	w.checkVerdict(s, old, now)
	r, was := now.Restarting, old.Restarting
	same := r != nil && was != nil && r.Datacenter == was.Datacenter && r.Pod == was.Pod && r.Purpose == was.Purpose
	if was != nil && !same {
		if k := w.known(w.places[w.nodeOf(was.Datacenter, was.Pod)].set); k != nil && k.Revision != was.Revision {
			l.acquits++ // Its set has got a fix, so what failed there may be tried in another.
		}
	}
	if r == nil || same || r.Cancelled {
		return
	}
	node := w.nodeOf(r.Datacenter, r.Pod)
	switch r.Purpose {
	case v1alpha1.RestartCure:
		l.cures++
		if r.Datacenter != l.curedIn {
			// People have approved it for this datacenter, whatever became of it elsewhere.
			l.curedIn, l.reached = r.Datacenter, [maxTemplates + 1][maxNodes]bool{}
		}
		// What was approved before a retry counts for the same templates.
		if !l.retried && !w.hasApproval(v1alpha1.GateUnhealthy, now, r.DownSince.Add(-clockSkew)) {
			w.Violate("K10", "%s gets its cure without an approval from after it went down", r.Pod)
		}
		return
	case v1alpha1.RestartUpdate:
		w.checkGates(s, node, now)
		w.checkVersion(s, node, now)
	default:
	}
}

// checkMissing checks that a record keeps the way back of the sets that are deleted or scaled to zero.
func (w *World) checkMissing(s *shell, old *v1alpha1.CassandraRolloutStatus) {
	for i := range w.nsets {
		seen := &w.sets.At(s.View[kindSets])[i]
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
		if node := w.nodeOf(e.Datacenter, e.Pod); w.pods.At(s.View[kindPods])[node].ready {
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
	n, here := len(w.places), 0
	all := w.sets.At(s.View[kindSets])
	for i := range n {
		at := &w.places[i]
		if at.ordinal >= int32(all[at.set].replicas) {
			continue
		}
		if at.datacenter == w.places[node].datacenter {
			here++
		}
		if i == node {
			continue
		}
		if s.answers.asked.Sub(s.answers.said[i]) > ring.Normal.Answer {
			w.Violate("K5", "%s may restart although %s has not answered", w.podName(node), w.podName(i))
		}
		for j := range i {
			if j != node && w.places[j].ordinal < int32(all[w.places[j].set].replicas) && s.answers.asked.Sub(w.passedAt[i][j]) > 90*time.Second {
				w.Violate("K5", "%s may restart although nothing has passed between %s and %s for %s", w.podName(node), w.podName(i), w.podName(j), s.answers.asked.Sub(w.passedAt[i][j]))
			}
		}
	}
	if factor := w.cfg.Factor; !w.cfg.Allow && min(factor, here)-1 <= factor/2 {
		w.Violate("K2", "without %s keyspace shop has %d replicas of %d", w.podName(node), min(factor, here)-1, factor)
	}
}

// clockSkew is more than the clocks of two processes differ.
const clockSkew = 10 * time.Second

// hasApproval says whether somebody has approved a gate of the release in its datacenter, since a time.
func (w *World) hasApproval(name string, st *v1alpha1.CassandraRolloutStatus, since time.Time) bool {
	for _, a := range *w.approvals.Live() {
		if a.Spec.Action == v1alpha1.ActionApprove && a.Spec.Gate == name && a.Spec.Release == st.Release.Number && a.Spec.Revision == st.Release.Revision &&
			!a.CreationTimestamp.Time.Before(since) {
			return true
		}
	}
	return false
}

// checkGates checks that people have approved what goes on now.
func (w *World) checkGates(s *shell, node int, st *v1alpha1.CassandraRolloutStatus) {
	if action := st.Release.Command.Action; action == v1alpha1.ActionPromote || action == v1alpha1.ActionRetry {
		return // A retry goes on at the step where the release was, which people may have promoted to it.
	}
	all, pods := w.sets.At(s.View[kindSets]), w.pods.At(s.View[kindPods])
	updated, reverting, finished := 0, true, false
	for dc := range w.cfg.Datacenters {
		nodes, fresh, changed, untried := 0, 0, false, false
		for i := range w.places {
			at := &w.places[i]
			if at.datacenter != dc || at.ordinal >= int32(all[at.set].replicas) {
				continue
			}
			nodes++
			if pods[i].template == all[at.set].update && all[at.set].observed >= all[at.set].generation {
				fresh++
			}
			k := w.known(at.set)
			if !w.ledger.tainted[at.set] && k != nil && k.From != "" && k.From != k.Revision {
				changed, untried = true, untried || k.FailedRevision != k.Revision
			}
		}
		if dc == w.places[node].datacenter {
			updated, reverting = fresh, !untried
		} else if changed && nodes > 0 && nodes == fresh {
			finished = true
		}
	}
	if reverting {
		return
	}
	if len(w.cfg.Steps) > 0 && w.cfg.Steps[0].Gates != nil && len(w.cfg.Steps[0].Gates.Approvals) > 0 && updated > 0 && !w.hasApproval("first", st, time.Time{}) {
		w.Violate("K10", "%s goes on without the approval first", w.podName(node))
	}
	if w.cfg.Between != nil && updated == 0 && finished && !w.hasApproval(w.cfg.Between.Approvals[0].Name, st, time.Time{}) {
		w.Violate("K10", "%s begins its datacenter without the approval between datacenters", w.podName(node))
	}
}

// CheckState checks what must be true in every state.
func (w *World) CheckState() {
	l, all, seq := &w.ledger, w.sets.Live(), w.status().Record.ExposureSeq
	for i := range w.places {
		if l.fallen[i] && w.nodes[i].up {
			l.fallen[i] = false
		}
	}
	if !w.owner.Live().exists || w.owner.Live().DeletionTimestamp != nil {
		return
	}
	for i := range w.nsets {
		if s := &all[i]; s.uid != 0 && s.labelled && !s.loose && w.cfg.Mutant != NoPolicy && s.stamp >= seq && s.partition < w.allowed(i) {
			w.Violate("K4", "the partition of %s is %d, and the record allows %d", w.setName(i), s.partition, w.allowed(i))
		}
	}
}

// CheckRest checks what must be true when nothing moves any more.
func (w *World) CheckRest() {
	o, all, pods := w.owner.Live(), w.sets.Live(), w.pods.Live()
	if !o.exists {
		for i := range w.nsets {
			if all[i].uid != 0 && all[i].labelled {
				w.Violate("L1", "%s is still held, and its CassandraRollout is gone", w.setName(i))
			}
		}
		return
	}
	if slices.Contains(w.lost[:], true) {
		if why := w.ledger.waiting; why.Reason != decide.WaitRegion {
			w.Violate("L1", "a region is lost, and the reason is %s: %s", why.Reason, why.Message)
		}
		return
	}
	if o.DeletionTimestamp != nil {
		w.Violate("L1", "the CassandraRollout does not go")
	}
	st, stage, why := &o.Status, stageOf(&o.Status), w.ledger.waiting
	trouble := w.trouble()
	for i := range w.nsets {
		if s := &all[i]; s.uid != 0 && s.partition < w.allowed(i) {
			w.Violate("L1", "%s is not held at rest", w.setName(i))
		}
	}
	truth := true
	switch why.Reason {
	case decide.WaitNothing:
		truth = stage == v1alpha1.StageIdle
	case decide.WaitRevert:
		truth = stage == v1alpha1.StageAborted
	case decide.WaitPaused:
		truth = o.Spec.Paused
	case decide.WaitApproval:
	case decide.WaitReason(gate.WaitMissingData):
		truth = w.blind
	case decide.WaitWorkload:
		truth = slices.ContainsFunc(pods[:], func(p pod) bool { return p.terminating })
	case decide.WaitProblem:
		truth = w.isStopped()
	case decide.WaitRing, decide.WaitHeld, decide.WaitBack:
		truth = trouble != "" || strings.HasPrefix(why.Short, "a fix in") && w.hasFailedTemplate()
	default:
		truth = false
	}
	if !truth {
		w.Violate("L1", "at rest in %s with the reason %s (%s), and the trouble is %q", stage, why.Reason, why.Message, trouble)
	}
	if st.Restarting != nil && trouble == "" {
		w.Violate("L1", "%s is restarting at rest", st.Restarting.Pod)
	}
	for i := range w.places {
		s, p := &all[w.places[i].set], &pods[i]
		if s.uid == 0 || p.uid == 0 || p.ready || p.template == s.update || !w.starts(i, s.update) || w.nodes[i].cordoned || p.terminating || why.Short == "a supported version" {
			continue
		}
		k := w.known(w.places[i].set)
		if st.Restarting == nil && k.FailedRevision != k.Revision && !w.starts(i, p.template) && stage != v1alpha1.StageAborted && why.Reason != decide.WaitApproval && why.Reason != decide.WaitPaused && why.Reason != decide.WaitProblem {
			w.Violate("L1", "%s is down, and its new template would cure it; the reason is %s: %s", w.podName(i), why.Reason, why.Message)
		}
	}
}

// isStopped says whether a set is gone, or has no pods.
func (w *World) isStopped() bool {
	for i := range w.nsets {
		if s := &w.sets.Live()[i]; s.replicas == 0 || s.uid == 0 {
			return true
		}
	}
	return false
}

// trouble is something that keeps a node from restarting, for a true reason.
func (w *World) trouble() string {
	if !w.cfg.Allow && min(w.cfg.Factor, w.cfg.Racks*w.cfg.Nodes)-1 <= w.cfg.Factor/2 {
		return "quorum"
	}
	if w.isStopped() {
		return "a set without pods"
	}
	if w.ledger.newHosts {
		return "a lost volume"
	}
	for i := range w.places {
		switch c := &w.nodes[i]; {
		case !c.up:
			return w.podName(i) + " is down"
		case c.deaf:
			return w.podName(i) + " does not answer"
		case c.cordoned:
			return w.podName(i) + " is cordoned"
		case c.rewritten && w.quality[w.sets.Live()[w.places[i].set].template] != rewriting:
			return w.podName(i) + " cannot go back"
		}
		for j := range w.places {
			if w.cut[i][j] {
				return w.podName(i) + " is cut off from " + w.podName(j)
			}
		}
	}
	return w.upgradeTrouble()
}

// hasFailedTemplate says whether a set still has a template that has failed.
func (w *World) hasFailedTemplate() bool {
	for i := range w.nsets {
		if k := w.known(i); k != nil && templateNamed(k.FailedRevision) == w.sets.Live()[i].template {
			return true
		}
	}
	return false
}
