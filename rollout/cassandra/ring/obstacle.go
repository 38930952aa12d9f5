package ring

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Kind classifies an Obstacle.
type Kind string

// The kinds of obstacles, in the order in which they are checked.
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
	LoadUnknown    Kind = "LoadUnknown"
	DataMissing    Kind = "DataMissing"
)

// Obstacle is a reason why a node may not restart, or has not rejoined.
type Obstacle struct {
	Kind Kind
	// Short completes the words "waits for".
	Short string
	// Message describes the problem and its impact in one or two sentences.
	Message string
	// Remedy tells the user what to do. It is empty if waiting is enough.
	Remedy string
	// Lasting is true if waiting does not clear the obstacle.
	Lasting bool
	// IsFault is true if a node is running but cut off, unresponsive or misconfigured. Its template may
	// be the cause.
	IsFault bool
	// Since is when the obstacle arose, or zero if unknown.
	Since time.Time
	// Until is when it ends by itself, or zero if unknown.
	Until time.Time
	// Node is the node concerned, if any. Receiver is set if the messages of Node are not known to reach it.
	Node, Receiver v1alpha1.PodReference

	// restarting is the node whose restart waits, if probes can clear the obstacle.
	restarting *Fact
}

// Text returns the message followed by the remedy.
func (o *Obstacle) Text() string { return words.Join(" ", o.Message, o.Remedy) }

// Status returns o as the API has it.
func (o *Obstacle) Status() v1alpha1.RingObstacle {
	s := v1alpha1.RingObstacle{Type: string(o.Kind)}
	if o.Receiver.Name != "" {
		s.From, s.To, s.Broken = o.Node, o.Receiver, o.IsFault
	}
	return s
}

func (f *Fact) reference() v1alpha1.PodReference {
	return v1alpha1.PodReference{Name: f.Pod, Datacenter: f.Datacenter}
}

// since returns " since " followed by t, or "" if t is zero.
func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + words.Moment(t)
}

// Terms are the options for [Ring.Obstacle].
type Terms struct {
	// AllowUnavailable are keyspaces that may lose their quorum; "*" stands for all.
	AllowUnavailable []string
	// Asked is true if a user requested the restart. The node itself may then be down or cut off.
	Asked bool
	// Rollback is true if the node gets its old template. Its own faults are then ignored.
	Rollback bool
	// With lists the other pods of the rack that restart at the same time. They may be down already.
	With []string
	// TrustUnproven treats two nodes as connected unless messages between them are lost.
	TrustUnproven bool
}

// exceptions lists the faults that a health check ignores. A nil pointer ignores none.
type exceptions struct {
	// node is the index of a node that may be down or cut off, or -1. with marks further such nodes.
	node int
	with []bool
	// rollback and unproven mirror Terms.Rollback and Terms.TrustUnproven.
	rollback, unproven bool
}

func (e *exceptions) has(i int) bool { return e != nil && (i == e.node || e.with != nil && e.with[i]) }

// ifRollback returns e for a rollback, and nil otherwise. It is for faults that the old template may fix
// but a plain restart cannot.
func (e *exceptions) ifRollback() *exceptions {
	if !e.rollback {
		return nil
	}
	return e
}

// Obstacle returns the reason why a node may not restart now, or nil. An unknown node may not restart.
func (r *Ring) Obstacle(datacenter, pod string, terms Terms) *Obstacle {
	at := r.indexOf(datacenter, pod)
	if at < 0 {
		return notPolled(datacenter, pod)
	}
	f, except := &r.facts[at], &exceptions{node: -1, rollback: terms.Rollback, unproven: terms.TrustUnproven}
	if o := f.whyBare(); o != nil {
		return o
	}
	if terms.Asked || terms.Rollback {
		except.node = at
	}
	if len(terms.With) > 0 {
		except.with = make([]bool, len(r.facts))
		for i := range r.facts {
			except.with[i] = r.facts[i].Datacenter == datacenter && slices.Contains(terms.With, r.facts[i].Pod)
		}
	}
	o := r.whyUnhealthy(except)
	if o == nil {
		o = r.whyQuorumLost(at, terms.AllowUnavailable)
	}
	// Skip this check for the rollback of an unresponsive node, whose tokens may be unknown. Its rack
	// passed the check earlier.
	if o == nil && len(terms.With) > 0 && (f.IsUp() || !terms.Rollback) {
		o = r.WhyNotRack(f)
	}
	if o == nil {
		o = r.whyUnproven(f, except)
	}
	if o == nil {
		o = f.Obstacle()
	}
	return o
}

// Obstacle returns a known reason why the node would not come back from a restart, or nil.
func (f *Fact) Obstacle() *Obstacle {
	if o := f.whyBare(); o != nil || !f.Cordoned {
		return o
	}
	return &Obstacle{
		Kind: MachineDrained, Node: f.reference(), Short: "the machine of " + f.Pod + " to take pods again",
		Message: fmt.Sprintf("The machine of %s is cordoned, so a new pod with a volume there would not start.", f.Name()),
		Remedy:  "Run kubectl uncordon, or move the node first.",
	}
}

// notPolled returns the obstacle for a node that was not in the latest poll.
func notPolled(datacenter, pod string) *Obstacle {
	return &Obstacle{
		Kind: NodeUnknown, Node: v1alpha1.PodReference{Name: pod, Datacenter: datacenter},
		Short: pod + " to answer", Message: fmt.Sprintf("Weir has not heard from %s (%s) yet.", pod, datacenter),
	}
}

// Late returns an obstacle if any other node counts as up but has not answered since the previous poll.
// No restart may begin then, because a pod stays ready for most of a minute after its machine dies. A
// node that is merely slow answers by the next poll.
func (r *Ring) Late(datacenter, pod string) *Obstacle {
	f := r.first(nil, func(f *Fact) bool {
		return f.State == Up && f.late && (f.Pod != pod || f.Datacenter != datacenter)
	})
	if f == nil {
		return nil
	}
	return &Obstacle{
		Kind: NodeUnknown, Node: f.reference(), Short: f.Name() + " to answer", Since: f.AnsweredAt,
		Message: fmt.Sprintf("%s has not answered%s. Weir will ask again.", f.Name(), since(f.AnsweredAt)),
	}
}

// WhyUnhealthy returns the reason why the ring is unhealthy, or nil. The node at index except may be
// down or cut off; pass -1 for none.
func (r *Ring) WhyUnhealthy(except int) *Obstacle { return r.whyUnhealthy(&exceptions{node: except}) }

func (r *Ring) whyUnhealthy(except *exceptions) *Obstacle {
	for _, check := range [...]func(*Ring, *exceptions) *Obstacle{
		(*Ring).whyDown, (*Ring).whyUnknown, (*Ring).whyMisnamed, (*Ring).whyTooOld, (*Ring).whyGossip,
		(*Ring).whyCut, (*Ring).whySchema, (*Ring).whyStreams, (*Ring).whyHints,
	} {
		if o := check(r, except); o != nil {
			return o
		}
	}
	return nil
}

// names returns the names of the matching nodes that are not excepted.
func (r *Ring) names(except *exceptions, is func(*Fact) bool) []string {
	var names []string
	for i := range r.facts {
		if !except.has(i) && is(&r.facts[i]) {
			names = append(names, r.facts[i].Name())
		}
	}
	return names
}

// first returns the first matching node that is not excepted, or nil.
func (r *Ring) first(except *exceptions, is func(*Fact) bool) *Fact {
	for i := range r.facts {
		if f := &r.facts[i]; !except.has(i) && is(f) {
			return f
		}
	}
	return nil
}

func (r *Ring) whyDown(except *exceptions) *Obstacle {
	down := func(f *Fact) bool { return f.State == Down }
	f := r.first(except, down)
	if f == nil {
		return nil
	}
	names := r.names(except, down)
	o := &Obstacle{Kind: NodeDown, Node: f.reference(), Short: words.List(names, 2) + " to be up", Since: f.Since}
	if len(names) == 1 {
		o.Message = fmt.Sprintf("%s is down%s: its pod is not ready, and it does not answer%s.", f.Name(), since(f.Since), words.Because(f.Silence))
		return o
	}
	o.Message = fmt.Sprintf("%d nodes are down: %s.", len(names), words.List(names, 5))
	return o
}

func (r *Ring) whyUnknown(except *exceptions) *Obstacle {
	f := r.first(except, func(f *Fact) bool { return f.State == Unknown })
	if f == nil {
		return nil
	}
	return r.unknownObstacle(f)
}

// unknownObstacle returns the obstacle for a node in state Unknown.
func (r *Ring) unknownObstacle(f *Fact) *Obstacle {
	o := &Obstacle{Kind: NodeUnknown, Node: f.reference(), Short: f.Name() + " to answer", Since: f.Since}
	if f.Ready {
		o.Message = fmt.Sprintf("The pod of %s is ready, but Cassandra in it has not answered%s%s.", f.Name(), since(f.AnsweredAt), words.Because(f.Silence))
		if f.Silence == AuthUnavailable {
			return o
		}
		o.Remedy, o.IsFault = "Check that Weir can reach its CQL port.", r.at.Sub(f.Since) >= r.timing.Answer
		if f.Silence == ConnectionClosed {
			o.Remedy += " If the nodes require TLS from clients, set spec.cql.tls."
		}
		return o
	}
	o.Message = fmt.Sprintf("The pod of %s is not ready any more, and it is not clear yet whether Cassandra is down.", f.Name())
	return o
}

// whyMisnamed finds a node whose datacenter name differs from the spec. The name is needed to look up
// replication factors, so only a rollback is exempt.
func (r *Ring) whyMisnamed(except *exceptions) *Obstacle {
	f := r.first(except.ifRollback(), func(f *Fact) bool { return f.State == Up && f.Answer.Datacenter != f.Datacenter })
	if f == nil {
		return nil
	}
	return &Obstacle{
		Kind: WrongName, Node: f.reference(), Lasting: true, IsFault: true, Short: "the datacenter's right name",
		Message: fmt.Sprintf("%s says that its datacenter is %q.", f.Name(), f.Answer.Datacenter),
		Remedy:  fmt.Sprintf("Use that name instead of %q in spec.datacenters.", f.Datacenter),
	}
}

// IsAccountedFor reports whether the ring is known to have no members but the pods that were polled.
func (r *Ring) IsAccountedFor() bool {
	return r.first(nil, (*Fact).IsUp) != nil && r.whyGossip(&exceptions{node: -1}) == nil
}

// LacksMember reports whether gossip lists a node that has joined the ring, but has never answered a poll.
func (r *Ring) LacksMember() bool {
	f := r.first(nil, (*Fact).IsUp)
	return f != nil && slices.ContainsFunc(f.Answer.Gossip, func(g Gossip) bool {
		return (g.Status == "NORMAL" || g.Status == "shutdown") && r.byHost(g.HostID, 0) < 0
	})
}

// whyGossip finds nodes that join, leave or move, and those outside of the StatefulSets.
func (r *Ring) whyGossip(except *exceptions) *Obstacle {
	assumed := "" // The host ID assumed for the excepted node.
	for i := range r.facts {
		f := &r.facts[i]
		if except.has(i) && len(r.facts) > 1 || f.State != Up { // A single node is the only source of gossip.
			continue
		}
		for j := range f.Answer.Gossip {
			row := &f.Answer.Gossip[j]
			if row.HostID == "" || row.Status == "LEFT" || row.Status == "removed" {
				continue // A client, or a node that has left.
			}
			k := r.byHost(row.HostID, j)
			switch {
			case k < 0 && except.rollback && row.HostID == r.facts[except.node].RecordedHostID:
				// The new template hid the node's volume, so this row has its former host ID.
			case k < 0 && (assumed == "" || assumed == row.HostID) && r.isUnidentified(except.node, f.Answer):
				// Assume that this row is the excepted node. If not, that node is outside the ring and
				// its restart loses no replica.
				assumed = row.HostID
			case k < 0:
				return &Obstacle{
					Kind: ForeignNode, Lasting: true, Short: "the node at " + row.Address + " to belong to a datacenter",
					Message: fmt.Sprintf("The ring has a node with the host ID %s at %s, which belongs to no pod of spec.datacenters.", row.HostID, row.Address),
					Remedy:  "Select its StatefulSet in spec.datacenters, or run nodetool removenode if it is gone for good.",
				}
			case except.has(k) || row.Status == "NORMAL" || row.Generation < r.facts[k].Generation:
			default:
				return &Obstacle{
					Kind: NodeMoving, Node: r.facts[k].reference(), Short: r.facts[k].Name() + " to be a normal node",
					Message: fmt.Sprintf("%s sees %s as %s, not as NORMAL.", f.Name(), r.facts[k].Name(), row.Status),
				}
			}
		}
	}
	return nil
}

// isUnidentified reports whether a node is not up and cannot be matched to a row in other's gossip. This
// happens if it has never answered, or has not since it lost its volume.
func (r *Ring) isUnidentified(at int, other *Answer) bool {
	if at < 0 || r.facts[at].State == Up {
		return false
	}
	id := r.facts[at].HostID
	return id == "" || !slices.ContainsFunc(other.Gossip, func(g Gossip) bool { return g.HostID == id })
}

// whySchema compares nodes of the same major version: 4.1 and 5.0 never agree on a schema version.
func (r *Ring) whySchema(except *exceptions) *Obstacle {
	for i := range r.facts {
		f := &r.facts[i]
		if except.has(i) || f.State != Up {
			continue
		}
		if one := r.first(except, func(o *Fact) bool { return o.State == Up && o.Major == f.Major }); one.Answer.Schema != f.Answer.Schema {
			return &Obstacle{
				Kind: SchemaDiffers, Node: f.reference(), Short: "all nodes to have one schema",
				Message: fmt.Sprintf("%s and %s have different versions of the schema.", one.Name(), f.Name()),
				Remedy:  "If this persists, run nodetool describecluster, then nodetool reloadlocalschema on the nodes that differ.",
			}
		}
	}
	return nil
}

// whyStreams finds a node that is streaming data. It ignores repairs, which many rings run continuously.
func (r *Ring) whyStreams(except *exceptions) *Obstacle {
	for i := range r.facts {
		f := &r.facts[i]
		if except.has(i) || f.State != Up {
			continue
		}
		for _, s := range f.Answer.Streams {
			if s.isRunning() && !s.isRepair() {
				return &Obstacle{
					Kind: Streaming, Node: f.reference(), Short: f.Name() + " to finish streaming",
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

// whyHints finds a node that has missed writes. It ignores recent hints, which are normal under load,
// and hints for removed nodes, which stay forever.
func (r *Ring) whyHints(except *exceptions) *Obstacle {
	for i := range r.facts {
		f := &r.facts[i]
		if except.has(i) || f.State != Up {
			continue
		}
		for j := range f.Answer.Hints {
			h := &f.Answer.Hints[j]
			if k := r.byHost(h.HostID, i); k >= 0 && !except.has(k) && r.at.Sub(h.Oldest) > r.timing.Hints {
				return &Obstacle{
					Kind: HintsPending, Node: r.facts[k].reference(), Short: r.facts[k].Name() + " to get its missed writes",
					Message: fmt.Sprintf("%s still has writes for %s from %s.", f.Name(), r.facts[k].Name(), words.Moment(h.Oldest)),
				}
			}
		}
	}
	return nil
}
