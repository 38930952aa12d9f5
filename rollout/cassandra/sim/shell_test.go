package sim

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
)

// shell is what a process does in its passes. What it knows of the ring goes with it.
type shell struct {
	*faults.Process
	w       *World
	ring    *ring.Ring
	answers answers

	sets     [maxSets]decide.Set
	pods     [maxNodes]decide.Pod
	decision decide.Decision
	verdict  gate.Verdict
	// readSets and readPods are what the decision is based on, and record has the nodes that
	// restart by it.
	readSets sets
	readPods pods
	record   v1alpha1.CassandraRolloutStatus
	// at is the version of the owner that effects rest on, and seq its record.
	at     faults.Version
	seq    int64
	effect int
	// rv of the object that the effect in hand is about to write, as it was read.
	rv int32
	// quiet is how many passes in a row came to nothing: polls become rarer.
	quiet int
	last  faults.View
	// idleAt is the time of the last pass, if that read live and found nothing to do.
	idleAt time.Time
	// polledCalm, polledPods and polledSets describe the world at the last poll.
	polledCalm             bool
	polledPods, polledSets faults.Version
}

// maxQuiet is how many polls without any news there are before only events count.
const maxQuiet = 7

func (s *shell) Exists(v faults.Version) bool { return s.w.owner.At(v).exists }
func (s *shell) Reads(faults.Kind) bool       { return true }
func (s *shell) More() bool                   { return s.effect < len(s.decision.Effects) }

// Decide asks the core, after a poll of all nodes if it reads live.
func (s *shell) Decide(fresh bool) faults.Step {
	w := s.w
	o := w.owner.At(s.View[kindOwner])
	if !o.exists {
		s.WakeAt = time.Time{}
		return faults.Resting
	}
	due := w.Now.Sub(s.answers.asked) >= 5*time.Second || w.Calm && w.Now.After(s.answers.asked)
	if w.cfg.Brisk && s.idleAt.Equal(w.Now) && s.View == s.last && s.polledCalm == w.Calm {
		return faults.Resting // The same input again.
	}
	if !fresh && w.Calm && (due || w.cfg.Brisk) {
		return faults.Reading // Most passes come because of a poll.
	}
	if fresh {
		if w.Now.Sub(s.answers.asked) > time.Minute {
			s.quiet = min(s.quiet, 2) // One poll alone shows no pair.
		}
		// In the calm, nodes say nothing new unless time passes, or a pod or a set changes.
		if !w.cfg.Brisk || !s.polledCalm || due || s.polledPods != w.pods.Head() || s.polledSets != s.View[kindSets] {
			s.ring.Hear(s.mutatePoll(s.ask()))
		}
		s.polledCalm, s.polledPods, s.polledSets = w.Calm, w.pods.Head(), s.View[kindSets]
	}
	in := s.observe(o, fresh)
	w.mutateInput(&in)
	d := decide.Decide(in)
	if w.Seed%64 == 0 && w.cfg.Mutant == None {
		w.checkTwice(&in, &d)
	}
	if d.ReadLive {
		if fresh {
			w.Violate("shape", "a decision on live reads asks for live reads")
			return faults.Resting
		}
		return faults.Reading
	}
	s.ring.Probed(d.Probes, w.Now) // These nodes refuse probes, which gives the least evidence.
	w.mutateDecision(&in, &d)
	record := cmp.Or(d.Status, &o.Status)
	s.record.Restarting, s.record.RestartingWith = record.Restarting, record.RestartingWith
	s.readSets, s.readPods = *w.sets.At(s.View[kindSets]), *w.pods.At(s.View[kindPods])
	w.checkRaise(s, &d)
	w.closeWindows(s, &in, &d)
	s.decision, s.effect, s.at, s.seq = d, 0, s.View[kindOwner], o.Status.Record.Seq
	s.WakeAt = d.WakeAt
	if s.Process == w.Leader {
		w.ledger.waiting = d.Waiting
	}
	if d.Status == nil && len(d.Effects) == 0 && s.View == s.last {
		s.quiet++
	} else {
		s.quiet = 0
	}
	s.last, s.idleAt = s.View, time.Time{}
	if fresh && d.Status == nil && len(d.Effects)+len(d.Answers) == 0 {
		s.idleAt = w.Now
	}
	if d.Status == nil && len(d.Effects) == 0 {
		if w.Tracing() {
			w.Log("%s waits (%s): %s", s.Term, d.Waiting.Reason, d.Waiting.Message)
		}
	}
	if s.quiet < maxQuiet && (!w.cfg.Brisk || needsPolls(&in, &d)) {
		poll := s.Clock().Add(10 * time.Second << min(2, max(0, s.quiet-2)))
		if s.WakeAt.IsZero() || poll.Before(s.WakeAt) {
			s.WakeAt = poll
		}
	}
	if !fresh && due {
		s.WakeLive() // The next pass polls.
	}
	if d.Status != nil {
		return faults.Recording
	}
	return faults.Checking
}

// needsPolls is false while only people or the clock can end a wait.
func needsPolls(in *decide.Input, d *decide.Decision) bool {
	switch st := &in.Rollout.Status; d.Waiting.Reason {
	case decide.WaitNothing, decide.WaitRevert, decide.WaitPaused, decide.WaitSettle, decide.WaitApproval, decide.WaitRegion, decide.WaitHold:
		return len(st.Ill) > 0 || st.Restarting != nil || decide.IsAnalysed(&in.Rollout.Spec, st)
	default:
		return true
	}
}

// observe makes the input of a decision from what was read.
func (s *shell) observe(o *owner, fresh bool) decide.Input {
	w := s.w
	all, pods := w.sets.At(s.View[kindSets]), w.pods.At(s.View[kindPods])
	used, count := 0, 0
	for i := range w.nsets {
		one := &all[i]
		if one.uid == 0 || w.lost[w.datacenters[i]] {
			continue
		}
		first := used
		for o := range w.cfg.Nodes {
			node := w.first[i] + o
			p := &pods[node]
			if p.uid == 0 {
				continue
			}
			trouble := ""
			if p.cannotStart() {
				trouble = "its container has ended 3 times"
			}
			s.pods[used] = decide.Pod{
				Name: podNames[w.names[i]][o], UID: podUID(p.uid), Ordinal: int32(o), Revision: revisionNames[w.names[i]][p.template], Ready: p.ready,
				Terminating: p.terminating, Stamp: p.stamp, CannotStart: trouble, RestartRequested: p.requested, Major: w.tag(p.template),
			}
			used++
		}
		label := ""
		if one.labelled {
			label = "shop"
		}
		s.sets[count] = decide.Set{
			Datacenter: datacenterNames[w.datacenters[i]], Name: w.setName(i), UID: podUID(one.uid), Replicas: int32(one.replicas), Partition: one.partition,
			Parallel: w.cfg.Parallel, Observed: one.observed >= one.generation, CurrentRevision: revisionNames[w.names[i]][one.current],
			UpdateRevision: revisionNames[w.names[i]][one.update], Stamp: one.stamp, Label: label, Pods: s.pods[first:used], Major: w.tag(one.template),
		}
		count++
	}
	return decide.Input{
		Now: s.Clock(), Fresh: fresh, Rollout: &o.CassandraRollout, Sets: s.sets[:count], Ring: s.ring,
		Approvals: *w.approvals.At(s.View[kindApprovals]), Problems: w.problems(s.sets[:count]), Verdict: s.analyse(o),
	}
}

// Record writes the status, by compare-and-swap.
func (s *shell) Record() bool {
	w := s.w
	if w.owner.Head() != s.at && w.cfg.Mutant != NoCAS || !w.owner.Live().exists {
		w.Log("%s: conflict on the status", s.Term)
		return false
	}
	old := w.owner.Live().Status
	o := w.owner.Next()
	o.Status = *s.decision.Status
	s.at, s.seq = w.owner.Head(), o.Status.Record.Seq
	w.ledger.records++
	w.logRecord(s, &o.Status)
	w.recorded(s, &old, &o.Status)
	return true
}

// Check reads the object of an effect, and what must be true of it.
func (s *shell) Check() bool {
	w, e := s.w, &s.decision.Effects[s.effect]
	met := s.meets(e)
	if w.owner.Head() != s.at && w.cfg.Mutant != NoConfirm && w.cfg.Mutant != NoStamp {
		w.Log("%s: %s rests on an old record", s.Term, e.Kind)
		return false // Confirmed after the object was read: what changes later makes the write fail.
	}
	if !met {
		w.Log("%s: %s is not possible any more", s.Term, e.Kind)
	}
	return met
}

// meets says whether the precondition of an effect is met, and notes what was read.
func (s *shell) meets(e *decide.Effect) bool {
	w := s.w
	if e.Kind == decide.EffectAddFinalizer || e.Kind == decide.EffectRemoveFinalizer {
		return true
	}
	i := w.setOf(e.Datacenter, e.Set)
	one := &w.sets.Live()[i]
	s.rv = one.rv
	if one.uid == 0 || w.lost[w.datacenters[i]] {
		return false
	}
	fenced := w.cfg.Mutant != NoStamp
	if e.Pod != "" && e.Kind != decide.EffectRelease {
		p := &w.pods.Live()[w.nodeOf(e.Datacenter, e.Pod)]
		s.rv = p.rv
		if podUID(p.uid) != e.UID || fenced && p.stamp > s.seq {
			return false
		}
		if e.Kind == decide.EffectSealPod {
			return true
		}
		next := one.update
		if w.places[w.nodeOf(e.Datacenter, e.Pod)].ordinal < one.partition {
			next = one.current
		}
		return p.ready == e.Ready && !p.terminating && one.observed >= one.generation && (e.Revision == "" || revisionNames[w.names[i]][next] == e.Revision)
	}
	if fenced && one.stamp > s.seq {
		return false
	}
	switch e.Kind {
	case decide.EffectSetRevision:
		return one.partition >= decide.Held
	case decide.EffectRelease:
		node := w.nodeOf(e.Datacenter, e.Pod)
		if one.observed < one.generation || revisionNames[w.names[i]][one.update] != e.Revision || one.partition < e.Partition {
			return false
		}
		for o := e.Partition; o < int32(one.replicas); o++ {
			p := &w.pods.Live()[w.first[i]+int(o)]
			if w.first[i]+int(o) == node {
				if podUID(p.uid) != e.UID || p.terminating {
					return false
				}
			} else if o > e.Partition+e.Above && revisionNames[w.names[i]][p.template] != e.Revision {
				return false
			}
		}
	default:
	}
	return true
}

// Write performs an effect, by compare-and-swap.
func (s *shell) Write() bool {
	w, e := s.w, &s.decision.Effects[s.effect]
	if !s.write(e) {
		w.Log("%s: conflict on %s", s.Term, e.Kind)
		return false
	}
	if w.Tracing() {
		w.Log("%s does %s", s.Term, w.describe(e))
	}
	w.ledger.writes++
	s.effect++
	return true
}

func (s *shell) write(e *decide.Effect) bool {
	w := s.w
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		return s.writeFinalizer(e.Kind == decide.EffectAddFinalizer)
	case decide.EffectDeletePod, decide.EffectSealPod:
		node := w.nodeOf(e.Datacenter, e.Pod)
		p := &w.pods.Live()[node]
		if podUID(p.uid) != e.UID || p.rv != s.rv && w.cfg.Mutant != NoCAS {
			return false
		}
		if e.Kind == decide.EffectSealPod {
			n := &w.pods.Next()[node]
			n.rv++
			n.stamp = s.seq
			return true
		}
		w.deleted(s, node, p)
		w.endPod(node)
		return true
	default:
	}
	i := w.setOf(e.Datacenter, e.Set)
	if one := &w.sets.Live()[i]; one.uid == 0 || one.rv != s.rv && w.cfg.Mutant != NoCAS {
		return false
	}
	one := &w.sets.Next()[i]
	one.rv++
	one.stamp = max(one.stamp, s.seq)
	before := one.partition
	switch e.Kind {
	case decide.EffectHold:
		one.labelled = true
		if one.partition < e.Partition {
			one.partition = decide.Held
		}
	case decide.EffectRelease:
		one.partition, one.loose = e.Partition, false
		for above := range int(e.Above) + 1 {
			w.raised(s, w.nodeOf(e.Datacenter, e.Pod)+above)
		}
	case decide.EffectSetRevision:
		one.current = templateNamed(e.Revision)
		w.wroteRevision(s, i, one.current)
	case decide.EffectFree:
		one.labelled, one.loose = false, true // From now on it rolls natively.
		w.ledger.freed[i] = one.rv
		if w.allNew(i) {
			one.partition = 0
		}
	default:
	}
	if one.partition != before {
		one.generation++
		one.loose = one.loose && (one.partition < before || e.Kind == decide.EffectFree)
	}
	return true
}

// allNew says whether all pods of a set have its newest template.
func (w *World) allNew(i int) bool {
	one := &w.sets.Live()[i]
	for o := range int(one.replicas) {
		if p := &w.pods.Live()[w.first[i]+o]; p.uid == 0 || p.template != one.template {
			return false
		}
	}
	return true
}

func (s *shell) writeFinalizer(add bool) bool {
	w := s.w
	if w.owner.Head() != s.at {
		return false
	}
	o := w.owner.Next()
	o.Finalizers = nil
	if add {
		o.Finalizers = []string{v1alpha1.Finalizer}
	} else if o.DeletionTimestamp != nil {
		o.exists = false
	}
	s.at = w.owner.Head()
	s.Wrote()
	return true
}

// Finish ends the pass, and answers Approvals.
func (s *shell) Finish() {
	w := s.w
	if len(s.decision.Answers) == 0 {
		return
	}
	out := append([]v1alpha1.Approval(nil), *w.approvals.Live()...)
	for _, answer := range s.decision.Answers {
		for i := range out {
			if out[i].UID == answer.UID {
				status := metav1.ConditionFalse
				if answer.Counted {
					status = metav1.ConditionTrue
				}
				out[i].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAccepted, Status: status, Reason: answer.Reason, Message: answer.Message}}
				w.Log("%s answers %s: %s", s.Term, out[i].Name, answer.Reason)
			}
		}
	}
	*w.approvals.Next() = out
}
