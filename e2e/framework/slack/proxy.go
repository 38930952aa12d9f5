package slack

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

// ServeProxy runs an HTTP proxy until the context ends. The proxy forwards nothing: the handler
// answers for Slack's hosts and for the given ones. A client needs no resolver, and must trust the
// certificate that ServeProxy writes to caFile.
func ServeProxy(ctx context.Context, handler http.Handler, listener net.Listener, caFile string, hosts ...string) error {
	certificate, ca, err := certificateFor(append([]string{HooksHost, APIHost, socketHost}, hosts...)...)
	if err != nil {
		return err
	}
	if err := os.WriteFile(caFile, ca, 0o600); err != nil {
		return fmt.Errorf("cannot write the certificate: %w", err)
	}
	server := &http.Server{
		Handler: handler, ReadHeaderTimeout: time.Minute,
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12},
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	go func() { _ = server.ServeTLS(tunnelListener{listener}, "", "") }() // It ends with the context.
	return nil
}

// A tunnelListener accepts connections that begin with a CONNECT request.
type tunnelListener struct{ net.Listener }

func (l tunnelListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return tunnel{conn, sync.OnceValue(func() error { return answerConnect(conn) })}, nil
}

// A tunnel answers the CONNECT request before the first read.
type tunnel struct {
	net.Conn
	open func() error
}

func (t tunnel) Read(p []byte) (int, error) {
	if err := t.open(); err != nil {
		return 0, err
	}
	return t.Conn.Read(p)
}

func answerConnect(conn net.Conn) error {
	// The client waits for the answer, so the buffer holds nothing beyond the request.
	request, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return err
	}
	if request.Method != http.MethodConnect {
		return fmt.Errorf("the proxy supports only CONNECT, not %s", request.Method)
	}
	_, err = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
	return err
}
