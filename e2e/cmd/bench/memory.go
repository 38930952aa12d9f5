package main

import (
	"context"
	"fmt"
	"log"

	"golang.org/x/sync/errgroup"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// The releases of the memory part are spread over few Rollouts, so that their histories are full by the
// first of the samples.
const memoryApps, memorySamples = 50, 10

// memorySample is the memory of the idle controller after a number of releases.
type memorySample struct {
	Releases int `json:"releases"`
	memory
}

// measureMemory samples the memory during many releases. Each has one pod and one step. A fifth are
// promoted. The others are superseded at their step and rolled back, which takes less time.
func measureMemory(ctx context.Context, o *options) (any, error) {
	var samples []memorySample
	err := o.inCluster(ctx, setup{}, func(ctx context.Context, c *cluster) error {
		size := min(memoryApps, max(1, o.total/memorySamples))
		a := c.newApps("bench", size, size)
		a.history = 1
		promoted, superseded := a.only(a.keys[:(size+4)/5]...), a.only(a.keys[(size+4)/5:]...)
		err := do(ctx, c.startController, a.create,
			promoted.addRollouts(v1alpha1.RolloutSpec{Steps: steps("0s", "100%")}), superseded.addRollouts(v1alpha1.RolloutSpec{Steps: heldStep()}))
		if err != nil {
			return err
		}
		rounds := max(1, o.total/size/memorySamples)
		for done := 0; done*size < o.total; done += rounds {
			// No app waits for another, or the cores would idle at the end of each round.
			group, groupCtx := errgroup.WithContext(ctx)
			for i, key := range a.keys {
				release := a.only(key).hold
				if i < len(promoted.keys) {
					release = a.only(key).release
				}
				var releases []action
				for n := range rounds {
					releases = append(releases, release(int64(done+n+1)))
				}
				group.Go(func() error { return do(groupCtx, releases...) })
			}
			if err := group.Wait(); err != nil {
				return err
			}
			s := memorySample{Releases: (done + rounds) * size}
			if err := do(ctx, c.settle, c.readMemory(&s.memory, fmt.Sprint("memory-", s.Releases))); err != nil {
				return err
			}
			log.Printf("%+v", s)
			samples = append(samples, s)
		}
		return nil
	})
	return samples, err
}
