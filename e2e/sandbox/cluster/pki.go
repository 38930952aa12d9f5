package cluster

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// writePKI writes the CA certificate, the API server's key pair and the service account signing key.
// It discards the CA's key.
func writePKI(l layout) error {
	// Clients outside the sandbox connect through 127.0.0.1.
	ips := []net.IP{net.ParseIP(kubernetesIP), net.IPv4(127, 0, 0, 1)}
	names := []string{"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc." + clusterDomain}
	chain, serverKey, err := cert.GenerateSelfSignedCertKey(l.apiServerIP(), ips, names)
	if err != nil {
		return fmt.Errorf("cannot make certificate kube-apiserver: %w", err)
	}
	tokenKey, err := keyutil.MakeEllipticPrivateKeyPEM()
	if err != nil {
		return fmt.Errorf("cannot make a key: %w", err)
	}
	server, ca := pem.Decode(chain) // The CA's certificate follows the server's.
	return errors.Join(
		os.WriteFile(l.caCert(), ca, 0o600),
		os.WriteFile(l.serverCert(), pem.EncodeToMemory(server), 0o600),
		keyutil.WriteKey(l.serverKey(), serverKey),
		keyutil.WriteKey(l.tokenKey(), tokenKey),
	)
}
