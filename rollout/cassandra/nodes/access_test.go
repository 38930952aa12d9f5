package nodes

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// authority is a certificate and its signing key.
type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// issue returns a certificate for name, signed by a. If a is nil, it is self-signed.
func (a *authority) issue(t *testing.T, name string) (*authority, map[string][]byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: a == nil, BasicConstraintsValid: true,
	}
	parent, signer := template, key
	if a != nil {
		parent, signer = a.certificate, a.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	encode := func(kind string, der []byte) []byte {
		return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
	}
	return &authority{certificate: certificate, key: key}, map[string][]byte{"tls.crt": encode("CERTIFICATE", der), "tls.key": encode("EC PRIVATE KEY", secret)}
}

// TestCertificates checks that only certificates from the configured CA are accepted, regardless of their names.
func TestCertificates(t *testing.T) {
	ca, own := (*authority)(nil).issue(t, "ca")
	another, _ := (*authority)(nil).issue(t, "another")
	_, node := ca.issue(t, "cassandra.example")
	_, foreign := another.issue(t, "cassandra.example")
	secret := map[string][]byte{"ca.crt": own["tls.crt"], "tls.crt": node["tls.crt"], "tls.key": node["tls.key"]}
	var access Access
	if err := access.ReadTLS(secret); err != nil {
		t.Fatal(err)
	}
	if len(access.TLS.Certificates) != 1 {
		t.Error("its own certificate is not shown to nodes")
	}
	for name, tc := range map[string]struct {
		shown map[string][]byte
		good  bool
	}{"Signed": {node, true}, "Foreign": {foreign, false}} {
		pair, err := tls.X509KeyPair(tc.shown["tls.crt"], tc.shown["tls.key"])
		if err != nil {
			t.Fatal(err)
		}
		server, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			if c, err := server.Accept(); err == nil {
				_ = c.(*tls.Conn).Handshake()
				_ = c.Close()
			}
		}()
		c, err := tls.Dial("tcp", server.Addr().String(), access.TLS)
		if (err == nil) != tc.good {
			t.Errorf("%s: got error %v", name, err)
		}
		if err == nil {
			_ = c.Close()
		}
		_ = server.Close()
	}
}

func TestBadSecrets(t *testing.T) {
	_, pair := (*authority)(nil).issue(t, "ca")
	cases := map[string]struct {
		read func(map[string][]byte) error
		data map[string][]byte
		want string
	}{
		"NoUser":      {new(Access).ReadPassword, map[string][]byte{"password": []byte("x")}, "no key username"},
		"NoAuthority": {new(Access).ReadTLS, nil, "key ca.crt has no certificate"},
		"HalfAPair":   {new(Access).ReadTLS, map[string][]byte{"ca.crt": pair["tls.crt"], "tls.crt": pair["tls.crt"]}, "tls.crt and tls.key do not fit"},
	}
	for name, tc := range cases {
		if err := tc.read(tc.data); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
}

// TestRefusals checks the classification of driver errors captured from a Cassandra 5.0 node.
func TestRefusals(t *testing.T) {
	const connecting = "gocql: unable to create session: unable to connect to initial hosts: "
	for text, want := range map[string]string{
		connecting + "Provided username weir and/or password are incorrect":    "Provided username weir and/or password are incorrect",
		connecting + `authentication required (using "PasswordAuthenticator")`: `authentication required (using "PasswordAuthenticator")`,
		connecting + "dial tcp 127.0.4.1:9042: connect: connection refused":    "",
	} {
		err := fmt.Errorf("cannot connect: %w", refused(errors.New(text)))
		if got := Silence(err); errors.Is(err, ErrRefused) != (want != "") || want != "" && got != want || want == "" && got != "connection refused" {
			t.Errorf("%q is refused: %t, and says %q", text, errors.Is(err, ErrRefused), got)
		}
	}
}

// denial is a CQL error with the code Unauthorized.
type denial string

func (d denial) Code() int       { return gocql.ErrCodeUnauthorized }
func (d denial) Message() string { return string(d) }
func (d denial) Error() string   { return string(d) }

// TestTimeoutIsNoRefusal checks that an authorization timeout is not reported as ErrRefused.
func TestTimeoutIsNoRefusal(t *testing.T) {
	for text, want := range map[denial]bool{
		"User weir has no SELECT permission on <table system_views.settings> or any of its parents":        true,
		"Unable to perform authorization of permissions: Operation timed out - received only 1 responses.": false,
	} {
		if got := errors.Is(refused(fmt.Errorf("cannot read: %w", text)), ErrRefused); got != want {
			t.Errorf("%q is a refusal: %t", text, got)
		}
	}
}

// TestPlainTextToTLS checks that Weir suggests spec.cql.tls if a node closes a plain-text connection.
func TestPlainTextToTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	_, err := connect(&net.Dialer{}, Target{IP: "127.0.0.1", Port: int32(server.Listener.Addr().(*net.TCPAddr).Port)})
	r, now := ring.New(ring.Normal), time.Now()
	r.Update(ring.Poll{At: now, Nodes: []ring.Node{{Pod: "a", Ready: true, Silence: Silence(err)}}})
	if text := r.WhyUnhealthy(-1).Text(); !strings.Contains(text, "spec.cql.tls") {
		t.Errorf("after the error %q, the message is: %s", err, text)
	}
}
