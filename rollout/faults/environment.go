package faults

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Epoch is when every schedule begins.
var Epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Rates holds the probability of each fault.
type Rates struct {
	// Crash (of the leader), SplitRead (another actor writes during a live read) and LostAnswer (a write
	// succeeds, but its response is lost) are chances in 1000.
	Crash, SplitRead, LostAnswer int
	// Depose is the chance in 200 that the leader loses its lease, unnoticed, at a step of a reconcile.
	Depose int
	// Lag is the chance in 10 that a cache fails to advance.
	Lag int
	// Skew is the maximum clock offset of a new leader, in milliseconds.
	Skew int
}

// Environment holds what every model needs: a clock, randomness, a log and the controller processes.
type Environment struct {
	Seed uint64
	Rand *rand.Rand
	Now  time.Time
	// Calm is true in the recovery phase, when users and faults have stopped.
	Calm   bool
	Faults Rates
	// Leader is the process that has the lease.
	Leader *Process
	// Others are the caches of other controllers.
	Others []Cache
	// Violations describes the invariants that were broken.
	Violations []string
	// Apart seeds each event independently, so that omitting the events in Skip does not change the
	// others. See [Shrink].
	Apart bool
	Skip  map[int]bool

	source  *rand.PCG
	objects []interface{ Head() Version }
	start   func(*Process) Reconciler
	// stopped are processes that lost their lease and do not know it yet.
	stopped []*Process
	terms   int
	tracing bool
	trace   strings.Builder
	printed int
}

// New returns an environment whose random choices are determined by seed.
func New(seed uint64) *Environment {
	source := rand.NewPCG(seed, 0x5eed)
	return &Environment{Seed: seed, Rand: rand.New(source), Now: Epoch, source: source}
}

// Begin starts the first process. Call it after creating the initial objects. objects are the Versions
// of each kind, starting with the owner. start creates the reconciler of each process.
func (env *Environment) Begin(start func(*Process) Reconciler, objects ...interface{ Head() Version }) {
	env.start, env.objects = start, objects
	env.NewLeader()
}

// Head returns the newest version of a kind.
func (env *Environment) Head(kind Kind) Version { return env.objects[kind].Head() }

func (env *Environment) kinds() Kind { return Kind(len(env.objects)) }

// Chance returns true with a probability of n in m.
func (env *Environment) Chance(n, m int) bool { return env.Rand.IntN(m) < n }

// injects reports whether to inject a fault whose probability is rate in 1000.
func (env *Environment) injects(rate int) bool { return !env.Calm && env.Chance(rate, 1000) }

// NewLeader starts a leader with fresh caches. The old leader stops, unless the caller keeps stepping it.
func (env *Environment) NewLeader() {
	env.terms++
	p := &Process{Term: "term-" + strconv.Itoa(env.terms), env: env, dirty: true}
	for kind := range env.kinds() {
		p.cache[kind] = env.Head(kind)
	}
	p.reconciler = env.start(p)
	env.Leader = p
	env.Log("%s leads", p.Term)
}

// StepLeader runs a step of the leader, or crashes or deposes it. It returns false if the leader is idle.
func (env *Environment) StepLeader() bool {
	switch p := env.Leader; {
	case p.Due() && env.Chance(env.Faults.Crash, 1000):
		env.Log("%s crashes", p.Term)
		env.NewLeader()
	case p.step != Resting && env.Chance(env.Faults.Depose, 200):
		env.Log("%s is deposed in the middle of a reconcile", p.Term)
		p.left = 1 + env.Rand.IntN(12)
		if len(env.stopped) < 2 {
			env.stopped = append(env.stopped, p)
		}
		env.NewLeader()
		if skew := env.Faults.Skew; skew > 0 {
			env.Leader.Skew = time.Duration(env.Rand.IntN(2*skew)-skew) * time.Millisecond
		}
	default:
		return p.Step()
	}
	return true
}

// StepStopped runs a step of a former leader, if there is one, to simulate late writes.
func (env *Environment) StepStopped() {
	if len(env.stopped) == 0 {
		return
	}
	i := env.Rand.IntN(len(env.stopped))
	p := env.stopped[i]
	p.Step()
	if p.left--; p.left <= 0 {
		env.stopped = append(env.stopped[:i], env.stopped[i+1:]...)
	}
}

// AdvanceCache tries to advance a random cache. It returns false if it finds the cache up to date.
func (env *Environment) AdvanceCache() bool {
	n := env.Rand.IntN(len(env.objects) + len(env.Others))
	if env.Rand.IntN(10) < env.Faults.Lag {
		return true
	}
	by := Version(1 + env.Rand.IntN(6))
	if n < len(env.objects) {
		return env.Leader.Advance(Kind(n), by)
	}
	other := &env.Others[n-len(env.objects)]
	before := *other.Version
	*other.Version = min(before+by, env.Head(other.Kind))
	return *other.Version != before
}

// AdvanceTime advances the clock by a random duration between 100 ms and ten minutes.
func (env *Environment) AdvanceTime() {
	span := []time.Duration{100 * time.Millisecond, time.Second, 5 * time.Second, 20 * time.Second, time.Minute}[env.Rand.IntN(5)]
	if env.Chance(1, 20) {
		span = 10 * time.Minute
	}
	env.Now = env.Now.Add(span)
}

// Trace enables the log.
func (env *Environment) Trace() { env.tracing = true }

// Tracing reports whether the log is enabled, so that callers can skip expensive formatting.
func (env *Environment) Tracing() bool { return env.tracing }

// Log adds a line to the log, if it is enabled.
func (env *Environment) Log(format string, args ...any) {
	if env.tracing {
		fmt.Fprintf(&env.trace, "%8s  %s\n", SinceEpoch(env.Now), fmt.Sprintf(format, args...))
	}
}

// Logged returns the entire log.
func (env *Environment) Logged() string { return env.trace.String() }

// SinceEpoch formats t as the duration since [Epoch].
func SinceEpoch(t time.Time) string { return t.Sub(Epoch).Round(time.Millisecond).String() }

// Violate records a violation of the invariant named by code.
func (env *Environment) Violate(code, format string, args ...any) {
	text := code + ": " + fmt.Sprintf(format, args...)
	env.Violations = append(env.Violations, text)
	env.Log("VIOLATION %s", text)
}
