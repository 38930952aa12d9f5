package tally

import (
	"time"

	"github.com/weir-dev/weir/metrics"
)

// dropDetector finds a counter that drops without a restart, as when several processes take turns in answering
// the scrapes. A restarted counter needs time to regain its value, but such a counter jumps back.
type dropDetector struct {
	last metrics.Sample
	// peak is the value before the latest drop, or zero once the counter has regained half of it.
	peak float64
	// jumps holds the times of the latest two jumps, newest first.
	jumps [2]time.Time
}

func (d *dropDetector) add(samples []metrics.Sample) {
	const minPeak, maxGap = 5, 2 * time.Minute
	for _, s := range samples {
		if !s.Time.After(d.last.Time) {
			continue
		}
		grown := s.Value - d.last.Value
		if grown < 0 {
			d.peak, grown = d.last.Value, s.Value
		}
		if d.peak >= minPeak && grown > d.peak/2 && s.Time.Sub(d.last.Time) < maxGap {
			d.jumps = [2]time.Time{s.Time, d.jumps[0]}
		}
		if d.last = s; s.Value > d.peak/2 {
			d.peak = 0
		}
	}
}

// drops requires two recent jumps, because a pod that restarts right after its start causes one.
func (d *dropDetector) drops(now time.Time) bool {
	return !d.jumps[1].IsZero() && now.Sub(d.jumps[1]) < 10*time.Minute
}

// Drops reports whether a counter drops repeatedly without a restart.
func Drops(s metrics.Series) bool {
	var d dropDetector
	d.add(s.Samples)
	return d.drops(d.last.Time)
}
