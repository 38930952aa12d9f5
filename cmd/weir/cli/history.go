package cli

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/rollout/explain"
)

func (s *session) historyCommand() *cobra.Command {
	var out format
	c := &cobra.Command{
		Use:   "history NAME",
		Short: "List recent releases and their results",
		Args:  exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if done, err := printObject(s.out, out, t.History); done {
				return err
			}
			if len(t.History) == 0 {
				return s.printf("No release of %s %s has ended yet.\n", t.noun, t.Name)
			}
			return table(s.out, historyHeader(), historyRows(t.HistoryRows(time.Now())))
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	return c
}

func historyHeader() []string {
	header := explain.HistoryHeader()
	for i := range header {
		header[i] = strings.ToUpper(header[i])
	}
	return header
}

// whyWidth is the width at which a table's message column wraps. A failed analysis has a long message.
const whyWidth = 80

// historyRows returns the table rows for history, newest first. Long messages continue on extra rows.
func historyRows(history [][]string) [][]string {
	var rows [][]string
	for _, row := range history {
		last := len(row) - 1
		for i, line := range wrapLines(row[last], whyWidth) {
			if i > 0 {
				row = make([]string, len(row))
			}
			row[last] = line
			rows = append(rows, row)
		}
	}
	return rows
}
