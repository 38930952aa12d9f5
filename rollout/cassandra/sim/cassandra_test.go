package sim

import (
	"strconv"
	"time"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// quality is how Cassandra behaves with a template.
type quality uint8

const (
	good         quality = iota
	slow                 // takes longer than the deadline to start
	broken               // never starts
	partlyBroken         // starts only on even-numbered nodes
	rewriting            // writes data that older templates cannot read
	degraded             // starts, but has bad metrics
	isolating            // starts, but reaches no other node
	unresponsive         // serves, but does not answer Weir
	flaky                // rejoins, and exits a few minutes after each start
	hiding               // starts without the node's data
	qualities
)

var qualityNames = [qualities]string{"good", "slow", "broken", "partly-broken", "rewriting", "degraded", "isolating", "unresponsive", "flaky", "hiding"}

// cassandra is the process of a node, and its volume.
type cassandra struct {
	up bool
	// host is the node's host ID. It changes when the volume is lost.
	host int
	// generation is derived from the node's start time. The address changes with it.
	generation int64
	// needs is the oldest template whose heap is large enough for the node's data, or 0 for any.
	needs template
	// rewritten is true if the node has written data in the new format.
	rewritten bool
	// lostVolume makes the node's next pod start with an empty volume.
	lostVolume bool
	cordoned   bool
	// stuck keeps the node's deleted pod from terminating, so that it is not replaced.
	stuck bool
	// major is the version that the node last started with. tables counts its schema changes.
	major  int32
	tables int
	// emptyTable is true if the node has a table without columns, which keeps it from starting.
	emptyTable, repairing bool
	// isDiskFull keeps the node from starting.
	isDiskFull bool
	// unreachable is true if the node serves, but Weir cannot reach it.
	unreachable bool
	// running is the quality of the template that the node last started with.
	running quality
	// ran is that template, or 0 if the node has not restarted.
	ran template
	// config is the template with which users wrote the ConfigMap that the node has read, or 0 for the first.
	config template
	// downAt is when the node last went down. hintsUntil is when the replay of its hints ends.
	downAt, hintsUntil time.Time
	// streamsUntil is when the node stops streaming data.
	streamsUntil time.Time
	// crashes counts the exits that flaky templates have caused.
	crashes int
	// compactions is how often the node's data has shrunk to a fifth, and compactedAt when it last did.
	compactions int
	compactedAt time.Time
}

// traffic holds the message counters and the network cuts between nodes.
type traffic struct {
	// The counters are indexed by sender, then receiver.
	sent, received, pending [maxNodes][maxNodes]int32
	cut                     [maxNodes][maxNodes]bool
	cutAt                   [maxNodes][maxNodes]time.Time
	// passedAt is when a message was last delivered.
	passedAt [maxNodes][maxNodes]time.Time
	at       time.Time
}

// starts reports whether a node can start with template t.
func (env *environment) starts(node int, t template) bool {
	n := &env.nodes[node]
	if env.cfg.ConfigHasChecksum && env.quality[env.sets.Live()[env.places[node].set].template] == broken {
		return false
	}
	switch env.quality[t] {
	case broken:
		return false
	case partlyBroken:
		if node%2 == 1 {
			return false
		}
	default:
	}
	if n.rewritten && env.quality[t] != rewriting {
		return false
	}
	return t >= n.needs && !n.emptyTable && !n.isDiskFull
}

// startTime returns how long a container takes to start or to fail.
func (env *environment) startTime(t template) time.Duration {
	if env.quality[t] == slow {
		return 90 * time.Minute
	}
	return 20 * time.Second
}

// gossip lets all nodes that can reach each other exchange messages.
func (env *environment) gossip() {
	passed := env.Now.Sub(env.at)
	if passed < time.Second {
		return
	}
	env.at = env.Now
	for i := range env.places {
		for j := range env.places {
			if i == j || !env.nodes[i].up || !env.nodes[j].up {
				continue
			}
			switch {
			case !env.cut[i][j]:
				env.sent[i][j]++
				env.received[i][j]++
				env.passedAt[i][j], env.pending[i][j] = env.Now, 0
			case env.Now.Sub(env.cutAt[i][j]) < 40*time.Second:
				env.sent[i][j]++
			default:
				env.pending[i][j]++ // The sender has noticed the cut.
			}
		}
	}
}

// goDown ends the process of a node.
func (env *environment) goDown(node int) {
	if n := &env.nodes[node]; n.up {
		n.up, n.downAt = false, env.Now
	}
}

// comeUp starts the process of a node with template t.
func (env *environment) comeUp(node int, t template) {
	n := &env.nodes[node]
	if n.lostVolume {
		n.lostVolume = false
		n.host += maxNodes
		n.rewritten = false
	}
	n.up, n.generation, n.hintsUntil = true, env.Now.Unix()*maxNodes+int64(node), env.Now.Add(15*time.Second)
	n.major, n.config = env.majors[t], env.sets.Live()[env.places[node].set].template
	env.ledger.configSeen[node], env.ledger.deletedByOperator[node] = false, 0
	n.rewritten = n.rewritten || env.quality[t] == rewriting
	before := n.running
	n.ran, env.ledger.ran[env.places[node].set][t] = t, true
	if t == env.ledger.brokenOld {
		env.ledger.brokenOld = 0
	}
	if n.running = env.quality[t]; before == unresponsive || n.running == unresponsive {
		n.unreachable = n.running == unresponsive
	}
	for i := range env.places {
		if before == isolating || n.running == isolating {
			env.setCut(node, i, n.running == isolating || env.nodes[i].running == isolating)
		}
		env.sent[i][node], env.received[i][node], env.sent[node][i], env.received[node][i] = 0, 0, 0, 0
		env.pending[i][node], env.pending[node][i] = 0, 0
	}
}

// hostNames holds precomputed host IDs.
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

// keyspaces holds the keyspaces of a ring for each replication factor.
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

// address returns the address of a node, which changes with every restart.
func (env *environment) address(node int) string {
	n := &env.nodes[node]
	if n.generation != env.addressed[node].generation {
		env.addressed[node] = addressed{n.generation, "10.0." + strconv.Itoa(node) + "." + strconv.FormatInt(n.generation, 36)}
	}
	return env.addressed[node].name
}

type addressed struct {
	generation int64
	name       string
}

// answers holds the nodes' latest responses to one process. Each poll overwrites them.
type answers struct {
	list   [maxNodes]ring.Answer
	at     [maxNodes]time.Time
	pods   [maxNodes]int32
	gossip [maxNodes]ring.Gossip
	hints  [maxNodes]ring.Hints
	nodes  [maxNodes]ring.Node
	// asked is the time of the latest poll. answered is when each node last responded.
	asked    time.Time
	answered [maxNodes]time.Time
}

var streaming = []ring.Stream{{Operation: "Rebuild", Status: "started"}}

// pollNodes polls all nodes that a process can reach.
func (s *reconciler) pollNodes() ring.Poll {
	env, a := s.env, &s.answers
	env.gossip()
	n := len(env.places)
	hints := 0
	a.asked = env.Now
	for i := range n {
		c := &env.nodes[i]
		a.gossip[i] = ring.Gossip{Address: env.address(i), HostID: hostNames[c.host], Generation: c.generation, Status: "NORMAL", Formats: oldFormats, Load: env.load(i)}
		if c.rewritten {
			a.gossip[i].Formats = newFormats
		}
		if !c.up {
			a.gossip[i].Status = "shutdown"
		} else if env.Now.Before(c.hintsUntil) && !c.downAt.IsZero() {
			a.hints[hints] = ring.Hints{HostID: hostNames[c.host], Oldest: c.downAt}
			hints++
		}
	}
	all, live := env.sets.At(s.View[kindSets]), env.pods.Live() // Poll only the StatefulSets that the process has read.
	count := 0
	for i := range n {
		at, c, p := &env.places[i], &env.nodes[i], &live[i]
		if all[at.set].uid == 0 || at.ordinal >= int32(all[at.set].replicas) || env.lost[at.datacenter] {
			continue
		}
		out := &a.nodes[count]
		count++
		*out = ring.Node{
			Datacenter: datacenterNames[at.datacenter], Pod: env.podName(i), UID: podUID(p.uid), Terminating: p.terminating,
			Ready: p.ready && !p.terminating, ChangedAt: p.changedAt, Cordoned: c.cordoned, Revision: revisionNames[env.names[at.set]][p.template],
		}
		if r := env.restartIn(&env.owner.At(s.View[kindOwner]).Status, i); r != nil {
			out.RecordedHostID = r.HostID
		}
		if c.up && !c.unreachable && p.uid != 0 {
			s.answer(i, a.hints[:hints])
		}
		if a.pods[i] == p.uid && p.uid != 0 {
			out.Answer, out.AnsweredAt = &a.list[i], a.at[i]
		}
	}
	return ring.Poll{At: env.Now, Nodes: a.nodes[:count]}
}

// answer fills in the response of node i.
func (s *reconciler) answer(i int, hints []ring.Hints) {
	env, a := s.env, &s.answers
	c, one, n := &env.nodes[i], &a.list[i], len(env.places)
	a.at[i], a.answered[i], a.pods[i] = env.Now, env.Now, env.pods.Live()[i].uid
	one.HostID, one.Generation, one.Datacenter = hostNames[c.host], c.generation, datacenterNames[env.places[i].datacenter]
	one.MaxHintWindow, one.Rack, one.Tokens = env.cfg.HintWindow, setNames[env.rackOf(i)], env.tokens[i][:]
	one.Version, one.Schema, one.Keyspaces, one.Gossip, one.Hints, one.Streams = versionNames[c.major], versionNames[c.major], env.keyspaces, a.gossip[:n], hints, nil
	if env.Now.Before(c.streamsUntil) {
		one.Streams = streaming
	}
	s.answerUpgrade(c, one)
	if one.Inbound == nil {
		one.Inbound, one.Outbound = make([]ring.Inbound, n), make([]ring.Outbound, n)
	}
	for j := range n {
		address := a.gossip[j].Address
		one.Inbound[j] = ring.Inbound{Address: address, Received: int64(env.received[j][i])}
		one.Outbound[j] = ring.Outbound{Address: address, Sent: int64(env.sent[i][j]), Pending: int64(env.pending[i][j])}
	}
}
