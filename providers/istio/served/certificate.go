package served

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
)

// serverNames returns the names that identify istiod. Its own certificate always has istiod.NAMESPACE.svc,
// but neither the cluster's domain nor the Service of a revision tag. One that another issuer has
// made may have only the host of the address.
func (o Options) serverNames() []string {
	host, _, err := net.SplitHostPort(o.Address)
	if err != nil {
		host = o.Address
	}
	namespace := "istio-system"
	switch parts := strings.Split(host, "."); {
	case net.ParseIP(host) != nil:
	case len(parts) == 1:
		namespace = o.Namespace
	case len(parts) == 2 || parts[2] == "svc":
		namespace = parts[1]
	}
	return slices.Compact([]string{"istiod." + namespace + ".svc", host})
}

// tlsConfig accepts a certificate that roots have issued for any of the server's names.
func (o Options) tlsConfig(roots *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection replaces the default check, which takes only one name.
		VerifyConnection: func(state tls.ConnectionState) (err error) {
			options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
			for _, certificate := range state.PeerCertificates[1:] {
				options.Intermediates.AddCert(certificate)
			}
			for _, options.DNSName = range o.serverNames() {
				if _, err = state.PeerCertificates[0].Verify(options); err == nil {
					return nil
				}
			}
			return fmt.Errorf("cannot verify istiod's certificate: %w", err)
		},
	}
}
