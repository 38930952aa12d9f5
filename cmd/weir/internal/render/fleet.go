package render

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// maxNotes limits the notes in a row of the table. Each namespace may have a Freeze of its own.
const maxNotes = 4

// Fleet prints a table of the classes, and one of the Freezes.
func Fleet(w io.Writer, f *inspect.Fleet) error {
	var rows [][]string
	for _, c := range f.Classes {
		inProgress, notes := strconv.Itoa(c.InProgress), strings.Join(c.Notes[:min(len(c.Notes), maxNotes)], "; ")
		if c.Slots != nil {
			inProgress += "/" + strconv.Itoa(c.Slots.Limit)
		}
		if len(c.Notes) > maxNotes {
			notes += "; see -o yaml for more"
		}
		rows = append(rows, []string{
			cmp.Or(c.Name, "<none>"), strconv.Itoa(c.Rollouts), strconv.Itoa(c.Stable), inProgress,
			strconv.Itoa(c.Queued + c.Frozen), strconv.Itoa(c.RolledBack), strconv.Itoa(c.Other), words.Join("; ", faultNote("down", c.Down), faultNote("degraded", c.Degraded), notes),
		})
	}
	var err error
	if len(rows) == 0 {
		err = Printf(w, "No rollouts %s.\n", Scope(f.Namespace))
	} else {
		err = Table(w, []string{"CLASS", "ROLLOUTS", "STABLE", "IN PROGRESS", "WAITING", "ROLLED BACK", "OTHER", "NOTE"}, rows)
	}
	if err != nil || len(f.Freezes) == 0 {
		return err
	}
	rows = nil
	for _, freeze := range f.Freezes {
		from := "now"
		if !freeze.Active {
			from = class.Clock(freeze.StartTime.Time)
		}
		rows = append(rows, []string{freeze.Name, string(freeze.Hold), from, class.Clock(freeze.EndTime.Time), explain.SelectorText(freeze.NamespaceSelector), freeze.Reason})
	}
	return errors.Join(Printf(w, "\n"), Table(w, []string{"FREEZE", "HOLD", "FROM", "UNTIL", "NAMESPACES", "REASON"}, rows))
}

// faultNote counts and names the Rollouts with a fault, or returns "" if there are none.
func faultNote(fault string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("%d %s: %s", len(names), fault, words.List(names, maxNotes))
}
