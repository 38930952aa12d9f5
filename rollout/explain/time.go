package explain

import (
	"fmt"
	"slices"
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

// countdown is like [Duration], but rounds to the nearest minute, so that a wait begins with its full length.
func countdown(d time.Duration) string {
	if d > time.Minute {
		d = d.Round(time.Minute)
	}
	return Duration(d)
}

// Relative formats t as in "5m ago" or "in 5m".
func Relative(t, now time.Time) string {
	switch d := now.Sub(t); {
	case d < 0:
		return "in " + countdown(d.Abs())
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
	if v.Wait.Reason == v1alpha1.WaitHold && v.Wait.Gate != "" && v.rollout != nil { // The analysis has extended the step.
		return upcoming("ends at the latest", v.Wait.Until, v.now)
	}
	switch v.Wait.Reason {
	case v1alpha1.WaitHold, v1alpha1.WaitFrozen, v1alpha1.WaitDrain, v1alpha1.WaitPropagation, v1alpha1.WaitSettle:
		return upcoming("ends", v.Wait.Until, v.now)
	case v1alpha1.WaitPredecessor:
		if p := v.Wait.Predecessor; p != nil && (p.State == v1alpha1.PredecessorSoaking || p.State == v1alpha1.PredecessorSettling) {
			return upcoming("ends", v.Wait.Until, v.now)
		}
		return Time{}
	case v1alpha1.WaitStuck:
		return upcoming("fails", v.Wait.Until, v.now)
	case v1alpha1.WaitAnalysis:
		if v.expectsVerdict() {
			return upcoming("expected to end", v.Analysis.EstimatedTime, v.now)
		}
		return upcoming("times out", v.Wait.Until, v.now)
	case v1alpha1.WaitNothing, v1alpha1.WaitRevert:
		return Time{}
	default:
		if v.Wait.Obstacle.Type == string(cassandra.WarmingUp) {
			return upcoming("ends", v.Wait.Until, v.now)
		}
		return upcoming("times out", v.Wait.Until, v.now)
	}
}

// expectsVerdict reports whether the release waits for an analysis, and nothing suggests that the wait will time out.
func (s *Subject) expectsVerdict() bool {
	return s.Wait.Reason == v1alpha1.WaitAnalysis && !s.LooksWorse() && !s.Wait.Until.Before(s.Analysis.EstimatedTime)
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

// CanBePlanned reports whether the time left depends on an analysis, and the status has all that a plan needs.
func (s *Subject) CanBePlanned() bool { return s.Release.RequestsPerHour > 0 && s.awaitsVerdicts() }

// awaitsVerdicts reports whether the steps of a Rollout's release are known, and wait for its analysis.
func (s *Subject) awaitsVerdicts() bool {
	r := s.rollout
	return r != nil && s.Release.Stage == v1alpha1.StageProgressing && !s.Release.IsRevert() && s.Release.StableFailing == "" &&
		r.Spec.Analysis != nil && !r.Spec.Analysis.Reports() && len(exposures(s, r)) > 0
}

// SetPlan estimates TimeLeft from how long each step takes for a good version. It does nothing if steps is empty.
func (v *View) SetPlan(steps []time.Duration) {
	if at := int(v.Release.StepIndex); at >= 0 && at < len(steps) {
		if v.TimeLeft = timeLeft(v.Subject, steps[at:], v.now); v.TimeLeft != "" && v.Wait.Reason == v1alpha1.WaitAnalysis {
			v.Deadline = Time{} // That would be a second estimate.
		}
	}
}

// measuringTime is about how long a release takes until its status has the rate of requests.
const measuringTime = 3 * time.Minute

// timeLeft returns how long the remaining steps take, or "" if the release does not advance by itself. planned has
// their expected durations, if known. Without it, or if the current step takes longer, the result is a lower bound.
func timeLeft(s *Subject, planned []time.Duration, now time.Time) string {
	if s.Release.Stage != v1alpha1.StageProgressing || s.Standing(now).Group != GroupUnderWay || s.Release.Command.Action == v1alpha1.ActionPromote || s.LooksWorse() {
		return ""
	}
	if start := s.Release.StartTime; planned == nil && s.awaitsVerdicts() && start != nil && now.Sub(start.Time) < measuringTime {
		return "" // A much higher estimate may follow soon.
	}
	steps := slices.Clone(planned)
	if planned == nil {
		for _, terms := range remainingTerms(s) {
			steps = append(steps, terms.Hold)
		}
	}
	var left time.Duration
	elapsed := time.Duration(s.Release.ExposedSeconds) * time.Second
	if since := s.Release.VerifiedAt; since != nil {
		elapsed = now.Sub(since.Time)
	}
	if len(steps) > 0 {
		left, steps = steps[0]-elapsed, steps[1:]
	}
	for i := range s.Gates {
		// A hold with a name may end long before its deadline.
		if g := &s.Gates[i]; g.Type == v1alpha1.GateHold && g.Name == "" && g.Deadline != nil && (planned == nil || g.Deadline.Sub(now) > left) {
			left = g.Deadline.Sub(now)
		}
	}
	bound := "at least "
	if planned != nil && left > -time.Minute {
		bound = "about "
	}
	left = max(left, 0)
	for _, d := range steps {
		left += d
	}
	const precision = 10 * time.Second
	switch {
	case left < precision:
		return ""
	case left < time.Minute:
		return bound + left.Truncate(precision).String()
	}
	return bound + countdown(left)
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
