package explain

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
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
	v1alpha1.ConditionDegraded:        {"Degraded", ToneBad, "!"},
	v1alpha1.ReasonKnownBad:           {"Known bad", ToneBad, "✕"},
	v1alpha1.ReasonRollingBack:        {"Rolling back", ToneBad, "✕"},
	v1alpha1.ReasonRolledBack:         {"Rolled back", ToneBad, "✕"},

	v1alpha1.ReasonWaitingForPredecessor: {"Waiting", ToneStable, "○"},
}

// noMetrics is the badge of a release that waits for metrics to return, and is not Held yet.
var noMetrics = Badge{"No metrics", ToneStable, "○"}

var verdicts = map[v1alpha1.VerdictValue]Badge{
	v1alpha1.VerdictPass:         {"Pass", ToneGood, "✓"},
	v1alpha1.VerdictNoFailure:    {"Undecided", ToneStable, "○"},
	v1alpha1.VerdictFail:         {"Fail", ToneBad, "✕"},
	v1alpha1.VerdictInconclusive: {"Undecided", ToneStable, "○"},
	v1alpha1.VerdictUnproven:     {"Unproven", ToneStable, "?"},
	v1alpha1.VerdictNoData:       {"No data", ToneWait, "!"},
}

// verdictBadge returns the badge for a verdict. Its text is empty if v is.
func verdictBadge(v v1alpha1.VerdictValue) Badge {
	return cmp.Or(verdicts[v], Badge{words.Line(string(v)), ToneStable, "?"})
}

// GateBadge returns the state of a gate.
func GateBadge(g *v1alpha1.GateStatus) Badge {
	badge := Badge{Text: string(g.State), Tone: ToneCanary, Symbol: "○"}
	switch {
	case g.State == v1alpha1.GatePassed:
		badge.Tone, badge.Symbol = ToneGood, "✓"
	case g.State == v1alpha1.GateFailed:
		badge.Tone, badge.Symbol = ToneBad, "✕"
	case g.Type == v1alpha1.GateApproval, g.Reason != "":
		badge.Tone, badge.Symbol = ToneWait, "!"
	}
	return badge
}

// ToneOf returns the tone of a state, a verdict or a result, as the API spells it. Other words are neutral.
func ToneOf(word string) Tone {
	if word == string(v1alpha1.ResultPromoted) {
		return ToneGood
	}
	return cmp.Or(states[word].Tone, verdicts[v1alpha1.VerdictValue(word)].Tone, ToneStable)
}
