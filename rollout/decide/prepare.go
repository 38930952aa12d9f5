package decide

import (
	"fmt"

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
	if !d.strategy.hold(holdForRelease) {
		return false
	}
	if d.routed && d.in.Route == nil {
		return d.await(WaitExposure, "the routes to exist")
	}
	// Before the endpoint controller has acted on the pins no canary pod may exist: the
	// user's Services select it too.
	made := !d.shielded || d.ensureBackends()
	return d.awaitPinned() && (made || d.fallback() == fallbackCanary || d.await(WaitPin, "the canary's Services to be created"))
}

// ensureFinalizer keeps the Rollout from vanishing while something of the release
// is there.
func (d *decider) ensureFinalizer() {
	if !d.deleting && !d.finalizer {
		d.do(Effect{Kind: EffectAddFinalizer, Why: "a release is under way"})
	}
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
