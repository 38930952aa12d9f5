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
)

// releasesFigures compares many releases at once with plain Deployments. Previous does the same for the
// last release of Weir.
type releasesFigures struct {
	Releases int `json:"releases"`
	Replicas int `json:"replicas"`
	comparison
	Previous comparison `json:"previous,omitzero"`
}

// comparison has the medians of the ratios within each run, because a machine's speed drifts between runs.
type comparison struct {
	Runs           []releasesRun `json:"runs"`
	WallRatio      float64       `json:"wall_ratio_to_deployments"`
	APIServerRatio float64       `json:"apiserver_ratio_to_deployments"`
}

// releasesRun is the cost of updating the same Deployments twice, with and without Weir.
type releasesRun struct {
	WeirFirst   bool         `json:"weir_first"`
	Deployments clusterUsage `json:"deployments"`
	Weir        clusterUsage `json:"weir"`
	Peak        float64      `json:"peak_mb"`
}

func measureReleases(ctx context.Context, o *options) (any, error) {
	f := &releasesFigures{Releases: o.releases, Replicas: o.replicas}
	for range o.runs {
		err := o.inCluster(ctx, setup{scheduler: true}, f.addRun)
		if err == nil && o.previous {
			err = o.inCluster(ctx, setup{scheduler: true, previous: true}, f.Previous.addRun)
		}
		if err != nil {
			return f, err
		}
	}
	if o.profile == "" {
		return f, nil
	}
	// Profiling costs CPU time, so it gets a release that is not compared.
	return f, o.inCluster(ctx, setup{scheduler: true}, func(ctx context.Context, c *cluster) error {
		a := c.largeApps(o.releases)
		return do(ctx, a.create, a.manage, c.profiled("releases", c.measure(&usage{}, a.release(1))), c.readMemory(&memory{}, "releases"))
	})
}

// addRun measures both sides, in the opposite order of the last run. The plain Deployments have no Rollouts
// and no controller beside them.
func (f *comparison) addRun(ctx context.Context, c *cluster) error {
	a, r := c.largeApps(c.releases), releasesRun{WeirFirst: len(f.Runs)%2 == 1}
	plain := []action{a.awaitPods, c.measureWrites(&r.Deployments, a.push(0), a.awaitImage(0))}
	weir := []action{a.manage, a.awaitPods, c.measureWrites(&r.Weir, a.release(1)), c.readPeak(c.controllerName(), &r.Peak)}
	order := slices.Concat([]action{a.create}, plain, weir)
	if r.WeirFirst {
		order = slices.Concat([]action{a.create}, weir, []action{a.unmanage}, plain)
	}
	if err := do(ctx, order...); err != nil {
		return err
	}
	f.Runs = append(f.Runs, r)
	var wall, cpu []float64
	for _, r := range f.Runs {
		wall = append(wall, r.Weir.Seconds/r.Deployments.Seconds)
		cpu = append(cpu, r.Weir.CPU[apiServer]/r.Deployments.CPU[apiServer])
	}
	f.WallRatio, f.APIServerRatio = percentile(wall, 50), percentile(cpu, 50)
	return nil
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
