package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weir-dev/weir/e2e/framework"
)

// profilingAddress is where the controller serves profiles, inside the sandbox.
const profilingAddress = "10.0.0.4:8082"

// profiler saves profiles of the controller and the API server. It does nothing if folder is empty.
type profiler struct {
	sandbox *framework.Sandbox
	folder  string
}

// args returns the controller flags that enable profiling.
func (p profiler) args() []string {
	if p.folder == "" {
		return nil
	}
	return []string{"--pprof-bind-address=" + profilingAddress}
}

// start starts CPU profiling. The returned function waits for it to finish and adds a heap profile.
func (p profiler) start(ctx context.Context, during time.Duration) (wait func() error) {
	controller := func(path string) []string {
		return []string{"exec", "--", "curl", "-fsS", "http://" + profilingAddress + path}
	}
	cpu := fmt.Sprintf("/debug/pprof/profile?seconds=%d", max(1, int(during.Seconds())))
	var taking errgroup.Group
	taking.Go(func() error { return p.take(ctx, "cpu.pprof", controller(cpu)...) })
	taking.Go(func() error { return p.take(ctx, "apiserver.pprof", "kubectl", "get", "--raw", cpu) })
	return func() error {
		return errors.Join(taking.Wait(), p.take(ctx, "heap.pprof", controller("/debug/pprof/heap")...))
	}
}

// take runs a sandbox command and saves its output as a profile.
func (p profiler) take(ctx context.Context, file string, command ...string) error {
	if p.folder == "" {
		return nil
	}
	profile, err := p.sandbox.Run(ctx, command...)
	if err != nil {
		return fmt.Errorf("cannot take a profile: %w", err)
	}
	if err := os.MkdirAll(p.folder, 0o750); err != nil {
		return fmt.Errorf("cannot make a folder for profiles: %w", err)
	}
	if err := os.WriteFile(filepath.Join(p.folder, file), []byte(profile), 0o600); err != nil {
		return fmt.Errorf("cannot write a profile: %w", err)
	}
	return nil
}
