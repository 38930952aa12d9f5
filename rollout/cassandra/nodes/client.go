// Package nodes queries Cassandra nodes over CQL for their view of the ring. No other package uses the driver.
package nodes

import (
	"context"
	"crypto/tls"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

const (
	// pollTimeout is how long a poll waits for a node. A later answer counts in the next poll.
	pollTimeout = 3 * time.Second
	// parallel limits concurrent queries across all rings. It is high because a query to another
	// continent takes over a second, and a restart requires all nodes to answer within one poll.
	parallel = 256
	// idleTimeout is how long an unused connection stays open.
	idleTimeout = 2 * time.Minute
)

// Target is a node to query.
type Target struct {
	// Pod is the UID of the node's pod. A replacement pod is a different target.
	Pod types.UID
	IP  string
	// Port is the CQL port.
	Port int32
	// Access holds the credentials, or is nil if none are needed.
	Access *Access
	// Dialer, if set, overrides the Client's dialer.
	Dialer Dialer
	// Upgrading makes every poll also read the repairs and the schema. Both can be large.
	Upgrading bool
	// ManagementPort is the port of a management API that was told to start Cassandra, or zero.
	ManagementPort int32
}

// Access holds the credentials and TLS settings for a node.
type Access struct {
	Username, Password string
	// TLS is nil for plain text.
	TLS *tls.Config
	// Version must change whenever another field changes.
	Version string
}

// same reports whether a connection to t can be reused for other.
func (t Target) same(other Target) bool {
	isSameAccess := ptr.Deref(t.Access, Access{}).Version == ptr.Deref(other.Access, Access{}).Version
	return t.Pod == other.Pod && t.IP == other.IP && t.Port == other.Port && t.Upgrading == other.Upgrading && isSameAccess
}

// Answer is the latest result of polling a node.
type Answer struct {
	// Answer is the last successful answer, or nil.
	*ring.Answer
	// At is when the query for that answer began.
	At time.Time
	// Err is the error of the last completed query.
	Err error
	// Stopped is how long the management API has reported that Cassandra is not running.
	Stopped time.Duration
}

// Client queries nodes and keeps one connection to each. It is safe for concurrent use.
type Client struct {
	open   func(Target) (connection, error)
	dialer Dialer
	slots  chan struct{}

	mutex sync.Mutex
	nodes map[types.UID]*node
	// cleanup closes idle connections after the last call to Ask.
	cleanup *time.Timer
}

// connection is a connection to one node.
type connection interface {
	query(ctx context.Context) (*ring.Answer, error)
	// probe may be called at the same time as any method.
	probe(ctx context.Context, token string) (answered bool)
	close()
}

// New returns a Client that connects through dialer.
func New(dialer Dialer) *Client {
	c := newClient(func(target Target) (connection, error) { return connect(dialer, target) })
	c.dialer = dialer
	return c
}

func newClient(open func(Target) (connection, error)) *Client {
	return &Client{open: open, slots: make(chan struct{}, parallel), nodes: map[types.UID]*node{}}
}

// node is the Client's state for one pod.
type node struct {
	target     Target
	connection connection // may be nil; owned by the running query, if any
	// done is closed when the running query ends. It is nil between queries.
	done   chan struct{}
	answer Answer
	used   time.Time
	// stoppedAt is when queries began to find Cassandra stopped, or zero.
	stoppedAt time.Time
}

// Ask queries the targets concurrently and returns their latest answers. It waits a few seconds for
// each. A slower query keeps running, and the next call returns its answer.
func (c *Client) Ask(ctx context.Context, targets []Target) map[types.UID]Answer {
	asked := make([]<-chan struct{}, len(targets))
	for i, target := range targets {
		asked[i] = c.begin(context.WithoutCancel(ctx), target) // A late answer counts the next time.
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout*time.Duration(1+(len(targets)-1)/parallel))
	defer cancel()
	for _, ended := range asked {
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	out := make(map[types.UID]Answer, len(targets))
	for _, target := range targets {
		if n := c.nodes[target.Pod]; n != nil {
			out[target.Pod] = n.answer
		}
	}
	c.drop()
	if c.cleanup != nil {
		c.cleanup.Stop()
	}
	c.cleanup = time.AfterFunc(idleTimeout+time.Second, func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		c.drop()
	})
	return out
}

// begin starts a query unless one is running. The returned channel is closed when the query ends.
func (c *Client) begin(ctx context.Context, target Target) <-chan struct{} {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	n := c.nodes[target.Pod]
	if n == nil {
		n = &node{}
		c.nodes[target.Pod] = n
	}
	n.used = time.Now()
	if n.done != nil {
		return n.done
	}
	if !n.target.same(target) {
		n.close()
		n.target = target
	}
	n.done = make(chan struct{})
	open := n.connection
	safe.Go(func() { c.query(ctx, n, target, open) })
	return n.done
}

// query queries a node once. It owns the connection until it returns.
func (c *Client) query(ctx context.Context, n *node, target Target, open connection) {
	c.slots <- struct{}{}
	// A slow node must not keep others waiting.
	free := sync.OnceFunc(func() { <-c.slots })
	defer time.AfterFunc(pollTimeout, free).Stop()
	defer free()

	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	at := time.Now()
	var answer *ring.Answer
	var err error
	if open == nil {
		open, err = safe.Value(func() (connection, error) { return c.open(target) })
	}
	if err == nil {
		answer, err = safe.Value(func() (*ring.Answer, error) { return open.query(ctx) })
	}
	isStopped := false
	if err != nil && target.ManagementPort > 0 {
		safe.Do(func() { isStopped = hasNoProcess(ctx, c.dialer, target) })
	}

	c.mutex.Lock()
	defer c.mutex.Unlock()
	if !isStopped || n.stoppedAt.IsZero() {
		n.stoppedAt = at
	}
	if n.answer.Stopped = at.Sub(n.stoppedAt); !isStopped {
		n.stoppedAt = time.Time{}
	}
	n.connection, n.answer.Err = open, err
	if err != nil {
		n.close()
	} else {
		n.answer.Answer, n.answer.At = answer, at
	}
	close(n.done)
	n.done = nil
}

// drop closes idle connections. The caller must hold c.mutex.
func (c *Client) drop() {
	for pod, n := range c.nodes {
		if n.done == nil && time.Since(n.used) > idleTimeout {
			n.close()
			delete(c.nodes, pod)
		}
	}
}

func (n *node) close() {
	if n.connection != nil {
		// Closing can block after a network cut, and the caller holds a mutex that all rings share.
		safe.Go(n.connection.close)
		n.connection = nil
	}
}
