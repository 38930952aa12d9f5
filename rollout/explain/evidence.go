package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/image"
	"github.com/weir-dev/weir/rollout/words"
)

// Findings are the results of the analysis of a release.
type Findings struct {
	Verdict Badge
	// Message explains the verdict if the metrics do not.
	Message string
	// Header has the titles of the columns Name, Canary, Stable and Verdict of Metrics.
	Header  []string
	Metrics []Metric
	// Slices are those in which the canary does worst.
	Slices []Slice
	// Notices are the differences from the stable version that did not fail the release.
	Notices []string
	// AsOf is the time of the newest data, or zero. IsEarlier is true if that was before the current step.
	AsOf      time.Time
	IsEarlier bool
}

// Metric is the result of one metric.
type Metric struct {
	Verdict Badge
	// Name includes the slice, if the values describe only one. Note qualifies them, or takes their place.
	Name, Canary, Stable, Note string
	// Headline is for displays without tables. It reads like "Errors: 6.4% on v2, 0.1% on v1".
	// Without values, it is the metric's name.
	Headline string
	// Statistics has the reasoning and the counts, to be shown on request.
	Statistics string
}

func (s *Subject) findings() Findings {
	a := s.Analysis
	f := Findings{Verdict: verdictBadge(a.Verdict), Slices: s.worstSlices(), IsEarlier: s.IsAnalysisFromEarlierStep()}
	stable, canary := image.Names(s.Release.Images)
	f.Header = printable([]string{"Metric", cmp.Or(canary, "Canary"), cmp.Or(stable, "Stable"), "Result"})
	if s.LooksWorse() && a.Verdict != v1alpha1.VerdictFail || s.triesSecondPod() {
		f.Verdict = looksWorse
	}
	if a.Verdict == v1alpha1.VerdictPass && f.IsEarlier {
		f.Verdict = Badge{"Earlier pass", ToneStable, "○"}
	}
	if s.looksHarmful() && a.Verdict != v1alpha1.VerdictFail {
		f.Verdict = needsDecision
	}
	if a.WindowEnd != nil {
		f.AsOf = a.WindowEnd.Time
	}
	// The message repeats those of the metrics, but has more room to say why data is missing.
	isMissing := a.Verdict == v1alpha1.VerdictNoData && a.Message != ""
	if isMissing || !slices.ContainsFunc(a.Metrics, func(m v1alpha1.MetricStatus) bool { return m.Verdict == a.Verdict || a.Verdict != v1alpha1.VerdictPass }) {
		f.Message = words.Line(a.Message)
	}
	for _, m := range a.Metrics {
		if isMissing && m.Verdict == a.Verdict {
			m.Message = ""
		}
		f.Metrics = append(f.Metrics, s.metricOf(&m))
	}
	for _, n := range s.Release.Notices {
		f.Notices = append(f.Notices, words.Line(n.Message))
	}
	return f
}

func (s *Subject) metricOf(m *v1alpha1.MetricStatus) Metric {
	row := Metric{
		Verdict: s.metricBadge(m), Name: words.Join(" of ", words.Line(m.Name), words.Plain(m.Slice)),
		Canary: words.Line(m.CanaryValue), Stable: words.Line(m.StableValue),
		Note:     strings.Replace(words.Line(m.Note), "measured earlier", "stable measured earlier", 1),
		Headline: words.Line(cmp.Or(words.Comparison(m, s.Release.Images), m.Name)), Statistics: words.Line(m.Message),
	}
	if m.Message == "" || m.CanaryValue == "" { // Otherwise the message has the numbers.
		row.Statistics = strings.TrimSpace(row.Statistics + words.Line(numbers(m)))
	}
	switch {
	case m.CanaryValue == "":
		row.Note = cmp.Or(words.Line(m.Message), strings.Trim(row.Statistics, "()"))
	case strings.HasSuffix(m.CanaryValue, "%") && m.Slice == "": // Beside other values, the counts are those of other events.
		row.Canary, row.Stable = withNote(row.Canary, words.Line(m.Canary)), withNote(row.Stable, words.Line(m.Stable))
	case m.CanaryP95 != "":
		if m.Verdict == v1alpha1.VerdictFail || m.Verdict != v1alpha1.VerdictPass && (s.LooksWorse() || s.looksHarmful()) { // The percentile may not show why.
			row.Note = words.Join("; ", words.Join(", stable ", strings.Replace(row.Canary, "% over", "% took over", 1), row.Stable), row.Note)
		}
		row.Canary, row.Stable = "p95 "+words.Line(m.CanaryP95), "p95 "+words.Line(m.StableP95)
	}
	return row
}

// withNote appends a note in parentheses, unless either is empty.
func withNote(text, note string) string {
	if text == "" || note == "" {
		return text
	}
	return text + " (" + note + ")"
}

// OmitRepeats removes from the other texts of v what its evidence shows, for a display that has both.
func (v *View) OmitRepeats() {
	var pairs []string
	for i, row := range v.Evidence.Metrics {
		m := &v.Analysis.Metrics[i]
		if m.Decisive && m.CanaryValue != "" {
			pairs = append(pairs, ". "+row.Headline, fmt.Sprintf(" because of the metric %q", words.Line(m.Name)))
		}
		if finding := words.Line(m.Name + ": " + m.Message); row.Verdict == needsDecision && !slices.ContainsFunc(v.Gates, gate.IsSkew) {
			pairs = append(pairs, words.Capitalize(words.Sentence(finding)), "", ": "+finding, "")
		}
		if v.Release.StableFailing != "" && m.StableValue != "" {
			pairs = append(pairs, " ("+words.Line(v.Release.StableFailing)+")", "")
		}
		// No row says why a metric with values is inconclusive.
		isShown := m.Verdict == v1alpha1.VerdictNoData || m.CanaryValue != "" && v.Analysis.Verdict != v1alpha1.VerdictInconclusive
		if message := words.Headline(v.Analysis.Message); message != "" && isShown {
			pairs = append(pairs, words.Because(message), "")
		}
	}
	omit := strings.NewReplacer(pairs...).Replace
	v.Headline, v.Detail = omit(v.Headline), strings.TrimSpace(omit(v.Detail))
	for i := range v.StepGates {
		v.StepGates[i].Text = omit(v.StepGates[i].Text)
	}
}

// needsDecision replaces the verdict of an analysis that holds the release, and looksWorse of one that suspects it.
var needsDecision, looksWorse = Badge{"Needs a decision", ToneWait, "!"}, Badge{"Looks worse", ToneWait, "?"}

// metricBadge returns the verdict of a metric. A hold without findings may come from any metric that has not passed.
func (s *Subject) metricBadge(m *v1alpha1.MetricStatus) Badge {
	if s.looksHarmful() && m.Verdict == v1alpha1.VerdictNoFailure {
		if all := gate.RecordedHarm(s.Gates, "").Findings; len(all) == 0 || strings.HasSuffix("/"+all[0].Metric, "/"+m.Name) {
			return needsDecision
		}
	}
	if m.Verdict == v1alpha1.VerdictFail && s.triesSecondPod() {
		return looksWorse
	}
	return verdictBadge(m.Verdict)
}

// triesSecondPod reports whether the analysis has failed the first canary pod, and a second one may still pass.
func (s *Subject) triesSecondPod() bool {
	return s.Release.Stage.GoesUp() && s.Release.SecondPodAt != nil && s.Analysis.Verdict == v1alpha1.VerdictFail
}

// IsAnalysisFromEarlierStep reports whether the recorded analysis belongs to an earlier step.
func (s *Subject) IsAnalysisFromEarlierStep() bool {
	since, end := s.Release.VerifiedAt, s.Analysis.WindowEnd
	return s.Release.Stage == v1alpha1.StageProgressing && end != nil && !s.looksHarmful() && (since == nil || end.Time.Before(since.Time))
}

// Evidence returns the analysis results of the current or failed release as lines of text.
func Evidence(r *v1alpha1.Rollout) []string { return SubjectOf(r).View(time.Time{}).evidenceLines() }

// evidenceLines returns the evidence for JSON output. It dates each metric, because not every evaluation is recorded.
func (v *View) evidenceLines() []string {
	if !v.HasRelease() {
		return nil
	}
	lines, asOf := []string{v.Evidence.Message}, ""
	if v.Evidence.IsEarlier {
		asOf = " [before this step]"
	} else if v.Release.Stage == v1alpha1.StageProgressing && !v.Evidence.AsOf.IsZero() {
		asOf = v.Evidence.AsOf.UTC().Format(" [as of 15:04:05 MST]")
	}
	for i := range v.Evidence.Metrics {
		m := &v.Analysis.Metrics[i]
		lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s: %s, %s", m.Name, m.Verdict, m.Message), ", ")+numbers(m)+asOf)
	}
	return printable(slices.Concat(lines, v.SuspectSlices(), v.differences()))
}

// differences returns a line for each entry of status.release.notices.
func (s *Subject) differences() (lines []string) {
	for _, n := range s.Release.Notices {
		lines = append(lines, "Noticed: "+n.Message)
	}
	return lines
}

// numbers formats a metric's counts for the canary and stable.
func numbers(m *v1alpha1.MetricStatus) string {
	switch {
	case m.Canary == "":
		return ""
	case m.Stable == "":
		return " (canary " + m.Canary + ")"
	}
	return " (canary " + m.Canary + ", stable " + m.Stable + ")"
}
