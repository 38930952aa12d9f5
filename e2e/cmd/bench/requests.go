package main

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// Sample sizes for releases at once, and for each kind of wait.
const countedReleases, countedWaits = 20, 5

// requestsFigures has the average requests of a release.
type requestsFigures struct {
	Release *counts `json:"release"`
	Route   *counts `json:"release_with_route"`
	// Direct, Queued and Frozen are for one pod, and for one release at a time.
	Direct *counts `json:"release_without_wait"`
	Queued *counts `json:"release_after_queue"`
	Frozen *counts `json:"release_after_queue_and_freeze"`
	Paused *counts `json:"paused_version"`
}

func measureRequests(ctx context.Context, o *options) (any, error) {
	f := &requestsFigures{}
	return f, o.inCluster(ctx, setup{audit: true, gateway: true, scheduler: true}, func(ctx context.Context, c *cluster) error {
		var u usage
		a := c.largeApps(min(countedReleases, o.releases))
		err := do(ctx, c.startController, a.create, a.addRollouts(v1alpha1.RolloutSpec{Steps: threeSteps()}), c.settle,
			c.measure(&u, a.release(1), c.settle))
		if err != nil {
			return err
		}
		f.Release = count(u.requests, len(a.keys))
		if err := f.countRoute(ctx, c); err != nil {
			return err
		}
		return f.countWaits(ctx, c)
	})
}

// countRoute counts the requests of one release with an HTTPRoute and real pods.
func (f *requestsFigures) countRoute(ctx context.Context, c *cluster) error {
	shop, err := c.NewShop(ctx, "route", framework.ShopOptions{Replicas: int32(c.replicas)})
	if err != nil {
		return err
	}
	err = shop.CreateRollout(ctx, v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(),
		Steps:   []v1alpha1.Step{framework.Hold(10, "0s"), framework.Hold(50, "0s"), framework.Hold(100, "0s")},
	})
	if err != nil {
		return err
	}
	var u usage
	push := func(ctx context.Context) error { return shop.Release(ctx, "v2", nil) }
	err = do(ctx, c.settle, c.measure(&u, push, apps{cluster: c}.only(shop.Key(framework.Name)).await(released(1)), c.settle))
	f.Route = u.Requests
	return err
}

// countWaits counts the requests of releases that wait for a slot, and of the same releases without a wait.
func (f *requestsFigures) countWaits(ctx context.Context, c *cluster) error {
	a, blocker := c.newApps("waiting", countedWaits, countedWaits), c.newApps("blocker", 1, 1)
	class := newClass(1)
	freeze := &v1alpha1.Freeze{
		ObjectMeta: metav1.ObjectMeta{Name: "bench"},
		Spec:       v1alpha1.FreezeSpec{EndTime: metav1.NewTime(time.Now().Add(c.timeout)), Reason: "benchmark"},
	}
	var oneByOne []action
	for _, key := range a.keys {
		oneByOne = append(oneByOne, a.only(key).release(1))
	}
	inQueue := a.await(framework.InState(v1alpha1.ReasonQueued))
	// afterWait makes release n wait until the blocker frees the only slot.
	afterWait := func(n int64, meanwhile ...action) []action {
		return slices.Concat([]action{blocker.hold(n - 1), a.push(n), inQueue}, meanwhile,
			[]action{blocker.command(v1alpha1.ActionPromote), a.await(released(n)), c.settle})
	}
	var direct, queued, frozen, paused usage
	err := do(ctx, c.add(class), a.create, blocker.create,
		a.addRollouts(v1alpha1.RolloutSpec{RolloutClassName: class.Name, Steps: threeSteps()}),
		blocker.addRollouts(v1alpha1.RolloutSpec{RolloutClassName: class.Name}), c.settle,
		c.measure(&direct, append(oneByOne, c.settle)...),
		c.measure(&queued, afterWait(2)...),
		c.measure(&frozen, afterWait(3, c.add(freeze), a.await(framework.InState(v1alpha1.ReasonFrozen)),
			func(ctx context.Context) error { return c.Admin.Delete(ctx, freeze) }, inQueue)...),
		a.editRollouts(func(r *v1alpha1.Rollout) { r.Spec.Paused = true }), c.settle,
		c.measure(&paused, a.push(4), a.await(framework.InState(v1alpha1.ReasonPaused)), c.settle))
	if err == nil {
		f.Direct, f.Queued, f.Frozen, f.Paused = a.average(&direct), a.average(&queued), a.average(&frozen), a.average(&paused)
	}
	return err
}

// add returns an action that creates an object.
func (c *cluster) add(obj client.Object) action {
	return func(ctx context.Context) error { return c.Admin.Create(ctx, obj) }
}
