package evaluate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/calls"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/judge/neighbors"
)

func passing(message string) outcome {
	return outcome{value: v1alpha1.VerdictPass, step: v1alpha1.VerdictPass, reason: ReasonMetricsPassed, message: message}
}

// neighborsOutcome describes a result. err is the error of the latest read. If the outcome is Fail, the first
// notice is the failure.
func neighborsOutcome(release *calls.Release, r calls.Result, err error) outcome {
	o, findings := passing(""), r.Findings
	if r.Failure != nil {
		findings = slices.DeleteFunc(slices.Clone(findings), func(f neighbors.Finding) bool { return f.Neighbor == r.Failure.Neighbor })
		findings = slices.Insert(findings, 0, *r.Failure)
	}
	for i, f := range findings {
		text, values := describeFinding(f, r.Names[f.Neighbor], release.Tolerance)
		o = o.noticing(r.Names[f.Neighbor], text)
		if i == 0 {
			o.figures = values
		}
	}
	for _, name := range r.New {
		o.notices = append(o.notices, v1alpha1.Notice{Subject: name, Message: "calls " + name + ", which the stable version does not call"})
	}
	if r.Failure != nil {
		o.value, o.step, o.reason, o.message = v1alpha1.VerdictFail, v1alpha1.VerdictFail, ReasonWorseThanStable, o.notices[0].Message
		return o
	}
	var texts []string
	for _, n := range o.notices[:min(len(o.notices), maxListedMetrics)] {
		texts = append(texts, n.Message)
	}
	switch alike := len(r.Names) - len(findings); {
	case err != nil:
		texts = slices.Insert(texts, 0, "cannot read the calls: "+err.Error())
	case len(texts) == 0:
		texts = []string{noFindingText(release, r)}
	case r.HasCanary && alike == 1:
		texts = append(texts, "1 other neighbor shows no difference")
	case r.HasCanary && alike > 1:
		texts = append(texts, fmt.Sprintf("%d other neighbors show no difference", alike))
	}
	o.message = strings.Join(texts, "; ")
	return o
}

func noFindingText(release *calls.Release, r calls.Result) string {
	switch total := release.Counters.Calls.Total; {
	case !r.HasPast:
		return "the calls have not been read yet"
	case !r.HasSeries && len(total) > 0:
		return "no calls to compare: the stable pods count none in " + total[0].Name()
	case len(r.Names) == 0:
		return fmt.Sprintf("too few calls to compare: a neighbor needs %d in the hour before the release", calls.MinCalls)
	case !r.HasCanary:
		return "no calls of a warm canary pod yet"
	case len(r.Names) == 1:
		return "no proven difference in the calls to " + r.Names[0]
	}
	return fmt.Sprintf("no proven difference in the calls to %d neighbors", len(r.Names))
}

// describeFinding returns the message and the values for a difference in the calls to the named neighbor.
func describeFinding(f neighbors.Finding, name string, tolerance float64) (text string, values figures) {
	const maxName = 26 // This leaves room for the unit.
	stable, harm := "stable", ""
	if f.IsPast {
		stable += before
	}
	if f.Harm != nil {
		harm = ", and " + harmText(f.Harm, name)
	}
	// The calls are divided by the unit, of which the versions have ours and theirs.
	unit, ours, theirs := "per minute and pod", f.Canary.RunTime/60, f.Stable.RunTime/60
	if f.IsPerRequest {
		unit, ours, theirs = "per request", f.Canary.Requests, f.Stable.Requests
	}
	c, s, to := f.Canary.Calls, f.Stable.Calls, " calls to "+plaintext.Clip(name, maxName)
	shares := func(verb, adjective string, bad, others float64) {
		text = fmt.Sprintf("%s of its calls to %s %s (%s of %s)", percent(bad/max(bad, c.Total)), name, verb, count(bad), count(c.Total))
		text += fmt.Sprintf(", %s %s (%s of %s)", stable, percent(others/max(1, s.Total)), count(others), count(s.Total))
		if f.IsSinglePod {
			text += ", but only one pod shows it so far"
		}
		values = sides{canary: judge.Counts{Bad: bad, Total: max(bad, c.Total)}, stable: judge.Counts{Bad: others, Total: s.Total}}.shares(adjective + to)
	}
	switch f.Kind {
	case neighbors.Failures:
		shares("fail", " failed", c.Failed, s.Failed)
	case neighbors.Refusals:
		shares("are refused", " refused", c.Refused, s.Refused)
	case neighbors.Time:
		text = fmt.Sprintf("keeps %s busy for %s %s, %s %s", name, secondsText(c.Seconds/ours), unit, stable, secondsText(s.Seconds/theirs)) + harm
		values = figures{canary: secondsText(c.Seconds/ours) + " in" + to + " " + unit, stable: secondsText(s.Seconds / theirs)}
	default:
		text = fmt.Sprintf("calls %s %s times %s, %s %s", name, decimal(c.Total/ours), unit, stable, decimal(s.Total/theirs)) + harm
		values = figures{canary: decimal(c.Total/ours) + to + " " + unit, stable: decimal(s.Total / theirs)}
	}
	if f.Kind == neighbors.Excess {
		text += ". Up to " + format.Number(tolerance) + " times as many calls are tolerated"
	}
	return text, values.pastIf(f.IsPast).noting(harmText(f.Harm, name))
}

// harmText returns the clause that describes h, which may be nil.
func harmText(h *neighbors.Harm, name string) string {
	if h == nil {
		return ""
	}
	what := "the stable pods' calls to " + name
	if h.IsServed {
		what = "the stable pods' requests"
	}
	if h.IsSlow {
		return fmt.Sprintf("now %s take %s, %s before", what, secondsText(h.Now.Mean()), secondsText(h.Before.Mean()))
	}
	return fmt.Sprintf("now %s of %s fail, %s before", percent(h.Now.Failed/h.Now.Total), what, percent(h.Before.Failed/h.Before.Total))
}

func secondsText(seconds float64) string {
	if seconds < 1 {
		return decimal(1000*seconds) + "ms"
	}
	return decimal(seconds) + "s"
}

// decimal formats a value with about two digits: 12, 1.0, 0.13.
func decimal(v float64) string {
	switch {
	case v >= 9.95:
		return count(v)
	case v >= 0.95:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'g', 2, 64)
}
