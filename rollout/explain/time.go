package explain

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	cassandra "github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

// Duration formats d, rounded down. It omits seconds, because text that keeps changing is hard to read.
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Minute:
		return "<1m"
	case d < 8*time.Hour:
		return words.Span(d.Truncate(time.Minute))
	case d < 2*day:
		return words.Span(d.Truncate(time.Hour))
	}
	return fmt.Sprintf("%dd", d/day)
}

// Relative formats t as in "5m ago" or "in 5m".
func Relative(t, now time.Time) string {
	switch d := now.Sub(t); {
	case d < 0:
		return "in " + Duration(d.Abs())
	case d < time.Minute:
		return "just now"
	default:
		return Duration(d) + " ago"
	}
}

// Time is a point in time and its meaning. The zero value is formatted as "".
type Time struct {
	// Verb says what happens then, such as "ends" or "began". It may be empty.
	Verb string
	At   time.Time
}

// since is the Verb of a state that still lasts.
const since = "since"

// Relative formats t as in "ends in 5m".
func (t Time) Relative(now time.Time) string {
	switch {
	case t.At.IsZero():
		return ""
	case t.Verb == since:
		return "for " + Duration(now.Sub(t.At))
	}
	return strings.TrimSpace(t.Verb + " " + Relative(t.At, now))
}

// upcoming returns at as a Time, or zero if it is nil or has passed.
func upcoming(verb string, at *metav1.Time, now time.Time) Time {
	if at == nil || !at.After(now) {
		return Time{}
	}
	return Time{verb, at.Time}
}

// deadline returns when the wait ends or times out.
func (v *View) deadline() Time {
	switch v.Wait.Reason {
	case v1alpha1.WaitHold, v1alpha1.WaitFrozen, v1alpha1.WaitDrain, v1alpha1.WaitPropagation, v1alpha1.WaitSettle:
		return upcoming("ends", v.Wait.Until, v.now)
	case v1alpha1.WaitStuck:
		return upcoming("fails", v.Wait.Until, v.now)
	case v1alpha1.WaitAnalysis:
		return upcoming("expected", v.Analysis.EstimatedTime, v.now)
	case v1alpha1.WaitNothing, v1alpha1.WaitRevert:
		return Time{}
	default:
		if v.Wait.Obstacle.Type == string(cassandra.WarmingUp) {
			return upcoming("ends", v.Wait.Until, v.now)
		}
		return upcoming("times out", v.Wait.Until, v.now)
	}
}

// age returns when a wait for users began, or else when the release began or ended.
func (v *View) age() Time {
	switch {
	case v.Health == Degraded:
		return Time{"found", conditions.Find(v.Conditions, v1alpha1.ConditionDegraded).LastTransitionTime.Time}
	case v.Health == Down: // The status does not say when an outage began.
	case v.needsApproval():
		return Time{"asked", v.Since()}
	case v.IsBeforeRelease():
		return Time{"pushed", v.Since()}
	case v.Group <= GroupStuck && v.Wait.Since != nil:
		return Time{since, v.Wait.Since.Time}
	case Unable(v.State):
	case v.Release.Stage.UnderWay() && v.Release.StartTime != nil:
		return Time{"began", v.Release.StartTime.Time}
	default:
		return Time{At: v.Since()}
	}
	return Time{}
}

// timeLeft returns how long the remaining steps take. The soak times give a lower bound, and the analysis
// may add an estimate. It returns "" if there is neither, or the release does not advance by itself.
func timeLeft(s *Subject, now time.Time) string {
	if s.Release.Stage != v1alpha1.StageProgressing || s.Standing(now).Group != GroupUnderWay || s.Release.Command.Action == v1alpha1.ActionPromote {
		return ""
	}
	terms := remainingTerms(s)
	var left time.Duration
	if len(terms) > 0 {
		left, terms = terms[0].Hold-time.Duration(s.Release.ExposedSeconds)*time.Second, terms[1:]
	}
	for i := range s.Gates {
		if g := &s.Gates[i]; g.Type == v1alpha1.GateHold && g.Deadline != nil {
			left = g.Deadline.Sub(now)
		}
	}
	left = max(left, 0)
	format := "at least %s"
	if at := s.Analysis.EstimatedTime; at != nil && at.Sub(now) > left {
		left, format = at.Sub(now), "about %s+"
	}
	for i := range terms {
		left += terms[i].Hold
	}
	const precision = 10 * time.Second
	switch {
	case left < precision:
		return ""
	case left < time.Minute:
		return fmt.Sprintf(format, left.Truncate(precision))
	}
	return fmt.Sprintf(format, Duration(left))
}

// remainingTerms returns what the current step and each later one wait for, or nil if that is unknown.
func remainingTerms(s *Subject) []gate.Terms {
	var terms []gate.Terms
	switch r := s.Object.(type) {
	case *v1alpha1.Rollout:
		later, steps := *r, exposures(s, r)
		for i := max(int(s.Release.StepIndex), 0); i < len(steps); i++ {
			later.Status.Release.StepIndex, later.Status.Record.DesiredWeight = int32(i), steps[i].Weight
			terms = append(terms, decide.Terms(&later, replicas(r), r.Spec.Provider()))
		}
	case *v1alpha1.CassandraRollout:
		if s.Release.StepIndex < 0 { // The release is between two datacenters.
			terms = append(terms, gate.Terms{})
		}
		for i := max(currentDatacenter(r), 0); i < len(r.Spec.Datacenters); i++ {
			name := r.Spec.Datacenters[i].Name
			steps := cassandra.Steps(&r.Spec, name)
			if name == s.Datacenter {
				steps = steps[min(max(int(s.Release.StepIndex), 0), len(steps)-1):]
			} else if updated, all := countNodes(r, name); updated == all {
				continue
			}
			for j := range steps {
				terms = append(terms, cassandra.TermsOf(&r.Spec, &steps[j], true))
			}
		}
	}
	return terms
}
