package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

const (
	// decidedAge is how long effects may be checked against the objects read for their decision.
	decidedAge = 2 * time.Second
	// confirmationAge is how long a successful status update confirms the reads that preceded it.
	confirmationAge = time.Second
)

// basis is the state that an effect is checked against: the recorded status, the Deployment and its
// ReplicaSets. The objects are either live, or as they were read for the decision.
type basis struct {
	status        *v1alpha1.RolloutStatus
	target        target
	sets          sets
	targetVersion version
}

// liveBasis returns the API server's current state.
func (env *environment) liveBasis() basis {
	return basis{status: env.status(), target: *env.target.live(), sets: *env.sets.live(), targetVersion: env.target.Head()}
}

// keep saves the objects that were read for a decision.
func (p *process) keep(fresh bool) {
	p.acted, p.recordedAt, p.decidedOn = false, time.Time{}, nil
	p.kept = basis{target: *p.env.target.at(p.View[kindTarget]), sets: *p.env.sets.at(p.View[kindSets]), targetVersion: p.View[kindTarget]}
	if fresh {
		p.decidedOn = &p.kept
	}
}

// decisionBasis returns the objects that were read live for the decision, or nil if they are out of date.
func (p *process) decisionBasis() *basis {
	if p.decidedOn == nil || p.acted || p.env.Now.Sub(p.ReadAt) > decidedAge {
		return nil
	}
	p.decidedOn.status = &p.env.rollout.at(p.rv).Status
	return p.decidedOn
}

// basis returns the state to check e against. BeginHandOver reads the Deployment and the canary again.
// Adopt writes the canary, and relies on confirmed to detect a change to the Deployment.
func (p *process) basis(e *decide.Effect) basis {
	live, decided := p.env.liveBasis(), p.decisionBasis()
	if decided == nil {
		return live
	}
	switch e.Kind {
	case decide.EffectPause, decide.EffectUnpause, decide.EffectEndHandOver,
		decide.EffectCreateCanary, decide.EffectScaleCanary, decide.EffectFenceCanary, decide.EffectDeleteCanary, decide.EffectAdopt,
		decide.EffectAttachCanary, decide.EffectDetachCanary, decide.EffectKeepCanary, decide.EffectScaleStable, decide.EffectBeginUpdate:
		return *decided
	case decide.EffectUnlock:
		b := *decided
		b.target, b.targetVersion = live.target, live.targetVersion
		return b
	case decide.EffectBeginHandOver:
		b := *decided
		b.target, b.targetVersion = live.target, live.targetVersion
		if s := b.sets.find(hashNamed(e.Revision)); s != nil {
			if now := live.sets.byID(s.id); now != nil {
				*s = *now
			} else {
				s.size, s.available = 0, 0 // The ReplicaSet is gone, so the check must fail.
			}
		}
		return b
	default:
		return live
	}
}

// confirms reports whether this reconcile's status update is enough to confirm e, without reading the
// Rollout again. The object of e must be unchanged since the decision.
func (p *process) confirms(e *decide.Effect, ref int64) bool {
	switch e.Kind {
	case decide.EffectSetWeight:
		return !e.Raise // A decrease needs only the fencing token.
	case decide.EffectLabel, decide.EffectUnlabel, decide.EffectPause, decide.EffectUnpause, decide.EffectEndHandOver,
		decide.EffectFenceCanary, decide.EffectScaleCanary, decide.EffectShrinkSet, decide.EffectExpelSet, decide.EffectUnlock,
		decide.EffectAttachCanary, decide.EffectDetachCanary, decide.EffectKeepCanary:
	default:
		return false
	}
	decided := p.decisionBasis()
	if e.Raise || decided == nil || p.recordedAt.IsZero() || p.env.Now.Sub(p.recordedAt) > confirmationAge {
		return false
	}
	if kept := decided.sets.find(hashNamed(e.Revision)); e.Kind == decide.EffectExpelSet && (kept == nil || kept.size == 0) {
		return false // This deletes the ReplicaSet, which always needs confirmation.
	}
	have, ok := p.env.reference(p, e, decided)
	return ok && have == ref
}

// named returns the ReplicaSet that e writes, or nil if it does not exist.
func (b *basis) named(e *decide.Effect) *set {
	for i := range b.sets.n {
		if b.sets.list[i].hash.name() == e.Name {
			return &b.sets.list[i]
		}
	}
	return nil
}

// revision returns the revision of the Deployment's template.
func (b *basis) revision() string {
	n := namer{status: b.status, all: &b.sets, uid: b.target.uid}
	return n.revision(b.target.template)
}

// runs reports whether the Deployment has an active ReplicaSet of the given template.
func (b *basis) runs(of template) bool {
	all := &b.sets
	for i := range all.n {
		if s := &all.list[i]; s.owner == decide.OwnerTarget && s.size > 0 && s.hash.template == of {
			return true
		}
	}
	return false
}
