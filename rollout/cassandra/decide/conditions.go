package decide

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

// assessment is the state of the ring, with the wait that users see.
type assessment struct {
	wait
	// status has the typed values of the wait, and isHeld is true if they say that it needs a person.
	status v1alpha1.WaitStatus
	isHeld bool
	// state is the reason of the Ready condition.
	state    string
	notReady bool
	// failed are the nodes that make the ring degraded.
	failed []v1alpha1.PodReference
}

// assess finds the state. The ring is not ready if it is down, or if a user has to act between releases.
func (d *decider) assess() assessment {
	a, stage := assessment{wait: d.waiting, failed: d.failedNodes()}, d.stage()
	a.reason = cmp.Or(a.reason, WaitWorkload)
	isRefused := len(d.problems) > 0 && !stage.UnderWay()
	switch {
	case isRefused && a.reason != WaitRegion && a.reason != WaitWrite:
		a.wait = problemWait(d.problems[0].Message)
	case a.reason == WaitNothing:
		a.wait = d.idleWait(a.failed)
	}
	a.status = d.date(&a.wait)
	a.state = conditions.StateOf(stage, &a.status, d.in.Now)
	if a.isHeld = a.state == v1alpha1.ReasonHeld; a.isHeld {
		d.explainHold(&a.wait)
	}
	switch {
	case isRefused:
		a.state, a.notReady = d.problems[0].Reason, true
		return a
	case stage == v1alpha1.StageIdle && a.reason == WaitProblem:
		a.state, a.notReady = v1alpha1.ReasonBlocked, true
	case stage == v1alpha1.StageAborted:
		d.assessAborted(&a)
	case a.state == v1alpha1.ReasonRollingBack && !a.isFault:
		a.lead(d.describeEnd("is being rolled back"))
	}
	d.adviseOnConfig(&a.wait)
	if d.isServiceDown(a.isHeld) {
		a.state, a.notReady = v1alpha1.ReasonServiceDown, true
		a.lead("No node is up", "")
		a.remedy = cmp.Or(a.remedy, d.inspect(d.nodes[0].pods()[0]))
	}
	return a
}

// assessAborted completes a after a stopped release, which is held while updated nodes remain.
func (d *decider) assessAborted(a *assessment) {
	a.state, a.notReady = v1alpha1.ReasonRolledBack, true
	if _, updated, _ := d.count(d.st.Datacenter); updated > 0 || a.isHeld || d.st.FailedRollback != nil {
		a.state = v1alpha1.ReasonHeld
	}
	if a.reason == WaitRevert {
		return
	}
	if end := d.revertWait(); a.isHeld { // The wait is for a requested restart.
		a.note(words.Join(" ", end.summary+".", end.detail))
	} else {
		a.lead(end.summary, end.detail)
		a.remedy, a.decision = cmp.Or(a.remedy, end.remedy), cmp.Or(a.decision, end.decision)
	}
}

// explainHold adds a finding and a next step to a wait that should have ended by itself.
func (d *decider) explainHold(w *wait) {
	w.summary = cmp.Or(w.summary, describeObstacle(w.obstacle, w.pods), "Still waiting for "+cmp.Or(w.short, "the StatefulSets"))
	switch {
	case w.remedy != "":
	case len(w.pods) > 0:
		w.remedy = d.inspect(w.pods[0])
	case w.reason == WaitWorkload:
		w.remedy = "Check that kube-controller-manager runs, and that nothing else keeps changing the StatefulSets."
	}
}

// idleWait returns the wait of a ring whose nodes all have the newest template.
func (d *decider) idleWait(failed []v1alpha1.PodReference) wait {
	if !d.isHeld() {
		// Report Stable only once the hold is in place, because a user may then push a template.
		return wait{reason: WaitWorkload, summary: "The StatefulSets are being held, so that no node restarts before its turn"}
	}
	w := d.waiting
	if at := slices.IndexFunc(d.st.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }); at >= 0 && !d.hasStaleChecks() {
		c := &d.st.Checks[at]
		w = wait{reason: WaitProblem, summary: "No release could begin now", detail: c.Message, obstacle: c.Obstacle}
		if finding := describeObstacle(c.Obstacle, nil); finding != "" && len(failed) == 0 {
			w.lead(finding, "")
		}
	} else {
		w.note(d.warnings())
	}
	if len(failed) > 0 {
		w.lead(d.describeFailed(failed), "")
		w.pods, w.remedy = failed[:1], d.inspect(failed[0])
	}
	return w
}

// conditions returns the conditions of the CassandraRollout.
func (d *decider) conditions(a *assessment) []metav1.Condition {
	message := a.message()
	if d.stage() == v1alpha1.StageProgressing && !a.isHeld && !a.isFault && !a.notReady {
		message = d.releaseName() + " is in " + d.st.Datacenter + ". " + message
	}
	s := conditions.State{NotReady: a.notReady, Reason: a.state, Message: words.Clip(message, 4096)}
	s.Stalled = s.NotReady && len(v1alpha1.ValidateCassandraSpec(&d.in.Rollout.Spec)) > 0 // Only a spec change fixes this.
	switch {
	case len(d.problems) == 0 && !d.isObserved():
		// It is unknown whether there is a new template until the StatefulSet controller catches up.
	case s.NotReady && !d.stage().UnderWay():
		s.Progress = conditions.Failed
	case a.state == v1alpha1.ReasonStable:
		s.Progress = conditions.Current
	}
	if d.scaledToZero {
		s.ReleasedReason = v1alpha1.ReasonScaledToZero
	}
	list := s.List(d.in.Rollout.Spec.ReadyWhen)
	if a.state == v1alpha1.ReasonServiceDown && d.mayBeFixing(a) {
		list[0].Status = metav1.ConditionUnknown // False would fail the sync that brings the fix.
	}
	if len(a.failed) > 0 {
		list = append(list, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonPodsUnavailable, Message: d.describeFailed(a.failed)})
	}
	return list
}

// mayBeFixing reports whether a release is about to start a node with a new template.
func (d *decider) mayBeFixing(a *assessment) bool {
	return d.stage() == v1alpha1.StageProgressing && !a.isHeld && slices.Contains([]WaitReason{WaitSettle, WaitApproval, WaitWorkload, WaitBack}, a.reason)
}

// describeDownNodes returns a sentence that lists the down nodes, or "".
func (d *decider) describeDownNodes() string {
	var down []string
	for i := range d.nodes {
		if n := &d.nodes[i]; d.isDown(n) {
			down = append(down, n.title())
		}
	}
	if len(down) == 0 {
		return ""
	}
	return "These nodes are down: " + words.List(down, 5) + "."
}

// warnings returns a message that lists the checks with warnings, or "".
func (d *decider) warnings() string {
	var names []string
	for i := range d.st.Checks {
		if c := &d.st.Checks[i]; c.Result == v1alpha1.CheckWarn {
			names = append(names, c.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "There are warnings for " + words.List(names, 8) + ". To see them, run " + words.Command("check", d.reference()) + "."
}

// hasStaleChecks reports whether the checks ran before the last release ended. They may have found
// its restarting node down. A failed check runs again within a minute.
func (d *decider) hasStaleChecks() bool {
	return len(d.st.History) > 0 && d.st.CheckedAt.Before(d.st.History[0].EndTime)
}

// isHeld reports whether no StatefulSet can restart a pod by itself.
func (d *decider) isHeld() bool {
	return !slices.ContainsFunc(d.in.Sets, func(s Set) bool { return s.Partition < Held || s.Label != d.in.Rollout.Name })
}

// isObserved reports whether the StatefulSet controller has seen the newest generation of every set.
func (d *decider) isObserved() bool {
	return !slices.ContainsFunc(d.in.Sets, func(s Set) bool { return !s.Observed })
}

// oldCondition returns a condition of the status that was read, or the zero value.
func (d *decider) oldCondition(kind string) metav1.Condition {
	return conditions.Find(d.old.Conditions, kind)
}
