package render

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// ChangeLog returns a function that prints snapshots as plain text. While the state stays the same, it prints only
// the sections that have changed.
func ChangeLog(w io.Writer, clusterFlags string) func(inspect.Snapshot, time.Time) error {
	var last inspect.Snapshot
	var lastState explain.Badge
	return func(shot inspect.Snapshot, now time.Time) error {
		var state explain.Badge
		if shot.Err == nil {
			state = shot.Subject.Standing(now).Badge
		}
		// Both texts are for the same time, so a countdown is no change. A release that becomes overdue is one.
		sections, old := logSections(shot, clusterFlags, now), logSections(last, clusterFlags, now)
		switch {
		case state != lastState, len(sections) < len(old): // Only the whole view shows that a warning is gone.
		case slices.Equal(sections, old):
			return nil
		default:
			changed := slices.DeleteFunc(sections[1:], func(s string) bool { return slices.Contains(old, s) })
			sections = append(sections[:1], changed...)
		}
		last, lastState = shot, state
		_, err := fmt.Fprintf(w, "%s %s\n\n", now.Format(time.TimeOnly), strings.Join(sections, "\n"))
		return err
	}
}

// asciiSymbols replaces the view's symbols for logs, whose encoding is unknown.
var asciiSymbols = strings.NewReplacer("█", "#", "░", "-", "─", "-", "·", "|", "✓", "+", "✕", "x", "●", "*", "○", "o", "↻", ">", "↔", "~", "…", "...")

// logSections returns the heading and the sections of the view for a log.
func logSections(s inspect.Snapshot, clusterFlags string, now time.Time) (sections []string) {
	const maxPods = 10
	if s.Err != nil {
		s.Subject = nil // The log has the old data already.
	}
	v := view{Snapshot: s, clusterFlags: clusterFlags, now: now, width: textWidth, detail: detail{pods: maxPods, proseLines: math.MaxInt, logs: true}}
	v.draw()
	start := 0
	for _, end := range append(v.labeled, len(v.lines)) {
		sections = append(sections, asciiSymbols.Replace(strings.Join(v.lines[start:end], "\n")))
		start = end
	}
	return sections
}
