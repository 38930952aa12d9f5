package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// parallel limits the benchmark's own concurrent requests.
	parallel = 16
	// pollInterval is how often a wait checks the benchmark's cache.
	pollInterval = 100 * time.Millisecond
)

// apps is a set of Deployments on the sandbox's bulk nodes, each with a Rollout of the same name.
type apps struct {
	*cluster
	keys []client.ObjectKey
	pods int32
	// history is the revisionHistoryLimit.
	history int32
	// labeled is true if the Deployments name their Rollouts from the start, which saves Weir a write.
	labeled bool
}

// newApps names n apps with one pod each, and deals them out to some namespaces.
func (c *cluster) newApps(prefix string, n, namespaces int) apps {
	a := apps{cluster: c, pods: 1, history: 10}
	for i := range n {
		a.keys = append(a.keys, client.ObjectKey{Namespace: fmt.Sprintf("%s-%d", prefix, i%namespaces), Name: fmt.Sprintf("app-%04d", i)})
	}
	return a
}

// namespacesFor returns the number of namespaces that n apps need, at ten in each.
func namespacesFor(n int) int { return (n + 9) / 10 }

// only returns some of the apps.
func (a apps) only(keys ...client.ObjectKey) apps {
	a.keys = keys
	return a
}

func (a apps) namespaces() (names []string) {
	for _, key := range a.keys {
		names = append(names, key.Namespace)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// each returns an action that calls f concurrently for every item.
func each[T any](items []T, f func(ctx context.Context, i int, item T) error) action {
	return func(ctx context.Context) error {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(parallel)
		for i, item := range items {
			group.Go(func() error { return f(ctx, i, item) })
		}
		return group.Wait()
	}
}

func objectMeta(key client.ObjectKey) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}
}

// create creates the Deployments and waits until they are available.
func (a apps) create(ctx context.Context) error {
	log.Printf("creating %d Deployments", len(a.keys))
	return do(ctx,
		each(a.namespaces(), func(ctx context.Context, _ int, name string) error {
			_, err := a.NewNamespace(ctx, name)
			return err
		}),
		each(a.keys, func(ctx context.Context, i int, key client.ObjectKey) error {
			labels := map[string]string{"app": key.Name}
			pod := corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "example.com/app:v1"}}},
			}
			a.onBulkNode(&pod.Spec, i)
			meta := objectMeta(key)
			if a.labeled {
				meta.Labels = map[string]string{v1alpha1.RolloutLabel: key.Name}
			}
			return a.Admin.Create(ctx, &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{
				Replicas: new(a.pods), RevisionHistoryLimit: new(a.history), Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: pod,
			}})
		}),
		a.awaitDeployments(1))
}

// onBulkNode makes the pods of the i-th app run on a bulk node.
func (c *cluster) onBulkNode(pod *corev1.PodSpec, i int) {
	if !c.setup.scheduler {
		pod.NodeName, pod.AutomountServiceAccountToken = fmt.Sprint("bulk-", 1+i%bulkNodes), new(false)
		return
	}
	pod.NodeSelector = map[string]string{"weir.dev/bulk": "true"}
	pod.Tolerations = []corev1.Toleration{{Key: "weir.dev/bulk", Operator: corev1.TolerationOpExists}}
}

// steps returns steps for percentages of the pods, each with the same soak time.
func steps(hold v1alpha1.Duration, replicas ...string) (out []v1alpha1.Step) {
	for _, r := range replicas {
		out = append(out, v1alpha1.Step{Replicas: new(intstr.FromString(r)), Gates: &v1alpha1.Gates{Hold: hold}})
	}
	return out
}

func threeSteps() []v1alpha1.Step { return steps("0s", "10%", "50%", "100%") }
func heldStep() []v1alpha1.Step   { return steps(framework.UntilEnded, "100%") }

// addRollouts creates the Rollouts and waits until all are stable.
func (a apps) addRollouts(spec v1alpha1.RolloutSpec) action {
	return func(ctx context.Context) error {
		return do(ctx, a.createRollouts(spec), a.await(framework.InState(v1alpha1.ReasonStable)))
	}
}

func (a apps) createRollouts(spec v1alpha1.RolloutSpec) action {
	return func(ctx context.Context) error {
		log.Printf("creating %d Rollouts", len(a.keys))
		return do(ctx, each(a.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
			r := &v1alpha1.Rollout{ObjectMeta: objectMeta(key), Spec: *spec.DeepCopy()}
			r.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: "Deployment", Name: key.Name}
			r.Spec.Capacity = &v1alpha1.Capacity{ScaleDownDelay: "0s"}
			return a.Admin.Create(ctx, r)
		}))
	}
}

// editRollouts changes every Rollout.
func (a apps) editRollouts(change func(*v1alpha1.Rollout)) action {
	return each(a.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
		return framework.Edit(ctx, a.Admin, &v1alpha1.Rollout{ObjectMeta: objectMeta(key)}, change)
	})
}

// image returns the image of release n.
func image(n int64) string { return fmt.Sprint("example.com/app:v2.", n) }

// push gives every Deployment the template for release n.
func (a apps) push(n int64) action {
	patch := fmt.Appendf(nil, `[{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": %q}]`, image(n))
	return each(a.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
		return a.GitOps.Patch(ctx, &appsv1.Deployment{ObjectMeta: objectMeta(key)}, client.RawPatch(types.JSONPatchType, patch))
	})
}

// release pushes release n and waits for its end.
func (a apps) release(n int64) action {
	return func(ctx context.Context) error { return do(ctx, a.push(n), a.await(released(n))) }
}

// hold pushes release n and waits until its first step is applied.
func (a apps) hold(n int64) action {
	return func(ctx context.Context) error { return do(ctx, a.push(n), a.await(framework.ReleaseAtStep(n, 0))) }
}

// released is met when release n was promoted and the finalizer removed, which is the last write.
func released(n int64) framework.Condition {
	return func(r *v1alpha1.Rollout) bool { return framework.Promoted(n)(r) && len(r.Finalizers) == 0 }
}

// command creates an Approval for the current release of every Rollout.
func (a apps) command(command v1alpha1.ApprovalAction) action {
	return each(a.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
		var r v1alpha1.Rollout
		if err := a.cached.Get(ctx, key, &r); err != nil {
			return err
		}
		return a.Admin.Create(ctx, &v1alpha1.Approval{
			ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, GenerateName: key.Name + "-"},
			Spec: v1alpha1.ApprovalSpec{
				TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: r.Name, UID: r.UID},
				Release:   r.Status.Release.Number, Revision: r.Status.Canary.Revision, Action: command,
			},
		})
	})
}

// awaitDeployments waits until every Deployment has rolled out the given generation.
func (a apps) awaitDeployments(generation int64) action {
	return a.awaitRolledOut(func(d *appsv1.Deployment) bool { return d.Generation >= generation })
}

// awaitRolledOut waits until every Deployment meets a condition and is rolled out.
func (a apps) awaitRolledOut(ok func(*appsv1.Deployment) bool) action {
	return func(ctx context.Context) error {
		var d appsv1.Deployment
		return a.poll(ctx, &d, func() bool {
			s := &d.Status
			return ok(&d) && s.ObservedGeneration == d.Generation && s.UpdatedReplicas == a.pods && s.Replicas == a.pods && s.AvailableReplicas == a.pods
		})
	}
}

// await waits until every Rollout has met a condition.
func (a apps) await(ok framework.Condition) action {
	return func(ctx context.Context) error {
		var r v1alpha1.Rollout
		if err := a.poll(ctx, &r, func() bool { return ok(&r) }); err != nil {
			return fmt.Errorf("%w; %s", err, framework.Describe(&r))
		}
		return nil
	}
}

// poll reads the object of each app from the cache until ok returns true.
func (a apps) poll(ctx context.Context, into client.Object, ok func() bool) error {
	for _, key := range a.keys {
		err := wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
			err := a.cached.Get(ctx, key, into)
			return err == nil && ok(), client.IgnoreNotFound(err)
		})
		if err != nil {
			return fmt.Errorf("cannot wait for %T %s: %w", into, key, err)
		}
	}
	return nil
}

// where returns the apps whose Rollout meets a condition now.
func (a apps) where(ctx context.Context, ok framework.Condition) (apps, error) {
	found := a.only()
	err := do(ctx, a.await(func(r *v1alpha1.Rollout) bool {
		if ok(r) {
			found.keys = append(found.keys, client.ObjectKeyFromObject(r))
		}
		return true
	}))
	return found, err
}

// average returns the requests in the namespaces of the apps, divided by the number of apps.
func (a apps) average(u *usage) *counts {
	namespaces := a.namespaces()
	return count(slices.DeleteFunc(slices.Clone(u.requests), func(r request) bool { return !slices.Contains(namespaces, r.namespace) }), len(a.keys))
}
