package evaluate

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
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

// background is the evidence that shows how much the pods of one version differ. A part that is missing is empty.
type background struct {
	// past is nil until the canary has had events. podsPast is that of the pods' own proxies.
	past, podsPast *tally.Past
	// hasProxies is true for a signal that the pods' own proxies count too. pods and lives come from those.
	hasProxies bool
	pods       tally.Counted
	lives      map[string]tally.Life
}

// background returns the background of the comparison, and the error of the first part that is missing.
func (e *evaluation) background(canary tally.Counted) (bg background, err error) {
	// With the canary's first event, all pre-release samples have arrived, so they can be read and cached.
	_, total := canary.Of(0).Since(e.request.Start)
	if total > 0 {
		bg.past, err = e.evidence.Past()
	}
	var pastErr, podsErr, livesErr error
	if proxies := e.proxies(podsKey, e.comparison.Bounds); proxies != nil {
		if total > 0 {
			bg.podsPast, pastErr = proxies.Past()
		}
		bg.pods, podsErr = proxies.Canary()
	}
	requests := e.proxies(podRequestsKey, nil)
	bg.hasProxies, bg.lives = requests != nil, bg.pods.Lives
	// Histograms are read for only some pods, and some proxies have no usable histogram.
	if bg.hasProxies && podsErr == nil && len(bg.lives) < len(e.request.CanaryPods) && len(e.comparison.Bounds) > 0 {
		var all tally.Counted
		all, livesErr = requests.Canary()
		bg.lives = all.Lives
	}
	return bg, cmp.Or(err, pastErr, podsErr, livesErr)
}

// proxies returns the evidence for a signal as the pods' own proxies count it, or nil. See perPodMeasure.
func (e *evaluation) proxies(k key, bounds []float64) *feed.Evidence {
	proxies, _ := feed.Derive(e.evidence, k, func() (*feed.Evidence, error) {
		own, ok := e.comparison.perPodMeasure(len(bounds) > 0)
		if !ok {
			return nil, nil
		}
		own.Bounds, own.Least, own.Longer, own.FineUpTo = bounds, e.comparison.Least, e.comparison.Longer, e.comparison.FineUpTo
		return e.evidence.For(e.request, own.Measure), nil
	})
	return proxies
}

// baseline returns the baseline for the comparison.
func (e *evaluation) baseline(bg background, canary tally.Counted) baseline {
	c, p := e.comparison, bg.past
	by := judge.Calibration{Tolerated: c.tolerated, Alpha: e.alpha, Kind: c.Kind(), Spread: judge.Spread(c.Kind()), Window: tally.StepFor(canary.Interval)}
	if _, total := canary.Of(0).Since(e.request.Start); total == 0 {
		return baseline{Control: judge.Control{Tolerated: c.tolerated}, step: judge.WindowStep}
	} else if p == nil {
		return baseline{Control: by.Control(nil), step: by.Window}
	}
	by.Window = tally.StepFor(cmp.Or(p.Interval, canary.Interval))
	b := baseline{rate: p.Rate * float64(len(e.request.Past(c.Measure).Names)) / float64(len(p.Pods)), step: by.Window, rows: p.Sum}
	if c.Kind() == judge.Durations {
		b.load = e.pastLoad(c.measure, p)
	}
	if bg.podsPast != nil && bg.podsPast.Active > 0 {
		p = bg.podsPast
	}
	b.Control = p.Control(by)
	return b
}

// perPodMeasure returns the equivalent of a signal as counted by the pods' own proxies, because the callers'
// proxies cannot distinguish pods. It measures latency if isLatency is true, else errors.
func (m measure) perPodMeasure(isLatency bool) (own measure, ok bool) {
	if m.By == nil {
		return m, false
	}
	bad, total := m.By.PodFailed, m.By.PodTotal
	if isLatency {
		bad, total = nil, m.By.PodDurations
	}
	var err, other error
	own.Bad, err = parse.Selectors(bad...)
	own.Total, other = parse.Selectors(total...)
	return own, err == nil && other == nil && len(total) > 0
}
