package egress

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const (
	dialTimeout = 5 * time.Second
	keepAlive   = 30 * time.Second
)

// Options configures a Guard. The zero value allows only public addresses.
type Options struct {
	// AllowPrivate allows private addresses (RFC 1918, RFC 4193, RFC 6598), which cluster Services use.
	AllowPrivate bool
	// AllowLoopback allows addresses of the machine itself.
	AllowLoopback bool
	// Deny lists additional addresses to refuse, such as the API server's.
	Deny []netip.Prefix
	// Proxy takes the connections that leave the cluster.
	Proxy Proxy
	// ProxyInternal also sends private IP addresses and short names to the proxy. A Service then bypasses
	// it only by its qualified name.
	ProxyInternal bool
	// ProxyCAs may sign the certificate of an HTTPS proxy, besides the default CAs.
	ProxyCAs *x509.CertPool
}

// privateMetadata lists the metadata services that are not link-local.
var privateMetadata = []netip.Prefix{
	netip.MustParsePrefix("fd00:ec2::254/128"),  // AWS
	netip.MustParsePrefix("fd20:ce::254/128"),   // Google Cloud
	netip.MustParsePrefix("100.100.100.200/32"), // Alibaba Cloud
}

// Guard dials only allowed addresses. It is safe for concurrent use.
type Guard struct {
	options Options
	dialer  net.Dialer
	lookup  func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// shared is the range of carrier-grade NAT (RFC 6598), which clusters use for
	// pods and Services.
	shared netip.Prefix
	// embedsIPv4 lists the IPv6 ranges that embed an IPv4 address (NAT64, 6to4, Teredo, IPv4-compatible). A
	// gateway would connect to the embedded address.
	embedsIPv4 []netip.Prefix
}

// New returns a Guard with the given options.
func New(options Options) *Guard {
	g := &Guard{
		options: options,
		lookup:  net.DefaultResolver.LookupNetIP,
		shared:  netip.MustParsePrefix("100.64.0.0/10"),
		embedsIPv4: []netip.Prefix{
			netip.MustParsePrefix("64:ff9b::/96"),
			netip.MustParsePrefix("64:ff9b:1::/48"),
			netip.MustParsePrefix("2002::/16"),
			netip.MustParsePrefix("2001::/32"),
			netip.MustParsePrefix("::/96"),
		},
	}
	// Control sees the address that is actually dialed. An earlier lookup of the name could resolve differently.
	g.dialer = net.Dialer{Timeout: dialTimeout, KeepAlive: keepAlive, Control: g.control}
	return g
}

// DialContext connects to address. If the address is not allowed, the error explains why.
func (g *Guard) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := g.dial(ctx, network, address)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", address, err)
	}
	return conn, nil
}

// control refuses addresses that are not allowed. See net.Dialer.
func (g *Guard) control(_, address string, _ syscall.RawConn) error {
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("address %q cannot be checked: %w", address, err)
	}
	return g.check(parsed.Addr())
}

// check returns an error if addr is not allowed.
func (g *Guard) check(addr netip.Addr) error {
	addr = addr.Unmap().WithZone("")
	switch {
	case addr.IsLoopback():
		if !g.options.AllowLoopback {
			return refused(addr, "is a loopback address")
		}
	case addr.IsUnspecified(), addr.IsMulticast():
		return refused(addr, "is no address of a host")
	case addr.IsLinkLocalUnicast():
		return refused(addr, "is a link-local address")
	case contains(privateMetadata, addr):
		return refused(addr, "is a cloud's metadata service")
	case contains(g.embedsIPv4, addr):
		return refused(addr, "hides an IPv4 address")
	case g.isPrivate(addr):
		if !g.options.AllowPrivate {
			return refused(addr, "is a private address")
		}
	}
	if contains(g.options.Deny, addr) {
		return refused(addr, "is denied by configuration")
	}
	return nil
}

func (g *Guard) isPrivate(addr netip.Addr) bool { return addr.IsPrivate() || g.shared.Contains(addr) }

// contains reports whether any prefix contains addr.
func contains(prefixes []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(addr) })
}

func refused(addr netip.Addr, why string) error {
	return fmt.Errorf("address %s is not allowed: it %s", addr, why)
}
