package datadogtest

import (
	"context"
	"net"
)

// Pipes is a listener whose connections work with the fake clock of testing/synctest.
type Pipes chan net.Conn

// Addr implements [net.Listener].
func (p Pipes) Addr() net.Addr { return &net.TCPAddr{} }

// Close implements [net.Listener].
func (p Pipes) Close() error { close(p); return nil }

// Accept implements [net.Listener].
func (p Pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// Dial connects to the listener, whatever the address.
func (p Pipes) Dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	p <- server
	return client, nil
}
