package ring

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/rollout/words"
)

// Kind of an obstacle.
type Kind string

// The kinds, in the order in which they are looked for.
const (
	BareTable      Kind = "TableWithoutColumns"
	NodeDown       Kind = "NodeDown"
	NodeUnknown    Kind = "NodeUnknown"
	WrongName      Kind = "WrongDatacenterName"
	OldVersion     Kind = "OldVersion"
	ForeignNode    Kind = "ForeignNode"
	NodeMoving     Kind = "NodeNotNormal"
	NotConnected   Kind = "NotConnected"
	SchemaDiffers  Kind = "SchemaDiffers"
	Streaming      Kind = "Streaming"
	HintsPending   Kind = "HintsPending"
	QuorumLost     Kind = "QuorumLost"
	MachineDrained Kind = "MachineCordoned"
	Repairing      Kind = "Repairing"
	WrongHost      Kind = "OtherHostID"
)

// Obstacle is why a node may not restart now, or is not yet back.
type Obstacle struct {
	Kind Kind
	// Short completes the words "waits for".
	Short string
	// Message is one or two whole sentences: what is so, and why that matters.
	Message string
	// Remedy is what a person can do; empty where waiting is enough.
	Remedy string
	// Lasting says that waiting does not mend it.
	Lasting bool
	// Since when it has been so, zero if that is not known.
	Since time.Time
}

// Text is the message with its remedy.
func (o *Obstacle) Text() string {
	if o.Remedy == "" {
		return o.Message
	}
	return o.Message + " " + o.Remedy
}

// Terms are what an operator has settled.
type Terms struct {
	// AllowUnavailable are keyspaces that may lose their quorum; "*" stands for all.
	AllowUnavailable []string
	// Asked says that a person has named this node, which may be down or cut off itself.
	Asked bool
}

// Obstacle is why a node may not restart now, nil if it may. A node that is not known may not.
func (r *Ring) Obstacle(datacenter, pod string, terms Terms) *Obstacle {
	at := slices.IndexFunc(r.facts, func(f Fact) bool { return f.Pod == pod && f.Datacenter == datacenter })
	if at < 0 {
		return unheard(datacenter, pod)
	}
	if o := r.facts[at].whyBare(); o != nil {
		return o
	}
	except := -1
	if terms.Asked {
		except = at
	}
	if o := r.Illness(except); o != nil {
		return o
	}
	if o := r.whyQuorumSuffers(at, terms.AllowUnavailable); o != nil {
		return o
	}
	if f := &r.facts[at]; f.Cordoned {
		return &Obstacle{
			Kind: MachineDrained, Short: "the machine of " + f.Pod + " to take pods again",
			Message: fmt.Sprintf("The machine of %s is cordoned, so a new pod with a volume there would not start.", f.Name()),
			Remedy:  "Run kubectl uncordon, or move the node first.",
		}
	}
	return nil
}

// unheard says that nothing is known of a node.
func unheard(datacenter, pod string) *Obstacle {
	return &Obstacle{Kind: NodeUnknown, Short: pod + " to answer", Message: fmt.Sprintf("Weir has not heard from %s (%s) yet.", pod, datacenter)}
}

// Late is a node that is up as far as is known, and has not answered since the poll before; nil if
// there is none. The pod of a machine that has died is ready for most of a minute, so no restart
// begins then. One that is only slow has answered by the next poll. The node with that pod does not
// count.
func (r *Ring) Late(datacenter, pod string) *Obstacle {
	f := r.first(-1, func(f *Fact) bool {
		return f.State == Up && f.late && (f.Pod != pod || f.Datacenter != datacenter)
	})
	if f == nil {
		return nil
	}
	return &Obstacle{
		Kind: NodeUnknown, Short: f.Name() + " to answer", Since: f.AnsweredAt,
		Message: fmt.Sprintf("%s has not answered%s. Weir will ask again.", f.Name(), words.Since(f.AnsweredAt)),
	}
}

// Illness is why the ring is not healthy, nil if it is. The node at except, if that is not
// negative, may itself be down or cut off.
func (r *Ring) Illness(except int) *Obstacle {
	for _, look := range [...]func(int) *Obstacle{
		r.whyDown, r.whyUnknown, r.whyMisnamed, r.whyTooOld, r.whyGossip, r.whyCut, r.whySchema, r.whyStreams, r.whyHints,
	} {
		if o := look(except); o != nil {
			return o
		}
	}
	return nil
}

// names of the nodes for which something is so, but for the one at except.
func (r *Ring) names(except int, is func(*Fact) bool) []string {
	var names []string
	for i := range r.facts {
		if i != except && is(&r.facts[i]) {
			names = append(names, r.facts[i].Name())
		}
	}
	return names
}

// first is the first node for which something is so, nil if there is none.
func (r *Ring) first(except int, is func(*Fact) bool) *Fact {
	for i := range r.facts {
		if f := &r.facts[i]; i != except && is(f) {
			return f
		}
	}
	return nil
}

func (r *Ring) whyDown(except int) *Obstacle {
	down := func(f *Fact) bool { return f.State == Down }
	f := r.first(except, down)
	if f == nil {
		return nil
	}
	names := r.names(except, down)
	o := &Obstacle{Kind: NodeDown, Short: words.List(names, 2) + " to be up", Since: f.Since}
	if len(names) == 1 {
		o.Message = fmt.Sprintf("%s is down%s: its pod is not ready, and it does not answer%s.", f.Name(), words.Since(f.Since), words.Because(f.Silence))
		return o
	}
	o.Message = fmt.Sprintf("%s nodes are down: %s.", strconv.Itoa(len(names)), words.List(names, 5))
	return o
}

func (r *Ring) whyUnknown(except int) *Obstacle {
	f := r.first(except, func(f *Fact) bool { return f.State == Unknown })
	if f == nil {
		return nil
	}
	return r.sayUnknown(f)
}

// sayUnknown says why nobody knows whether a node is up.
func (r *Ring) sayUnknown(f *Fact) *Obstacle {
	o := &Obstacle{Kind: NodeUnknown, Short: f.Name() + " to answer", Since: f.Since}
	if f.Ready {
		o.Message = fmt.Sprintf("The pod of %s is ready, but Cassandra in it has not answered%s%s.", f.Name(), words.Since(f.AnsweredAt), words.Because(f.Silence))
		o.Remedy = "Check that Weir can reach its CQL port and that Weir's role may read system_views."
		return o
	}
	o.Message = fmt.Sprintf("The pod of %s is not ready any more, and it is not clear yet whether Cassandra is down.", f.Name())
	return o
}

// whyMisnamed looks at every node that is up: without the right name nobody knows which keyspaces
// have data there.
func (r *Ring) whyMisnamed(int) *Obstacle {
	f := r.first(-1, func(f *Fact) bool { return f.State == Up && f.Answer.Datacenter != f.Datacenter })
	if f == nil {
		return nil
	}
	return &Obstacle{
		Kind: WrongName, Lasting: true, Short: "the datacenter's right name",
		Message: fmt.Sprintf("%s says that its datacenter is %q.", f.Name(), f.Answer.Datacenter),
		Remedy:  fmt.Sprintf("Use that name instead of %q in spec.datacenters.", f.Datacenter),
	}
}

// IsAccountedFor reports whether the ring is known to have no members but the pods that were polled.
func (r *Ring) IsAccountedFor() bool {
	return r.first(-1, (*Fact).IsUp) != nil && r.whyGossip(-1) == nil
}

// whyGossip finds nodes that join, leave or move, and those outside of the StatefulSets.
func (r *Ring) whyGossip(except int) *Obstacle {
	assumed := "" // The host ID that is taken for that of the node at except.
	for i := range r.facts {
		f := &r.facts[i]
		if i == except && len(r.facts) > 1 || f.State != Up { // A lone node is the only witness.
			continue
		}
		for j := range f.Answer.Gossip {
			row := &f.Answer.Gossip[j]
			if row.HostID == "" || row.Status == "LEFT" || row.Status == "removed" {
				continue // A client, or a node that has left.
			}
			k := r.byHost(row.HostID, j)
			switch {
			case k < 0 && (assumed == "" || assumed == row.HostID) && r.isUnidentified(except, f.Answer):
				// If that is wrong, the node is not a member of the ring, and its restart costs no replica.
				assumed = row.HostID
			case k < 0:
				return &Obstacle{
					Kind: ForeignNode, Lasting: true, Short: "the node at " + row.Address + " to belong to a datacenter",
					Message: fmt.Sprintf("The ring has a node with the host ID %s at %s, which belongs to no pod of spec.datacenters.", row.HostID, row.Address),
					Remedy:  "Select its StatefulSet in spec.datacenters, or run nodetool removenode if it is gone for good.",
				}
			case k == except || row.Status == "NORMAL" || row.Generation < r.facts[k].Generation:
			default:
				return &Obstacle{
					Kind: NodeMoving, Short: r.facts[k].Name() + " to be a normal node",
					Message: fmt.Sprintf("%s sees %s as %s, not as NORMAL.", f.Name(), r.facts[k].Name(), row.Status),
				}
			}
		}
	}
	return nil
}

// isUnidentified reports whether a node is silent and has no known host ID in the gossip of another:
// it has never answered, or not since it lost its volume.
func (r *Ring) isUnidentified(at int, other *Answer) bool {
	if at < 0 || r.facts[at].State == Up {
		return false
	}
	id := r.facts[at].HostID
	return id == "" || !slices.ContainsFunc(other.Gossip, func(g Gossip) bool { return g.HostID == id })
}

// whyCut finds a pair of nodes that are not known to be connected; one that is broken first.
func (r *Ring) whyCut(except int) *Obstacle {
	i, j := r.cut(except, func(int) bool { return true })
	if i < 0 {
		return nil
	}
	return r.sayCut(i, j)
}

// cut finds a pair, of nodes that count, which is broken or else unproven; -1 for none.
func (r *Ring) cut(except int, counts func(int) bool) (from, to int) {
	from, to = -1, -1
	for i := range r.facts {
		if i == except || !counts(i) {
			continue
		}
		for j := range r.facts {
			if i == j || j == except || !counts(j) {
				continue
			}
			switch r.link(i, j) {
			case Broken:
				return i, j
			case Unproven:
				if from < 0 {
					from, to = i, j
				}
			default:
			}
		}
	}
	return from, to
}

// sayCut says that messages from one node do not reach another, as far as is known.
func (r *Ring) sayCut(i, j int) *Obstacle {
	from, to, p := &r.facts[i], &r.facts[j], &r.pairs[i*len(r.facts)+j]
	o := &Obstacle{Kind: NotConnected, Short: from.Name() + " and " + to.Name() + " to connect", Since: p.heardAt}
	if r.link(i, j) != Broken {
		o.Message = fmt.Sprintf("It is not known yet whether messages from %s reach %s: none were counted so far.", from.Name(), to.Name())
		return o
	}
	sent := "although it tried to connect"
	if p.unheard > 0 {
		sent = "although it sent " + words.Count(int32(min(p.unheard, 1e9)), "message")
	}
	o.Message = fmt.Sprintf("%s has received nothing from %s since %s, %s. Gossip may report both as UN, since it learns that from other nodes.",
		to.Name(), from.Name(), words.Clock(p.heardAt), sent)
	o.Remedy = "Check the network between them, on port 7000 or 7001."
	return o
}

// whySchema compares nodes of the same major version: 4.1 and 5.0 never agree on a schema version.
func (r *Ring) whySchema(except int) *Obstacle {
	for i := range r.facts {
		f := &r.facts[i]
		if i == except || f.State != Up {
			continue
		}
		if one := r.first(except, func(o *Fact) bool { return o.State == Up && o.Major == f.Major }); one.Answer.Schema != f.Answer.Schema {
			return &Obstacle{
				Kind: SchemaDiffers, Short: "all nodes to have one schema",
				Message: fmt.Sprintf("%s and %s have different versions of the schema.", one.Name(), f.Name()),
				Remedy:  "If this persists, run nodetool describecluster, then nodetool reloadlocalschema on the nodes that differ.",
			}
		}
	}
	return nil
}

// whyStreams finds nodes that give data to others, or get them. Many rings always repair, so
// that does not count.
func (r *Ring) whyStreams(except int) *Obstacle {
	for i := range r.facts {
		f := &r.facts[i]
		if i == except || f.State != Up {
			continue
		}
		for _, s := range f.Answer.Streams {
			if s.isRunning() && !s.isRepair() {
				return &Obstacle{
					Kind: Streaming, Short: f.Name() + " to finish streaming",
					Message: fmt.Sprintf("%s is streaming data (%s). A restart would interrupt the stream.", f.Name(), s.Operation),
				}
			}
		}
	}
	return nil
}

func (s Stream) isRunning() bool { return s.Status != "success" && s.Status != "failure" }
func (s Stream) isRepair() bool  { return strings.EqualFold(s.Operation, "Repair") }

// OrphanedHints lists the host IDs that nodes keep hints for, but that are not in the ring.
func (r *Ring) OrphanedHints() []string {
	var hosts []string
	for i := range r.facts {
		if r.facts[i].State != Up {
			return nil // The hints may be for this node.
		}
		for _, h := range r.facts[i].Answer.Hints {
			if r.byHost(h.HostID, i) < 0 && !slices.Contains(hosts, h.HostID) {
				hosts = append(hosts, h.HostID)
			}
		}
	}
	return hosts
}

// whyHints finds nodes that have not got all writes. A ring under load always has young hints;
// those for a node that has left the ring stay for ever.
func (r *Ring) whyHints(except int) *Obstacle {
	for i := range r.facts {
		f := &r.facts[i]
		if i == except || f.State != Up {
			continue
		}
		for j := range f.Answer.Hints {
			h := &f.Answer.Hints[j]
			if k := r.byHost(h.HostID, i); k >= 0 && k != except && r.at.Sub(h.Oldest) > r.timing.Hints {
				return &Obstacle{
					Kind: HintsPending, Short: r.facts[k].Name() + " to get its missed writes",
					Message: fmt.Sprintf("%s still has writes for %s from %s.", f.Name(), r.facts[k].Name(), words.Clock(h.Oldest)),
				}
			}
		}
	}
	return nil
}
