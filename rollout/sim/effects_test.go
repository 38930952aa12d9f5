package sim

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Check reads the object that the effect in hand writes, and then looks at its
// preconditions, live. That order matters: whatever changes after the first
// read fails the write.
func (p *process) Check() bool {
	w := p.w
	e := &p.decision.Effects[p.effect]
	p.on = p.basis(e)
	ref, ok := w.reference(p, e, &p.on)
	if w.cfg.ConfirmFirst {
		// The wrong order: what was confirmed may be long past at the read.
		ok = w.confirmed(p, e)
	} else {
		ok = ok && w.fits(p, e, &p.on) && (p.confirms(e, ref) || w.confirmed(p, e))
	}
	if !ok {
		w.log("%s: %s is not possible any more", p.Term, e.Kind)
		return false
	}
	p.ref = ref
	return true
}

// Write performs the effect in hand, by compare-and-swap.
func (p *process) Write() bool {
	w := p.w
	e := &p.decision.Effects[p.effect]
	live := w.liveBasis()
	ref, ok := w.reference(p, e, &live)
	if w.cfg.ConfirmFirst {
		p.ref, p.on, ok = ref, live, ok && w.fits(p, e, &live)
	}
	if (!ok || ref != p.ref) && w.cfg.Mutant != NoCAS {
		w.log("%s: conflict, %s is not written", p.Term, e.Kind)
		return false
	}
	if !ok {
		return false
	}
	if w.cfg.Mutant == NoCAS {
		p.on = live
	}
	w.beforeWrite(p, e)
	served, condemned := w.served(), w.condemned()
	w.perform(p, e)
	w.checkServed(p, e, served)
	w.checkCondemned(p, e, condemned)
	w.touched = true
	w.ledger.writes++
	w.log("%s: %s", p.Term, describe(e, p))
	w.afterWrite(p, e)
	w.trackExposure()
	p.acted = p.acted || onWorkload(e.Kind)
	if e.Kind == decide.EffectSetWeight || e.Kind == decide.EffectRestoreRoute {
		if p.route++; p.route < w.routes.live().n {
			return true
		}
		p.route = 0
		if ro := w.rollout.at(p.rv); e.Raise {
			p.raisedSeq, p.raisedUID = ro.Status.Record.ExposureSeq, ro.UID
		}
	}
	p.effect++
	return true
}

// onWorkload says whether an effect may change what was read of the workload and
// its Services.
func onWorkload(k decide.EffectKind) bool {
	switch k {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer, decide.EffectSetWeight, decide.EffectRestoreRoute:
		return false
	default:
		return true
	}
}

// reference is the resourceVersion of the object that an effect writes; false
// when the object does not exist, or exists when it is to be created.
func (w *World) reference(p *process, e *decide.Effect, on *basis) (int64, bool) {
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		return int64(w.rollout.Head()), w.rollout.live().exists
	case decide.EffectLabel, decide.EffectUnlabel, decide.EffectPause, decide.EffectUnpause, decide.EffectRevertTemplate,
		decide.EffectBeginHandOver, decide.EffectEndHandOver:
		return int64(on.targetVersion), on.target.uid != 0
	case decide.EffectPin, decide.EffectWiden:
		return int64(w.services.live().user.rv), true
	case decide.EffectEnsureBackend:
		return int64(w.services.live().canary.rv), true
	case decide.EffectDeleteBackend:
		return int64(w.services.live().canary.rv), w.services.live().canary.exists
	case decide.EffectShowPreview, decide.EffectDeletePreview:
		return int64(w.services.live().preview.rv), e.Kind == decide.EffectShowPreview || w.services.live().preview.exists
	case decide.EffectStartJob:
		return 0, w.jobNamed(e.Name) == nil
	case decide.EffectSuspendJob, decide.EffectDeleteJob:
		if j := w.jobNamed(e.Name); j != nil {
			return int64(j.rv), true
		}
		return 0, false
	case decide.EffectSetWeight, decide.EffectRestoreRoute:
		return int64(w.routes.live().list[p.route].rv), p.route < w.routes.live().n
	case decide.EffectCreateCanary:
		return 0, w.sets.live().find(hashNamed(e.Revision)) == nil
	default:
		s := on.named(e)
		if s == nil {
			return 0, false
		}
		return int64(s.id)<<32 | int64(s.rv), true
	}
}

// confirmed reads the Rollout again, and for a raise the workload.
func (w *World) confirmed(p *process, e *decide.Effect) bool {
	ro := w.rollout.live()
	if w.cfg.Mutant == NoCAS || w.cfg.Mutant == NoCheckBeforeRaise && e.Raise {
		return ro.exists
	}
	if !ro.exists || w.rollout.Head() != p.rv {
		return false
	}
	if t := w.target.live(); e.Kind == decide.EffectAdopt && (t.uid != p.on.target.uid || t.generation != p.on.target.generation || t.vetoed != p.on.target.vetoed) {
		return false
	}
	return !e.Raise || ro.DeletionTimestamp == nil && (w.liveRevision() == ro.Status.Canary.Revision || isQueued(&ro.Status, w.liveRevision()))
}

// safe says whether canary pods may exist: no user's Service selects them,
// unless that is wanted.
func (w *World) safe(e *decide.Effect) bool {
	if !w.shielded() || w.cfg.Switched && decide.AllowedWeight(w.status()) > 0 || w.cfg.OtherCallers == v1alpha1.OtherCallersShared || w.cfg.Mutant == PodsBeforePin ||
		e.Kind == decide.EffectScaleCanary && w.stage() == v1alpha1.StageAdopting {
		return true
	}
	if st := w.status(); st.Record.StandIn != "" && st.Record.StandIn == st.Canary.Revision {
		return true
	}
	pin := w.services.live().user.pin
	return !pin.isWide() && pin != both && pin != hashNamed(w.status().Canary.Revision) && w.slices.live().user.seen == pin
}

func (w *World) fitsRollout(e *decide.Effect) bool {
	ro := w.rollout.live()
	switch e.Kind {
	case decide.EffectAddFinalizer:
		return ro.DeletionTimestamp == nil
	case decide.EffectRevertTemplate:
		return ro.DeletionTimestamp != nil && w.sets.live().find(hashNamed(e.Revision)) != nil
	default:
	}
	if w.shielded() && (w.services.live().canary.exists || w.services.live().user.pin != hash{}) || w.anySplit() || w.target.live().vetoed {
		return false
	}
	for i := range w.sets.live().n {
		if w.sets.live().list[i].owner == decide.OwnerWeir {
			return false
		}
	}
	return true
}

func (w *World) anySplit() bool {
	rs := w.routes.live()
	for i := range rs.n {
		if rs.list[i].split {
			return true
		}
	}
	return false
}

// patience is for how long a provider waits for a report on a route that has never had one.
const patience = 10 * time.Minute

// processed says what a provider says: whether the gateway has taken note of a route.
func (w *World) processed(r *route) bool {
	return r.accepted == r.generation || w.cfg.Silent && w.Now.Sub(r.changed) >= patience
}

func (w *World) allProcessed() bool {
	rs := w.routes.live()
	for i := range rs.n {
		if !w.processed(&rs.list[i]) {
			return false
		}
	}
	return true
}

func (w *World) fitsTarget(e *decide.Effect, on *basis) bool {
	t, all := &on.target, &on.sets
	switch e.Kind {
	case decide.EffectPause:
		return on.revision() == e.Revision
	case decide.EffectUnpause:
		return (on.revision() == e.Revision || w.cfg.Mutant == UnpauseAnything) && (t.mark != byUser || w.cfg.Mutant == PauseIsOurs) && (e.Size < 0 || t.replicas == e.Size)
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
		if s := &all.list[i]; s != c && s.hash.template == c.hash.template && w.cfg.Mutant != NoPruning {
			return false
		}
	}
	if w.cfg.Mutant == NoRestoreBeforeHandover {
		return true
	}
	return w.isGivenBack(c.hash)
}

// isGivenBack reports whether the routes are the user's again, and the user's Service selects a canary.
func (w *World) isGivenBack(canary hash) bool {
	pin := w.services.live().user.pin
	return !w.shielded() || !w.anySplit() && w.allProcessed() && (pin == hash{} || pin == canary)
}

// isQueued reports whether a record has a revision waiting for its release.
func isQueued(st *v1alpha1.RolloutStatus, revision string) bool {
	return revision != "" && revision == st.Release.QueuedRevision
}

// evenSets says whether every active set of the workload has its size.
func (b *basis) evenSets() bool {
	t, all := &b.target, &b.sets
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerTarget && s.size > 0 && s.size != t.replicas {
			return false
		}
	}
	return true
}

func (w *World) anyWeight() bool {
	rs := w.routes.live()
	for i := range rs.n {
		if rs.list[i].weight > 0 || rs.list[i].extras != "" {
			return true
		}
	}
	return false
}

// awaited says whether the workload's template is stable's or the canary's, to
// which the workload only needs to be resumed.
func (b *basis) awaited() bool {
	r := b.revision()
	return r == b.status.Stable.Revision || r == b.status.Canary.Revision
}

// perform writes.
func (w *World) perform(p *process, e *decide.Effect) {
	switch e.Kind {
	case decide.EffectAddFinalizer, decide.EffectRemoveFinalizer:
		w.performRollout(p, e)
	case decide.EffectPin, decide.EffectWiden, decide.EffectEnsureBackend, decide.EffectDeleteBackend:
		w.performService(p, e)
	case decide.EffectShowPreview, decide.EffectDeletePreview:
		w.performPreview(p, e)
	case decide.EffectStartJob, decide.EffectSuspendJob, decide.EffectDeleteJob:
		w.performJob(p, e)
	case decide.EffectSetWeight, decide.EffectRestoreRoute:
		w.performRoute(p, e)
	case decide.EffectCreateCanary:
		all := w.sets.next()
		w.lastID++
		all.list[all.n] = set{id: w.lastID, rv: 1, hash: hashNamed(e.Revision), owner: decide.OwnerWeir, ownerUID: w.target.live().uid,
			size: e.Size, created: w.Now.Unix(), stamp: p.seq, desired: -1, max: -1, late: w.stale(p)}
		all.n++
	case decide.EffectLabel, decide.EffectUnlabel, decide.EffectPause, decide.EffectUnpause, decide.EffectRevertTemplate,
		decide.EffectBeginHandOver, decide.EffectEndHandOver:
		w.performTarget(e, &p.on)
	default:
		w.performSet(p, e)
	}
}

func (w *World) performRollout(p *process, e *decide.Effect) {
	same := w.rollout.Head() == p.rv
	n := w.rollout.next()
	if e.Kind == decide.EffectAddFinalizer {
		n.Finalizers = []string{v1alpha1.Finalizer}
	} else {
		n.Finalizers = nil
		n.exists = n.DeletionTimestamp == nil
	}
	if same {
		p.Wrote()
		p.rv, p.recordedAt = w.rollout.Head(), w.Now
	}
}

func (w *World) performTarget(e *decide.Effect, on *basis) {
	t := w.target.next()
	before := *t
	switch e.Kind {
	case decide.EffectLabel:
		if t.labelled = true; t.paused && t.mark == unmarked {
			t.mark = byUser
			if w.status().Workload.UID == types.UID(uids[t.uid]) && w.status().Workload.Hold == v1alpha1.HoldPaused {
				t.mark = byWeir
				w.overlookPause() // It was paused between Weir's first read and this write.
			}
		}
	case decide.EffectUnlabel:
		t.labelled = false
		if !t.paused {
			t.mark = unmarked
		}
	case decide.EffectPause:
		t.paused, t.mark = true, byWeir
		if decide.IsRolledBack(w.status(), e.Revision) {
			t.mark = byRollback
		}
	case decide.EffectUnpause:
		t.paused, t.mark = false, unmarked
	case decide.EffectRevertTemplate:
		t.template = hashNamed(e.Revision).template
		t.paused, t.mark = w.cfg.Hold == v1alpha1.HoldAdmissionPolicy && !w.cfg.ExemptRevert && t.template != before.template && t.labelled, unmarked
		if t.paused {
			t.mark = byWeir
		}
	case decide.EffectBeginHandOver:
		t.vetoed, t.paused, t.mark = true, false, unmarked
		w.overlookPause()
	case decide.EffectEndHandOver:
		// To a template that no set of its own runs its controller would roll now.
		if t.vetoed = false; !on.runs(t.template) && !t.paused {
			t.paused, t.mark = true, byWeir
		}
	default:
	}
	if t.paused != before.paused || t.template != before.template {
		t.generation++
	}
}

func (w *World) performService(p *process, e *decide.Effect) {
	s := w.services.next()
	switch e.Kind {
	case decide.EffectPin:
		s.user.pin = hashNamed(e.Revision)
		s.user.lead = w.fit(&s.user, cmp.Or(s.user.pin.template, hashNamed(w.status().Stable.Revision).template, w.running()), w.status())
		if w.cfg.Switched {
			s.user.stamp = p.seq
		}
		s.user.rv++
	case decide.EffectWiden:
		left := w.target.live().template
		if e.Revision != "" {
			left = hashNamed(e.Revision).template
		}
		s.user.pin, s.user.stamp, s.user.lead = hash{}, 0, w.fit(&s.user, left, w.status())
		s.user.rv++
	case decide.EffectEnsureBackend:
		s.canary.ownerUID = w.target.live().uid
		s.canary.exists, s.canary.pin, s.canary.stamp = true, hashNamed(e.Revision), p.seq
		s.canary.hidden = w.stage() == v1alpha1.StageAdopting
		s.canary.rv++
	case decide.EffectDeleteBackend:
		s.canary = service{rv: s.canary.rv + 1}
	default:
	}
}

func (w *World) performRoute(p *process, e *decide.Effect) {
	r := &w.routes.next().list[p.route]
	before := *r
	r.rv++
	defer func() {
		if !e.Raise && r.weight > before.weight {
			w.violate("H1", "a lowering raises route %d from %s to %s", p.route, percent(before.weight), percent(r.weight))
		}
		if !e.Raise && r.extras != before.extras && r.extras != "" {
			w.violate("H1", "a lowering gives route %d other extras", p.route)
		}
	}()
	switch {
	case e.Kind == decide.EffectRestoreRoute:
		r.split, r.weight, r.extras, r.session, r.stamp = false, 0, "", 0, 0
	case e.Raise:
		r.session = w.drawn(e.Weight)
		r.split, r.weight, r.extras, r.stamp, r.foreign = true, e.Weight, e.Extras, p.seq, false
	case w.cfg.Mutant == AbsoluteLowering:
		r.split, r.weight, r.stamp = true, e.Weight, p.seq
	case r.split:
		r.weight, r.stamp = min(r.weight, e.Weight), p.seq
		if r.extras != e.Extras {
			r.extras = ""
		}
		if r.session > e.Weight {
			r.session = 0
		}
	default:
		r.stamp = p.seq
	}
	if r.split != before.split || r.weight != before.weight || r.extras != before.extras || r.session != before.session {
		r.generation++
		r.changed = w.Now
	}
}

// emptyFirst takes the pods of a set that is to be deleted. It is false when all are on their
// way out.
func (w *World) emptyFirst(id int32, seq int64) bool {
	s := w.sets.live().byID(id)
	if s.size == 0 && s.pods == 0 && (!s.used || w.cfg.Mutant != WaitForTheLast) {
		return false
	}
	if s.size > 0 {
		s = w.sets.next().byID(id)
		s.size, s.stamp = 0, seq
		s.rv++
	}
	return true
}

func (w *World) performSet(p *process, e *decide.Effect) {
	id := p.on.named(e).id
	if e.Kind == decide.EffectDeleteCanary && w.emptyFirst(id, p.seq) {
		return
	}
	expelled := e.Kind == decide.EffectExpelSet && p.on.sets.find(hashNamed(e.Revision)).size == 0
	if expelled || e.Kind == decide.EffectDeleteCanary || e.Kind == decide.EffectDeleteTwin {
		w.sets.next().remove(id)
		return
	}
	s := w.sets.next().byID(id)
	s.rv++
	if e.Kind != decide.EffectUnveto {
		s.stamp = p.seq
	}
	switch e.Kind {
	case decide.EffectScaleCanary, decide.EffectShrinkSet, decide.EffectExpelSet:
		s.size = e.Size
	case decide.EffectAdopt:
		s.labelled, s.owner = true, decide.OwnerTarget
		if p.on.target.paused && w.cfg.Mutant != NoKeptSize {
			s.max = p.on.target.replicas + w.cfg.Surge
		}
		// Scaled between the check and this write, the workload begins its roll with
		// sets of another size.
		w.ledger.scaledInRoll = w.ledger.scaledInRoll || w.target.live().replicas != s.size
	case decide.EffectUnveto:
		s.vetoed = false
	default:
	}
}
