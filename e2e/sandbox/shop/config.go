package shop

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
)

// Config configures the shop. FromEnv reads it from the variables listed in the command's help.
type Config struct {
	// Version, Pod and Revision are included in every response.
	Version, Pod, Revision string
	// PodIP and Port are the address to listen on.
	PodIP, Port string
	// ErrorRate is the share of requests, 0 to 1, that are answered with 500.
	ErrorRate float64
	// ErrorsAbove is the number of requests per second above which ErrorRate applies.
	ErrorsAbove int64
	// MovedRate is the share of requests, 0 to 1, that are redirected unless they fail.
	MovedRate float64
	// OutageFile makes half of the requests fail while it exists. It can name another share, and how long
	// a failure takes, as in "1 2ms".
	OutageFile string
	// Response times are uniformly distributed in Latency ± Jitter.
	Latency, Jitter time.Duration
	// Spread, if nonzero, makes response times lognormal, with median Latency and geometric standard
	// deviation Spread. Two thirds fall between Latency/Spread and Latency*Spread.
	Spread float64
	// Even spreads errors and latencies evenly over the requests instead of randomly.
	Even bool
	// StartDelay is the time from start until the shop reports ready.
	StartDelay time.Duration
	// NeverReady makes the readiness check always fail. The shop still serves requests.
	NeverReady bool
	// CrashAfter is the time from start until the process exits with ExitCode;
	// nil means never.
	CrashAfter *time.Duration
	// ExitCode is the exit code for CrashAfter, 0 to 255.
	ExitCode int
	// Drain is how long the shop keeps serving after it is asked to stop.
	Drain time.Duration
	// Broker, if set, is the address from which Consumer reads Topic.
	Broker, Topic string
	Consumer      Consumer
	// Calls are the calls to neighbors.
	Calls Calls
}

// FromEnv reads the configuration through getenv. Its errors name the
// variable, the value and what is allowed.
func FromEnv(getenv func(string) string) (Config, error) {
	or := func(name, fallback string) string {
		if v := getenv(name); v != "" {
			return v
		}
		return fallback
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	p := parser{or: or}
	cfg := Config{
		Version:     or("VERSION", "unknown"),
		Pod:         or("POD_NAME", host),
		Revision:    getenv("REVISION"),
		PodIP:       or("POD_IP", "127.0.0.1"),
		Port:        or("PORT", "8080"),
		ErrorRate:   p.share("ERROR_RATE"),
		ErrorsAbove: p.count("ERRORS_ABOVE"),
		MovedRate:   p.share("MOVED_RATE"),
		OutageFile:  getenv("OUTAGE_FILE"),
		Even:        p.boolean("EVEN", "false"),
		StartDelay:  p.duration("START_DELAY", "0s"),
		NeverReady:  !p.boolean("READY", "true"),
		ExitCode:    p.exitCode("EXIT_CODE"),
		Drain:       p.duration("DRAIN", "6s"),
		Broker:      getenv("KAFKA_BROKER"),
		Topic:       getenv("KAFKA_TOPIC"),
		Calls:       p.calls(),
	}
	if cfg.Broker != "" && cfg.Topic == "" {
		p.fail("KAFKA_TOPIC", "", "the topic to read from KAFKA_BROKER")
	}
	cfg.Latency, cfg.Jitter, cfg.Spread = p.latency("LATENCY")
	if getenv("CRASH_AFTER") != "" {
		d := p.duration("CRASH_AFTER", "")
		cfg.CrashAfter = &d
	}
	if p.err != nil {
		return Config{}, p.err
	}
	return cfg, nil
}

// parser reads typed values and keeps the first error.
type parser struct {
	or  func(name, fallback string) string
	err error
}

func (p *parser) fail(name, value, want string) {
	if p.err == nil {
		p.err = fmt.Errorf("invalid %s %q: want %s", name, value, want)
	}
}

func (p *parser) share(name string) float64 {
	value := p.or(name, "0")
	f, err := strconv.ParseFloat(value, 64)
	// The negated form also rejects NaN.
	if err != nil || !(f >= 0 && f <= 1) {
		p.fail(name, value, "a number from 0 to 1, such as 0.05")
		return 0
	}
	return f
}

func (p *parser) count(name string) int64 {
	value := p.or(name, "0")
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n < 0 {
		p.fail(name, value, "a whole number of 0 or more")
		return 0
	}
	return n
}

func (p *parser) duration(name, fallback string) time.Duration {
	value := p.or(name, fallback)
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 {
		p.fail(name, value, "a duration of 0 or more, such as 20ms or 6s")
		return 0
	}
	return d
}

func (p *parser) boolean(name, fallback string) bool {
	value := p.or(name, fallback)
	b, err := strconv.ParseBool(value)
	if err != nil {
		p.fail(name, value, "true or false")
	}
	return b
}

func (p *parser) exitCode(name string) int {
	value := p.or(name, "1")
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 || n > 255 {
		p.fail(name, value, "a whole number from 0 to 255")
		return 0
	}
	return n
}

// calls reads CALLS, such as "payments=3,stock=1", and the variables that go with it.
func (p *parser) calls() Calls {
	value := p.or("CALLS", "")
	if value == "" {
		return Calls{}
	}
	c := Calls{
		PerRequest: map[string]int{}, Via: p.or("CALL_VIA", ""),
		Timeout: p.duration("CALL_TIMEOUT", "10s"), CacheItems: p.count("CACHE_ITEMS"),
	}
	for entry := range strings.SplitSeq(value, ",") {
		host, count, _ := strings.Cut(entry, "=")
		n, err := strconv.Atoi(count)
		if err != nil || n < 0 || host == "" {
			p.fail("CALLS", value, "hosts with their calls per request, such as payments=3,stock=1")
		}
		c.PerRequest[host] = n
	}
	if _, _, err := net.SplitHostPort(c.Via); err != nil {
		p.fail("CALL_VIA", c.Via, "the IP:PORT that takes the calls of CALLS "+value)
	}
	return c
}

// latency parses "20ms", "20ms+/-5ms" or "20ms*/1.5". The default jitter is a tenth of the mean, so that
// latencies always vary.
func (p *parser) latency(name string) (mean, jitter time.Duration, spread float64) {
	value := p.or(name, "0s")
	if median, factor, ok := strings.Cut(value, "*/"); ok {
		mean, spread = p.lognormal(name, value, median, factor)
		return mean, 0, spread
	}
	base, deviation, stated := strings.Cut(value, "+/-")
	mean, err := time.ParseDuration(base)
	if err != nil || mean < 0 {
		p.fail(name, value, `a duration with or without its jitter, such as 20ms or 20ms+/-5ms`)
		return 0, 0, 0
	}
	if !stated {
		return mean, mean / 10, 0
	}
	jitter, err = time.ParseDuration(deviation)
	if err != nil || jitter < 0 || jitter > mean {
		p.fail(name, value, `a jitter from 0 to the duration itself, such as 20ms+/-5ms`)
		return 0, 0, 0
	}
	return mean, jitter, 0
}

// maxSpread keeps the slowest of a million responses under a day.
const maxSpread = 10

// lognormal reads the parts of "20ms*/1.5".
func (p *parser) lognormal(name, value, median, factor string) (time.Duration, float64) {
	middle, err := time.ParseDuration(median)
	spread, err2 := strconv.ParseFloat(factor, 64)
	// The negated form also rejects NaN.
	if err != nil || err2 != nil || middle < 0 || !(spread >= 1 && spread <= maxSpread) {
		p.fail(name, value, "a median and a factor from 1 to 10, such as 20ms*/1.5")
		return 0, 0
	}
	return middle, spread
}
