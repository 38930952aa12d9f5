// Package progress sums up releases in labels and figures, for the dashboard and the terminal.
// It reads nothing from the cluster.
package progress

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Tone is the meaning of a color.
type Tone string

// Values of Tone. ToneStable is also neutral, ToneCanary also means progress, and ToneWait means that
// a person must act.
const (
	ToneStable Tone = "stable"
	ToneCanary Tone = "canary"
	ToneWait   Tone = "wait"
	ToneBad    Tone = "bad"
	ToneGood   Tone = "good"
)

// Badge is a short colored label.
type Badge struct {
	Text string
	Tone Tone
	// Symbol is one narrow character, for readers who do not see the color.
	Symbol string
}

var states = map[string]Badge{
	v1alpha1.ReasonStable:             {"Stable", ToneGood, "✓"},
	v1alpha1.ReasonReleasing:          {"Releasing", ToneCanary, "▸"},
	v1alpha1.ReasonPromoting:          {"Promoting", ToneCanary, "▸"},
	v1alpha1.ReasonWaitingForEvidence: {"Analyzing", ToneCanary, "▸"},
	v1alpha1.ReasonPaused:             {"Paused", ToneStable, "‖"},
	v1alpha1.ReasonFrozen:             {"Frozen", ToneStable, "‖"},
	v1alpha1.ReasonQueued:             {"Queued", ToneStable, "○"},
	v1alpha1.ReasonWaitingForApproval: {"Needs approval", ToneWait, "!"},
	v1alpha1.ReasonHeld:               {"Held", ToneWait, "!"},
	v1alpha1.ReasonBlocked:            {"Blocked", ToneWait, "!"},
	v1alpha1.ReasonInvalidSpec:        {"Invalid spec", ToneWait, "!"},
	v1alpha1.ReasonWorkloadNotFound:   {"No workload", ToneWait, "!"},
	v1alpha1.ReasonUnsupported:        {"Unsupported", ToneWait, "!"},
	v1alpha1.ReasonServiceDown:        {"Service down", ToneBad, "!"},
	v1alpha1.ReasonKnownBad:           {"Known bad", ToneBad, "✕"},
	v1alpha1.ReasonRollingBack:        {"Rolling back", ToneBad, "✕"},
	v1alpha1.ReasonRolledBack:         {"Rolled back", ToneBad, "✕"},
}

// State returns the state of s.
func State(s *explain.Subject, now time.Time) Badge {
	switch {
	case s.IsLetGo:
		return Badge{"Not managed", ToneWait, "!"}
	case s.IsOverdue(now):
		return Badge{"Overdue", ToneWait, "!"}
	case needsApproval(s):
		return states[v1alpha1.ReasonWaitingForApproval]
	case HasFault(s):
		return Badge{"Stuck", ToneBad, "!"}
	case IsDegraded(s):
		return Badge{"Degraded", ToneBad, "!"}
	case s.Kind == v1alpha1.KindCassandraRollout && s.State == v1alpha1.ReasonRolledBack:
		return Badge{"Stopped", ToneBad, "✕"} // Finished datacenters keep the new template.
	}
	return cmp.Or(states[s.State], Badge{words.Line(s.State), ToneStable, "?"})
}

// IsDegraded reports whether s is stable, but does worse than before its promotion.
func IsDegraded(s *explain.Subject) bool {
	return s.State == v1alpha1.ReasonStable && s.Degraded() != ""
}

// HasFault reports whether a release is still under way, but has pods that cannot start, a broken connection
// or no metrics.
func HasFault(s *explain.Subject) bool {
	if states[s.State].Tone != ToneCanary {
		return false
	}
	if r, ok := s.Object.(*v1alpha1.Rollout); ok { // Without metrics, a Rollout is held.
		return strings.HasPrefix(r.Status.WaitingFor, explain.PodObstacle)
	}
	return brokenConnection.MatchString(s.Message) || slices.ContainsFunc(s.Gates, func(g v1alpha1.GateStatus) bool { return g.Reason == v1alpha1.GateNoData })
}

// needsApproval reports whether an approval is requested and s has no greater problem.
func needsApproval(s *explain.Subject) bool {
	return len(s.PendingApprovals()) > 0 && s.State != v1alpha1.ReasonServiceDown && s.State != v1alpha1.ReasonHeld && !explain.Unable(s.State)
}

// HasRelease reports whether the latest release describes s: it is under way, or has failed and no
// other version waits.
func HasRelease(s *explain.Subject) bool {
	return s.Release.Stage.UnderWay() || s.Release.Stage == v1alpha1.StageAborted && !s.HasWaitingVersion()
}

// hasFailed reports whether the release that describes s was, or is being, rolled back.
func hasFailed(s *explain.Subject) bool {
	return HasRelease(s) && (s.Release.Stage == v1alpha1.StageAborted || s.Release.Stage == v1alpha1.StageRollingBack)
}

var verdicts = map[v1alpha1.VerdictValue]Badge{
	"":                           {},
	v1alpha1.VerdictPass:         {"Pass", ToneGood, "✓"},
	v1alpha1.VerdictNoFailure:    {"No failure", ToneStable, "○"},
	v1alpha1.VerdictFail:         {"Fail", ToneBad, "✕"},
	v1alpha1.VerdictInconclusive: {"Inconclusive", ToneStable, "?"},
	v1alpha1.VerdictUnproven:     {"Unproven", ToneStable, "?"},
	v1alpha1.VerdictNoData:       {"No data", ToneWait, "!"},
}

// VerdictBadge returns the badge for a verdict. It is zero if v is empty.
func VerdictBadge(v v1alpha1.VerdictValue) Badge {
	if b, ok := verdicts[v]; ok {
		return b
	}
	return Badge{words.Line(string(v)), ToneStable, "?"}
}

// Verdict returns the verdict of the current or failed release, or zero if there is none.
func Verdict(s *explain.Subject) Badge {
	if !HasRelease(s) {
		return Badge{}
	}
	if s.Analysis.Verdict == v1alpha1.VerdictPass && s.IsAnalysisFromEarlierStep() {
		return Badge{"Earlier pass", ToneStable, "○"}
	}
	return VerdictBadge(s.Analysis.Verdict)
}
