package decide

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// explainDelay keeps a step that waits for pods of other revisions from counting against the canary.
func (ss *statefulSet) explainDelay(canary *podGroup) {
	isStarting := ss.set.has(func(p *Pod) bool { return p.is(canary.Revision) && !p.Available })
	if isStarting || canary.Size > 0 && canary.Stuck != "" {
		return // The step's own pods cannot be created, or do not start.
	}
	p, at := ss.set.first(isUnavailable)
	canary.Stalled = ss.in.Now
	switch condemned := ss.set.lastCondemned(); {
	case p == nil && condemned != nil && ss.isStuck(condemned):
		canary.block(removalWait(WaitObstacle, condemned))
	case p == nil, !ss.isStuck(p):
	case p.Terminating:
		canary.block(removalWait(WaitObstacle, p))
	case ss.stage == v1alpha1.StageProgressing && (p.exists() || at < ss.set.Partition):
		what := "pod " + p.Name + " to be ready before another pod restarts"
		canary.block(Waiting{
			Reason: WaitObstacle, Message: what + words.Because(ss.causeOf(p)) + "; if the new version is the fix, " + ss.describe().promoteText(), Pod: p.Name,
			Summary: "Waiting for " + what, Cause: ss.causeOf(p), Remedy: "Repair the pod, or promote the new version if it is the fix and may skip the remaining steps and their approvals",
		})
	}
}

func (g *podGroup) block(w Waiting) { g.Obstacle, g.Blocker = w.Message, &w }

// lateStartGrace is the least time to become ready for a pod whose containers have started late.
const lateStartGrace = 30 * time.Second

// allowLateStart keeps the deadline from failing a pod that has only just started and shows no fault. Its node
// may have recovered before Weir saw the obstacle.
func (ss *statefulSet) allowLateStart(canary *podGroup) {
	if canary.Stuck != "" || canary.Faltering || canary.Crash != nil {
		return
	}
	for i := range ss.set.Pods {
		p := &ss.set.Pods[i]
		if p.is(canary.Revision) && !p.Ready && p.Started.Sub(p.Created) > lateStartGrace {
			canary.Stalled = latest(canary.Stalled, p.Started.Add(lateStartGrace-ss.timeout))
		}
	}
}

// isStuck reports whether a pod is unavailable, and not merely restarting.
func (ss *statefulSet) isStuck(p *Pod) bool {
	switch {
	case p.Ready:
		return false
	case p.Terminating:
		return !p.Deleted.IsZero() && ss.in.Now.Sub(p.Deleted) >= unansweredFor
	case ss.causeOf(p) != "":
		return true
	}
	return p.exists() && (ss.groupOf(p.Revision).orEmpty().Faltering || ss.in.Now.Sub(p.Created) >= ss.timeout)
}

// causeOf returns what keeps the pods of a pod's revision from running, or "".
func (ss *statefulSet) causeOf(p *Pod) string {
	g := ss.groupOf(cmp.Or(p.Revision, ss.set.CurrentRevision)).orEmpty()
	if g.Stuck == "" && g.Obstacle != "" {
		return "its version waits for " + g.Obstacle
	}
	return g.Stuck
}

// pollPods asks for another look at pods that come or go. A pod gets stuck without a watch event.
func (ss *statefulSet) pollPods() {
	if ss.set.has(isUnavailable) || len(ss.set.Condemned) > 0 {
		ss.pollAt = ss.in.Now.Add(podsInterval)
	}
}

// removalWait returns the wait for a pod that has to go.
func removalWait(reason WaitReason, p *Pod) Waiting {
	what, remedy := "the scale-down to remove pod "+p.Name, "if it does not, delete the pod"
	if p.Terminating {
		what, remedy = "pod "+p.Name+" to terminate", "if it does not, check its node and its finalizers"
	}
	return Waiting{Reason: reason, Message: what + "; " + remedy, Pod: p.Name, Summary: "Waiting for " + what, Remedy: words.Capitalize(remedy)}
}

// unfinishedText returns what the StatefulSet lacks to create all pods from the canary's template, or "".
func (ss *statefulSet) unfinishedText() string {
	if ss.set.CurrentRevision == ss.st.Canary.Revision {
		return ""
	}
	if p := ss.set.lastCondemned(); p != nil {
		return removalWait(WaitWorkload, p).Message
	}
	return "the StatefulSet to report that all pods are updated"
}

// endedText says what happens to a release that ends without a promotion.
func (o *observation) endedText() string {
	if o.keepsServing {
		return "is stopped"
	}
	return "is rolled back"
}

// byKind returns the text that fits the kind of workload.
func (o *objects) byKind(deployment, statefulSet string) string {
	if o.stateful {
		return statefulSet
	}
	return deployment
}
