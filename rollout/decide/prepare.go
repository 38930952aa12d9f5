package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ensurePrepared sets up everything that must precede canary pods, and reports whether that is done.
func (d *decider) ensurePrepared() bool {
	// Pin incompatible Services first, because they reach no pod until then.
	canWait := func(s selector) bool {
		isPinned := s.service.Revision != "" && !s.service.Outdated
		return !s.service.Apart || isPinned || s.revision != d.base()
	}
	d.ensure(goal{services: slices.DeleteFunc(d.pins(), canWait), why: whyPinned})
	d.ensureFinalizer()
	if !d.strategy.hold(holdForRelease) {
		return false
	}
	if d.routed && d.in.Route == nil {
		return d.await(WaitExposure, "the routes to exist")
	}
	// The user's Services would select canary pods until their endpoints reflect the pins.
	g, own := d.pinnedGoal(), d.ownServices()
	isMade := !slices.ContainsFunc(own, selector.differs) || d.fallback() == fallbackCanary
	g.services = append(own, g.services...)
	return d.ensure(g) && (isMade || d.await(WaitPin, "the canary's Services to be created")) && d.awaitRestartTime()
}

func (d *decider) ensureFinalizer() {
	if !d.deleting && !d.finalizer {
		d.do(Effect{Kind: EffectAddFinalizer, Why: "a release is under way"})
	}
}

// ownServices returns the selectors of the canary Services and the preview Service during a release.
func (o *observation) ownServices() (list []selector) {
	canary := o.st.Canary.Revision
	for _, b := range o.canaryServices {
		if o.routed && !b.Orphan { // Any other is deleted when the release ends.
			list = append(list, selector{service: b, revision: canary, isStale: b.Outdated || b.Stamp < o.st.Record.ReleaseSeq})
		}
	}
	switch name, v := o.st.Traffic.PreviewService, o.in.Preview; {
	case name == "" || !o.shielded:
		return list
	case v == nil || !v.Exists: // A create cannot be fenced, so it selects no pod.
		v = &Backend{Name: name}
		return append(list, previewOf(v, PendingRevision), previewOf(v, canary))
	default:
		return append(list, previewOf(&Backend{Name: name, Exists: true, Revision: v.Revision}, canary))
	}
}

func (o *observation) unmanagedText() string {
	how := "remove the label"
	if o.in.Target.Label != v1alpha1.RolloutOff {
		how = "set the label to off and then remove it"
	}
	return fmt.Sprintf("the workload has the label %s=%s, so this Rollout does not manage it: %s to hand it back to Weir",
		v1alpha1.RolloutLabel, o.in.Target.Label, how)
}
