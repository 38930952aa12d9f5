package sim

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest"
	"github.com/weir-dev/weir/rollout/statustest"
)

// reconciler models one controller process. Its knowledge of the ring is lost when it crashes.
type reconciler struct {
	*faults.Process
	env     *environment
	ring    *ring.Ring
	answers answers

	sets     [maxSets]decide.Set
	pods     [maxNodes]decide.Pod
	decision decide.Decision
	wait     v1alpha1.WaitStatus
	verdict  gate.Verdict
	freezes  gate.Freezes
	// readSets and readPods are the objects that the decision is based on. status lists the nodes that
	// it restarts.
	readSets sets
	readPods pods
	status   v1alpha1.CassandraRolloutStatus
	// at and seq are the owner's resourceVersion and status sequence number that effects are based on.
	at     faults.Version
	seq    int64
	effect int
	// rv is the resourceVersion that Check read for the current effect's object.
	rv int32
	// quiet counts consecutive reconciles that changed nothing. Polling backs off as it grows.
	quiet int
	last  faults.View
	// idleAt is the time of the last reconcile, if it read live and found nothing to do.
	idleAt time.Time
	// polledInRecovery, polledPods and polledSets describe the environment at the last poll.
	polledInRecovery       bool
	polledPods, polledSets faults.Version
}

// maxQuiet is the number of unchanged polls after which polling stops until the next event.
const maxQuiet = 7

func (s *reconciler) Exists(v faults.Version) bool { return s.env.owner.At(v).exists }
func (s *reconciler) Reads(faults.Kind) bool       { return true }
func (s *reconciler) More() bool                   { return s.effect < len(s.decision.Effects) }

// Decide calls the core. On a live read, it polls all nodes first.
func (s *reconciler) Decide(fresh bool) faults.Step {
	env := s.env
	o := env.owner.At(s.View[kindOwner])
	if !o.exists {
		s.WakeAt = time.Time{}
		return faults.Resting
	}
	due := env.Now.Sub(s.answers.asked) >= 5*time.Second || env.Calm && env.Now.After(s.answers.asked)
	if env.cfg.Fast && s.idleAt.Equal(env.Now) && s.View == s.last && s.polledInRecovery == env.Calm {
		return faults.Resting // The input is unchanged.
	}
	if !fresh && env.Calm && (due || env.cfg.Fast) {
		return faults.Reading // Most reconciles are triggered by a poll.
	}
	if fresh {
		if env.Now.Sub(s.answers.asked) > time.Minute {
			s.quiet = min(s.quiet, 2) // It takes two polls to show that nodes are connected.
		}
		// In the recovery phase, responses change only if time passes or a pod or StatefulSet changes.
		if !env.cfg.Fast || !s.polledInRecovery || due || s.polledPods != env.pods.Head() || s.polledSets != s.View[kindSets] {
			s.ring.Update(s.mutatePoll(s.pollNodes()))
		}
		s.polledInRecovery, s.polledPods, s.polledSets = env.Calm, env.pods.Head(), s.View[kindSets]
	}
	in := s.observe(o, fresh)
	s.freezes = in.Freezes
	env.mutateInput(&in)
	d := decide.Decide(in)
	if env.Seed%64 == 0 && env.cfg.Mutant == None {
		env.checkTwice(&in, &d)
	}
	if d.ReadLive {
		if fresh {
			env.Violate("shape", "a decision on live reads asks for live reads")
			return faults.Resting
		}
		return faults.Reading
	}
	s.ring.Probed(d.Probes, env.Now) // Simulated nodes refuse probes, which gives the least evidence.
	env.mutateDecision(&in, &d)
	status := cmp.Or(d.Status, &o.Status)
	s.status.Restarting, s.status.RestartingWith = status.Restarting, status.RestartingWith
	s.readSets, s.readPods = *env.sets.At(s.View[kindSets]), *env.pods.At(s.View[kindPods])
	env.checkRestartEffects(s, &d)
	env.closeWindows(s, &in, &d)
	env.noteIdlePoll(s, &in, &d)
	s.decision, s.effect, s.at, s.seq = d, 0, s.View[kindOwner], o.Status.Record.Seq
	s.WakeAt = d.WakeAt
	if s.Process == env.Leader {
		env.ledger.waiting = d.Waiting
	}
	if d.Status == nil && len(d.Effects) == 0 && s.View == s.last {
		s.quiet++
	} else {
		s.quiet = 0
	}
	s.last, s.idleAt = s.View, time.Time{}
	if fresh && d.Status == nil && len(d.Effects)+len(d.Answers) == 0 {
		s.idleAt = env.Now
	}
	if d.Status == nil && len(d.Effects) == 0 {
		if env.Tracing() {
			env.Log("%s waits (%s): %s", s.Term, d.Waiting.Reason, d.Waiting.Message)
		}
	}
	if s.quiet < maxQuiet && (!env.cfg.Fast || needsPolls(&in, &d)) {
		poll := s.Clock().Add(10 * time.Second << min(2, max(0, s.quiet-2)))
		if s.WakeAt.IsZero() || poll.Before(s.WakeAt) {
			s.WakeAt = poll
		}
	}
	if !fresh && due {
		s.WakeLive() // Make the next reconcile poll.
	}
	if d.Status != nil {
		return faults.Recording
	}
	s.wait = d.Wait
	return faults.Checking
}

// needsPolls returns false if only a user or a timer can end the wait.
func needsPolls(in *decide.Input, d *decide.Decision) bool {
	switch st := &in.Rollout.Status; d.Waiting.Reason {
	case decide.WaitNothing, decide.WaitRevert, decide.WaitPaused, decide.WaitFrozen, decide.WaitSettle, decide.WaitApproval, decide.WaitRegion, decide.WaitHold:
		isStopping := func(s decide.Set) bool { // The node may still answer, and so not count as down yet.
			return slices.ContainsFunc(s.Pods, func(p decide.Pod) bool { return p.Terminating })
		}
		return len(st.Ill) > 0 || st.Restarting != nil || decide.IsAnalysed(&in.Rollout.Spec, st) || slices.ContainsFunc(in.Sets, isStopping)
	default:
		return true
	}
}

// images holds the image of each template.
var images = func() (names [maxTemplates + 1]string) {
	for t := range names {
		names[t] = "cassandra:v" + template(t).String()
	}
	return names
}()

// observe builds the core's input from the versions in s.View.
func (s *reconciler) observe(o *owner, fresh bool) decide.Input {
	env := s.env
	all, pods := env.sets.At(s.View[kindSets]), env.pods.At(s.View[kindPods])
	used, count := 0, 0
	for i := range env.nsets {
		one := &all[i]
		if one.uid == 0 || env.lost[env.datacenters[i]] {
			continue
		}
		first := used
		for o := range env.cfg.Nodes {
			node := env.first[i] + o
			p := &pods[node]
			if p.uid == 0 {
				continue
			}
			trouble := ""
			if p.cannotStart() {
				trouble = "its container has ended 3 times"
			}
			s.pods[used] = decide.Pod{
				Name: podNames[env.names[i]][o], UID: podUID(p.uid), Ordinal: int32(o), Revision: revisionNames[env.names[i]][p.template], Ready: p.ready,
				Terminating: p.terminating, Stamp: p.token, CannotStart: trouble, RestartRequested: p.requested, Major: env.tag(p.template),
				CreatedAt: p.createdAt, StartedAt: p.startedAt, Exit: p.exit(), SidecarExit: decide.Exit{Container: sidecar, Ended: p.sidecarExitedAt},
				Restarts: p.exits,
			}
			used++
		}
		label := ""
		if one.labelled {
			label = "shop"
		}
		s.sets[count] = decide.Set{
			Datacenter: datacenterNames[env.datacenters[i]], Name: env.setName(i), UID: podUID(one.uid), Replicas: int32(one.replicas), Partition: one.partition,
			Parallel: env.cfg.Parallel, Observed: one.observed >= one.generation, CurrentRevision: revisionNames[env.names[i]][one.current],
			UpdateRevision: revisionNames[env.names[i]][one.update], Stamp: one.token, Label: label, Pods: s.pods[first:used], Major: env.tag(one.template),
			ChangedAt: one.pushedAt, Unheld: env.sharedConfig(),
		}
		s.sets[count].Diff = v1alpha1.TemplateChange{Fields: images[one.template], Values: images[one.template]}
		s.sets[count].Operated, s.sets[count].SameVersion = env.cfg.Operator, env.sameVersion(i, one.update)
		s.sets[count].Change.Images = v1alpha1.Images{Stable: images[one.current], Canary: images[one.update]}
		if set := &s.sets[count]; env.cfg.Checksums {
			set.Diff, set.Change.Images = v1alpha1.TemplateChange{Fields: "checksum", Values: set.Datacenter + one.template.String()}, v1alpha1.Images{}
		}
		env.describeFields(&s.sets[count], i, one, &o.Status)
		if env.cfg.ConfigHasChecksum {
			s.sets[count].EditedConfig = sharedConfig
		}
		if env.cfg.ChangesSidecar {
			s.sets[count].ChangedContainers = []string{sidecar}
		}
		count++
	}
	return decide.Input{
		Now: s.Clock(), Fresh: fresh, Rollout: &o.CassandraRollout, Sets: s.sets[:count], Ring: s.ring,
		Approvals: *env.approvals.At(s.View[kindApprovals]), Problems: env.problems(s.sets[:count]), Verdict: s.analyze(o),
		Freezes: env.freezes, LastWait: s.wait, Memories: env.memories, Job: env.readJob(&o.Status),
	}
}

// Record writes the status, by compare-and-swap.
func (s *reconciler) Record() bool {
	env := s.env
	if env.owner.Head() != s.at && env.cfg.Mutant != NoCAS || !env.owner.Live().exists {
		env.Log("%s: conflict on the status", s.Term)
		return false
	}
	if env.Tracing() || env.Seed%101 == 0 {
		written := env.owner.Live().CassandraRollout
		written.Status = *s.decision.Status
		if err := (statustest.Sample{Now: s.Clock(), Ring: &written}).Check(); err != nil {
			env.Violate("shape", "%v", err)
		}
		if err := simtest.CheckRingStatus(s.decision.Status); err != nil {
			env.Violate("shape", "the API server would refuse the status: %v", err)
		}
	}
	old := env.owner.Live().Status
	o := env.owner.Next()
	o.Status, s.wait = *s.decision.Status, s.decision.Wait
	s.at, s.seq = env.owner.Head(), o.Status.Record.Seq
	env.ledger.statusUpdates++
	env.logStatus(s, &o.Status)
	env.recorded(s, &old, &o.Status)
	return true
}

// Check reads the object of the current effect, and reports whether its preconditions hold.
func (s *reconciler) Check() bool {
	env, e := s.env, &s.decision.Effects[s.effect]
	met := s.meets(e)
	if env.owner.Head() != s.at && env.cfg.Mutant != NoConfirm && env.cfg.Mutant != NoToken {
		env.Log("%s: %s is based on a stale status", s.Term, effectName(e.Kind))
		return false // This check follows the read, so any later change makes the write fail.
	}
	if !met {
		env.Log("%s: %s is not possible any more", s.Term, effectName(e.Kind))
	}
	return met
}

// meets reports whether the preconditions of e hold, and saves the object's resourceVersion.
func (s *reconciler) meets(e *decide.Effect) bool {
	env := s.env
	if e.Kind == decide.EffectAddFinalizer || e.Kind == decide.EffectRemoveFinalizer || e.Kind == decide.EffectStartJob {
		return true
	}
	i := env.setOf(e.Datacenter, e.Set)
	one := &env.sets.Live()[i]
	s.rv = one.rv
	if one.uid == 0 || env.lost[env.datacenters[i]] {
		return false
	}
	fenced := env.cfg.Mutant != NoToken
	if e.Pod != "" && e.Kind != decide.EffectRelease {
		p := &env.pods.Live()[env.nodeOf(e.Datacenter, e.Pod)]
		s.rv = p.rv
		if podUID(p.uid) != e.UID || fenced && p.token > s.seq {
			return false
		}
		if e.Kind == decide.EffectFencePod {
			return true
		}
		next := one.update
		if env.places[env.nodeOf(e.Datacenter, e.Pod)].ordinal < one.partition {
			next = one.current
		}
		return p.ready == e.Ready && !p.terminating && one.observed >= one.generation && (e.Revision == "" || revisionNames[env.names[i]][next] == e.Revision)
	}
	if fenced && one.token > s.seq {
		return false
	}
	switch e.Kind {
	case decide.EffectSetRevision:
		return one.partition >= decide.Held
	case decide.EffectRelease:
		node := env.nodeOf(e.Datacenter, e.Pod)
		if one.observed < one.generation || revisionNames[env.names[i]][one.update] != e.Revision || one.partition < e.Partition {
			return false
		}
		for o := e.Partition; o < int32(one.replicas); o++ {
			p := &env.pods.Live()[env.first[i]+int(o)]
			if env.first[i]+int(o) == node {
				if podUID(p.uid) != e.UID || p.terminating {
					return false
				}
			} else if o > e.Partition+e.Above && revisionNames[env.names[i]][p.template] != e.Revision {
				return false
			}
		}
	default:
	}
	return true
}

// Write performs an effect, by compare-and-swap.
func (s *reconciler) Write() bool {
	env, e := s.env, &s.decision.Effects[s.effect]
	if !s.write(e) {
		env.Log("%s: conflict on %s", s.Term, effectName(e.Kind))
		return false
	}
	if env.Tracing() {
		env.Log("%s does %s", s.Term, env.describe(e))
	}
	env.ledger.writes++
	s.effect++
	return true
}

func (s *reconciler) write(e *decide.Effect) bool {
	env := s.env
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		return s.writeFinalizer(e.Kind == decide.EffectAddFinalizer)
	case decide.EffectStartJob:
		env.startJob(s)
		s.WakeLive() // The reconciler polls the Job.
		return true
	case decide.EffectDeletePod, decide.EffectFencePod:
		node := env.nodeOf(e.Datacenter, e.Pod)
		p := &env.pods.Live()[node]
		if podUID(p.uid) != e.UID || p.rv != s.rv && env.cfg.Mutant != NoCAS {
			return false
		}
		if e.Kind == decide.EffectFencePod {
			n := &env.pods.Next()[node]
			n.rv++
			n.token = s.seq
			return true
		}
		env.deleted(s, node, p)
		before := env.ledger.ended[node]
		isStray := !p.ready && p.template != before.template && e.Revision == revisionNames[env.names[env.places[node].set]][before.template]
		env.endPod(node)
		if isStray { // A pod that got the wrong template says nothing about the one that keeps failing.
			env.ledger.ended[node] = before
		}
		return true
	default:
	}
	i := env.setOf(e.Datacenter, e.Set)
	if one := &env.sets.Live()[i]; one.uid == 0 || one.rv != s.rv && env.cfg.Mutant != NoCAS {
		return false
	}
	one := &env.sets.Next()[i]
	one.rv++
	one.token = max(one.token, s.seq)
	before := one.partition
	switch e.Kind {
	case decide.EffectHold:
		one.labelled = true
		if one.partition < e.Partition {
			one.partition = decide.Held
		}
	case decide.EffectRelease:
		one.partition, one.partitionReset = e.Partition, false
		for above := range int(e.Above) + 1 {
			env.notePoll(s, env.nodeOf(e.Datacenter, e.Pod)+above)
		}
	case decide.EffectSetRevision:
		one.current = templateNamed(e.Revision)
		env.wroteRevision(s, i, one.current)
	case decide.EffectFree:
		one.labelled, one.partitionReset = false, true // The StatefulSet controller takes over.
		env.ledger.freed[i] = one.rv
		if env.allNew(i) {
			one.partition = 0
		}
	default:
	}
	if one.partition != before {
		one.generation++
		one.partitionReset = one.partitionReset && (one.partition < before || e.Kind == decide.EffectFree)
	}
	return true
}

// allNew reports whether all pods of StatefulSet i have its newest template.
func (env *environment) allNew(i int) bool {
	one := &env.sets.Live()[i]
	for o := range int(one.replicas) {
		if p := &env.pods.Live()[env.first[i]+o]; p.uid == 0 || p.template != one.template {
			return false
		}
	}
	return true
}

func (s *reconciler) writeFinalizer(add bool) bool {
	env := s.env
	if env.owner.Head() != s.at {
		return false
	}
	o := env.owner.Next()
	o.Finalizers = nil
	if add {
		o.Finalizers = []string{v1alpha1.Finalizer}
	} else if o.DeletionTimestamp != nil {
		o.exists = false
	}
	s.at = env.owner.Head()
	s.Wrote()
	return true
}

// Finish updates the status of the Approvals that the decision has answered.
func (s *reconciler) Finish() {
	env := s.env
	if len(s.decision.Answers) == 0 {
		return
	}
	out := append([]v1alpha1.Approval(nil), *env.approvals.Live()...)
	for _, answer := range s.decision.Answers {
		for i := range out {
			if out[i].UID == answer.UID {
				status := metav1.ConditionFalse
				if answer.Counted {
					status = metav1.ConditionTrue
				}
				out[i].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAccepted, Status: status, Reason: answer.Reason, Message: answer.Message}}
				env.Log("%s answers %s: %s", s.Term, out[i].Name, answer.Reason)
			}
		}
	}
	*env.approvals.Next() = out
}
