package ring_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

var begin = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// cluster is a ring that a test can break: three nodes in eu, and one in us.
type cluster struct {
	ring  *ring.Ring
	now   time.Time
	nodes []ring.Node
	// cut drops messages from one node to another. stuck counts the polls since, because the sender
	// notices only after 40 seconds.
	cut   map[[2]int]bool
	stuck map[[2]int]int
	// uncounted marks pairs whose receiver gets messages without counting them.
	uncounted map[[2]int]bool
}

func newCluster() *cluster {
	c := &cluster{ring: ring.New(ring.Normal), now: begin, cut: map[[2]int]bool{}, stuck: map[[2]int]int{}, uncounted: map[[2]int]bool{}}
	for i, dc := range []string{"eu", "eu", "eu", "us"} {
		c.nodes = append(c.nodes, ring.Node{Datacenter: dc, Pod: fmt.Sprintf("r%d-0", i+1), UID: "p", Ready: true, ChangedAt: begin.Add(-time.Hour), Answer: &ring.Answer{
			HostID: fmt.Sprintf("host-%d", i+1), Generation: 1, Datacenter: dc, Version: "5.0.6", Schema: "s",
			Keyspaces: []ring.Keyspace{{Name: "shop", Replication: map[string]string{"class": "org.apache.cassandra.locator.NetworkTopologyStrategy", "eu": "3"}}},
		}})
	}
	for i := range c.nodes {
		for j := range c.nodes {
			a := c.nodes[i].Answer
			a.Gossip = append(a.Gossip, ring.Gossip{Address: address(j), HostID: c.nodes[j].Answer.HostID, Generation: 1, Status: "NORMAL", Formats: []string{"big-nb"}})
			if i != j {
				a.Inbound = append(a.Inbound, ring.Inbound{Address: address(j), Received: 100})
				a.Outbound = append(a.Outbound, ring.Outbound{Address: address(j), Sent: 100})
			}
		}
	}
	return c
}

func address(node int) string { return fmt.Sprintf("10.0.0.%d", node+1) }

// poll polls the ready nodes at ten-second intervals. In each interval, every node sends a message to
// every peer.
func (c *cluster) poll(times int) {
	for range times {
		c.now = c.now.Add(10 * time.Second)
		c.traffic()
		nodes := slices.Clone(c.nodes)
		for i := range nodes {
			if nodes[i].Ready && nodes[i].Silence == "" {
				nodes[i].AnsweredAt = c.now
			}
			c.nodes[i].AnsweredAt = nodes[i].AnsweredAt
		}
		c.ring.Update(ring.Poll{At: c.now, Nodes: nodes})
	}
}

func (c *cluster) traffic() {
	for i := range c.nodes {
		answer := *c.nodes[i].Answer
		answer.Inbound, answer.Outbound = slices.Clone(answer.Inbound), slices.Clone(answer.Outbound)
		for k := range answer.Outbound {
			for j := range c.nodes {
				pair, o := [2]int{i, j}, &answer.Outbound[k]
				switch {
				case o.Address != address(j):
				case !c.cut[pair]:
					c.stuck[pair], o.Pending = 0, 0
					o.Sent++
				case c.stuck[pair] >= 4:
					o.Pending++
				default:
					c.stuck[pair]++
					o.Sent++
				}
			}
		}
		for k := range answer.Inbound {
			for j := range c.nodes {
				if answer.Inbound[k].Address == address(j) && !c.cut[[2]int{j, i}] && !c.uncounted[[2]int{j, i}] {
					answer.Inbound[k].Received++
				}
			}
		}
		c.nodes[i].Answer = &answer
	}
}

func (c *cluster) change(node int, change func(*ring.Answer)) {
	answer := *c.nodes[node].Answer
	change(&answer)
	c.nodes[node].Answer = &answer
}

// TestUncounted checks that the sender's counters distinguish a cut from a receiver that has stopped counting.
func TestUncounted(t *testing.T) {
	pair := [2]int{0, 1}
	is := func(c *cluster, want bool) {
		t.Helper()
		if o := c.ring.WhyUnhealthy(-1); (o == nil) != want {
			t.Errorf("after %s: %v", c.now.Sub(begin), o)
		}
	}
	c := newCluster()
	c.poll(3)
	c.uncounted[pair] = true
	c.poll(5)
	is(c, false)
	c.poll(5)
	is(c, true)
	c.poll(100)
	is(c, true)
	c.cut[pair] = true
	c.poll(7) // The sender notices after 40 seconds, and further polls confirm it.
	is(c, false)
	c.poll(100)
	is(c, false)
	c.cut[pair] = false
	c.poll(10)
	is(c, true)

	c = newCluster()
	c.poll(20)
	c.cut[pair] = true
	c.poll(1) // One poll is inconclusive, because the two nodes answer at different times.
	for range 100 {
		c.poll(2)
		is(c, false) // A receiver that was counting reveals the cut before the sender does.
	}
}

// TestSilentAtOnce checks that one failed query makes a node Unknown, even if its pod is ready.
func TestSilentAtOnce(t *testing.T) {
	c := newCluster()
	c.poll(3)
	if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{}); o != nil {
		t.Fatalf("in a healthy ring: %s", o.Text())
	}
	c.nodes[1].Silence = "connection refused"
	c.poll(1)
	if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{}); o == nil || o.Kind != ring.NodeUnknown {
		t.Errorf("10 s after the last answer of another node: %+v", o)
	}
}

// TestLate checks that a node that misses one poll is reported, even if its pod is ready and its last
// answer is recent.
func TestLate(t *testing.T) {
	c := newCluster()
	c.poll(3)
	if o := c.ring.Late("eu", "r1-0"); o != nil {
		t.Fatalf("all have answered: %s", o.Text())
	}
	nodes := slices.Clone(c.nodes)
	c.now = c.now.Add(10 * time.Second)
	for i := range nodes {
		if i != 1 {
			nodes[i].AnsweredAt = c.now
		}
	}
	c.ring.Update(ring.Poll{At: c.now, Nodes: nodes})
	if o := c.ring.Late("eu", "r1-0"); o == nil || !strings.Contains(o.Message, "r2-0 (eu) has not answered since") {
		t.Errorf("the next poll: %+v", o)
	}
	if o := c.ring.Late("eu", "r2-0"); o != nil {
		t.Errorf("the node itself: %+v", o)
	}
	c.poll(1)
	if o := c.ring.Late("eu", "r1-0"); o != nil {
		t.Errorf("it was only slow: %s", o.Text())
	}
}

// TestClocks checks that clock skew does not make an answering node count as down.
func TestClocks(t *testing.T) {
	c := newCluster()
	c.poll(3)
	nodes := slices.Clone(c.nodes)
	c.now = c.now.Add(10 * time.Second)
	nodes[1].Ready, nodes[1].ChangedAt, nodes[1].AnsweredAt = false, c.now.Add(time.Minute), c.now.Add(-time.Second)
	c.ring.Update(ring.Poll{At: c.now, Nodes: nodes})
	if f := c.ring.Find("eu", "r2-0"); f.State != ring.Unknown {
		t.Errorf("a node that answers, and whose pod is not ready, has state %d", f.State)
	}
}

// TestRequestNeedsNameAndVersion checks that a wrong datacenter name or an old version blocks even a
// requested restart.
func TestRequestNeedsNameAndVersion(t *testing.T) {
	for want, change := range map[ring.Kind]func(*ring.Answer){
		ring.WrongName:  func(a *ring.Answer) { a.Datacenter = "us-1" },
		ring.OldVersion: func(a *ring.Answer) { *a = ring.Answer{HostID: a.HostID, Datacenter: a.Datacenter, Version: "4.0.18"} },
	} {
		c := newCluster()
		c.change(3, change)
		c.poll(3)
		if o := c.ring.Obstacle("us", "r4-0", ring.Terms{Asked: true}); o == nil || o.Kind != want {
			t.Errorf("got %+v, want %s", o, want)
		}
	}
}

// TestAskedUnidentified checks that a down node with an unknown host ID can be restarted on request,
// unless gossip has a second unknown ID.
func TestAskedUnidentified(t *testing.T) {
	for _, tc := range []struct {
		hostID   string
		stranger bool
	}{{"", false}, {"former", false}, {"", true}, {"host-1", true}} {
		c := newCluster()
		if tc.stranger {
			c.change(2, func(a *ring.Answer) {
				a.Gossip = append(slices.Clone(a.Gossip), ring.Gossip{Address: address(8), HostID: "host-9", Generation: 1, Status: "NORMAL"})
			})
		}
		for range 3 {
			c.now = c.now.Add(10 * time.Second)
			c.traffic()
			nodes := slices.Clone(c.nodes)
			for i := range nodes {
				nodes[i].AnsweredAt = c.now
			}
			nodes[0] = ring.Node{Datacenter: "eu", Pod: "r1-0", UID: "p", RecordedHostID: tc.hostID}
			c.ring.Update(ring.Poll{At: c.now, Nodes: nodes})
		}
		if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{Asked: true}); (o != nil) != tc.stranger || o != nil && o.Kind != ring.ForeignNode {
			t.Errorf("%+v: got obstacle %+v", tc, o)
		}
	}
}

// TestObstacles checks that a healthy ring allows a restart, and that each fault yields the right obstacle.
func TestObstacles(t *testing.T) {
	cases := map[string]struct {
		reason  string
		arrange func(*cluster)
		terms   ring.Terms
		want    ring.Kind
		text    string
	}{
		"Healthy": {reason: "nothing is in the way"},
		"Down": {
			"its pod is not ready, and it is silent", func(c *cluster) { c.nodes[1].Ready, c.nodes[1].ChangedAt = false, c.now.Add(15*time.Second) },
			ring.Terms{}, ring.NodeDown, "r2-0 (eu) is down since",
		},
		"Silent": {
			"a ready pod that does not answer may be up or down", func(c *cluster) {
				c.nodes[1].Silence = "connection refused"
			}, ring.Terms{}, ring.NodeUnknown, "The pod of r2-0 (eu) is ready, but Cassandra in it has not answered",
		},
		"Cut": {
			"UN in gossip is no connection", func(c *cluster) { c.cut[[2]int{1, 3}] = true },
			ring.Terms{}, ring.NotConnected, "r4-0 (us) has received nothing from r2-0 (eu) since",
		},
		"Schema": {
			"the nodes have to agree", func(c *cluster) { c.change(2, func(a *ring.Answer) { a.Schema = "other" }) },
			ring.Terms{}, ring.SchemaDiffers, "r1-0 (eu) and r3-0 (eu) have different versions of the schema",
		},
		"Name": {
			"Kubernetes and Cassandra have to mean the same datacenter", func(c *cluster) { c.change(3, func(a *ring.Answer) { a.Datacenter = "us-1" }) },
			ring.Terms{}, ring.WrongName, `instead of "us" in spec.datacenters`,
		},
		"TooOld": {
			"4.0 does not say enough", func(c *cluster) { c.change(0, func(a *ring.Answer) { a.Version = "4.0.18" }) },
			ring.Terms{}, ring.OldVersion, "Weir needs 4.1 or newer",
		},
		"Joining": {
			"a node that joins gets data", func(c *cluster) {
				c.change(0, func(a *ring.Answer) { a.Gossip = slices.Clone(a.Gossip); a.Gossip[3].Status = "BOOT" })
			}, ring.Terms{}, ring.NodeMoving, "r1-0 (eu) sees r4-0 (us) as BOOT",
		},
		"Foreign": {
			"a node outside of the StatefulSets is not watched", func(c *cluster) {
				c.change(0, func(a *ring.Answer) {
					a.Gossip = append(slices.Clone(a.Gossip), ring.Gossip{Address: "10.9.9.9", HostID: "x", Status: "NORMAL"})
				})
			}, ring.Terms{}, ring.ForeignNode, "10.9.9.9, which belongs to no pod",
		},
		"FormerNode": {
			"nodes that have left are listed for days, and clients have no host ID", func(c *cluster) {
				c.change(0, func(a *ring.Answer) {
					a.Gossip = append(slices.Clone(a.Gossip), ring.Gossip{HostID: "x", Status: "LEFT"}, ring.Gossip{HostID: "y", Status: "removed"}, ring.Gossip{Address: "10.1.1.1"})
				})
			}, ring.Terms{}, "", "",
		},
		"OldHints": {
			"a node that has missed writes comes first", func(c *cluster) {
				c.change(0, func(a *ring.Answer) { a.Hints = []ring.Hints{{HostID: "host-2", Oldest: begin.Add(-time.Hour)}} })
			}, ring.Terms{}, ring.HintsPending, "r1-0 (eu) still has writes for r2-0 (eu)",
		},
		"RecentHints": {
			"a ring under load always has some, and those for a former node stay for ever", func(c *cluster) {
				c.change(0, func(a *ring.Answer) {
					a.Hints = []ring.Hints{{HostID: "host-2", Oldest: begin}, {HostID: "gone", Oldest: begin.Add(-time.Hour)}}
				})
			}, ring.Terms{}, "", "",
		},
		"Rebuild": {
			"a restart would break it off", func(c *cluster) {
				c.change(0, func(a *ring.Answer) { a.Streams = []ring.Stream{{Operation: "Rebuild", Status: "started"}} })
			}, ring.Terms{}, ring.Streaming, "r1-0 (eu) is streaming data (Rebuild)",
		},
		"FinishedStreams": {
			"finished ones stay listed, and many rings always repair", func(c *cluster) {
				c.change(0, func(a *ring.Answer) {
					a.Streams = []ring.Stream{{Operation: "Rebuild", Status: "success"}, {Operation: "Bootstrap", Status: "failure"}, {Operation: "Repair", Status: "started"}}
				})
			}, ring.Terms{}, "", "",
		},
		"Cordoned": {
			"its volume could not follow it", func(c *cluster) { c.nodes[0].Cordoned = true },
			ring.Terms{}, ring.MachineDrained, "The machine of r1-0 (eu) is cordoned",
		},
		"AskedWhileDown": {
			"a person may restart a node that is down itself", func(c *cluster) { c.nodes[0].Ready, c.nodes[0].ChangedAt = false, c.now.Add(15*time.Second) },
			ring.Terms{Asked: true}, "", "",
		},
		"AskedWhileOtherIsDown": {
			"a requested restart waits while another node is down", func(c *cluster) { c.nodes[1].Ready, c.nodes[1].ChangedAt = false, c.now.Add(15*time.Second) },
			ring.Terms{Asked: true}, ring.NodeDown, "r2-0 (eu) is down",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := newCluster()
			c.poll(3)
			if tc.arrange != nil {
				tc.arrange(c)
			}
			c.poll(4)
			o := c.ring.Obstacle("eu", "r1-0", tc.terms)
			if o == nil {
				o = &ring.Obstacle{}
			}
			if o.Kind != tc.want || !strings.Contains(o.Text(), tc.text) {
				t.Errorf("%s: got %q: %s\nwant %q: %s", tc.reason, o.Kind, o.Text(), tc.want, tc.text)
			}
		})
	}
}

// TestQuorum checks which replication settings block a restart.
func TestQuorum(t *testing.T) {
	cases := map[string]struct {
		reason      string
		keyspace    string
		replication string
		auth        string
		allowed     []string
		want        string
	}{
		"Three":      {"two of three are a quorum", "shop", "NetworkTopologyStrategy eu=3", "", nil, ""},
		"Two":        {"one of two is none", "shop", "NetworkTopologyStrategy eu=2", "", nil, "its replication factor there is 2. Raise"},
		"One":        {"none of one is none", "shop", "NetworkTopologyStrategy eu=1", "", nil, "keyspace shop has no quorum in eu"},
		"Five":       {"there are three nodes for five replicas", "shop", "NetworkTopologyStrategy eu=5", "", nil, "its replication factor there is 5, with only 3 nodes. Add nodes"},
		"Elsewhere":  {"it has no data here", "shop", "NetworkTopologyStrategy us=1", "", nil, ""},
		"Allowed":    {"the spec allows the loss", "shop", "NetworkTopologyStrategy eu=1", "", []string{"shop"}, ""},
		"All":        {"a ring of one node", "shop", "NetworkTopologyStrategy eu=1", "", []string{"*"}, ""},
		"Simple":     {"the whole ring holds the replicas", "shop", "SimpleStrategy replication_factor=3", "", nil, ""},
		"Local":      {"every node has its own", "system", "LocalStrategy", "", nil, ""},
		"Unknown":    {"nobody knows what it does", "shop", "EverywhereStrategy", "", nil, "replication strategy EverywhereStrategy"},
		"Transient":  {"3/1 is no plain number", "shop", "NetworkTopologyStrategy eu=3/1", "", nil, "replication strategy NetworkTopologyStrategy"},
		"Auth":       {"without a quorum nobody can log in", "system_auth", "SimpleStrategy replication_factor=1", "org.apache.cassandra.auth.PasswordAuthenticator", nil, "keyspace system_auth has no quorum"},
		"AuthUnused": {"nobody logs in", "system_auth", "SimpleStrategy replication_factor=1", "AllowAllAuthenticator", nil, ""},
		"Traces":     {"clients do not need traces", "system_traces", "SimpleStrategy replication_factor=2", "", nil, ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			words := strings.Fields(tc.replication)
			replication := map[string]string{"class": "org.apache.cassandra.locator." + words[0]}
			for _, word := range words[1:] {
				key, value, _ := strings.Cut(word, "=")
				replication[key] = value
			}
			c := newCluster()
			for i := range c.nodes {
				c.change(i, func(a *ring.Answer) {
					a.Authenticator, a.Keyspaces = tc.auth, []ring.Keyspace{{Name: tc.keyspace, Replication: replication}}
				})
			}
			c.poll(3)
			text := ""
			if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{AllowUnavailable: tc.allowed}); o != nil {
				text = o.Text()
			}
			if tc.want == "" && text != "" || !strings.Contains(text, tc.want) {
				t.Errorf("%s: got %q, want %q", tc.reason, text, tc.want)
			}
		})
	}
}

// TestBack checks that a restarted node is back once two consecutive polls find it up, connected both
// ways and without pending hints.
func TestBack(t *testing.T) {
	c := newCluster()
	c.poll(3)
	expect := func(when, want string) {
		t.Helper()
		text := ""
		if o := c.ring.WhyNotBack("eu", "r1-0", "host-1"); o != nil {
			text = o.Text()
		}
		if want == "" && text != "" || !strings.Contains(text, want) {
			t.Errorf("%s: got %q, want %q", when, text, want)
		}
	}
	expect("before", "")

	replaced := slices.Clone(c.nodes)
	replaced[0].UID, replaced[0].Ready, replaced[0].Answer = "next", false, nil
	c.ring.Update(ring.Poll{At: c.now.Add(time.Second), Nodes: replaced})
	expect("a second after the last poll", "is not up yet")

	c.nodes[0].Ready, c.nodes[0].ChangedAt, c.nodes[0].Answer = false, c.now.Add(time.Second), &ring.Answer{}
	c.poll(1)
	expect("down", "is not up yet")

	// The node returns with a new address. Its peers still list the old one too.
	back := newCluster().nodes[0]
	back.ChangedAt = c.now.Add(time.Second)
	c.nodes[0] = back
	const moved = "10.0.0.99"
	for i := range c.nodes {
		c.change(i, func(a *ring.Answer) {
			if i == 0 {
				a.Generation = 2
			}
			a.Gossip = append(slices.Clone(a.Gossip), ring.Gossip{Address: moved, HostID: "host-1", Generation: 2, Status: "NORMAL"})
			a.Gossip[0].Status = "shutdown"
		})
	}
	c.poll(2)
	expect("without messages from its new address", "It is not known yet whether messages from r1-0 (eu) reach")

	received := int64(0)
	poll := func() {
		received++
		for i := range c.nodes {
			c.change(i, func(a *ring.Answer) {
				a.Inbound = append(slices.DeleteFunc(slices.Clone(a.Inbound), func(in ring.Inbound) bool { return in.Address == moved }), ring.Inbound{Address: moved, Received: received})
			})
		}
		c.poll(1)
	}
	c.change(1, func(a *ring.Answer) { a.Hints = []ring.Hints{{HostID: "host-1", Oldest: c.now.Add(-10 * time.Second)}} })
	poll()
	poll()
	expect("with missed writes", "r2-0 (eu) still has hints for r1-0 (eu)")

	c.change(1, func(a *ring.Answer) { a.Hints = nil })
	poll()
	expect("after one good poll", "one more poll")
	poll()
	expect("after two", "")

	c.change(0, func(a *ring.Answer) { a.HostID = "host-9" })
	poll()
	expect("with an empty volume", "host ID host-9 instead of host-1")
}

// TestEvidenceAges checks that after an hour without polls, it takes two polls to prove the connections again.
func TestEvidenceAges(t *testing.T) {
	c := newCluster()
	c.poll(3)
	c.now = c.now.Add(time.Hour)
	c.poll(1)
	if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{}); o == nil || o.Kind != ring.NotConnected {
		t.Errorf("a single poll after an hour was taken as proof of connectivity: %v", o)
	}
	c.poll(1)
	if o := c.ring.Obstacle("eu", "r1-0", ring.Terms{}); o != nil {
		t.Errorf("an obstacle remains after two polls: %s", o.Text())
	}
}
