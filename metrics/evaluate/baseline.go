package evaluate

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// pastPods and stablePods limit how many stable pods are queried for the time before and during the
	// release, respectively. More pods would add little information.
	pastPods, stablePods = 10, 20
)

// baseline describes the stable pods before a release.
type baseline struct {
	judge.Control
	// rate is the number of events per second across all stable pods.
	rate float64
	// step is the length of a comparison window. Every pod is scraped at least once per window.
	step time.Duration
	// rows holds the counts per window, summed over the pods.
	rows [][]judge.Counts
	load typicalLoad
}

// baseline returns the baseline for a comparison. Its samples are read only once.
func (e *evaluation) baseline(ctx context.Context, source metrics.Source, c comparison, canary tally.Counted) (baseline, error) {
	sel := e.pastSelector(c.measure)
	p, err := e.pastOf(ctx, source, c.measure, sel)
	if err != nil {
		return baseline{}, err
	}
	b := baseline{rate: p.Rate * float64(len(sel.Names)) / float64(len(p.Pods)), step: tally.StepFor(p.Interval), rows: p.Sum}
	if c.Kind() == judge.Durations {
		b.load = e.pastLoad(c.measure, p)
	}
	if p.Interval == 0 {
		b.step = tally.StepFor(canary.Interval)
	}
	if own, ok := c.perPodMeasure(c.Bounds); ok {
		pods, err := e.pastOf(ctx, source, own, e.versionSelector(own, tally.Stable))
		if err != nil {
			return baseline{}, err
		}
		if len(pods.Rows) > 0 {
			p = pods
		}
	}
	b.Control = p.Control(judge.Calibration{Tolerated: c.tolerated, Alpha: e.alpha, Kind: c.Kind(), Spread: judge.Spread(c.Kind()), Window: b.step})
	return b, nil
}

// perPodMeasure returns the equivalent of a signal as counted by the pods' own proxies, because the callers'
// proxies cannot distinguish pods. It measures latency if bounds is set, else errors.
func (m measure) perPodMeasure(bounds []float64) (own measure, ok bool) {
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

// pastOf returns the cached pre-release counts of the selected pods, and reads them if necessary.
func (e *evaluation) pastOf(ctx context.Context, source metrics.Source, m measure, sel tally.VersionSelector) (*tally.Past, error) {
	r := e.cacheEntry(source, m, sel)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	end := cmp.Or(e.request.UpdatedAfter, e.pastEnd())
	if pods := tally.Some(sel.Names, pastPods); r.past == nil || !slices.Equal(r.past.Pods, pods) {
		if r.reading == nil || !slices.Equal(r.reading.Pods, pods) {
			r.reading = tally.NewPastReading(pods, end, e.request.WarmUp)
		}
		if err := r.reading.ReadOn(ctx, m.Query(source, sel), end); err != nil {
			return nil, err
		}
		p := r.reading.Past(m.Thresholds(), end)
		if r.past != nil && len(p.Rows) < len(r.past.Rows) {
			p = r.past // Replacement pods have no samples from before the release.
			p.Pods = pods
		}
		r.past, r.reading = p, nil
	}
	return r.past, nil
}
