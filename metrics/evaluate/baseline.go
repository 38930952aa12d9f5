package evaluate

import (
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// pastPods is of how many stable pods the past is looked at, and stablePods how many are compared with the
	// canary during the release: more would not tell more.
	pastPods, stablePods = 10, 20
)

// baseline is what is known of the stable pods from before a release.
type baseline struct {
	judge.Control
	// rate of events a second, of all of them together.
	rate float64
	// step between two windows in which the versions are compared: in each of them every
	// pod has been scraped.
	step time.Duration
	// rows are the windows of the pods together.
	rows [][]judge.Counts
}

// baseline gives what the stable pods did before the release, which is read once.
func (l *look) baseline(ctx context.Context, source metrics.Source, c comparison, canary tally.Counted) (baseline, error) {
	party := l.party(c.measure, tally.Stable)
	p, err := l.pastOf(ctx, source, c.measure, party)
	if err != nil {
		return baseline{}, err
	}
	b := baseline{rate: p.Rate * float64(len(party.Names)) / float64(len(p.Pods)), step: tally.StepFor(p.Interval), rows: p.Sum}
	if p.Interval == 0 {
		b.step = tally.StepFor(canary.Interval)
	}
	if own, ok := c.ofPods(c.Bounds); ok {
		pods, err := l.pastOf(ctx, source, own, l.party(own, tally.Stable))
		if err != nil {
			return baseline{}, err
		}
		if len(pods.Rows) > 0 {
			p = pods
		}
	}
	b.Control = p.Control(judge.Calibration{Tolerated: c.tolerated, Alpha: l.alpha, Kind: c.Kind(), Spread: judge.Spread(c.Kind()), Window: b.step})
	return b, nil
}

// ofPods is what the proxies of the pods themselves count, where others count for all pods of a
// version: these cannot tell one pod from another. With bounds it is how long requests took.
func (m measure) ofPods(bounds []float64) (own measure, ok bool) {
	if m.By == nil {
		return m, false
	}
	own = measure{tally.Measure{Bounds: bounds}}
	bad, total := m.By.PodFailed, m.By.PodTotal
	if len(bounds) > 0 {
		bad, total = nil, m.By.PodDurations
	}
	var err, other error
	own.Bad, err = parseSelectors(bad)
	own.Total, other = parseSelectors(total)
	return own, err == nil && other == nil && len(total) > 0
}

// pastOf a party, which is read once.
func (l *look) pastOf(ctx context.Context, source metrics.Source, m measure, party tally.Party) (*tally.Past, error) {
	r := l.remembered(source, m, party)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if pods := tally.Some(party.Names, pastPods); r.past == nil || !slices.Equal(r.past.Pods, pods) {
		if r.reading == nil || !slices.Equal(r.reading.Pods, pods) {
			r.reading = tally.NewPastReading(pods, l.pastEnd(), l.request.WarmUp)
		}
		if err := r.reading.ReadOn(ctx, m.Query(source, party), l.pastEnd()); err != nil {
			return nil, err
		}
		p := r.reading.Past(m.Questions(), l.pastEnd())
		if r.past != nil && len(p.Rows) < len(r.past.Rows) {
			p = r.past // The pods that have taken the place of others were not there then.
			p.Pods = pods
		}
		r.past, r.reading = p, nil
	}
	return r.past, nil
}
