package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// TestWritePKI checks that the keys load, and that the API server's certificate is valid for its addresses.
func TestWritePKI(t *testing.T) {
	l := layout{dir: t.TempDir(), number: 1}
	if err := errors.Join(l.make(), writePKI(l)); err != nil {
		t.Fatal(err)
	}
	pair, pairErr := tls.LoadX509KeyPair(l.serverCert(), l.serverKey())
	roots, caErr := cert.NewPool(l.caCert())
	_, privateErr := keyutil.PrivateKeyFromFile(l.tokenKey())
	_, publicErr := keyutil.PublicKeysFromFile(l.tokenKey())
	if err := errors.Join(pairErr, caErr, privateErr, publicErr); err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"10.1.0.1", kubernetesIP, "127.0.0.1", "localhost", "kubernetes.default.svc"} {
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: roots}); err != nil {
			t.Errorf("%s: %v", host, err)
		}
	}
}
