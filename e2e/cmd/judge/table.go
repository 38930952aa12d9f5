package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// table is what people read of a group.
type table struct {
	group   group
	title   string
	columns []column
}

type column struct {
	name string
	text func(*Row) string
}

var (
	rolledBack = column{"rolled back", func(r *Row) string { return percent(r.RolledBack.Percent) }}
	surely     = column{"95 % sure", func(r *Row) string { return r.RolledBack.interval() }}
	unproven   = column{"unproven", func(r *Row) string { return percent(r.Unproven.Percent) }}
	secondPod  = column{"second pod", func(r *Row) string { return percent(r.SecondPod.Percent) }}
	after      = column{"after", func(r *Row) string { return usually(r.SecondsToRollback, r.RolledBack.Percent) }}
	requests   = column{"canary requests", func(r *Row) string { return fmt.Sprintf("%.0f", r.Requests) }}
	least      = column{"bound", (*Row).boundText}
	failures   = column{"failed", func(r *Row) string { return fmt.Sprintf("%.0f", r.Failed) }}
)

var tables = []table{
	{groupGood, "Good releases, 10 metrics, one hour: who rolls them back?", []column{rolledBack, surely}},
	{groupErrors, "Bad releases, where stable has 0.1 % errors: how soon are they rolled back? (medians)", []column{rolledBack, after, requests, least, failures}},
	{groupHard, "Bad releases that are hard to see (medians)", []column{rolledBack, after, requests, failures}},
	{groupMargin, "Releases just too bad to promote: who passes them within an hour?", []column{
		{"passed", func(r *Row) string { return percent(r.Passed.Percent) }},
		{"95 % sure", func(r *Row) string { return r.Passed.interval() }}, unproven, rolledBack,
	}},
	{groupTimes, "Slower releases, by the histogram that there is (thresholds: 99th percentile above 500 ms)", []column{rolledBack, surely, after, requests, least}},
	{groupSteps, "Releases in steps, as each judge has them by default, for up to six hours (medians)", []column{
		{"promoted", func(r *Row) string { return percent(r.promoted()) }},
		{"after", func(r *Row) string { return usually(r.SecondsToPass, r.promoted()) }},
		rolledBack, after, requests, failures, {"on record", func(r *Row) string { return r.Record }},
	}},
	{groupEveryone, "Whole releases of services with 2 to 50 pods and 1 to 10 metrics, and the hour after them", []column{
		rolledBack, surely, {"held", func(r *Row) string { return percent(r.Held.Percent) }}, unproven,
		{"either, 3 metrics", func(r *Row) string { return percent(r.NoVerdict.Percent) }}, secondPod, after, requests,
	}},
	{groupSecondPod, "One canary pod at 10 %: what does a second pod cost, and what does it save?", []column{rolledBack, surely, secondPod, after, requests, failures}},
}

// print all tables that have rows.
func (f *Figures) print(to io.Writer) {
	for _, t := range tables {
		lines, last := [][]string{{"", ""}}, ""
		for _, c := range t.columns {
			lines[0] = append(lines[0], c.name)
		}
		for _, r := range f.of(t.group) {
			line := []string{r.Scenario, r.Judge}
			if r.Scenario == last {
				line[0] = ""
			}
			last = r.Scenario
			for _, c := range t.columns {
				line = append(line, c.text(r))
			}
			lines = append(lines, line)
		}
		show(to, t.title, lines)
	}
	show(to, "What it costs to wait for warm pods, and what it saves: rolled back, or the median time until then", f.warmUps())
	lines := [][]string{{"", "", "false rollbacks of 1000", "bad ones found", "failed by each"}}
	for _, b := range f.balances() {
		lines = append(lines, []string{b.judge, "", fmt.Sprintf("%.1f", b.rollbacks), percent(b.found), fmt.Sprintf("%.0f", b.failed)})
	}
	show(to, "Many services with all kinds of noise: what does a judge cost, and what does it save?", lines)
	lines = [][]string{{"", "measured", "kept"}}
	for _, t := range f.Targets {
		lines = append(lines, []string{t.Target, t.Measured, map[bool]string{true: "yes", false: "no"}[t.Kept]})
	}
	show(to, "Targets (medians)", lines)
}

// show a table with a line of names, if there are others.
func show(to io.Writer, title string, lines [][]string) {
	if len(lines) > 1 {
		fmt.Fprintf(to, "\n%s\n\n%s", title, align(lines))
	}
}

// of a group are the rows.
func (f *Figures) of(g group) []*Row {
	var rows []*Row
	for i := range f.Rows {
		if f.Rows[i].Group == string(g) {
			rows = append(rows, &f.Rows[i])
		}
	}
	return rows
}

// warmUps have a line for each judge and a column for each scenario.
func (f *Figures) warmUps() [][]string {
	lines := [][]string{{"", ""}}
	for _, r := range f.of(groupWarmUp) {
		if !slices.Contains(lines[0], r.Scenario) {
			lines[0] = append(lines[0], r.Scenario)
		}
		i := slices.IndexFunc(lines, func(line []string) bool { return line[0] == r.Judge })
		if i < 0 {
			i = len(lines)
			lines = append(lines, []string{r.Judge, ""})
		}
		text := usually(r.SecondsToRollback, r.RolledBack.Percent)
		if r.Good {
			text = percent(r.RolledBack.Percent)
		}
		lines[i] = append(lines[i], text)
	}
	return lines
}

// align the first two columns to the left and the others to the right.
func align(lines [][]string) string {
	widths := make([]int, len(lines[0]))
	for _, line := range lines {
		for i, text := range line {
			widths[i] = max(widths[i], utf8.RuneCountInString(text))
		}
	}
	var b strings.Builder
	for _, line := range lines {
		var row strings.Builder
		for i, text := range line {
			pad := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(text))
			if i < 2 {
				text += pad
			} else {
				text = pad + text
			}
			row.WriteString(text + "  ")
		}
		b.WriteString(strings.TrimRight(row.String(), " ") + "\n")
	}
	return b.String()
}

func percent(p float64) string { return fmt.Sprintf("%.1f %%", p) }

func (s Share) interval() string { return fmt.Sprintf("%.2f-%.2f %%", s.Low, s.High) }

// boundText is empty where the bound is not known.
func (r *Row) boundText() string {
	if r.Bound == 0 {
		return ""
	}
	return fmt.Sprintf("%.0f", r.Bound)
}

// promoted is the percentage that got all traffic, with or without a verdict.
func (r *Row) promoted() float64 { return r.Passed.Percent + r.Unproven.Percent }

// usually is the duration of what at least half of the runs came to.
func usually(seconds, percent float64) string {
	if percent < 50 {
		return "-"
	}
	return duration(seconds)
}

func duration(seconds float64) string {
	return strings.Replace(time.Duration(seconds*float64(time.Second)).String(), "m0s", "m", 1)
}
