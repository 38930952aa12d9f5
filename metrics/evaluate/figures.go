package evaluate

import (
	"cmp"
	"math"
	"strconv"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// figures are the values that a verdict rests on, for a sentence such as "6.4% on v2, 0.1% on v1 (note)".
// Only the canary's value says what is counted. A value that was not measured is empty.
type figures struct {
	canary, stable, note string
	// threshold is the canary's latency threshold.
	threshold string
	// canaryP95 and stableP95 are percentiles of a Latency. No verdict rests on them.
	canaryP95, stableP95 string
	// answers names the class of status that the values count, if it is not that of the bad events.
	answers v1alpha1.FindingType
	// slice is set if the values describe only one slice.
	slice string
	// basis holds the counts behind the values. isExcused is true if their limit does not apply, as note explains.
	basis     *basis
	isExcused bool
	// isApart is true if the total's bad events do not show the finding.
	isApart bool
}

// worstPeriodNote marks values that cover only the time in which the canary failed.
const worstPeriodNote = "in the worst period"

// noting returns f with more notes. It skips empty ones.
func (f figures) noting(notes ...string) figures {
	for _, note := range notes {
		switch {
		case f.canary == "" || note == "":
		case f.note == "":
			f.note = note
		default:
			f.note += "; " + note
		}
	}
	return f
}

// culpritNote names the pod that has nearly all bad events at a threshold, or returns "".
func (m measure) culpritNote(canary tally.Counted, threshold int) string {
	if m.By != nil || threshold >= len(canary.Culprits) || canary.Culprits[threshold] == "" {
		return ""
	}
	return "nearly all from pod " + canary.Culprits[threshold]
}

// pastIf notes that the stable value is historical. Call it before adding other notes.
func (f figures) pastIf(isPast bool) figures {
	if isPast && f.stable != "" {
		return f.noting("measured earlier")
	}
	return f
}

// shares returns each version's share of bad events. what follows the canary's.
func (s sides) shares(what string) figures {
	if s.canary.Total <= 0 {
		return figures{}
	}
	return figures{canary: shareText(s.canary, 1) + what, stable: shareText(s.stable, 1)}.pastIf(s.isPast)
}

// rates returns each version's bad events per pod run time. The canary must have run.
func (s sides) rates() figures {
	seconds, unit := 60.0, " per minute and pod"
	if seconds*s.canary.Bad < s.canary.Total {
		seconds, unit = 3600, " per hour and pod"
	}
	f := figures{canary: decimal(seconds*s.canary.Bad/s.canary.Total) + unit}
	if s.stable.Total > 0 {
		f.stable = decimal(seconds * s.stable.Bad / s.stable.Total)
	}
	return f.pastIf(s.isPast)
}

// figures returns the values for both versions' counts at a threshold.
func (c comparison) figures(threshold int, seen sides) figures {
	switch {
	case seen.canary.Total <= 0:
		return figures{}
	case c.PerTime:
		return seen.rates()
	case len(c.Bounds) == 0:
		return seen.shares("")
	}
	bound := c.Bounds[threshold]
	own, others := c.duration(c.CanaryThreshold(bound)), c.duration(bound)
	f := seen.shares(" over " + own)
	if f.threshold = own; own != others && f.stable != "" {
		f.stable += " over " + others
	}
	return f
}

// limitFigures returns the canary's value for a finding in the given events.
func (c comparison) limitFigures(found judge.Finding, events judge.Windows) figures {
	f := figures{canary: shareText(judge.Counts{Bad: found.Bad, Total: found.Total}, c.maxRatio)}
	if bad, total := events.Since(events.Start); found.Verdict == v1alpha1.VerdictFail && bad*found.Total < similarShare*found.Bad*total {
		f = f.noting(worstPeriodNote)
	}
	return f.noting("limit " + c.limit)
}

// withStable adds the stable version's share to the figures of a limit, unless that version has no traffic.
func (e *evaluation) withStable(f figures, bad, total float64) figures {
	if f.canary != "" && !e.request.IsAlone() {
		f.stable = shareText(judge.Counts{Bad: bad, Total: total}, 1)
	}
	return f
}

// demands says which values each operator leaves as good.
var demands = map[v1alpha1.Operator]string{
	v1alpha1.LessThan: "at least", v1alpha1.LessThanOrEqual: "above",
	v1alpha1.GreaterThan: "at most", v1alpha1.GreaterThanOrEqual: "below",
}

// conditionFigures returns the latest value of a Condition. After a failure, it returns the latest bad one.
func conditionFigures(l parse.Limit, points []metrics.Value, hasFailed bool) figures {
	var f figures
	for _, p := range points {
		if p.Missing == "" && (!hasFailed || l.IsBad(p.Value)) {
			f.canary = roundBeside(p.Value, l.Value, 4)
		}
	}
	return f.noting("must be " + demands[l.Operator] + " " + l.Text)
}

// shareText formats the share of bad events, or returns "" without events. It has more digits than
// [percent] where that would round to limit or use an exponent.
func shareText(n judge.Counts, limit float64) string {
	if n.Total <= 0 {
		return ""
	}
	share := min(1, n.Bad/n.Total)
	if math.Abs(share-limit) > 1e-12 && (share < 1e-6 || percent(share) == percent(limit)) {
		return roundBeside(100*share, 100*limit, 2) + "%"
	}
	return percent(share)
}

// roundBeside formats v with the given significant digits, or as many more as keep it on its side of limit.
func roundBeside(v, limit float64, digits int) string {
	for ; digits < 17; digits++ {
		if r, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64); cmp.Compare(r, limit) == cmp.Compare(v, limit) {
			v = r
			break
		}
	}
	if size := math.Abs(v); size >= 1e15 || size < 1e-9 {
		return strconv.FormatFloat(v, 'g', -1, 64)
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}
