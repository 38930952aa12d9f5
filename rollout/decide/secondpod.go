package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// SecondPodTime is how long a second pod has to start, warm up and show that the first is an outlier.
const SecondPodTime = 10 * time.Minute

// mayBeOutlier reports whether a second pod may still show that the only canary pod is an outlier. That
// needs a route, because another pod would otherwise mean more traffic. For a StatefulSet, a user decides.
func (o *observation) mayBeOutlier() bool {
	if !o.verdict.Lone || o.in.Rollout.Spec.Analysis.Reports() {
		return false
	}
	if o.stateful {
		return true
	}
	if !o.routed || o.stage != v1alpha1.StageProgressing || o.in.Target.Replicas < 2 {
		return false
	}
	return o.st.Release.SecondPodAt == nil || o.in.Now.Before(o.secondPodDeadline())
}

// CanAddPod reports whether a verdict can get a second pod for a canary that has one.
func CanAddPod(spec *v1alpha1.RolloutSpec, replicas int32, provider v1alpha1.TrafficProvider) bool {
	p := planOf(spec, provider)
	return p.routed && !p.stateful && replicas > 1 && !spec.Analysis.Reports()
}

// secondPodDeadline returns when the second pod must have cleared the version.
func (o *observation) secondPodDeadline() time.Time {
	return o.verdict.Delayed(o.st.Release.SecondPodAt.Add(SecondPodTime))
}

// askSecondPod records that the canary needs at least two pods from now on. A StatefulSet gets no
// second pod, because its step does not allow one.
func (d *draft) askSecondPod() {
	if !d.mayBeOutlier() {
		return
	}
	d.deferred = d.verdict.Value == v1alpha1.VerdictFail
	if d.stateful {
		d.revokePass()
		return
	}
	if d.st.Release.SecondPodAt == nil {
		d.edit().Release.SecondPodAt = micro(d.in.Now)
		d.event(EventNormal, "SecondPod", "AskSecondPod",
			"The only canary pod looks worse than stable. Weir starts a second pod to rule out a bad node. "+d.verdict.Message)
	}
	d.wake(d.secondPodDeadline())
}

// revokePass removes a passed analysis gate while a failure is deferred. A restarted controller would trust it.
func (d *draft) revokePass() {
	passed := func(g v1alpha1.GateStatus) bool {
		return g.Type == v1alpha1.GateAnalysis && g.State == v1alpha1.GatePassed && !gate.WasHarm(g)
	}
	if d.deferred && slices.ContainsFunc(d.st.Release.Gates, passed) {
		r := &d.edit().Release
		r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), passed)
	}
}

func (d *decider) awaitSecondPod() {
	d.wake(d.in.Now.Add(freshFor))
	if !d.stateful {
		const what = "a second canary pod to clear the version"
		until := d.secondPodDeadline()
		d.awaitAs(Waiting{Reason: WaitAnalysis, Message: what + " by " + words.Clock(until), Summary: "Waiting for " + what, Until: until})
		return
	}
	if g := gate.Analysis(d.gates); g != nil && g.State == v1alpha1.GatePassed {
		g.State, g.Message = v1alpha1.GateWaiting, "has failed for the only updated pod, so onTimeout does not apply"
	}
	const finding = "the only updated pod is slightly worse than the others, but may just have a busier shard or node"
	d.awaitAs(Waiting{
		Reason: WaitTimedOut, Summary: words.Capitalize(finding),
		Message: gate.ManualActionText(finding, d.reference()),
	})
}

// needsVerdictOnPods reports whether the release has requested a second pod and so needs a verdict, even
// if its gates have passed.
func (o *observation) needsVerdictOnPods() bool {
	a := o.in.Rollout.Spec.Analysis
	return o.st.Release.SecondPodAt != nil && a != nil && !a.Reports()
}

// mayPromote reports whether no failure is deferred. After a controller restart, that needs a verdict.
// A StatefulSet defers a failure so that a user can promote.
func (o *observation) mayPromote() bool {
	return o.stateful || !o.deferred && (o.verdict != nil || !o.needsVerdictOnPods())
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
