package faults

import "time"

// Step is the next action of a process within a reconcile.
type Step uint8

// The steps of a reconcile. Other actors may run between any two.
const (
	// Resting means that no reconcile is in progress.
	Resting Step = iota
	// Reading reads from the API server.
	Reading
	// Recording writes the decision to the owner's status.
	Recording
	// Checking reads the object of an effect and checks the effect's preconditions.
	Checking
	// Writing writes the object of an effect.
	Writing
)

// Reconciler implements the steps of a reconcile. A [Process] schedules them and injects faults.
type Reconciler interface {
	// Exists reports whether the owner exists at the given version.
	Exists(owner Version) bool
	// Reads reports whether live reads include kind. Other kinds come from the cache. The owner is read
	// at the start of the reconcile.
	Reads(kind Kind) bool
	// Decide makes a decision from the versions in Process.View. fresh is true if they were read live.
	// It returns the next step: Recording, Checking if the status is unchanged, Reading if the decision
	// needs live reads, or Resting.
	Decide(fresh bool) Step
	// Record updates the status by compare-and-swap. It returns false on a conflict.
	Record() bool
	// More reports whether the decision has another effect.
	More() bool
	// Check reads the object of the next effect, then reports whether its preconditions hold.
	Check() bool
	// Write performs the effect by compare-and-swap. It returns false on a conflict.
	Write() bool
	// Finish is called after a reconcile has performed all its effects.
	Finish()
}

// Process is a controller process: the leader, or a former leader that has not noticed losing its lease.
type Process struct {
	// Term identifies the process.
	Term string
	// View holds the versions that the current decision is based on. ReadAt is the last live read.
	View   View
	ReadAt time.Time
	// WakeAt is the time of the next scheduled reconcile, or zero if there is none.
	WakeAt time.Time
	// Skew is the offset of the process's clock.
	Skew time.Duration
	// Passes counts the reconciles that the process has started.
	Passes int

	env        *Environment
	reconciler Reconciler
	cache      View
	step       Step
	// dirty is true if another reconcile is needed. live makes that reconcile start with live reads.
	dirty, live bool
	// again is true after a failed reconcile, and makes the retry read the owner live. wrote is the
	// owner's version after this process last wrote it.
	again bool
	wrote Version
	// left is the number of steps that the process still runs after losing its lease.
	left int
}

// Clock returns the current time, including the process's skew.
func (p *Process) Clock() time.Time { return p.env.Now.Add(p.Skew) }

// Next returns the step that the process runs next.
func (p *Process) Next() Step { return p.step }

// Cached returns the version of kind in the process's cache.
func (p *Process) Cached(kind Kind) Version { return p.cache[kind] }

// Wake requests another reconcile.
func (p *Process) Wake() { p.dirty = true }

// WakeLive requests a reconcile that starts with live reads.
func (p *Process) WakeLive() { p.live, p.dirty = true, true }

// Wrote must be called after an effect has written the owner.
func (p *Process) Wrote() { p.wrote = p.env.Head(Owner) }

// Due reports whether the process has a step to run.
func (p *Process) Due() bool {
	return p.step != Resting || p.dirty || !p.WakeAt.IsZero() && !p.Clock().Before(p.WakeAt)
}

// Advance moves a cache forward by at most by versions. It reports whether the cache was stale.
func (p *Process) Advance(kind Kind, by Version) bool {
	head := p.env.Head(kind)
	if p.cache[kind] == head {
		return false
	}
	p.cache[kind] = min(p.cache[kind]+by, head)
	p.dirty = true
	return true
}

// CatchUp brings all caches up to date. It reports whether any was stale.
func (p *Process) CatchUp() bool {
	moved := false
	for kind := range p.env.kinds() {
		moved = p.Advance(kind, depth) || moved
	}
	return moved
}

// Step runs one step of a reconcile. It returns false if there is nothing to do.
func (p *Process) Step() bool {
	if !p.Due() {
		return false
	}
	switch p.step {
	case Resting:
		p.begin()
	case Reading:
		for kind := p.env.kinds() / 2; kind < p.env.kinds(); kind++ {
			p.read(kind)
		}
		p.decide(true)
	case Recording:
		if p.written(p.reconciler.Record()) {
			p.wrote = p.env.Head(Owner)
			p.proceed()
		}
	case Checking:
		if p.reconciler.Check() {
			p.step = Writing
		} else {
			p.giveUp()
		}
	case Writing:
		if p.written(p.reconciler.Write()) {
			p.proceed()
		}
	}
	return true
}

func (p *Process) begin() {
	p.dirty = false
	p.Passes++
	p.View = p.cache
	// Use the cached owner, or this process's last write if that is newer. Read the owner live on a
	// retry, or if it is missing from the cache.
	if p.View[Owner] = max(p.cache[Owner], p.wrote); p.again || !p.reconciler.Exists(p.cache[Owner]) {
		p.View[Owner] = p.env.Head(Owner)
	}
	p.again = false
	if p.live {
		p.live = false
		p.readLive()
		return
	}
	p.decide(false)
}

// read fetches kind from the API server, if live reads include it.
func (p *Process) read(kind Kind) {
	if kind != Owner && p.reconciler.Reads(kind) {
		p.View[kind] = p.env.Head(kind)
	}
}

// readLive reads from the API server. A SplitRead fault lets other actors run halfway through.
func (p *Process) readLive() {
	p.ReadAt = p.env.Now
	for kind := range p.env.kinds() {
		p.read(kind)
	}
	if p.env.injects(p.env.Faults.SplitRead) {
		p.step = Reading
		return
	}
	p.decide(true)
}

func (p *Process) decide(fresh bool) {
	switch next := p.reconciler.Decide(fresh); {
	case next == Reading && !fresh:
		p.readLive()
	case next == Checking:
		p.proceed()
	case next == Recording:
		p.step = Recording
	default:
		p.step = Resting
	}
}

// proceed moves on to the next effect, or finishes the reconcile.
func (p *Process) proceed() {
	if p.reconciler.More() {
		p.step = Checking
		return
	}
	p.step = Resting
	p.reconciler.Finish()
}

// written reports whether a write succeeded and its response arrived. If not, it ends the reconcile.
func (p *Process) written(made bool) bool {
	if !made {
		p.giveUp()
		return false
	}
	if !p.env.injects(p.env.Faults.LostAnswer) {
		return true
	}
	p.env.Log("%s: the response is lost", p.Term)
	p.giveUp()
	// The controller retries some errors immediately, and requeues after others.
	p.again = p.env.Chance(1, 2)
	p.live = p.again
	return false
}

// giveUp ends the reconcile and requests an immediate retry with live reads.
func (p *Process) giveUp() {
	p.step = Resting
	p.live, p.dirty, p.again = true, true, true
}
