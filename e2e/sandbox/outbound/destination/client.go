// Package destination is a client for Linkerd's destination controller, which streams the traffic split and
// endpoints of an authority. The outbound proxy uses it for routing, and tests use it to inspect the streams.
//
// The authority of a Service is NAME.NAMESPACE.svc.cluster.local:PORT.
package destination

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"

	pb "github.com/linkerd/linkerd2-proxy-api/go/destination"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
)

// Reconnect back-off for connections and streams. It is short because tests restart the controller.
const (
	firstPause = 50 * time.Millisecond
	maxPause   = time.Second
)

// Dialer opens connections, like the DialContext method of net.Dialer or control.Client.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// Client is a client of one destination controller. It is safe for concurrent
// use.
type Client struct {
	conn *grpc.ClientConn
	api  pb.DestinationClient
	log  *slog.Logger
}

// New returns a client for the controller at address. It connects on first use, and logs and reconnects
// if the connection breaks.
func New(address string, dial Dialer, log *slog.Logger) (*Client, error) {
	pauses := backoff.Config{BaseDelay: firstPause, Multiplier: 1.6, Jitter: 0.2, MaxDelay: maxPause}
	conn, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) { return dial(ctx, "tcp", to) }),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: pauses, MinConnectTimeout: 5 * time.Second}),
	)
	if err != nil {
		return nil, fmt.Errorf("cannot make a client for %s: %w", address, err)
	}
	return &Client{conn: conn, api: pb.NewDestinationClient(conn), log: log}, nil
}

// Close closes the connection and its streams.
func (c *Client) Close() error {
	if err := c.conn.Close(); err != nil {
		return fmt.Errorf("cannot close the connection: %w", err)
	}
	return nil
}

// Targets returns an authority's current targets.
func (c *Client) Targets(ctx context.Context, authority string) ([]Target, error) {
	return c.AwaitTargets(ctx, authority, func([]Target) bool { return true })
}

// AwaitTargets waits until an authority's targets satisfy match, and returns them. If ctx is done first,
// the error includes the last targets.
func (c *Client) AwaitTargets(ctx context.Context, authority string, match func([]Target) bool) ([]Target, error) {
	following, stop := context.WithCancel(ctx)
	defer stop()
	var last []Target
	received, matched := false, false
	c.FollowTargets(following, authority, func(targets []Target) {
		if matched {
			return
		}
		last, received, matched = targets, true, match(targets)
		if matched {
			stop()
		}
	})
	switch {
	case matched:
		return last, nil
	case !received:
		return nil, fmt.Errorf("the destination controller says nothing of %s: %w", authority, ctx.Err())
	default:
		return nil, fmt.Errorf("the destination controller streams %v for %s: %w", last, authority, ctx.Err())
	}
}

// FollowTargets calls update with an authority's targets, initially and on each change, until ctx is
// done. It does not call update while disconnected.
func (c *Client) FollowTargets(ctx context.Context, authority string, update func([]Target)) {
	c.follow(ctx, "profile of "+authority, func(ctx context.Context, received func()) error {
		stream, err := c.api.GetProfile(ctx, request(authority), grpc.WaitForReady(true))
		if err != nil {
			return fmt.Errorf("cannot ask: %w", err)
		}
		for {
			profile, err := stream.Recv()
			if err != nil {
				return fmt.Errorf("the stream ended: %w", err)
			}
			received()
			update(targets(profile))
		}
	})
}

// FollowEndpoints is like FollowTargets for endpoints. After a reconnect, the new stream replaces all
// earlier endpoints.
func (c *Client) FollowEndpoints(ctx context.Context, authority string, update func([]Endpoint)) {
	c.follow(ctx, "endpoints of "+authority, func(ctx context.Context, received func()) error {
		stream, err := c.api.Get(ctx, request(authority), grpc.WaitForReady(true))
		if err != nil {
			return fmt.Errorf("cannot ask: %w", err)
		}
		known := endpoints{}
		for {
			u, err := stream.Recv()
			if err != nil {
				return fmt.Errorf("the stream ended: %w", err)
			}
			received()
			known.apply(u)
			update(known.list())
		}
	})
}

func request(authority string) *pb.GetDestination {
	return &pb.GetDestination{Scheme: "k8s", Path: authority}
}

// follow reopens a stream until ctx is done. It backs off until a stream delivers a message.
func (c *Client) follow(ctx context.Context, what string, stream func(ctx context.Context, received func()) error) {
	pause := firstPause
	for {
		err := stream(ctx, func() { pause = firstPause })
		if ctx.Err() != nil {
			return
		}
		c.log.Info("following again", slog.String("what", what), slog.Duration("in", pause), slog.Any("because", err))
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause = min(2*pause, maxPause)
	}
}
