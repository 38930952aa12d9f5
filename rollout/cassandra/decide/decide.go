package decide

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Decide returns the status to write and the effects to perform. It is deterministic and does not modify in.
func Decide(in Input) Decision {
	d := newDecider(&in)
	d.run()
	return d.decision()
}

// decider holds the state of one call to Decide.
type decider struct {
	in *Input
	// old is the status that was read, and st is the status to write. They are the same pointer until
	// the first call to edit.
	old, st *v1alpha1.CassandraRolloutStatus
	// nodes lists the expected pods in restart order: by StatefulSet, then by descending ordinal.
	nodes    []node
	waits    Waits
	deleting bool
	// approvals apply to the current release and datacenter. initialApprovals applied before this
	// decision changed the status.
	approvals, initialApprovals gate.Approvals

	effects []Effect
	events  []Event
	probes  []ring.Probe
	waiting wait
	wakeAt  time.Time
	gates   []gate.Gate
	// dated is the wait that display has found.
	dated v1alpha1.WaitStatus
	// problems holds in.Problems and any problems found since.
	problems []Problem
	// missing lists the recorded StatefulSets that are gone, or scaled to zero with an unreleased template.
	missing []setName
	// scaledToZero is true if a missing StatefulSet is scaled to zero.
	scaledToZero bool
	// queued is a hash of the templates that wait behind the release, if any. queueExpeditedBy is the user who
	// has just ended their wait.
	queued, queueExpeditedBy string
}

func newDecider(in *Input) *decider {
	st := &in.Rollout.Status
	d := &decider{in: in, old: st, st: st, deleting: in.Rollout.DeletionTimestamp != nil, problems: in.Problems, waits: in.Waits.withDefaults()}
	d.loadApprovals()
	d.hideRelabeled()
	d.queueTemplates()
	d.nodes = nodesOf(d.in)
	d.initialApprovals = d.approvals
	return d
}

// run makes the decision. It holds the StatefulSets before it plans any restart.
func (d *decider) run() {
	d.adoptTokens()
	if d.deleting {
		d.planDeletion()
		if d.awaitWrites() || d.waiting.reason != WaitDeletion {
			d.display()
		}
		return
	}
	d.ensureFinalizer()
	d.adoptMemories()
	d.adoptPosition()
	d.adoptResult()
	d.noteRemovedApprovals()
	d.observe()
	d.trackQueue()
	for i := range d.in.Sets {
		d.trackConfig(&d.in.Sets[i])
	}
	d.watchMissing()
	d.watchRegions()
	d.warnScaled()
	d.trackLostPods()
	d.trackFailedRollback()
	d.guard()
	d.trackDownNodes()
	d.trackLoads()
	if d.lost() != nil || len(d.missing) > 0 {
		d.planPartial()
	} else {
		d.plan()
	}
	d.describeRestart()
	d.adviseOnOperator()
	d.awaitReads()
	d.awaitWrites()
	d.display()
}

// awaitWrites reports whether the effects keep failing, and if so adds a problem. It runs after
// planning, so that the effects are still retried.
func (d *decider) awaitWrites() bool {
	if d.in.Failure == "" || len(d.effects) == 0 {
		return false
	}
	d.waiting = wait{
		reason: WaitWrite, short: "a write to succeed", summary: "A write keeps failing",
		detail: "Weir keeps trying it: " + d.in.Failure + ".", remedy: "Check admission webhooks and Weir's permissions.",
	}
	d.problems = append([]Problem{{Reason: v1alpha1.ReasonBlocked, Message: d.waiting.message()}}, d.problems...)
	return true
}

// plan runs stages until the stage stops changing. It needs the StatefulSets of all datacenters.
func (d *decider) plan() {
	for {
		before := d.stage()
		d.planStage()
		if d.stage() == before {
			break
		}
	}
	d.endUpgrade()
}

// stage returns the stage of the release, which defaults to Idle.
func (d *decider) stage() v1alpha1.Stage {
	return cmp.Or(d.st.Release.Stage, v1alpha1.StageIdle)
}

func (d *decider) planStage() {
	switch d.stage() {
	case v1alpha1.StageProgressing:
		d.planProgressing()
		d.showCrashes()
	case v1alpha1.StageRollingBack:
		d.planRollingBack()
	case v1alpha1.StageAborted:
		d.planAborted()
	default:
		d.planIdle()
	}
}

// decision returns the result. If the input is cached, anything other than holding a StatefulSet
// requires a live read first.
func (d *decider) decision() Decision {
	recorded := d.st != d.old
	answers := d.initialApprovals.Answers(&d.st.Release.ReleaseStatus)
	if !d.in.Fresh {
		holds := !slices.ContainsFunc(d.effects, func(e Effect) bool { return e.Kind != EffectHold })
		if recorded || !holds || len(answers) > 0 {
			return Decision{ReadLive: true, Waiting: Waiting{Reason: WaitLiveRead, Message: d.waiting.message()}}
		}
	}
	waiting := Waiting{Reason: d.waiting.reason, Short: d.waiting.short, Message: d.waiting.message(), Since: d.waiting.arose}
	out := Decision{Waiting: waiting, Wait: d.dated, WakeAt: d.wakeAt, Effects: d.effects, Answers: answers}
	if d.in.Fresh {
		out.Probes = d.probes
	}
	if recorded {
		out.Status, out.Events = d.st, d.events
	}
	return out
}

// edit returns a status that may be modified. The first call copies the status and increments its
// sequence number.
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

// highestToken returns the highest fencing token on any StatefulSet or pod. It may come from a deleted
// CassandraRollout, whose writes have either finished or fail because its label is gone.
func (d *decider) highestToken() int64 {
	var newest int64
	for i := range d.in.Sets {
		newest = max(newest, d.in.Sets[i].Stamp)
		for j := range d.in.Sets[i].Pods {
			newest = max(newest, d.in.Sets[i].Pods[j].Stamp)
		}
	}
	return newest
}

// permit is like edit, for a change to which nodes may go down. Writes based on an older status fail
// once their object has the new fencing token.
func (d *decider) permit() *v1alpha1.CassandraRolloutStatus {
	st := d.edit()
	st.Record.ExposureSeq = st.Record.Seq
	return st
}

// permitFor calls permit and returns the modifiable copy of r.
func (d *decider) permitFor(r *v1alpha1.RestartingNode) *v1alpha1.RestartingNode {
	return d.permit().RestartOf(r.Datacenter, r.Pod)
}

// do adds an effect unless it is a duplicate.
func (d *decider) do(e Effect) {
	if !slices.Contains(d.effects, e) {
		d.effects = append(d.effects, e)
	}
}

// wake requests another reconcile no later than t. It ignores times that have passed.
func (d *decider) wake(t time.Time) {
	if t.After(d.in.Now) && (d.wakeAt.IsZero() || t.Before(d.wakeAt)) {
		d.wakeAt = t
	}
}

// event adds an event, which is sent only if the decision also updates the status.
func (d *decider) event(kind EventType, reason, action, message string) {
	d.events = append(d.events, Event{Type: kind, Reason: reason, Action: action, Message: words.Clip(words.Line(message), words.MaxNote)})
}

// reference returns the name of the CassandraRollout in command-line form.
func (d *decider) reference() string {
	return words.Reference(d.in.Rollout.Namespace, "wcr/"+d.in.Rollout.Name)
}
