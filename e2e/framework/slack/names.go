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

// Listener opens a port in the network in which the stand-in is to be found.
type Listener func(ctx context.Context, network, address string) (net.Listener, error)

// Network is where a stand-in can be reached by Slack's names.
type Network struct {
	// ResolvConf and CA are files for a process that is to take the stand-in for Slack:
	// its /etc/resolv.conf, and its certificates.
	ResolvConf, CA string
}

// Addresses are where the parts of the stand-in are.
type Addresses struct {
	// Names is that of the DNS server, Hooks that of webhooks, and App that of the app, which
	// has to be public.
	Names, Hooks, App string
	// Others are the addresses of further hosts by their names.
	Others map[string]string
}

// Serve answers for Slack's names until the context ends. What a client needs for that is
// written into dir.
func Serve(ctx context.Context, s http.Handler, listen Listener, dir string, at Addresses) (*Network, error) {
	certificate, ca, err := certificateFor(HooksHost, APIHost, socketHost)
	if err != nil {
		return nil, err
	}
	n := &Network{ResolvConf: filepath.Join(dir, "resolv.conf"), CA: filepath.Join(dir, "slack-ca.pem")}
	for file, content := range map[string]string{
		// use-vc: by TCP, which is all that the network can listen to for another process.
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
	go answerNames(resolver, known)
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

// certificateFor makes a certificate for some hosts, which is its own authority.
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

// answerNames is a DNS server by TCP that knows a few names.
func answerNames(listener net.Listener, known map[string]netip.Addr) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close() //nolint:errcheck // the client has its answers
			for answerName(conn, known) == nil {
			}
		}()
	}
}

// answerName answers one question: each message has its length before it.
func answerName(conn io.ReadWriter, known map[string]netip.Addr) error {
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
		return errors.New("one question is asked at a time")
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
