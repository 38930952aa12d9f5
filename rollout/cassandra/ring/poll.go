package ring

import (
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Poll is what was found when all nodes were asked once.
type Poll struct {
	At time.Time
	// Nodes are the pods that the StatefulSets of all datacenters ought to have, those that do
	// not exist among them, in an order that does not change by itself.
	Nodes []Node
}

// Node is one pod, and what the Cassandra process in it said.
type Node struct {
	Datacenter, Pod string
	// UID of the pod, empty while there is none.
	UID types.UID
	// Terminating says that the pod is being deleted.
	Terminating bool
	// Ready is the condition of the pod, and ChangedAt since when it has been so; zero if that
	// is not known.
	Ready     bool
	ChangedAt time.Time
	// RecordedHostID identifies a node in gossip that has not answered this process yet.
	RecordedHostID string
	// Cordoned says that no pod can come back to the pod's machine.
	Cordoned bool
	// Answer is the newest that this pod gave, nil without any, and AnsweredAt when that was.
	// Nobody changes an Answer that was given to a Ring.
	Answer     *Answer
	AnsweredAt time.Time
	// Silence says in a few words why it did not answer last time, such as "connection refused".
	Silence string
}

// Values of Silence that have their own remedy.
const (
	// ConnectionClosed: the node accepts a connection, and ends it without an answer.
	ConnectionClosed = "it has closed the connection"
	// AuthUnavailable passes by itself.
	AuthUnavailable = "it cannot read system_auth right now"
)

// Answer is what one node says of itself and of the others, from its system tables.
type Answer struct {
	HostID string
	// Generation is the second in which the process started, by its own gossip row.
	Generation                        int64
	Datacenter, Rack, Version, Schema string
	// Tokens are decimal numbers. There are none with a partitioner that has other tokens.
	Tokens []string
	// Authenticator is the class, with or without its package; empty if nobody has to log in.
	Authenticator string
	// MaxHintWindow is for how long a node may be down and still get all writes from hints.
	MaxHintWindow time.Duration

	Gossip    []Gossip
	Inbound   []Inbound
	Outbound  []Outbound
	Hints     []Hints
	Streams   []Stream
	Keyspaces []Keyspace
	// Tables is nil if the node was not asked for them.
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

// Repairs tells whether a node takes part in a repair.
type Repairs int8

// Nodes are asked about repairs only during an upgrade.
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
	// Formats of its data files, from sstable_versions.
	Formats []string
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
	// Sent and Pending messages, and Attempts and Connects: attempts to connect, and those that
	// succeeded.
	Sent, Pending, Attempts, Connects int64
}

// Hints is a row of system_views.pending_hints: writes that are kept for a node.
type Hints struct {
	HostID string
	Oldest time.Time
}

// Stream is a row of system_views.streaming.
type Stream struct {
	// Operation such as Rebuild, and Status such as success.
	Operation, Status string
}

// Keyspace is a row of system_schema.keyspaces.
type Keyspace struct {
	Name string
	// Replication as it is stored: class, and a factor by datacenter or replication_factor.
	Replication map[string]string
}
