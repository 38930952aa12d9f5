package sim

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
)

// maxAge is how old a decision may be when it is recorded.
const maxAge = 10 * time.Second

// process is one controller process: the shell around the core. One is the
// leader; those that were deposed may wake up once more.
type process struct {
	*faults.Process
	w *World

	decision decide.Decision
	// decided is when it was made.
	decided time.Time
	// rollout is the Rollout that its effects rest on, and decidedBy the verdict that it was made with.
	rollout   v1alpha1.Rollout
	decidedBy gate.Verdict
	// rv and seq of the Rollout that effects rest on.
	rv     version
	seq    int64
	effect int
	route  int
	// ref is the version of the object that the effect in hand is about to write,
	// and on is what its check rested on.
	ref int64
	on  basis
	// decidedOn is what was read live for the decision in hand, at ReadAt; nil if
	// it is one of the caches. acted says that an effect of the pass has changed
	// that. recordedAt is when the pass wrote the Rollout, zero if it has not.
	kept       basis
	decidedOn  *basis
	acted      bool
	recordedAt time.Time
	// raisedSeq is the exposureSeq of the last raise, and raisedUID its Rollout.
	raisedSeq int64
	raisedUID types.UID
	// memory is that of the Rollout memoryUID.
	memory    decide.Memory
	memoryUID types.UID

	// listed means that the process has read the canary's pods.
	listed   bool
	verdict  gate.Verdict
	looked   bool
	lookedAt types.UID // the Rollout of the verdict
	sets     [2 * maxTemplates]decide.Set
	backends [2]decide.Backend
	preview  decide.Backend
	view     decide.Route
	crashes  [2 * maxTemplates]decide.Crash
	// weightAtCheck and so on are what the live check of a raise saw.
	seenAvailable int32
	// seenPin is what the EndpointSlices of a Service without a route showed for the decision.
	seenPin hash
}

// start makes the shell of a new leader.
func (w *World) start(p *faults.Process) faults.Shell {
	if w.cfg.Mutant == NoTerm {
		p.Term = "term"
	}
	w.leader = &process{Process: p, w: w}
	return w.leader
}

// Exists says whether there is a Rollout in a version.
func (p *process) Exists(rollout version) bool { return p.w.rollout.at(rollout).exists }

// Reads leaves out Approvals at stages at which none can end the release or hold it
// back.
func (p *process) Reads(kind faults.Kind) bool {
	return kind != kindApprovals || walks(&p.w.rollout.at(p.View[kindRollout]).Status)
}

// Decide asks the core, and takes its decision in hand.
func (p *process) Decide(fresh bool) faults.Step {
	w := p.w
	fresh = fresh || w.cfg.Mutant == NoLiveRead
	if ro := w.rollout.at(p.View[kindRollout]); !ro.exists {
		return p.letGo(fresh)
	}
	if p.hasUnreadFailure(fresh) {
		return faults.Reading
	}
	in := p.observe(fresh)
	w.mutateInput(&in)
	d := decide.Decide(in)
	if w.cfg.Twice {
		w.checkTwice(in, d)
	}
	w.checkActs(&in, &d)
	w.mutateDecision(&in, &d)
	switch {
	case d.ReadLive && fresh:
		return faults.Resting
	case d.ReadLive:
		return faults.Reading
	}
	p.memory, p.memoryUID = in.Memory.After(&in, &d), in.Rollout.UID
	p.decision, p.decided, p.WakeAt, p.effect, p.route = d, w.Now, d.WakeAt, 0, 0
	p.rv, p.seq = p.View[kindRollout], in.Rollout.Status.Record.Seq
	p.rollout, p.decidedBy = w.rollout.at(p.rv).Rollout, p.verdict
	p.keep(fresh)
	if w.Tracing() {
		w.logDecision(p, fresh, &d)
	}
	if d.Status != nil {
		return faults.Recording
	}
	return faults.Checking
}

// More says whether the decision has another effect.
func (p *process) More() bool { return p.effect < len(p.decision.Effects) }

// letGo is what the shell does when the Rollout is gone: it takes its label off
// a workload that still carries it, so that no policy holds it for ever, and
// removes what is left, by a process that wrote too late or since the Rollout
// was deleted by force. As long as a route is split for it, all of that stays.
func (p *process) letGo(fresh bool) faults.Step {
	w := p.w
	p.WakeAt = time.Time{}
	t, all := w.target.at(p.View[kindTarget]), w.sets.at(p.View[kindSets])
	sv, rs := w.services.at(p.View[kindServices]), w.routes.at(p.View[kindRoutes])
	labelled, stray := t.labelled && t.uid != 0, int32(0)
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerWeir && !s.labelled {
			stray = s.id
		}
	}
	split := false
	for i := range rs.n {
		split = split || rs.list[i].split
	}
	left := !split && (stray != 0 || sv.user.pin != hash{} || sv.canary.exists)
	switch {
	case !labelled && !left:
		return faults.Resting
	case w.ledger.restoring && w.Now.Before(t.created.Add(decide.RestoreTime)):
		p.WakeAt = p.Clock().Add(t.created.Add(decide.RestoreTime).Sub(w.Now))
		return faults.Resting
	case !fresh:
		return faults.Reading
	case labelled:
		if w.target.Head() == p.View[kindTarget] {
			t := w.target.next()
			before := *t
			ours := t.mark == byWeir || t.mark == byRollback && w.cfg.Mutant == LetsGoFailed
			w.ledger.keptPaused = stray != 0 && all.byID(stray).late
			t.paused = t.vetoed || t.paused && (!ours || stray != 0 || w.cfg.Mutant == NothingLetGo)
			if t.paused != before.paused {
				t.generation++
			}
			t.labelled, t.vetoed = false, false
			switch {
			case !t.paused:
				t.mark = unmarked
			case !before.paused:
				t.mark = byWeir
			}
			w.checkLetGo(&before, t)
			w.log("%s takes the label off the workload: its Rollout is gone", p.Term)
		}
	case stray != 0:
		if w.sets.live().byID(stray) != nil {
			w.sets.next().remove(stray)
			w.log("%s deletes a set: its Rollout is gone", p.Term)
		}
	default:
		n := w.services.next()
		if n.user.lead = w.fit(&n.user, w.running(), w.status()); !t.paused {
			n.user.lead = n.user.asked
		}
		n.user.pin, n.user.stamp = hash{}, 0
		n.user.rv++
		n.canary = service{rv: n.canary.rv + 1}
		w.log("%s lets go of the Services: their Rollout is gone", p.Term)
	}
	w.touched = true
	p.WakeLive()
	return faults.Resting
}

// Record writes the status by compare-and-swap.
func (p *process) Record() bool {
	w := p.w
	live := w.rollout.live()
	// The times in a status are made when it is decided; a process that was
	// stopped since then decides anew.
	if w.rollout.Head() != p.rv && w.cfg.Mutant != NoCAS || !live.exists || w.Now.Sub(p.decided) > maxAge {
		w.log("%s: conflict on the status", p.Term)
		return false
	}
	old := live.Status
	n := w.rollout.next()
	n.Status = *p.decision.Status
	p.rollout.Status = n.Status
	p.rv, p.seq, p.recordedAt = w.rollout.Head(), n.Status.Record.Seq, w.Now
	w.touched = true
	w.logRecord(p, &n.Status)
	w.recorded(p, &old, &n.Status)
	w.trackExposure()
	return true
}

// Finish ends a pass: it answers Approvals.
func (p *process) Finish() {
	w := p.w
	if len(p.decision.Answers) == 0 || p.recordedAt.IsZero() && (!w.rollout.live().exists || w.rollout.Head() != p.rv) {
		return
	}
	all := *w.approvals.live()
	out := make([]v1alpha1.Approval, len(all))
	copy(out, all)
	for _, answer := range p.decision.Answers {
		for i := range out {
			if out[i].UID == answer.UID {
				status := metav1.ConditionFalse
				if answer.Counted {
					status = metav1.ConditionTrue
				}
				out[i].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAccepted, Status: status, Reason: answer.Reason, Message: answer.Message}}
				w.log("%s answers %s: %s", p.Term, out[i].Name, answer.Reason)
				w.ledger.answers++
			}
		}
	}
	*w.approvals.next() = out
	w.touched = true
}

// observe makes the input of a decision from what was read.
func (p *process) observe(fresh bool) decide.Input {
	w := p.w
	ro := w.rollout.at(p.View[kindRollout])
	t := w.target.at(p.View[kindTarget])
	all := w.sets.at(p.View[kindSets])
	in := decide.Input{
		Now: p.Clock(), Term: p.Term, Fresh: fresh,
		Rollout: &ro.Rollout, Provider: w.provider(),
		Approvals: *w.approvals.at(p.View[kindApprovals]),
	}
	if ro.UID == p.raisedUID {
		in.RaisedExposureSeq = p.raisedSeq
	}
	if ro.UID == p.memoryUID {
		in.Memory = p.memory
	}
	names := namer{status: &ro.Status, all: all, uid: t.uid}
	if t.uid != 0 {
		in.Target = decide.Target{
			UID: types.UID(uids[t.uid%len(uids)]), Generation: t.generation, ObservedGeneration: t.observed,
			Revision: names.revision(t.template), Replicas: t.replicas, MaxUnavailable: w.cfg.Unavailable,
			Paused: t.paused, PausedBy: pausers[t.mark], ActsPaused: t.actsPaused, Vetoed: t.vetoed, Hold: w.cfg.Hold, ChangeAuthor: t.author,
			Created: t.created,
		}
		if fresh {
			in.Target.Core = hash{template: t.template, weir: true}.String()
		}
		if t.labelled {
			in.Target.Label = "web"
		}
	} else {
		in.Problems = []decide.Problem{{Reason: v1alpha1.ReasonWorkloadNotFound, Field: "spec.workloadRef", Message: "Deployment web does not exist"}}
	}
	for i := range all.n {
		p.observeSet(&all.list[i], &p.sets[i], &p.crashes[i], &names)
		if fresh {
			p.sets[i].Core = hash{template: all.list[i].hash.template, weir: true}.String()
		}
	}
	in.Sets = p.sets[:all.n]
	if w.routed() {
		p.observeRoutes(&in)
	}
	if w.cfg.Switched {
		p.backends[0] = p.observeUser(&in, &w.services.at(p.View[kindServices]).user, &w.slices.at(p.View[kindSlices]).user)
		in.Backends, p.seenPin = p.backends[:1], hashNamed(p.backends[0].Seen)
		p.observePreview(&in)
	}
	p.observeStable(&in)
	p.observeJobs(&in)
	p.observeFailures(&in)
	if p.looked && p.lookedAt == ro.UID {
		in.Verdict = &p.verdict
	}
	return in
}

// uids of the Deployment's incarnations.
var uids = [...]string{"", "t1", "t2", "t3", "t4", "t5", "t6", "t7", "t8", "t9"}

// observeSet shows one ReplicaSet.
func (p *process) observeSet(s *set, out *decide.Set, crash *decide.Crash, names *namer) {
	*out = decide.Set{
		Name: s.hash.name(), Revision: names.revision(s.hash.template), Hash: s.hash.String(), Owner: s.owner,
		Size: s.size, Pods: s.pods, Available: s.available, Created: time.Unix(s.created, 0),
		Stamp: s.stamp, Vetoed: s.vetoed, Labelled: s.labelled,
	}
	if s.owner == decide.OwnerTarget && s.ownerUID != names.uid {
		out.Owner = decide.OwnerNone
	}
	if s.crash {
		*crash = decide.Crash{Pod: "web-1", Container: "web", Restarts: 1, Reason: "CrashLoopBackOff"}
		out.Crash = crash
	}
	if s.obstacle {
		out.Obstacle = "exceeded quota: pods"
	}
	out.Faltering, out.Stalled = s.faltering, s.moved
}

// observeRoutes shows the routes, the worst of all, and the Services.
func (p *process) observeRoutes(in *decide.Input) {
	w := p.w
	rs := w.routes.at(p.View[kindRoutes])
	v := decide.Route{Accepted: true, Processed: true, LowestWeight: 10000, Stamp: 1 << 60}
	asked := askedExtras(in.Rollout)
	v.Whole = asked != ""
	allowed := in.Rollout.Status.Record.DesiredWeight
	if in.Rollout.Status.Record.Lowered {
		allowed = 0
	}
	for i := range rs.n {
		r := &rs.list[i]
		v.Split = v.Split || r.split
		v.Weight, v.LowestWeight = max(v.Weight, r.weight), min(v.LowestWeight, r.weight)
		if r.extras != "" && r.extras == asked {
			v.Extras = asked
		}
		v.Whole, v.Stray = v.Whole && r.extras == asked, v.Stray || r.extras != "" && r.extras != asked || r.session > w.drawn(allowed)
		v.Loose = v.Loose || r.session < w.drawn(allowed)
		v.Accepted = v.Accepted && r.accepted == r.generation
		v.Processed = v.Processed && w.processed(r)
		v.Stamp, v.HighestStamp = min(v.Stamp, r.stamp), max(v.HighestStamp, r.stamp)
		if r.foreign {
			v.ForeignWriter = "gitops"
		}
	}
	p.view = v
	in.Route = &p.view
	sv, sl := w.services.at(p.View[kindServices]), w.slices.at(p.View[kindSlices])
	canary := hashNamed(in.Rollout.Status.Canary.Revision)
	p.backends[0] = p.observeUser(in, &sv.user, &sl.user)
	p.backends[1] = decide.Backend{Name: "web-canary", Canary: true, Exists: sv.canary.exists, Revision: pinName(sv.canary.pin),
		Seen: pinName(sl.canary.seen), ReadyCanary: sl.canary.count(canary), Stamp: sv.canary.stamp,
		Outdated: sv.canary.exists && sv.canary.hidden != (stageOf(&in.Rollout.Status) == v1alpha1.StageAdopting)}
	in.Backends = p.backends[:]
	p.observePreview(in)
}

func pinName(h hash) string {
	if h == (hash{}) {
		return ""
	}
	return h.String()
}

// namer gives templates their revisions, by the rules in the documentation of
// package decide.
type namer struct {
	status *v1alpha1.RolloutStatus
	all    *sets
	uid    int
}

func (n *namer) revision(t template) string {
	own := hash{template: t, weir: true}.String()
	if stable := hashNamed(n.status.Stable.Revision); stable.template == t && n.all.find(stable) != nil {
		return n.status.Stable.Revision
	}
	if own == n.status.Canary.Revision || own == n.status.Release.FailedRevision {
		return own
	}
	for i := range n.all.n {
		if s := &n.all.list[i]; s.hash.template == t && s.owner == decide.OwnerTarget && s.ownerUID == n.uid && s.size > 0 {
			return s.hash.String()
		}
	}
	return own
}

// liveRevision is the revision of the workload's template now.
func (w *World) liveRevision() string {
	n := namer{status: w.status(), all: w.sets.live(), uid: w.target.live().uid}
	return n.revision(w.target.live().template)
}
