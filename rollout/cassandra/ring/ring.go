package ring

import (
	"math"
	"slices"
	"time"
)

// Timing configures how long poll results stay valid.
type Timing struct {
	// Answer is how long an answer proves that its node is up.
	Answer time.Duration
	// Gap is the minimum time between two polls that are compared.
	Gap time.Duration
	// Quiet is how long an idle pair keeps its state. Large rings extend it.
	Quiet time.Duration
	// Proof is how long a sender must send without a backlog to prove a connection whose receiver counts
	// nothing.
	Proof time.Duration
	// Hints is the maximum age of hints in a healthy ring under load.
	Hints time.Duration
	// Return is how long peers may keep writing hints for a node after it returns.
	Return time.Duration
}

// Normal is the timing used in production.
var Normal = Timing{Answer: 30 * time.Second, Gap: 5 * time.Second, Quiet: time.Minute, Proof: time.Minute, Hints: 2 * time.Minute, Return: 30 * time.Second}

// State indicates whether a node is up.
type State int8

// The states of a node. Unknown is never treated as Up.
const (
	Unknown State = iota
	Up
	Down
)

// Fact is the state of one node, accumulated over polls.
type Fact struct {
	Node
	State State
	// Since is the earliest known time at which the node had this State.
	Since time.Time
	// GoneSince is the first poll at which its pod was terminating or missing; zero if it is neither.
	GoneSince time.Time
	// Deleted is the last known state of the node's pod, if the latest poll was the first to find it
	// terminating or gone. Otherwise it is nil.
	Deleted *Node
	// HostID, Address and Generation keep their last known values while the node is down.
	HostID, Address string
	Generation      int64
	// Rack and tokens are the last reported values.
	Rack   string
	tokens []string
	// Formats lists the node's SSTable formats.
	Formats []string
	// Load is the last reported size of the node's data in bytes, or 0.
	Load int64
	// Major is the last reported major version, or 0.
	Major   int32
	version string
	// Outages is how often the node has gone down in a running pod, since it last had another template or stayed
	// up for an hour. Unlike the restarts of a container, it outlasts a pod that an operator deletes.
	Outages int32

	// hasServed is true if the node has been up in its pod since its last outage.
	hasServed bool
	// late is true if the node has not answered since the previous poll. It is slow or has just died.
	late bool
	// back and wasBack are true if the node had rejoined in the latest and the previous poll, respectively.
	back, wasBack bool
}

// IsUp reports whether the node is known to be up.
func (f *Fact) IsUp() bool { return f != nil && f.State == Up }

// IsServingUnready reports whether the node answers although its pod is not ready.
func (f *Fact) IsServingUnready() bool { return f.State == Unknown && !f.Ready }

// Name returns the pod name and datacenter, for messages.
func (f *Fact) Name() string { return f.Pod + " (" + f.Datacenter + ")" }

// sharesRack reports whether two nodes are in the same rack of the same datacenter.
func (f *Fact) sharesRack(other *Fact) bool {
	return f.Rack == other.Rack && f.Datacenter == other.Datacenter
}

// smallRing is the largest ring in which all pairs exchange gossip within a minute.
const smallRing = 12

// isLarge reports whether it would take too long to wait for a message between every two nodes.
func (r *Ring) isLarge() bool { return len(r.facts) > smallRing }

// Ring holds the state of all nodes and their connections.
type Ring struct {
	timing Timing
	at     time.Time
	facts  []Fact
	// pairs[i*len(facts)+j] tracks the messages from node i to node j.
	pairs    []pair
	counters []counters
	// hosts and addresses index the nodes of a large ring.
	hosts, addresses map[string]int
	// comparedAt is when the newest poll was compared with the one before.
	comparedAt time.Time
	// quiet is Timing.Quiet, adjusted for the size of the ring.
	quiet time.Duration
	// outdated is the time of the latest poll minus quiet. Older evidence has expired.
	outdated time.Time
}

// New returns an empty Ring.
func New(timing Timing) *Ring { return &Ring{timing: timing} }

// At returns the time of the latest poll.
func (r *Ring) At() time.Time { return r.at }

// Facts returns the nodes in the order of the latest poll. The caller must not modify them.
func (r *Ring) Facts() []Fact { return r.facts }

// Find returns the node with the given pod name, or nil.
func (r *Ring) Find(datacenter, pod string) *Fact {
	return r.first(nil, func(f *Fact) bool { return f.Pod == pod && f.Datacenter == datacenter })
}

// indexOf returns the index of the node with the given pod name, or -1.
func (r *Ring) indexOf(datacenter, pod string) int {
	for i := range r.facts {
		if f := &r.facts[i]; f.Pod == pod && f.Datacenter == datacenter {
			return i
		}
	}
	return -1
}

// Update applies the results of a poll.
func (r *Ring) Update(poll Poll) {
	r.at = poll.At
	r.arrange(poll.Nodes)
	r.outdated = r.at.Add(-r.quiet)
	for i := range r.facts {
		r.facts[i].update(&poll.Nodes[i], poll.At, r.timing.Answer)
	}
	r.hosts = r.index(hostOf)
	r.locate()
	r.addresses = r.index(addressOf)
	r.updateLinks()
	if poll.At.Sub(r.comparedAt) >= r.timing.Gap {
		r.comparedAt = poll.At
		for i := range r.facts {
			f := &r.facts[i]
			_, lack := r.awaited(i)
			f.wasBack, f.back = f.back, lack == ""
		}
	}
}

// arrange reorders r.facts and r.pairs to match nodes, and keeps the state of known nodes.
func (r *Ring) arrange(nodes []Node) {
	if slices.EqualFunc(r.facts, nodes, func(f Fact, n Node) bool { return f.Pod == n.Pod && f.Datacenter == n.Datacenter }) {
		return
	}
	old, before := *r, len(r.facts)
	r.facts, r.pairs = make([]Fact, len(nodes)), make([]pair, len(nodes)*len(nodes))
	r.counters = make([]counters, len(r.pairs))
	// Nearly all pairs exchange gossip within n*ln(10n) seconds.
	n := float64(len(nodes))
	r.quiet = max(r.timing.Quiet, time.Duration(n*math.Log(10*n)*float64(time.Second)))
	indexes := make([]int, len(nodes))
	for i := range nodes {
		indexes[i] = old.indexOf(nodes[i].Datacenter, nodes[i].Pod)
		if indexes[i] >= 0 {
			r.facts[i] = old.facts[indexes[i]]
		}
	}
	for i, from := range indexes {
		for j, to := range indexes {
			if from >= 0 && to >= 0 {
				r.pairs[i*len(nodes)+j] = old.pairs[from*before+to]
			}
		}
	}
}

// update applies the poll result of one node.
func (f *Fact) update(n *Node, now time.Time, maxAge time.Duration) {
	state, known := Unknown, f.Pod != ""
	// A failed query invalidates the previous answer, because a pod stays ready for a few seconds after
	// its process exits.
	answered := n.Answer != nil && n.Silence == "" && now.Sub(n.AnsweredAt) <= maxAge
	f.late = known && !n.AnsweredAt.After(f.AnsweredAt) && n.AnsweredAt.Before(now)
	switch {
	case n.Ready && answered:
		state = Up
	// A node that has just answered is not down, even if its machine's clock is ahead.
	case !n.Ready && (!answered || f.late && n.AnsweredAt.Before(n.ChangedAt)):
		state = Down
	}
	f.countOutages(n, state, now)
	if !known || state != f.State {
		f.State, f.Since = state, now
		// Use the time at which the pod became unready. With a previous pod, the node may have been down
		// even longer.
		if state == Down && !n.ChangedAt.IsZero() && n.ChangedAt.Before(now) {
			f.Since = n.ChangedAt
		}
	}
	if state != Up || n.UID != f.UID {
		f.back, f.wasBack = false, false // Reset now, because Update recomputes these only after Timing.Gap.
	}
	if n.UID != "" && !n.Terminating {
		f.GoneSince = time.Time{}
	} else if f.GoneSince.IsZero() {
		f.GoneSince = now
	}
	f.Deleted = nil
	if f.UID != "" && !f.Terminating && (n.UID != f.UID || n.Terminating) {
		f.Deleted = new(f.Node)
	}
	f.Node = *n
	if a := n.Answer; a != nil {
		f.HostID, f.Generation, f.Rack, f.tokens = a.HostID, a.Generation, a.Rack, a.Tokens
		if state == Up {
			f.Load = 0 // Only this process can vouch for its data: see locate.
		}
		if a.Version != f.version {
			major, _ := version(a.Version)
			f.version, f.Major = a.Version, int32(major)
		}
	} else if f.HostID == "" {
		f.HostID = n.RecordedHostID
	}
}

// countOutages updates f.Outages for a poll that finds the node in the given state.
func (f *Fact) countOutages(n *Node, state State, now time.Time) {
	hasOtherTemplate := n.Revision != "" && f.Revision != "" && n.Revision != f.Revision
	hasStayedUp := f.State == Up && now.Sub(f.Since) >= time.Hour
	if hasOtherTemplate || hasStayedUp {
		f.Outages = 0
	}

	switch {
	case n.UID != f.UID, n.Terminating:
		f.hasServed = state == Up
	case state == Up:
		f.hasServed = true
	case f.hasServed && !n.Ready && (state == Down || f.late): // A node whose sidecar fails still answers.
		f.Outages++
		f.hasServed = false
	}
}

// locate finds the current address of each node. Gossip also lists former addresses, for example just
// after a restart.
func (r *Ring) locate() {
	for i := range r.facts {
		a := r.facts[i].Answer
		if a == nil {
			continue
		}
		for j := range a.Gossip {
			row := &a.Gossip[j]
			if k := r.byHost(row.HostID, j); k >= 0 && row.Generation >= r.facts[k].Generation {
				f := &r.facts[k]
				f.Address, f.Generation, f.Formats = row.Address, row.Generation, row.Formats
				if row.Load > 0 && (k == i || f.State != Up) {
					f.Load = row.Load
				}
			}
		}
	}
}

func hostOf(f *Fact) string { return f.HostID }

// addressOf returns "" for a node that is not up, because another pod may have reused its address.
func addressOf(f *Fact) string {
	if !f.IsUp() {
		return ""
	}
	return f.Address
}

// index maps keys to node indexes. It returns nil for a small ring, where a scan is fast enough.
func (r *Ring) index(key func(*Fact) string) map[string]int {
	if !r.isLarge() {
		return nil
	}
	indexes := make(map[string]int, len(r.facts))
	for i := range r.facts {
		indexes[key(&r.facts[i])] = i
	}
	return indexes
}

// lookUp returns the index of the node whose key is want, or -1. It tries hint first.
func (r *Ring) lookUp(index map[string]int, key func(*Fact) string, want string, hint int) int {
	if want == "" {
		return -1
	}
	if hint < len(r.facts) && key(&r.facts[hint]) == want {
		return hint
	}
	if i, ok := index[want]; ok {
		return i
	}
	for i := range r.facts {
		if key(&r.facts[i]) == want {
			return i
		}
	}
	return -1
}

func (r *Ring) byHost(id string, hint int) int { return r.lookUp(r.hosts, hostOf, id, hint) }

func (r *Ring) byAddress(address string, hint int) int {
	return r.lookUp(r.addresses, addressOf, address, hint)
}

// nodesOf returns the indexes of a datacenter's nodes, or of all nodes if datacenter is "".
func (r *Ring) nodesOf(datacenter string) (indexes []int) {
	for i := range r.facts {
		if datacenter == "" || r.facts[i].Datacenter == datacenter {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// Formats returns the sorted SSTable formats in the ring.
func (r *Ring) Formats() []string {
	var all []string
	for i := range r.facts {
		all = append(all, r.facts[i].Formats...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
