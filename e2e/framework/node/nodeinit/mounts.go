//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// In the node, its folders have fixed paths, which the files in config use too.
const (
	stateDir    = "/run/node"
	programsDir = "/run/programs"
)

// kubeletSysctls are host-wide settings that the kubelet requires. The node sees regular files with
// these values instead of the real sysctls.
var kubeletSysctls = map[string]string{
	"vm/overcommit_memory":      "1",
	"vm/panic_on_oom":           "0",
	"kernel/panic":              "10",
	"kernel/panic_on_oops":      "1",
	"kernel/keys/root_maxkeys":  "1000000",
	"kernel/keys/root_maxbytes": "25000000",
}

// isolate gives the node folders of its own, and hides or write-protects what belongs to the machine.
func isolate(state, programs string) error {
	all, err := hierarchies()
	if err != nil {
		return err
	}
	var m mounter
	m.mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "") // From here on, no mount reaches the machine.
	m.mount("proc", "/proc", "proc", 0, "")

	// The new /run is filled first, because it may cover the two folders.
	run := filepath.Join(state, "run")
	m.mount("tmpfs", m.dir(run), "tmpfs", 0, "mode=755")
	m.bind(state, m.dir(state+stateDir))
	m.bind(programs, m.dir(state+programsDir))
	m.mount(run, "/run", "", syscall.MS_MOVE, "")
	m.bind(m.dir(stateDir+"/lib"), "/var/lib")
	m.bind(m.dir(stateDir+"/log"), "/var/log")
	m.readOnly("/")

	// Of the sysctls, only those of the network namespace stay writable.
	m.bind("/proc/sys/net", "/proc/sys/net")
	m.mount("/proc/sys", "/proc/sys", "", syscall.MS_BIND|syscall.MS_REC, "")
	m.readOnly("/proc/sys")
	for name, value := range kubeletSysctls {
		file := filepath.Join(m.dir("/run/sysctls"), filepath.Base(name))
		m.do(func() error { return os.WriteFile(file, []byte(value), 0o600) })
		m.bind(file, "/proc/sys/"+name)
	}
	m.bind(os.DevNull, "/dev/kmsg")

	// Mounted again in the cgroup namespace, a hierarchy shows only the node's cgroups.
	m.do(func() error { return os.NewSyscallError("unmount /sys", syscall.Unmount("/sys", syscall.MNT_DETACH)) })
	m.mount("sysfs", "/sys", "sysfs", 0, "")
	m.readOnly("/sys")
	m.mount("tmpfs", cgroupRoot, "tmpfs", 0, "mode=755")
	for _, h := range all {
		options := h.controllers
		if strings.HasPrefix(options, "name=") {
			options = "none," + options
		}
		m.mount("cgroup", m.dir(h.mountPoint()), "cgroup", 0, options)
	}

	// The kubelet needs shared mounts. Since they were private, they share nothing with the machine.
	m.mount("", "/", "", syscall.MS_REC|syscall.MS_SHARED, "")
	return m.err
}

// A mounter changes mounts. After the first error it does nothing.
type mounter struct{ err error }

func (m *mounter) do(step func() error) {
	if m.err == nil {
		m.err = step()
	}
}

func (m *mounter) mount(source, target, fsType string, flags uintptr, options string) {
	m.do(func() error {
		if err := syscall.Mount(source, target, fsType, flags, options); err != nil {
			return fmt.Errorf("cannot mount %s: %w", target, err)
		}
		return nil
	})
}

func (m *mounter) bind(source, target string) { m.mount(source, target, "", syscall.MS_BIND, "") }

// readOnly makes one mount read-only. MS_BIND leaves the underlying file system writable.
func (m *mounter) readOnly(target string) {
	m.mount("", target, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY, "")
}

// dir creates a folder and returns its path.
func (m *mounter) dir(path string) string {
	m.do(func() error { return os.MkdirAll(path, 0o750) })
	return path
}
