package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// SecondPodTime is how long a second pod has to start, warm up and show that the first is an outlier.
const SecondPodTime = 10 * time.Minute

// mayBeOutlier reports whether a second pod may still show that the only canary pod is an outlier. That
// needs a route, because another pod would otherwise mean more traffic.
func (d *decider) mayBeOutlier() bool {
	if !d.verdict.Lone || d.in.Rollout.Spec.Analysis.Reports() ||
		!d.routed || d.stage != v1alpha1.StageProgressing || d.in.Target.Replicas < 2 {
		return false
	}
	asked := d.st.Release.SecondPodAt
	return asked == nil || d.in.Now.Before(asked.Add(SecondPodTime))
}

// askSecondPod records that the canary needs at least two pods from now on.
func (d *decider) askSecondPod() {
	if !d.mayBeOutlier() {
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

func (d *decider) awaitSecondPod() {
	if d.stage == v1alpha1.StageProgressing { // A gate may have just ended the release.
		d.wake(d.in.Now.Add(freshFor))
		d.await(WaitAnalysis, "a second canary pod to clear the version by "+words.Clock(d.st.Release.SecondPodAt.Add(SecondPodTime)))
	}
}

// needsVerdictOnPods reports whether the release has requested a second pod and so needs a verdict, even
// if its gates have passed. It is false while stable is down, because users cannot wait.
func (d *decider) needsVerdictOnPods() bool {
	a := d.in.Rollout.Spec.Analysis
	return d.st.Release.SecondPodAt != nil && a != nil && !a.Reports() && d.st.Release.StableDownSince == nil
}

// mayPromote reports whether no failure is deferred. After a controller restart, that needs a verdict.
func (d *decider) mayPromote() bool {
	return !d.deferred && (d.verdict != nil || !d.needsVerdictOnPods())
}

// awaitVerdictOnPods waits for the verdict that needsVerdictOnPods requires.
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
