package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// TestCanaryIsIsolated checks that the Deployment never adopts the canary ReplicaSet, and that stable
// keeps its size and follows the autoscaler. The user's Service must select only stable pods, and the
// canary Service only canary pods. Deleting the canary removes all its pods.
func TestCanaryIsIsolated(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 4)
	stable := w.pods.of(t, w.rollout.Status.Stable.Revision, 4)
	w.push(t, "v2")
	if d := w.deployment(t); !d.Spec.Paused {
		t.Fatal("the new template was not held")
	}
	revision := w.startRelease(t, 1)
	w.grow(t, revision, 3)
	w.awaitAvailable(t, revision, 3)

	for _, size := range []int32{6, 4} {
		framework.Must(t, w.scale(t.Context(), size))
		w.pods.of(t, w.rollout.Status.Stable.Revision, size)
	}
	canary := w.canary(t, revision)
	if canary.Owner != decide.OwnerWeir || canary.Size != 3 || canary.Available != 3 {
		t.Errorf("the Deployment's controller touched the canary: %+v", canary)
	}
	if kept := w.pods.survivors(stable); len(kept) < 2 {
		t.Errorf("of %v only %v were left by scaling 4 to 6 to 4", stable, kept)
	}
	framework.Eventually(t, waitTimeout, "endpoints by version", func(context.Context) error {
		for _, b := range w.observe(t).Backends {
			if ready := w.ready(t, b.Name); b.Canary && (b.ReadyCanary != 3 || ready != 3) || !b.Canary && (b.ReadyCanary != 0 || ready != 4) {
				return fmt.Errorf("backend %+v", b)
			}
		}
		return nil
	})

	w.apply(t, decide.Effect{Kind: decide.EffectFenceCanary, Name: canary.Name})
	w.apply(t, decide.Effect{Kind: decide.EffectScaleCanary, Name: canary.Name, Size: 1})
	w.pods.of(t, revision, 1)
	w.refused(t, decide.Effect{Kind: decide.EffectUnpin, Name: "web"}, "the canary still has pods")
	w.routes.Split, w.routes.Weight = true, 100
	w.refused(t, decide.Effect{Kind: decide.EffectDeleteCanary, Name: canary.Name}, "the canary still has weight")
	w.routes.Weight = 0
	framework.Eventually(t, waitTimeout, "the canary to be gone", func(ctx context.Context) error {
		// The first call removes the pods, and a later call removes the ReplicaSet.
		if err := w.workload.Apply(ctx, w.basis(), decide.Effect{Kind: decide.EffectDeleteCanary, Name: canary.Name}); err != nil {
			return err
		}
		if sets := w.observe(t).Sets; len(sets) != 1 {
			return fmt.Errorf("sets %+v", sets)
		}
		return nil
	})
	w.routes.Split = false
	w.apply(t, decide.Effect{Kind: decide.EffectUnpin, Name: "web"})
	w.apply(t, decide.Effect{Kind: decide.EffectDeleteBackend, Name: "web-canary"})
	w.pods.of(t, revision, 0)
	service := &corev1.Service{}
	framework.Must(t, w.Admin.Get(t.Context(), w.Key("web"), service))
	if diff := cmp.Diff(w.newService().Spec.Selector, service.Spec.Selector); diff != "" || len(service.Labels)+len(service.Annotations) > 0 {
		t.Errorf("the Service must be as its user wrote it: labels %v, annotations %v, selector (-want +got):\n%s", service.Labels, service.Annotations, diff)
	}

	w.push(t, "v1")
	w.apply(t, decide.Effect{Kind: decide.EffectUnpause, Revision: w.rollout.Status.Stable.Revision, Size: -1})
	w.awaitComplete(t, 4)
	if kept := w.pods.survivors(stable); len(kept) < 2 {
		t.Errorf("going back restarted pods: of %v only %v are left", stable, kept)
	}
}

// TestSlowPods checks that terminating canary pods delay neither the deletion of their ReplicaSet nor
// the next canary of the same version.
func TestSlowPods(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 2)
	w.push(t, "v2")
	revision := w.startRelease(t, 2)
	canary := w.canary(t, revision)
	slow := w.pods.of(t, revision, 2)[0]
	w.addFinalizer(t, slow)
	framework.Eventually(t, waitTimeout, "the set to be gone", func(ctx context.Context) error {
		if err := w.workload.Apply(ctx, w.basis(), decide.Effect{Kind: decide.EffectDeleteCanary, Name: canary.Name}); err != nil {
			return err
		}
		return gone(w.Admin.Get(ctx, w.Key(canary.Name), &appsv1.ReplicaSet{}))
	})
	w.apply(t, decide.Effect{Kind: decide.EffectCreateCanary, Revision: revision, Size: 1})
	w.awaitAvailable(t, revision, 1)
	framework.Must(t, w.Admin.Get(t.Context(), w.Key(slow), &corev1.Pod{}))
	w.removeFinalizer(t, slow)
}

// finalizer blocks the deletion of a pod.
const finalizer = "test.weir.dev/keep"

// addFinalizer adds the finalizer to a pod.
func (w *web) addFinalizer(t *testing.T, name string) { w.setFinalizers(t, name, []string{finalizer}) }

// removeFinalizer removes the finalizer from a pod.
func (w *web) removeFinalizer(t *testing.T, name string) { w.setFinalizers(t, name, nil) }

func (w *web) setFinalizers(t *testing.T, name string, finalizers []string) {
	t.Helper()
	framework.Eventually(t, waitTimeout, "finalizers of "+name, func(ctx context.Context) error {
		pod := &corev1.Pod{}
		if err := w.Admin.Get(ctx, w.Key(name), pod); err != nil {
			return client.IgnoreNotFound(err)
		}
		pod.Finalizers = finalizers
		return w.Admin.Update(ctx, pod)
	})
}

// TestOwner checks that the canary belongs to the Deployment and outlives the Rollout, because a route
// may still send it traffic. The leftovers of a deleted Rollout are removed in order.
func TestOwner(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 2)
	w.push(t, "v2")
	revision := w.startRelease(t, 2)
	w.awaitAvailable(t, revision, 2)
	framework.Must(t, w.Admin.Delete(t.Context(), w.rollout, client.PropagationPolicy(metav1.DeletePropagationForeground)))
	// Foreground deletion would remove any objects that the Rollout owns first.
	framework.Eventually(t, waitTimeout, "the Rollout to be gone", func(ctx context.Context) error {
		return gone(w.Admin.Get(ctx, w.Key(w.rollout.Name), &v1alpha1.Rollout{}))
	})
	framework.Must(t, w.Admin.Get(t.Context(), w.Key("web-canary"), &corev1.Service{}))
	if canary := w.canary(t, revision); canary.Available != 2 {
		t.Errorf("serving pods must not go with the Rollout: %+v", canary)
	}
	left := w.newWorkload()
	framework.Eventually(t, waitTimeout, "what it has left to be removed", func(ctx context.Context) error {
		if _, err := left.Forget(ctx, w.rollout.Namespace, w.rollout.Name); err != nil {
			return err
		}
		return gone(w.Admin.Get(ctx, w.Key("web-canary"), &corev1.Service{}))
	})
	service := &corev1.Service{}
	framework.Must(t, w.Admin.Get(t.Context(), w.Key("web"), service))
	if pin := service.Spec.Selector[workload.HashLabel]; pin != "" {
		t.Errorf("the Service is still pinned to %s", pin)
	}
	w.pods.of(t, "", 2)
}

// TestOwnerGone checks that the canary's pods and Services are deleted with the Deployment.
func TestOwnerGone(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 2)
	w.push(t, "v2")
	w.startRelease(t, 2)
	framework.Must(t, w.Admin.Delete(t.Context(), w.deployment(t), client.PropagationPolicy(metav1.DeletePropagationBackground)))
	w.pods.of(t, "", 0)
	framework.Eventually(t, waitTimeout, "the canary's Service to be gone", func(ctx context.Context) error {
		return gone(w.Admin.Get(ctx, w.Key("web-canary"), &corev1.Service{}))
	})
}

// gone returns nil only if err is a NotFound error.
func gone(err error) error {
	if err == nil {
		return errors.New("it is there")
	}
	return client.IgnoreNotFound(err)
}

// TestPin checks that pinning and unpinning change only the intended endpoints, even while a GitOps tool
// reapplies the Service.
func TestPin(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 4)
	stable := w.rollout.Status.Stable.Revision
	w.pods.of(t, stable, 4)
	framework.Eventually(t, waitTimeout, "four endpoints", func(context.Context) error {
		if ready := w.ready(t, "web"); ready != 4 {
			return fmt.Errorf("%d endpoints", ready)
		}
		return nil
	})
	changes := w.watchEndpoints(t)
	w.push(t, "v2")
	revision := w.startRelease(t, 2)
	w.resync(t)
	w.grow(t, revision, 4)
	w.resync(t)
	if backend := w.observe(t).Backends[0]; backend.Revision != stable || backend.Seen != stable || w.ready(t, "web") != 4 || backend.ReadyCanary != 0 {
		t.Errorf("backend %+v", backend)
	}
	if got := changes(); len(got) > 0 {
		t.Errorf("endpoints of the user's Service came and went during the release: %v", got)
	}
	w.startAdopting(t)
	framework.Eventually(t, waitTimeout, "both versions behind the unpinned Service", func(context.Context) error {
		if b := w.observe(t).Backends[0]; b.Revision != "" || b.Seen != "" || w.ready(t, "web") != 8 || b.ReadyCanary != 4 {
			return fmt.Errorf("backend %+v", b)
		}
		return nil
	})
	for _, change := range changes() {
		if change[0] == '-' {
			t.Errorf("unpinning removed an endpoint: %s", change)
		}
	}
}

// resync force-applies and replaces the Service, as a GitOps tool would.
func (w *web) resync(t *testing.T) {
	t.Helper()
	const manifest = `{"apiVersion":"v1","kind":"Service","metadata":{"name":"web"},"spec":{"selector":{"app":"web"},"ports":[{"name":"http","port":80}]}}`
	for _, args := range [][]string{
		{"apply", "--server-side", "--force-conflicts", "-f", "-"},
		{"replace", "-f", "-"},
		{"apply", "-f", "-"},
	} {
		_, _, err := w.Kubectl(t.Context(), framework.GitOps, manifest, append([]string{"--namespace", w.Namespace}, args...)...)
		framework.Must(t, err)
	}
}

// watchEndpoints returns a function that lists the endpoints added to (+) and removed from (-) the
// user's Service since its last call.
func (w *web) watchEndpoints(t *testing.T) func() []string {
	t.Helper()
	ofService := []client.ListOption{client.InNamespace(w.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: "web"}}
	list := &discoveryv1.EndpointSliceList{}
	framework.Must(t, w.Admin.List(t.Context(), list, ofService...))
	if len(list.Items) != 1 {
		t.Fatalf("%d EndpointSlices, want one", len(list.Items))
	}
	before := readyEndpoints(&list.Items[0])
	watcher, err := w.Admin.Watch(t.Context(), &discoveryv1.EndpointSliceList{}, ofService...)
	framework.Must(t, err)
	t.Cleanup(watcher.Stop)
	return func() []string {
		var changes []string
		for {
			select {
			case event := <-watcher.ResultChan():
				slice, ok := event.Object.(*discoveryv1.EndpointSlice)
				if !ok {
					t.Fatalf("event %+v", event)
				}
				now := readyEndpoints(slice)
				for _, name := range now {
					if !slices.Contains(before, name) {
						changes = append(changes, "+"+name)
					}
				}
				for _, name := range before {
					if !slices.Contains(now, name) {
						changes = append(changes, "-"+name)
					}
				}
				before = now
			default:
				return changes
			}
		}
	}
}

// readyEndpoints returns the names of the ready pods in a slice.
func readyEndpoints(slice *discoveryv1.EndpointSlice) []string {
	var names []string
	for _, e := range slice.Endpoints {
		if e.Conditions.Ready == nil || *e.Conditions.Ready {
			names = append(names, e.TargetRef.Name)
		}
	}
	return names
}

// TestDuplicateInHistory releases a version that is still in the Deployment's history. Its old ReplicaSet must be
// deleted first so that the new canary is promoted, and kubectl's revision numbers must continue.
func TestDuplicateInHistory(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 3)
	first := w.rollout.Status.Stable.Revision
	w.release(t, "v2", 3)
	second := w.rollout.Status.Stable.Revision

	w.push(t, "v1")
	facts := w.observe(t)
	if facts.Target.Revision == first || facts.Target.Revision == second {
		t.Errorf("the template of history is revision %q: its empty set must not lend its name", facts.Target.Revision)
	}
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) { status.Canary.Revision = facts.Target.Revision })
	w.refused(t, decide.Effect{Kind: decide.EffectCreateCanary, Revision: facts.Target.Revision, Size: 1}, "a duplicate ReplicaSet exists")

	third, verified := w.release(t, "v1", 3)
	if third != facts.Target.Revision {
		t.Errorf("released %q, want %q", third, facts.Target.Revision)
	}
	if kept := w.pods.survivors(verified); len(kept) != 3 {
		t.Errorf("of the verified pods %v only %v are left", verified, kept)
	}
	if diff := cmp.Diff([]string{"2", "3"}, w.history(t)); diff != "" {
		t.Errorf("revisions in history (-want +got):\n%s", diff)
	}
}

// history returns the revision numbers that kubectl rollout history shows.
func (w *web) history(t *testing.T) []string {
	t.Helper()
	list := &appsv1.ReplicaSetList{}
	framework.Must(t, w.Admin.List(t.Context(), list, client.InNamespace(w.Namespace), client.MatchingLabels{"app": "web"}))
	var numbers []string
	for _, rs := range list.Items {
		numbers = append(numbers, rs.Annotations["deployment.kubernetes.io/revision"])
	}
	slices.Sort(numbers)
	return numbers
}

// TestTwoCanariesAtOnce lets two controllers create the canary concurrently, as after a leader change.
// Only one may create it, and neither may fail.
func TestTwoCanariesAtOnce(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 2)
	w.push(t, "v2")
	revision := w.observe(t).Target.Revision
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) { status.Canary.Revision = revision })
	w.apply(t, decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: w.rollout.Status.Stable.Revision})
	framework.Eventually(t, waitTimeout, "the pin to be seen", func(context.Context) error {
		if b := w.observe(t).Backends[0]; b.Seen != w.rollout.Status.Stable.Revision {
			return fmt.Errorf("backend %+v", b)
		}
		return nil
	})
	done := make(chan error, 2)
	for range 2 {
		other := w.newWorkload()
		go func() {
			done <- other.Apply(t.Context(), w.basis(), decide.Effect{Kind: decide.EffectCreateCanary, Revision: revision, Size: 2})
		}()
	}
	for range 2 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	w.pods.of(t, revision, 2)
	if sets := w.observe(t).Sets; len(sets) != 2 {
		t.Errorf("sets %+v, want stable and one canary", sets)
	}
}
