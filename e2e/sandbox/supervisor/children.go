package supervisor

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
)

// children starts and reaps processes. Each started child has a goroutine that waits for it, and
// reapOrphans reaps the rest. mu keeps reapOrphans from reaping a new child before it is added to known.
type children struct {
	mu    sync.Mutex
	known map[int]bool
	// ended wakes reapOrphans when a known child has been reaped, as an
	// orphan may be queued behind it.
	ended chan struct{}
}

func newChildren() *children {
	return &children{known: map[int]bool{}, ended: make(chan struct{}, 1)}
}

func (c *children) start(cmd *exec.Cmd) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := cmd.Start(); err != nil {
		return err
	}
	c.known[cmd.Process.Pid] = true
	return nil
}

// wait waits for a child from start and returns its exit code, 128+N when
// signal N ended it.
func (c *children) wait(cmd *exec.Cmd) int {
	err := cmd.Wait()
	c.mu.Lock()
	delete(c.known, cmd.Process.Pid)
	c.mu.Unlock()
	select {
	case c.ended <- struct{}{}:
	default:
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		if ws, ok := exit.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
			return 128 + int(ws.Signal())
		}
		return exit.ExitCode()
	}
	if err != nil {
		return -1
	}
	return 0
}

// reapOrphans reaps adopted processes as they exit. It never returns.
func (c *children) reapOrphans() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGCHLD)
	for {
		for c.reapOne() {
		}
		select {
		case <-signals:
		case <-c.ended:
		}
	}
}
