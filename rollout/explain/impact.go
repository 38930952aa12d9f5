package explain

import (
	"slices"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// unknownImpact is the impact while the status may be out of date.
const unknownImpact = "Unknown: Weir's controller does not report."

// impact says whether users are affected. It is empty for a healthy service without a new version.
func (v *View) impact() string {
	switch a := v.Analysis; {
	case v.Health != Healthy && v.Release.StableFailing != "" && v.Release.Stage.GoesUp():
		return "Affected: the stable version fails their requests."
	case v.Health != Healthy:
		return "Probably affected: the service is not healthy."
	case v.State == v1alpha1.ReasonKnownBad:
		return "Probably affected: they get a version that has failed before."
	case v.IsLetGo, !v.HasRelease() && !v.HasWaitingVersion():
		return ""
	case v.IsOverdue(v.now):
		return unknownImpact
	case !v.mayServe():
		return "Not affected by the new version, which serves none of them now."
	case v.hasFailed():
		return "May be affected: the release has stopped, but its version still serves."
	case a.Verdict == v1alpha1.VerdictNoData:
	case v.LooksWorse(), v.looksHarmful(), v.hasFault(), v.Release.PodFailures.Count > 0, a.Verdict == v1alpha1.VerdictFail, a.Reason == evidence.ReasonStableFailsToo:
		return "May be affected: there are signs of a fault, and the new version still serves."
	case a.Verdict == v1alpha1.VerdictPass, a.Verdict == v1alpha1.VerdictNoFailure:
		return "No sign that they are affected: the metrics show no harm so far."
	}
	return "Unknown: the new version may serve them, and Weir has too little data to judge it."
}

// mayServe reports whether users may get the new version. A step without a weight may still match requests.
func (s *Subject) mayServe() bool {
	if s.ring != nil {
		return s.HasRelease() && slices.ContainsFunc(s.ring.Status.Nodes, func(n v1alpha1.CassandraNodeStatus) bool { return n.Updated })
	}
	st := &s.rollout.Status
	if !s.Release.Stage.UnderWay() || s.KeepsUpdatedPods {
		return st.Canary.Replicas > 0 || s.KeepsUpdatedPods
	}
	hasNoShare := st.Exposure.Configured == "0%" && (st.Exposure.Accepted == "0%" || ByPods(s.rollout))
	return !hasNoShare || st.Canary.AvailableReplicas > 0 && !s.hasFailed() && !s.looksHarmful()
}
