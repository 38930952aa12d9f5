package progress

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	cassandra "github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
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

// timestamp matches a time in a status message, and the preposition before it.
var timestamp = regexp.MustCompile(`\b(at |since |until about |until )?(\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d)?Z)`)

// parseTime parses a time in UTC whose seconds are optional.
func parseTime(text string) (time.Time, bool) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t, err = time.Parse("2006-01-02T15:04Z", text)
	}
	return t, err == nil
}

// RelativeTimes replaces the timestamps in a status message with relative times.
func RelativeTimes(text string, now time.Time) string {
	if !strings.Contains(text, "Z") {
		return text
	}
	return timestamp.ReplaceAllStringFunc(text, func(match string) string {
		parts := timestamp.FindStringSubmatch(match)
		preposition := parts[1]
		switch t, ok := parseTime(parts[2]); {
		case !ok:
			return match
		case preposition == "at ":
			return Relative(t, now)
		case preposition == "since ":
			return "for " + Duration(now.Sub(t))
		case preposition != "" && t.After(now):
			return "for" + strings.TrimPrefix(preposition, "until") + Duration(t.Sub(now)) + " more"
		default:
			return preposition + Relative(t, now)
		}
	})
}

// Age returns how long s has waited, or else when its release began or ended. It is "" if unknown.
func Age(s *explain.Subject, now time.Time) string {
	switch since := s.Since(); {
	case since.IsZero(), explain.Unable(s.State): // The status does not say when a problem began.
		return ""
	case needsApproval(s), s.IsBeforeRelease():
		return "for " + Duration(now.Sub(since))
	case s.Release.Stage.UnderWay() && s.Release.StartTime != nil:
		return "began " + Relative(s.Release.StartTime.Time, now)
	default:
		return Relative(since, now)
	}
}

// TimeLeft returns how long the remaining steps take. The soak times give a lower bound, and the analysis
// may add an estimate. It returns "" if there is neither, or the release does not advance by itself.
func TimeLeft(s *explain.Subject, now time.Time) string {
	if s.Release.Stage != v1alpha1.StageProgressing || State(s, now).Tone != ToneCanary || s.Release.Command.Action == v1alpha1.ActionPromote {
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
func remainingTerms(s *explain.Subject) []gate.Terms {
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
