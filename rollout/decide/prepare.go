package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ensurePrepared makes everything ready that a canary needs before it may have pods,
// and keeps it so. It is true when nothing is left to do.
func (d *decider) ensurePrepared() bool {
	// This comes first: a Service that a push has changed to fit the new version reaches no pod.
	for i := range d.users {
		if b := &d.users[i]; b.Apart && d.isNarrowed(b) && (b.Revision == "" || b.Outdated) && (!d.switched || d.loweredPin(b) == d.base()) {
			d.pinToStable(b)
		}
	}
	d.ensureFinalizer()
	if !d.ensurePaused() {
		return false
	}
	if t := &d.in.Target; t.PausedBy == v1alpha1.PausedByRollback && t.Paused {
		d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "the mark of a rollback is not about this release"})
	}
	if d.removeOthers() {
		return d.await(WaitRemoval, "ReplicaSets that are in the way to be removed")
	}
	if d.routed && d.in.Route == nil {
		return d.await(WaitExposure, "the routes to exist")
	}
	// Before the endpoint controller has acted on the pins no canary pod may exist: the
	// user's Services select it too.
	made := !d.shielded || d.ensureBackends()
	return d.awaitPinned() && (made || d.standsIn() || d.await(WaitPin, "the canary's Services to be created"))
}

// ensureFinalizer keeps the Rollout from vanishing while something of the release
// is there.
func (d *decider) ensureFinalizer() {
	if !d.deleting && !d.finalizer {
		d.do(Effect{Kind: EffectAddFinalizer, Why: "a release is under way"})
	}
}

// ensurePaused pauses the workload, where somebody has resumed it, so that it does not
// roll to a template that is on its way. The veto of a handover does the same.
func (d *decider) ensurePaused() bool {
	t := &d.in.Target
	if t.Paused || t.Vetoed {
		return true
	}
	d.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "a release is under way"})
	return d.await(WaitWorkload, "the workload to be paused, since a release is under way")
}

// isServing reports whether a version of an earlier release still serves: it stands in for stable,
// or may soon, as it is the only one with pods; or a Service of the user's has yet to turn from it.
func (d *decider) isServing(s *Set) bool {
	return s.Hash == d.st.Record.StandIn || s.Available > 0 && d.available == 0 && d.isStableDown() ||
		slices.ContainsFunc(d.users, func(b Backend) bool { return b.Revision == s.Hash || b.Seen == s.Hash })
}

// removeEqualSets deletes empty sets of the workload's history that its controller
// would prefer to the canary (an older one with an equal template) or to the
// stable set (the newest one, when a paused workload is scaled up from zero).
func (d *decider) removeEqualSets() bool {
	found := false
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if s.Owner != OwnerTarget || s.Size > 0 || s.Pods > 0 || s == d.stable || s == d.canary {
			continue
		}
		if s.Revision == d.in.Target.Revision || d.stable != nil && !s.Created.Before(d.stable.Created) {
			d.do(Effect{Kind: EffectDeleteTwin, Name: s.Name, Revision: s.Hash, Why: "the workload's controller would prefer it"})
			found = true
		}
	}
	return found
}

// removeOthers takes away whatever is neither the stable version nor the canary. It is true
// when there was something.
func (d *decider) removeOthers() bool {
	// A create of an older process may land late, and nothing can fence it.
	found := d.removeStrays()
	if found || d.removeEqualSets() {
		return true
	}
	if d.stable == nil || d.stable.Size == 0 {
		return false
	}
	if d.stable.Available == 0 && d.available == 0 && busiest(d.in.Sets) != nil {
		return false // Another one is all that serves.
	}
	for i := range d.in.Sets {
		// The workload's controller may have scaled up a set of its history by an old view, and a
		// paused one then spreads its pods over both.
		if s := &d.in.Sets[i]; s.active() && s != d.stable && s != d.canary && s != d.rolled {
			d.do(Effect{Kind: EffectExpelSet, Name: s.Name, Revision: d.stable.Hash, Why: "only stable runs beside a canary"})
			found = true
		}
	}
	return found
}

// ensureBackends makes the canary's Services, stamps those that an earlier release has
// left, has them follow the user's, and turns the preview to the canary. It is true when
// all are as they should be.
func (d *decider) ensureBackends() bool {
	made, canary := true, d.st.Canary.Revision
	for i := range d.twins {
		b := &d.twins[i]
		if b.Orphan || !d.routed {
			continue // It goes when the release ends.
		}
		if !b.Exists || b.Revision != canary || b.Stamp < d.st.Record.ReleaseSeq || b.Outdated {
			d.do(Effect{Kind: EffectEnsureBackend, Name: b.Name, Revision: canary, Why: "the canary needs a Service of its own"})
			made = false
		}
	}
	if name, v := d.st.Traffic.PreviewService, d.in.Preview; name != "" && (v == nil || !v.Exists || v.Revision != canary) {
		d.do(Effect{Kind: EffectShowPreview, Name: name, Revision: canary, Why: "a release is under way"})
		made = false
	}
	return made
}

// takenOutText says that the workload is not in the hands of the Rollout.
func (d *decider) takenOutText() string {
	how := "remove the label"
	if d.in.Target.Label != v1alpha1.RolloutOff {
		how = "set the label to off and then remove it"
	}
	return fmt.Sprintf("the workload has the label %s=%s, so this Rollout does not manage it: %s to hand it back to Weir",
		v1alpha1.RolloutLabel, d.in.Target.Label, how)
}

// removeStrays deletes the sets that Weir made for other releases: one of them may have stood in
// for stable. It is true when there was one.
func (d *decider) removeStrays() bool {
	found := false
	for i := range d.in.Sets {
		if s := &d.in.Sets[i]; s.Owner == OwnerWeir && !s.Labelled && s != d.canary && !d.isServing(s) {
			d.do(Effect{Kind: EffectDeleteCanary, Name: s.Name, Revision: s.Hash, Why: "it belongs to no release"})
			found = true
		}
	}
	return found
}
