package faults

import (
	"maps"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Limits on the length of the recovery phase.
const (
	maxRounds     = 4000
	maxReconciles = 600
)

// Model is a simulated cluster and the actors that write to it.
type Model interface {
	// Event runs one random actor: the leader (StepLeader), a cache (AdvanceCache), the clock
	// (AdvanceTime), a former leader (StepStopped), another controller or a user.
	Event()
	// Breathe runs every actor except users once, in a fixed order and without faults. It reports
	// whether any had work to do.
	Breathe() bool
	// NextTime returns when the next timer fires, or zero if there is none.
	NextTime() time.Time
	// CheckState checks the invariants that hold in every state.
	CheckState()
	// CheckRest checks the invariants that hold once the system has settled.
	CheckRest()
	// Where describes the state of the release, for the error message if it never settles.
	Where() string
}

// RunSchedule runs the given number of random events, then calls Settle. It stops at the first violation.
func (env *Environment) RunSchedule(m Model, events int) {
	for i := range events {
		if env.Skip[i] {
			continue
		}
		if env.Apart {
			env.source.Seed(env.Seed, uint64(i))
		}
		m.Event()
		if m.CheckState(); len(env.Violations) > 0 {
			return
		}
	}
	env.Settle(m)
}

// Shrink returns events that a failing schedule can skip and still violate the same invariant. run must
// run the schedule with Apart set and the given events skipped, and return its violations.
func Shrink(events int, run func(skip map[int]bool) []string) map[int]bool {
	broken := func(skip map[int]bool) string {
		if violations := run(skip); len(violations) > 0 {
			code, _, _ := strings.Cut(violations[0], ":")
			return code
		}
		return ""
	}
	skip := map[int]bool{}
	original := broken(skip)
	for size := (events + 1) / 2; size > 0 && original != ""; size /= 2 {
		for from := 0; from < events; from += size {
			fewer := maps.Clone(skip)
			for i := from; i < min(from+size, events); i++ {
				fewer[i] = true
			}
			if len(fewer) > len(skip) && broken(fewer) == original {
				skip = fewer
			}
		}
	}
	return skip
}

// Settle runs the recovery phase: users and faults stop, caches catch up, and all activity must end.
func (env *Environment) Settle(m Model) {
	env.Calm, env.stopped = true, nil
	reconciles := env.Leader.Passes
	for range maxRounds {
		if env.Leader.Passes-reconciles > maxReconciles {
			env.Violate("L1", "no rest after %d reconciles in %s", maxReconciles, m.Where())
			return
		}
		moved := m.Breathe()
		if m.CheckState(); len(env.Violations) > 0 {
			return
		}
		if !moved && !env.skip(m) {
			m.CheckRest()
			return
		}
	}
	env.Violate("L1", "no rest after %d rounds in %s", maxRounds, m.Where())
}

// skip advances the clock to the next timer. It returns false if there is none.
func (env *Environment) skip(m Model) bool {
	at := m.NextTime()
	if at.IsZero() {
		return false
	}
	env.Now = at
	env.Leader.Wake()
	return true
}

// SettleWithCrashes is like Settle, but crashes the leader after steps first and second. It returns the
// number of steps. Every pair of crash points should lead to the same final state.
func (env *Environment) SettleWithCrashes(m Model, first, second int) int {
	steps := 0
	for range maxRounds {
		switch {
		case env.Leader.Step():
			if steps++; steps == first || steps == second {
				env.NewLeader()
			}
		case m.Breathe():
		case !env.skip(m):
			m.CheckRest()
			return steps
		}
		m.CheckState()
	}
	env.Violate("L1", "no rest after %d rounds in %s", maxRounds, m.Where())
	return steps
}

// Until runs the model until reached returns true for the leader, and reports whether that happened.
func (env *Environment) Until(m Model, reached func(*Process) bool) bool {
	for range maxRounds {
		if reached(env.Leader) {
			return true
		}
		switch {
		case env.Leader.step != Resting:
			env.Leader.Step()
		case m.Breathe():
		case !env.skip(m):
			return false
		}
		m.CheckState()
	}
	return false
}

// Result is the outcome of one schedule, or the sum of many.
type Result struct {
	// Seed identifies the schedule that caused Violations.
	Seed       uint64
	Violations []string
	// Counts holds the model's counters by name.
	Counts map[string]int
}

// Search runs n schedules with consecutive seeds in parallel, and sums their counters. It stops at the
// first violation, and returns that schedule's seed.
func Search(first, n uint64, run func(seed uint64) Result) Result {
	var total Result
	var mu sync.Mutex
	var next atomic.Uint64
	var stop atomic.Bool
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			var sum Result
			for i := next.Add(1) - 1; i < n && !stop.Load(); i = next.Add(1) - 1 {
				r := run(first + i)
				sum.add(&r)
				if len(r.Violations) > 0 {
					stop.Store(true)
				}
			}
			mu.Lock()
			defer mu.Unlock()
			total.add(&sum)
		})
	}
	wg.Wait()
	return total
}

// add merges o into r. If both have violations, the lower seed wins.
func (r *Result) add(o *Result) {
	if len(o.Violations) > 0 && (len(r.Violations) == 0 || o.Seed < r.Seed) {
		r.Violations, r.Seed = o.Violations, o.Seed
	}
	if r.Counts == nil {
		r.Counts = map[string]int{}
	}
	for name, n := range o.Counts {
		r.Counts[name] += n
	}
}
