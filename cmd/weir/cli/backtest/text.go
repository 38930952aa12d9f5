package backtest

import (
	"fmt"
	"io"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/plan"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/words"
)

// minRuns is the number of runs needed for a result without failures to be meaningful.
const minRuns = 30

// Print prints a report as text.
func Print(w io.Writer, r *Report) error {
	text := fmt.Sprintf("In %d runs, a pod of %s acted as the canary against pods of the same version. Each run covers %s between %s and %s. %s",
		r.Failed.Runs, r.Workload, words.Span(plan.Round(r.Length.Duration)), words.Clock(r.From), words.Clock(r.To), failures(r))
	if r.PassedAfter != nil {
		text += fmt.Sprintf(" It passed %d times, after a median of %s.", r.Passed, words.Span(plan.Round(r.PassedAfter.Duration)))
	}
	if r.Skipped == 1 {
		text += " 1 period was skipped because too few pods ran the whole time."
	} else if r.Skipped > 1 {
		text += fmt.Sprintf(" %d periods were skipped because too few pods ran the whole time.", r.Skipped)
	}
	if _, err := fmt.Fprintf(w, "%s\n\n", render.Wrapped(text)); err != nil {
		return err
	}
	rows := make([][]string, 0, len(r.Metrics))
	for _, m := range r.Metrics {
		rows = append(rows, []string{m.Name, fmt.Sprintf("%d of %d", m.Number, m.Runs), plan.Percent(float64(m.Number) / float64(m.Runs)), plan.Percent(m.Low) + " to " + plan.Percent(m.High)})
	}
	if err := render.Table(w, []string{"METRIC", "FAILED", "SHARE", "WITH 95% CERTAINTY"}, rows); err != nil {
		return err
	}
	return printCases(w, r)
}

// failures describes how many runs failed.
func failures(r *Report) string {
	f := r.Failed
	if f.Number == 0 && f.Runs < minRuns {
		return fmt.Sprintf("It never failed, but fewer than %d runs prove little: use a longer --since.", minRuns)
	}
	if f.Number == 0 {
		return fmt.Sprintf("It never failed. With 95%% confidence, fewer than %s of good releases would.", plan.Percent(f.High))
	}
	return fmt.Sprintf("It was %s %s, which is %s (95%% confidence interval: %s to %s).",
		strings.ToLower(consequence(r)), words.Count(int32(f.Number), "time"), plan.Percent(float64(f.Number)/float64(f.Runs)), plan.Percent(f.Low), plan.Percent(f.High))
}

// consequence names what the failures in a report would have caused.
func consequence(r *Report) string {
	if r.Held > 0 {
		return "Held or rolled back"
	}
	return "Rolled back"
}

// printCases prints the undecided runs and the fastest failures.
func printCases(w io.Writer, r *Report) error {
	var undecided, cases []string
	for _, u := range r.Undecided {
		undecided = append(undecided, fmt.Sprintf("%s, %s, such as: %s", words.Count(int32(u.Runs), "time"), u.Reason, u.Message))
	}
	for _, c := range r.Cases {
		cases = append(cases, fmt.Sprintf("%s, %s after %s: %s", words.Clock(c.Start), strings.Join(c.Pods, " and "), words.Span(plan.Round(c.After.Duration)), c.Message))
	}
	var b strings.Builder
	render.Section(&b, "Without a verdict", undecided...)
	if r.Noticed > 0 {
		render.Section(&b, "Noticed", fmt.Sprintf("%s, such as %s", words.Count(int32(r.Noticed), "time"), r.Notice))
	}
	render.Section(&b, consequence(r)+" soonest", cases...)
	_, err := io.WriteString(w, b.String())
	return err
}

// PrintEvaluations prints how the verdict changed over time.
func PrintEvaluations(w io.Writer, evaluations []Evaluation) error {
	rows := make([][]string, 0, len(evaluations))
	for _, l := range evaluations {
		paragraphs := []string{l.Message}
		for _, notice := range l.Notices {
			paragraphs = append(paragraphs, "Noticed: "+notice)
		}
		rows = append(rows, render.WrapRow([]string{words.Span(plan.Round(l.After.Duration)), string(l.Verdict)}, paragraphs...)...)
	}
	if err := render.Table(w, []string{"AFTER", "VERDICT", "WHY"}, rows); err != nil {
		return err
	}
	last := evaluations[len(evaluations)-1]
	text := "It would not have been rolled back."
	switch last.Verdict {
	case v1alpha1.VerdictFail:
		text = "It would have been rolled back after " + words.Span(plan.Round(last.After.Duration)) + "."
		if last.Held {
			text = "It would have been held until somebody decides, because the only updated pod is slightly worse."
		}
	case v1alpha1.VerdictNoData:
		text = "The result is unknown because data is missing. Check that the pods ran for the whole --length."
	default:
	}
	return render.Printf(w, "\n%s\n", render.Multiline(text))
}
