package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// Config configures a supervisor.
type Config struct {
	// Dir is the state directory. The supervisor removes it when it ends.
	Dir string
	// Lifeline is the read end of a pipe from the creating process. If it closes before a detach
	// request, the creator has died and the sandbox shuts down.
	Lifeline *os.File
	// Owner is an optional pidfd. The sandbox shuts down when that process exits.
	Owner *os.File
	// Forwards are listeners opened outside the namespace.
	Forwards []Forward
}

// Forward forwards connections from a host listener to an address inside the sandbox.
type Forward struct {
	Listener net.Listener
	// Address is host:port inside the sandbox.
	Address string
}

// Run sets up the namespace and serves until a shutdown request, a signal or the owner's exit. It then
// stops all processes and removes the state directory.
func Run(cfg Config) error {
	if err := setUpProcesses(); err != nil {
		return err
	}
	if err := setUpNetwork(); err != nil {
		return err
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(cfg.Dir, control.SocketName), Net: "unix"})
	if err != nil {
		return fmt.Errorf("cannot listen for control requests: %w", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	ctx, shutdown := context.WithCancelCause(ctx)
	detached := make(chan struct{})

	s := &server{
		dir:      cfg.Dir,
		children: newChildren(),
		detach:   sync.OnceFunc(func() { close(detached) }),
		shutdown: func() { shutdown(errors.New("asked to")) },
	}
	go s.children.reapOrphans()
	go watchCreator(cfg.Lifeline, detached, shutdown)
	if cfg.Owner != nil {
		go watchOwner(cfg.Owner, shutdown)
	}
	for _, f := range cfg.Forwards {
		go f.serve()
	}
	go s.serve(listener)

	<-ctx.Done()
	log.Printf("shutting down: %v", context.Cause(ctx))
	s.stopAll()
	killOrphans()
	if err := os.RemoveAll(cfg.Dir); err != nil {
		return fmt.Errorf("cannot remove the state: %w", err)
	}
	// Remove the shared parent directory if this was the user's last sandbox.
	_ = os.Remove(filepath.Dir(cfg.Dir))
	return nil
}

// watchCreator shuts the sandbox down if the lifeline closes before a detach request.
func watchCreator(lifeline *os.File, detached <-chan struct{}, shutdown context.CancelCauseFunc) {
	_, _ = io.Copy(io.Discard, lifeline)
	select {
	case <-detached:
	default:
		shutdown(errors.New("the process that creates the sandbox ended before it was complete"))
	}
}

// watchOwner shuts the sandbox down when the owner exits. A pidfd becomes readable on exit, even across
// namespaces.
func watchOwner(pidfd *os.File, shutdown context.CancelCauseFunc) {
	fds := []unix.PollFd{{Fd: int32(pidfd.Fd()), Events: unix.POLLIN}}
	for {
		_, err := unix.Poll(fds, -1)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		shutdown(errors.New("the owner ended"))
		return
	}
}

// killOrphans kills the adopted processes that remain after stopAll. For PID 1, the kernel does this on exit.
func killOrphans() {
	if os.Getpid() == 1 {
		return
	}
	for {
		pids := childPIDs()
		if len(pids) == 0 {
			return
		}
		for _, pid := range pids {
			_ = unix.Kill(pid, unix.SIGKILL)
			_, _ = unix.Wait4(pid, nil, 0, nil) // ECHILD when reapOrphans was faster
		}
	}
}

// childPIDs lists this process's children.
func childPIDs() []int {
	tasks, _ := filepath.Glob("/proc/self/task/*/children")
	var pids []int
	for _, task := range tasks {
		data, err := os.ReadFile(task)
		if err != nil {
			continue // that thread has ended
		}
		for _, field := range strings.Fields(string(data)) {
			if pid, err := strconv.Atoi(field); err == nil {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// serve forwards each accepted connection to f.Address.
func (f Forward) serve() {
	for {
		outside, err := f.Listener.Accept()
		if err != nil {
			return
		}
		go func() {
			inside, err := net.Dial("tcp", f.Address)
			if err != nil {
				_ = outside.Close()
				return
			}
			Pipe(outside, inside)
		}()
	}
}

// Pipe copies both ways between two connections until both directions have
// ended, then closes them. The end of one direction is passed on, so that
// half-closed connections work.
func Pipe(a, b net.Conn) {
	var wg sync.WaitGroup
	oneWay := func(dst, src net.Conn) {
		_, _ = io.Copy(dst, src)
		if half, ok := dst.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
	}
	wg.Go(func() { oneWay(a, b) })
	wg.Go(func() { oneWay(b, a) })
	wg.Wait()
	_ = a.Close()
	_ = b.Close()
}

// IsNoProcMount reports whether Run failed because it could not mount /proc.
func IsNoProcMount(err error) bool { return errors.Is(err, errNoProcMount) }
