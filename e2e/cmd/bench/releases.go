package main

import (
	"context"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// releasesFigures compares many releases at once with plain Deployments and with the last release of Weir.
type releasesFigures struct {
	Releases    int     `json:"releases"`
	Replicas    int     `json:"replicas"`
	Deployments usage   `json:"deployments,omitzero"`
	Weir        usage   `json:"weir,omitzero"`
	Previous    usage   `json:"previous,omitzero"`
	Memory      memory  `json:"memory,omitzero"`
	WallRatio   float64 `json:"wall_ratio_to_deployments,omitzero"`
	CPURatio    float64 `json:"cpu_ratio_to_previous,omitzero"`

	// The rest shows whether the machine changed its speed between the two clusters. Drift is the time of
	// Deployments divided by that of SecondDeployments. The scheduler has the same work beside both
	// controllers, so SchedulerDrift, the ratio of its CPU times, covers the very minutes of CPURatio.
	SecondDeployments usage   `json:"deployments_before_previous,omitzero"`
	Drift             float64 `json:"deployments_drift,omitzero"`
	SchedulerDrift    float64 `json:"scheduler_drift,omitzero"`
}

func measureReleases(ctx context.Context, o *options) (any, error) {
	f := &releasesFigures{Releases: o.releases, Replicas: o.replicas}
	spec := v1alpha1.RolloutSpec{Steps: threeSteps()}
	err := o.inCluster(ctx, setup{scheduler: true}, func(ctx context.Context, c *cluster) error {
		a := c.largeApps(o.releases)
		err := do(ctx, a.create, c.measure(&f.Deployments, a.push(0), a.awaitDeployments(2)),
			c.startController, a.addRollouts(spec),
			c.measure(&f.Weir, a.release(1)), c.readMemory(&f.Memory, "releases"))
		if err != nil || o.profile == "" {
			return err
		}
		// Profiling costs CPU time, so it gets a release that is not compared.
		return do(ctx, c.profiled("releases", a.release(2)))
	})
	if err != nil {
		return f, err
	}
	if f.WallRatio = f.Weir.Seconds / f.Deployments.Seconds; !o.previous {
		return f, nil
	}
	err = o.inCluster(ctx, setup{scheduler: true, previous: true}, func(ctx context.Context, c *cluster) error {
		a := c.largeApps(o.releases)
		// The rolling update also leaves as many old ReplicaSets to list as in the first cluster.
		return do(ctx, a.create, c.measure(&f.SecondDeployments, a.push(0), a.awaitDeployments(2)),
			a.addRollouts(spec), c.measure(&f.Previous, a.release(1)))
	})
	if err == nil {
		f.CPURatio = f.Weir.CPU[framework.ControllerName] / f.Previous.CPU[framework.PreviousControllerName]
		f.Drift = f.Deployments.Seconds / f.SecondDeployments.Seconds
		f.SchedulerDrift = f.Weir.CPU[scheduler] / f.Previous.CPU[scheduler]
	}
	return f, err
}

// largeApps names n apps with --replicas pods each, in one namespace.
func (c *cluster) largeApps(n int) apps {
	a := c.newApps("bench", n, 1)
	a.pods = int32(c.replicas)
	return a
}
