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

// gaugeChecks are how long after the start gauges are compared. Their values hang
// together over time, so each look anew would in the end find something; few looks at
// times that are known beforehand share the probability of a false rollback.
var gaugeChecks = []time.Duration{5 * time.Minute, 10 * time.Minute, 20 * time.Minute, 40 * time.Minute, 80 * time.Minute}

// gauge compares the levels of the pods of both versions.
func (l *look) gauge(ctx context.Context, source metrics.Source, metric v1alpha1.GaugeMetric) (outcome, error) {
	g, err := l.gaugeOf(metric)
	if err != nil {
		return outcome{}, err
	}
	if len(l.request.CanaryPods) < judge.FewestCanaries || len(l.request.StablePods) < judge.FewestStables {
		return l.noControl(tooFewPods(len(l.request.CanaryPods), len(l.request.StablePods))), nil
	}
	next := time.Time{}
	for _, check := range gaugeChecks {
		at := l.request.Start.Add(check)
		if l.isAlone() && at.After(l.begin()) {
			break
		}
		if !l.request.Now.After(at.Add(settle)) {
			next = at.Add(settle)
			break
		}
		if o, err := l.levels(ctx, source, g, at); err != nil || o.value == v1alpha1.VerdictFail {
			return o, err
		}
	}
	o, err := l.gaugeStep(ctx, source, g)
	o.next = tally.Earlier(o.next, next)
	return o, err
}

// gaugeOf parses a metric.
func (l *look) gaugeOf(metric v1alpha1.GaugeMetric) (gauge, error) {
	selector, err := promql.ParseSelector(string(metric.Value))
	if err != nil {
		return gauge{}, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("value: %v", err)}
	}
	tolerated, err := l.tolerated(judge.Levels, metric.Tolerance)
	return gauge{selector: l.ofBoth([]promql.Selector{selector}, nil)[0], worse: metric.Worse, tolerated: tolerated.Relative}, err
}

// aloneChecks is the time between two comparisons with the past. The first fits into a step of five
// minutes.
const aloneChecks = 4 * time.Minute

// gaugeStep is whether a step passes: by the levels in its first minutes, which alone fail
// nothing. A canary that has all traffic is compared with the past, again and again.
func (l *look) gaugeStep(ctx context.Context, source metrics.Source, g gauge) (outcome, error) {
	at := l.begin().Add(gaugeChecks[0])
	if g.isPast = l.isAlone(); g.isPast {
		at = l.begin().Add(max(aloneChecks, l.request.Now.Add(-settle).Sub(l.begin()).Truncate(aloneChecks)))
		g.tolerated *= judge.Levels.Drift()
	}
	if ready := at.Add(settle); !l.request.Now.After(ready) {
		o := l.inconclusive(ReasonFewLooks, "the pods of this step are compared at "+ready.UTC().Format(time.TimeOnly)+" UTC")
		o.next, o.passAt, o.soonest = ready, ready, ready
		return o, nil
	}
	o, err := l.levels(ctx, source, g, at)
	if o.value == v1alpha1.VerdictFail && !g.isPast {
		o.value, o.step, o.reason = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, ReasonNotProven
	}
	return o, err
}

// gauge is a GaugeMetric, parsed.
type gauge struct {
	selector  promql.Selector
	worse     v1alpha1.Direction
	tolerated float64
	// isPast says that the canary is compared with the stable pods before the release.
	isPast bool
}

// tooFewPods explains why pods are not compared.
func tooFewPods(canary, stable int) string {
	return fmt.Sprintf("too few pods with a level above zero to compare: %d, and %d of the stable version; the minimum is %d and %d",
		canary, stable, judge.FewestCanaries, judge.FewestStables)
}

// levels compares what pods have had in the minutes before a time.
func (l *look) levels(ctx context.Context, source metrics.Source, g gauge, at time.Time) (outcome, error) {
	canary, err := l.level(ctx, source, g.selector, l.party(measure{}, tally.Canary), at)
	if err != nil {
		return outcome{}, err
	}
	stable, err := l.stableLevels(ctx, source, g, at)
	if err != nil {
		return outcome{}, err
	}
	if len(stable) == 0 && !g.isPast {
		return l.levelless(ctx, source, g)
	}
	if len(canary) >= judge.FewestCanaries && len(stable) >= judge.FewestStables && (slices.Max(canary) == 0 || slices.Max(stable) == 0) {
		return l.zeros(g, canary, stable, at), nil
	}
	canary, stable = aboveZero(canary), aboveZero(stable)
	p, ok := judge.HigherLevel(powers(canary, sign(g.worse)), powers(stable, sign(g.worse)), g.tolerated)
	if !ok {
		return l.noControl(tooFewPods(len(canary), len(stable))), nil
	}
	o := outcome{
		value: v1alpha1.VerdictPass, reason: ReasonMetricsPassed, canary: quantity(middle(canary)), stable: quantity(middle(stable)),
		newest: at, next: l.request.Now.Add(maxPace),
	}
	if g.isPast {
		o.stable += before
	}
	o.message = fmt.Sprintf("%s on average, stable %s: %s times as %s is tolerated", o.canary, o.stable, number(g.tolerated), levelText(g.worse))
	// A pass refutes that the levels are beyond the margin, as it does with what is counted.
	opposite, _ := judge.HigherLevel(powers(canary, -sign(g.worse)), powers(stable, -sign(g.worse)), 1/(g.tolerated*judge.PassRelative))
	switch isWorse := p < l.alpha/float64(len(gaugeChecks)); {
	case isWorse && g.isPast:
		o.value, o.reason, o.excess = v1alpha1.VerdictFail, ReasonWorseThanBefore, math.Abs(math.Log(middle(canary)/middle(stable)))
	case isWorse:
		o.value, o.reason = v1alpha1.VerdictFail, ReasonWorseThanStable
	case opposite >= beta:
		o.value, o.reason = v1alpha1.VerdictNoFailure, ReasonNotProven
		o.message += ", and the pods differ too much to tell whether it is more"
		o.passAt = l.after(math.Inf(1))
		o.soonest = o.passAt
	}
	o.step = o.value
	return o, nil
}

// levelless is the outcome where no stable pod has the gauge.
func (l *look) levelless(ctx context.Context, source metrics.Source, g gauge) (outcome, error) {
	why, _, err := l.sightOf(source, tally.Stable).unseen(ctx, g.selector, false)
	if why == "" {
		why = fmt.Sprintf("the source had no samples of %s of the stable version then", g.selector)
	}
	return l.noData(metrics.NoSeries, why, time.Time{}), err
}

// zeros is the outcome where all pods of a version have a level of zero, of which no other is
// a multiple. More than nothing may be a trifle, so the canary is not compared. Nothing where
// less is worse is none, and waits for somebody to look.
func (l *look) zeros(g gauge, canary, stable []float64, at time.Time) outcome {
	c, s := slices.Max(canary), slices.Max(stable)
	o := l.noControl(fmt.Sprintf("up to %s, stable up to %s: a relative tolerance cannot apply to zero, so use a Condition", quantity(c), quantity(s)))
	if g.worse == v1alpha1.WorseLower {
		o.passAt, o.soonest = time.Time{}, time.Time{}
	}
	if c == s || c > s == (g.worse == v1alpha1.WorseLower) {
		o.value, o.step, o.reason = v1alpha1.VerdictPass, v1alpha1.VerdictPass, ReasonMetricsPassed
		o.message = fmt.Sprintf("up to %s, stable up to %s", quantity(c), quantity(s))
	}
	o.canary, o.stable, o.newest, o.next = quantity(c), quantity(s), at, l.request.Now.Add(maxPace)
	return o
}

// level of each pod in the minutes before a time, once it is warm: the geometric mean of
// its values above zero, or zero if it has had none.
func (l *look) level(ctx context.Context, source metrics.Source, selector promql.Selector, party tally.Party, at time.Time) ([]float64, error) {
	r := l.remembered(source, measure{tally.Measure{Total: []promql.Selector{selector}}}, party)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if levels, ok := r.levels[at]; ok {
		return levels, nil
	}
	owners := metrics.Owners{Namespace: l.request.Namespace, Names: party.Names}
	series, err := source.Counters(ctx, v1alpha1.Selector(selector.String()), owners, at.Add(-gaugeChecks[0]), at)
	if err != nil {
		return nil, err //nolint:wrapcheck // The source says what was asked and what came.
	}
	if why := notGauge(selector, series); why != "" {
		return nil, &metrics.Error{Failure: metrics.BadQuery, Message: why}
	}
	levels := means(series, min(l.request.WarmUp, gaugeChecks[0]/2))
	if l.request.Now.Sub(at) > tally.Settled {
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

// means are the geometric means of the values of each pod once it is warm, of all its series
// together: its containers are no observations of their own.
func means(series []metrics.Series, warmUp time.Duration) []float64 {
	values := map[string][]float64{} // Of a pod that has had nothing but zeros an empty list.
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
		means = append(means, middle(values[owner]))
	}
	return means
}

func aboveZero(levels []float64) []float64 {
	return slices.DeleteFunc(slices.Clone(levels), func(v float64) bool { return v == 0 })
}

// sign is 1 where higher values are worse, and -1 where lower ones are.
func sign(worse v1alpha1.Direction) float64 {
	if worse == v1alpha1.WorseLower {
		return -1
	}
	return 1
}

// levelText is a worse level in words.
func levelText(worse v1alpha1.Direction) string {
	if worse == v1alpha1.WorseLower {
		return "low"
	}
	return "high"
}

// powers of values.
func powers(values []float64, exponent float64) []float64 {
	list := make([]float64, len(values))
	for i, v := range values {
		list[i] = math.Pow(v, exponent)
	}
	return list
}

// middle is the geometric mean, zero of none.
func middle(levels []float64) float64 {
	if len(levels) == 0 {
		return 0
	}
	sum := 0.0
	for _, v := range levels {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(levels)))
}
