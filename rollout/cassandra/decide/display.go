package decide

import (
	"fmt"
	"slices"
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
	// The lengths that the API allows for the texts of status.wait.
	maxSummary, maxDetail, maxRemedy = 256, 2048, 1024
	// stateUnknown is shown for a node that may be up or down.
	stateUnknown = "?N"
)

// display updates the informational fields of the status, if the status is written anyway or
// isDisplayStale is true.
func (d *decider) display() {
	a := d.assess()
	d.noteFailures(&a.wait)
	d.dated = a.status
	d.wake(conditions.HeldAt(&a.status))
	next := d.conditions(&a)
	pushes := d.pushes(next)
	if d.st == d.old && !d.isDisplayStale(&a, next) && !d.hasNewPromotion(pushes) {
		return
	}
	st := d.edit()
	st.ObservedGeneration, st.WaitingFor = d.in.Rollout.Generation, conditions.WaitingFor(d.waiting.short, next)
	st.Wait, st.Pushes = d.waitStatus(&a), pushes
	if d.stage() == v1alpha1.StageIdle {
		st.Datacenter, st.Updated = "", ""
	} else if !d.isLost(st.Datacenter) {
		all := d.countNodes(st.Datacenter, func(*node) bool { return true })
		st.Updated = fmt.Sprintf("%d/%d", d.countNodes(st.Datacenter, (*node).isNew), all)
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
	conditions.Date(d.old.Conditions, next, d.in.Rollout.Generation, *gate.Second(d.in.Now))
	st.Conditions = next
	d.announce(&a)
}

// waitStatus returns the value for status.wait.
func (d *decider) waitStatus(a *assessment) v1alpha1.WaitStatus {
	s := a.status
	s.Summary, s.Detail, s.Remedy = words.Sanitize(a.headline(), maxSummary), words.Sanitize(a.detail, maxDetail), words.Sanitize(a.remedy, maxRemedy)
	if at := slices.IndexFunc(d.in.Sets, func(s Set) bool { return s.queued != "" }); at >= 0 {
		s.Images = d.in.Sets[at].Change.Images
	}
	return s
}

// isDisplayStale reports whether the informational fields alone justify a status update. next are the conditions.
func (d *decider) isDisplayStale(a *assessment, next []metav1.Condition) bool {
	ready := d.oldCondition(v1alpha1.ConditionReady)
	isNewState, hasTransition := ready.Reason != a.state, conditions.HasTransition(d.old.Conditions, next)
	switch {
	case d.st.ObservedGeneration != d.in.Rollout.Generation, d.hasNewApprovers(), d.hasNewVerdict(), d.in.FailuresChanged,
		hasTransition && d.in.Rollout.Spec.ReadyWhen == v1alpha1.ReadyWhenPromoted, // Tools wait for this.
		isNewState && (a.state == v1alpha1.ReasonHeld || a.state == v1alpha1.ReasonServiceDown || ready.Reason == v1alpha1.ReasonServiceDown),
		d.oldCondition(v1alpha1.ConditionDegraded).Message != conditions.Find(next, v1alpha1.ConditionDegraded).Message:
		return true
	case d.isTransient(a):
		return false
	case isNewState, ready.Status != next[0].Status, hasTransition && d.isObserved(), d.hasNewWait(a):
		return true
	}
	// These waits have causes with no typed form, such as the name of a Secret. Their texts are constant.
	switch a.reason {
	case WaitProblem, WaitNothing, WaitPaused, WaitFrozen, WaitRevert:
		return ready.Message != next[0].Message
	case WaitRegion: // Network errors differ at each attempt, so a new cause counts only once a check has found it too.
		return ready.Message != next[0].Message && slices.ContainsFunc(d.st.Checks, func(c v1alpha1.CassandraCheck) bool { return c.Message == d.lost().Message })
	default:
		return !conditions.IsWaitShown(d.st.WaitingFor, d.waiting.short, d.st.Conditions)
	}
}

// hasNewWait reports whether the typed values of the wait differ from the stored ones.
func (d *decider) hasNewWait(a *assessment) bool {
	was, is := &d.old.Wait, &a.status
	if was.Reason == "" { // An outdated CRD drops the field, so try only once.
		return d.in.LastWait.Reason == ""
	}
	// A timeout moves with each phase of a restart, which matters only once the stored one has passed.
	hasNewEnd := !was.Until.Equal(is.Until) && (a.isFault || was.Until != nil && !d.in.Now.Before(was.Until.Time))
	return was.Reason != is.Reason || was.Gate != is.Gate || was.Obstacle != is.Obstacle || !slices.Equal(was.Pods, is.Pods) ||
		hasNewEnd && !conditions.HeldAt(is).IsZero()
}

// isTransient reports whether the wait is likely to end before anyone needs to know of it.
func (d *decider) isTransient(a *assessment) bool {
	stored := d.old.Wait.Reason
	if stored == v1alpha1.WaitWrite && d.in.LastWait.Reason == "" && len(d.effects) > 0 {
		return true // This process has yet to try the write.
	}
	switch d.waiting.reason {
	case WaitWorkload:
		return !a.isHeld
	case WaitBack:
		return !a.isFault && d.oldCondition(v1alpha1.ConditionReady).Reason == a.state && !d.shouldShowRestart()
	case WaitRing:
		shown := a.arose.Add(ringDebounce)
		d.wake(shown)
		return d.in.Now.Before(shown)
	case WaitReason(gate.WaitAnalysis), WaitHold: // This process has yet to evaluate the metrics.
		return d.verdict() == nil && (stored == v1alpha1.WaitMissingData || stored == v1alpha1.WaitTimedOut)
	default:
		return false
	}
}

// shouldShowRestart reports whether the status should show the progress of a restart: the restart is
// slow, or the status still names a resolved problem such as a network cut. It schedules a reconcile for
// when the restart becomes slow.
func (d *decider) shouldShowRestart() bool {
	r := d.st.Restarting
	if r == nil {
		return false
	}
	if w := &d.old.Wait; w.Reason != v1alpha1.WaitBack || len(w.Pods) == 0 || d.st.RestartOf(w.Pods[0].Datacenter, w.Pods[0].Name) == nil {
		return true
	}
	shown := r.DownSince.Add(shortWait)
	if up := d.waiting.arose.Add(shortWait); up.After(shown) {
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

// NodeTable returns the value for status.nodes. [Decide] sets that field itself; other writers of the
// status use NodeTable to keep it current.
func NodeTable(in Input) []v1alpha1.CassandraNodeStatus { return newDecider(&in).nodeTable() }

// nodeTable lists the nodes as nodetool does.
func (d *decider) nodeTable() []v1alpha1.CassandraNodeStatus {
	nodes := make([]v1alpha1.CassandraNodeStatus, 0, len(d.nodes))
	for i := range d.nodes {
		n := &d.nodes[i]
		one := v1alpha1.CassandraNodeStatus{Name: n.name, Datacenter: n.set.Datacenter, HostID: d.hostID(n), State: stateUnknown, Updated: n.isNew()}
		if f := d.fact(n); f != nil {
			one.Address, one.Load = f.Address, f.Load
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
