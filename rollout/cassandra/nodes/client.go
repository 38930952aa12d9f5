// Package nodes asks Cassandra nodes over CQL what they know of themselves and of the others. It
// is the only one that knows the driver.
package nodes

import (
	"context"
	"crypto/tls"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

const (
	// patience is how long a poll waits for a node. What comes later is part of the
	// next one.
	patience = 3 * time.Second
	// parallel questions at a time, over all rings. A question to another continent takes over a
	// second, and no node restarts unless all have answered within one poll.
	parallel = 256
	// idle connections are closed after this time.
	idle = 2 * time.Minute
)

// Target is a node to ask.
type Target struct {
	// Pod of the node. Its successor is another one, with another address.
	Pod types.UID
	IP  string
	// Port for clients.
	Port int32
	// Access is what the node asks of clients; nil for nothing.
	Access *Access
	// Dialer replaces that of the Client, if it is set.
	Dialer Dialer
	// Upgrading also reads the repairs, and reads the schema each time. Both tables can be large.
	Upgrading bool
	// ManagementPort is that of a management API which was told to start Cassandra, or zero.
	ManagementPort int32
}

// Access is what a node asks of clients.
type Access struct {
	Username, Password string
	// TLS is nil for plain text.
	TLS *tls.Config
	// Version changes whenever one of the others does.
	Version string
}

// same tells whether a connection to one target serves another.
func (t Target) same(other Target) bool {
	version := func(a *Access) string {
		if a == nil {
			return ""
		}
		return a.Version
	}
	return t.Pod == other.Pod && t.IP == other.IP && t.Port == other.Port && t.Upgrading == other.Upgrading && version(t.Access) == version(other.Access)
}

// Answer is the newest one of a node.
type Answer struct {
	// Answer that it gave, nil if it never has.
	*ring.Answer
	// At is when it was asked for that.
	At time.Time
	// Err says why there is no newer one; nil while it may still come.
	Err error
	// Stopped is for how long its management API has reported that there is no process.
	Stopped time.Duration
}

// Client asks nodes, over one connection each that it keeps. Its methods may be called
// from several goroutines.
type Client struct {
	open   func(Target) (connection, error)
	dialer Dialer
	slots  chan struct{}

	mutex sync.Mutex
	nodes map[types.UID]*node
	// rest drops what is idle when nobody asks any more.
	rest *time.Timer
}

// connection to one node.
type connection interface {
	ask(ctx context.Context) (*ring.Answer, error)
	// probe may be called at the same time as any method.
	probe(ctx context.Context, token string) (answered bool)
	close()
}

// New makes a Client.
func New(dialer Dialer) *Client {
	c := newClient(func(target Target) (connection, error) { return connect(dialer, target) })
	c.dialer = dialer
	return c
}

func newClient(open func(Target) (connection, error)) *Client {
	return &Client{open: open, slots: make(chan struct{}, parallel), nodes: map[types.UID]*node{}}
}

// node is what the client keeps of one.
type node struct {
	target     Target
	connection connection // of the goroutine that asks, while there is one; nil without one
	// asking is closed when the question that is under way has ended; nil without one.
	asking chan struct{}
	answer Answer
	used   time.Time
	// stoppedAt is the first of the latest questions that all found no process.
	stoppedAt time.Time
}

// Ask all nodes at the same time and return their newest answers. It waits for each no
// longer than a few seconds from its turn. A node that takes longer is slow and not silent: its answer
// is there the next time.
func (c *Client) Ask(ctx context.Context, targets []Target) map[types.UID]Answer {
	asked := make([]<-chan struct{}, len(targets))
	for i, target := range targets {
		asked[i] = c.begin(context.WithoutCancel(ctx), target) // A late answer counts the next time.
	}
	ctx, cancel := context.WithTimeout(ctx, patience*time.Duration(1+(len(targets)-1)/parallel))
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
	if c.rest != nil {
		c.rest.Stop()
	}
	c.rest = time.AfterFunc(idle+time.Second, func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		c.drop()
	})
	return out
}

// begin to ask a node, unless somebody does already. The channel is closed at the end.
func (c *Client) begin(ctx context.Context, target Target) <-chan struct{} {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	n := c.nodes[target.Pod]
	if n == nil {
		n = &node{}
		c.nodes[target.Pod] = n
	}
	n.used = time.Now()
	if n.asking != nil {
		return n.asking
	}
	if !n.target.same(target) {
		n.close()
		n.target = target
	}
	n.asking = make(chan struct{})
	go c.ask(ctx, n, target, n.connection)
	return n.asking
}

// ask a node once. It owns the connection until it has ended.
func (c *Client) ask(ctx context.Context, n *node, target Target, open connection) {
	c.slots <- struct{}{}
	// A slow node must not keep others waiting.
	free := sync.OnceFunc(func() { <-c.slots })
	defer time.AfterFunc(patience, free).Stop()
	defer free()

	ctx, cancel := context.WithTimeout(ctx, slowest)
	defer cancel()
	at := time.Now()
	var answer *ring.Answer
	var err error
	if open == nil {
		open, err = c.open(target)
	}
	if err == nil {
		answer, err = open.ask(ctx)
	}
	isStopped := err != nil && target.ManagementPort > 0 && hasNoProcess(ctx, c.dialer, target)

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
	close(n.asking)
	n.asking = nil
}

// drop the connections to nodes that nobody has asked for a while.
func (c *Client) drop() {
	for pod, n := range c.nodes {
		if n.asking == nil && time.Since(n.used) > idle {
			n.close()
			delete(c.nodes, pod)
		}
	}
}

// close the connection, if there is one.
func (n *node) close() {
	if n.connection != nil {
		// The driver can block in this after a network cut, and callers hold the mutex of all rings.
		go n.connection.close()
		n.connection = nil
	}
}
