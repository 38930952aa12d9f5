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

// profiler takes profiles of the controller and the API server into a folder; with none it takes none.
type profiler struct {
	sandbox *framework.Sandbox
	folder  string
}

// args are what the controller needs to be profiled.
func (p profiler) args() []string {
	if p.folder == "" {
		return nil
	}
	return []string{"--pprof-bind-address=" + profilingAddress}
}

// start to take profiles of the CPU for a time. wait ends with the profiles written.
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

// take saves the profile that a command of the sandbox prints.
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
