package feed

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/stat"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/diagnose"
	"github.com/weir-dev/weir/metrics/internal/leak"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// LevelRange is the period over which the level of a gauge is averaged.
const LevelRange = 5 * time.Minute

// Levels returns the level of each warm pod of a version in the LevelRange before at. See [Means].
func (e *Evidence) Levels(gauge promql.Selector, of tally.Version, at time.Time) ([]float64, error) {
	return get(e, [3]any{"levels", of, at}, func(ctx context.Context) ([]float64, error) {
		r, m, sel := &e.request, tally.Measure{Total: []promql.Selector{gauge}}, e.request.pods(of)
		if of == tally.Stable {
			sel = sel.Some(MaxPods) // Only the means are kept, so the extent does not matter.
		}
		cached, entry := lock[[]float64](e, fmt.Sprint(keyOf(m, sel), at.UnixNano()))
		defer entry.mutex.Unlock()
		if *cached != nil {
			return *cached, nil
		}
		from := at.Add(-LevelRange)
		if sel.Reused {
			from = tally.Later(from, r.Start)
		}
		series, err := e.readGauge(ctx, gauge, ownersOf(sel, len(sel.Names)), from, at)
		if err != nil {
			return nil, err
		}
		levels := Means(series, min(r.WarmUp, LevelRange/2))
		if r.Now.Sub(at) > tally.Settled {
			*cached = levels
		}
		return levels, nil
	})
}

// Lowest returns [leak.Lowest] for some of a version's pods, in the leak.Period before each of the given times.
func (e *Evidence) Lowest(gauge promql.Selector, of tally.Version, ends []time.Time) ([]map[string]float64, error) {
	return get(e, [3]any{"lowest", of, gauge.String()}, func(ctx context.Context) ([]map[string]float64, error) {
		sel, all := e.request.pods(of), make([]map[string]float64, len(ends))
		cached, entry := lock[map[time.Time]map[string]float64](e, keyOf(tally.Measure{Total: []promql.Selector{gauge}}, sel))
		defer entry.mutex.Unlock()
		if *cached == nil {
			*cached = map[time.Time]map[string]float64{}
		}
		for i, end := range ends {
			if (*cached)[end] == nil && len(sel.Names) > 0 {
				series, err := e.readGauge(ctx, gauge, ownersOf(sel, MaxPods), end.Add(-leak.Period), end)
				if err != nil {
					return nil, err
				}
				(*cached)[end] = leak.Lowest(series)
			}
			all[i] = (*cached)[end]
		}
		return all, nil
	})
}

// Samples returns the samples of a gauge since the release began, for some pods of a version.
func (e *Evidence) Samples(gauge promql.Selector, of tally.Version) ([]metrics.Series, error) {
	return get(e, [2]any{"samples", of}, func(ctx context.Context) ([]metrics.Series, error) {
		return e.readGauge(ctx, gauge, ownersOf(e.request.pods(of), MaxPods), e.request.Start, e.request.Now)
	})
}

func (e *Evidence) readGauge(ctx context.Context, gauge promql.Selector, owners metrics.Owners, from, to time.Time) ([]metrics.Series, error) {
	series, err := e.source.Counters(ctx, v1alpha1.Selector(gauge.String()), owners, from, to)
	if why := diagnose.NotGauge(gauge, series); why != "" {
		return nil, &metrics.Error{Failure: metrics.BadQuery, Message: why}
	}
	return series, err
}

// Means returns the geometric mean of each pod's positive samples after warm-up, or zero if there are none. It pools
// all series of a pod, because containers are not independent observations.
func Means(series []metrics.Series, warmUp time.Duration) []float64 {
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
		means = append(means, GeometricMean(values[owner]))
	}
	return means
}

// GeometricMean returns the geometric mean of levels, or zero if there are none.
func GeometricMean(levels []float64) float64 {
	if len(levels) == 0 {
		return 0
	}
	return stat.GeometricMean(levels, nil)
}
