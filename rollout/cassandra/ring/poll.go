package ring

import (
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Poll is the result of querying every node once.
type Poll struct {
	At time.Time
	// Nodes lists the expected pods of all datacenters, including missing pods, in a stable order.
	Nodes []Node
}

// Node is a pod and the answer of its Cassandra process.
type Node struct {
	Datacenter, Pod string
	// UID is the pod's UID, or empty if the pod does not exist.
	UID types.UID
	// Revision identifies the pod's template.
	Revision string
	// Terminating is true if the pod is being deleted.
	Terminating bool
	// Ready is the pod's readiness. ChangedAt is when it last changed, or zero if unknown.
	Ready     bool
	ChangedAt time.Time
	// RecordedHostID is the host ID from the status. It identifies the node in gossip until the node answers.
	RecordedHostID string
	// Cordoned is true if the pod's machine accepts no new pods.
	Cordoned bool
	// Answer is the pod's latest answer, or nil, and AnsweredAt is its time. An Answer must not be
	// modified after it is passed to a Ring.
	Answer     *Answer
	AnsweredAt time.Time
	// Silence is a short reason why the last query failed, such as "connection refused".
	Silence string
}

// Values of Silence that have their own remedy.
const (
	// ConnectionClosed means that the node accepted a connection and closed it without answering.
	ConnectionClosed = "it has closed the connection"
	// AuthUnavailable is a temporary failure to read system_auth.
	AuthUnavailable = "it cannot read system_auth right now"
)

// Answer is one node's view of the ring, read from its system tables.
type Answer struct {
	HostID string
	// Generation is the gossip generation: the Unix time at which the process started.
	Generation                        int64
	Datacenter, Rack, Version, Schema string
	// Tokens are decimal numbers. The list is empty if the partitioner's tokens are not numeric.
	Tokens []string
	// Authenticator is the class name, with or without its package. Empty means no authentication.
	Authenticator string
	// MaxHintWindow is how long a node may be down and still get all missed writes from hints.
	MaxHintWindow time.Duration

	Gossip    []Gossip
	Inbound   []Inbound
	Outbound  []Outbound
	Hints     []Hints
	Streams   []Stream
	Keyspaces []Keyspace
	// Tables is nil if the schema was not read.
	Tables  *Tables
	Repairs Repairs
}

// Tables summarizes system_schema.tables and system_schema.columns. Names are keyspace.table.
type Tables struct {
	// Columns has a hash of the column names of each user table, and Hash covers them all. Unlike
	// the schema version, they can be compared across major versions.
	Columns map[string]uint64
	Hash    string
	// Bare lists the tables that have no columns.
	Bare []string
}

// Repairs indicates whether a node takes part in a repair.
type Repairs int8

// The repair states. Repairs are queried only during an upgrade.
const (
	RepairsUnknown Repairs = iota
	RepairsNone
	RepairsRunning
)

// Gossip is a row of system_views.gossip_info.
type Gossip struct {
	Address, HostID string
	Generation      int64
	// Status is the first word of status_with_port, such as NORMAL.
	Status string
	// Formats lists the node's SSTable formats, from sstable_versions.
	Formats []string
	// Load is the size of the node's SSTables in bytes, or 0 if unknown. Nodes refresh it once a minute.
	Load int64
}

// Inbound is a row of system_views.internode_inbound.
type Inbound struct {
	// Address of the sender.
	Address  string
	Received int64
}

// Outbound is a row of system_views.internode_outbound.
type Outbound struct {
	// Address of the receiver.
	Address string
	// Sent and Pending count messages. Attempts counts connection attempts, and Connects the successful ones.
	Sent, Pending, Attempts, Connects int64
}

// Hints is a row of system_views.pending_hints: writes that are kept for a node.
type Hints struct {
	HostID string
	Oldest time.Time
}

// Stream is a row of system_views.streaming.
type Stream struct {
	// Operation is a value such as "Rebuild", and Status a value such as "success".
	Operation, Status string
}

// Keyspace is a row of system_schema.keyspaces.
type Keyspace struct {
	Name string
	// Replication holds the class, and either replication_factor or a factor per datacenter.
	Replication map[string]string
}
