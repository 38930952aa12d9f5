package supervisor

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/weir-dev/weir/e2e/sandbox/control"
	"github.com/weir-dev/weir/e2e/sandbox/internal/kernel"
)

// process is a supervised process across restarts. mu guards its fields.
type process struct {
	mu      sync.Mutex
	spec    control.Process
	logPath string
	cmd     *exec.Cmd     // nil when not running
	done    chan struct{} // closed when cmd has ended
	started time.Time
	starts  int
	paused  bool
	exit    int
}

var errNotRunning = errors.New("not running")

// start starts the process and appends its output to the log of earlier runs.
func (p *process) start(children *children) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd != nil {
		return errors.New("already running")
	}
	log, err := os.OpenFile(p.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("cannot open log: %w", err)
	}
	defer func() { _ = log.Close() }()

	cmd := &exec.Cmd{
		Path:        p.spec.Path,
		Args:        append([]string{p.spec.Path}, p.spec.Args...),
		Env:         p.spec.Env,
		Dir:         p.spec.Dir,
		Stdout:      log,
		Stderr:      log,
		SysProcAttr: childAttr(),
	}
	if err := children.start(cmd); err != nil {
		return fmt.Errorf("cannot start: %w", err)
	}
	if p.spec.Nice != 0 {
		// Set the priority for the group, because it is per thread. This fails only if the process has exited.
		_ = syscall.Setpriority(syscall.PRIO_PGRP, cmd.Process.Pid, p.spec.Nice)
	}
	done := make(chan struct{})
	p.cmd, p.done, p.started, p.paused = cmd, done, time.Now(), false
	p.starts++
	go func() {
		code := children.wait(cmd)
		p.mu.Lock()
		p.cmd, p.paused, p.exit = nil, false, code
		p.mu.Unlock()
		close(done)
	}()
	return nil
}

// childAttr makes a child die with the supervisor. A separate process group shields it from signals sent
// to the supervisor's group.
func childAttr() *syscall.SysProcAttr {
	return kernel.DieWithParent(syscall.SysProcAttr{Setpgid: true})
}

// signal sends sig to the process but not its children, so that pausing the kubelet does not pause its
// containers.
func (p *process) signal(sig syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return errNotRunning
	}
	if err := p.cmd.Process.Signal(sig); err != nil {
		return fmt.Errorf("cannot send signal %d: %w", sig, err)
	}
	if sig == syscall.SIGSTOP || sig == syscall.SIGCONT {
		p.paused = sig == syscall.SIGSTOP
	}
	return nil
}

// stop sends SIGTERM, then SIGKILL after grace, and waits for the process to exit. A zero grace kills
// immediately. stop does nothing if the process is not running.
func (p *process) stop(grace time.Duration) {
	p.mu.Lock()
	cmd, done := p.cmd, p.done
	p.mu.Unlock()
	if cmd == nil {
		return
	}
	if grace > 0 {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Process.Signal(syscall.SIGCONT) // a paused process cannot handle SIGTERM
		select {
		case <-done:
			return
		case <-time.After(grace):
		}
	}
	_ = cmd.Process.Kill()
	<-done
}

func (p *process) status() control.Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := control.Status{
		Name:      p.spec.Name,
		State:     control.Exited,
		Started:   p.started,
		Starts:    p.starts,
		Log:       p.logPath,
		Component: p.spec.Component,
	}
	if p.cmd == nil {
		s.ExitCode = p.exit
		return s
	}
	s.State = control.Running
	if p.paused {
		s.State = control.Paused
	}
	s.PID = p.cmd.Process.Pid
	// Usage stays zero if the process has just exited.
	s.CPU, s.RSS, _ = usage("/proc", s.PID)
	return s
}

func newProcess(dir string, spec control.Process) *process {
	return &process{spec: spec, logPath: filepath.Join(dir, "logs", spec.Name+".log")}
}
