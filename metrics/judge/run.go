package judge

import "math"

// run is the latest stretch of windows with more bad events than tolerated. Its evidence is a
// cumulative sum (Page, 1954) for twice the tolerated share. The zero value has not begun.
type run struct {
	// evidence that the share is too high, and doubt that it still is, as logarithms.
	evidence, doubt float64
	// seen are the events up to the latest window that left no doubt, and lasted is the number of
	// those windows. pending and waiting are the events and windows since.
	seen, pending   Counts
	lasted, waiting int
}

// stopped is the doubt that ends a run: odds of about 50.
const stopped = 4

// add a window, whose events come in groups of a size.
func (r *run) add(c Counts, tolerated, groups float64) {
	if !c.countable() {
		return
	}
	// A run begins with bad luck, so its share is taken a little lower than it was.
	if share := r.share() * (1 - math.Sqrt(groups/max(groups, r.seen.Bad))); share > tolerated {
		r.doubt = max(0, r.doubt+(c.Total*(share-tolerated)-c.Bad*math.Log(share/tolerated))/groups)
	}
	if r.evidence += (c.Bad*math.Ln2 - c.Total*tolerated) / groups; r.evidence <= 0 || r.doubt >= stopped {
		*r = run{}
		return
	}
	r.pending, r.waiting = r.pending.Plus(c), r.waiting+1
	if r.doubt == 0 {
		r.seen, r.lasted = r.seen.Plus(r.pending), r.lasted+r.waiting
		r.pending, r.waiting = Counts{}, 0
	}
}

// share of bad events in the run.
func (r *run) share() float64 {
	if r.seen.Total == 0 {
		return 0
	}
	return r.seen.Bad / r.seen.Total
}

// shows reports whether the run has so much evidence, and has gone on for so many windows.
func (r *run) shows(evidence float64, windows int) bool {
	return r.evidence >= evidence && r.lasted >= windows && r.seen.Bad >= MinBad
}
