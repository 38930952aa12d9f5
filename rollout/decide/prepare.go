package decide

import (
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ensurePrepared sets up everything that must precede canary pods, and reports whether that is done.
func (d *decider) ensurePrepared() bool {
	// Pin incompatible Services first, because they reach no pod until then.
	for i := range d.userServices {
		if b := &d.userServices[i]; b.Apart && d.needsPin(b) && (b.Revision == "" || b.Outdated) && (!d.switched || d.cappedPin(b) == d.base()) {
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
	// The user's Services would select canary pods until their endpoints reflect the pins.
	made := !d.shielded || d.ensureBackends()
	return d.awaitPinned() && (made || d.fallback() == fallbackCanary || d.await(WaitPin, "the canary's Services to be created"))
}

func (d *decider) ensureFinalizer() {
	if !d.deleting && !d.finalizer {
		d.do(Effect{Kind: EffectAddFinalizer, Why: "a release is under way"})
	}
}

// ensureBackends creates or updates the canary and preview Services, and reports whether all are current.
func (d *decider) ensureBackends() bool {
	made, canary := true, d.st.Canary.Revision
	for i := range d.canaryServices {
		b := &d.canaryServices[i]
		if b.Orphan || !d.routed {
			continue // It is deleted when the release ends.
		}
		if !b.Exists || b.Revision != canary || b.Stamp < d.st.Record.ReleaseSeq || b.Outdated {
			d.do(Effect{Kind: EffectEnsureBackend, Name: b.Name, Revision: canary, Why: "the canary needs a Service of its own"})
			made = false
		}
	}
	if name, v := d.st.Traffic.PreviewService, d.in.Preview; name != "" && (v == nil || !v.Exists || v.Revision != canary) {
		if v == nil || !v.Exists {
			d.do(Effect{Kind: EffectShowPreview, Name: name, Revision: PendingRevision, Why: "a create cannot be fenced, so it selects no pod"})
		}
		d.do(Effect{Kind: EffectShowPreview, Name: name, Revision: canary, Why: "a release is under way"})
		made = false
	}
	return made
}

func (d *decider) unmanagedText() string {
	how := "remove the label"
	if d.in.Target.Label != v1alpha1.RolloutOff {
		how = "set the label to off and then remove it"
	}
	return fmt.Sprintf("the workload has the label %s=%s, so this Rollout does not manage it: %s to hand it back to Weir",
		v1alpha1.RolloutLabel, d.in.Target.Label, how)
}
