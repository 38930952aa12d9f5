package evaluate

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// gaugeChecks lists the times after the start at which gauges are compared. Gauge values are
// autocorrelated, so continuous testing would eventually give a false positive. Instead, the false
// rollback rate is split among a few fixed times.
var gaugeChecks = []time.Duration{5 * time.Minute, 10 * time.Minute, 20 * time.Minute, 40 * time.Minute, 80 * time.Minute}

// gauge compares the levels of the pods of both versions.
func (e *evaluation) gauge(ctx context.Context, source metrics.Source, metric v1alpha1.GaugeMetric) (outcome, error) {
	g, err := e.gaugeOf(metric)
	if err != nil {
		return outcome{}, err
	}
	if len(e.request.CanaryPods) < judge.FewestCanaries || len(e.request.StablePods) < judge.FewestStables {
		return e.noControl(tooFewPods(len(e.request.CanaryPods), len(e.request.StablePods))), nil
	}
	next := time.Time{}
	for _, check := range gaugeChecks {
		at := e.request.Start.Add(check)
		if e.isAlone() && at.After(e.stepStart()) {
			break
		}
		if !e.request.Now.After(at.Add(ingestionDelay)) {
			next = at.Add(ingestionDelay)
			break
		}
		if o, err := e.levels(ctx, source, g, at); err != nil || o.value == v1alpha1.VerdictFail {
			return o, err
		}
	}
	o, err := e.gaugeStep(ctx, source, g)
	o.next = tally.Earlier(o.next, next)
	return o, err
}

func (e *evaluation) gaugeOf(metric v1alpha1.GaugeMetric) (gauge, error) {
	selector, err := promql.ParseSelector(string(metric.Value))
	if err != nil {
		return gauge{}, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("value: %v", err)}
	}
	tolerated, err := e.tolerated(judge.Levels, metric.Tolerance)
	return gauge{selector: e.matchBothServices([]promql.Selector{selector}, nil)[0], worse: metric.Worse, tolerated: tolerated.Relative}, err
}

// historicalCheckInterval is the interval between historical comparisons. The first fits into a five-minute step.
const historicalCheckInterval = 4 * time.Minute

// gaugeStep returns the step's outcome, based on the levels in its first minutes. That comparison can only
// prevent a pass. A canary with all traffic is instead compared with history repeatedly, and can fail.
func (e *evaluation) gaugeStep(ctx context.Context, source metrics.Source, g gauge) (outcome, error) {
	at := e.stepStart().Add(gaugeChecks[0])
	if g.isPast = e.isAlone(); g.isPast {
		at = e.stepStart().Add(max(historicalCheckInterval, e.request.Now.Add(-ingestionDelay).Sub(e.stepStart()).Truncate(historicalCheckInterval)))
		g.tolerated *= judge.Levels.Drift()
	}
	if ready := at.Add(ingestionDelay); !e.request.Now.After(ready) {
		o := e.inconclusive(ReasonFewEvaluations, "the pods of this step are compared at "+ready.UTC().Format(time.TimeOnly)+" UTC")
		o.next, o.passAt, o.soonest = ready, ready, ready
		return o, nil
	}
	o, err := e.levels(ctx, source, g, at)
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
func (e *evaluation) levels(ctx context.Context, source metrics.Source, g gauge, at time.Time) (outcome, error) {
	canary, err := e.level(ctx, source, g.selector, e.versionSelector(measure{}, tally.Canary), at)
	if err != nil {
		return outcome{}, err
	}
	stable, err := e.stableLevels(ctx, source, g, at)
	if err != nil {
		return outcome{}, err
	}
	if len(stable) == 0 && !g.isPast {
		return e.missingGauge(ctx, source, g)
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
		value: v1alpha1.VerdictPass, reason: ReasonMetricsPassed, canary: quantity(geometricMean(canary)), stable: quantity(geometricMean(stable)),
		newest: at, next: e.request.Now.Add(maxPollInterval),
	}
	o.figures = figures{canary: o.canary, stable: o.stable}.pastIf(g.isPast)
	if g.isPast {
		o.stable += before
	}
	o.message = fmt.Sprintf("%s on average, stable %s: %s times as %s is tolerated", o.canary, o.stable, number(g.tolerated), levelText(g.worse))
	// As with counters, a pass must reject the hypothesis that the canary is beyond the margin.
	opposite, _ := judge.HigherLevel(powers(canary, -sign(g.worse)), powers(stable, -sign(g.worse)), 1/(g.tolerated*judge.PassRelative))
	switch isWorse := p < e.alpha/float64(len(gaugeChecks)); {
	case isWorse && g.isPast:
		o.value, o.reason, o.excess = v1alpha1.VerdictFail, ReasonWorseThanBefore, math.Abs(math.Log(geometricMean(canary)/geometricMean(stable)))
	case isWorse:
		o.value, o.reason = v1alpha1.VerdictFail, ReasonWorseThanStable
	case opposite >= beta:
		o.value, o.reason = v1alpha1.VerdictNoFailure, ReasonNotProven
		o.message += ", and the pods differ too much to tell whether it is more"
		o.passAt = e.atStepAgeTimes(math.Inf(1))
		o.soonest = o.passAt
	}
	o.step = o.value
	return o, nil
}

// missingGauge returns the outcome for a gauge that no stable pod exports.
func (e *evaluation) missingGauge(ctx context.Context, source metrics.Source, g gauge) (outcome, error) {
	if e.isRolling() {
		return e.noControl("the stable pods have been replaced"), nil
	}
	why, _, err := e.lookupFor(source, tally.Stable).explainNoSeries(ctx, g.selector, false)
	if why == "" {
		why = fmt.Sprintf("the source had no samples of %s of the stable version then", g.selector)
	}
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

// level returns the level of each warm pod in the minutes before at. The level is the geometric mean of
// the pod's positive samples, or zero if there are none.
func (e *evaluation) level(ctx context.Context, source metrics.Source, selector promql.Selector, sel tally.VersionSelector, at time.Time) ([]float64, error) {
	r := e.cacheEntry(source, measure{tally.Measure{Total: []promql.Selector{selector}}}, sel)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if levels, ok := r.levels[at]; ok {
		return levels, nil
	}
	owners := metrics.Owners{Namespace: e.request.Namespace, Names: sel.Names}
	from := at.Add(-gaugeChecks[0])
	if sel.Reused {
		from = tally.Later(from, e.request.Start)
	}
	series, err := source.Counters(ctx, v1alpha1.Selector(selector.String()), owners, from, at)
	if err != nil {
		return nil, err //nolint:wrapcheck // Source errors already describe the query.
	}
	if why := notGauge(selector, series); why != "" {
		return nil, &metrics.Error{Failure: metrics.BadQuery, Message: why}
	}
	levels := means(series, min(e.request.WarmUp, gaugeChecks[0]/2))
	if e.request.Now.Sub(at) > tally.Settled {
		if r.levels == nil {
			r.levels = map[time.Time][]float64{}
		}
		r.levels[at] = levels
	}
	return levels, nil
}

// notGauge explains that a Gauge selects a histogram, or returns "".
func notGauge(selector promql.Selector, series []metrics.Series) string {
	if slices.ContainsFunc(series, func(s metrics.Series) bool { return s.IsHistogram }) {
		return selector.Name() + " is a histogram, not a gauge: use type Latency"
	}
	return ""
}

// means returns the geometric mean of each pod's samples after warm-up. It pools all series of a pod,
// because containers are not independent observations.
func means(series []metrics.Series, warmUp time.Duration) []float64 {
	values := map[string][]float64{} // A pod with only zeros gets an empty list.
	for _, s := range series {
		for _, sample := range s.Samples {
			warm := sample.Time.Sub(s.Samples[0].Time) >= warmUp
			if !warm || !(sample.Value >= 0) || math.IsInf(sample.Value, 1) {
				continue
			}
			above := values[s.Owner]
			if sample.Value > 0 {
				above = append(above, sample.Value)
			}
			values[s.Owner] = above
		}
	}
	means := make([]float64, 0, len(values))
	for _, owner := range slices.Sorted(maps.Keys(values)) {
		means = append(means, geometricMean(values[owner]))
	}
	return means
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

func levelText(worse v1alpha1.Direction) string {
	if worse == v1alpha1.WorseLower {
		return "low"
	}
	return "high"
}

// powers raises each value to the given exponent.
func powers(values []float64, exponent float64) []float64 {
	list := make([]float64, len(values))
	for i, v := range values {
		list[i] = math.Pow(v, exponent)
	}
	return list
}

// geometricMean returns the geometric mean of levels, or zero if there are none.
func geometricMean(levels []float64) float64 {
	if len(levels) == 0 {
		return 0
	}
	sum := 0.0
	for _, v := range levels {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(levels)))
}
