package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Decide says what to record and to do, given what was observed. It is pure: equal inputs
// give equal decisions, and the input is not changed.
func Decide(in Input) Decision {
	d := newDecider(&in)
	d.run()
	return d.decision()
}

// decider is one decision in the making.
type decider struct {
	in *Input
	// old is the status as it was read; st is the one to be recorded. They are the same object
	// until the first change.
	old, st *v1alpha1.CassandraRolloutStatus
	// nodes are the pods that the sets ought to have, in the order of the sets, and in each by
	// ordinal from the highest: the order in which nodes restart.
	nodes    []node
	waits    Waits
	deleting bool
	// approvals are those of the release and the datacenter that it is in, and heard those that
	// it had when it was read.
	approvals, heard gate.Approvals

	effects []Effect
	events  []Event
	probes  []ring.Probe
	waiting Waiting
	wakeAt  time.Time
	gates   []gate.Gate
	// problems are those of the input, and those found here.
	problems []Problem
	// missing are the sets on record that are gone, or stopped with an unreleased template.
	missing []setName
	// scaledToZero is true if any of them is stopped.
	scaledToZero bool
}

func newDecider(in *Input) *decider {
	st := &in.Rollout.Status
	d := &decider{in: in, old: st, st: st, deleting: in.Rollout.DeletionTimestamp != nil, problems: in.Problems, waits: in.Waits.orUsual()}
	d.nodes = nodesOf(in)
	d.listen()
	d.heard = d.approvals
	return d
}

// run is one pass: first what holds nodes, then what may restart one.
func (d *decider) run() {
	d.adoptStamps()
	if d.deleting {
		d.planLeaving()
		if d.awaitWrites() || d.lost() != nil {
			d.display()
		}
		return
	}
	d.ensureFinalizer()
	d.noteRemovedApprovals()
	d.observe()
	d.watchMissing()
	d.watchRegions()
	d.guard()
	d.watchIll()
	if d.lost() != nil || len(d.missing) > 0 {
		d.planPartial()
	} else {
		d.plan()
	}
	d.sayRestart()
	d.adviseOnOperator()
	d.awaitWrites()
	d.display()
}

// awaitWrites says so, and is true, if the effects keep failing. It comes after the planner, so that
// they are tried again.
func (d *decider) awaitWrites() bool {
	if d.in.Failure == "" || len(d.effects) == 0 {
		return false
	}
	d.await(WaitHeld, "a write to succeed", "A write keeps failing, and Weir keeps trying it: "+d.in.Failure+".")
	d.problems = append([]Problem{{Reason: v1alpha1.ReasonBlocked, Message: d.waiting.Message}}, d.problems...)
	return true
}

// plan needs the sets of all datacenters.
func (d *decider) plan() {
	for {
		before := d.stage()
		d.planStage()
		if d.stage() == before {
			break // Else the next stage goes on in the same pass.
		}
	}
	d.endUpgrade()
}

// stage that the release is in.
func (d *decider) stage() v1alpha1.Stage {
	if s := d.st.Release.Stage; s != "" {
		return s
	}
	return v1alpha1.StageIdle
}

// planStage goes on with the release, or with what is left of it.
func (d *decider) planStage() {
	switch d.stage() {
	case v1alpha1.StageProgressing:
		d.planProgressing()
	case v1alpha1.StageRollingBack:
		d.planRollingBack()
	case v1alpha1.StageAborted:
		d.planAborted()
	default:
		d.planIdle()
	}
}

// decision turns the pass into its result. What rests on caches may only hold pods.
func (d *decider) decision() Decision {
	recorded := d.st != d.old
	answers := d.heard.Answers(&d.st.Release.ReleaseStatus)
	if !d.in.Fresh {
		holds := !slices.ContainsFunc(d.effects, func(e Effect) bool { return e.Kind != EffectHold })
		if recorded || !holds || len(answers) > 0 {
			return Decision{ReadLive: true, Waiting: Waiting{Reason: WaitLiveRead, Message: d.waiting.Message}}
		}
	}
	out := Decision{Waiting: d.waiting, WakeAt: d.wakeAt, Effects: d.effects, Answers: answers}
	if d.in.Fresh {
		out.Probes = d.probes
	}
	if recorded {
		out.Status, out.Events = d.st, d.events
	}
	return out
}

// edit gives the status to be changed: a copy, with the next number.
func (d *decider) edit() *v1alpha1.CassandraRolloutStatus {
	if d.st == d.old {
		st := *d.old
		st.Record.Seq++
		st.Datacenters = slices.Clone(st.Datacenters)
		for i := range st.Datacenters {
			st.Datacenters[i].StatefulSets = slices.Clone(st.Datacenters[i].StatefulSets)
		}
		if st.Restarting != nil {
			r := *st.Restarting
			st.Restarting = &r
		}
		st.RestartingWith, st.Ill = slices.Clone(st.RestartingWith), slices.Clone(st.Ill)
		d.st = &st
	}
	return d.st
}

// newestStamp is that of a CassandraRollout which was there before this one. Its writes have long
// ended, or they fail at the label that is gone.
func (d *decider) newestStamp() int64 {
	var newest int64
	for i := range d.in.Sets {
		newest = max(newest, d.in.Sets[i].Stamp)
		for j := range d.in.Sets[i].Pods {
			newest = max(newest, d.in.Sets[i].Pods[j].Stamp)
		}
	}
	return newest
}

// permit marks a change of what may go down. Whatever rests on an older record fails at an
// object that was stamped since.
func (d *decider) permit() *v1alpha1.CassandraRolloutStatus {
	st := d.edit()
	st.Record.ExposureSeq = st.Record.Seq
	return st
}

// permitFor is permit for a change to a restarting node, whose record it returns.
func (d *decider) permitFor(r *v1alpha1.RestartingNode) *v1alpha1.RestartingNode {
	return d.permit().RestartOf(r.Datacenter, r.Pod)
}

// do adds an effect, unless it is there already.
func (d *decider) do(e Effect) {
	if !slices.Contains(d.effects, e) {
		d.effects = append(d.effects, e)
	}
}

// await says why no further node restarts.
func (d *decider) await(reason WaitReason, short, message string) {
	d.waiting = Waiting{Reason: reason, Short: short, Message: message}
}

// awaitController waits until the StatefulSet controller has observed a set.
func (d *decider) awaitController(s *Set) {
	d.await(WaitWorkload, "the controller of StatefulSet "+s.Name, "The StatefulSet controller has not processed the latest change to "+s.Name+" ("+s.Datacenter+") yet.")
}

// awaitRing says what of the ring keeps the next node from restarting.
func (d *decider) awaitRing(o *ring.Obstacle, message string) {
	d.waiting = Waiting{Reason: WaitRing, Short: o.Short, Message: message, Since: o.Since}
	if d.probes == nil {
		d.probes = d.in.Ring.Probes(o)
	}
	if o.Lasting {
		d.waiting.Reason = WaitHeld
	}
}

// wake asks for another pass at t; the earliest wins.
func (d *decider) wake(t time.Time) {
	if t.After(d.in.Now) && (d.wakeAt.IsZero() || t.Before(d.wakeAt)) {
		d.wakeAt = t
	}
}

// event adds an event, which is sent only if the pass also records something.
func (d *decider) event(kind EventType, reason, action, message string) {
	d.events = append(d.events, Event{Type: kind, Reason: reason, Action: action, Message: words.Clip(words.Line(message), words.MaxNote)})
}

// reference is the CassandraRollout as commands take it.
func (d *decider) reference() string {
	return words.Reference(d.in.Rollout.Namespace, "wcr/"+d.in.Rollout.Name)
}
