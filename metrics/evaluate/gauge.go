package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// gaugeChecks lists the times after the start at which gauges are compared. Gauge values are
// autocorrelated, so continuous testing would eventually give a false positive. Instead, the false
// rollback rate is split among a few fixed times.
var gaugeChecks = []time.Duration{feed.LevelRange, 10 * time.Minute, 20 * time.Minute, 40 * time.Minute, 80 * time.Minute}

// gauge compares the levels of the pods of both versions.
func (e *evaluation) gauge(metric v1alpha1.GaugeMetric) (outcome, error) {
	g, err := e.gaugeOf(metric)
	if err != nil {
		return outcome{}, err
	}
	if len(e.request.CanaryPods) < judge.FewestCanaries || len(e.request.StablePods) < judge.FewestStables {
		return e.noControl(tooFewPods(len(e.request.CanaryPods), len(e.request.StablePods))), nil
	}
	var next time.Time
	var lacking error
	for _, check := range gaugeChecks {
		at := e.request.Start.Add(check)
		if e.request.IsAlone() && at.After(e.stepStart()) {
			break
		}
		if !e.request.Now.After(at.Add(parse.IngestionDelay)) {
			next = at.Add(parse.IngestionDelay)
			break
		}
		o, err := e.levels(g, at)
		if lacking = cmp.Or(lacking, err); o.value == v1alpha1.VerdictFail {
			return o, nil
		}
	}
	o, err := e.gaugeStep(g)
	if o.next = tally.Earlier(o.next, next); o.value == v1alpha1.VerdictFail {
		return o, nil
	}
	return o, cmp.Or(lacking, err)
}

func (e *evaluation) gaugeOf(metric v1alpha1.GaugeMetric) (gauge, error) {
	value, err := e.parseSelectors("value", nil, metric.Value)
	if err != nil {
		return gauge{}, err
	}
	tolerated, err := parse.Tolerance(judge.Levels, e.request.Sensitivity, metric.Tolerance)
	return gauge{selector: value[0], worse: metric.Worse, tolerated: tolerated.Relative}, err
}

// historicalCheckInterval is the interval between historical comparisons. The first fits into a five-minute step.
const historicalCheckInterval = 4 * time.Minute

// gaugeStep returns the step's outcome, based on the levels in its first minutes. That comparison can only
// prevent a pass. A canary with all traffic is instead compared with history repeatedly, and can fail.
func (e *evaluation) gaugeStep(g gauge) (outcome, error) {
	at := e.stepStart().Add(gaugeChecks[0])
	if g.isPast = e.request.IsAlone(); g.isPast {
		at = e.stepStart().Add(max(historicalCheckInterval, e.request.Now.Add(-parse.IngestionDelay).Sub(e.stepStart()).Truncate(historicalCheckInterval)))
		g.tolerated *= judge.Levels.Drift()
	}
	if ready := at.Add(parse.IngestionDelay); !e.request.Now.After(ready) {
		o := e.inconclusive(ReasonFewEvaluations, "the pods of this step are compared at "+ready.UTC().Format(time.TimeOnly)+" UTC")
		o.next, o.passAt, o.soonest = ready, ready, ready
		return o, nil
	}
	o, err := e.levels(g, at)
	if o.value == v1alpha1.VerdictFail && !g.isPast {
		o.value, o.step, o.reason = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, ReasonNotProven
	}
	return o, err
}

// gauge is a parsed GaugeMetric.
type gauge struct {
	selector  promql.Selector
	worse     v1alpha1.Direction
	tolerated float64
	// isPast is true if the canary is compared with the stable pods before the release.
	isPast bool
}

func tooFewPods(canary, stable int) string {
	return fmt.Sprintf("too few pods with a level above zero to compare: %d, and %d of the stable version; the minimum is %d and %d",
		canary, stable, judge.FewestCanaries, judge.FewestStables)
}

// levels compares the pods' mean levels in the minutes before at.
func (e *evaluation) levels(g gauge, at time.Time) (outcome, error) {
	canary, err := e.evidence.Levels(g.selector, tally.Canary, at)
	if err != nil {
		return outcome{}, err
	}
	stable, err := e.stableLevels(g, at)
	if err != nil {
		return outcome{}, err
	}
	if len(stable) == 0 && !g.isPast {
		return e.missingGauge(g)
	}
	if len(canary) >= judge.FewestCanaries && len(stable) >= judge.FewestStables && (slices.Max(canary) == 0 || slices.Max(stable) == 0) {
		return e.compareZeros(g, canary, stable, at), nil
	}
	canary, stable = aboveZero(canary), aboveZero(stable)
	p, ok := judge.HigherLevel(powers(canary, sign(g.worse)), powers(stable, sign(g.worse)), g.tolerated)
	if !ok {
		return e.noControl(tooFewPods(len(canary), len(stable))), nil
	}
	o := outcome{
		value: v1alpha1.VerdictPass, reason: ReasonMetricsPassed, canary: quantity(feed.GeometricMean(canary)), stable: quantity(feed.GeometricMean(stable)),
		newest: at, next: e.request.Now.Add(maxPollInterval),
	}
	o.figures = figures{canary: o.canary, stable: o.stable}.pastIf(g.isPast)
	if g.isPast {
		o.stable += before
	}
	direction := "high"
	if g.worse == v1alpha1.WorseLower {
		direction = "low"
	}
	o.message = fmt.Sprintf("%s on average, stable %s: %s times as %s is tolerated", o.canary, o.stable, format.Number(g.tolerated), direction)
	// As with counters, a pass must reject the hypothesis that the canary is beyond the margin.
	opposite, _ := judge.HigherLevel(powers(canary, -sign(g.worse)), powers(stable, -sign(g.worse)), 1/(g.tolerated*judge.PassRelative))
	switch isWorse := p < e.alpha/float64(len(gaugeChecks)); {
	case isWorse && g.isPast:
		o.value, o.reason, o.excess = v1alpha1.VerdictFail, ReasonWorseThanBefore, math.Abs(math.Log(feed.GeometricMean(canary)/feed.GeometricMean(stable)))
	case isWorse:
		o.value, o.reason = v1alpha1.VerdictFail, ReasonWorseThanStable
	case opposite >= beta:
		o = o.undecided(o.message + ", and the pods differ too much to tell whether it is more")
		o.passAt = e.atStepAgeTimes(math.Inf(1))
		o.soonest = o.passAt
	}
	o.step = o.value
	return o, nil
}

// missingGauge returns the outcome for a gauge that no stable pod exports.
func (e *evaluation) missingGauge(g gauge) (outcome, error) {
	if e.request.IsRolling() {
		return e.noControl("the stable pods have been replaced"), nil
	}
	why, err := e.evidence.WhyNoSeries(g.selector, false)
	why = cmp.Or(why, fmt.Sprintf("the source had no samples of %s of the stable version then", g.selector))
	return e.noData(metrics.NoSeries, why, time.Time{}), err
}

// compareZeros returns the outcome if all pods of a version have level zero, to which no relative tolerance
// applies. A canary that is no worse passes. An increase from zero may be trivial, so it is not judged.
// A drop to zero is serious if lower is worse, so the release then waits for a user.
func (e *evaluation) compareZeros(g gauge, canary, stable []float64, at time.Time) outcome {
	c, s := slices.Max(canary), slices.Max(stable)
	o := e.noControl(fmt.Sprintf("up to %s, stable up to %s: a relative tolerance cannot apply to zero, so use a Condition", quantity(c), quantity(s)))
	if g.worse == v1alpha1.WorseLower {
		o.passAt, o.soonest = time.Time{}, time.Time{}
	}
	if c == s || c > s == (g.worse == v1alpha1.WorseLower) {
		o.value, o.step, o.reason = v1alpha1.VerdictPass, v1alpha1.VerdictPass, ReasonMetricsPassed
		o.message = fmt.Sprintf("up to %s, stable up to %s", quantity(c), quantity(s))
	}
	o.canary, o.stable, o.newest, o.next = quantity(c), quantity(s), at, e.request.Now.Add(maxPollInterval)
	o.figures = figures{canary: o.canary, stable: o.stable}.pastIf(g.isPast).noting("in the highest pod of each")
	return o
}

func aboveZero(levels []float64) []float64 {
	return slices.DeleteFunc(slices.Clone(levels), func(v float64) bool { return v == 0 })
}

// sign returns 1 if higher values are worse, and -1 if lower values are.
func sign(worse v1alpha1.Direction) float64 {
	if worse == v1alpha1.WorseLower {
		return -1
	}
	return 1
}

// powers raises each value to the given exponent.
func powers(values []float64, exponent float64) []float64 {
	list := make([]float64, len(values))
	for i, v := range values {
		list[i] = math.Pow(v, exponent)
	}
	return list
}
