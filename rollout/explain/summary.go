package explain

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Attention ranks how urgently a Rollout needs a user's attention. Lower values are more urgent.
type Attention int

// Attention levels, most urgent first.
const (
	// NeedsPerson means that the release cannot continue until a user acts.
	NeedsPerson Attention = iota
	// Failed means that the release was, or is being, rolled back.
	Failed
	// UnderWay means that the release is progressing, paused, frozen or queued.
	UnderWay
	// AtRest means that the workload runs the desired version.
	AtRest
)

func attentionTo(state string) Attention {
	switch {
	case Unable(state):
		return NeedsPerson
	case state == v1alpha1.ReasonWaitingForApproval, state == v1alpha1.ReasonHeld, state == v1alpha1.ReasonServiceDown:
		return NeedsPerson
	case state == v1alpha1.ReasonRolledBack, state == v1alpha1.ReasonRollingBack, state == v1alpha1.ReasonKnownBad:
		return Failed
	case state == v1alpha1.ReasonStable:
		return AtRest
	}
	return UnderWay
}

// Attention returns the attention level. It does not depend on the class.
func (s *Subject) Attention(now time.Time) Attention {
	if len(s.PendingApprovals()) > 0 || s.IsOverdue(now) || s.KeepsUpdatedPods {
		return NeedsPerson
	}
	return attentionTo(s.State)
}

// Summary returns a short phrase about the state, to be printed after the title, and the attention level.
func (s *Subject) Summary(now time.Time) (string, Attention) {
	attention, what := s.Attention(now), s.waitingFor(now)
	switch gates := s.PendingApprovals(); {
	case len(gates) > 0:
		return s.headline(v1alpha1.EventWaiting, gates[0]), attention
	case s.IsOverdue(now):
		return "waits for " + controllerDown, attention
	case s.KeepsUpdatedPods, s.IsLetGo, Unable(s.State), s.State == v1alpha1.ReasonHeld:
		return s.headline(v1alpha1.EventHeld, ""), attention
	case s.State == v1alpha1.ReasonRolledBack, s.State == v1alpha1.ReasonRollingBack:
		return s.headline(v1alpha1.EventRolledBack, ""), attention
	case what == "", s.State == v1alpha1.ReasonStable:
		return "is " + s.State, attention
	}
	return "waits for " + s.Text(what), attention
}

// controllerDown is the "waiting for" text of an overdue release.
const controllerDown = "the controller, which may be down"

// WaitingFor describes what r is waiting for, with the estimated time if there is one.
func WaitingFor(r *v1alpha1.Rollout, now time.Time) string { return SubjectOf(r).WaitingFor(now) }

// WaitingFor is like the function [WaitingFor], for any kind.
func (s *Subject) WaitingFor(now time.Time) string {
	if s.IsOverdue(now) {
		return controllerDown
	}
	return s.Text(s.waitingFor(now))
}

// IsOverdue reports whether a running controller would have changed the status by now.
func (s *Subject) IsOverdue(now time.Time) bool {
	if s.State == unknown {
		return !s.CreationTimestamp.IsZero() && now.Sub(s.CreationTimestamp.Time) > overdue
	}
	// The controller need not record the end of the soak time while another gate is waiting.
	waiting := slices.DeleteFunc(slices.Clone(s.Gates), func(g v1alpha1.GateStatus) bool { return g.State != v1alpha1.GateWaiting })
	return s.State == v1alpha1.ReasonReleasing && s.Release.VerifiedAt != nil && len(waiting) == 1 && isOverdueSoak(&waiting[0], now)
}

// isOverdueSoak reports whether g is a soak time that ended longer ago than overdue.
func isOverdueSoak(g *v1alpha1.GateStatus, now time.Time) bool {
	return g.Type == v1alpha1.GateHold && g.Deadline != nil && now.Sub(g.Deadline.Time) > overdue
}
