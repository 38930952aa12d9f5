package render

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// ChangeLog returns a function that prints a snapshot as plain text if it differs from the previous one.
func ChangeLog(w io.Writer, clusterFlags string) func(inspect.Snapshot, time.Time) error {
	var last inspect.Snapshot
	var lastState explain.Badge
	return func(shot inspect.Snapshot, now time.Time) error {
		var state explain.Badge
		if shot.Err == nil {
			state = shot.Subject.Standing(now).Badge
		}
		// Both texts are for the same time, so a countdown is no change. A release that becomes overdue is one.
		text := logText(shot, clusterFlags, now)
		if state == lastState && text == logText(last, clusterFlags, now) {
			return nil
		}
		last, lastState = shot, state
		_, err := fmt.Fprintf(w, "%s %s\n\n", now.Format(time.TimeOnly), text)
		return err
	}
}

// asciiSymbols replaces the view's symbols for logs, whose encoding is unknown.
var asciiSymbols = strings.NewReplacer("█", "#", "░", "-", "─", "-", "·", "|", "✓", "+", "✕", "x", "●", "*", "○", "o", "↻", ">", "↔", "~", "…", "...")

// logText returns the view for a log.
func logText(s inspect.Snapshot, clusterFlags string, now time.Time) string {
	const maxPods = 10
	if s.Err != nil {
		s.Subject = nil // The log has the old data already.
	}
	v := view{Snapshot: s, clusterFlags: clusterFlags, now: now, width: textWidth, detail: detail{pods: maxPods, proseLines: math.MaxInt, reasons: true}}
	v.draw()
	return asciiSymbols.Replace(strings.Join(v.lines, "\n"))
}
