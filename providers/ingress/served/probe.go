package served

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers/ingress"
)

// The answers of the check's two backends.
const (
	Stable = "stable"
	Canary = "canary"
)

const (
	numberHeader     = "X-Weir-Check"
	controllerHeader = "X-Weir-Controller"
	requestTimeout   = 2 * time.Second
)

// Backend answers every request with a word. It also names the controller that forwarded the
// request, which it knows by the headers that each one adds.
func Backend(word string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("X-Forwarded-Server") != "":
			w.Header().Set(controllerHeader, string(ingress.Traefik))
		case r.Header.Get("X-Scheme") != "":
			w.Header().Set(controllerHeader, string(ingress.NGINX))
		}
		w.Header().Set("Cache-Control", "no-store")
		_, _ = io.WriteString(w, word) // The prober treats a lost response as silence.
	})
}

// ParseAddress reads the address of a controller.
func ParseAddress(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || text != u.Scheme+"://"+u.Host {
		return nil, fmt.Errorf("%q is not an address: use http://HOST[:PORT] or https://HOST[:PORT]", text)
	}
	return u, nil
}

// outcome classifies a probe. The values are ordered from best to worst.
type outcome int

const (
	// current: the controller knows the newest number.
	current outcome = iota
	// lagging: it knows the previous number.
	lagging
	// silent: neither backend answered.
	silent
	// alwaysStable: it knows neither number.
	alwaysStable
	// alwaysCanary: the canary answered a request without a number.
	alwaysCanary
)

// finding is the result of probing at an address.
type finding struct {
	outcome    outcome
	address    *url.URL
	controller ingress.Controller
	// cause is the error behind the outcome silent.
	cause error
}

// numbers holds the two numbers that a controller may know. The chart creates the check at number 0.
type numbers struct{ newest, previous int64 }

// headerValue returns the header value that selects the canary at number.
func headerValue(number int64) string {
	if number == 0 {
		return "always" // The default of canary-by-header-value.
	}
	return strconv.FormatInt(number, 10)
}

// prober sends the requests for one class.
type prober struct {
	host      string
	addresses []*url.URL
	resolve   func(ctx context.Context, network, host string) ([]netip.Addr, error)
	transport http.RoundTripper
}

func newProber(class string, options Options) *prober {
	host := class + ".weir-check.invalid"
	return &prober{
		host: host, addresses: options.Classes[class], resolve: options.Resolve,
		transport: &http.Transport{
			DialContext: options.Dial,
			// Each new connection may reach another replica, or another worker process.
			DisableKeepAlives: true,
			TLSClientConfig:   &tls.Config{ServerName: host, InsecureSkipVerify: true}, //nolint:gosec // No CA signs for .invalid, and nothing secret is sent.
		},
	}
}

// probe tests every replica at every address, and returns the worst finding.
func (p *prober) probe(ctx context.Context, n numbers) finding {
	return worst(p.addresses, func(address *url.URL) finding {
		replicas, err := p.replicas(ctx, address)
		if err != nil {
			return finding{outcome: silent, address: address, cause: err}
		}
		return worst(replicas, func(replica string) finding {
			f := p.probeOnce(ctx, replica, n)
			f.address = address
			return f
		})
	})
}

// worst probes all targets concurrently and returns the worst finding. targets must not be empty.
func worst[T any](targets []T, probe func(T) finding) finding {
	findings := make([]finding, len(targets))
	var group safe.Group
	for i, target := range targets {
		group.Go(func() error {
			findings[i] = probe(target)
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return finding{outcome: silent, cause: err}
	}
	result := slices.MaxFunc(findings, func(a, b finding) int { return cmp.Compare(a.outcome, b.outcome) })
	if slices.ContainsFunc(findings, func(f finding) bool { return f.controller != result.controller }) {
		result.controller = ""
	}
	return result
}

// replicas returns the URLs behind an address. A headless Service has one for each pod.
func (p *prober) replicas(ctx context.Context, address *url.URL) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ips, err := p.resolve(ctx, "ip", address.Hostname())
	if err != nil {
		return nil, fmt.Errorf("cannot resolve the address: %w", err)
	}
	port := cmp.Or(address.Port(), map[string]string{"http": "80", "https": "443"}[address.Scheme])
	var urls []string
	for _, ip := range ips {
		// A dual-stack pod is listed twice. The resolver puts a reachable family first.
		if ip = ip.Unmap(); ip.Is4() == ips[0].Unmap().Is4() {
			urls = append(urls, address.Scheme+"://"+net.JoinHostPort(ip.String(), port)+"/")
		}
	}
	return urls, nil
}

// probeOnce tries no number, the newest and the previous one, and stops when the canary answers.
func (p *prober) probeOnce(ctx context.Context, replica string, n numbers) finding {
	for _, try := range []struct {
		value    string
		ifCanary outcome
	}{{"", alwaysCanary}, {headerValue(n.newest), current}, {headerValue(n.previous), lagging}} {
		word, controller, err := p.ask(ctx, replica, try.value)
		if err != nil {
			return finding{outcome: silent, cause: err}
		}
		if word == Canary {
			return finding{outcome: try.ifCanary, controller: controller}
		}
	}
	return finding{outcome: alwaysStable}
}

// ask sends one request. Any response other than Stable or Canary is an error, including a redirect.
func (p *prober) ask(ctx context.Context, replica, value string) (word string, controller ingress.Controller, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, replica, nil)
	if err != nil {
		return "", "", fmt.Errorf("cannot make a request: %w", err)
	}
	request.Host = p.host
	request.Header.Set("User-Agent", "weir-check")
	if value != "" {
		request.Header.Set(numberHeader, value)
	}
	response, err := p.transport.RoundTrip(request)
	if err != nil {
		return "", "", fmt.Errorf("no response: %w", err)
	}
	defer func() { _ = response.Body.Close() }() // It was only read.
	body, err := io.ReadAll(io.LimitReader(response.Body, 16))
	if word = string(body); err != nil || response.StatusCode != http.StatusOK || word != Stable && word != Canary {
		return "", "", fmt.Errorf("a response with status %d that is not Weir's", response.StatusCode)
	}
	return word, ingress.Controller(response.Header.Get(controllerHeader)), nil
}
