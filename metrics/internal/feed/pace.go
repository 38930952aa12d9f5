package feed

import "time"

// pace decides when an evaluation may reuse latencies and open requests that are not quite current.
type pace struct {
	// passedStep is the start of the last step that has passed.
	passedStep time.Time
	// isUrgent is true if the next evaluation must read everything.
	isUrgent bool
}

// Progress is what an evaluation has found.
type Progress struct {
	// IsCalm is true if all metrics have data, and none looks worse.
	IsCalm bool
	// MayPass is true if only latencies can keep the step from passing, and HasPassed if they do not.
	MayPass, HasPassed bool
}

// Finish ends an evaluation, and reports whether its result stands. Otherwise it must be repeated with a new Reader:
// the release is now read to a lesser extent, or its result needs the reads that were skipped.
func (r *Reader) Finish(p Progress) bool {
	f, a := r.feed, r.account
	f.mutex.Lock()
	defer f.mutex.Unlock()
	isFirstPass := p.MayPass && !a.passedStep.Equal(r.stepStart)
	if a.isUrgent = !p.IsCalm || isFirstPass; a.extent > r.extent || a.isUrgent && r.hasSkipped.Load() {
		return false
	}
	if p.IsCalm { // All is read, so its size is known.
		a.reservedUntil = time.Time{}
	}
	if p.HasPassed {
		a.passedStep, a.isUrgent = r.stepStart, !p.IsCalm
	}
	return true
}

// skips reports whether a read that could wait does.
func (r *Reader) skips(couldWait bool) bool {
	if couldWait && r.maySkip {
		r.hasSkipped.Store(true)
	}
	return couldWait && r.maySkip
}
