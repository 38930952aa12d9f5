package explain

import (
	"slices"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

// unknownImpact is the impact while the status may be out of date.
const unknownImpact = "Unknown: Weir's controller does not report."

// impact says whether users are affected. It is empty for a healthy service without a new version.
func (v *View) impact() string {
	switch verdict := v.Analysis.Verdict; {
	case v.Health != Healthy && v.Release.StableFailing != "" && v.Release.Stage.GoesUp():
		return "Affected: the stable version fails their requests."
	case v.Health != Healthy && v.Release.Watch.Degraded != "" && !v.isPromoted():
		return "Affected: the stable version was degraded before this release, and still serves them."
	case v.Health == Degraded && conditions.Find(v.Conditions, v1alpha1.ConditionDegraded).Reason == v1alpha1.ReasonConfigLost:
		return "At risk: the stable version has lost configuration, so any pod that starts now may fail."
	case v.Health != Healthy:
		return "Probably affected: the service is not healthy."
	case v.State == v1alpha1.ReasonKnownBad, v.rollout != nil && v.rollout.Status.Stable.FailedBefore:
		return "Probably affected: they get a version that has failed before."
	case v.IsLetGo, !v.HasRelease() && !v.HasWaitingVersion():
		return ""
	case v.IsOverdue(v.now):
		return unknownImpact
	case !v.mayServe():
		return "Not affected by the new version, which serves none of them now."
	case v.hasFailed(), v.KeepsUpdatedPods:
		return "May be affected: the release has stopped, but its version still serves."
	case !v.HasRelease():
	case v.isSuspect():
		return "May be affected: there are signs of a fault, and the new version still serves."
	case v.Release.Blind:
		return "Unknown: a new version may serve them, and " + words.Blind + "."
	case (verdict == v1alpha1.VerdictPass || verdict == v1alpha1.VerdictNoFailure) && !v.IsAnalysisFromEarlierStep():
		return "No sign that they are affected: the metrics show no harm so far."
	}
	return "Unknown: a new version may serve them, and Weir has too little data to judge it."
}

// isSuspect reports whether pods or metrics speak against the release. Missing metrics do not.
func (s *Subject) isSuspect() bool {
	a := s.Analysis
	return a.Verdict == v1alpha1.VerdictFail || slices.Contains([]string{evidence.ReasonLooksWorse, evidence.ReasonStableFailsToo, evidence.ReasonNoWork}, a.Reason) ||
		slices.ContainsFunc(s.Release.Gates, gate.WasHarm) || s.Release.PodFailures.Count > 0 || s.hasFault() && a.Verdict != v1alpha1.VerdictNoData
}

// mayServe reports whether users may get a version that has not been promoted.
func (s *Subject) mayServe() bool {
	if s.ring != nil {
		return s.State != v1alpha1.ReasonRolledBack || len(s.finishedDatacenters()) > 0
	}
	// The status does not count the pods that an earlier release has left in a StatefulSet.
	mayHaveLeftPods := !s.hasFailed() && len(s.History) > 0 && s.History[0].Result != v1alpha1.ResultPromoted
	r := s.rollout
	st := &r.Status
	switch isPinned := st.Record.Lowered && len(st.Traffic.Services) > 0; {
	case s.KeepsUpdatedPods, mayHaveLeftPods && r.Spec.IsStatefulSet() && r.Spec.OnFailure == v1alpha1.FailureHold:
		return true
	case st.Canary.Replicas == 0 && !s.Release.Stage.UnderWay():
		return false
	case st.Canary.Replicas > 0 && (ByPods(r) || st.Traffic.Provider == v1alpha1.ProviderKubernetes && !isPinned):
		return true // The share counts only available pods, and others may work too.
	}
	return st.Exposure.Configured != "0%" || st.Exposure.Accepted != "0%"
}

// isPromoted reports whether the latest release has ended with a promotion.
func (s *Subject) isPromoted() bool {
	end := s.Ending()

	return end != nil && end.Result == v1alpha1.ResultPromoted
}
