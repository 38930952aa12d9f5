package ring

import (
	"math"
	"slices"
	"strings"
	"time"
)

// Timing says how long facts last.
type Timing struct {
	// Answer is how old an answer may be before nobody knows whether its node is up.
	Answer time.Duration
	// Gap is the least time between two polls that are compared.
	Gap time.Duration
	// Quiet is the least time for which a pair counts as before while it has nothing to say.
	// Large rings have more.
	Quiet time.Duration
	// Proof is for how long a sender has to get rid of its messages to count as connected with a
	// receiver that does not count them.
	Proof time.Duration
	// Hints is how old those may be that a healthy ring has under load.
	Hints time.Duration
	// Return is how long after a node's return the others may go on writing hints for it.
	Return time.Duration
}

// Normal is the timing outside of tests.
var Normal = Timing{Answer: 30 * time.Second, Gap: 5 * time.Second, Quiet: time.Minute, Proof: time.Minute, Hints: 2 * time.Minute, Return: 30 * time.Second}

// State says whether a node is up.
type State int8

// The states of a node. Unknown is never as good as Up.
const (
	Unknown State = iota
	Up
	Down
)

// Fact is what is known of one node.
type Fact struct {
	Node
	State State
	// Since when it has been in this state, as far as that is known.
	Since time.Time
	// GoneSince is the first poll at which its pod was terminating or missing; zero if it is neither.
	GoneSince time.Time
	// HostID, Address and Generation that it had last, also of a node that is down.
	HostID, Address string
	Generation      int64
	// Rack and tokens that it has reported last.
	Rack   string
	tokens []string
	// Formats of the data files that it has.
	Formats []string
	// Major is the major part of the version that it last reported, 0 if it never has.
	Major   int32
	version string

	// late says that it has answered nothing since the poll before: it is slow, or has just died.
	late bool
	// back says that it was back in the newest poll, and wasBack in the one before, too.
	back, wasBack bool
}

// IsUp reports whether the node is known to be up.
func (f *Fact) IsUp() bool { return f != nil && f.State == Up }

// IsServingUnready reports whether the node answers although its pod is not ready.
func (f *Fact) IsServingUnready() bool { return f.State == Unknown && !f.Ready }

// Name is how people tell the node from those of other datacenters.
func (f *Fact) Name() string { return f.Pod + " (" + f.Datacenter + ")" }

// sharesRack reports whether two nodes are in the same rack of the same datacenter.
func (f *Fact) sharesRack(other *Fact) bool {
	return f.Rack == other.Rack && f.Datacenter == other.Datacenter
}

// smallRing is the most nodes of which all pairs exchange gossip within a minute.
const smallRing = 12

// isLarge reports whether it would take too long to wait for a message between every two nodes.
func (r *Ring) isLarge() bool { return len(r.facts) > smallRing }

// Ring is what is known of all nodes.
type Ring struct {
	timing Timing
	at     time.Time
	facts  []Fact
	// pairs has what is known of the messages from node i to node j, at i*len(facts)+j.
	pairs    []pair
	counters []counters
	// hosts and addresses index the nodes of a large ring.
	hosts, addresses map[string]int
	// comparedAt is when the newest poll was compared with the one before.
	comparedAt time.Time
	// quiet is for how long a pair counts as before while nothing is sent.
	quiet time.Duration
	// outdated is that long before the newest poll.
	outdated time.Time
}

// New is a ring of which nothing is known.
func New(timing Timing) *Ring { return &Ring{timing: timing} }

// At is when the newest poll was.
func (r *Ring) At() time.Time { return r.at }

// Facts are what is known of the nodes, in the order of the newest poll. They are not to be
// changed.
func (r *Ring) Facts() []Fact { return r.facts }

// Find is what is known of the node with a pod, nil for nothing.
func (r *Ring) Find(datacenter, pod string) *Fact {
	if i := r.place(datacenter, pod); i >= 0 {
		return &r.facts[i]
	}
	return nil
}

// place is the index of the node with a pod, or -1.
func (r *Ring) place(datacenter, pod string) int {
	for i := range r.facts {
		if f := &r.facts[i]; f.Pod == pod && f.Datacenter == datacenter {
			return i
		}
	}
	return -1
}

// Hear takes note of a poll.
func (r *Ring) Hear(poll Poll) {
	r.at = poll.At
	r.arrange(poll.Nodes)
	r.outdated = r.at.Add(-r.quiet)
	for i := range r.facts {
		r.facts[i].hear(&poll.Nodes[i], poll.At, r.timing.Answer)
	}
	r.hosts = r.index(hostOf)
	r.locate()
	r.addresses = r.index(addressOf)
	r.connect()
	if poll.At.Sub(r.comparedAt) >= r.timing.Gap {
		r.comparedAt = poll.At
		for i := range r.facts {
			f := &r.facts[i]
			_, lack := r.awaited(i)
			f.wasBack, f.back = f.back, lack == ""
		}
	}
}

// arrange gives every node of a poll the place that it has there, with what was known of it.
func (r *Ring) arrange(nodes []Node) {
	if slices.EqualFunc(r.facts, nodes, func(f Fact, n Node) bool { return f.Pod == n.Pod && f.Datacenter == n.Datacenter }) {
		return
	}
	old, before := *r, len(r.facts)
	r.facts, r.pairs = make([]Fact, len(nodes)), make([]pair, len(nodes)*len(nodes))
	r.counters = make([]counters, len(r.pairs))
	// In that time nearly all pairs of a ring exchange gossip.
	n := float64(len(nodes))
	r.quiet = max(r.timing.Quiet, time.Duration(n*math.Log(10*n)*float64(time.Second)))
	places := make([]int, len(nodes))
	for i := range nodes {
		places[i] = slices.IndexFunc(old.facts, func(f Fact) bool { return f.Pod == nodes[i].Pod && f.Datacenter == nodes[i].Datacenter })
		if places[i] >= 0 {
			r.facts[i] = old.facts[places[i]]
		}
	}
	for i, from := range places {
		for j, to := range places {
			if from >= 0 && to >= 0 {
				r.pairs[i*len(nodes)+j] = old.pairs[from*before+to]
			}
		}
	}
}

// hear takes note of what one node said.
func (f *Fact) hear(n *Node, now time.Time, patience time.Duration) {
	state, known := Unknown, f.Pod != ""
	// A question that has failed since outdates an answer: the pod of a process that has just ended is
	// ready for some seconds more.
	answered := n.Answer != nil && n.Silence == "" && now.Sub(n.AnsweredAt) <= patience
	f.late = known && !n.AnsweredAt.After(f.AnsweredAt) && n.AnsweredAt.Before(now)
	switch {
	case n.Ready && answered:
		state = Up
	// Who has answered just now is not down, whatever the clock of its machine says.
	case !n.Ready && (!answered || f.late && n.AnsweredAt.Before(n.ChangedAt)):
		state = Down
	}
	if !known || state != f.State {
		f.State, f.Since = state, now
		// A pod says since when it has not been ready; the one before it may have been so longer.
		if state == Down && !n.ChangedAt.IsZero() && n.ChangedAt.Before(now) {
			f.Since = n.ChangedAt
		}
	}
	if state != Up || n.UID != f.UID {
		f.back, f.wasBack = false, false // At once: Hear judges this only after a gap.
	}
	if n.UID != "" && !n.Terminating {
		f.GoneSince = time.Time{}
	} else if f.GoneSince.IsZero() {
		f.GoneSince = now
	}
	f.Node = *n
	if a := n.Answer; a != nil {
		f.HostID, f.Generation, f.Rack, f.tokens = a.HostID, a.Generation, a.Rack, a.Tokens
		if a.Version != f.version {
			major, _ := version(a.Version)
			f.version, f.Major = a.Version, int32(major)
		}
	} else if f.HostID == "" {
		f.HostID = n.RecordedHostID
	}
}

// locate finds the newest address of each node. Gossip goes on listing former ones, also for
// some seconds after a restart.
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
			}
		}
	}
}

func hostOf(f *Fact) string { return f.HostID }

// addressOf leaves out nodes that are not up: another pod may have their address by now.
func addressOf(f *Fact) string {
	if !f.IsUp() {
		return ""
	}
	return f.Address
}

// index maps a key to the place of its node. A small ring needs none.
func (r *Ring) index(key func(*Fact) string) map[string]int {
	if !r.isLarge() {
		return nil
	}
	places := make(map[string]int, len(r.facts))
	for i := range r.facts {
		places[key(&r.facts[i])] = i
	}
	return places
}

// lookUp returns the place of the node with a key, which may be hint, or -1.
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

// nodesOf returns the places of the nodes of a datacenter, or of all nodes if its name is empty.
func (r *Ring) nodesOf(datacenter string) (places []int) {
	for i := range r.facts {
		if datacenter == "" || r.facts[i].Datacenter == datacenter {
			places = append(places, i)
		}
	}
	return places
}

// Formats of the data files in the ring, sorted.
func (r *Ring) Formats() []string {
	var all []string
	for i := range r.facts {
		for _, format := range r.facts[i].Formats {
			if !slices.Contains(all, format) {
				all = append(all, format)
			}
		}
	}
	slices.SortFunc(all, strings.Compare)
	return all
}
