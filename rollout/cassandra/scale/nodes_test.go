package scale

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	racks, tokensPerNode = 3, 16
	// gossipSettles is how long a node gossips before it serves clients.
	gossipSettles = 15 * time.Second
	// hintsTake is how long peers take to deliver hints to a restarted node.
	hintsTake = 20 * time.Second
	// userTimeout is how long messages go unacknowledged before the sender notices a cut.
	userTimeout = 30 * time.Second
	// rangeTimeout is the default of range_request_timeout.
	rangeTimeout = 10 * time.Second
	// requestInterval is the time between two requests from one replica to another in a busy ring.
	requestInterval = 50 * time.Millisecond
)

var (
	datacenters = []string{"eu", "us", "ap"}
	// roundTrips holds the round-trip time from Weir to each datacenter.
	roundTrips = []time.Duration{3 * time.Millisecond, 90 * time.Millisecond, 160 * time.Millisecond}
)

// network simulates the nodes of a ring. It computes their messages lazily.
type network struct {
	mutex  sync.Mutex
	random *rand.Rand
	nodes  []*node
	// order is the row order of the system tables, which differs from the pod order.
	order     []*node
	addresses int
	// refusesProbes is true if Weir may not read system_traces. probes counts the reads otherwise.
	refusesProbes bool
	probes        int
}

type node struct {
	*network
	index, datacenter, rack int
	id                      uuid
	hostID                  string
	tokens                  []string
	address                 net.IP
	// started is when it joined gossip, and stopped when it last left.
	started, stopped time.Time
	isUp             bool
	nextGossip       time.Time
	// links lead to the other nodes.
	links []link
}

// link counts the messages from one node to another.
type link struct {
	sent, received, pending, attempts, connects int64
	// isBusy is true if the link carries requests. They have been counted up to countedAt.
	isBusy    bool
	countedAt time.Time
	// isCut drops all messages, the first of them at lostAt.
	isCut  bool
	lostAt time.Time
}

// newNetwork returns nodes that have been up for a day. If isBusy is true, replicas in the same
// datacenter exchange requests.
func newNetwork(regions, each int, isBusy bool) *network {
	w := &network{random: rand.New(rand.NewPCG(uint64(regions), uint64(each)))}
	for i := range regions * each {
		n := &node{network: w, index: i, datacenter: i / each, rack: i % each * racks / each, id: uuid{1, byte(i >> 8), byte(i)}, links: make([]link, regions*each)}
		n.hostID = n.id.String()
		for range tokensPerNode {
			n.tokens = append(n.tokens, strconv.FormatInt(int64(w.random.Uint64()), 10))
		}
		w.nodes = append(w.nodes, n)
	}
	for _, n := range w.nodes {
		n.start()
		n.started = n.started.Add(-24 * time.Hour)
	}
	w.order = slices.Clone(w.nodes)
	w.random.Shuffle(len(w.order), func(i, j int) { w.order[i], w.order[j] = w.order[j], w.order[i] })
	for datacenter := range regions {
		for _, replicas := range w.ranges(datacenter) {
			for _, from := range replicas {
				for _, to := range replicas {
					from.links[to.index].isBusy = isBusy && from != to
				}
			}
		}
	}
	return w
}

// ranges returns the replicas of each token range of a datacenter: the next node of each rack.
func (w *network) ranges(datacenter int) (all [][racks]*node) {
	type token struct {
		value int64
		owner *node
	}
	var tokens []token
	for _, n := range w.nodes {
		for _, text := range n.tokens {
			if value, _ := strconv.ParseInt(text, 10, 64); n.datacenter == datacenter {
				tokens = append(tokens, token{value, n})
			}
		}
	}
	slices.SortFunc(tokens, func(a, b token) int { return cmp.Compare(b.value, a.value) })
	var next [racks]*node
	for _, t := range slices.Concat(tokens, tokens) {
		next[t.owner.rack] = t.owner
		all = append(all, next)
	}
	return all[len(tokens):]
}

// lock brings gossip up to date, and returns the function that unlocks.
func (w *network) lock() (unlock func()) {
	w.mutex.Lock()
	now := time.Now()
	for _, n := range w.nodes {
		for ; n.isUp && !n.nextGossip.After(now); n.nextGossip = n.nextGossip.Add(time.Second) {
			if peer := w.nodes[w.random.IntN(len(w.nodes))]; peer != n && peer.isUp {
				n.exchange(peer, n.nextGossip)
			}
		}
	}
	return w.mutex.Unlock
}

// exchange sends a message, and its answer if it arrives. It reports whether both arrive.
func (n *node) exchange(peer *node, at time.Time) bool {
	return n.links[peer.index].send(1, at) && peer.links[n.index].send(1, at)
}

// readFromOwner sends a read to the node that has a token, and reports whether that node answers.
func (n *node) readFromOwner(token int64) bool {
	defer n.lock()()
	n.probes++
	text := strconv.FormatInt(token, 10)
	owner := n.nodes[slices.IndexFunc(n.nodes, func(peer *node) bool { return slices.Contains(peer.tokens, text) })]
	return owner.isUp && n.exchange(owner, time.Now())
}

func (l *link) send(count int64, at time.Time) (arrives bool) {
	switch {
	case !l.isCut:
		if l.connects == 0 || l.pending > 0 {
			l.attempts, l.connects = l.attempts+1, l.connects+1
		}
		l.sent, l.received, l.pending, l.lostAt = l.sent+count, l.received+count, 0, time.Time{}
	case l.connects > 0 && (l.lostAt.IsZero() || at.Sub(l.lostAt) < userTimeout):
		l.sent, l.lostAt = l.sent+count, cmp.Or(l.lostAt, at)
	default:
		l.pending, l.attempts = l.pending+count, l.attempts+1
	}
	return !l.isCut
}

// linkTo returns the link to a peer, with its requests counted.
func (n *node) linkTo(peer *node) *link {
	l := &n.links[peer.index]
	if count := time.Since(l.countedAt) / requestInterval; l.isBusy && n.isUp && peer.isUp && count > 0 {
		l.countedAt = l.countedAt.Add(count * requestInterval)
		l.send(int64(count), l.countedAt)
	}
	return l
}

// setCut drops the messages to a peer, or lets them pass again.
func (n *node) setCut(peer *node, isCut bool) {
	defer n.lock()()
	n.linkTo(peer).isCut = isCut
}

// start gives the node a new address and new counters. It exchanges an echo with every other node.
func (n *node) start() {
	defer n.lock()()
	now := time.Now()
	n.addresses++
	n.address, n.started, n.isUp = net.IPv4(10, 0, byte(n.addresses>>8), byte(n.addresses)), now, true
	n.nextGossip = now.Add(time.Duration(n.random.Int64N(int64(time.Second))))
	for _, peer := range n.nodes {
		for _, l := range []*link{&n.links[peer.index], &peer.links[n.index]} {
			*l = link{isBusy: l.isBusy, isCut: l.isCut, countedAt: now}
		}
		if peer != n && peer.isUp {
			n.exchange(peer, now)
			peer.exchange(n, now)
		}
	}
}

func (n *node) stop() {
	defer n.lock()()
	n.isUp, n.stopped = false, time.Now()
}

func (n *node) isServing() bool {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.isUp && time.Since(n.started) >= gossipSettles
}

// latency returns a one-way delay between Weir and the node, with an occasional garbage collection pause.
func (n *node) latency() time.Duration {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.random.IntN(2000) == 0 {
		return time.Second
	}
	return time.Duration(float64(roundTrips[n.datacenter]) * (0.4 + 0.2*n.random.Float64()))
}

// DialContext connects to the node with an address.
func (w *network) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	unlock := w.lock()
	at := slices.IndexFunc(w.nodes, func(n *node) bool { return n.address.String()+":9042" == address })
	unlock()
	remote, err := net.ResolveTCPAddr("tcp", address)
	if err != nil || at < 0 || !w.nodes[at].isServing() {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	go serve(far, w.nodes[at])
	return connection{near, remote}, nil
}

// connection overrides RemoteAddr, which the driver uses to identify the node.
type connection struct {
	net.Conn
	remote net.Addr
}

func (c connection) RemoteAddr() net.Addr { return c.remote }

func (n *node) rackName() string { return "r" + strconv.Itoa(n.rack+1) }

// perPeer builds a table by calling row for each peer. It skips nil rows.
func perPeer(row func(n, peer *node) []any) func(*node) [][]any {
	return func(n *node) (rows [][]any) {
		defer n.lock()()
		for _, peer := range n.order {
			if r := row(n, peer); r != nil {
				rows = append(rows, r)
			}
		}
		return rows
	}
}

func always(rows ...[]any) func(*node) [][]any { return func(*node) [][]any { return rows } }

var tables = map[string]table{
	"system.local": {
		[]string{"host_id uuid", "rpc_address inet", "data_center text", "rack text", "release_version text", "schema_version uuid", "gossip_generation int", "partitioner text", "tokens set"},
		func(n *node) [][]any {
			defer n.lock()()
			return [][]any{{n.id, n.address, datacenters[n.datacenter], n.rackName(), "5.0.6", uuid{1}, int(n.started.Unix()), "org.apache.cassandra.dht.Murmur3Partitioner", n.tokens}}
		},
	},
	"system_views.gossip_info": {
		[]string{"address inet", "generation int", "host_id text", "dc text", "rack text", "status_with_port text", "release_version text", "schema text", "sstable_versions text", "load text"},
		perPeer(func(_, peer *node) []any {
			status := "NORMAL,1"
			if !peer.isUp {
				status = "shutdown,true"
			}
			return []any{peer.address, int(peer.started.Unix()), peer.hostID, datacenters[peer.datacenter], peer.rackName(), status, "5.0.6", "1", "big-nb", "1.0234E10"}
		}),
	},
	"system_views.internode_inbound": {
		[]string{"address inet", "received_count bigint"},
		perPeer(func(n, peer *node) []any { return []any{peer.address, peer.linkTo(n).received} }),
	},
	"system_views.internode_outbound": {
		[]string{"address inet", "sent_count bigint", "pending_count bigint", "connection_attempts bigint", "successful_connection_attempts bigint"},
		perPeer(func(n, peer *node) []any {
			l := n.linkTo(peer)
			return []any{peer.address, l.sent, l.pending, l.attempts, l.connects}
		}),
	},
	"system_views.pending_hints": {
		[]string{"host_id uuid", "oldest timestamp"},
		perPeer(func(n, peer *node) []any {
			if !n.links[peer.index].isBusy || peer.isUp && time.Since(peer.started) >= hintsTake {
				return nil
			}
			return []any{peer.id, peer.stopped.UnixMilli()}
		}),
	},
	"system_traces.sessions": {[]string{"session_id uuid"}, always()},
	"system_views.streaming": {[]string{"operation text", "status text"}, always()},
	"system_views.settings":  {[]string{"name text", "value text"}, always([]any{"max_hint_window", "3h"})},
	"system_schema.keyspaces": {
		[]string{"keyspace_name text", "replication map"},
		always([]any{"shop", map[string]string{"class": "org.apache.cassandra.locator.NetworkTopologyStrategy", "eu": "3", "us": "3", "ap": "3"}}),
	},
	"system_schema.tables":  {[]string{"keyspace_name text", "table_name text"}, always([]any{"shop", "orders"})},
	"system_schema.columns": {[]string{"keyspace_name text", "table_name text", "column_name text"}, always([]any{"shop", "orders", "id"})},
}
