package explain

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Standing classifies a subject. It depends on no message and no class, and is cheap to compute.
type Standing struct {
	// Status is the state as one word for a table. Unlike the reason of Ready, it shows a degraded service.
	Status string
	Badge  Badge
	Group  Group
	Health Health
	// NeedsPerson is true if only a person can end a fault or give an approval. A user's own pause does not count.
	NeedsPerson bool
	// NothingToDo is true if both versions are healthy, and the release goes on by itself and is on time.
	NothingToDo bool
}

// WhoActs says whether the state needs a person. It is empty for a stable service.
func (s Standing) WhoActs() string {
	switch {
	case s.NeedsPerson, s.Status == v1alpha1.ReasonPaused:
		return "a person must act"
	case s.Group == GroupStable:
		return ""
	case s.NothingToDo, s.Group == GroupWaiting:
		return "Weir acts next"
	}
	return "a person should look"
}

// Group orders subjects by urgency.
type Group int

// Values of Group, most urgent first.
const (
	GroupNeedsPerson Group = iota // It is blocked, down or degraded, or needs an approval.
	GroupStuck                    // It has a fault, but may still recover or roll back by itself.
	GroupFailed
	GroupUnderWay
	GroupWaiting // It is paused, frozen, queued or scaled to zero, or waits for a predecessor or for metrics to return.
	GroupStable
)

// Health says how the service does, whatever its release does.
type Health int

// Values of Health, from best to worst.
const (
	Healthy Health = iota
	Degraded
	Down
)

// routineWaits end by themselves, unless they last too long.
var routineWaits = []v1alpha1.WaitReason{
	v1alpha1.WaitHold, v1alpha1.WaitAnalysis, v1alpha1.WaitJob, v1alpha1.WaitPods, v1alpha1.WaitExposure, v1alpha1.WaitPin, v1alpha1.WaitEndpoints,
	v1alpha1.WaitDrain, v1alpha1.WaitPropagation, v1alpha1.WaitHandOver, v1alpha1.WaitWorkload, v1alpha1.WaitRemoval, v1alpha1.WaitSettle, v1alpha1.WaitBack,
}

// Standing returns the classification that all views share.
func (s *Subject) Standing(now time.Time) Standing {
	st := Standing{Status: s.State, Badge: cmp.Or(states[s.State], Badge{words.Line(s.State), ToneStable, "?"}), Group: GroupNeedsPerson, Health: s.health()}
	switch {
	case st.Health == Down:
	case st.Health == Degraded:
		st.Status, st.Badge = v1alpha1.ConditionDegraded, states[v1alpha1.ConditionDegraded]
		if s.State != v1alpha1.ReasonStable {
			st.Status = s.State + "," + st.Status
		}
	case s.IsLetGo:
		st.Badge = Badge{"Not managed", ToneWait, "!"}
	case s.IsOverdue(now):
		st.Badge = Badge{"Overdue", ToneWait, "!"}
	case s.needsApproval():
		st.Badge = states[v1alpha1.ReasonWaitingForApproval]
	case st.Badge.Tone == ToneWait, s.KeepsUpdatedPods:
	case s.isInShortGap():
		st.Badge, st.Group = noMetrics, GroupWaiting
	case st.Badge.Tone == ToneCanary && s.hasFault():
		st.Badge, st.Group = Badge{"Stuck", ToneBad, "!"}, GroupStuck
	case s.ring != nil && s.State == v1alpha1.ReasonRolledBack: // Finished datacenters keep the new template.
		st.Badge.Text, st.Group = "Stopped", GroupFailed
	case st.Badge.Tone == ToneBad:
		st.Group = GroupFailed
	case s.State == v1alpha1.ReasonStable:
		st.Group = GroupStable
	case s.State == v1alpha1.ReasonPaused, s.WaitsForTurn(), s.Wait.Reason == v1alpha1.WaitScaledToZero:
		st.Group = GroupWaiting
	default:
		st.Group = GroupUnderWay
	}
	if st.Group == GroupUnderWay && s.LooksWorse() {
		st.Badge = looksWorse
	}
	st.NeedsPerson = st.Group == GroupNeedsPerson || st.Group == GroupFailed && s.State != v1alpha1.ReasonRollingBack && s.Wait.Reason != v1alpha1.WaitDeletion
	st.NothingToDo = !st.NeedsPerson && s.isRoutine(now) && s.areVersionsHealthy() && (s.Wait.Reason != v1alpha1.WaitAnalysis || s.expectsVerdict())
	return st
}

// areVersionsHealthy reports whether nothing speaks against either version, and no metrics are missing that could.
func (s *Subject) areVersionsHealthy() bool {
	hasTrouble := s.rollout != nil && s.rollout.Status.Stable.Trouble != ""
	isInDoubt := s.HasRelease() && (s.Analysis.Verdict == v1alpha1.VerdictNoData || s.isSuspect())
	return s.health() == Healthy && !s.hasFailed() && !hasTrouble && !isInDoubt
}

func (s *Subject) health() Health {
	switch {
	case s.State == v1alpha1.ReasonServiceDown:
		return Down
	case meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionDegraded):
		return Degraded
	}
	return Healthy
}

// isRoutine reports whether the wait needs no help, and is not past its end. Released has a reason of its own
// if a problem accompanies the state.
func (s *Subject) isRoutine(now time.Time) bool {
	return slices.Contains(routineWaits, s.Wait.Reason) && s.Wait.Remedy == "" && !s.hasFault() && !s.isRestartStuck() && !s.IsPaused && releasedReason(s.Conditions) == s.State &&
		(s.Wait.Until == nil || now.Sub(s.Wait.Until.Time) <= overdue)
}

// isRestartStuck reports whether a restart waits for a stable pod that cannot start.
func (s *Subject) isRestartStuck() bool {
	r := s.rollout
	return r != nil && r.Status.Release.RestartAt != nil && !r.Status.Record.RestartDeferred && r.Status.Stable.Trouble != ""
}

// hasFault reports whether pods cannot start, a connection or a region is lost, or metrics are missing.
func (s *Subject) hasFault() bool {
	return s.Wait.Reason == v1alpha1.WaitStuck || s.Wait.Reason == v1alpha1.WaitRegion || s.Wait.Obstacle.Broken ||
		s.ring != nil && blockingGate(s.Gates) == string(v1alpha1.GateNoData)
}

// isInShortGap reports whether metrics are missing, but not for long enough to need a person.
func (s *Subject) isInShortGap() bool {
	return s.State == v1alpha1.ReasonWaitingForEvidence && s.Wait.Reason == v1alpha1.WaitMissingData
}

// looksHarmful reports whether the release is held because its version looks harmful.
func (s *Subject) looksHarmful() bool {
	return s.Release.Stage == v1alpha1.StageProgressing && slices.ContainsFunc(s.Gates, gate.IsHarm)
}

// LooksWorse reports whether the analysis suspects the new version, or has failed it without ending the release.
func (s *Subject) LooksWorse() bool {
	return s.Release.Stage.GoesUp() && (s.Analysis.Reason == evidence.ReasonLooksWorse || s.Analysis.Verdict == v1alpha1.VerdictFail)
}

// needsApproval reports whether an approval is requested and s has no greater problem.
func (s *Subject) needsApproval() bool {
	return len(s.PendingApprovals()) > 0 && s.State != v1alpha1.ReasonHeld && !Unable(s.State)
}

// needsOnlyApproval reports whether there is no fault to look at before approving.
func (s *Subject) needsOnlyApproval() bool {
	isFaulty := s.hasFault() || s.Wait.Reason == v1alpha1.WaitRing && s.Wait.Obstacle.Type == string(ring.NodeDown)
	return s.needsApproval() && (!isFaulty || s.Wait.Reason == v1alpha1.WaitApproval) && (s.ring != nil || s.health() != Degraded)
}

// isOnlyDegraded reports whether the service is degraded, and its release, if any, is unremarkable.
func (s *Subject) isOnlyDegraded(now time.Time) bool {
	return s.health() == Degraded && (s.State == v1alpha1.ReasonStable || states[s.State].Tone == ToneCanary && !s.hasFailed() && s.isRoutine(now))
}

// WaitsForTurn reports whether a version waits for a Freeze, a window, a slot, a predecessor or a MetricSource.
func (s *Subject) WaitsForTurn() bool {
	return s.HasWaitingVersion() || s.State == v1alpha1.ReasonFrozen || s.State == v1alpha1.ReasonQueued ||
		s.Wait.Reason == v1alpha1.WaitFrozen || s.Wait.Reason == v1alpha1.WaitQueued || s.Wait.Reason == v1alpha1.WaitPredecessor
}

// overdue is how late the controller can be before users are warned that it may be down.
const overdue = 30 * time.Second

// IsOverdue reports whether a running controller would have changed the status by now.
func (s *Subject) IsOverdue(now time.Time) bool {
	switch {
	case s.State == unknown:
		return !s.CreationTimestamp.IsZero() && now.Sub(s.CreationTimestamp.Time) > overdue
	case s.State != v1alpha1.ReasonReleasing, s.Release.VerifiedAt == nil, s.Wait.Reason != v1alpha1.WaitHold && s.Wait.Reason != "":
		return false
	case s.ring != nil && slices.ContainsFunc(s.ring.Status.Nodes, func(n v1alpha1.CassandraNodeStatus) bool { return n.State == "?N" }):
		return false // An older controller leaves the gates as they are while a region is lost.
	}
	// The controller need not record the end of the soak time while another gate is waiting.
	waiting := slices.DeleteFunc(slices.Clone(s.Gates), func(g v1alpha1.GateStatus) bool { return g.State != v1alpha1.GateWaiting })
	return len(waiting) == 1 && waiting[0].Type == v1alpha1.GateHold && waiting[0].Deadline != nil && now.Sub(waiting[0].Deadline.Time) > overdue
}

// Results of [Subject.Alerts], besides the states ServiceDown, KnownBad and Held, and those that are [Unable].
const (
	AlertNotManaged   = "LetGo"
	AlertDegraded     = v1alpha1.ConditionDegraded
	AlertScaledToZero = v1alpha1.ReasonScaledToZero
	AlertPodsKept     = "PodsKept"
)

// Alerts returns the faults that a person has to hear of, worst first. Approvals and rollbacks are not among them.
func (s *Subject) Alerts() []string {
	var all []string
	if s.health() == Degraded {
		all = append(all, AlertDegraded)
	}
	switch {
	case s.IsLetGo:
		return append(all, AlertNotManaged)
	case s.IsScaledToZero():
		all = append(all, AlertScaledToZero)
	case s.State == v1alpha1.ReasonServiceDown, s.State == v1alpha1.ReasonKnownBad, Unable(s.State), s.State == v1alpha1.ReasonHeld && !s.KeepsUpdatedPods:
		all = append(all, s.State)
	}
	if s.KeepsUpdatedPods {
		all = append(all, AlertPodsKept)
	}
	return all
}

// Hold returns why the release is blocked: a key that is stable while the cause lasts, and a description.
func (s Subject) Hold() (key, text string) {
	return cmp.Or(blockingGate(s.Gates), "pods"), cmp.Or(words.Line(s.Wait.Summary), s.Message)
}

// blockingGate returns a key for the gate that blocks the release, or "" if there is none.
func blockingGate(gates []v1alpha1.GateStatus) string {
	for i := range gates {
		switch g := &gates[i]; {
		case g.State != v1alpha1.GateWaiting:
		case gate.IsHarm(*g):
			return g.Name
		case g.Reason != "":
			return string(g.Reason)
		case g.Type == v1alpha1.GateApproval:
			return "late-" + g.Name
		}
	}
	return ""
}
