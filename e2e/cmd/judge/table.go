package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// table describes how a group's results are printed.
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
	promoted     = column{"promoted", func(r *Row) string { return percent(r.Promoted.Percent) }}
	rolledBack   = column{"rolled back", func(r *Row) string { return percent(r.RolledBack.Percent) }}
	confidence   = column{"95 % sure", func(r *Row) string { return r.RolledBack.interval() }}
	held         = column{"held", func(r *Row) string { return percent(r.Held.Percent) }}
	unproven     = column{"unproven", func(r *Row) string { return percent(r.Unproven.Percent) }}
	secondPod    = column{"second pod", func(r *Row) string { return percent(r.SecondPod.Percent) }}
	repeated     = column{"released again", func(r *Row) string { return percent(r.Repeated.Percent) }}
	reported     = column{"reported", func(r *Row) string { return percent(r.Reported.Percent) }}
	after        = column{"after", func(r *Row) string { return formatMedian(r.SecondsToRollback, r.RolledBack.Percent) }}
	stoppedAfter = column{"or held after", func(r *Row) string { return formatMedian(r.SecondsToStop, 100-r.Promoted.Percent) }}
	takes        = column{"takes", func(r *Row) string { return formatMedian(r.SecondsToPromote, r.Promoted.Percent) }}
	requests     = column{"canary requests", func(r *Row) string { return fmt.Sprintf("%.0f", r.Requests) }}
	failures     = column{"failed", func(r *Row) string { return fmt.Sprintf("%.0f", r.Failed) }}
	queries      = column{"queries a minute", func(r *Row) string { return fmt.Sprint(r.Neighbors.Queries) }}
	noticedAfter = column{"after", func(r *Row) string {
		return formatMedian(r.Neighbors.SecondsToNotice-r.Neighbors.SecondsToFault, r.Neighbors.Noticed.Percent)
	}}
)

var tables = []table{
	{groupCompare, "Kinds of fault: Weir, and the reimplemented rules of other controllers", []column{promoted, rolledBack, confidence, held, repeated, after, stoppedAfter, failures, takes}},
	{groupBad, "Bad versions: who promotes them, and how many requests do they fail? (medians)", []column{promoted, rolledBack, held, after, failures, reported}},
	{groupGood, "Good versions in everyday noise, three metrics: how long does a release take? (medians, steps on average)", []column{
		rolledBack, held, unproven, {"within an hour", func(r *Row) string { return percent(r.WithinAnHour.Percent) }}, takes, {"steps", (*Row).stepsText},
	}},
	{groupNoise, "Good versions by the kind of noise, three metrics, 2 to 50 pods: who marks them as failed?", []column{rolledBack, confidence, held, secondPod, repeated, takes}},
	{groupFaults, "Bad versions by the kind of noise, 2 to 50 pods (medians)", []column{promoted, rolledBack, after, requests}},
	{groupWatch, "The half hour after a promotion", []column{promoted, reported, {"after", func(r *Row) string { return formatMedian(r.SecondsToReport, r.Reported.Percent) }}}},
	leakTable, allTrafficTable,
	{groupErrors, "An hour at 10 %, where stable has 0.1 % errors: how soon is a bad version rolled back? (medians)", []column{rolledBack, after, requests, failures}},
	{groupHard, "The same with faults that are hard to see", []column{rolledBack, after, requests, failures}},
	{groupTimes, "The same with slower versions (thresholds: 99th percentile above 500 ms)", []column{rolledBack, after, requests}},
	{groupShards, "StatefulSets in everyday noise, three metrics (medians)", []column{promoted, rolledBack, confidence, held, unproven, takes, after}},
	{groupLoad, "Pods that are slower while they are busy or new (medians)", []column{promoted, rolledBack, confidence, held, unproven, repeated, takes, after}},
	{groupApps, "Refusals, hangs and probes (medians)", []column{promoted, rolledBack, confidence, held, unproven, repeated, takes, after}},
	{groupSlices, "Faults that the totals hide, in ten endpoints (medians)", []column{promoted, rolledBack, confidence, held, repeated, takes, after}},
	{groupInit, "Good versions with refused, active and by, by the kind of noise (medians)", []column{rolledBack, confidence, held, secondPod, repeated, takes}},
	smallTable, quietTable, answersTable, disturbedTable,
	{groupNeighbors, "Calls to 20 neighbors (median times since the fault began)", []column{
		rolledBack, confidence,
		{"after", func(r *Row) string {
			return formatMedian(r.SecondsToRollback-r.Neighbors.SecondsToFault, r.RolledBack.Percent)
		}},
		{"notice", func(r *Row) string { return percent(r.Neighbors.Noticed.Percent) }}, noticedAfter,
		{"false notice", func(r *Row) string { return percent(r.Neighbors.FalseNotice.Percent) }}, held, takes, queries,
	}},
}

// print prints every table that has rows.
func (f *Figures) print(to io.Writer) {
	for _, t := range tables {
		lines, last := [][]string{{"", ""}}, ""
		for _, c := range t.columns {
			lines[0] = append(lines[0], c.name)
		}
		for _, r := range f.rowsOf(t.group) {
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
		printTable(to, t.title, lines)
	}
	printTable(to, "What it costs to wait for warm pods, and what it saves: rolled back, or the median time until then", f.warmUps())
	lines := [][]string{{"", "", "false rollbacks of 1000", "bad ones found", "failed by each"}}
	for _, b := range f.tradeoffs() {
		lines = append(lines, []string{b.judge, "", fmt.Sprintf("%.1f", b.rollbacks), percent(b.found), fmt.Sprintf("%.0f", b.failed)})
	}
	printTable(to, "Many services with all kinds of noise: what does a judge cost, and what does it save?", lines)
	lines = [][]string{{"", "measured", "kept"}}
	for _, t := range f.Targets {
		lines = append(lines, []string{t.Target, t.Measured, map[bool]string{true: "yes", false: "no"}[t.Kept]})
	}
	printTable(to, "Targets (medians)", lines)
}

// printTable prints a table unless it has only a header line.
func printTable(to io.Writer, title string, lines [][]string) {
	if len(lines) > 1 {
		fmt.Fprintf(to, "\n%s\n\n%s", title, align(lines))
	}
}

func (f *Figures) rowsOf(g group) []*Row {
	var rows []*Row
	for i := range f.Rows {
		if f.Rows[i].Group == string(g) {
			rows = append(rows, &f.Rows[i])
		}
	}
	return rows
}

// warmUps returns a table with a line per judge and a column per scenario.
func (f *Figures) warmUps() [][]string {
	lines := [][]string{{"", ""}}
	for _, r := range f.rowsOf(groupWarmUp) {
		if !slices.Contains(lines[0], r.Scenario) {
			lines[0] = append(lines[0], r.Scenario)
		}
		i := slices.IndexFunc(lines, func(line []string) bool { return line[0] == r.Judge })
		if i < 0 {
			i = len(lines)
			lines = append(lines, []string{r.Judge, ""})
		}
		text := formatMedian(r.SecondsToRollback, r.RolledBack.Percent)
		if r.Good {
			text = percent(r.RolledBack.Percent)
		}
		lines[i] = append(lines[i], text)
	}
	return lines
}

// align formats a table with the first two columns left-aligned and the rest right-aligned.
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

// stepsText formats the duration of each step.
func (r *Row) stepsText() string {
	texts := make([]string, len(r.SecondsOfSteps))
	for i, seconds := range r.SecondsOfSteps {
		texts[i] = duration(seconds)
	}
	return strings.Join(texts, " ")
}

// formatMedian formats a median time, or returns "-" if the event occurred in fewer than half of the runs.
func formatMedian(seconds, percent float64) string {
	if percent < 50 {
		return "-"
	}
	return duration(seconds)
}

func duration(seconds float64) string {
	return strings.Replace(time.Duration(seconds*float64(time.Second)).String(), "m0s", "m", 1)
}
