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

// pinned always dials one node, whatever address the driver heard of.
type pinned struct {
	dialer  Dialer
	address string
	// tls is nil for plain text.
	tls *tls.Config
}

// DialHost has its own time limit. The driver sets none for a foreign dialer, or for a TLS handshake.
func (p *pinned) DialHost(ctx context.Context, _ *gocql.HostInfo) (*gocql.DialedHost, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := p.dialer.DialContext(ctx, "tcp", p.address)
	if err != nil {
		return nil, err //nolint:wrapcheck // the driver says what it was for
	}
	return gocql.WrapTLS(ctx, conn, p.address, p.tls) //nolint:wrapcheck // likewise
}

// connect to one node. A driver is made to find all nodes of a ring and to move between
// them; here each answer must come from the node that was asked.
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
	config.Timeout = slowest
	config.Logger = silent{}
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
	return &conversation{session: session, upgrading: target.Upgrading}, nil
}

// conversation is a connection by CQL.
type conversation struct {
	session   *gocql.Session
	upgrading bool
	// tables were read at tablesAt, when the node had the schema version schema.
	tables   *ring.Tables
	tablesAt time.Time
	schema   string
}

func (c *conversation) ask(ctx context.Context) (*ring.Answer, error) {
	r, err := ask(ctx, c.session)
	if err != nil {
		return nil, refused(err)
	}
	answer := answerOf(&r)
	if ring.IsTooOld(answer.Version) {
		return answer, nil
	}
	if c.upgrading || c.schema != answer.Schema || time.Since(c.tablesAt) > tablesLast || len(c.tables.Bare) > 0 {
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

func (c *conversation) close() { c.session.Close() }

const (
	// tablesLast is how long a healthy schema with an unchanged version is not read again.
	tablesLast = 5 * time.Minute
	// dialTimeout covers TCP, a tunnel to another region and TLS.
	dialTimeout = 10 * time.Second
	// connectTimeout covers the greeting in CQL.
	connectTimeout = 3 * time.Second
	// slowest is how long a node may take for one answer before the connection is given
	// up. Right after its start it looks up a name for each address that it knows.
	slowest = 30 * time.Second
)

// silent drops what the driver has to say: each failure is an error, too.
type silent struct{}

func (silent) Error(string, ...gocql.LogField)   {}
func (silent) Warning(string, ...gocql.LogField) {}
func (silent) Info(string, ...gocql.LogField)    {}
func (silent) Debug(string, ...gocql.LogField)   {}
