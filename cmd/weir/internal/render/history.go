package render

import (
	"io"
	"strings"
	"time"

	"github.com/weir-dev/weir/rollout/explain"
)

// History prints the releases of s that have ended, newest first.
func History(w io.Writer, s *explain.Subject, now time.Time) error {
	header := explain.HistoryHeader()
	for i := range header {
		header[i] = strings.ToUpper(header[i])
	}
	var rows [][]string
	for _, row := range s.HistoryRows(now) {
		last := len(row) - 1
		rows = append(rows, WrapRow(row[:last], row[last])...)
	}
	return Table(w, header, rows)
}
