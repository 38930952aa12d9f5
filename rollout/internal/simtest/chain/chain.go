package chain

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/faults"
)

// events is the number of events in the fault phase.
const events = 120

// Version numbers the versions of a workload from 1. A restart does not change it.
type Version int

// Manifest is what users push: a version, and the annotation weir.dev/change-ref.
type Manifest struct {
	Version Version
	Ref     string
}

// Workload is a simulated cluster with one workload, which starts at version 1.
type Workload interface {
	faults.Model
	// Live returns the Rollout, or nil, and the workload's manifest, or the zero value.
	Live() (*v1alpha1.Rollout, Manifest)
	// VersionOf returns the version of a revision or core hash, or 0.
	VersionOf(revision string) Version
	// Pods returns how many pods of a version exist, and whether it is the only version with any.
	Pods(Version) (n int32, isAlone bool)
	// Push applies a manifest.
	Push(Manifest)
	// Request creates an Approval.
	Request(v1alpha1.ApprovalAction)
	// Repair ends the faults that would last, such as a full queue.
	Repair()
	// Wake causes a reconcile.
	Wake()
}

// Options select a variant of a schedule.
type Options struct {
	Mutant Mutant
	// Skip has the events to omit. Trace enables the log.
	Skip  map[int]bool
	Trace bool
}

// Chain is one schedule.
type Chain struct {
	Options
	Rand *rand.Rand
	// IsOrderly is true if only the team may push, and nobody may bypass the hold.
	IsOrderly bool
	// Versions is the number of versions. The last one must be good.
	Versions Version
	// Members need a call of Join each.
	Members []*Member

	team
	result faults.Result
	source *rand.PCG
	now    time.Time
	trace  strings.Builder
	// writes counts the status updates and the effects of all members.
	writes int
}

// New draws the chain of a seed.
func New(seed uint64, o Options) *Chain {
	c := &Chain{Options: o, source: rand.NewPCG(seed, 0xc4a1), now: faults.Epoch, result: faults.Result{Seed: seed, Counts: map[string]int{}}}
	c.Rand = rand.New(c.source) //nolint:gosec // The same seed must give the same schedule.
	c.IsOrderly, c.usesRefs, c.sharesImages = c.oneIn(2), c.oneIn(2), c.oneIn(4)
	cluster := 0
	for i, name := range []string{"one", "two", "three"}[:pick(c, 2, 2, 3)] {
		cluster += c.Rand.IntN(2)
		m := &Member{Name: name, chain: c, cluster: cluster, hasRef: c.usesRefs && !c.oneIn(8), reports: []report{{}}}
		for _, before := range pick(c, c.Members, c.Members[max(i-1, 0):], c.Members[max(i-1, 0):]) {
			m.follow(before)
		}
		c.Members = append(c.Members, m)
	}
	return c
}

func (c *Chain) oneIn(n int) bool { return c.Rand.IntN(n) == 0 }

func pick[T any](c *Chain, from ...T) T { return from[c.Rand.IntN(len(from))] }

// Run runs the fault phase, lets the chain settle, repairs it, and pushes a last change.
func (c *Chain) Run() faults.Result {
	c.log("orderly: %t", c.IsOrderly)
	c.install()
	for i := 0; i < events && c.isClean(); i++ {
		if c.source.Seed(c.result.Seed, uint64(i)); !c.Skip[i] {
			c.event()
		}
	}
	c.source.Seed(c.result.Seed, events)
	if c.settle(); c.isClean() && (c.IsOrderly || c.oneIn(3)) {
		c.finish()
	}
	c.result.Counts[countMembers] = len(c.Members)
	return c.result
}

func (c *Chain) event() {
	c.deliver()
	switch m, n := pick(c, c.Members...), c.Rand.IntN(100); {
	case n < 5:
		c.act(m)
	case n < 9:
		c.runUntil(c.now.Add(pick(c, time.Second, 35*time.Second, 35*time.Second, 2*time.Minute, 15*time.Minute)))
	case n < 25:
		m.watch(1 + c.Rand.IntN(8))
	default:
		for range 1 + c.Rand.IntN(8) {
			m.do(m.workload.Event)
		}
	}
}

func (c *Chain) isClean() bool { return len(c.result.Violations) == 0 }

func (c *Chain) log(format string, args ...any) {
	if c.Trace && c.isClean() {
		fmt.Fprintf(&c.trace, "team  %8s  %s\n", faults.SinceEpoch(c.now), fmt.Sprintf(format, args...))
	}
}

// Logged returns the logs of all members, in order.
func (c *Chain) Logged() string { return c.trace.String() }

// Limits on the time without faults.
const (
	maxRounds  = 8000
	maxSettles = 5
)

// runUntil runs all members without faults until end. If that is zero, it runs until no timer is left.
func (c *Chain) runUntil(end time.Time) {
	for _, m := range c.Members {
		m.env.Calm, m.isIdle = true, false
		defer func() { m.env.Calm = false }()
	}
	for range maxRounds {
		if !c.isClean() {
			return
		}
		if c.breathe() {
			continue
		}
		next := end
		for _, m := range c.Members {
			m.noteQuiet()
			if next = earliest(next, m.wakeAt); len(m.inbox) > 0 {
				next = earliest(next, m.inbox[0].at)
			}
		}
		if next.IsZero() {
			return
		}
		if c.now = next; next.Equal(end) {
			return
		}
	}
	m := c.Members[len(c.Members)-1]
	m.do(func() { m.env.Violate("N7", "the chain does not come to rest") })
}

// earliest returns the earlier of two times, where zero means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// breathe runs each member once, and reports whether any had work to do.
func (c *Chain) breathe() (moved bool) {
	c.deliver()
	for _, m := range c.Members {
		if m.watch(maxRounds); m.isIdle && (m.wakeAt.IsZero() || m.wakeAt.After(c.now)) {
			continue
		}
		if m.isIdle {
			m.env.Leader.Wake()
		}
		m.do(func() { m.isIdle = !m.workload.Breathe() })
		if moved = true; m.isIdle {
			m.wakeAt = m.nextTime()
		}
	}
	return moved
}

// settle runs the recovery phase, and checks the state at rest.
func (c *Chain) settle() {
	// The models skip polls, so each member needs a last reconcile after the clock has stopped.
	for before, round := -1, 0; before != c.writes && c.isClean(); round++ {
		before = c.writes
		c.runUntil(time.Time{})
		for _, m := range c.Members {
			m.do(m.checkWaitIsTrue)
			m.env.Leader.WakeLive()
		}
		if c.runUntil(c.now); round > maxSettles {
			m := c.Members[0]
			m.do(func() { m.env.Violate("N7", "reconciles at rest keep writing") })
		}
	}
	for _, m := range c.Members {
		m.env.Calm = true
		m.do(m.workload.CheckRest)
	}
}
