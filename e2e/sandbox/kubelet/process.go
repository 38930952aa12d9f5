package kubelet

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/weir-dev/weir/e2e/sandbox/internal/kernel"
)

// process is a container's running process.
type process struct {
	cmd   *exec.Cmd
	ended chan struct{}
	// code is the exit code, valid once ended is closed. It is 128+N after signal N.
	code int
}

// startProcess starts a program in a process group of its own, which dies with
// the kubelet.
func startProcess(path string, args, env []string, dir string, log io.Writer) (*process, error) {
	cmd := &exec.Cmd{
		Path:        path,
		Args:        append([]string{path}, args...),
		Env:         env,
		Dir:         dir,
		Stdout:      log,
		Stderr:      log,
		SysProcAttr: kernel.DieWithParent(syscall.SysProcAttr{Setpgid: true}),
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", path, err)
	}
	p := &process{cmd: cmd, ended: make(chan struct{})}
	go func() {
		_ = cmd.Wait()
		p.code = cmd.ProcessState.ExitCode()
		if ws, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
			p.code = 128 + int(ws.Signal())
		}
		close(p.ended)
	}()
	return p, nil
}

// sendTerm sends SIGTERM to the main process only, as a container runtime does.
func (p *process) sendTerm() { _ = p.cmd.Process.Signal(syscall.SIGTERM) }

// killAll kills the process group and waits for the main process. Call it even after a normal exit,
// because children may remain.
func (p *process) killAll() {
	_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
	<-p.ended
}

// exec runs a command in the container's environment, for probes and hooks.
func (p *process) exec(ctx context.Context, command []string) error {
	path, err := exec.LookPath(command[0])
	if err != nil {
		return fmt.Errorf("cannot run: %w", err)
	}
	cmd := exec.CommandContext(ctx, path, command[1:]...) //nolint:gosec // a pod says what it runs
	cmd.Env = p.cmd.Env
	cmd.Dir = p.cmd.Dir
	cmd.SysProcAttr = kernel.DieWithParent(syscall.SysProcAttr{})
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", command[0], err, truncate(string(out), 256))
	}
	return nil
}

func truncate(s string, most int) string {
	if len(s) > most {
		return s[:most] + "..."
	}
	return s
}

// directory creates a container's working directory and returns its path.
func directory(path string) (string, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return "", fmt.Errorf("cannot create the pod's directory: %w", err)
	}
	return path, nil
}
