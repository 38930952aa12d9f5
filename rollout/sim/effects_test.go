package sim

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Check reads the object of the current effect, then checks the preconditions. The order matters: any
// change to the object after the first read makes the write fail.
func (p *process) Check() bool {
	env := p.env
	e := &p.decision.Effects[p.effect]
	p.on = p.basis(e)
	restore := p.reuseReads(e)
	ref, ok := env.reference(p, e, &p.on)
	if env.cfg.ConfirmFirst {
		// Deliberately the wrong order: the confirmation may be stale when the object is read.
		restore()
		ok = env.confirmed(p, e)
	} else {
		ok = ok && env.fits(p, e, &p.on)
		restore()
		ok = ok && (p.confirms(e, ref) || env.confirmed(p, e))
	}
	if !ok {
		env.log("%s: %s is not possible any more", p.Term, effectName(e.Kind))
		return false
	}
	p.ref = ref
	return true
}

// Write performs the current effect by compare-and-swap.
func (p *process) Write() bool {
	env := p.env
	e := &p.decision.Effects[p.effect]
	live := env.liveBasis()
	ref, ok := env.reference(p, e, &live)
	if env.cfg.ConfirmFirst {
		p.ref, p.on, ok = ref, live, ok && env.fits(p, e, &live)
	}
	if (!ok || ref != p.ref) && env.cfg.Mutant != NoCAS {
		env.log("%s: conflict, %s is not written", p.Term, effectName(e.Kind))
		return false
	}
	if !ok {
		return false
	}
	if env.cfg.Mutant == NoCAS {
		p.on = live
	}
	env.beforeWrite(p, e)
	env.checkReinstall(p, e)
	served, canaryShare, load := env.served(), env.canaryShare(), env.load()
	env.tellBalancer(false)
	failed := env.failing()
	env.perform(p, e)
	env.noteUpdate(p, e)
	env.checkRequests(effectName(e.Kind), p.ReadAt, failed, env.gapExemption(p, e))
	env.checkServed(p, e, served)
	env.checkCanaryShare(p, e, canaryShare)
	env.checkLoad(p, e, served, load)
	env.checkEnded(p, e, canaryShare)
	env.touched = true
	env.ledger.writes++
	if env.Tracing() {
		env.log("%s: %s", p.Term, describe(e, p))
	}
	env.afterWrite(p, e)
	env.trackExposure()
	p.noteWrite(e)
	if e.Kind == decide.EffectSetWeight || e.Kind == decide.EffectRestoreRoute {
		if p.route++; p.route < env.routes.live().n {
			return true
		}
		p.route = 0
		if ro := &p.rollout; e.Raise && !e.AddsBackends() {
			p.increasedSeq, p.increasedUID = ro.Status.Record.ExposureSeq, ro.UID
		}
	}
	p.effect++
	return true
}

// reference returns the resourceVersion of the object that e writes. It returns false if the object is
// missing, or if e creates an object that already exists.
func (env *environment) reference(p *process, e *decide.Effect, on *basis) (int64, bool) {
	if e.Kind == decide.EffectDeleteSurge {
		return env.config.surgeVersion, true
	}
	if isRestartEffect(e) {
		return 0, true
	}
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		return int64(env.rollout.Head()), env.rollout.live().exists
	case decide.EffectLabel, decide.EffectUnlabel, decide.EffectPause, decide.EffectUnpause, decide.EffectRevertTemplate,
		decide.EffectBeginHandOver, decide.EffectBeginUpdate, decide.EffectEndHandOver:
		return int64(on.targetVersion), on.target.uid != 0
	case decide.EffectPin, decide.EffectUnpin:
		return int64(env.services.live().user.rv), true
	case decide.EffectEnsureBackend:
		return int64(env.services.live().canary.rv), true
	case decide.EffectDeleteBackend:
		return int64(env.services.live().canary.rv), env.services.live().canary.exists
	case decide.EffectShowPreview, decide.EffectDeletePreview:
		return int64(env.services.live().preview.rv), e.Kind == decide.EffectShowPreview || env.services.live().preview.exists
	case decide.EffectStartJob:
		return 0, env.jobNamed(e.Name) == nil
	case decide.EffectSuspendJob, decide.EffectDeleteJob:
		if j := env.jobNamed(e.Name); j != nil {
			return int64(j.rv), true
		}
		return 0, false
	case decide.EffectSetWeight, decide.EffectRestoreRoute:
		return int64(env.routes.live().list[p.route].rv), p.route < env.routes.live().n
	case decide.EffectCreateCanary:
		return 0, env.sets.live().find(hashNamed(e.Revision)) == nil
	default:
		s := on.named(e)
		if s == nil {
			return 0, false
		}
		return int64(s.id)<<32 | int64(s.rv), true
	}
}

// confirmed reports whether e is still valid. It reads the Rollout again, and also checks the template if e
// increases exposure.
func (env *environment) confirmed(p *process, e *decide.Effect) bool {
	ro := env.rollout.live()
	if env.cfg.Mutant == NoCAS || env.cfg.Mutant == NoCheckBeforeIncrease && e.Raise {
		return ro.exists
	}
	if !ro.exists || env.rollout.Head() != p.rv {
		return false
	}
	needsSameTarget := e.Kind == decide.EffectAdopt || e.Kind == decide.EffectAttachCanary || e.Kind == decide.EffectScaleStable
	if t := env.target.live(); needsSameTarget && (t.uid != p.on.target.uid || t.generation != p.on.target.generation || t.locked != p.on.target.locked) {
		return false
	}
	return !e.Raise || ro.DeletionTimestamp == nil && p.hasCanaryTemplate()
}

// safe reports whether canary pods can run without the user's Service selecting them unintentionally.
func (env *environment) safe(e *decide.Effect) bool {
	if !env.pinsService() || env.cfg.Switched && decide.AllowedWeight(env.status()) > 0 || env.cfg.OtherCallers == v1alpha1.OtherCallersShared || env.cfg.Mutant == PodsBeforePin ||
		e.Kind == decide.EffectScaleCanary && isCanaryShared(env.status()) {
		return true
	}
	if st := env.status(); st.Record.StandIn != "" && st.Record.StandIn == st.Canary.Revision {
		return true
	}
	if decide.EndsIncident(&env.rollout.live().Rollout) {
		return true
	}
	pin := env.services.live().user.pin
	return !pin.selectsAll() && pin != both && pin != hashNamed(env.status().Canary.Revision) && env.slices.live().user.seen == pin
}

func (env *environment) fitsRollout(e *decide.Effect) bool {
	ro := env.rollout.live()
	switch e.Kind {
	case decide.EffectAddFinalizer:
		return ro.DeletionTimestamp == nil
	case decide.EffectRevertTemplate:
		return ro.DeletionTimestamp != nil && env.sets.live().find(hashNamed(e.Revision)) != nil
	default:
	}
	if env.pinsService() && (env.services.live().canary.exists && !env.keepsCanaryService() || env.services.live().user.pin != hash{}) || env.anySplit() || env.target.live().locked {
		return false
	}
	for i := range env.sets.live().n {
		if env.sets.live().list[i].owner == decide.OwnerWeir {
			return false
		}
	}
	return true
}

func (env *environment) anySplit() bool {
	rs := env.routes.live()
	for i := range rs.n {
		if rs.list[i].split {
			return true
		}
	}
	return false
}

// routeStatusTimeout is how long a provider waits for the first status of a route.
const routeStatusTimeout = 10 * time.Minute

// processed reports whether a provider would consider the route processed by the gateway.
func (env *environment) processed(r *route) bool {
	return r.accepted == r.generation || env.cfg.Silent && env.Now.Sub(r.changed) >= routeStatusTimeout
}

func (env *environment) allProcessed() bool {
	rs := env.routes.live()
	for i := range rs.n {
		if !env.processed(&rs.list[i]) {
			return false
		}
	}
	return true
}

func (env *environment) fitsTarget(e *decide.Effect, on *basis) bool {
	t, all := &on.target, &on.sets
	switch e.Kind {
	case decide.EffectPause:
		return on.revision() == e.Revision && (!t.paused || t.mark != byUser || !env.followsPods(both))
	case decide.EffectUnpause:
		return (on.revision() == e.Revision || env.cfg.Mutant == UnpauseAnything) && (t.mark != byUser || env.cfg.Mutant == PauseIsOurs) && (e.Size < 0 || t.replicas == e.Size)
	case decide.EffectEndHandOver:
		for i := range all.n {
			if s := &all.list[i]; s.labelled && s.owner == decide.OwnerWeir {
				return false
			}
		}
		return true
	default:
	}
	c := all.find(hashNamed(e.Revision))
	if c == nil || on.revision() != e.Revision || t.observed < t.generation || c.size != t.replicas || c.available != t.replicas || !on.evenSets() {
		return false
	}
	for i := range all.n {
		if s := &all.list[i]; s != c && s.hash.template == c.hash.template && env.cfg.Mutant != NoPruning {
			return false
		}
	}
	if env.cfg.Mutant == NoRestoreBeforeHandover {
		return true
	}
	return env.isTrafficRestored(c.hash)
}

// isTrafficRestored reports whether the routes are restored and the user's Service selects the canary.
func (env *environment) isTrafficRestored(canary hash) bool {
	pin := env.services.live().user.pin
	return !env.pinsService() || !env.anySplit() && env.allProcessed() && (pin == hash{} || pin == canary)
}

// isQueued reports whether revision is queued for the next release.
func isQueued(st *v1alpha1.RolloutStatus, revision string) bool {
	return revision != "" && revision == st.Release.QueuedRevision
}

// evenSets reports whether every active ReplicaSet of the Deployment has the Deployment's replica count.
func (b *basis) evenSets() bool {
	t, all := &b.target, &b.sets
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerTarget && s.size > 0 && s.size != t.replicas {
			return false
		}
	}
	return true
}

func (env *environment) anyWeight() bool {
	rs := env.routes.live()
	for i := range rs.n {
		if rs.list[i].weight > 0 || rs.list[i].rules != "" {
			return true
		}
	}
	return false
}

// awaited reports whether the Deployment has the stable or the canary template, and so only needs to be resumed.
func (b *basis) awaited() bool {
	r := b.revision()
	return r == b.status.Stable.Revision || r == b.status.Canary.Revision
}

// perform applies e to the cluster.
func (env *environment) perform(p *process, e *decide.Effect) {
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		env.performRollout(p, e)
	case decide.EffectPin, decide.EffectUnpin, decide.EffectEnsureBackend, decide.EffectDeleteBackend:
		env.performService(p, e)
	case decide.EffectShowPreview, decide.EffectDeletePreview:
		env.performPreview(p, e)
	case decide.EffectStartJob, decide.EffectSuspendJob, decide.EffectDeleteJob:
		env.performJob(p, e)
	case decide.EffectCreateSurge, decide.EffectDeleteSurge, decide.EffectEvict, decide.EffectRestart:
		env.performRestart(e)
	case decide.EffectSetWeight, decide.EffectRestoreRoute:
		env.performRoute(p, e)
	case decide.EffectCreateCanary:
		all := env.sets.next()
		env.lastID++
		all.list[all.n] = set{id: env.lastID, rv: 1, hash: hashNamed(e.Revision), owner: decide.OwnerWeir, ownerUID: env.target.live().uid,
			size: e.Size, created: env.Now.Unix(), token: p.seq, desired: -1, max: -1, late: env.stale(p)}
		all.n++
	case decide.EffectLabel, decide.EffectUnlabel, decide.EffectPause, decide.EffectUnpause, decide.EffectRevertTemplate,
		decide.EffectBeginHandOver, decide.EffectBeginUpdate, decide.EffectEndHandOver:
		env.performTarget(e, &p.on)
	case decide.EffectAttachCanary, decide.EffectDetachCanary, decide.EffectKeepCanary, decide.EffectScaleStable:
		env.performReplace(p, e)
	default:
		env.performSet(p, e)
	}
}

func (env *environment) performRollout(p *process, e *decide.Effect) {
	same := env.rollout.Head() == p.rv
	n := env.rollout.next()
	if e.Kind == decide.EffectAddFinalizer {
		n.Finalizers = []string{v1alpha1.Finalizer}
	} else {
		n.Finalizers = nil
		n.exists = n.DeletionTimestamp == nil
	}
	if same {
		p.Wrote()
		p.rv, p.recordedAt = env.rollout.Head(), env.Now
	}
	env.finishRename()
}

func (env *environment) performTarget(e *decide.Effect, on *basis) {
	t := env.target.next()
	before := *t
	switch e.Kind {
	case decide.EffectLabel:
		if t.labelled = true; t.paused && t.mark == unmarked {
			t.mark = byUser
			if env.status().Workload.UID == types.UID(uids[t.uid]) && env.status().Workload.Hold == v1alpha1.HoldPaused {
				t.mark = byWeir
				env.overlookPause() // A user paused the Deployment between Weir's first read and this write.
			}
		}
	case decide.EffectUnlabel:
		t.labelled = e.Name != ""
		env.removal.isLeftWaiting = env.status().Record.Withheld != "" || env.removal.hadBegun
		if !t.paused {
			t.mark = unmarked
		}
	case decide.EffectPause:
		t.paused, t.mark = true, byWeir
		if decide.IsRolledBack(env.status(), e.Revision) {
			t.mark = byRollback
		}
	case decide.EffectUnpause:
		t.paused, t.mark = false, unmarked
	case decide.EffectRevertTemplate:
		t.template = hashNamed(e.Revision).template
		t.paused, t.mark = env.cfg.Hold == v1alpha1.HoldAdmissionPolicy && !env.cfg.ExemptRevert && t.template != before.template && t.labelled, unmarked
		if t.paused {
			t.mark = byWeir
		}
	case decide.EffectBeginUpdate:
		t.locked, t.paused, t.mark = true, false, unmarked
	case decide.EffectBeginHandOver:
		t.locked, t.paused, t.mark = true, false, unmarked
		env.overlookPause()
	case decide.EffectEndHandOver:
		// Pause if no ReplicaSet runs the template, or the Deployment controller would roll it out.
		if t.locked = false; !on.runs(t.template) && !t.paused {
			t.paused, t.mark = true, byWeir
		}
	default:
	}
	// The annotations of a Deployment count for its generation. Only Replace relies on that.
	if t.paused != before.paused || t.template != before.template || t.locked != before.locked && env.cfg.Replace {
		t.generation++
	}
}

func (env *environment) performService(p *process, e *decide.Effect) {
	s := env.services.next()
	switch e.Kind {
	case decide.EffectPin:
		s.user.pin = hashNamed(e.Revision)
		s.user.targetPort = s.user.fit(cmp.Or(s.user.pin.template, hashNamed(env.status().Stable.Revision).template, env.running()))
		if env.cfg.Switched {
			s.user.token = p.seq
		}
		s.user.rv++
	case decide.EffectUnpin:
		left := env.target.live().template
		if e.Revision != "" {
			left = hashNamed(e.Revision).template
		}
		s.user.pin, s.user.token, s.user.targetPort = hash{}, 0, s.user.fit(left)
		s.user.isLeftBehind = p.rollout.DeletionTimestamp != nil && s.user.targetPort != s.user.asked
		s.user.rv++
	case decide.EffectEnsureBackend:
		s.canary.ownerUID = env.target.live().uid
		s.canary.exists, s.canary.pin, s.canary.token = true, hashNamed(e.Revision), p.seq
		s.canary.hidden = isCanaryShared(env.status())
		s.canary.rv++
	case decide.EffectDeleteBackend:
		s.canary = service{rv: s.canary.rv + 1}
	default:
	}
}

func (env *environment) performRoute(p *process, e *decide.Effect) {
	r := &env.routes.next().list[p.route]
	before := *r
	r.rv++
	defer func() {
		if !e.Raise && r.weight > before.weight {
			env.violate("H1", "a weight decrease increases route %d from %s to %s", p.route, percent(before.weight), percent(r.weight))
		}
		if !e.Raise && r.rules != before.rules && r.rules != "" {
			env.violate("H1", "a weight decrease gives route %d other routing rules", p.route)
		}
	}()
	switch {
	case e.Kind == decide.EffectRestoreRoute:
		r.split, r.weight, r.rules, r.session, r.token = false, 0, "", 0, 0
	case e.Raise:
		r.session = env.sessionWeight(e.Weight)
		r.split, r.weight, r.rules, r.token, r.foreign = true, e.Weight, e.Extras, p.seq, false
	case env.cfg.Mutant == AbsoluteDecrease:
		r.split, r.weight, r.token = true, e.Weight, p.seq
	case r.split:
		r.weight, r.token = min(r.weight, e.Weight), p.seq
		if r.rules != e.Extras {
			r.rules = ""
		}
		if r.session > e.Weight {
			r.session = 0
		}
	default:
		r.token = p.seq
	}
	if r.split != before.split || r.weight != before.weight || r.rules != before.rules || r.session != before.session {
		r.generation++
		r.changed = env.Now
	}
}

// emptyFirst scales a ReplicaSet to zero before its deletion. It returns false once all pods are
// terminating or gone.
func (env *environment) emptyFirst(id int32, seq int64) bool {
	s := env.sets.live().byID(id)
	if s.size == 0 && s.pods == 0 && (!s.used || env.cfg.Mutant != WaitForLastPod) {
		return false
	}
	if s.size > 0 {
		s = env.sets.next().byID(id)
		s.size, s.token = 0, seq
		s.rv++
	}
	return true
}

func (env *environment) performSet(p *process, e *decide.Effect) {
	id := p.on.named(e).id
	if e.Kind == decide.EffectDeleteCanary && env.emptyFirst(id, p.seq) {
		return
	}
	expelled := e.Kind == decide.EffectExpelSet && p.on.sets.find(hashNamed(e.Revision)).size == 0
	if expelled || e.Kind == decide.EffectDeleteCanary || e.Kind == decide.EffectDeleteDuplicate {
		env.sets.next().remove(id)
		return
	}
	s := env.sets.next().byID(id)
	s.rv++
	if e.Kind != decide.EffectUnlock {
		s.token = p.seq
	}
	switch e.Kind {
	case decide.EffectScaleCanary, decide.EffectShrinkSet, decide.EffectExpelSet:
		s.size = e.Size
	case decide.EffectAdopt:
		s.labelled, s.owner = true, decide.OwnerTarget
		if p.on.target.paused && env.cfg.Mutant != NoKeptSize {
			s.max = p.on.target.replicas + env.cfg.Surge
		}
		// If the Deployment was scaled since the check, its rolling update starts with the wrong sizes.
		env.ledger.scaledInRoll = env.ledger.scaledInRoll || env.target.live().replicas != s.size
		if t, read := env.target.live(), &p.on.target; t.paused && !read.paused || t.changes != read.changes {
			env.ledger.changedInRoll = true // No compare-and-swap covers the Deployment.
		}
	case decide.EffectUnlock:
		s.locked = false
	default:
	}
}
