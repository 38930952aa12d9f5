package people

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A missedEnd is the end of a release that a revert or the next release has followed before a chat was told.
type missedEnd struct {
	notification
	*v1alpha1.HistoryEntry
}

// findMissedEnd returns the end of the release that the chat has last heard of, or nil if it needs no message or is
// among the current notifications.
func (c *candidate) findMissedEnd(events []v1alpha1.ReleaseEvent) *missedEnd {
	if c.before == nil || c.before.covers(notification{event: v1alpha1.EventPromoted}) ||
		slices.ContainsFunc(c.before.Sent, func(key string) bool { return strings.HasPrefix(key, string(v1alpha1.EventRolledBack)) }) {
		return nil
	}
	i := slices.IndexFunc(c.History, func(h v1alpha1.HistoryEntry) bool { return h.Number == c.before.Release })
	if i < 0 {
		return nil
	}
	m := &missedEnd{HistoryEntry: &c.History[i]}
	hasFailed := m.Result != v1alpha1.ResultPromoted && isFailure(m.Cause) ||
		m.Result == v1alpha1.ResultRolledBack && m.Cause == "" // A ring records no cause.
	switch isEarlier := m.Number != c.Release.Number; {
	case hasFailed && (isEarlier || c.Release.Stage == v1alpha1.StageIdle):
		m.event = v1alpha1.EventRolledBack
	case m.Result == v1alpha1.ResultPromoted && !m.Bypassed && isEarlier:
		m.event, m.isUnchecked = v1alpha1.EventPromoted, len(m.SkippedApprovals) > 0
	default:
		return nil
	}
	if c.IsLetGo || !m.isReported(events) {
		return nil
	}
	return m
}

// missedText is like text, for c.missed.
func (c *candidate) missedText() (string, *entry) {
	m, verb := c.missed, "promoted"
	var details []string
	if m.event == v1alpha1.EventRolledBack {
		verb, details = "rolled back", []string{"Reason: " + m.Message}
		if c.Kind == v1alpha1.KindCassandraRollout { // Its finished datacenters keep the new template.
			verb = "stopped"
		}
	} else if m.isUnchecked {
		details = []string{"Skipped approvals: " + strings.Join(m.SkippedApprovals, ", ") + "."}
	}
	known := c.before.of(m.Number)
	known.Sent = append(known.Sent, m.key())
	text := oneLine(c.Subject, fmt.Sprintf("%s: %s has %s release %d", c.cluster, c.Title, verb, m.Number), details)
	return unlinkHosts(text, []string{m.Message}), &known // The reason may quote label values.
}
