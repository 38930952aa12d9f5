package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/backtest"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
)

// enoughPlays is how many plays without a failure say something about a template.
const enoughPlays = 30

// printBacktest prints a report for people.
func printBacktest(w io.Writer, r *backtest.Report) error {
	text := fmt.Sprintf("In %d runs, a pod of %s acted as the canary against pods of the same version. Each run covers %s between %s and %s. %s",
		r.Failed.Plays, r.Workload, plan.Span(r.Length.Duration), clock(r.From), clock(r.To), failures(r))
	if r.PassedAfter != nil {
		text += fmt.Sprintf(" It passed %d times, after a median of %s.", r.Passed, plan.Span(r.PassedAfter.Duration))
	}
	if r.Skipped > 0 {
		text += fmt.Sprintf(" %s skipped because too few pods ran the whole time.", count(r.Skipped, "period was", "periods were"))
	}
	if _, err := fmt.Fprintf(w, "%s\n\n", strings.Join(folded(text, textWidth), "\n")); err != nil {
		return err
	}
	rows := make([][]string, 0, len(r.Metrics))
	for _, m := range r.Metrics {
		rows = append(rows, []string{m.Name, fmt.Sprintf("%d of %d", m.Number, m.Plays), percent(float64(m.Number) / float64(m.Plays)), percent(m.Low) + " to " + percent(m.High)})
	}
	if err := table(w, []string{"METRIC", "FAILED", "SHARE", "WITH 95% CERTAINTY"}, rows); err != nil {
		return err
	}
	return printCases(w, r)
}

// failures says how often the version failed.
func failures(r *backtest.Report) string {
	f := r.Failed
	if f.Number == 0 && f.Plays < enoughPlays {
		return fmt.Sprintf("It never failed, but fewer than %d runs prove little: use a longer --since.", enoughPlays)
	}
	if f.Number == 0 {
		return fmt.Sprintf("It never failed. With 95%% confidence, fewer than %s of good releases would.", percent(f.High))
	}
	return fmt.Sprintf("It was rolled back %s, which is %s (95%% confidence interval: %s to %s).",
		count(f.Number, "time", "times"), percent(float64(f.Number)/float64(f.Plays)), percent(f.Low), percent(f.High))
}

// printCases prints what is worth a look.
func printCases(w io.Writer, r *backtest.Report) error {
	var undecided, cases []string
	for _, u := range r.Undecided {
		undecided = append(undecided, indented("%s, %s, such as: %s", count(u.Plays, "time", "times"), u.Reason, u.Message))
	}
	for _, c := range r.Cases {
		cases = append(cases, indented("%s, %s after %s: %s", clock(c.Start), strings.Join(c.Pods, " and "), plan.Span(c.After.Duration), c.Message))
	}
	var b strings.Builder
	section(&b, "Without a verdict", undecided)
	section(&b, "Rolled back soonest", cases)
	_, err := io.WriteString(w, b.String())
	return err
}

// indented folds an entry of a section.
func indented(text string, args ...any) string {
	return strings.Join(folded(fmt.Sprintf(text, args...), textWidth), "\n    ")
}

// clock prints a time as the command takes it.
func clock(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// printLooks prints how a verdict developed.
func printLooks(w io.Writer, looks []backtest.Look) error {
	rows := make([][]string, 0, len(looks))
	for _, l := range looks {
		message := folded(l.Message, whyWidth)
		rows = append(rows, []string{plan.Span(l.After.Duration), string(l.Verdict), message[0]})
		for _, line := range message[1:] {
			rows = append(rows, []string{"", "", line})
		}
	}
	if err := table(w, []string{"AFTER", "VERDICT", "WHY"}, rows); err != nil {
		return err
	}
	last := looks[len(looks)-1]
	text := "It would not have been rolled back."
	switch last.Verdict {
	case v1alpha1.VerdictFail:
		text = "It would have been rolled back after " + plan.Span(last.After.Duration) + "."
	case v1alpha1.VerdictNoData:
		text = "The result is unknown because data is missing. Check that the pods ran for the whole --length."
	default:
	}
	return printf(w, "\n%s\n", multiline(text))
}
