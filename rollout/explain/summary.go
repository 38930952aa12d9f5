package explain

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Attention says how much people have to look at a Rollout. The lowest comes first.
type Attention int

// How much people have to look at a Rollout.
const (
	// NeedsPerson does not go on before somebody acts.
	NeedsPerson Attention = iota
	// Failed was rolled back, or is being rolled back.
	Failed
	// UnderWay goes on by itself, or when whoever has paused it says so.
	UnderWay
	// AtRest runs what it should.
	AtRest
)

// attentionTo is what a state asks of people.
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

// Summary says in a few words where the subject stands. It follows the title.
func (s *Subject) Summary(now time.Time) (string, Attention) {
	if gates := s.Questions(); len(gates) > 0 {
		return s.headline(v1alpha1.EventWaiting, gates[0]), NeedsPerson
	}
	attention, what := attentionTo(s.State), s.waitingFor(now)
	switch {
	case s.isOverdue(now):
		return "waits for " + controllerDown, NeedsPerson
	case s.IsLetGo, Unable(s.State), s.State == v1alpha1.ReasonHeld:
		return s.headline(v1alpha1.EventHeld, ""), attention
	case s.State == v1alpha1.ReasonRolledBack, s.State == v1alpha1.ReasonRollingBack:
		return s.headline(v1alpha1.EventRolledBack, ""), attention
	case what == "", s.State == v1alpha1.ReasonStable:
		return "is " + s.State, attention
	}
	return "waits for " + s.Text(what), attention
}

// controllerDown is what an overdue release waits for.
const controllerDown = "the controller, which may be down"

// WaitingFor says what a Rollout waits for and, if that can be estimated, for how long.
func WaitingFor(r *v1alpha1.Rollout, now time.Time) string {
	s := SubjectOf(r)
	if s.isOverdue(now) {
		return controllerDown
	}
	return s.Text(s.waitingFor(now))
}

// isOverdue reports whether a running controller would have changed the status by now.
func (s *Subject) isOverdue(now time.Time) bool {
	if s.State == unknown {
		return !s.CreationTimestamp.IsZero() && now.Sub(s.CreationTimestamp.Time) > overdue
	}
	// The end of a hold need not be recorded while the step waits for something else, too.
	waiting := slices.DeleteFunc(slices.Clone(s.Gates), func(g v1alpha1.GateStatus) bool { return g.State != v1alpha1.GateWaiting })
	return s.State == v1alpha1.ReasonReleasing && s.Release.VerifiedAt != nil && len(waiting) == 1 && isOverdueHold(&waiting[0], now)
}

// isOverdueHold reports whether a gate is a hold that ended a while ago.
func isOverdueHold(g *v1alpha1.GateStatus, now time.Time) bool {
	return g.Type == v1alpha1.GateHold && g.Deadline != nil && now.Sub(g.Deadline.Time) > overdue
}
