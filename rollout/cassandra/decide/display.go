package decide

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// shortWait is how long a restart may take before the status shows its progress.
	shortWait = 3 * time.Minute
	// ringDebounce is how long the ring may be unhealthy before the status shows it.
	ringDebounce = 20 * time.Second
	// maxWaitingFor is the length of status.waitingFor that the API allows.
	maxWaitingFor = 128
	// stateUnknown is shown for a node that may be up or down.
	stateUnknown = "?N"
)

// display updates the informational fields of the status, if the status is written anyway or
// isDisplayStale is true.
func (d *decider) display() {
	if d.st == d.old && !d.isDisplayStale() {
		return
	}
	st := d.edit()
	st.ObservedGeneration, st.WaitingFor = d.in.Rollout.Generation, words.Clip(d.waiting.Short, maxWaitingFor)
	if d.stage() == v1alpha1.StageIdle {
		st.Datacenter, st.Updated = "", ""
	} else if !d.isLost(st.Datacenter) {
		all, updated := 0, 0
		for i := range d.nodes {
			if n := &d.nodes[i]; n.set.Datacenter == st.Datacenter {
				all++
				if n.isNew() {
					updated++
				}
			}
		}
		st.Updated = fmt.Sprintf("%d/%d", updated, all)
	}
	st.Release.Position = ""
	if at := int(st.Release.StepIndex); d.stage() == v1alpha1.StageProgressing && at >= 0 {
		n := len(d.steps())
		st.Release.Position = fmt.Sprintf("%d/%d", min(at+1, n), n)
	}
	if d.gates != nil {
		st.Release.Gates = gate.Statuses(d.gates)
	}
	st.Release.PendingApprovals = d.pendingApprovals()
	d.showVerdict()
	st.Nodes = d.nodeTable()
	d.setConditions()
	if d.waiting.Reason == WaitFrozen && d.stage().UnderWay() && d.oldCondition(v1alpha1.ConditionReady).Reason != v1alpha1.ReasonFrozen {
		d.event(EventNormal, "Frozen", "Hold", fmt.Sprintf("Release %d waits for %s", st.Release.Number, d.waiting.Short))
	}
}

// isDisplayStale reports whether the informational fields alone justify a status update.
func (d *decider) isDisplayStale() bool {
	if d.st.ObservedGeneration != d.in.Rollout.Generation || d.hasNewApprovers() || d.hasNewVerdict() {
		return true
	}
	if d.in.Rollout.Spec.ReadyWhen == v1alpha1.ReadyWhenPromoted && conditions.HasTransition(d.old.Conditions, d.conditions()) {
		return true // Tools wait for this.
	}
	if (d.waiting.Reason == WaitBack || d.waiting.Reason == WaitWorkload) && !d.shouldShowRestart() {
		return false
	}
	if since := d.waiting.Since; d.waiting.Reason == WaitRing && d.in.Now.Before(since.Add(ringDebounce)) {
		d.wake(since.Add(ringDebounce))
		return false
	}
	next := d.conditions()
	ready, message := d.oldCondition(v1alpha1.ConditionReady), next[0].Message
	// The problem can change while the reason stays the same, so compare messages. Skip the other
	// reasons, whose messages contain changing counts.
	if slices.Contains([]WaitReason{WaitProblem, WaitNothing, WaitPaused, WaitFrozen}, d.waiting.Reason) && ready.Message != message {
		return true
	}
	// Network errors differ at each attempt, so a new cause counts only once a check has found it too.
	if d.waiting.Reason == WaitRegion && ready.Message != message &&
		slices.ContainsFunc(d.st.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Message == d.waiting.Message }) {
		return true
	}
	changed := ready.Status != next[0].Status || d.isObserved() && conditions.HasTransition(d.old.Conditions, next)
	return changed || ready.Reason != next[0].Reason || d.st.WaitingFor != words.Clip(d.waiting.Short, maxWaitingFor)
}

// shouldShowRestart reports whether the status should show the progress of a restart: the restart is
// slow, or the status still names a resolved problem such as a network cut. It schedules a reconcile for
// when the restart becomes slow.
func (d *decider) shouldShowRestart() bool {
	r := d.st.Restarting
	if r == nil {
		return false
	}
	isShown := func(r v1alpha1.RestartingNode) bool {
		return strings.HasPrefix(d.st.WaitingFor, words.Clip(r.Pod+" ("+r.Datacenter+") to ", maxWaitingFor))
	}
	if d.waiting.Reason == WaitBack && !isShown(*r) && !slices.ContainsFunc(d.st.RestartingWith, isShown) {
		return true
	}
	shown := r.DownSince.Add(shortWait)
	if up := d.waiting.Since.Add(shortWait); up.After(shown) {
		shown = up
	}
	d.wake(shown)
	return !d.in.Now.Before(shown)
}

// hasNewApprovers reports whether an approval was requested or given since the last status update.
func (d *decider) hasNewApprovers() bool {
	return slices.ContainsFunc(d.gates, func(g gate.Gate) bool {
		return g.Type == v1alpha1.GateApproval && !slices.ContainsFunc(d.st.Release.Gates, func(r v1alpha1.GateStatus) bool {
			return r.Type == g.Type && r.Name == g.Name && len(r.Approvers) == len(g.Approvers) && (r.AskedAt == nil) == (g.AskedAt == nil)
		})
	})
}

// readyCondition computes the Ready condition, which is false if no release is under way and a user has to act.
func (d *decider) readyCondition() (status metav1.ConditionStatus, reason, message string) {
	stage := d.stage()
	switch {
	case len(d.problems) > 0 && !stage.UnderWay():
		return metav1.ConditionFalse, d.problems[0].Reason, d.problems[0].Message
	case stage == v1alpha1.StageAborted:
		reason = v1alpha1.ReasonRolledBack
		if _, updated, _ := d.count(d.st.Datacenter); updated > 0 {
			reason = v1alpha1.ReasonHeld
		}
		if d.waiting.Reason == WaitRevert {
			return metav1.ConditionFalse, reason, d.waiting.Message
		}
		return metav1.ConditionFalse, reason, d.abortedText() + " " + d.waiting.Message // The wait may be for a requested restart.
	case stage == v1alpha1.StageIdle && d.waiting.Reason == WaitNothing && !d.isHeld():
		// Report Stable only once the hold is in place, because a user may then push a template.
		return metav1.ConditionTrue, v1alpha1.ReasonReleasing, "The StatefulSets are being held, so that no node restarts before its turn."
	case stage == v1alpha1.StageIdle && d.waiting.Reason == WaitNothing:
		if at := slices.IndexFunc(d.st.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Result == v1alpha1.CheckFail }); at >= 0 && !d.hasStaleChecks() {
			return metav1.ConditionFalse, v1alpha1.ReasonBlocked, "No release could begin now. " + d.st.Checks[at].Message
		}
		return metav1.ConditionTrue, v1alpha1.ReasonStable, d.waiting.Message + d.warnings()
	}
	reason = v1alpha1.ReasonReleasing
	switch d.waiting.Reason {
	case WaitApproval:
		reason = v1alpha1.ReasonWaitingForApproval
	case WaitReason(gate.WaitAnalysis), WaitReason(gate.WaitMissingData):
		reason = v1alpha1.ReasonWaitingForEvidence
	case WaitPaused:
		reason = v1alpha1.ReasonPaused
	case WaitFrozen:
		reason = v1alpha1.ReasonFrozen
	case WaitHeld, WaitTimedOut, WaitProblem:
		reason = v1alpha1.ReasonHeld
	default:
		if stage == v1alpha1.StageRollingBack {
			reason = v1alpha1.ReasonRollingBack
		}
	}
	message = d.waiting.Message
	if stage.UnderWay() {
		message = strings.TrimSpace(fmt.Sprintf("Release %d is in %s. %s", d.st.Release.Number, d.st.Datacenter, message))
	}
	return metav1.ConditionTrue, reason, message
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
	return " These nodes are down: " + words.List(down, 5) + "."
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
	return " There are warnings for " + words.List(names, 8) + ". To see them, run " + words.Command("check", d.reference()) + "."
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

// conditions returns the conditions of the CassandraRollout.
func (d *decider) conditions() []metav1.Condition {
	ready, reason, message := d.readyCondition()
	s := conditions.State{NotReady: ready == metav1.ConditionFalse, Reason: reason, Message: words.Clip(message, 4096)}
	s.Stalled = s.NotReady && len(v1alpha1.ValidateCassandraSpec(&d.in.Rollout.Spec)) > 0 // Only a spec change fixes this.
	switch {
	case len(d.problems) == 0 && !d.isObserved():
		// It is unknown whether there is a new template until the StatefulSet controller catches up.
	case s.NotReady:
		s.Progress = conditions.Failed
	case reason == v1alpha1.ReasonStable:
		s.Progress = conditions.Current
	}
	if d.scaledToZero {
		s.ReleasedReason = v1alpha1.ReasonScaledToZero
	}
	return s.List(d.in.Rollout.Spec.ReadyWhen)
}

func (d *decider) setConditions() {
	next := d.conditions()
	conditions.Date(d.old.Conditions, next, d.in.Rollout.Generation, *gate.Second(d.in.Now))
	d.st.Conditions = next
}

// oldCondition returns a condition of the status that was read, or the zero value.
func (d *decider) oldCondition(kind string) metav1.Condition {
	return conditions.Find(d.old.Conditions, kind)
}

// NodeTable returns the value for status.nodes. [Decide] sets that field itself; other writers of the
// status use NodeTable to keep it current.
func NodeTable(in Input) []v1alpha1.CassandraNodeStatus { return newDecider(&in).nodeTable() }

// nodeTable lists the nodes as nodetool does.
func (d *decider) nodeTable() []v1alpha1.CassandraNodeStatus {
	nodes := make([]v1alpha1.CassandraNodeStatus, 0, len(d.nodes))
	for i := range d.nodes {
		n := &d.nodes[i]
		one := v1alpha1.CassandraNodeStatus{Name: n.name, Datacenter: n.set.Datacenter, State: stateUnknown, Updated: n.isNew()}
		if f := d.fact(n); f != nil {
			one.HostID, one.Address = f.HostID, f.Address
			if f.Answer != nil {
				one.Rack, one.Version = f.Answer.Rack, f.Answer.Version
			}
			switch f.State {
			case ring.Up:
				one.State = "UN"
			case ring.Down:
				one.State = "DN"
			default:
			}
		}
		nodes = append(nodes, one)
	}
	return append(nodes, d.lostNodes()...)
}
