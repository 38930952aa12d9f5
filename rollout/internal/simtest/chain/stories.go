package chain

import (
	"math/rand/v2"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Random events rarely add up to a revert of several promoted workloads. So some schedules begin with such a story,
// among the usual faults, and go on at random from there.

// drawStory returns what follows the commit of version 2, or nil. It may give some versions the images of others.
func (c *Chain) drawStory() func() {
	const versionsInStories = 4

	// A source of its own leaves the other schedules as they are when a story changes.
	draw := rand.New(rand.NewPCG(c.result.Seed, 0x5707)).IntN(6) //nolint:gosec // The same seed must give the same schedule.
	if !c.IsOrderly || c.Versions < versionsInStories || draw > 2 {
		return nil
	}

	c.sharesImages = false
	for _, m := range c.Members {
		m.isStamped = c.oneIn(2)
	}

	if c.Versions > versionsInStories { // The last version is kept for the last change.
		c.stamps[4] = 2
	}

	switch draw {
	case 0:
		return pick(c, c.revertToSkipped, c.revertToSkipped, c.revertToSkipped, c.pushDuringRevert)
	case 1:
		c.stamps[3] = 1
		return c.revertPromoted
	default:
		c.stamps[3] = 1
		return c.editAfterRevert
	}
}

// revertToSkipped commits version 3 while the later members still wait with version 2, and reverts it.
func (c *Chain) revertToSkipped() {
	if c.pass(pick(c, 20*time.Second, time.Minute, 6*time.Minute)); c.oneIn(2) {
		c.Members[0].promote()
		c.pass(10 * time.Second)
	}

	c.commit(c.newCommit(3), nil, nil)
	c.promoteAll()
	c.revertAndLand(2, 3)
}

// revertPromoted reverts version 2 once all members run it.
func (c *Chain) revertPromoted() {
	c.promoteAll()
	c.revertAndLand(1, 2)
}

// pushDuringRevert reverts version 2 in all members but the last, which gets a new version instead.
func (c *Chain) pushDuringRevert() {
	c.promoteAll()

	last := c.Members[len(c.Members)-1]
	c.commit(c.newCommit(1), last, nil)
	last.send(Manifest{3, c.head.Ref}, pick(c, 0, 20*time.Second, 5*time.Minute))
	last.unordered[3] = true // No predecessor gets it.
	c.pass(6 * time.Minute)
}

// revertAndLand goes back from one version to another, and may then land the change again.
func (c *Chain) revertAndLand(to, from Version) {
	c.commitAgain(to, pick(c, 0, 0, 0, 2*time.Hour))
	if c.pass(6 * time.Minute); c.oneIn(3) {
		return
	}

	c.promoteAll()
	c.commitAgain(from, 0)
	c.pass(6 * time.Minute)
}

// editAfterRevert reverts version 2 only in the first member, and then changes its settings by hand.
func (c *Chain) editAfterRevert() {
	first, last := c.Members[0], c.Members[len(c.Members)-1]
	if c.pass(pick(c, time.Minute, 6*time.Minute)); c.oneIn(2) {
		first.send(Manifest{1, c.head.Ref}, 0)
		for _, m := range c.Members { // Weir may see only the annotation of a change that is taken back at once.
			m.unordered[2] = m.unordered[2] || len(first.released) == 0
		}
	} else {
		c.commit(c.newCommit(1), nil, last)
	}

	c.pass(6 * time.Minute)
	first.send(Manifest{3, c.head.Ref}, 0)
	c.pass(time.Minute)
	c.promoteAll()
}

// commitAgain commits the images of an earlier version. The last member gets them later by a delay.
func (c *Chain) commitAgain(v Version, delay time.Duration) {
	c.previous, c.head = c.head, c.newCommit(v)
	c.log("commits %v again", c.head)

	stamped := v
	for other, images := range c.stamps {
		if images == v {
			stamped = Version(other)
		}
	}

	for i, m := range c.Members {
		own, after := c.head, pick(c, 0, 0, 2*time.Second, 20*time.Second, 5*time.Minute)
		if m.isStamped {
			own.Version = stamped
		}
		if i == len(c.Members)-1 {
			after += delay
		}

		m.send(own, after)
		m.unordered[v], m.unordered[stamped] = true, true // The members no longer have the same versions.
	}

	c.pass(delay + time.Second)
}

// promoteAll lets the members promote their versions in order, and helps those that rest.
func (c *Chain) promoteAll() {
	for _, m := range c.Members {
		c.pass(11 * time.Minute)
		m.promote()
	}

	c.pass(2 * time.Minute)
}

func (m *Member) promote() {
	if r := m.latest().rollout; r != nil && r.Status.Release.Stage.GoesUp() {
		m.request(v1alpha1.ActionPromote)
	}
}

// pass lets some faults happen, and then some time pass.
func (c *Chain) pass(d time.Duration) {
	c.deliver()
	for range c.Rand.IntN(6) {
		m := pick(c, c.Members...)
		m.do(m.workload.Event)
	}

	c.runUntil(c.now.Add(d))
}
