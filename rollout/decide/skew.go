package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// If the versions ask for each other's files, the release is held as if the canary looked harmful. But the split is
// at fault, so a canary without a route loses its pods, and other steps let the version start over.

// isSkewed reports whether the release is held for version skew.
func (d *decider) isSkewed() bool {
	return d.stage == v1alpha1.StageProgressing && slices.ContainsFunc(d.st.Release.Gates, gate.IsSkew)
}

// isSkewedWithoutRoute reports whether version skew lasts as long as the canary has pods.
func (d *decider) isSkewedWithoutRoute() bool { return !d.shielded && d.isSkewed() }

// removesPods reports whether the canary loses its pods to end version skew. It keeps them during an outage of stable.
func (d *decider) removesPods() bool {
	return d.isSkewedWithoutRoute() && d.fallback() != fallbackCanary && !d.isStableDown()
}

// hasNewStepsAfterSkew reports whether the steps were edited after they caused version skew. The release cannot
// continue with them, because its analysis would still count the refusals. A canary with the only pods stays held.
func (d *decider) hasNewStepsAfterSkew() bool {
	recorded := d.st.Record.StepsHash
	return d.isSkewed() && !d.handedOver && !d.isOnlyServer() && !d.hasClassProblem() && recorded != "" && recorded != d.stepsHash()
}

// startOverText says which edits end a hold for version skew.
func (d *decider) startOverText() string {
	const text = "The same version starts over after an edit of spec.traffic or the steps"
	if d.isOnlyServer() {
		return text + ", but new steps apply only once stable has a pod again"
	}
	return text
}

// skewRemedy says how to keep each user on one version.
func (d *decider) skewRemedy() string {
	blueGreen := "blue/green steps: [{replicas: 100%}, {weight: 100}]"
	if d.rolls {
		blueGreen = "capacity.type Surge and " + blueGreen
	}
	setsCookies := func(r v1alpha1.RouteReference) bool { return r.Kind == "HTTPRoute" || r.Kind == "VirtualService" }
	switch t := d.in.Rollout.Spec.Traffic; {
	case t == nil:
		return "Name the Service in spec.traffic.serviceRefs, and use " + blueGreen
	case d.sessions:
		return "Sessions are on, so check that requests for files carry the cookie, also through a CDN. Or use " + blueGreen
	case slices.ContainsFunc(t.RouteRefs, setsCookies) && !d.sharedCallers:
		return "Set spec.traffic.sessionAffinity: {} or, if the gateway has no sessions, use " + blueGreen
	}
	return "Use " + blueGreen
}

// skewNotices reports version skew that does not hold the release.
func (d *decider) skewNotices() []v1alpha1.Notice {
	if !d.verdict.IsSkew || !d.in.Rollout.Spec.Analysis.Reports() {
		return nil
	}
	return []v1alpha1.Notice{{Subject: "VersionSkew", Message: gate.SkewCause + ". " + d.skewRemedy()}}
}
