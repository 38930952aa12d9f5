package sim

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
	"github.com/weir-dev/weir/rollout/statustest"
)

// maxAge is how old a decision may be when it is recorded.
const maxAge = 10 * time.Second

// process models the reconciler that calls the core. It is the leader, or a former leader that may still run.
type process struct {
	*faults.Process
	env *environment

	decision decide.Decision
	// decided is when decision was made.
	decided time.Time
	// rollout and decidedBy are the Rollout and the verdict that the decision is based on.
	rollout   v1alpha1.Rollout
	decidedBy gate.Verdict
	policy    policy
	chain     chain.View
	// rv and seq are the Rollout's resourceVersion and status sequence number that effects are based on.
	rv     version
	seq    int64
	effect int
	route  int
	// ref is the resourceVersion of the current effect's object. on is the state that the effect was
	// checked against.
	ref int64
	on  basis
	// kept holds the objects read for the current decision. decidedOn points to kept if they were read
	// live, and is nil otherwise. acted is true if an effect has changed them since. recordedAt is when
	// this reconcile wrote the Rollout, or zero.
	kept       basis
	decidedOn  *basis
	acted      bool
	recordedAt time.Time
	traffic    trafficReads
	// surge is the version whose additional pod was available to the current decision, or zero.
	surge hash
	// lastListed is the highest ID of a ReplicaSet that a complete list has shown.
	lastListed int32
	// increasedSeq and increasedUID are the exposureSeq and the Rollout of the last weight increase.
	increasedSeq int64
	increasedUID types.UID
	// memory is the core's in-process state for the Rollout with memoryUID.
	memory    decide.Memory
	memoryUID types.UID
	// versions is what the process knows of the versioned ConfigMaps. With them, busyAt is its last decision to write.
	versions versioning.Memory
	busyAt   time.Time

	// listed means that the process has read the canary's pods.
	listed       bool
	verdict      gate.Verdict
	evaluated    bool
	evaluatedUID types.UID // the Rollout of the verdict
	sets         [2 * maxTemplates]decide.Set
	backends     [2]decide.Backend
	preview      decide.Backend
	view         decide.Route
	crashes      [2 * maxTemplates]decide.Crash
	// seenAvailable is the number of available canary pods at the last check of a weight increase.
	seenAvailable int32
	// seenPin is the pin that the decision saw in the EndpointSlices of a Service without a route.
	seenPin hash
	names   names
}

// start creates the reconciler of a new leader.
func (env *environment) start(p *faults.Process) faults.Reconciler {
	if env.cfg.Mutant == NoTerm {
		p.Term = "term"
	}
	env.leader = &process{Process: p, env: env}
	return env.leader
}

// Exists reports whether the Rollout exists at the given version.
func (p *process) Exists(rollout version) bool { return p.env.rollout.at(rollout).exists }

// Reads omits Approvals from live reads in stages where they cannot end or delay the release.
func (p *process) Reads(kind faults.Kind) bool {
	return kind != kindApprovals || p.env.rollout.at(p.View[kindRollout]).Status.Release.IsAbortable()
}

// Decide calls the core and saves its decision.
func (p *process) Decide(fresh bool) faults.Step {
	env := p.env
	fresh = fresh || env.cfg.Mutant == NoLiveRead
	if ro := env.rollout.at(p.View[kindRollout]); !ro.exists {
		return p.stopManaging(fresh)
	}
	if p.hasUnreadFailure(fresh) {
		return faults.Reading
	}
	in := p.observe(fresh)
	p.observeFleet(&in)
	env.mutateInput(&in)
	d := env.decideWithSlot(&in)
	env.checkPolicyDecision(p, &in, &d)
	if env.cfg.Twice {
		env.checkTwice(in, d)
	}
	if env.cfg.CopiesServices {
		env.checkEveryService(&in, &d)
	}
	p.chain.Decided(env.member, &in, &d)
	env.checkActs(&in, &d)
	env.checkDoubt(&in, &d)
	env.checkShortcut(&in, &d)
	p.checkVersions(&in, &d)
	env.mutateDecision(&in, &d)
	env.checkReplaceDecision(p, &in, &d)
	switch {
	case d.ReadLive && fresh:
		return faults.Resting
	case d.ReadLive:
		return faults.Reading
	}
	p.memory, p.memoryUID = in.Memory.After(&in, &d), in.Rollout.UID
	p.decision, p.decided, p.WakeAt, p.effect, p.route = d, env.Now, d.WakeAt, 0, 0
	p.rv, p.seq = p.View[kindRollout], in.Rollout.Status.Record.Seq
	p.rollout, p.decidedBy = env.rollout.at(p.rv).Rollout, p.verdict
	p.keep(fresh)
	if env.Tracing() {
		env.logDecision(p, fresh, &d)
	}
	if d.Status != nil {
		return faults.Recording
	}
	return faults.Checking
}

// More reports whether the decision has another effect.
func (p *process) More() bool { return p.effect < len(p.decision.Effects) }

// stopManaging cleans up after a deleted Rollout. It removes Weir's label, so that no policy holds the workload
// forever. It also removes the leftovers of late writes or a forced deletion, unless a route is still split
// for a canary with pods.
func (p *process) stopManaging(fresh bool) faults.Step {
	env := p.env
	p.WakeAt = time.Time{}
	t, all := env.target.at(p.View[kindTarget]), env.sets.at(p.View[kindSets])
	sv, rs := env.services.at(p.View[kindServices]), env.routes.at(p.View[kindRoutes])
	labelled, leftover := t.labelled && t.uid != 0, int32(0)
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerWeir && !s.labelled {
			leftover = s.id
		}
	}
	split := false
	for i := range rs.n {
		split = split || rs.list[i].split
	}
	kept := all.leftToWorkload(t)
	isAbandoned := split && !slices.ContainsFunc(all.list[:all.n], func(s set) bool { return (s.owner == decide.OwnerWeir || s.attached) && s.pods > 0 })
	left := isAbandoned || !split && (leftover != 0 || kept != nil || sv.user.pin != hash{} || sv.canary.exists)
	switch {
	case !labelled && !left:
		return faults.Resting
	case env.ledger.restoring && env.Now.Before(t.created.Add(decide.RestoreTime)):
		p.WakeAt = p.Clock().Add(t.created.Add(decide.RestoreTime).Sub(env.Now))
		return faults.Resting
	case !fresh:
		return faults.Reading
	case labelled:
		if env.target.Head() == p.View[kindTarget] {
			t := env.target.next()
			before := *t
			ours := t.mark == byWeir || t.mark == byRollback && env.cfg.Mutant == OrphanShipsFailed
			env.ledger.keptPaused = leftover != 0 && all.byID(leftover).late
			t.paused = t.locked || t.paused && (!ours || leftover != 0 || all.hasAttached(t.uid) || env.cfg.Mutant == OrphanStaysPaused)
			if t.paused != before.paused {
				t.generation++
			}
			t.labelled, t.locked = false, false
			switch {
			case !t.paused:
				t.mark = unmarked
			case !before.paused:
				t.mark = byWeir
			}
			env.checkUnmanaged(&before, t)
			env.log("%s takes the label off the workload: its Rollout is gone", p.Term)
		}
	case isAbandoned:
		p.restoreAbandoned()
	case env.awaitsDataPlane():
		p.WakeAt = p.Clock().Add(routeStatusTimeout)
		return faults.Resting
	case kept != nil:
		p.unmark(kept)
	case leftover != 0:
		if env.sets.live().byID(leftover) != nil {
			env.sets.next().remove(leftover)
			env.log("%s deletes a set: its Rollout is gone", p.Term)
		}
	default:
		n := env.services.next()
		if n.user.targetPort = n.user.fit(env.running()); !t.paused {
			n.user.targetPort = n.user.asked
		}
		n.user.pin, n.user.token = hash{}, 0
		n.user.rv++
		n.canary = service{rv: n.canary.rv + 1}
		env.log("%s stops managing the Services: their Rollout is gone", p.Term)
	}
	env.touched = true
	p.WakeLive()
	return faults.Resting
}

// Record writes the status by compare-and-swap.
func (p *process) Record() bool {
	env := p.env
	live := env.rollout.live()
	// The timestamps in a status date from the decision, so a process that stalled must decide again.
	if env.rollout.Head() != p.rv && env.cfg.Mutant != NoCAS || !live.exists || env.Now.Sub(p.decided) > maxAge {
		env.log("%s: conflict on the status", p.Term)
		return false
	}
	old := live.Status
	n := env.rollout.next()
	n.Status = *p.decision.Status
	p.rollout.Status = n.Status
	p.rv, p.seq, p.recordedAt = env.rollout.Head(), n.Status.Record.Seq, env.Now
	env.touched = true
	env.logStatus(p, &n.Status)
	env.recorded(p, &old, &n.Status)
	p.chain.Recorded(env.member, &old, &n.Rollout, env.wasRequested(v1alpha1.ActionExpedite, &n.Status))
	env.checkHarm(p, &old, &n.Status)
	if env.cfg.Validates {
		if err := (statustest.Sample{Now: p.Clock(), Rollout: &n.Rollout}).Check(); err != nil {
			env.violate("L1", "%v", err)
		}
	}
	env.trackExposure()
	return true
}

// Finish updates the status of the Approvals that the decision has answered.
func (p *process) Finish() {
	env := p.env
	if len(p.decision.Answers) == 0 || p.recordedAt.IsZero() && (!env.rollout.live().exists || env.rollout.Head() != p.rv) {
		return
	}
	all := *env.approvals.live()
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
				env.log("%s answers %s: %s", p.Term, out[i].Name, answer.Reason)
				env.ledger.answers++
			}
		}
	}
	*env.approvals.next() = out
	env.touched = true
}

// observe builds the core's input from the versions in p.View.
func (p *process) observe(fresh bool) decide.Input {
	env := p.env
	ro := env.rollout.at(p.View[kindRollout])
	t := env.target.at(p.View[kindTarget])
	all := env.sets.at(p.View[kindSets])
	in := decide.Input{
		Now: p.Clock(), Term: p.Term, Fresh: fresh,
		Rollout: &ro.Rollout, Provider: env.provider(),
		Approvals: *env.approvals.at(p.View[kindApprovals]),
	}
	if fresh && ro.DeletionTimestamp != nil && env.removal.isRenamed {
		in.Successor = "shop"
	}
	if env.cfg.Lag > 0 && env.cfg.Delay == "" && (fresh || env.routed()) {
		in.LoadBalancer = "a cloud"
	}
	if ro.UID == p.increasedUID {
		in.RaisedExposureSeq = p.increasedSeq
	}
	if ro.UID == p.memoryUID {
		in.Memory = p.memory
	}
	names := namer{status: &ro.Status, all: all, uid: t.uid}
	if t.uid != 0 {
		in.Target = decide.Target{
			UID: types.UID(uids[t.uid%len(uids)]), Generation: t.generation, ObservedGeneration: t.observed,
			Revision: names.revision(t.template), Replicas: t.replicas, MaxUnavailable: env.cfg.Unavailable,
			Paused: t.paused, PausedBy: pausers[t.mark], ActsPaused: t.actsPaused, Vetoed: t.locked, Hold: env.cfg.Hold, ChangeAuthor: t.author,
			Created: t.created, Pods: t.statusReplicas, ChangeRef: t.changeRef,
		}
		if fresh {
			in.Target.Core, in.Target.GracePeriod = hash{template: t.template, weir: true}.String(), gracePeriod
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
	in.Sets = p.withoutUnlisted(p.sets[:all.n], all, &ro.Status)
	// Like package workload, omit the ReplicaSets of a deleted Deployment.
	in.Sets = slices.DeleteFunc(in.Sets, func(s decide.Set) bool { return s.Owner == decide.OwnerNone })
	if env.routed() {
		p.observeRoutes(&in)
		p.observeNames(&in)
	}
	if env.cfg.Switched {
		p.backends[0] = p.observeUser(&in, &env.services.at(p.View[kindServices]).user, &env.slices.at(p.View[kindSlices]).user)
		in.Backends, p.seenPin = p.backends[:1], hashNamed(p.backends[0].Seen)
		p.observePreview(&in)
	}
	p.observeStable(&in)
	p.observeConfig(&in)
	p.observeVersions(&in)
	p.observeJobs(&in)
	p.observeFailures(&in)
	observeHealth(&in)
	if p.evaluated && p.evaluatedUID == ro.UID {
		in.Verdict = &p.verdict
	}
	return in
}

// uids holds a UID for each time that the Deployment is created.
var uids = [...]string{"", "t1", "t2", "t3", "t4", "t5", "t6", "t7", "t8", "t9"}

// observeSet converts a ReplicaSet to the core's input.
func (p *process) observeSet(s *set, out *decide.Set, crash *decide.Crash, names *namer) {
	*out = decide.Set{
		Name: s.hash.name(), Revision: names.revision(s.hash.template), Hash: s.hash.String(), Owner: s.owner,
		Size: s.size, Pods: s.pods, Available: s.available, Created: time.Unix(s.created, 0),
		Stamp: s.token, Vetoed: s.locked, Labelled: s.labelled,
	}
	if s.owner == decide.OwnerTarget && s.ownerUID != names.uid {
		out.Owner = decide.OwnerNone
	}
	out.Attached, out.LacksRoom = s.attached && out.Owner == decide.OwnerTarget, s.obstacle && p.env.cfg.Replace
	if s.crash {
		*crash = decide.Crash{Pod: "web-1", Container: "web", Restarts: 1, Reason: "CrashLoopBackOff"}
		out.Crash = crash
	}
	if s.obstacle {
		out.Obstacle, out.FullSince = "exceeded quota: pods", s.fullSince
	}
	out.Faltering, out.Stalled = s.faltering, s.moved
}

// observeRoutes adds the Services and a worst-case summary of the routes to the input.
func (p *process) observeRoutes(in *decide.Input) {
	env := p.env
	rs := env.routes.at(p.View[kindRoutes])
	v := decide.Route{Accepted: true, Processed: true, LowestWeight: 10000, Stamp: 1 << 60}
	asked := recordedRules(in.Rollout)
	v.Whole = asked != ""
	allowed := in.Rollout.Status.Record.DesiredWeight
	if in.Rollout.Status.Record.Lowered {
		allowed = 0
	}
	for i := range rs.n {
		r := &rs.list[i]
		v.Split, v.Unsplit = v.Split || r.split, v.Unsplit || !r.split
		v.Weight, v.LowestWeight = max(v.Weight, r.weight), min(v.LowestWeight, r.weight)
		if r.rules != "" && r.rules == asked {
			v.Extras = asked
		}
		v.Whole, v.Stray = v.Whole && r.rules == asked, v.Stray || r.rules != "" && r.rules != asked || r.session > env.sessionWeight(allowed)
		v.Loose = v.Loose || r.session < env.sessionWeight(allowed)
		v.Accepted = v.Accepted && r.accepted == r.generation
		v.Processed = v.Processed && env.processed(r)
		v.Stamp, v.HighestStamp = min(v.Stamp, r.token), max(v.HighestStamp, r.token)
		if r.foreign {
			v.ForeignWriter, v.ForeignWriteTime = "gitops", r.rewrittenAt
		}
	}
	if env.cfg.Unconfirmed {
		v.Unconfirmed = "the cloud does not report weights"
	}
	p.view = v
	in.Route = &p.view
	sv, sl := env.services.at(p.View[kindServices]), env.slices.at(p.View[kindSlices])
	canary := hashNamed(in.Rollout.Status.Canary.Revision)
	p.backends[0] = p.observeUser(in, &sv.user, &sl.user)
	p.backends[1] = decide.Backend{Name: "web-canary", Canary: true, Exists: sv.canary.exists, Revision: pinName(sv.canary.pin),
		Seen: pinName(sl.canary.seen), ReadyCanary: sl.canary.count(canary), Stamp: sv.canary.token,
		Outdated: sv.canary.exists && sv.canary.hidden != isCanaryShared(&in.Rollout.Status)}
	in.Backends = p.backends[:]
	p.observePreview(in)
}

func pinName(h hash) string {
	if h == (hash{}) {
		return ""
	}
	return h.String()
}

// namer maps templates to revisions, following the rules documented in package decide.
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

// liveRevision returns the revision of the workload's current template.
func (env *environment) liveRevision() string {
	n := namer{status: env.status(), all: env.sets.live(), uid: env.target.live().uid}
	return n.revision(env.target.live().template)
}
