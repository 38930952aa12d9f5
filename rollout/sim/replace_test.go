package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

// This file simulates capacity.type Replace and an autoscaler, and checks E1 to E4.

// maxReplicas is the autoscaler's upper bound.
const maxReplicas = 12

// gracePeriod is how long a pod may take to terminate.
const gracePeriod = 30 * time.Second

// replaceConfig returns the configuration of a random schedule with Replace, half of them without routes.
func replaceConfig(rng *rand.Rand) Config {
	c := randomConfig(rng)
	for routed := rng.IntN(2) == 0; c.Switched || routed != (c.Routes > 0); {
		c = randomConfig(rng)
	}
	c.Replace, c.OnNewVersion, c.HistoryLimit = true, "", max(c.HistoryLimit, 2)
	c.Autoscaler, c.Rates.scale = []int{0, 5, 15, 40}[rng.IntN(4)], 0
	if c.Routes == 0 {
		c.Surge, c.Unavailable = 0, 1+rng.Int32N(4)
	}
	if rng.IntN(4) == 0 {
		if c.Quota = c.Replicas; c.Routes > 0 {
			c.Quota += sizeFor(3000, c.Replicas)
		}
	}
	switch rng.IntN(8) {
	case 0:
		c.Steps = nil
	case 1, 2, 3: // Reach the rolling update while there are still faults.
		c.Steps = parseSteps("25")
	}
	return c
}

// beginRelease usually runs a release up to a random point, so that the faults hit its late stages too.
func (env *environment) beginRelease() {
	if env.chance(1, 4) {
		return
	}
	run := func(rounds int) {
		for ; rounds > 0 && env.Breathe(); rounds-- {
			env.CheckState()
		}
	}
	env.Calm = true
	run(100)
	env.Now = env.Now.Add(time.Duration(env.Rand.IntN(10)) * time.Second) // ReplicaSets of the same second tie by age.
	env.deploy(2, "alice")
	for range 1 + env.Rand.IntN(3) {
		run(env.Rand.IntN(50))
		if env.leader.Next() == faults.Resting {
			env.Now = env.Now.Add(30 * time.Second)
			env.leader.Wake()
		}
	}
	env.Calm = false
}

// autoscale scales the Deployment, often to the sizes at which a ReplicaSet loses its last replica.
func (env *environment) autoscale() {
	if env.chance(1, 4) {
		env.scale(env.Rand.Int32N(3))
	} else {
		env.scale(env.Rand.Int32N(maxReplicas + 1))
	}
}

// isRolling reports whether the release has reached its rolling update.
func isRolling(st *v1alpha1.RolloutStatus) bool {
	return st.Record.Capacity == v1alpha1.CapacityReplace && stageOf(st) == v1alpha1.StagePromoting
}

// isCanaryShared reports whether the canary has passed its steps and moves behind the user's Service.
func isCanaryShared(st *v1alpha1.RolloutStatus) bool {
	return stageOf(st) == v1alpha1.StageAdopting || isRolling(st)
}

func (s *sets) hasAttached(uid int) bool {
	return slices.ContainsFunc(s.list[:s.n], func(o set) bool { return o.attached && o.ownerUID == uid })
}

// leftToWorkload returns an attached canary that loses its marks if its Rollout is gone, or nil.
func (s *sets) leftToWorkload(t *target) *set {
	for i := range s.n {
		if o := &s.list[i]; o.attached && o.ownerUID == t.uid && !t.locked && (o.locked || !t.paused) && t.observed >= t.generation {
			return o
		}
	}
	return nil
}

// unmark removes Weir's marks from the canary of a deleted Rollout, by compare-and-swap.
func (p *process) unmark(read *set) {
	env := p.env
	if s := env.sets.live().byID(read.id); s != nil && s.rv == read.rv {
		s = env.sets.next().byID(s.id)
		s.attached, s.locked, s.token = false, false, 0
		s.rv++
		env.ledger.mayRun[s.hash.template] = true
		env.log("%s leaves %s to the workload: its Rollout is gone", p.Term, s.hash)
	}
}

// wanted returns the replicas that the Deployment with the given UID has given to other sets than a canary.
func (s *sets) wanted(uid int) int32 {
	n := int32(0)
	for i := range s.n {
		if o := &s.list[i]; o.owner == decide.OwnerTarget && o.ownerUID == uid && !o.attached {
			n += o.size
		}
	}
	return n
}

// serving returns the available pods that the Deployment with the given UID wants, without a canary's.
func (s *sets) serving(uid int) int32 {
	n := int32(0)
	for i := range s.n {
		if o := &s.list[i]; o.owner == decide.OwnerTarget && o.ownerUID == uid && !o.attached {
			n += min(o.available, o.size)
		}
	}
	return n
}

// fewestReplicas returns the number of replicas that a step needs.
func (env *environment) fewestReplicas() int32 {
	if env.cfg.Replace && !env.routed() {
		return 2
	}
	return 1
}

// followsPods reports whether a pin is allowed because neither version has all pods.
func (env *environment) followsPods(pin hash) bool {
	return env.cfg.Replace && (isRolling(env.status()) || env.stage() == v1alpha1.StageRollingBack) && (pin == both || env.hasPods(pin))
}

func (env *environment) fitsReplace(p *process, e *decide.Effect, on *basis) bool {
	t, s, canary := &on.target, on.named(e), hashNamed(on.status.Canary.Revision)
	current := on.revision() == on.status.Canary.Revision || !isRolling(on.status) && isQueued(on.status, on.revision())
	switch {
	case e.Kind == decide.EffectBeginUpdate:
		return current && t.mark != byUser && on.sets.find(hash{template: canary.template}) == nil && !env.anySplit() && env.allProcessed()
	case e.Kind == decide.EffectScaleStable:
		c := on.sets.find(canary)
		return current && t.paused && t.replicas > e.Size && c != nil && c.owner == decide.OwnerTarget && c.size > e.Size
	case s.token > p.seq || s.ownerUID != t.uid || e.Size > s.size && !e.Raise:
		return false
	case e.Kind == decide.EffectKeepCanary:
		return s.attached
	case e.Kind == decide.EffectDetachCanary:
		return s.attached && (t.paused || t.template != s.hash.template)
	case !current || !s.attached && s.owner != decide.OwnerWeir:
		return false
	case isRolling(on.status):
		return t.locked && !t.paused && !t.actsPaused
	default:
		return t.paused && t.replicas > e.Size
	}
}

func (env *environment) performReplace(p *process, e *decide.Effect) {
	s := env.sets.next().byID(p.on.named(e).id)
	s.rv++
	switch e.Kind {
	case decide.EffectAttachCanary:
		s.attached, s.labelled, s.owner, s.token = true, true, decide.OwnerTarget, p.seq
		s.size, s.max = e.Size, p.on.target.replicas+env.cfg.Surge
		if env.cfg.Mutant == NeverAttached && !isRolling(env.status()) {
			s.labelled = false
		}
	case decide.EffectScaleStable:
		s.size, s.max = e.Size, p.on.target.replicas+env.cfg.Surge
	case decide.EffectDetachCanary:
		s.attached, s.labelled, s.owner, s.token = false, false, decide.OwnerWeir, p.seq
		s.size, s.desired, s.locked = e.Size, -1, false
	default:
		s.attached, s.token = false, 0
	}
}

// checkHadWork checks E1 for a step that ends.
func (env *environment) checkHadWork(p *process, old *v1alpha1.RolloutStatus) {
	spec := &env.rollout.live().Spec
	if !enforced(spec) || old.Record.DesiredWeight == 0 || !p.hasVerdict(old) || p.decidedBy.Reason != evidence.ReasonNoWork {
		return
	}
	if spec.Analysis.OnTimeout != v1alpha1.OnTimeoutAdvance || !env.analysisTimedOut(p) {
		env.violate("E1", "step %d ends, and the canary has had no work", old.Release.StepIndex)
	}
}

// sharesReplicas reports whether the size of stable is right for Replace, as H5 and E2 ask. It adds up to
// the replicas with an attached canary, unless the sizes are those of a rolling update that Weir began.
func (env *environment) sharesReplicas(stable *set) bool {
	t, c := env.target.live(), env.sets.live().find(hashNamed(env.status().Canary.Revision))
	if !env.cfg.Replace || stable == nil {
		return false
	}
	attached := c != nil && c.attached
	return t.locked && (attached || !t.paused) || attached && stable.size+c.size == t.replicas
}

// checkReplaceWrite checks H1, H5, H14 and H24 for a write that gives the canary places of stable pods.
func (env *environment) checkReplaceWrite(p *process, e *decide.Effect) {
	st, n := &p.rollout.Status, p.kept.target.replicas
	if e.Kind == decide.EffectBeginUpdate {
		env.ledger.rolled = hashNamed(e.Revision)
		if !isRolling(st) || !isRolling(env.status()) && !env.exemptIf(env.stale(p), staleResume) {
			env.violate("H14", "the rolling update begins in %s", env.stage())
		}
		if env.isPausedByUser(env.target.live()) {
			env.violate("H24", "the rolling update ends a pause that is not Weir's")
		}
		return
	}
	c, pods := p.kept.sets.find(hashNamed(st.Canary.Revision)), e.Size
	if e.Kind == decide.EffectScaleStable {
		pods = n - e.Size
	}
	switch {
	case c == nil || pods <= c.size || isRolling(st):
	case pods >= n, pods > sizeFor(st.Record.DesiredWeight, n) && st.Record.StandIn != st.Canary.Revision:
		env.violate("H1", "the canary gets %d of %d replicas at %s", pods, n, percent(st.Record.DesiredWeight))
	case pods-c.available > env.cfg.Unavailable:
		env.violate("H5", "%d stable pods go at once, and maxUnavailable is %d", pods-c.available, env.cfg.Unavailable)
	case !isProgressing(env.status()) && !env.exemptIf(env.stale(p), staleScaleUp):
		env.violate("E4", "the canary gets %d pods in %s", pods, env.stage())
	}
}

// checkKept checks E3: the workload keeps only a canary that has reached its rolling update.
func (env *environment) checkKept(e *decide.Effect) {
	l, h := &env.ledger, hashNamed(e.Revision)
	if l.rolled != h && !l.bypassed {
		env.violate("E3", "the workload keeps %s, which has not passed its steps", h)
	}
	l.mayRun[h.template] = true
}

// checkReplaceDecision checks E3 and E4 against the objects that a decision has read.
func (env *environment) checkReplaceDecision(p *process, in *decide.Input, d *decide.Decision) {
	if !env.cfg.Replace || d.ReadLive || d.Waiting.Reason == decide.WaitNewerRead || !in.Fresh && d.Status != nil {
		return // Another decision follows at once.
	}
	if p.View[kindRollout] != env.rollout.Head() {
		return // No write of this decision is confirmed.
	}
	st, t, all := &in.Rollout.Status, env.target.at(p.View[kindTarget]), env.sets.at(p.View[kindSets])
	if d.Status != nil {
		st = d.Status
	}
	c := all.find(hashNamed(st.Canary.Revision))
	if c == nil || !c.attached || c.ownerUID != t.uid || st.Workload.UID != in.Target.UID || env.sets.live().byID(c.id) == nil {
		return
	}
	// These writes only keep the Deployment from starting anything but stable afterward.
	first := slices.IndexFunc(d.Effects, func(e decide.Effect) bool {
		return e.Kind != decide.EffectPause && e.Kind != decide.EffectDeleteDuplicate
	})
	detaches := first >= 0 && d.Effects[first].Kind == decide.EffectDetachCanary
	switch stageOf(st) {
	case v1alpha1.StageProgressing:
		if all.wanted(t.uid) == 0 && !detaches {
			env.violate("E3", "%s stays the only version of the workload", c.hash)
		}
	case v1alpha1.StageRollingBack, v1alpha1.StageAborted:
		switch stopsUpdate := t.locked && !t.paused && len(d.Effects) > 0 && d.Effects[0].Kind == decide.EffectPause; {
		case detaches:
			env.checkPodsKept(p, in, st, d.Effects[first].Size)
		case !stopsUpdate:
			env.violate("E4", "the rollback leaves %s to the workload", c.hash)
		}
	default:
	}
}

// checkPodsKept checks E4 and O1 for the size at which a rollback detaches the canary.
func (env *environment) checkPodsKept(p *process, in *decide.Input, st *v1alpha1.RolloutStatus, kept int32) {
	t, all := env.target.at(p.View[kindTarget]), env.sets.at(p.View[kindSets])
	c := all.find(hashNamed(st.Canary.Revision))
	available, others, half := min(c.available, c.size), all.serving(t.uid), sizeFor(5000, t.replicas)
	if stable := all.find(hashNamed(st.Stable.Revision)); stable != nil && stable.available < stable.size && in.Restart.SurgeAvailable && in.Restart.Surge == st.Stable.Revision {
		others++
	}
	lasting := others
	if t.locked && t.paused && t.observed < t.generation { // The controller may still scale down as reconcileOld does.
		lasting = min(others, max(t.replicas-env.cfg.Unavailable-available, 0))
	}
	selected := slices.ContainsFunc(in.Backends, func(b decide.Backend) bool {
		return !b.Canary && (b.Revision == st.Canary.Revision || b.Seen == st.Canary.Revision)
	})
	failed := decide.IsRolledBack(st, st.Canary.Revision)
	if kept > c.size || failed && others > 0 && !selected && !env.isRegistering(st) && kept > max(half-lasting, 0) {
		env.violate("E4", "%s keeps %d pods beside %d of %d", c.hash, kept, others, t.replicas)
	}
	if available > others && kept < min(available, t.replicas/2-lasting) {
		env.violate("O1", "the rollback leaves %d of %d pods", kept+lasting, t.replicas)
	}
}

// servesByPods reports whether a canary gets requests without a weight, as it does in a rolling update.
func (env *environment) servesByPods() bool {
	user := &env.services.live().user
	return !env.routed() || user.exists && user.pin.selectsAll()
}

// checkAbandoned checks O1 for the canary of a lost Rollout: its pods stay while they are the only ones.
func (env *environment) checkAbandoned(p *process, e *decide.Effect) {
	ro, all, c := &p.rollout, &p.kept.sets, p.kept.named(e)
	if !env.cfg.Replace || !env.servesByPods() || ro.Status.Release.Number > 0 || c == nil || min(c.size, c.available, p.kept.target.replicas) == 0 {
		return
	}
	if read := &p.backends[0]; env.routed() && (!read.Exists || read.Revision != "" && read.Revision != v1alpha1.PinBoth) {
		return // It got no requests when Weir read the Service.
	}
	if !slices.ContainsFunc(all.list[:all.n], func(s set) bool { return s.id != c.id && (s.available > 0 || s.hash == p.surge) }) {
		env.violate("O1", "a new Rollout deletes %s, which has the only pods", c.hash)
	}
}

// checkReplaceAtRest checks E2, E3 and E4 at rest. Only a lack of stable pods justifies more canary pods.
func (env *environment) checkReplaceAtRest() {
	st, t, all := env.status(), env.target.live(), env.sets.live()
	c, stable := all.find(hashNamed(st.Canary.Revision)), all.find(hashNamed(st.Stable.Revision))
	if !env.cfg.Replace || c == nil || c.size == 0 || stable == nil || isCanaryShared(st) || env.routed() && !st.Record.RollingUpdate {
		return
	}
	standsIn := env.short() && 2*all.serving(t.uid) < t.replicas
	switch {
	case !isProgressing(st):
		if c.attached || !standsIn {
			env.violate("E4", "%s still has pods: %s", c.hash, env.objects())
		}
	case all.wanted(t.uid) == 0, c.size > min(sizeFor(st.Record.DesiredWeight, t.replicas), t.replicas-1) && !standsIn:
		env.violate("E3", "%s has more than its step allows: %s", c.hash, env.objects())
	case !c.attached && all.wanted(t.uid) == t.replicas && st.Wait.Reason == v1alpha1.WaitProblem:
		// During a problem, the canary takes no place from stable.
	case all.wanted(t.uid)+c.size != t.replicas && (t.replicas > 1 || !standsIn):
		env.violate("E2", "the sizes do not add up: %s", env.objects())
	}
}

// hasLostRoutes reports whether the routes send nothing to a canary whose workload or Rollout was lost.
// Only a data plane that lags can then still use it.
func (env *environment) hasLostRoutes() bool {
	l := &env.ledger
	mayLose := env.cfg.Replace || env.cfg.Fleet > 0 || env.cfg.Lag > 0 || env.cfg.Rates.rename > 0 || env.cfg.Removals > 0
	return mayLose && (l.recreated || l.forced || (l.startedOnLostRoutes || l.restored && env.status().Release.Number <= 1) && !l.verified) && !env.allProcessed() && !env.anyWeight()
}

// isBeingScaled reports whether the Deployment controller has yet to distribute the replicas.
func (env *environment) isBeingScaled() bool {
	t, all, sum := env.target.live(), env.sets.live(), int32(0)
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerTarget {
			sum += s.size
		}
	}
	return t.observed < t.generation || sum != t.replicas
}

// makesRoom reports whether e removes the only pod of a workload because p saw no room for a stable one.
// During a step, the other pods must have had their time to terminate.
func (env *environment) makesRoom(p *process, e *decide.Effect) bool {
	lacksRoom := func(s set) bool {
		waited := stageOf(&p.rollout.Status) != v1alpha1.StageProgressing || env.Now.Sub(s.fullSince) >= gracePeriod
		return s.owner == decide.OwnerTarget && !s.attached && s.obstacle && waited
	}
	return env.cfg.Replace && p.kept.target.replicas == 1 && slices.ContainsFunc(p.kept.sets.list[:p.kept.sets.n], lacksRoom) &&
		(e.Kind == decide.EffectDetachCanary || e.Kind == decide.EffectScaleCanary)
}

// replaceMutants has the invariant that each defect of Replace must violate.
var replaceMutants = map[Mutant]string{IdlePasses: "E1", NeverAttached: "E2", AloneAfterScaling: "E3", EmptiedNotDetached: "E4"}

// idlePasses makes an idle canary appear proven to the core.
func idlePasses(in *decide.Input) {
	if v := in.Verdict; v != nil && v.Reason == evidence.ReasonNoWork {
		passed := *v
		passed.Value, passed.Step, passed.Reason = v1alpha1.VerdictPass, v1alpha1.VerdictPass, ""
		in.Verdict = &passed
	}
}

// mutateReplace applies a defect of Replace to the core's decision.
func (env *environment) mutateReplace(in *decide.Input, d *decide.Decision) {
	stage, m := stageOf(&in.Rollout.Status), env.cfg.Mutant
	for i := range d.Effects {
		switch e := &d.Effects[i]; {
		case e.Kind != decide.EffectDetachCanary:
		case m == AloneAfterScaling && stage == v1alpha1.StageProgressing && d.Status == nil && in.Target.Replicas < 2:
			d.Effects = nil
			return
		case m == EmptiedNotDetached && stage == v1alpha1.StageRollingBack:
			e.Kind = decide.EffectAttachCanary
		}
	}
}
