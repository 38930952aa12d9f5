package evaluate

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// leastShare of the events is what the stable version needs for a comparison at the same moments.
	leastShare = 0.1
	// coldShare is the share of the events below which pods have not warmed up for all of them.
	coldShare = 0.25
)

// isReplaced reports whether the stable version does not run any more.
func (l *look) isReplaced() bool { return !l.request.StableUntil.IsZero() }

// isAlone reports whether the stable version is known to have no traffic in this step.
func (l *look) isAlone() bool {
	return l.isReplaced() || l.request.AllTraffic && !l.request.StepStart.IsZero()
}

// pastEnd is until when the stable version ran alone.
func (l *look) pastEnd() time.Time {
	if l.isReplaced() {
		return l.request.StableUntil
	}
	return l.request.Start
}

// findReplaced names the pods of a stable version that was replaced, unless the request does.
func (l *look) findReplaced(ctx context.Context, source metrics.Source) error {
	if !l.isReplaced() || len(l.request.StablePods) > 0 {
		return nil
	}
	r := l.remembered(source, measure{}, tally.Party{})
	r.mutex.Lock()
	defer r.mutex.Unlock()
	owners := metrics.Owners{Namespace: l.request.Namespace, Workload: l.request.Workload}
	for _, selector := range podSelectors(l.request.Templates) {
		if r.pods != nil {
			break
		}
		series, err := source.Counters(ctx, selector, owners, l.pastEnd().Add(-Lately), l.pastEnd())
		if err != nil {
			return err //nolint:wrapcheck // The source says what was asked and what came.
		}
		found := map[string]bool{}
		for _, s := range series {
			found[s.Owner] = true
		}
		r.pods = slices.Sorted(maps.Keys(found))
	}
	l.request.StablePods = r.pods
	return nil
}

// findAlone marks the rows in which the canary is compared with the past: those from the index
// since on, and those whose latest judge.MinTotal events are nearly all the canary's. The stable
// version's counts are complete from row 1 up to the index scraped.
func (i *inquiry) findAlone(since, scraped int, warmUp time.Duration) {
	i.alone = make([]bool, len(i.all))
	// Pods that had little to do are cold when they get all events, however old they are.
	served, windows := 0, int(warmUp/i.baseline.step)
	for k := range i.all {
		canary, all := 0.0, 0.0
		for j := k; j >= 0 && all < judge.MinTotal; j-- {
			canary += i.all[j][0].Total
			all += i.all[j][0].Total + i.stable[j][0].Total
		}
		switch {
		case k >= since:
			i.alone[k] = true
		case k > 0 && k >= scraped:
			i.alone[k] = i.alone[k-1]
		case k > 0:
			i.alone[k] = all >= judge.MinTotal && all-canary < leastShare*all
		}
		if i.alone[k] && served < windows {
			clear(i.warm[k])
		}
		if canary > coldShare*all {
			served++
		}
	}
}

// declineText explains a decline.
func (c comparison) declineText(d *judge.Decline) string {
	tolerated := percent(d.Tolerated)
	if c.PerTime {
		tolerated = count(d.Tolerated * d.Canary.Total)
	}
	return c.seenText(d.Question, sides{canary: d.Canary, stable: d.Before, isPast: true}) + ". Up to " + tolerated + " is tolerated"
}

// stableLevels are those of the stable pods at a time, or at their worst of some times before the
// release.
func (l *look) stableLevels(ctx context.Context, source metrics.Source, g gauge, at time.Time) (worst []float64, err error) {
	party := l.party(measure{}, tally.Stable).Some(stablePods)
	if !g.isPast {
		return l.level(ctx, source, g.selector, party, at)
	}
	for _, ago := range []time.Duration{0, 20 * time.Minute, 40 * time.Minute} {
		levels, err := l.level(ctx, source, g.selector, party, l.pastEnd().Add(-ago))
		if err != nil {
			return nil, err
		}
		if rise := middle(aboveZero(levels)) - middle(aboveZero(worst)); ago == 0 || len(levels) >= judge.FewestStables && rise*sign(g.worse) > 0 {
			worst = levels
		}
	}
	return worst, nil
}
