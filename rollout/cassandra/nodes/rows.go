package nodes

import (
	"context"
	"errors"
	"fmt"
	"net"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// rows holds the contents of a node's system tables.
type rows struct {
	Local     local
	Gossip    []gossip
	Inbound   []ring.Inbound
	Outbound  []ring.Outbound
	Hints     []ring.Hints
	Streams   []ring.Stream
	Settings  map[string]string
	Keyspaces []ring.Keyspace
}

// local is system.local: the node itself.
type local struct {
	HostID, Datacenter, Rack, Version, Schema string
	Generation                                int32
	Partitioner                               string
	Tokens                                    []string
}

// gossip is a row of system_views.gossip_info: a node, a former address of one, or a
// client that takes part in gossip.
type gossip struct {
	Address                                                    net.IP
	Generation                                                 int32
	HostID, Datacenter, Rack, Status, Version, Schema, Formats string
	// Load is a number of bytes, such as 1.0234E7. It is empty for the first seconds of a process.
	Load string
}

// setting is a row of system_views.settings.
type setting struct{ name, value string }

// Views are the tables of system_views that Weir reads. It needs the last two only for upgrades.
var Views = []string{"gossip_info", "internode_inbound", "internode_outbound", "pending_hints", "streaming", "settings", "repairs", "repair_participates"}

// settingNames are the settings that Weir reads. Not every Cassandra version has all of them.
var settingNames = []string{"authenticator", "authenticator.class_name", "max_hint_window"}

// readRows reads the tables sequentially, because each read is slow on a node that has just started.
func readRows(ctx context.Context, session *gocql.Session) (rows, error) {
	r := rows{Settings: map[string]string{}}
	self, err := read(ctx, session, "system.local", "host_id, data_center, rack, release_version, schema_version, gossip_generation, partitioner, tokens",
		func(l *local) []any {
			return []any{&l.HostID, &l.Datacenter, &l.Rack, &l.Version, &l.Schema, &l.Generation, &l.Partitioner, &l.Tokens}
		})
	if err != nil {
		return r, err
	}
	if len(self) != 1 {
		return r, fmt.Errorf("system.local has %d rows, want 1", len(self))
	}
	r.Local = self[0]
	if ring.IsTooOld(r.Local.Version) {
		return r, nil // Old versions lack some tables, and the version is enough to report that.
	}
	if r.Gossip, err = read(ctx, session, "system_views.gossip_info",
		`address, generation, host_id, dc, rack, status_with_port, release_version, "schema", sstable_versions, load`,
		func(g *gossip) []any {
			return []any{&g.Address, &g.Generation, &g.HostID, &g.Datacenter, &g.Rack, &g.Status, &g.Version, &g.Schema, &g.Formats, &g.Load}
		}); err != nil {
		return r, err
	}
	if r.Inbound, err = read(ctx, session, "system_views.internode_inbound", "address, received_count",
		func(i *ring.Inbound) []any { return []any{&i.Address, &i.Received} }); err != nil {
		return r, err
	}
	if r.Outbound, err = read(ctx, session, "system_views.internode_outbound",
		"address, sent_count, pending_count, connection_attempts, successful_connection_attempts",
		func(o *ring.Outbound) []any {
			return []any{&o.Address, &o.Sent, &o.Pending, &o.Attempts, &o.Connects}
		}); err != nil {
		return r, err
	}
	if r.Hints, err = read(ctx, session, "system_views.pending_hints", "host_id, oldest",
		func(h *ring.Hints) []any { return []any{&h.HostID, &h.Oldest} }); err != nil {
		return r, err
	}
	if r.Streams, err = read(ctx, session, "system_views.streaming", "operation, status",
		func(s *ring.Stream) []any { return []any{&s.Operation, &s.Status} }); err != nil {
		return r, err
	}
	if r.Keyspaces, err = read(ctx, session, "system_schema.keyspaces", "keyspace_name, replication",
		func(k *ring.Keyspace) []any { return []any{&k.Name, &k.Replication} }); err != nil {
		return r, err
	}
	settings, err := read(ctx, session, "system_views.settings", "name, value",
		func(s *setting) []any { return []any{&s.name, &s.value} }, settingNames...)
	for _, s := range settings {
		r.Settings[s.name] = s.value
	}
	return r, err
}

// read selects columns from a table. fields returns the scan destinations for a row. If keys are given,
// only rows with those names are read.
func read[T any](ctx context.Context, session *gocql.Session, table, columns string, fields func(*T) []any, keys ...string) ([]T, error) {
	query := session.Query("SELECT " + columns + " FROM " + table)
	if len(keys) > 0 {
		query = session.Query("SELECT "+columns+" FROM "+table+" WHERE name IN ?", keys)
	}
	iterator := query.IterContext(ctx)
	out, err := scanRows(iterator.Scan, fields)
	if err := errors.Join(err, iterator.Close()); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", table, err)
	}
	return out, nil
}

// maxRows limits the rows of one query, in case a node returns pages forever.
const maxRows = 1_000_000

// scanRows collects rows until scan returns false.
func scanRows[T any](scan func(...any) bool, fields func(*T) []any) ([]T, error) {
	var out []T
	for len(out) <= maxRows {
		var row T
		if !scan(fields(&row)...) {
			return out, nil
		}
		out = append(out, row)
	}
	return nil, fmt.Errorf("it has more than the limit of %d rows", maxRows)
}
