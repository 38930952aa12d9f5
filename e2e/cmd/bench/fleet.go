package main

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// bumpInterval is the time between two new templates, which makes 3,000 in a minute.
const bumpInterval = 20 * time.Millisecond

// fleetFigures has the cost of many Rollouts: at rest, with a class, and while many wait for a slot.
type fleetFigures struct {
	Rollouts int `json:"rollouts"`
	Bumped   int `json:"bumped"`
	Slots    int `json:"slots"`

	Start          usage   `json:"first_start,omitzero"`
	Rest           usage   `json:"rest,omitzero"`
	Memory         memory  `json:"memory,omitzero"`
	Class          usage   `json:"class_assigned,omitzero"`
	ClassRest      usage   `json:"rest_with_class,omitzero"`
	ClassMemory    memory  `json:"memory_with_class,omitzero"`
	Edit           usage   `json:"class_edited,omitzero"`
	EditReconciles float64 `json:"class_edited_reconciles"`

	Bump       usage   `json:"bump,omitzero"`
	BumpMemory memory  `json:"memory_after_bump,omitzero"`
	Waiting    *counts `json:"waiting_version"`
	PassedOver *counts `json:"waiting_version_while_slots_change"`

	Aborts        abortTimes `json:"aborts,omitzero"`
	AbortsWaiting abortTimes `json:"aborts_while_waiting,omitzero"`
	AbortRatio    float64    `json:"aborts_median_ratio,omitzero"`
}

func measureFleet(ctx context.Context, o *options) (any, error) {
	f := &fleetFigures{Rollouts: o.idle, Bumped: o.bumped, Slots: o.slots}
	return f, o.inCluster(ctx, setup{audit: true, gateway: true}, func(ctx context.Context, c *cluster) error {
		a, probes, class := c.newApps("team", o.idle, namespacesFor(o.idle)), c.newProbes(o.pairs), newClass(o.slots)
		assign := each(a.namespaces(), func(ctx context.Context, _ int, name string) error {
			return framework.Edit(ctx, c.Admin, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}, func(n *corev1.Namespace) {
				n.Labels[v1alpha1.RolloutClassLabel] = class.Name
			})
		})
		edit := func(ctx context.Context) error {
			return framework.Edit(ctx, c.Admin, class, func(class *v1alpha1.RolloutClass) { class.Spec.Defaults.Steps[0].Gates.Hold = "90m" })
		}
		// Waiting on the cache is cheaper than settle, whose scrapes have series for every namespace.
		assigned := a.await(func(r *v1alpha1.Rollout) bool { return r.Status.Class.Name == class.Name })
		var before, after float64
		a.labeled = true
		err := do(ctx, c.add(class), a.create, a.createRollouts(v1alpha1.RolloutSpec{}),
			c.measure(&f.Start, c.startController, a.await(framework.InState(v1alpha1.ReasonStable)), c.settle),
			c.measure(&f.Rest, pause(o.rest)), c.readMemory(&f.Memory, "fleet"),
			c.measure(&f.Class, assign, assigned, c.settle), c.measure(&f.ClassRest, pause(o.rest)), c.readMemory(&f.ClassMemory, "class"),
			c.readReconciles(&before), c.measure(&f.Edit, edit, c.settle), c.readReconciles(&after))
		if err != nil {
			return err
		}
		f.EditReconciles = after - before
		bumped := a.only(a.keys[:o.bumped]...)
		err = do(ctx, probes.create, probes.expose, probes.abort(&f.Aborts), probes.expose,
			c.profiled("bump", c.measure(&f.Bump, bumped.bump, c.settle)), c.readMemory(&f.BumpMemory, "bump"),
			probes.abort(&f.AbortsWaiting))
		if err != nil {
			return err
		}
		var ratios []float64
		for i, without := range f.Aborts.Route.samples {
			ratios = append(ratios, f.AbortsWaiting.Route.samples[i]/without)
		}
		f.AbortRatio = percentile(ratios, 50)
		return f.countWaiting(ctx, bumped)
	})
}

// newClass returns a class whose releases keep their slot until they are promoted.
func newClass(slots int) *v1alpha1.RolloutClass {
	return &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "standard"}, Spec: v1alpha1.RolloutClassSpec{
		Defaults: v1alpha1.RolloutDefaults{Steps: heldStep()},
		Policy:   v1alpha1.RolloutPolicy{MaxConcurrentReleases: int32(slots)},
	}}
}

// bump pushes new templates at a steady rate, and waits until each is queued or at its first step.
func (a apps) bump(ctx context.Context) error {
	began := time.Now()
	return do(ctx, each(a.keys, func(ctx context.Context, i int, key client.ObjectKey) error {
		return do(ctx, pause(time.Duration(i)*bumpInterval-time.Since(began)), a.only(key).push(1))
	}), a.await(func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonQueued || framework.AtStep(0)(r)
	}))
}

// countWaiting passes all slots on once, and counts the requests for the versions that still wait. A list
// does not name its Rollout, so only the namespaces without any release count.
func (f *fleetFigures) countWaiting(ctx context.Context, a apps) error {
	first, err := a.where(ctx, framework.AtStep(0))
	if err != nil {
		return err
	}
	var second apps
	refilled := func(ctx context.Context) error {
		return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (_ bool, err error) {
			second, err = a.where(ctx, framework.AtStep(0))
			return len(second.keys) == f.Slots, err
		})
	}
	var change usage
	if err := do(ctx, a.measure(&change, first.command(v1alpha1.ActionPromote), first.await(released(1)), refilled, a.settle)); err != nil {
		return err
	}
	busy := slices.Concat(first.namespaces(), second.namespaces())
	waiting, err := a.where(ctx, func(r *v1alpha1.Rollout) bool { return !slices.Contains(busy, r.Namespace) })
	if err == nil {
		f.Waiting, f.PassedOver = waiting.average(&f.Bump), waiting.average(&change)
	}
	return err
}
