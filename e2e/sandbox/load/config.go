package load

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"time"
)

// Arrivals selects how requests are spaced.
type Arrivals string

const (
	// Even arrivals are all 1/rate apart.
	Even Arrivals = "even"
	// Poisson arrivals model independent users. Intervals are exponential with mean 1/rate.
	Poisson Arrivals = "poisson"
)

// Protocol is the protocol of the requests.
type Protocol string

const (
	// HTTP sends HTTP/1.1 GET requests.
	HTTP Protocol = "http"
	// GRPC sends empty unary calls over HTTP/2 without TLS. The target's path names the method.
	GRPC Protocol = "grpc"
)

// Limits and defaults, which keep a typo from overloading the machine or running forever.
const (
	MaxRate            = 20_000
	MaxSessions        = 100_000
	MaxDuration        = 24 * time.Hour
	DefaultDuration    = time.Hour
	DefaultTimeout     = 5 * time.Second
	DefaultMaxInFlight = 1000
)

// Config describes a load.
type Config struct {
	// Name identifies the load in its log.
	Name string
	// Target is the URL to request, http://HOST[:PORT]/PATH.
	Target string
	// Host is the Host header; empty means the target's.
	Host string
	// Header is sent with every request.
	Header http.Header
	// Protocol is HTTP unless set.
	Protocol Protocol
	// Rate is the mean number of requests per second.
	Rate float64
	// Arrivals is Even unless set; Seed makes Poisson arrivals repeatable.
	Arrivals Arrivals
	Seed     uint64
	// Duration is how long to send requests; 0 means DefaultDuration.
	Duration time.Duration
	// Timeout limits each request, from when it is sent; 0 means DefaultTimeout.
	Timeout time.Duration
	// MaxInFlight is how many requests may be unanswered at once; 0 means
	// DefaultMaxInFlight.
	MaxInFlight int
	// Bind is the local address to send from; empty leaves it to the system.
	Bind string
	// Sessions is the number of simulated users, who take turns and each have a cookie jar; 0 disables
	// cookies. A user does not wait for the previous response, so Sessions should exceed the number of
	// requests in flight.
	Sessions int
	// NewConnections opens a connection for each request instead of reusing connections.
	NewConnections bool
	// Await is the maximum wait for a first successful response before the load starts. Earlier requests
	// are not counted, which excludes the time that a new Service takes to reach all nodes.
	Await time.Duration
	// Pick chooses the address of each new connection. Nil means the target's.
	Pick func() (address string, err error)
}

// withDefaults applies the defaults and validates the result.
func (c Config) withDefaults() (Config, error) {
	setDefault(&c.Protocol, HTTP)
	setDefault(&c.Arrivals, Even)
	setDefault(&c.Duration, DefaultDuration)
	setDefault(&c.Timeout, DefaultTimeout)
	setDefault(&c.MaxInFlight, DefaultMaxInFlight)
	target, err := url.Parse(c.Target)
	switch {
	case err != nil || target.Scheme != "http" || target.Host == "":
		return c, fmt.Errorf("invalid target %q: want http://HOST[:PORT]/PATH", c.Target)
	// The negated form also rejects NaN.
	case !(c.Rate > 0 && c.Rate <= MaxRate):
		return c, fmt.Errorf("invalid rate %v: want more than 0 and at most %d a second", c.Rate, MaxRate)
	case c.Duration < 0 || c.Duration > MaxDuration:
		return c, fmt.Errorf("invalid duration %s: want at most %s", c.Duration, MaxDuration)
	case c.Timeout < 0:
		return c, fmt.Errorf("invalid timeout %s: want more than 0", c.Timeout)
	case c.Await < 0:
		return c, fmt.Errorf("invalid await %s: want 0 or more", c.Await)
	case c.MaxInFlight < 0:
		return c, fmt.Errorf("invalid max-in-flight %d: want more than 0", c.MaxInFlight)
	}
	return c, c.validateChoices()
}

func (c Config) validateChoices() error {
	if c.Arrivals != Even && c.Arrivals != Poisson {
		return fmt.Errorf("invalid arrivals %q: want %s or %s", c.Arrivals, Even, Poisson)
	}
	if c.Protocol != HTTP && c.Protocol != GRPC {
		return fmt.Errorf("invalid protocol %q: want %s or %s", c.Protocol, HTTP, GRPC)
	}
	if c.Sessions < 0 || c.Sessions > MaxSessions {
		return fmt.Errorf("invalid sessions %d: want 0 to %d", c.Sessions, MaxSessions)
	}
	if c.Bind != "" {
		if _, err := netip.ParseAddr(c.Bind); err != nil {
			return fmt.Errorf("invalid bind %q: want an IP address of this machine", c.Bind)
		}
	}
	return nil
}

// setDefault sets a field that has its zero value.
func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
