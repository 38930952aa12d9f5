package slack

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// Listener opens a port in the network where the mock must be reachable.
type Listener func(ctx context.Context, network, address string) (net.Listener, error)

// Network holds the files that a client needs to reach the mock under Slack's host names.
type Network struct {
	// ResolvConf and CA are the paths of the client's resolv.conf and trusted certificates.
	ResolvConf, CA string
}

// Addresses holds the IP addresses of the mock's servers.
type Addresses struct {
	// Names, Hooks and App are the addresses of the DNS server, the webhooks and the app's API. App must
	// be a public address.
	Names, Hooks, App string
	// Others maps additional host names to their addresses.
	Others map[string]string
}

// Serve serves Slack's host names until the context ends. It writes the files that clients need to dir.
func Serve(ctx context.Context, s http.Handler, listen Listener, dir string, at Addresses) (*Network, error) {
	certificate, ca, err := certificateFor(HooksHost, APIHost, socketHost)
	if err != nil {
		return nil, err
	}
	n := &Network{ResolvConf: filepath.Join(dir, "resolv.conf"), CA: filepath.Join(dir, "slack-ca.pem")}
	for file, content := range map[string]string{
		// use-vc selects TCP, the only protocol that the sandbox can listen on for another process.
		n.ResolvConf: "nameserver " + at.Names + "\noptions use-vc\n",
		n.CA:         string(ca),
	} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			return nil, fmt.Errorf("cannot write what a client needs: %w", err)
		}
	}
	resolver, err := listen(ctx, "tcp", net.JoinHostPort(at.Names, "53"))
	if err != nil {
		return nil, fmt.Errorf("cannot listen for names: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = resolver.Close() })
	known := map[string]netip.Addr{}
	for host, address := range at.Others {
		known[host+"."] = netip.MustParseAddr(address)
	}
	for host, address := range map[string]string{HooksHost: at.Hooks, APIHost: at.App, socketHost: at.App} {
		known[host+"."] = netip.MustParseAddr(address)
	}
	go serveDNS(resolver, known)
	server := &http.Server{
		Handler: s, ReadHeaderTimeout: time.Minute,
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12},
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	for _, address := range []string{at.Hooks, at.App} {
		web, err := listen(ctx, "tcp", net.JoinHostPort(address, "443"))
		if err != nil {
			return nil, fmt.Errorf("cannot listen as Slack: %w", err)
		}
		go func() { _ = server.ServeTLS(web, "", "") }() // It ends with the context.
	}
	return n, nil
}

// certificateFor returns a self-signed certificate for the hosts.
func certificateFor(hosts ...string) (tls.Certificate, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, nil, fmt.Errorf("cannot make a key: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: hosts[0]}, DNSNames: hosts,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, nil, fmt.Errorf("cannot make a certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

// serveDNS serves DNS over TCP for the known names.
func serveDNS(listener net.Listener, known map[string]netip.Addr) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close() //nolint:errcheck // the client has its answers
			for answerDNSQuery(conn, known) == nil {
			}
		}()
	}
}

// answerDNSQuery answers one DNS query. Each message is prefixed with its length.
func answerDNSQuery(conn io.ReadWriter, known map[string]netip.Addr) error {
	var size [2]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return err
	}
	query := make([]byte, binary.BigEndian.Uint16(size[:]))
	if _, err := io.ReadFull(conn, query); err != nil {
		return err
	}
	var message dnsmessage.Message
	if err := message.Unpack(query); err != nil {
		return err
	}
	if len(message.Questions) != 1 {
		return errors.New("want exactly one DNS question per query")
	}
	question := message.Questions[0]
	address, ok := known[strings.ToLower(question.Name.String())]
	reply := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: message.ID, Response: true, Authoritative: true, RecursionAvailable: true},
		Questions: message.Questions,
	}
	switch {
	case !ok:
		reply.RCode = dnsmessage.RCodeNameError
	case question.Type == dnsmessage.TypeA:
		header := dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET, TTL: 1}
		reply.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: address.As4()}}}
	}
	packed, err := reply.Pack()
	if err != nil {
		return err
	}
	_, err = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(packed))), packed...))
	return err
}
