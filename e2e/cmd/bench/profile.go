package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/weir-dev/weir/e2e/framework"
)

// cpuProfilePath is the path of one CPU profile. Longer actions get several, which pprof can merge.
const cpuProfilePath = "/debug/pprof/profile?seconds=10"

// profiled returns an action that runs a. With --profile, it takes CPU profiles of the controller and the
// API server meanwhile.
func (c *cluster) profiled(name string, a action) action {
	if c.profile == "" {
		return a
	}
	return func(ctx context.Context) error {
		var taking errgroup.Group
		var done atomic.Bool
		for process, take := range map[string]func() ([]byte, error){
			"controller": func() ([]byte, error) { return c.get(ctx, profilingAddress, cpuProfilePath) },
			"apiserver": func() ([]byte, error) {
				out, _, err := c.Kubectl(ctx, framework.Admin, "", "get", "--raw", cpuProfilePath)
				return []byte(out), err
			},
		} {
			taking.Go(func() (err error) {
				for i := 0; err == nil && !done.Load(); i++ {
					var profile []byte
					if profile, err = take(); err == nil {
						err = c.saveProfile(fmt.Sprintf("%s-%s-%02d", name, process, i), profile)
					}
				}
				return err
			})
		}
		err := a(ctx)
		done.Store(true)
		return errors.Join(err, taking.Wait())
	}
}

// saveProfile writes a profile to the folder of --profile, if there is one.
func (o *options) saveProfile(name string, profile []byte) error {
	if o.profile == "" {
		return nil
	}
	if err := os.MkdirAll(o.profile, 0o750); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(o.profile, name+".pprof"), profile, 0o600)
}
