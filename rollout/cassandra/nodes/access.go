package nodes

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// Keys of the credentials Secret and the TLS Secret.
const (
	usernameKey, passwordKey = "username", "password"
	authorityKey             = "ca.crt"
	certificateKey, keyKey   = "tls.crt", "tls.key"
)

// ReadPassword loads the username and password from the data of a Secret.
func (a *Access) ReadPassword(data map[string][]byte) error {
	a.Username, a.Password = string(data[usernameKey]), string(data[passwordKey])
	if a.Username == "" {
		return fmt.Errorf("it has no key %s", usernameKey)
	}
	return nil
}

// ReadTLS loads the certificates from the data of a Secret.
func (a *Access) ReadTLS(data map[string][]byte) error {
	authority := x509.NewCertPool()
	if !authority.AppendCertsFromPEM(data[authorityKey]) {
		return fmt.Errorf("its key %s has no certificate in PEM format", authorityKey)
	}
	a.TLS = &tls.Config{
		MinVersion: tls.VersionTLS12,
		// Node certificates rarely list pod addresses, so verify the chain but not the host name.
		InsecureSkipVerify: true, //nolint:gosec // see VerifyConnection
		VerifyConnection:   func(state tls.ConnectionState) error { return signedBy(authority, state.PeerCertificates) },
	}
	if len(data[certificateKey])+len(data[keyKey]) == 0 {
		return nil
	}
	own, err := tls.X509KeyPair(data[certificateKey], data[keyKey])
	if err != nil {
		return fmt.Errorf("its keys %s and %s do not fit: %w", certificateKey, keyKey, err)
	}
	a.TLS.Certificates = []tls.Certificate{own}
	return nil
}

// signedBy verifies a certificate chain without checking the host name.
func signedBy(authority *x509.CertPool, chain []*x509.Certificate) error {
	if len(chain) == 0 {
		return errors.New("the node has shown no certificate")
	}
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: authority, Intermediates: intermediates})
	if err != nil {
		return fmt.Errorf("the certificate of the node: %w", err)
	}
	return nil
}

// ErrRefused means that a node rejected Weir's credentials or denied a read.
var ErrRefused = errors.New("refused")

// refusedError is an ErrRefused with the reason that the node gave.
type refusedError struct{ reason string }

func (e *refusedError) Error() string { return ErrRefused.Error() + ": " + e.reason }
func (e *refusedError) Unwrap() error { return ErrRefused }

// refused converts authentication and authorization failures to ErrRefused. It returns other errors unchanged.
func refused(err error) error {
	// A node uses the same codes if it cannot read system_auth in time.
	if strings.Contains(err.Error(), "Unable to perform auth") {
		return err
	}
	if answer, ok := errors.AsType[gocql.RequestError](err); ok && (answer.Code() == gocql.ErrCodeUnauthorized || answer.Code() == gocql.ErrCodeCredentials) {
		return &refusedError{reason: answer.Message()}
	}
	// The driver returns connection errors only as text.
	for _, sign := range []string{"Provided username", "authentication required"} {
		if at := strings.Index(err.Error(), sign); at >= 0 {
			return &refusedError{reason: err.Error()[at:]}
		}
	}
	return err
}

// Silence returns a short reason why a node did not answer, or "" if err is nil.
func Silence(err error) string {
	if err == nil {
		return ""
	}
	if refusal, ok := errors.AsType[*refusedError](err); ok {
		return refusal.reason
	}
	for _, known := range []struct{ sign, words string }{
		{"connection refused", "connection refused"}, {"no route to host", "no route to host"},
		{"i/o timeout", "no answer"}, {"deadline exceeded", "no answer"},
		{"Unable to perform auth", ring.AuthUnavailable},
		{"connection reset", ring.ConnectionClosed}, {"EOF", ring.ConnectionClosed},
	} {
		if strings.Contains(err.Error(), known.sign) {
			return known.words
		}
	}
	return err.Error()
}
