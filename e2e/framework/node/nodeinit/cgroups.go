//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const cgroupRoot = "/sys/fs/cgroup"

// A hierarchy is a cgroup v1 hierarchy that this process is in.
type hierarchy struct {
	// controllers are as in /proc/self/cgroup: "cpu,cpuacct" or "name=systemd".
	controllers string
	// own is the cgroup that this process started in.
	own string
}

func hierarchies() ([]hierarchy, error) {
	data, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	return parseHierarchies(string(data))
}

func parseHierarchies(procCgroup string) ([]hierarchy, error) {
	var all []hierarchy
	for line := range strings.Lines(procCgroup) {
		// The line of cgroup v2 names no controllers.
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); len(fields) == 3 && fields[1] != "" {
			all = append(all, hierarchy{controllers: fields[1], own: fields[2]})
		}
	}
	if !slices.ContainsFunc(all, func(h hierarchy) bool { return h.controllers == "memory" }) {
		return nil, errors.New("the real node needs cgroup v1 and does not support cgroup v2: boot with systemd.unified_cgroup_hierarchy=0")
	}
	return all, nil
}

func (h hierarchy) mountPoint() string {
	return filepath.Join(cgroupRoot, strings.TrimPrefix(h.controllers, "name="))
}

// path returns a path in the cgroup that this process started in.
func (h hierarchy) path(elem ...string) string {
	return filepath.Join(h.mountPoint(), h.own, filepath.Join(elem...))
}

// create creates a child cgroup, to which the limits of the caller still apply.
func (h hierarchy) create(child string) error {
	return os.Mkdir(h.path(child), 0o750)
}

// enter moves this process into a child cgroup, or back if child is empty.
func (h hierarchy) enter(child string) error {
	if h.controllers == "cpuset" && child != "" {
		// A new cpuset has no processors and no memory, and takes no process.
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
			value, err := os.ReadFile(h.path(file))
			if err != nil {
				return err
			}
			if err := os.WriteFile(h.path(child, file), value, 0); err != nil { //nolint:gosec // The path comes from the kernel.
				return err
			}
		}
	}
	return os.WriteFile(h.path(child, "cgroup.procs"), []byte("0"), 0)
}

// remove leaves a child cgroup, and removes it with all cgroups below it.
func (h hierarchy) remove(child string) error {
	if err := h.enter(""); err != nil {
		return err
	}
	// A cgroup stays busy for a moment after its last process has ended.
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		if err := removeTree(h.path(child)); !errors.Is(err, syscall.EBUSY) || time.Now().After(deadline) {
			return err
		}
	}
}

// removeTree removes only folders, because the files of a cgroup cannot be removed.
func removeTree(cgroup string) error {
	entries, err := os.ReadDir(cgroup)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.IsDir() {
			if err := removeTree(filepath.Join(cgroup, entry.Name())); err != nil {
				return err
			}
		}
	}
	if err := syscall.Rmdir(cgroup); err != nil {
		return fmt.Errorf("cannot remove cgroup %s: %w", cgroup, err)
	}
	return nil
}
