package httpclient

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// TestDeadlineConn checks that a read times out if the peer stays silent after a write.
func TestDeadlineConn(t *testing.T) {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = far.Close() })
	conn, err := withDeadline(func(context.Context, string, string) (net.Conn, error) { return near, nil }, 50*time.Millisecond)(t.Context(), "tcp", "x")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		buffer := make([]byte, 4)
		_, _ = io.ReadFull(far, buffer)
		_, _ = far.Write([]byte("pong"))
	}()
	if _, err := conn.Write([]byte("ping")); err != nil {
		t.Fatal(err)
	}
	buffer := make([]byte, 4)
	if _, err := io.ReadFull(conn, buffer); err != nil || string(buffer) != "pong" {
		t.Fatalf("got %q, %v", buffer, err)
	}
	var timeout net.Error
	if _, err := conn.Read(buffer); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Errorf("a peer that says nothing more: got %v, want a time-out", err)
	}
	// In a process that has stalled, this deadline can be noticed before that of the request.
	got, want := Translate(t.Context(), timeout, time.Second), Translate(t.Context(), context.DeadlineExceeded, time.Second)
	if got.Error() != want.Error() {
		t.Errorf("got %q, want %q", got, want)
	}
}

// closings counts calls to CloseIdleConnections.
type closings struct {
	http.RoundTripper
	count int
}

func (c *closings) CloseIdleConnections() { c.count++ }

// TestClose checks that the wrapping transports forward CloseIdleConnections.
func TestClose(t *testing.T) {
	last := &closings{}
	CloseIdle(Bounded(&cancelable{next: last}, 1))
	if last.count != 1 {
		t.Errorf("the idle connections were closed %d times, want once", last.count)
	}
}
