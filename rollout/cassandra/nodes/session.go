package nodes

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// Dialer opens connections.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// pinned always dials the same node, regardless of the address that the driver requests.
type pinned struct {
	dialer  Dialer
	address string
	// tls is nil for plain text.
	tls *tls.Config
}

// DialHost dials with a timeout, because the driver sets none for a custom dialer or a TLS handshake.
func (p *pinned) DialHost(ctx context.Context, _ *gocql.HostInfo) (*gocql.DialedHost, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := p.dialer.DialContext(ctx, "tcp", p.address)
	if err != nil {
		return nil, err //nolint:wrapcheck // the driver says what it was for
	}
	return gocql.WrapTLS(ctx, conn, p.address, p.tls) //nolint:wrapcheck // likewise
}

// connect opens a session to one node. It disables the driver's discovery and failover, because every
// answer must come from that node.
func connect(dialer Dialer, target Target) (connection, error) {
	config := gocql.NewCluster(target.IP)
	config.Port = int(target.Port)
	host := &pinned{dialer: cmp.Or(target.Dialer, dialer), address: net.JoinHostPort(target.IP, strconv.Itoa(int(target.Port)))}
	config.HostDialer = host
	config.HostFilter = gocql.WhiteListHostFilter(target.IP)
	config.DisableInitialHostLookup = true
	config.Events.DisableNodeStatusEvents = true
	config.Events.DisableTopologyEvents = true
	config.Events.DisableSchemaEvents = true
	config.Metadata.CacheMode = gocql.Disabled
	config.ReconnectInterval = 0
	config.NumConns = 1
	config.ProtoVersion = 4
	config.Consistency = gocql.One
	config.ConnectTimeout = connectTimeout
	config.Timeout = queryTimeout
	config.Logger = gocql.NewLogger(gocql.LogLevelNone) // The driver also returns each failure as an error.
	if c := target.Access; c != nil {
		if c.Username != "" {
			config.Authenticator = gocql.PasswordAuthenticator{Username: c.Username, Password: c.Password}
		}
		host.tls = c.TLS
	}
	session, err := config.CreateSession()
	if err != nil {
		return nil, fmt.Errorf("cannot connect: %w", refused(err))
	}
	return &cqlConnection{session: session, upgrading: target.Upgrading}, nil
}

// cqlConnection implements connection with the CQL driver.
type cqlConnection struct {
	session   *gocql.Session
	upgrading bool
	// tables is cached. tablesAt and schema are the time and schema version of that read.
	tables   *ring.Tables
	tablesAt time.Time
	schema   string
}

func (c *cqlConnection) query(ctx context.Context) (*ring.Answer, error) {
	r, err := readRows(ctx, c.session)
	if err != nil {
		return nil, refused(err)
	}
	answer := answerOf(&r)
	if ring.IsTooOld(answer.Version) {
		return answer, nil
	}
	if c.upgrading || c.schema != answer.Schema || time.Since(c.tablesAt) > tablesTTL || len(c.tables.Bare) > 0 {
		if c.tables, err = readTables(ctx, c.session); err != nil {
			return nil, refused(err)
		}
		c.tablesAt, c.schema = time.Now(), answer.Schema
	}
	answer.Tables = c.tables
	if c.upgrading {
		if answer.Repairs, err = readRepairs(ctx, c.session); err != nil {
			return nil, refused(err)
		}
	}
	return answer, nil
}

func (c *cqlConnection) close() { c.session.Close() }

const (
	// tablesTTL is how long a healthy schema is cached while its version is unchanged.
	tablesTTL = 5 * time.Minute
	// dialTimeout covers TCP, a tunnel to another region and TLS.
	dialTimeout = 10 * time.Second
	// connectTimeout covers the CQL handshake.
	connectTimeout = 3 * time.Second
	// queryTimeout is how long a node may take to answer before its connection is closed. A node that
	// has just started is slow, because it does a reverse lookup for each peer.
	queryTimeout = 30 * time.Second
)
