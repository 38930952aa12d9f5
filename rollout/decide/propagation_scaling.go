package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// An autoscaler may add and remove pods faster than a load balancer takes them up. The record therefore
// keeps the most pods that a wait has seen, and only a higher number restarts it. The pods that have stayed
// are in use when the wait ends, and the others follow as they would without Weir.

// maxRestarts is how often scaling may restart a wait for the canary's pods before the release is Held.
const maxRestarts = 3

// keepsMostPods reports whether the record goes on counting pods that scaling has removed from a group.
func (o *observation) keepsMostPods(pods v1alpha1.ObservedPods) bool {
	if pods.Revision == o.old.Canary.Revision && isOnItsWayUp(o.old) {
		return true // A promotion asks for its pods again after each of its other waits.
	}
	return pods.Since != nil && !o.hasCome(pods.Since.Add(o.delay))
}

func isOnItsWayUp(st *v1alpha1.RolloutStatus) bool {
	return st.Release.Stage.GoesUp() || st.Release.Stage == v1alpha1.StageAdopting
}

// forgetRemovedPods counts only the pods that exist once the step or its exposure changes, so that the pods
// which that change adds get their own wait.
func (d *draft) forgetRemovedPods() {
	if isSameStep(d.old, d.st) && d.old.Record.ExposureSeq == d.st.Record.ExposureSeq {
		return
	}
	for i := range d.propagation.Pods {
		pods := &d.propagation.Pods[i]
		for _, g := range d.groups {
			if g.Hash == pods.Revision {
				pods.Available = min(pods.Available, g.Size)
			}
		}
	}
}

// restarts counts how often scaling has restarted the wait for the canary's pods.
type restarts struct {
	count int
	// since is when that wait last began, and replicas the size of the workload at that time.
	since    time.Time
	replicas int32
}

// after returns the count after a decision with the given status and wait.
func (r restarts) after(in *Input, st *v1alpha1.RolloutStatus, reason WaitReason) restarts {
	if st.Record.Propagation == nil || st.Release.VerifiedAt != nil || !isSameStep(&in.Rollout.Status, st) {
		return restarts{}
	}
	pods := podsIn(st.Record.Propagation, st.Canary.Revision)
	switch {
	case pods.Since == nil:
	case reason == WaitPropagation && !in.Now.Before(pods.Since.Add(PropagationDelay(in.Rollout))):
		return restarts{} // The pods are in use, and the wait is for something else.
	case !pods.Since.Time.Equal(r.since):
		if !r.since.IsZero() && r.replicas != in.Target.Replicas {
			r.count++
		}
		r.since, r.replicas = pods.Since.Time, in.Target.Replicas
	}
	return r
}

// explainScaling names scaling as the obstacle, if it keeps restarting the wait for the canary's pods.
func (d *decider) explainScaling() {
	if d.canary == nil || !isOnItsWayUp(d.st) || d.describe().progress().restarts.count < maxRestarts {
		return
	}
	awaitsBalancer := d.waiting.Reason == WaitPropagation && d.waiting.Until.Equal(d.allPodsAt(d.canary.Hash))
	if awaitsBalancer || d.waiting.Reason == WaitPods && d.waiting.Cause == "" {
		const cause = "each scale-up restarts the wait for the load balancer"
		d.awaitAs(Waiting{
			Reason: WaitObstacle, Message: "the scaling of the workload to settle: " + cause,
			Summary: "The workload keeps being scaled up", Cause: cause,
			Remedy: fmt.Sprintf("The release goes on once the workload has not grown for %s. To get there sooner, raise the autoscaler's minReplicas", words.Span(d.delay)),
		})
	}
}
