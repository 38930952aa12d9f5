package evaluate

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// count formats a number of events.
func count(n float64) string { return strconv.FormatFloat(math.Round(n), 'f', 0, 64) }

// quantity formats a value with three significant digits and an SI suffix, as in "134M".
func quantity(v float64) string {
	switch {
	case v >= 1e9:
		return format.Significant(v/1e9, 3) + "G"
	case v >= 1e6:
		return format.Significant(v/1e6, 3) + "M"
	case v >= 1e4:
		return format.Significant(v/1e3, 3) + "k"
	}
	return format.Significant(v, 3)
}

// fraction formats counts as in "41/820".
func fraction(bad, total float64) string { return count(bad) + "/" + count(total) }

// percent formats a share with about two digits: 12%, 5.0%, 0.13%.
func percent(share float64) string {
	switch p := share * 100; {
	case p >= 10:
		return strconv.FormatFloat(p, 'f', 0, 64) + "%"
	case p >= 1:
		return strconv.FormatFloat(p, 'f', 1, 64) + "%"
	default:
		return strconv.FormatFloat(p, 'g', 2, 64) + "%"
	}
}

// seenText formats a finding as in "41 bad of 820 (5%), limit 1%".
func seenText(limit string, f judge.Finding) string {
	return fmt.Sprintf("%s bad of %s (%s), limit %s", count(f.Bad), count(f.Total), percent(f.Bad/f.Total), limit)
}

func failedText(limit string, most float64, f judge.Finding, alpha float64) string {
	text := seenText(limit, f)
	// The confidence bound is more conservative than the test, so it may be below the limit.
	if low := judge.LowerBound(f.Bad, f.Total, alpha); low > most && percent(low) != percent(most) {
		text += fmt.Sprintf(", at least %s after allowing for chance", percent(low))
	}
	return text
}

// unprovenText explains a NoFailure verdict for a fixed limit.
func unprovenText(limit string, most float64, f judge.Finding) string {
	text := seenText(limit, f)
	switch {
	case f.Bad > most*f.Total:
		return text + ": above the limit, which may be chance"
	case f.Needed > 0:
		return text + fmt.Sprintf(": a pass needs about %s in all", count(f.Needed))
	}
	return text
}

// badField returns the name of the API field that selects bad events.
func (m measure) badField() string {
	if m.PerTime {
		return "events"
	}
	return "bad"
}

// sideText formats one version's counts, as in "5.0% bad (41 of 820)".
func (m measure) sideText(n judge.Counts, what string) string {
	if m.PerTime {
		return m.fraction(n)
	}
	text := fmt.Sprintf("%s (%s of %s)", what, count(n.Bad), count(n.Total))
	if n.Total > 0 {
		text = percent(n.Bad/n.Total) + text
	}
	return text
}

// fraction formats the bad events relative to all events or to pod run time.
func (m measure) fraction(n judge.Counts) string {
	if m.PerTime {
		return count(n.Bad) + " in " + runTime(n.Total)
	}
	return fraction(n.Bad, n.Total)
}

// runTime formats the total run time of pods.
func runTime(seconds float64) string {
	switch {
	case seconds >= 2*3600:
		return count(seconds/3600) + "h of pods"
	case seconds >= 2*60-1:
		return count(seconds/60) + "m of pods"
	}
	return count(seconds) + "s of pods"
}

// before marks historical values in messages.
const before = " before"

// seenText formats the counts of both versions.
func (c comparison) seenText(threshold int, seen sides) string {
	stable := ", stable "
	if seen.isPast {
		stable = ", stable" + before + " "
	}
	if len(c.Bounds) == 0 {
		return c.sideText(seen.canary, " bad") + stable + c.sideText(seen.stable, "")
	}
	bound, than := c.Bounds[threshold], ""
	feelable := c.CanaryThreshold(bound)
	if feelable > bound {
		than = " slower than " + c.duration(bound)
	}
	return c.sideText(seen.canary, " slower than "+c.duration(feelable)) + stable + c.sideText(seen.stable, than)
}

// Thresholds returns the canary's threshold, such as "250ms", for each Latency metric of a verdict, by name.
func Thresholds(results []v1alpha1.MetricStatus) map[string]string {
	all := map[string]string{}
	for _, m := range results {
		if m.Threshold != "" {
			all[m.Name] = m.Threshold
		}
	}
	return all
}

// maxRatio is the largest canary-to-stable ratio that is reported.
const maxRatio = 100

// worseText explains a failed comparison. least is a lower bound on the canary-to-stable ratio. The
// first sentence is shown alone if space is limited.
func (c comparison) worseText(threshold int, seen sides, least float64, culprit string) string {
	text := fmt.Sprintf("%s. That is at least %s times as many after allowing for chance; %s times is tolerated",
		c.seenText(threshold, seen), atLeast(least), format.Number(c.tolerated.Relative))
	if seen.stable.Bad == 0 { // No factor describes that.
		text = c.seenText(threshold, seen) + ". That is too many to be chance"
	} else if math.Floor(least*100)/100 <= c.tolerated.Relative {
		text = fmt.Sprintf("%s. That is too many after allowing for chance; %s times as many is tolerated", c.seenText(threshold, seen), format.Number(c.tolerated.Relative))
	}
	if culprit != "" { // The message has no room for both remarks.
		text += ". Nearly all are from " + culprit
	} else if seen.stable.Bad > 0 && c.tolerated.Relative > c.configured {
		text += ", not " + format.Number(c.configured) + ", because this service's pods vary"
	}
	return text
}

// atLeast formats a factor, rounded down.
func atLeast(factor float64) string {
	switch {
	case factor > 0.99*maxRatio:
		factor = maxRatio
	case factor >= 10:
		factor = math.Floor(factor)
	default:
		factor = math.Floor(factor*100) / 100
	}
	return format.Number(factor)
}

// ruledOutText says what the Pass of a Ratio rules out, or returns "" if that is within a point of the stable share.
func (c comparison) ruledOutText(margin judge.Margin, stable judge.Counts) string {
	const point = 0.01
	share := stable.Bad / max(stable.Total, 1)
	if most := margin.Of(share); c.Kind() == judge.Errors && most > share+point && most < 1 {
		return "rules out more than " + percent(most) + " errors"
	}
	return ""
}

// unsureText explains a NoFailure verdict for a comparison.
func (c comparison) unsureText(seen sides, suspected bool) string {
	difference := ""
	if seen.canary.Bad > 0 && seen.stable.Bad > 0 {
		difference = fmt.Sprintf(" (%s times as many, %s times is tolerated)", strconv.FormatFloat(seen.ratio(), 'g', 2, 64), format.Number(c.tolerated.Relative))
	}
	if suspected {
		return ": it looks worse, but pods vary, so a verdict needs more data" + difference
	}
	if seen.canary.Bad*seen.stable.Total > c.tolerated.Relative*seen.stable.Bad*seen.canary.Total+c.tolerated.Absolute*seen.canary.Total*seen.stable.Total {
		return ": worse, which may be chance" + difference
	}
	return ": no sign of a fault, but a pass needs more data"
}

// outliersText names the outlier pods that the verdict excludes. pods is sorted worst first.
func outliersText(pods []string) string {
	switch len(pods) {
	case 0:
		return ""
	case 1:
		return ". Pod " + pods[0] + " is worse than the others and is left out: check its node"
	}
	return fmt.Sprintf(". Pod %s and %d more are worse than the others and are left out: check their nodes", pods[0], len(pods)-1)
}

// burstsText states how many bad events were excluded as bursts.
func burstsText(bad float64) string {
	if bad == 0 {
		return ""
	}
	return fmt.Sprintf(". Another %s are left out: they came in short bursts, which stable pods have too", count(bad))
}

// tooFew explains why there are too few events to compare. seen holds those of the step.
func (e *evaluation) tooFew(c comparison, seen judge.Counts, canary tally.Counted) (reason, message string) {
	r, warm := &e.request, 0.0
	if len(canary.Warm) > 0 {
		_, warm = canary.Warm[0].Since(r.StepStart)
	}
	// Proxies cannot tell the requests of a cold pod from those of the others.
	isAmongCold := c.By != nil && canary.HasBirth(r.Now.Add(-r.WarmUp-tally.MaxAge(canary.Interval)), r.Now)
	switch {
	case c.PerTime && seen.Total < judge.MinTotal:
		return ReasonNotSeenYet, "the pods have not been seen for long enough in this step"
	case seen.Total == 0 && len(c.Bounds) > 0:
		return ReasonNoRequests, "no latency measured on the canary yet"
	case seen.Total < judge.MinTotal && len(c.Bounds) > 0: // The threshold may be the median, so "bad" would mislead.
		return ReasonFewRequests, fmt.Sprintf("%s timed so far, too few for a verdict: %d or more are needed", count(seen.Total), judge.MinTotal)
	case seen.Total < judge.MinTotal:
		return e.explainFewEvents(seen.Bad, seen.Total, canary.Newest)
	case r.WarmUp > 0 && (warm < judge.MinTotal || isAmongCold):
		return ReasonFewRequests, fmt.Sprintf("%s so far, but a pod's first %s does not count", count(seen.Total), plaintext.Span(r.WarmUp.Round(time.Second)))
	}
	return ReasonFewRequests, fmt.Sprintf("%s so far, but fewer than %d of them can be compared with the stable version yet", count(seen.Total), judge.MinTotal)
}

// duration formats a threshold of the histogram.
func (m measure) duration(bound float64) string { return format.Duration(m.Total[0].Name(), bound) }
