package served

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers/internal/outage"
	"github.com/weir-dev/weir/providers/istio"
)

const (
	// Pauses before the stream is opened again.
	minPause, maxPause = 100 * time.Millisecond, 5 * time.Second
	// batchDelay is how long to collect new names before subscribing to them.
	batchDelay = 20 * time.Millisecond
	// An unused subscription is dropped after forgetAfter. The client checks every forgetInterval.
	forgetAfter, forgetInterval = 2 * time.Minute, 30 * time.Second
	// maxBackoff is Envoy's longest delay between attempts to reconnect. It picks the delay from a range that
	// doubles from 0.5 to 30 s (RetryInitialDelayMs, RetryMaxDelayMs and JitteredExponentialBackOffStrategy).
	// After an outage of at least a second, 99.9% of proxies reconnect within backoffFactor times its length.
	maxBackoff, backoffFactor = 30 * time.Second, 10
)

// errNotYet means that the client stopped while it was waiting for a query.
var errNotYet = errors.New("it has not been asked yet")

// Options configures a Client.
type Options struct {
	// Address of istiod, HOST:PORT.
	Address string
	// CA is the path of istiod's CA bundle, or empty for plain text. Token is the path of a service
	// account token for the audience istio-ca. Both files are reread for each stream.
	CA, Token string
	// Namespace that Weir runs in.
	Namespace string
	// Domain of the cluster, such as cluster.local.
	Domain string
	// Dial, if not nil, replaces the default dialer.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Client asks one istiod. It is safe for concurrent use.
type Client struct {
	options Options
	// wanted signals that a name was added.
	wanted chan struct{}

	mu sync.Mutex
	// names holds the subscriptions by route configuration name.
	names map[string]*subscription
	// problem is why there is no stream, nil where there is one.
	problem error
	outage  outage.Outage
	// changed is closed when any of the above changes.
	changed chan struct{}
}

// subscription is the state of one route configuration.
type subscription struct {
	asked time.Time
	// routes are nil before istiod has served the name on this stream.
	routes served
}

var _ istio.Proxies = &Client{}

// New returns a client that opens its stream on the first query.
func New(options Options) *Client {
	return &Client{
		options: options, wanted: make(chan struct{}, 1), names: map[string]*subscription{},
		changed: make(chan struct{}), outage: outage.Outage{Name: "istiod", Factor: backoffFactor, Max: maxBackoff},
	}
}

// Served implements istio.Proxies.
func (c *Client) Served(ctx context.Context, service, object client.ObjectKey, port int32) ([]istio.ServedRoute, error) {
	name := fmt.Sprintf("%s.%s.svc.%s:%d", service.Name, service.Namespace, c.options.Domain, port)
	for {
		routes, changed, err := c.lookup(name)
		switch {
		case err != nil:
			return nil, c.explain(err)
		case routes != nil:
			return routes[object], nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, c.explain(fmt.Errorf("no answer for %s: %w", name, ctx.Err()))
		}
	}
}

// explain adds the likely cause to the error of a query. gRPC keeps only the text of a resolver's error.
func (c *Client) explain(err error) error {
	if text := err.Error(); strings.Contains(text, "produced zero addresses") || strings.Contains(text, "no such host") {
		return fmt.Errorf("%s does not exist (correct the chart value istio.istiod: the Service istiod-REVISION changes with each upgrade of Istio): %w", c.options.Address, err)
	}
	return outage.Explain(err, c.options.Address) //nolint:wrapcheck // It returns or wraps err.
}

// lookup returns the cached routes for name, and subscribes to it if it is new.
func (c *Client) lookup(name string) (served, <-chan struct{}, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.names[name]
	if s == nil {
		s = &subscription{}
		c.names[name] = s
		select {
		case c.wanted <- struct{}{}:
		default: // A signal is already pending.
		}
	}
	s.asked = time.Now()
	if c.problem != nil {
		return nil, nil, c.problem
	}
	if why := c.outage.Settling(s.asked); why != "" {
		return nil, nil, errors.New(why)
	}
	return s.routes, c.changed, nil
}

// Start runs until ctx ends. It keeps a stream open while there are subscriptions, and reopens it if it breaks.
func (c *Client) Start(ctx context.Context) error {
	pause := minPause
	for {
		responded := false
		err := c.awaitNames(ctx)
		if err == nil {
			err = safe.Call(func() error { return c.session(ctx, func() { responded = true }) })
		}
		if ctx.Err() != nil {
			c.invalidate(ctx.Err())
			return nil
		}
		if responded {
			pause = minPause
		}
		if err == nil { // No subscriptions are left.
			continue
		}
		c.invalidate(err)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		pause = min(2*pause, maxPause)
	}
}

// awaitNames waits until there is a subscription.
func (c *Client) awaitNames(ctx context.Context) error {
	for len(c.current(time.Time{})) == 0 {
		select {
		case <-c.wanted:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", errNotYet, ctx.Err())
		}
	}
	return nil
}

// current drops the subscriptions unused since after, and returns the remaining names, sorted.
func (c *Client) current(after time.Time) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.names, func(_ string, s *subscription) bool { return s.asked.Before(after) })
	return slices.Sorted(maps.Keys(c.names))
}

// invalidate clears the cache after the stream breaks. Queries then fail with err.
func (c *Client) invalidate(err error) {
	c.update(func() {
		c.problem = err
		c.outage.Failed(time.Now())
		for _, s := range c.names {
			s.routes = nil
		}
	})
}

// store caches the route configurations that still have a subscription.
func (c *Client) store(configs map[string]served) {
	c.update(func() {
		c.problem = nil
		c.outage.Answered(time.Now())
		for name, routes := range configs {
			if s := c.names[name]; s != nil {
				s.routes = routes
			}
		}
	})
}

// update runs change under the lock and wakes waiting queries.
func (c *Client) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}
