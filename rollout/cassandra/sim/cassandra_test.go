package sim

import (
	"strconv"
	"time"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// quality of a template: what Cassandra does with it.
type quality uint8

const (
	good      quality = iota
	slow              // it takes longer than the deadline to start
	broken            // it starts nowhere
	picky             // it does not start on every other node
	rewriting         // it writes data that older templates cannot read
	sluggish          // it starts, and its metrics are bad
	isolating         // it starts, and reaches no other node
	mute              // it starts and serves, but does not answer Weir
	qualities
)

var qualityNames = [qualities]string{"good", "slow", "broken", "picky", "rewriting", "sluggish", "isolating", "mute"}

// cassandra is the process of a node, and its volume.
type cassandra struct {
	up bool
	// host is its ID. It changes when the volume is lost.
	host int
	// generation is the second in which it started; its address changes with it.
	generation int64
	// needs is the lowest template with which it starts, 0 for any: its data have outgrown the
	// heap of older ones.
	needs template
	// formats of its data: rewriting templates have written the new one.
	rewritten bool
	// lostVolume says that its next pod begins with an empty volume.
	lostVolume bool
	cordoned   bool
	// stuck says that its pod, once deleted, does not go away and so is not replaced.
	stuck bool
	// major is the version that it last started with, and tables counts the changes of its schema.
	major  int32
	tables int
	// bare says that it has a table without columns, with which it does not start.
	bare, repairing bool
	// deaf says that Weir cannot reach it, although it serves.
	deaf bool
	// running is the quality of the template that it last started with.
	running quality
	// downAt is when it went down last, and hintsUntil when it has got its missed writes.
	downAt, hintsUntil time.Time
	// streamsUntil is how long it streams data.
	streamsUntil time.Time
}

// traffic is what nodes have counted, and who can reach whom.
type traffic struct {
	// sent by one node to another, and received there.
	sent, received, pending [maxNodes][maxNodes]int32
	cut                     [maxNodes][maxNodes]bool
	cutAt                   [maxNodes][maxNodes]time.Time
	// passedAt is when a message got through last.
	passedAt [maxNodes][maxNodes]time.Time
	at       time.Time
}

// starts says whether the container of a node starts with a template.
func (w *World) starts(node int, t template) bool {
	n := &w.nodes[node]
	switch w.quality[t] {
	case broken:
		return false
	case picky:
		if node%2 == 1 {
			return false
		}
	default:
	}
	if n.rewritten && w.quality[t] != rewriting {
		return false
	}
	return t >= n.needs && !n.bare
}

// startTime is how long a container takes to start or to fail.
func (w *World) startTime(t template) time.Duration {
	if w.quality[t] == slow {
		return 90 * time.Minute
	}
	return 20 * time.Second
}

// gossip lets all nodes that can reach each other exchange messages.
func (w *World) gossip() {
	passed := w.Now.Sub(w.at)
	if passed < time.Second {
		return
	}
	w.at = w.Now
	for i := range w.places {
		for j := range w.places {
			if i == j || !w.nodes[i].up || !w.nodes[j].up {
				continue
			}
			switch {
			case !w.cut[i][j]:
				w.sent[i][j]++
				w.received[i][j]++
				w.passedAt[i][j], w.pending[i][j] = w.Now, 0
			case w.Now.Sub(w.cutAt[i][j]) < 40*time.Second:
				w.sent[i][j]++
			default:
				w.pending[i][j]++ // The sender has noticed.
			}
		}
	}
}

// goDown ends the process of a node.
func (w *World) goDown(node int) {
	if n := &w.nodes[node]; n.up {
		n.up, n.downAt = false, w.Now
	}
}

// comeUp starts it.
func (w *World) comeUp(node int, t template) {
	n := &w.nodes[node]
	if n.lostVolume {
		n.lostVolume = false
		n.host += maxNodes
		n.rewritten = false
	}
	n.up, n.generation, n.hintsUntil = true, w.Now.Unix()*maxNodes+int64(node), w.Now.Add(15*time.Second)
	n.major = w.majors[t]
	n.rewritten = n.rewritten || w.quality[t] == rewriting
	before := n.running
	if n.running = w.quality[t]; before == mute || n.running == mute {
		n.deaf = n.running == mute
	}
	for i := range w.places {
		if before == isolating || n.running == isolating {
			w.setCut(node, i, n.running == isolating || w.nodes[i].running == isolating)
		}
		w.sent[i][node], w.received[i][node], w.sent[node][i], w.received[node][i] = 0, 0, 0, 0
		w.pending[i][node], w.pending[node][i] = 0, 0
	}
}

// Names of hosts and addresses, made once.
var hostNames = func() (names [maxNodes * 64]string) {
	for i := range names {
		names[i] = "host-" + strconv.Itoa(i)
	}
	return names
}()

var (
	oldFormats = []string{"big-nb"}
	newFormats = []string{"big-nb", "big-oa"}
)

// keyspaces of a ring by their replication factor.
var keyspaces = func() (list [4][]ring.Keyspace) {
	for factor := range list {
		f := strconv.Itoa(factor)
		list[factor] = []ring.Keyspace{
			{Name: "system_traces", Replication: map[string]string{"class": "org.apache.cassandra.locator.SimpleStrategy", "replication_factor": "2"}},
			{Name: "shop", Replication: map[string]string{"class": "org.apache.cassandra.locator.NetworkTopologyStrategy", "eu": f, "us": f, "ap": f}},
		}
	}
	return list
}()

// address of a node. It changes with every restart.
func (w *World) address(node int) string {
	n := &w.nodes[node]
	if n.generation != w.addressed[node].generation {
		w.addressed[node] = addressed{n.generation, "10.0." + strconv.Itoa(node) + "." + strconv.FormatInt(n.generation, 36)}
	}
	return w.addressed[node].name
}

type addressed struct {
	generation int64
	name       string
}

// answers are what the nodes said last to one process. They are made anew in place.
type answers struct {
	list   [maxNodes]ring.Answer
	at     [maxNodes]time.Time
	pods   [maxNodes]int32
	gossip [maxNodes]ring.Gossip
	hints  [maxNodes]ring.Hints
	nodes  [maxNodes]ring.Node
	// asked is when the newest poll was, and said when each node answered one.
	asked time.Time
	said  [maxNodes]time.Time
}

var streaming = []ring.Stream{{Operation: "Rebuild", Status: "started"}}

// ask polls all nodes that a process can reach.
func (s *shell) ask() ring.Poll {
	w, a := s.w, &s.answers
	w.gossip()
	n := len(w.places)
	hints := 0
	a.asked = w.Now
	for i := range n {
		c := &w.nodes[i]
		a.gossip[i] = ring.Gossip{Address: w.address(i), HostID: hostNames[c.host], Generation: c.generation, Status: "NORMAL", Formats: oldFormats}
		if c.rewritten {
			a.gossip[i].Formats = newFormats
		}
		if !c.up {
			a.gossip[i].Status = "shutdown"
		} else if w.Now.Before(c.hintsUntil) && !c.downAt.IsZero() {
			a.hints[hints] = ring.Hints{HostID: hostNames[c.host], Oldest: c.downAt}
			hints++
		}
	}
	all, live := w.sets.At(s.View[kindSets]), w.pods.Live() // It asks the nodes of the sets that it has read.
	count := 0
	for i := range n {
		at, c, p := &w.places[i], &w.nodes[i], &live[i]
		if all[at.set].uid == 0 || at.ordinal >= int32(all[at.set].replicas) || w.lost[at.datacenter] {
			continue
		}
		out := &a.nodes[count]
		count++
		*out = ring.Node{
			Datacenter: datacenterNames[at.datacenter], Pod: w.podName(i), UID: podUID(p.uid), Terminating: p.terminating,
			Ready: p.ready && !p.terminating, ChangedAt: p.changedAt, Cordoned: c.cordoned,
		}
		if r := w.restartIn(&w.owner.At(s.View[kindOwner]).Status, i); r != nil {
			out.RecordedHostID = r.HostID
		}
		if c.up && !c.deaf && p.uid != 0 {
			s.answer(i, a.hints[:hints])
		}
		if a.pods[i] == p.uid && p.uid != 0 {
			out.Answer, out.AnsweredAt = &a.list[i], a.at[i]
		}
	}
	return ring.Poll{At: w.Now, Nodes: a.nodes[:count]}
}

// answer is what one node says.
func (s *shell) answer(i int, hints []ring.Hints) {
	w, a := s.w, &s.answers
	c, one, n := &w.nodes[i], &a.list[i], len(w.places)
	a.at[i], a.said[i], a.pods[i] = w.Now, w.Now, w.pods.Live()[i].uid
	one.HostID, one.Generation, one.Datacenter = hostNames[c.host], c.generation, datacenterNames[w.places[i].datacenter]
	one.MaxHintWindow, one.Rack, one.Tokens = w.cfg.HintWindow, setNames[w.rackOf(i)], w.tokens[i][:]
	one.Version, one.Schema, one.Keyspaces, one.Gossip, one.Hints, one.Streams = versionNames[c.major], versionNames[c.major], w.keyspaces, a.gossip[:n], hints, nil
	if w.Now.Before(c.streamsUntil) {
		one.Streams = streaming
	}
	s.answerUpgrade(c, one)
	if one.Inbound == nil {
		one.Inbound, one.Outbound = make([]ring.Inbound, n), make([]ring.Outbound, n)
	}
	for j := range n {
		address := a.gossip[j].Address
		one.Inbound[j] = ring.Inbound{Address: address, Received: int64(w.received[j][i])}
		one.Outbound[j] = ring.Outbound{Address: address, Sent: int64(w.sent[i][j]), Pending: int64(w.pending[i][j])}
	}
}
