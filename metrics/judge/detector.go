package judge

import (
	"math"
	"time"
)

// screeningEvidence is the log-likelihood ratio at which a Detector begins its experiment.
const screeningEvidence = 3

// Detector reports whether a canary is worse than tolerated now, and for how long that has been proven.
// It gathers no evidence for a pass, and is cheap enough for dozens of comparisons in a release.
//
// The experiment begins only after the canary first looks worse. It uses none of the earlier windows, so
// Alpha still applies. It begins again when a proven difference ends.
type Detector struct {
	comparison  Comparison
	past        func() Past
	calibration Calibration
	hasHabit    bool
	// bad and allowed count the events since the canary was last within the tolerance.
	bad, allowed float64
	experiment   *Experiment
	run          cusum
	state        Detection
	// provenAt is the length of run when the difference was proven.
	provenAt int
}

// Detection is the state of a Detector.
type Detection struct {
	// IsRising is true during a run of windows that look worse than tolerated.
	IsRising bool
	// IsProven is true if that is significant, and IsSinglePod if a problem of one pod may explain it.
	IsProven, IsSinglePod bool
	// Lasted is how long the run has continued since the proof.
	Lasted time.Duration
}

// NewDetector returns a Detector for a comparison with one threshold. Its Control needs only Tolerated and
// Window. The rest is calibrated from past and the prior spread when the experiment begins.
func NewDetector(c Comparison, spread float64, past func() Past) *Detector {
	c.Questions = 1
	by := Calibration{Tolerated: c.Tolerated, Alpha: c.Alpha, Kind: c.Kind, Spread: spread, Window: c.Window}
	return &Detector{comparison: c, calibration: by, past: past}
}

// Reset discards the evidence, but keeps the calibration.
func (d *Detector) Reset() {
	*d = Detector{comparison: d.comparison, calibration: d.calibration, past: d.past, hasHabit: d.hasHabit}
}

// Add processes the next window.
func (d *Detector) Add(p Pair) Detection {
	if d.experiment == nil {
		if c := &d.comparison; d.screen(p.All[0], p.Stable[0]) {
			if !c.Known {
				c.Control, _ = d.calibration.withoutHabit(d.past())
			}
			d.experiment = c.Begin()
		}
		return d.state
	}
	if p.Pods > 0 {
		p.All = p.Canary // Pods that start one after another must not add up to a lasting difference.
	}
	d.experiment.addAgainst(p)
	if c := &d.comparison; !d.hasHabit && d.experiment.HasFailed() {
		// Habit can only call for more evidence, so it was not needed until now.
		c.Control, d.hasHabit = d.calibration.Control(d.past()), true
		if d.experiment.Odds().Against < safetyFactor*c.Habit {
			d.experiment = c.Begin()
		}
	}
	d.follow(p)
	now := Detection{IsRising: d.run.evidence > 0}
	switch hasFailed := d.experiment.HasFailed(); {
	case hasFailed && !now.IsRising:
		d.experiment = d.comparison.Begin()
	case hasFailed:
		now.IsProven, now.IsSinglePod = true, d.experiment.IsSinglePodFailure()
		if !d.state.IsProven || d.state.IsSinglePod != now.IsSinglePod {
			d.provenAt = d.run.lasted + d.run.waiting
		}
		now.Lasted = time.Duration(max(0, d.run.lasted-d.provenAt)) * d.comparison.Window
	}
	d.state = now
	return now
}

// screen reports whether the canary would look worse than tolerated if its events were independent.
func (d *Detector) screen(canary, stable Counts) bool {
	if !canary.countable() || !stable.countable() {
		return false
	}
	d.bad += canary.Bad
	d.allowed += canary.Total * d.comparison.Tolerated.Of(stable.Bad/stable.Total)
	if d.bad <= d.allowed {
		d.bad, d.allowed = 0, 0
	}
	return d.bad >= MinBad && d.bad*math.Log(d.bad/d.allowed)-(d.bad-d.allowed) >= screeningEvidence
}

// follow extends or ends the run. The canary must exceed both the stable version and its past.
func (d *Detector) follow(p Pair) {
	c, canary, stable := &d.comparison, p.Canary[0], p.Stable[0]
	if !stable.countable() {
		return
	}
	margin, usual := c.Tolerated, c.usual(0)
	if c.outage(p.Stable) {
		margin = margin.during(stable)
	}
	if p.Pods == 0 && c.ColdToo {
		canary, margin = p.All[0], margin.WithColdPods()
	}
	// A cusum grows above 1/ln 2 times the share that it is given.
	d.run.add(canary, math.Ln2*margin.Of(max(usual.Share, stable.Bad/stable.Total)), usual.Dispersion)
}
