package evaluate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// MostWindows of a curve.
const MostWindows = 120

// Curve is what both versions did in a metric over time.
type Curve struct {
	// Name of the metric, as a verdict has it.
	Name string
	// What was counted, in words.
	What string
	// Kind of the counts. Levels have no number of events: each is a Bad of a Total of 1.
	Kind judge.Kind
	// Unit of levels, as far as the name of their series says.
	Unit Unit
	// Start of the first window, and Step from each to the next.
	Start time.Time
	Step  time.Duration
	// Windows up to the time of the look, empty ones among them.
	Windows []Window
	Limit   Limit
	// Missing says why there is nothing to see.
	Missing string
}

// Unit of levels.
type Unit string

// The units that names of series end with.
const (
	Seconds Unit = "_seconds"
	Bytes   Unit = "_bytes"
)

// Window has the counts of both versions.
type Window struct{ Canary, Stable judge.Counts }

// Limit of the canary's share, rate or level.
type Limit struct {
	// Fixed is the metric's own, nil where the versions are compared.
	Fixed *float64
	// Tolerated is what the canary may do in proportion to the stable version. Beside a fixed limit
	// it counts while the stable version breaks that, too.
	Tolerated judge.Margin
	// IsLowest says that less is worse.
	IsLowest bool
}

// At what the stable version did at the same time. ok is false where there is nothing to compare
// with.
func (l Limit) At(stable judge.Counts) (limit float64, ok bool) {
	if stable.Total <= 0 {
		if l.Fixed == nil {
			return 0, false
		}
		return *l.Fixed, true
	}
	share := stable.Bad / stable.Total
	if l.Fixed != nil && (share <= *l.Fixed || l.Tolerated == judge.Margin{}) {
		return *l.Fixed, true
	}
	limit = l.Tolerated.Of(share)
	if l.Fixed != nil {
		limit = max(limit, *l.Fixed)
	}
	return limit, true
}

// Curves show on what a verdict about the same request rests: they count the same samples, and share
// what has been read of them. Trouble with the data is part of a curve; an error means that the
// context was cancelled.
func (e *Evaluator) Curves(ctx context.Context, request metrics.Request) ([]Curve, error) {
	l, names := e.look(request), newCombination(request)
	var curves []Curve
	for _, template := range request.Templates {
		for _, metric := range template.Spec.Metrics {
			c := Curve{Start: l.request.Start}
			err := l.ask(ctx, template, func(source metrics.Source) error {
				return l.draw(ctx, source, template, metric, &c)
			})
			if errors.Is(ctx.Err(), context.Canceled) {
				return nil, fmt.Errorf("cannot read the metrics of %s/%s: %w", request.Namespace, request.Workload, ctx.Err())
			}
			if err != nil {
				c.Windows, c.Missing = nil, err.Error()
			}
			c.Name = names.name(template, metric)
			curves = append(curves, c)
		}
	}
	return curves, nil
}

// draw the curve of a metric by its type.
func (l *look) draw(ctx context.Context, source metrics.Source, template metrics.Template, metric v1alpha1.Metric, into *Curve) error {
	switch {
	case metric.Ratio != nil:
		test, c, err := l.errors(*metric.Ratio)
		if err != nil {
			return err
		}
		into.What = "bad events"
		if test.text != "" {
			into.Limit.Fixed = &test.max
		}
		return l.drawCounts(ctx, source, c, into)
	case metric.Latency != nil:
		c, err := l.slowness(ctx, source, *metric.Latency)
		if err != nil {
			return err
		}
		if into.What = "slow events"; len(c.Bounds) == 0 {
			into.Missing = "the stable version has no durations yet, so Weir cannot choose a threshold"
			return nil
		}
		return l.drawCounts(ctx, source, c, into)
	case metric.Count != nil:
		c, err := l.frequency(*metric.Count)
		if err != nil {
			return err
		}
		into.What = "events of a pod"
		return l.drawCounts(ctx, source, c, into)
	case metric.Gauge != nil:
		return l.drawLevels(ctx, source, *metric.Gauge, into)
	case metric.Condition != nil:
		return l.drawValues(ctx, source, template, *metric.Condition, into)
	}
	return nil
}

// drawCounts of both versions. Of several questions, such as how many events took longer than each
// of some durations, it is the one in which the canary looks worst, as in a verdict.
func (l *look) drawCounts(ctx context.Context, source metrics.Source, c comparison, into *Curve) error {
	into.Kind, into.Limit.Tolerated = c.Kind(), c.tolerated
	party := l.canary(c.measure)
	if len(party.Names) == 0 {
		into.Missing = "the canary has no " + party.Kind() + " yet"
		return nil
	}
	canary, err := l.count(ctx, source, c.measure, party, time.Time{})
	if err != nil {
		return err
	}
	stable, ok, err := l.control(ctx, source, c.measure, canary)
	if err != nil {
		return err
	}
	question := 0
	if ok && into.Limit.Fixed == nil {
		g, err := l.grounds(ctx, source, c, canary, stable)
		if err != nil {
			return err
		}
		if len(g.Bounds) == 0 && len(c.Bounds) > 0 {
			into.Missing = "the histograms of the two versions have different buckets"
			return nil
		}
		c, canary, stable = g.comparison, g.canary, g.stable
		question = l.inquire(g).Worst()
		into.Limit.Tolerated = g.baseline.Margin(question)
	}
	if len(c.Bounds) > 0 {
		into.What = "slower than " + c.duration(c.Feelable(c.Bounds[question]))
	}
	l.divide(into, tally.StepFor(max(canary.Interval, stable.Interval)))
	rows := func(of tally.Counted) [][]judge.Counts {
		return tally.Spread([]judge.Windows{of.Of(question)}, 1, into.Step, int64(len(into.Windows)))
	}
	for i, row := range rows(canary) {
		into.Windows[i].Canary = row[0]
	}
	for i, row := range rows(stable) {
		into.Windows[i].Stable = row[0]
	}
	return nil
}

// divide the time of a curve into windows that are a multiple of a step.
func (l *look) divide(into *Curve, step time.Duration) {
	passed := max(0, l.request.Now.Sub(l.request.Start))
	into.Step = step * (passed/(step*(MostWindows-1)) + 1)
	into.Windows = make([]Window, passed/into.Step+1)
}

// drawLevels of the pods of both versions, on average.
func (l *look) drawLevels(ctx context.Context, source metrics.Source, metric v1alpha1.GaugeMetric, into *Curve) error {
	g, err := l.gaugeOf(metric)
	if err != nil {
		return err
	}
	into.Kind, into.What = judge.Levels, "average of the pods"
	into.Limit = Limit{Tolerated: judge.Margin{Relative: g.tolerated}}
	for _, unit := range []Unit{Seconds, Bytes} {
		if strings.HasSuffix(g.selector.Name(), string(unit)) {
			into.Unit = unit
		}
	}
	if g.worse == v1alpha1.WorseLower {
		into.Limit = Limit{Tolerated: judge.Margin{Relative: 1 / g.tolerated}, IsLowest: true}
	}
	l.divide(into, soundStep)
	for _, version := range []tally.Version{tally.Canary, tally.Stable} {
		party := l.party(measure{}, version).Some(stablePods)
		series, err := source.Counters(ctx, v1alpha1.Selector(g.selector.String()),
			metrics.Owners{Namespace: l.request.Namespace, Names: party.Names}, l.request.Start, l.request.Now)
		if err != nil {
			return err //nolint:wrapcheck // The source says what was asked and what came.
		}
		for i := range into.Windows {
			from := into.Start.Add(time.Duration(i) * into.Step)
			levels := means(during(series, from, from.Add(into.Step)), 0)
			if len(levels) == 0 {
				continue
			}
			level := judge.Counts{Bad: middle(aboveZero(levels)), Total: 1}
			if version == tally.Canary {
				into.Windows[i].Canary = level
			} else {
				into.Windows[i].Stable = level
			}
		}
	}
	return nil
}

// during is what series have after a time and up to another one.
func during(series []metrics.Series, from, to time.Time) []metrics.Series {
	cut := slices.Clone(series)
	for i, s := range cut {
		after := func(t time.Time) int {
			return sort.Search(len(s.Samples), func(k int) bool { return s.Samples[k].Time.After(t) })
		}
		cut[i].Samples = s.Samples[after(from):after(to)]
	}
	return cut
}

// drawValues of a query, at times at which a verdict looks at it.
func (l *look) drawValues(ctx context.Context, source metrics.Source, template metrics.Template, metric v1alpha1.ConditionMetric, into *Curve) error {
	test, err := l.conditionTest(template, metric)
	if err != nil {
		return err
	}
	into.Kind, into.What = judge.Levels, "value of the query"
	into.Limit = Limit{Fixed: &test.limit.value, IsLowest: test.limit.bad(test.limit.value - 1)}
	last := l.lastLook(test)
	if last < 1 {
		into.Missing = "there is no measurement yet"
		return nil
	}
	each := (last-1)/MostWindows + 1
	looks, err := l.looks(ctx, source, test, 1+(last-1)%each, last, each)
	if err != nil {
		return err
	}
	// The value of a window is that at its end.
	into.Step = time.Duration(each) * test.interval
	into.Start = looks[0].Time.Add(-into.Step)
	for _, look := range looks {
		window := Window{}
		if look.Missing == "" {
			window.Canary = judge.Counts{Bad: look.Value, Total: 1}
		}
		into.Windows = append(into.Windows, window)
	}
	return nil
}
