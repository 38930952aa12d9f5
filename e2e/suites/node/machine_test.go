package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/node"
)

// A machine is the host state that a node must not change.
type machine struct {
	Sysctls map[string]string
	Mounts  []string
	// Cgroups are the children of this process's cgroups, and of the root of each hierarchy.
	Cgroups []string
	// Folders lists the nodeFolders that exist.
	Folders []string
}

// volatileSysctls are writable, but are not settings: the kernel changes them, or acts when they are read.
var volatileSysctls = []string{"kernel/ns_last_pid", "kernel/perf_event_max_sample_rate", "vm/stat_refresh"}

var nodeFolders = []string{
	"/etc/cni", "/opt/containerd", "/run/containerd", "/usr/libexec/kubernetes",
	"/var/lib/cni", "/var/lib/containerd", "/var/lib/kubelet", "/var/log/containers", "/var/log/pods",
}

func readMachine(t *testing.T) machine {
	t.Helper()
	m := machine{Sysctls: map[string]string{}}
	sysctls := os.DirFS("/proc/sys")
	framework.Must(t, fs.WalkDir(sysctls, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || slices.Contains(volatileSysctls, name) {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.Mode()&0o600 == 0o600 {
			value, err := fs.ReadFile(sysctls, name) // Some cannot be read until they are set.
			m.Sysctls[name] = fmt.Sprint(string(value), err)
		}
		return err
	}))
	if m.Sysctls["vm/overcommit_memory"] == "" {
		t.Fatal("cannot read the sysctls that a kubelet would set")
	}

	mounts, err := os.ReadFile("/proc/self/mountinfo")
	framework.Must(t, err)
	m.Mounts = strings.Split(string(mounts), "\n")

	cgroups, err := os.ReadFile("/proc/self/cgroup")
	framework.Must(t, err)
	for line := range strings.Lines(string(cgroups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if fields[1] == "" {
			continue // The node does not use cgroup v2.
		}
		root := filepath.Join("/sys/fs/cgroup", strings.TrimPrefix(fields[1], "name="))
		for _, parent := range slices.Compact([]string{root, filepath.Join(root, fields[2])}) {
			children, err := filepath.Glob(filepath.Join(parent, "*", "cgroup.procs"))
			framework.Must(t, err)
			m.Cgroups = append(m.Cgroups, children...)
		}
	}

	for _, folder := range nodeFolders {
		if _, err := os.Stat(folder); err == nil {
			m.Folders = append(m.Folders, folder)
		}
	}
	return m
}

// holdVariable makes the test binary run holdNode instead of the tests.
const holdVariable = "WEIR_E2E_HOLD_NODE"

// holdNode starts a node, prints its folder, and keeps it until the end of the standard input.
func holdNode() (exitCode int) {
	n, err := node.Up(context.Background(), "killed")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Println(n.Dir)
	_, _ = io.Copy(io.Discard, os.Stdin)
	return 0
}

// TestKilledTestLeavesNothing kills a test process while its node runs a pod. No process can be left
// once the cgroups are gone.
func TestKilledTestLeavesNothing(t *testing.T) {
	before := readMachine(t)
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe")
	cmd.Env, cmd.Stderr = append(os.Environ(), holdVariable+"=1"), os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	_, err := cmd.StdinPipe()
	framework.Must(t, err)
	out, err := cmd.StdoutPipe()
	framework.Must(t, err)
	framework.Must(t, cmd.Start())
	dir, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("the node did not start: %v", errors.Join(err, cmd.Wait()))
	}
	dir = strings.TrimSpace(dir)

	during := readMachine(t)
	if len(during.Cgroups) <= len(before.Cgroups) {
		t.Errorf("the node's cgroups are not among %q", during.Cgroups)
	}
	during.Cgroups = before.Cgroups
	if diff := cmp.Diff(before, during); diff != "" {
		framework.Unsafe(t, "the running node has changed the machine (-before +now):\n%s", diff)
	}

	framework.Must(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
	_ = cmd.Wait() // It reports the signal.
	framework.Eventually(t, framework.DefaultTimeout, "the node's folder to be removed", func(context.Context) error {
		_, err := os.Stat(dir)
		return framework.Expect(errors.Is(err, fs.ErrNotExist), "%s is there", dir)
	})
	if diff := cmp.Diff(before, readMachine(t)); diff != "" {
		framework.Unsafe(t, "the node has changed the machine (-before +after):\n%s", diff)
	}
}
