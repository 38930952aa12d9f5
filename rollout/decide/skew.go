package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// If the versions ask for each other's files, the release is held as if the canary looked harmful. But the split is
// at fault, so other steps let the version start over.

// isSkewed reports whether the release is held for version skew.
func (o *observation) isSkewed() bool {
	return o.stage == v1alpha1.StageProgressing && slices.ContainsFunc(o.st.Release.Gates, gate.IsSkew)
}

// hasNewStepsAfterSkew reports whether the steps were edited after they caused version skew. The release cannot
// continue with them, because its analysis would still count the refusals. A canary with the only pods stays held.
func (o *observation) hasNewStepsAfterSkew() bool {
	recorded := o.st.Record.StepsHash
	return o.isSkewed() && !o.handedOver && !o.isOnlyServer() && !o.hasClassProblem() && recorded != "" && recorded != o.stepsHash()
}

// startOverText says which edits end a hold for version skew.
func (d *description) startOverText() string {
	const text = "The same version starts over after an edit of spec.traffic or the steps"
	if d.isOnlyServer() {
		return text + ", but new steps apply only once stable has a pod again"
	}
	return text
}

// skewRemedy says how to keep each user on one version.
func (o *observation) skewRemedy() string {
	blueGreen := "blue/green steps: [{replicas: 100%}, {weight: 100}]"
	if o.rolls {
		blueGreen = "capacity.type Surge and " + blueGreen
	}
	setsCookies := func(r v1alpha1.RouteReference) bool { return r.Kind == "HTTPRoute" || r.Kind == "VirtualService" }
	switch t := o.in.Rollout.Spec.Traffic; {
	case t == nil:
		return "Name the Service in spec.traffic.serviceRefs, and use " + blueGreen
	case o.sessions:
		return "Sessions are on, so check that requests for files carry the cookie, also through a CDN. Or use " + blueGreen
	case slices.ContainsFunc(t.RouteRefs, setsCookies) && !o.sharedCallers:
		return "Set spec.traffic.sessionAffinity: {} or, if the gateway has no sessions, use " + blueGreen
	}
	return "Use " + blueGreen
}

// skewNotices reports version skew that does not hold the release.
func (o *observation) skewNotices() []v1alpha1.Notice {
	if !o.verdict.IsSkew || !o.in.Rollout.Spec.Analysis.Reports() {
		return nil
	}
	return []v1alpha1.Notice{{Subject: "VersionSkew", Message: gate.SkewCause + ". " + o.skewRemedy()}}
}
