// Package served asks Linkerd's destination controller and policy controller what they
// serve to proxies.
//
// Each query is the call that a proxy makes on its first request to a Service. It gets the outbound
// policy, or the first message of GetProfile. No stream stays open, because that would take thousands of
// streams for objects that rarely change, while a query costs under 0.1 ms (BenchmarkWeights). Idle
// Rollouts cause no queries.
//
// # How long a reconcile waits
//
// All queries share one connection, opened on first use. They fail immediately if the controller is
// gone, and at the caller's deadline if it hangs. Until it answers again, only one query runs at a time
// and the others fail with the last error, so a hung controller blocks only one worker. Otherwise
// --concurrency limits the number of parallel queries.
//
// # Limits
//
// The answer comes from one replica, and other replicas and the proxies may lag behind it. It travels in
// plain text unless Weir's pods are meshed. After an outage, queries keep failing until the proxies have
// had time to reconnect.
package served

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	pb "github.com/linkerd/linkerd2-proxy-api/go/destination"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers/internal/outage"
	"github.com/weir-dev/weir/providers/linkerd"
)

const (
	defaultPort = "80"
	// These bound the delay between connection attempts. Weir polls once a second.
	firstPause, maxPause = 100 * time.Millisecond, time.Second
	// connectTimeout bounds one attempt.
	connectTimeout = 5 * time.Second
	// maxBackoff is the longest delay between a Linkerd proxy's attempts to reconnect. The delay doubles
	// from 0.1 s to 10 s, plus 10% jitter, so it never exceeds the length of the outage. backoffFactor
	// adds a margin for Weir's polling interval.
	maxBackoff, backoffFactor = 11 * time.Second, 3
	// maxProfile is the size limit of a response. It fits any profile that the API server can store.
	maxProfile = 8 << 20
)

// errClosed is returned after shutdown.
var errClosed = errors.New("the client is closed")

// Options configures a client.
type Options struct {
	// Address of the controller, HOST:PORT.
	Address string
	// Dial, if not nil, replaces the default dialer.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Client asks one controller. It is safe for concurrent use.
type Client struct {
	options Options

	mu     sync.Mutex
	conn   *grpc.ClientConn
	closed bool
	// problem is the last query's error if it got no answer. probing is true while a query tests for recovery.
	problem error
	probing bool
	outage  outage.Outage
}

var _ linkerd.Streams = &Client{}

// New returns a client of the destination controller that connects on first use.
func New(options Options) *Client { return named("Linkerd's destination controller", options) }

// named returns a client that uses name for the controller in messages.
func named(name string, options Options) *Client {
	return &Client{options: options, outage: outage.Outage{Name: name, Factor: backoffFactor, Max: maxBackoff}}
}

// Start closes the connection when the context ends.
func (c *Client) Start(ctx context.Context) error {
	<-ctx.Done()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.drop(c.conn)
	return nil
}

// Weights implements linkerd.Streams.
func (c *Client) Weights(ctx context.Context, authority string) (map[string]uint32, error) {
	if !strings.Contains(authority, ":") {
		authority += ":" + defaultPort
	}
	var weights map[string]uint32
	err := c.call(func(conn *grpc.ClientConn) (err error) {
		weights, err = ask(ctx, conn, authority)
		return err
	})
	return weights, err
}

// call runs one query. It fails while proxies may still be disconnected after an outage.
func (c *Client) call(query func(*grpc.ClientConn) error) error {
	conn, err := c.admit()
	if err != nil {
		return err
	}
	err = safe.Call(func() error { return query(conn) }) // Other queries may wait for the note.
	err = outage.Explain(err, c.options.Address)
	c.note(conn, err)
	if err != nil {
		return err //nolint:wrapcheck // The query has wrapped it.
	}
	return c.settling()
}

// admit returns the connection for a query. It fails while another query is testing for recovery.
func (c *Client) admit() (*grpc.ClientConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return nil, errClosed
	case c.problem != nil && c.probing:
		return nil, c.problem
	}
	if c.conn == nil {
		conn, err := c.options.connect()
		if err != nil {
			return nil, err
		}
		c.conn = conn
	}
	c.probing = c.problem != nil
	return c.conn, nil
}

// note records the result of a query.
func (c *Client) note(conn *grpc.ClientConn, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probing = false
	switch status.Code(err) {
	case codes.Canceled: // By the caller.
	case codes.DeadlineExceeded:
		// The peer may have vanished, which TCP would take 15 minutes to detect.
		c.failed(err)
		c.drop(conn)
	case codes.Unavailable:
		c.failed(err)
	default: // Any other code is an answer from the controller.
		c.problem = nil
		c.outage.Answered(time.Now())
	}
}

// failed notes that there was no answer.
func (c *Client) failed(err error) {
	c.problem = err
	c.outage.Failed(time.Now())
}

// settling returns an error while proxies may still be disconnected.
func (c *Client) settling() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if why := c.outage.Settling(time.Now()); why != "" {
		return errors.New(why)
	}
	return nil
}

// drop closes conn, unless it has already been replaced.
func (c *Client) drop(conn *grpc.ClientConn) {
	if conn != nil && conn == c.conn {
		_ = conn.Close() // Close fails only if already closed.
		c.conn = nil
	}
}

// connect returns a connection that dials on first use.
func (o Options) connect() (*grpc.ClientConn, error) {
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: firstPause, Multiplier: 1.6, Jitter: 0.2, MaxDelay: maxPause},
			MinConnectTimeout: connectTimeout,
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxProfile)),
		grpc.WithDisableServiceConfig(),
	}
	target := "dns:///" + o.Address
	if o.Dial != nil {
		target = "passthrough:///" + o.Address
		options = append(options, grpc.WithContextDialer(o.Dial))
	}
	conn, err := grpc.NewClient(target, options...)
	if err != nil {
		return nil, fmt.Errorf("cannot make a client for %s: %w", o.Address, err)
	}
	return conn, nil
}

// ask returns the weights in the first message of a GetProfile stream.
func ask(ctx context.Context, conn *grpc.ClientConn, authority string) (map[string]uint32, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewDestinationClient(conn).GetProfile(ctx, &pb.GetDestination{Scheme: "k8s", Path: authority})
	if err != nil {
		return nil, fmt.Errorf("cannot ask for the profile: %w", err)
	}
	profile, err := stream.Recv()
	if err != nil {
		return nil, fmt.Errorf("cannot read the profile: %w", err)
	}
	weights := make(map[string]uint32, len(profile.GetDstOverrides()))
	for _, o := range profile.GetDstOverrides() {
		host, _, _ := strings.Cut(o.GetAuthority(), ":")
		weights[strings.TrimSuffix(host, ".")] += o.GetWeight()
	}
	return weights, nil
}
