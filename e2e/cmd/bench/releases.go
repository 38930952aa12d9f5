package main

import (
	"context"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// releasesFigures compares many releases at once with plain Deployments and with the last release of Weir.
// It embeds the run with the median WallRatio, because a machine's speed drifts between runs.
type releasesFigures struct {
	Releases int `json:"releases"`
	Replicas int `json:"replicas"`
	releasesRun
	Runs []releasesRun `json:"runs"`
}

// releasesRun is the cost of updating the same Deployments with and without Weir.
type releasesRun struct {
	WeirFirst      bool         `json:"weir_first"`
	Deployments    clusterUsage `json:"deployments,omitzero"`
	Weir           clusterUsage `json:"weir,omitzero"`
	Previous       clusterUsage `json:"previous,omitzero"`
	Memory         memory       `json:"memory,omitzero"`
	Peak           float64      `json:"peak_mb,omitzero"`
	WallRatio      float64      `json:"wall_ratio_to_deployments,omitzero"`
	APIServerRatio float64      `json:"apiserver_ratio_to_deployments,omitzero"`
	CPURatio       float64      `json:"cpu_ratio_to_previous,omitzero"`

	// The rest shows whether the machine changed its speed between the two clusters. Drift is the time of
	// Deployments divided by that of SecondDeployments. The scheduler has the same work beside both
	// controllers, so SchedulerDrift, the ratio of its CPU times, covers the very minutes of CPURatio.
	SecondDeployments clusterUsage `json:"deployments_before_previous,omitzero"`
	Drift             float64      `json:"deployments_drift,omitzero"`
	SchedulerDrift    float64      `json:"scheduler_drift,omitzero"`
}

// add records a run with its ratios.
func (f *releasesFigures) add(r releasesRun) {
	r.WallRatio = r.Weir.Seconds / r.Deployments.Seconds
	r.APIServerRatio = r.Weir.CPU[apiServer] / r.Deployments.CPU[apiServer]
	if r.Previous.CPU != nil && r.SecondDeployments.CPU != nil {
		r.CPURatio = r.Weir.CPU[framework.ControllerName] / r.Previous.CPU[framework.PreviousControllerName]
		r.Drift = r.Deployments.Seconds / r.SecondDeployments.Seconds
		r.SchedulerDrift = r.Weir.CPU[scheduler] / r.Previous.CPU[scheduler]
	}
	f.Runs = append(f.Runs, r)
	var ratios []float64
	for _, r := range f.Runs {
		ratios = append(ratios, r.WallRatio)
	}
	f.releasesRun = f.Runs[slices.Index(ratios, percentile(ratios, 50))]
}

func measureReleases(ctx context.Context, o *options) (any, error) {
	f := &releasesFigures{Releases: o.releases, Replicas: o.replicas}
	for i := range o.runs {
		r := releasesRun{WeirFirst: i%2 == 1}
		err := o.inCluster(ctx, setup{scheduler: true}, func(ctx context.Context, c *cluster) error {
			return c.compare(ctx, r.WeirFirst, &r.Deployments, &r.Weir, c.readPeak(framework.ControllerName, &r.Peak), c.readMemory(&r.Memory, "releases"))
		})
		if err != nil {
			if i == 0 {
				f.releasesRun = r // Keep what was measured.
			}
			return f, err
		}
		if o.previous {
			err = o.inCluster(ctx, setup{scheduler: true, previous: true}, func(ctx context.Context, c *cluster) error {
				return c.compare(ctx, r.WeirFirst, &r.SecondDeployments, &r.Previous)
			})
		}
		if f.add(r); err != nil {
			return f, err
		}
	}
	if o.profile == "" {
		return f, nil
	}
	// Profiling costs CPU time, so it gets a release that is not compared.
	return f, o.inCluster(ctx, setup{scheduler: true}, func(ctx context.Context, c *cluster) error {
		a := c.largeApps(o.releases)
		return do(ctx, a.create, a.manage, c.profiled("releases", c.measure(&usage{}, a.release(1))))
	})
}

// compare measures a rolling update and a release, and runs afterRelease while the controller is still up.
// The plain Deployments have no Rollouts and no controller beside them.
func (c *cluster) compare(ctx context.Context, weirFirst bool, plain, weir *clusterUsage, afterRelease ...action) error {
	a := c.largeApps(c.releases)
	update := []action{a.awaitPods, c.measureWrites(plain, a.push(0), a.awaitImage(0))}
	release := append([]action{a.manage, a.awaitPods, c.measureWrites(weir, a.release(1))}, afterRelease...)
	if weirFirst {
		return do(ctx, slices.Concat([]action{a.create}, release, []action{a.unmanage}, update)...)
	}
	return do(ctx, slices.Concat([]action{a.create}, update, release)...)
}

// manage starts the controller and gives each app a Rollout with three steps.
func (a apps) manage(ctx context.Context) error {
	return do(ctx, a.startController, a.addRollouts(v1alpha1.RolloutSpec{Steps: threeSteps()}))
}

// unmanage undoes manage.
func (a apps) unmanage(ctx context.Context) error {
	remove := each(a.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
		return a.Admin.Delete(ctx, &v1alpha1.Rollout{ObjectMeta: objectMeta(key)})
	})
	unlabeled := a.awaitRolledOut(func(d *appsv1.Deployment) bool { return d.Labels[v1alpha1.RolloutLabel] == "" && !d.Spec.Paused })
	return do(ctx, remove, unlabeled, a.stop(a.controllerName()))
}

// awaitImage waits until every Deployment has rolled out the template of release n.
func (a apps) awaitImage(n int64) action {
	return a.awaitRolledOut(func(d *appsv1.Deployment) bool { return d.Spec.Template.Spec.Containers[0].Image == image(n) })
}

// awaitPods waits until no old pod is left, so that one side does not pay for the other's deletions.
func (a apps) awaitPods(ctx context.Context) error {
	return wait.PollUntilContextCancel(ctx, time.Second, false, func(ctx context.Context) (bool, error) {
		var pods metav1.PartialObjectMetadataList
		pods.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PodList"))
		err := a.Admin.List(ctx, &pods)
		return len(pods.Items) == len(a.keys)*int(a.pods), err
	})
}

// largeApps names n apps with --replicas pods each, in one namespace.
func (c *cluster) largeApps(n int) apps {
	a := c.newApps("bench", n, 1)
	a.pods = int32(c.replicas)
	return a
}
