package chain

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// team pushes changes to all members.
type team struct {
	// usesRefs is true if commits set weir.dev/change-ref. sharesImages gives version 3 the images of version 2.
	usesRefs, sharesImages bool
	// stamps has, for a version that differs from an earlier one only in its stamp or settings, that earlier one.
	stamps  [len(versionSet{})]Version
	commits int
	// head and previous are the last two commits.
	head, previous Manifest
}

func (t *team) images(v Version) string {
	if t.sharesImages && v == 3 {
		v = 2
	}
	return strconv.Itoa(int(cmp.Or(t.stamps[v], v)))
}

func (t *team) hasImagesOf(v Version) func(push) bool {
	return func(p push) bool { return t.images(p.Version) == t.images(v) }
}

// reusesImages reports whether images cannot tell all versions apart.
func (t *team) reusesImages() bool { return t.sharesImages || slices.Max(t.stamps[:]) > 0 }

func (t *team) newCommit(v Version) Manifest {
	t.commits++
	return Manifest{v, "r" + strconv.Itoa(t.commits)}
}

// install lets Weir take over version 1, and commits version 2.
func (c *Chain) install() {
	story := c.drawStory()
	c.head = c.newCommit(1)
	for _, m := range c.Members {
		m.send(c.head, 0)
	}
	c.deliver()
	if c.IsOrderly || !c.oneIn(8) {
		c.runUntil(c.now.Add(time.Minute))
	}
	c.commit(c.newCommit(2), nil, nil)
	if story != nil {
		story()
		return
	}
	c.runUntil(c.now.Add(pick(c, time.Second, 40*time.Second, 3*time.Minute, time.Hour)))
}

// act lets the team do something, which may concern only m.
func (c *Chain) act(m *Member) {
	some := Version(1 + c.Rand.IntN(int(max(c.Versions-1, 2))))
	switch c.Rand.IntN(20) {
	case 0, 1, 2:
		c.commit(c.newCommit(some), nil, nil)
	case 3:
		c.commit(c.newCommit(pick(c, some, c.previous.Version)), m, nil)
	case 4:
		c.commit(c.newCommit(pick(c, some, c.previous.Version)), nil, m)
	case 5: // The annotation is not updated.
		c.commit(Manifest{some, c.head.Ref}, nil, nil)
	case 6, 7: // Twice in a row, this lands a version again.
		c.commit(c.newCommit(c.previous.Version), nil, nil)
	case 8: // Helm's rollback also restores the annotation.
		c.commit(c.previous, nil, nil)
	case 9:
		m.request(v1alpha1.ActionExpedite)
	case 10, 11:
		m.request(v1alpha1.ActionPromote)
	case 12:
		m.request(pick(c, v1alpha1.ActionAbort, v1alpha1.ActionRetry))
	case 13:
		for _, m := range c.Members {
			m.do(m.env.NewLeader)
		}
		c.wakeAll()
	case 14:
		c.breakLink(m)
	case 15:
		if first := c.Members[0]; !c.hasCycle() {
			first.follow(m)
			c.wakeAll()
		}
	case 16: // Only the predecessors go back.
		c.commit(c.newCommit(c.previous.Version), c.Members[len(c.Members)-1], nil)
	case 17, 18: // The last member gets only the annotation.
		c.commit(c.newCommit(some), nil, c.Members[len(c.Members)-1])
	default:
		c.repairLinks()
	}
}

func (m *Member) request(action v1alpha1.ApprovalAction) { m.do(func() { m.workload.Request(action) }) }

func (c *Chain) hasCycle() bool { return len(c.Members[0].links) > 0 }

func (c *Chain) wakeAll() {
	for _, m := range c.Members {
		m.do(m.workload.Wake)
	}
}

// breakLink cuts a cluster off, or misspells a name.
func (c *Chain) breakLink(m *Member) {
	if len(m.links) == 0 {
		return
	}
	l := pick(c, m.links...)
	if l.fault = v1alpha1.PredecessorNotFound; l.isRemote() && !c.oneIn(4) {
		l.fault = v1alpha1.PredecessorUnreachable
	}
	c.log("for %s, %s is %s", m.Name, l.Name, l.fault)
	m.do(m.workload.Wake)
}

func (c *Chain) repairLinks() {
	c.log("repairs spec.releaseAfter and the network")
	c.Members[0].links = nil
	for _, m := range c.Members {
		for _, l := range m.links {
			l.fault = ""
		}
	}
	c.wakeAll()
}

// commit sends a change to all members. The one called skipped never gets it, and the one called unchanged gets
// only its annotation. Either may be nil.
func (c *Chain) commit(change Manifest, skipped, unchanged *Member) {
	c.log("commits %v", change)
	c.previous, c.head = c.head, change
	for _, m := range c.Members {
		own := change
		if m == unchanged {
			own.Version = m.git.Version
		}
		if m != skipped {
			m.send(own, pick(c, 0, 0, 2*time.Second, 20*time.Second, 50*time.Second, 5*time.Minute))
		}
		for _, l := range m.links {
			byRef := m.hasRef && l.to.hasRef
			if !byRef && (!l.isRemote() || c.reusesImages()) || byRef && (unchanged != nil || change.Ref == c.previous.Ref) {
				m.unordered[own.Version], m.unordered[c.previous.Version] = true, true
			}
		}
	}
}

func (m *Member) send(change Manifest, delay time.Duration) {
	if !m.hasRef {
		change.Ref = ""
	}
	m.git, m.inbox = change, append(m.inbox, push{change, m.chain.now.Add(delay)})
}

// deliver applies the pushes that are due. Those of one member keep their order.
func (c *Chain) deliver() {
	for _, m := range c.Members {
		for ; len(m.inbox) > 0 && !m.inbox[0].at.After(c.now); m.inbox = m.inbox[1:] {
			c.log("pushes %v to %s", m.inbox[0].Manifest, m.Name)
			m.do(func() { m.workload.Push(m.inbox[0].Manifest) })
		}
	}
}

// finish repairs everything, pushes the last version, promotes what waits for a person, and checks N5.
func (c *Chain) finish() {
	isNew := true
	c.repairLinks()
	for _, m := range c.Members {
		m.do(m.workload.Repair)
		isNew = isNew && m.firstPush(c.Versions) < 0
	}
	c.commit(c.newCommit(c.Versions), nil, nil)
	for _, m := range c.Members {
		c.runUntil(time.Time{})
		m.promote()
	}
	if c.settle(); !isNew {
		return
	}
	for _, m := range c.Members {
		m.do(m.checkLastChange)
	}
	if !slices.ContainsFunc(c.Members, func(m *Member) bool { return !m.ranAlone[c.Versions] }) {
		c.result.Counts[countFinished]++
	}
}
