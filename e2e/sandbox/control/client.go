package control

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

// Client talks to the supervisor of one sandbox. It holds no connection; every
// call opens one. Methods may be called concurrently.
type Client struct {
	socket string
}

// NewClient returns a client for the sandbox whose state is in dir.
func NewClient(dir string) *Client {
	return &Client{socket: filepath.Join(dir, SocketName)}
}

// Status returns all supervised processes, ordered by first start.
func (c *Client) Status(ctx context.Context) ([]Status, error) {
	r, err := c.call(ctx, Request{Op: OpStatus})
	return r.Processes, err
}

// Start starts a process. It does not wait for it to be ready.
func (c *Client) Start(ctx context.Context, p Process) error {
	_, err := c.call(ctx, Request{Op: OpStart, Name: p.Name, Process: &p})
	return err
}

// StartAgain starts an exited process with its previous command.
func (c *Client) StartAgain(ctx context.Context, name string) error {
	_, err := c.call(ctx, Request{Op: OpStart, Name: name})
	return err
}

// Stop sends SIGTERM, then SIGKILL after grace, and waits for the process to exit. A zero grace means
// DefaultGrace.
func (c *Client) Stop(ctx context.Context, name string, grace time.Duration) error {
	_, err := c.call(ctx, Request{Op: OpStop, Name: name, Grace: grace})
	return err
}

// Kill sends SIGKILL and waits for the process to exit.
func (c *Client) Kill(ctx context.Context, name string) error {
	_, err := c.call(ctx, Request{Op: OpKill, Name: name})
	return err
}

// Pause sends SIGSTOP. The process keeps its connections but stops responding, as it would under heavy
// load or in a long GC pause.
func (c *Client) Pause(ctx context.Context, name string) error {
	_, err := c.call(ctx, Request{Op: OpPause, Name: name})
	return err
}

// Resume continues a paused process.
func (c *Client) Resume(ctx context.Context, name string) error {
	_, err := c.call(ctx, Request{Op: OpResume, Name: name})
	return err
}

// Restart stops a process as Stop does and starts it again.
func (c *Client) Restart(ctx context.Context, name string, grace time.Duration) error {
	_, err := c.call(ctx, Request{Op: OpRestart, Name: name, Grace: grace})
	return err
}

// Signal sends a signal to a process.
func (c *Client) Signal(ctx context.Context, name string, sig syscall.Signal) error {
	_, err := c.call(ctx, Request{Op: OpSignal, Name: name, Signal: int(sig)})
	return err
}

// Detach lets the sandbox outlive the process that made it.
func (c *Client) Detach(ctx context.Context) error {
	_, err := c.call(ctx, Request{Op: OpDetach})
	return err
}

// Shutdown stops all processes and removes the sandbox's state. It returns just before the supervisor exits.
func (c *Client) Shutdown(ctx context.Context) error {
	_, err := c.call(ctx, Request{Op: OpShutdown})
	return err
}

// DialContext opens a tcp or udp connection inside the sandbox's network. It can be used as an HTTP or
// gRPC dialer.
func (c *Client) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return c.DialFrom(ctx, "", network, address)
}

// DialFrom is like DialContext but dials from localIP, so that kube-proxy and access logs can
// distinguish clients.
func (c *Client) DialFrom(ctx context.Context, localIP, network, address string) (net.Conn, error) {
	f, err := c.callForFile(ctx, Request{Op: OpDial, Network: network, Address: address, LocalAddress: localIP})
	if err != nil {
		return nil, fmt.Errorf("cannot dial %s in the sandbox: %w", address, err)
	}
	defer func() { _ = f.Close() }()
	return net.FileConn(f)
}

// Listen listens inside the sandbox's network, so that processes there can reach a server in the calling
// process, such as a webhook receiver.
func (c *Client) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	f, err := c.callForFile(ctx, Request{Op: OpListen, Network: network, Address: address})
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s in the sandbox: %w", address, err)
	}
	defer func() { _ = f.Close() }()
	return net.FileListener(f)
}

// Exec runs a process inside the sandbox and returns its exit code. It forwards SIGINT, SIGTERM and
// SIGHUP, and kills the process if ctx is done.
func (c *Client) Exec(ctx context.Context, p Process, stdin, stdout, stderr *os.File) (int, error) {
	w, err := c.connect(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { _ = w.Close() }()
	if err := w.Send(Request{Op: OpExec, Process: &p}, stdin, stdout, stderr); err != nil {
		return 0, err
	}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	done := make(chan struct{})
	defer close(done)
	go forwardSignals(ctx, w, signals, done)

	for {
		var r Response
		if _, err := w.Receive(&r); err != nil {
			return 0, fmt.Errorf("cannot follow the process: %w", errors.Join(ctx.Err(), err))
		}
		if r.Error != "" {
			return 0, errors.New(r.Error)
		}
		if r.ExitCode != nil {
			return *r.ExitCode, nil
		}
	}
}

// forwardSignals forwards signals until done is closed. If ctx is done, it closes the connection, which
// makes the supervisor kill the process.
func forwardSignals(ctx context.Context, w *Wire, signals <-chan os.Signal, done <-chan struct{}) {
	for {
		select {
		case s := <-signals:
			if n, ok := s.(syscall.Signal); ok {
				_ = w.Send(Request{Op: OpSignal, Signal: int(n)})
			}
		case <-ctx.Done():
			_ = w.Close()
			return
		case <-done:
			return
		}
	}
}

func (c *Client) connect(ctx context.Context) (*Wire, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", c.socket)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the sandbox: %w", err)
	}
	return NewWire(conn.(*net.UnixConn)), nil
}

// call sends a request and returns the response.
func (c *Client) call(ctx context.Context, q Request) (Response, error) {
	r, files, err := c.roundTrip(ctx, q)
	for _, f := range files {
		_ = f.Close()
	}
	return r, err
}

func (c *Client) callForFile(ctx context.Context, q Request) (*os.File, error) {
	_, files, err := c.roundTrip(ctx, q)
	if err != nil {
		return nil, err
	}
	if len(files) != 1 {
		for _, f := range files {
			_ = f.Close()
		}
		return nil, fmt.Errorf("got %d file descriptors, want 1", len(files))
	}
	return files[0], nil
}

func (c *Client) roundTrip(ctx context.Context, q Request) (Response, []*os.File, error) {
	w, err := c.connect(ctx)
	if err != nil {
		return Response{}, nil, err
	}
	defer func() { _ = w.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = w.conn.Close() })
	defer stop()
	if err := w.Send(q); err != nil {
		return Response{}, nil, errors.Join(ctx.Err(), err)
	}
	var r Response
	files, err := w.Receive(&r)
	if err != nil {
		return Response{}, nil, fmt.Errorf("no answer to %s: %w", q.Op, errors.Join(ctx.Err(), err))
	}
	if r.Error != "" {
		return r, files, errors.New(r.Error)
	}
	return r, files, nil
}
