package nodes

import (
	"context"
	"hash/fnv"
	"slices"
	"strconv"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// systemKeyspaces have different tables in each major version.
var systemKeyspaces = []string{"system", "system_auth", "system_distributed", "system_schema", "system_traces"}

// column is a row of system_schema.columns or, without a name, of system_schema.tables.
type column struct{ keyspace, table, name string }

// readTables reads the schema as it is stored, which is what the node loads when it starts.
func readTables(ctx context.Context, session *gocql.Session) (*ring.Tables, error) {
	tables, err := read(ctx, session, "system_schema.tables", "keyspace_name, table_name",
		func(c *column) []any { return []any{&c.keyspace, &c.table} })
	if err != nil {
		return nil, err
	}
	columns, err := read(ctx, session, "system_schema.columns", "keyspace_name, table_name, column_name",
		func(c *column) []any { return []any{&c.keyspace, &c.table, &c.name} })
	return tablesOf(tables, columns), err
}

func tablesOf(tables, columns []column) *ring.Tables {
	// Sums of hashes do not depend on the order of the rows.
	sums := map[string]uint64{}
	for _, c := range columns {
		name, h := c.keyspace+"."+c.table, fnv.New64a()
		_, _ = h.Write([]byte(c.name + " " + name))
		sums[name] += h.Sum64()
	}
	out, total := &ring.Tables{Columns: map[string]uint64{}}, uint64(0)
	for _, t := range tables {
		name := t.keyspace + "." + t.table
		switch sum, found := sums[name]; {
		case !found:
			out.Bare = append(out.Bare, name)
		case !slices.Contains(systemKeyspaces, t.keyspace):
			out.Columns[name] = sum
			total += sum
		}
	}
	out.Hash = strconv.FormatUint(total, 36)
	return out
}

// readRepairs looks for unfinished repairs that the node coordinates or takes part in.
func readRepairs(ctx context.Context, session *gocql.Session) (ring.Repairs, error) {
	for _, table := range []string{"system_views.repairs", "system_views.repair_participates"} {
		completed, err := read(ctx, session, table, "completed", func(done *bool) []any { return []any{done} })
		if err != nil {
			return ring.RepairsUnknown, err
		}
		if slices.Contains(completed, false) {
			return ring.RepairsRunning, nil
		}
	}
	return ring.RepairsNone, nil
}
