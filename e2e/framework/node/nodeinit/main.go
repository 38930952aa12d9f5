//go:build linux

// Command nodeinit runs the daemons of a real node, isolated from the host. Package node starts it in a
// sandbox, whose network the node shares.
//
// It runs twice. The first process creates the node's cgroups, starts the second in new namespaces,
// and removes the cgroups when that has ended. The second is process 1 of the node: when it ends,
// the kernel ends all containers and drops all mounts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

func main() {
	name := flag.String("cgroup", "", "name of the node's cgroups")
	state := flag.String("state", "", "folder for the node's files, with the kubelet's kubeconfig in it")
	programs := flag.String("programs", "", "folder that build.sh has filled")
	flag.Parse()
	var err error
	switch {
	case *name == "" || *state == "" || *programs == "":
		err = errors.New("--cgroup, --state and --programs are required")
	case os.Getpid() == 1:
		err = runNode(*state, *programs)
	default:
		err = runInNamespaces(*name)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// runInNamespaces runs this program again as the node's process 1, until that fails or SIGTERM arrives.
func runInNamespaces(cgroup string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	all, err := hierarchies()
	if err != nil {
		return err
	}
	for _, h := range all {
		if err := h.create(cgroup); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, h.remove(cgroup)) }()
		// The root of a new cgroup namespace is the cgroup of the process that creates it.
		if err := h.enter(cgroup); err != nil {
			return err
		}
	}
	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...) //nolint:gosec // The arguments are this program's own.
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWCGROUP | syscall.CLONE_NEWIPC | syscall.CLONE_NEWUTS,
		Pdeathsig:  syscall.SIGKILL,
	}
	if err := cmd.Run(); ctx.Err() == nil {
		return fmt.Errorf("the node has ended: %w", err)
	}
	return nil
}
