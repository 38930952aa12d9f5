package testring

import (
	"context"
	"fmt"
	"net"
	"syscall"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// dialer connects to addresses inside the sandbox.
type dialer struct{ sandbox *control.Client }

// DialContext refuses a connection that was reset while the sandbox handed it over. It has no
// remote address, and the driver would panic.
func (d dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := d.sandbox.DialContext(ctx, network, address)
	if err == nil && conn.RemoteAddr() == nil {
		_ = conn.Close()
		return nil, syscall.ECONNRESET
	}
	return conn, err
}

// Dialer returns a dialer that reaches the nodes from outside the sandbox.
func (r *Ring) Dialer() gocql.Dialer { return dialer{control.NewClient(r.Dir)} }

// driver configures a client that reaches a node from outside the sandbox.
func (r *Ring) driver(n Node) *gocql.ClusterConfig {
	config := gocql.NewCluster(n.Status.PodIP)
	config.Dialer = r.Dialer()
	config.Authenticator = gocql.PasswordAuthenticator{Username: "cassandra", Password: "cassandra"} // The default, if a node asks.
	config.ProtoVersion, config.NumConns = 4, 1
	config.Timeout, config.ConnectTimeout = 30*time.Second, 10*time.Second
	config.Metadata.CacheMode = gocql.Disabled
	config.MaxWaitSchemaAgreement = 5 * time.Second // Major versions never agree.
	return config
}

// ConnectTo opens a session with one node, at consistency ALL.
func (r *Ring) ConnectTo(n Node) (*gocql.Session, error) {
	config := r.driver(n)
	config.HostFilter, config.Consistency = gocql.WhiteListHostFilter(n.Status.PodIP), gocql.All
	session, err := config.CreateSession()
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", n.ID(), err)
	}
	return session, nil
}

// Query runs statements on one node at consistency ALL, and returns the rows of the last one.
func (r *Ring) Query(ctx context.Context, n Node, statements ...string) (rows []map[string]any, err error) {
	session, err := r.ConnectTo(n)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	for _, statement := range statements {
		if rows, err = session.Query(statement).IterContext(ctx).SliceMap(); err != nil {
			return nil, fmt.Errorf("cannot run %q on %s: %w", statement, n.ID(), err)
		}
	}
	return rows, nil
}

// createTable succeeds once every node can read the table from all others.
func (r *Ring) createTable(ctx context.Context, nodes []Node) error {
	replication := "'class': 'NetworkTopologyStrategy'"
	for _, dc := range r.Layout.Datacenters {
		replication += fmt.Sprintf(", '%s': %d", dc.Name, r.Layout.Nodes)
	}
	_, err := r.Query(ctx, nodes[0],
		"CREATE KEYSPACE IF NOT EXISTS shop WITH replication = {"+replication+"}",
		"CREATE TABLE IF NOT EXISTS shop.orders (id int PRIMARY KEY, note text)")
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if _, err := r.Query(ctx, n, "SELECT note FROM shop.orders WHERE id = 0"); err != nil {
			return err
		}
	}
	return nil
}
