package progress

import (
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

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

// GateText returns the name of a gate, including its type, and its message.
func GateText(g *v1alpha1.GateStatus) (name, message string) {
	name = strings.TrimSpace(string(g.Type) + " " + g.Name)
	message = strings.TrimSpace(strings.TrimPrefix(explain.GateLine(g), name))
	if g.Type == v1alpha1.GateHold {
		name = "Soak time"
	}
	return name, message
}

// ApprovalTimeout returns a clause to append to the message of an approval that will time out, and otherwise "".
func ApprovalTimeout(g *v1alpha1.GateStatus, now time.Time) string {
	if g.Type != v1alpha1.GateApproval || g.State != v1alpha1.GateWaiting || g.Deadline == nil || !g.Deadline.After(now) {
		return ""
	}
	return ", times out " + Relative(g.Deadline.Time, now)
}
