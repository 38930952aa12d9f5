package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// SecondPodTime is how long a second pod has to start, warm up and clear the version.
const SecondPodTime = 10 * time.Minute

// mayClear reports whether a second pod may still clear a version whose only pod looks worse.
// That needs a route: without one, another pod would mean more traffic.
func (d *decider) mayClear() bool {
	if !d.verdict.Lone || d.in.Rollout.Spec.Analysis.Reports() ||
		!d.routed || d.stage != v1alpha1.StageProgressing || d.in.Target.Replicas < 2 {
		return false
	}
	asked := d.st.Release.SecondPodAt
	return asked == nil || d.in.Now.Before(asked.Add(SecondPodTime))
}

// askSecondPod records that the canary needs at least two pods from now on.
func (d *decider) askSecondPod() {
	if !d.mayClear() {
		return
	}
	if d.st.Release.SecondPodAt == nil {
		d.edit().Release.SecondPodAt = micro(d.in.Now)
		d.event(EventNormal, "SecondPod", "AskSecondPod",
			"The only canary pod looks worse than stable. Weir starts a second pod to rule out a bad node. "+d.verdict.Message)
	}
	d.deferred = d.verdict.Value == v1alpha1.VerdictFail
	d.wake(d.st.Release.SecondPodAt.Add(SecondPodTime))
}

// awaitSecondPod says what a step waits for while its failure is deferred.
func (d *decider) awaitSecondPod() {
	if d.stage == v1alpha1.StageProgressing { // A gate may have just ended the release.
		d.wake(d.in.Now.Add(freshFor))
		d.await(WaitAnalysis, "a second canary pod to clear the version by "+words.Clock(d.st.Release.SecondPodAt.Add(SecondPodTime)))
	}
}

// needsVerdictOnPods reports whether a release has asked for a second pod, so that its failure may
// still stand even if the gates passed before it. If stable is down, users cannot wait for a verdict.
func (d *decider) needsVerdictOnPods() bool {
	a := d.in.Rollout.Spec.Analysis
	return d.st.Release.SecondPodAt != nil && a != nil && !a.Reports() && d.st.Release.StableDownSince == nil
}

// mayPromote is false while a failure is deferred, or may be: a restart forgets the verdict.
func (d *decider) mayPromote() bool {
	return !d.deferred && (d.verdict != nil || !d.needsVerdictOnPods())
}

// awaitVerdictOnPods is false while such a release has no verdict, after a restart or without data.
func (d *decider) awaitVerdictOnPods() bool {
	const what = "metrics that show whether the second canary pod has cleared the version"
	switch {
	case !d.needsVerdictOnPods():
	case d.verdict == nil:
		return d.await(WaitAnalysis, what)
	case d.verdict.Value == v1alpha1.VerdictNoData:
		return d.await(WaitMissingData, what)
	}
	return true
}
