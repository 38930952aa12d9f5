package ring_test

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// TestMessageBetweenAnswers checks that a message does not count as lost if its sender and receiver
// report it in different polls.
func TestMessageBetweenAnswers(t *testing.T) {
	for name, sides := range map[string][2]func(*ring.Answer){
		"the receiver answers last": {func(a *ring.Answer) { a.Inbound[0].Received++ }, func(a *ring.Answer) { a.Outbound[0].Sent++ }},
		"the sender answers last":   {func(a *ring.Answer) { a.Outbound[0].Sent++ }, func(a *ring.Answer) { a.Inbound[0].Received++ }},
	} {
		c := newCluster()
		c.poll(3)
		for poll := range 5 {
			for node := range 2 { // Each of the two sends one message to the other.
				c.change(node, func(a *ring.Answer) {
					a.Inbound, a.Outbound = slices.Clone(a.Inbound), slices.Clone(a.Outbound)
					if poll < len(sides) {
						sides[poll](a)
					}
				})
				c.nodes[node].AnsweredAt, c.nodes[node+2].AnsweredAt = c.now.Add(10*time.Second), c.now.Add(10*time.Second)
			}
			c.now = c.now.Add(10 * time.Second)
			c.ring.Update(ring.Poll{At: c.now, Nodes: slices.Clone(c.nodes)})
			if o := c.ring.WhyUnhealthy(-1); o != nil {
				t.Errorf("%s, poll %d: %s", name, poll, o.Text())
			}
		}
	}
}

// TestBusyPairIsCut checks that a cut between busy nodes stops restarts at the first poll.
func TestBusyPairIsCut(t *testing.T) {
	for _, sent := range []ring.Outbound{{Sent: 200}, {Sent: 103, Pending: 1}, {Sent: 103, Attempts: 1}} {
		c := newCluster()
		c.poll(3)
		c.cut[[2]int{1, 2}], sent.Address = true, address(2)
		c.change(1, func(a *ring.Answer) { a.Outbound = slices.Clone(a.Outbound); a.Outbound[1] = sent })
		c.poll(1)
		if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{}); !o.IsUnproven() {
			t.Errorf("after %+v: got %+v", sent, o)
		}
	}
}

// TestRollback checks that a node's faults block the rollback of other nodes, but not its own.
func TestRollback(t *testing.T) {
	for name, fault := range map[string]func(*cluster){
		"cut off":            func(c *cluster) { c.cut[[2]int{0, 3}], c.cut[[2]int{2, 0}] = true, true },
		"silent":             func(c *cluster) { c.nodes[0].Silence = ring.ConnectionClosed },
		"too old":            func(c *cluster) { c.change(0, func(a *ring.Answer) { a.Version = "4.0.18" }) },
		"another datacenter": func(c *cluster) { c.change(0, func(a *ring.Answer) { a.Datacenter = "dc1" }) },
		"another volume": func(c *cluster) {
			c.nodes[0].RecordedHostID = "host-1"
			c.change(0, func(a *ring.Answer) { a.HostID = "host-9" })
		},
	} {
		c := newCluster()
		c.poll(3)
		fault(c)
		c.poll(4)
		if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{Rollback: true}); o != nil {
			t.Errorf("%s: %s", name, o.Text())
		}
		if c.ring.Obstacle("eu", "r2-0", ring.Terms{Rollback: true}) == nil {
			t.Errorf("%s: another node may go down", name)
		}
	}
}
