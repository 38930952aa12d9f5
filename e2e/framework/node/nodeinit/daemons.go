//go:build linux

package main

import (
	"embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

//go:embed config
var config embed.FS

// The name and addresses are those of a sandbox's first node, which its kube-proxy expects.
const (
	nodeName    = "node-1"
	nodeIP      = "10.0.1.1"
	podCIDR     = "10.244.1.0/24"
	serviceCIDR = "10.96.0.0/16"
)

const (
	packagesDir = programsDir + "/packages"
	kubeconfig  = "--kubeconfig=" + stateDir + "/kubeconfig"
	// streamAddress is the last thing that containerd opens before it can serve the kubelet.
	streamAddress = "127.0.0.1:10010"
)

// runNode is process 1 of the node. It returns when a daemon has ended.
func runNode(state, programs string) error {
	if err := isolate(state, programs); err != nil {
		return err
	}
	if err := errors.Join(syscall.Sethostname([]byte(nodeName)), os.Chdir(stateDir), os.CopyFS(stateDir, config), setEnvironment()); err != nil {
		return err
	}
	for _, args := range []string{
		"address add " + nodeIP + "/32 dev lo",
		// In a sandbox all addresses are local, but these belong to the pods' own namespaces.
		"route add throw " + podCIDR + " table local",
	} {
		if out, err := exec.Command("busybox", strings.Fields("ip "+args)...).CombinedOutput(); err != nil { //nolint:gosec // The arguments are constants.
			return fmt.Errorf("ip %s: %w: %s", args, err, out)
		}
	}
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return err
	}

	running := daemons{}
	if err := running.start("containerd", "--config=config/containerd.toml"); err != nil {
		return err
	}
	if err := running.awaitListener(streamAddress); err != nil {
		return err
	}
	// Without CAP_SYS_RESOURCE, the kubelet cannot raise the limit to its default.
	maxFiles := "--max-open-files=" + strconv.FormatUint(files.Max, 10)
	if err := running.start("kubelet", "--config=config/kubelet.yaml", kubeconfig, "--node-ip="+nodeIP, maxFiles); err != nil {
		return err
	}
	if err := running.start("netpol", kubeconfig, "--node="+nodeName, "--service-cidr="+serviceCIDR); err != nil {
		return err
	}
	for {
		if err := running.reap(0); err != nil {
			return err
		}
	}
}

// setEnvironment lets programs run from the unpacked packages.
func setEnvironment() error {
	xtables, _ := filepath.Glob(packagesDir + "/usr/lib/*/xtables")
	if len(xtables) != 1 {
		return errors.New("cannot find the extensions of iptables: run `make node`")
	}
	return errors.Join(
		os.Setenv("PATH", programsDir+":"+packagesDir+"/usr/bin:"+packagesDir+"/usr/sbin:/usr/bin:/bin"),
		os.Setenv("XTABLES_LIBDIR", xtables[0]),
		os.Setenv("LD_LIBRARY_PATH", filepath.Dir(xtables[0])),
		os.Setenv("TMPDIR", "/run"),
	)
}

// daemons are the names of the running daemons by process ID.
type daemons map[int]string

// start starts a daemon that logs to /var/log.
func (d daemons) start(name string, args ...string) error {
	log, err := os.Create("/var/log/" + name + ".log")
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(name, args...) //nolint:gosec // The callers name the node's own programs.
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	d[cmd.Process.Pid] = name
	return nil
}

// reap collects one child that has ended, such as an orphaned shim. It fails if that was a daemon.
func (d daemons) reap(options int) error {
	var status syscall.WaitStatus
	pid, err := syscall.Wait4(-1, &status, options, nil)
	if err != nil && !errors.Is(err, syscall.EINTR) {
		return fmt.Errorf("cannot wait for children: %w", err)
	}
	if name, ok := d[pid]; ok {
		return fmt.Errorf("%s has ended with exit code %d", name, status.ExitStatus())
	}
	return nil
}

// awaitListener waits until an address takes connections, or a daemon has ended.
func (d daemons) awaitListener(address string) error {
	for ; ; time.Sleep(50 * time.Millisecond) {
		if conn, err := net.Dial("tcp", address); err == nil {
			return conn.Close()
		}
		if err := d.reap(syscall.WNOHANG); err != nil {
			return err
		}
	}
}
