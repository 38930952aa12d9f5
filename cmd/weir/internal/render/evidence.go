package render

import "github.com/weir-dev/weir/cmd/weir/internal/terminal"

// evidence draws a row for each metric, and the notices.
func (v *view) evidence() {
	e := &v.release.Evidence
	v.gap()
	v.section("Evidence")
	rows := [][]string{e.Header}
	for _, m := range e.Metrics {
		rows = append(rows, []string{m.Name, m.Canary, m.Stable, v.badge(m.Verdict)})
	}
	lines := terminal.Table(rows, 2)
	isTable := terminal.Height(lines, v.room()) == len(lines)
	if isTable && len(e.Metrics) > 0 {
		v.annotated(v.Paint(terminal.Faint, lines[0]), asOf(e, v.now))
	}
	for i, m := range e.Metrics {
		if isTable {
			v.annotated(lines[i+1], m.Note)
		} else {
			v.prose(v.badge(m.Verdict)+"  ", terminal.Plain, m.Headline)
		}
		if v.statistics && m.Statistics != m.Note || !isTable && m.Canary == "" {
			v.prose("  ", terminal.Faint, m.Statistics)
		}
	}
	for _, line := range append([]string{e.Message}, v.release.SuspectSlices()...) {
		v.prose("", terminal.Plain, line)
	}
	v.paragraphs("Noticed", e.Notices...)
}

// annotated appends a painted line, with a note beside it or, if that does not fit, below it.
func (v *view) annotated(line, note string) {
	if whole := line + v.Paint(terminal.Faint, " ("+note+")"); note != "" && terminal.Width(whole) <= v.room() {
		line, note = whole, ""
	}
	v.add(line)
	v.prose("  ", terminal.Faint, note)
}
