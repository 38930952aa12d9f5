package decide

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/rollout/words"
)

// A cluster fault blocks a release but never fails it (see overdue). This file reports such faults.

const (
	// podsInterval is how often pods that do not start are read. Many causes show only in their events.
	podsInterval = 30 * time.Second
	// unansweredFor is how long a pod may outlast its grace period.
	unansweredFor = 2 * time.Minute
	// workloadField is the Field of a problem that keeps a workload from being released in steps.
	workloadField = "spec.workloadRef"
	// routesField is the Field of a problem with the routes.
	routesField = "spec.traffic.routeRefs"
)

// explainWait looks for a cluster fault behind the current wait.
func (d *decider) explainWait() {
	m, c, reason := &d.in.Memory, d.canary, d.waiting.Reason
	switch {
	case d.repeatsFailure():
		d.await(WaitWrite, "the cluster to accept a write")
	case d.readError != "":
		d.await(WaitProblem, d.readError)
	case reason == WaitProblem && !slices.ContainsFunc(d.in.Problems, isKnownProblem):
		d.awaitAs(retryWait())
	case m.HasFailure() && !d.in.Fresh:
		d.prefersLive = true
	}
	d.inheritWait()
	switch {
	case reason != WaitPods && reason != WaitStuck && reason != WaitObstacle, !c.lacksPods():
	case d.in.Fresh:
		d.pollAt = d.in.Now.Add(podsInterval)
	case c.Refused || d.in.Now.Sub(m.readAt) >= podsInterval:
		d.prefersLive = true
	default:
		d.pollAt = m.readAt.Add(podsInterval)
	}
}

// repeatsFailure reports whether the decision repeats an effect that keeps failing.
func (d *decider) repeatsFailure() bool {
	m := &d.in.Memory
	return m.HasFailure() && m.write.isLasting(d.in.Now) && slices.ContainsFunc(d.effects, m.isFailing)
}

// isBlockedByCluster reports whether a cluster fault blocks the release.
func (d *description) isBlockedByCluster() bool {
	return d.isStalled() || d.waitsFor(WaitObstacle, WaitWrite)
}

// describeFault adds what blocks the release, and what to do about it.
func (d *description) describeFault(r *report) {
	const blameless = "This does not count against the version"
	switch reason := d.waiting.Reason; {
	case reason == WaitWrite:
		r.add("Weir keeps trying. The error is: " + d.in.Memory.write.message)
		r.advise("If a policy or a quota refuses the write, exempt Weir's ServiceAccount from the policy or raise the quota")
	case reason == WaitObstacle:
		if r.add(blameless); d.canary.LacksRoom && !d.stateful {
			d.describeRoom(r)
		}
		r.remedy = cmp.Or(r.remedy, "Fix the cause, and the release goes on by itself")
	case d.onlyPodNote() != "":
		r.remedy = "Scale the workload to 2 or more replicas"
		r.offer(d.onlyPodNote())
	case reason == WaitMissingData: // The wait names its own cause and remedy.
	case d.isStalled():
		if r.add("Weir sees no progress"); d.stage.GoesUp() && d.progress().key.reason == WaitWorkload {
			r.add(blameless)
		}
		r.advise(d.stallRemedy())
	}
}

const checkDataPlane = "Check that the controller of the gateway or mesh runs"

// stallRemedy says where to look for the cause of a wait that makes no progress.
func (d *description) stallRemedy() string {
	switch reason := d.waiting.Reason; {
	case d.in.Memory.HasFailure():
		return "Find out what keeps changing the objects of the release, because Weir's writes do not get through"
	case reason == WaitShare:
		return "Check that all callers use the route, and that no other tool changes its weights"
	case reason == WaitExposure && d.in.Route != nil:
		return checkDataPlane
	case reason == WaitPin, reason == WaitEndpoints:
		return "Check the Services with " + words.Kubectl("get services,endpointslices", d.in.Rollout.Namespace)
	case d.progress().key.reason == WaitWorkload && (!d.observed || reason == WaitPods):
		return "Check that kube-controller-manager runs"
	default:
		return "Check the pods with " + words.Kubectl("get pods", d.in.Rollout.Namespace)
	}
}

// describeHeldVersion adds advice for a held template that cannot be released in steps.
func (d *description) describeHeldVersion(r *report, p *Problem) {
	if p.Field == workloadField && d.isHeldByWeir() && d.hasOtherTemplate() {
		r.add("The new version is held")
		d.adviseSkipping(r, ", or delete the Rollout")
	}
}

// adviseSkipping adds skipStepsText, followed by an alternative.
func (d *description) adviseSkipping(r *report, alternative string) {
	if d.queued() != "" {
		r.offer(d.skipStepsText() + alternative)
	} else {
		r.advise(d.skipStepsText() + alternative)
	}
}

// skipStepsText explains how to ship a version that Weir cannot release.
func (o *observation) skipStepsText() string {
	if queued := o.queued(); queued != "" { // letgo would roll out the untested queued revision.
		return "To release " + o.name(queued) + " instead, run " + words.Command("abort", o.reference())
	}
	return "To roll the version out without steps, run " + words.Command("letgo", o.reference())
}
