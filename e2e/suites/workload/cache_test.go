package workload

import (
	"context"
	"fmt"
	"reflect"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/workload"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// TestCache checks that the informers' stripped objects yield the same revisions as live reads, for
// every ReplicaSet and stage.
func TestCache(t *testing.T) {
	t.Parallel()
	w := newWeb(t, environment, 2)
	config, err := w.Config(framework.Weir)
	framework.Must(t, err)
	strip := func(obj any) (any, error) { return template.StripReplicaSet(obj.(*appsv1.ReplicaSet)) }
	informers, err := cache.New(config, cache.Options{
		Scheme: framework.Scheme(),
		ByObject: map[client.Object]cache.ByObject{
			kind("Deployment"):   {Transform: template.StripDeployment},
			&appsv1.ReplicaSet{}: {Transform: strip},
		},
		DefaultNamespaces: map[string]cache.Config{w.Namespace: {}},
	})
	framework.Must(t, err)
	framework.Must(t, informers.IndexField(t.Context(), &appsv1.ReplicaSet{}, workload.OwnerIndex, workload.IndexOwners))
	go func() {
		if err := informers.Start(t.Context()); err != nil {
			t.Errorf("informers: %v", err)
		}
	}()
	if !informers.WaitForCacheSync(t.Context()) {
		t.Fatal("the informers do not start")
	}
	cached := workload.New(informers, w.weir, w.weir)
	agree := func(stage string) {
		t.Helper()
		framework.Eventually(t, waitTimeout, "agreement "+stage, func(ctx context.Context) error {
			live := w.observe(t)
			got, err := cached.Observe(ctx, w.rollout, []string{"web"}, false)
			if err != nil {
				return err
			}
			// These fields come only from the live read at the start of a release.
			got.Target.Change, got.Target.Core, got.Target.ImagesHash = live.Target.Change, live.Target.Core, live.Target.ImagesHash
			if got.Target != live.Target || len(got.Sets) != len(live.Sets) {
				return fmt.Errorf("target %+v with %d sets, live %+v with %d", got.Target, len(got.Sets), live.Target, len(live.Sets))
			}
			for i, set := range got.Sets {
				want := live.Sets[i]
				if set.Revision != want.Revision || set.Hash != want.Hash || set.Owner != want.Owner || set.Size != want.Size || set.Stamp != want.Stamp {
					return fmt.Errorf("set %+v, live %+v", set, want)
				}
			}
			for i, backend := range got.Backends {
				// Attributing endpoints requires pods, and target ports matter only in live reads.
				// Services that no release has labeled are not cached.
				backend.ReadyCanary, backend.Ports = live.Backends[i].ReadyCanary, live.Backends[i].Ports
				if backend.Exists && !reflect.DeepEqual(backend, live.Backends[i]) {
					return fmt.Errorf("backend %+v, live %+v", backend, live.Backends[i])
				}
			}
			return nil
		})
	}
	agree("at rest")
	w.push(t, "v2")
	agree("on a new template")
	revision := w.startRelease(t, 1)
	agree("with a canary")
	w.grow(t, revision, 2)
	w.startAdopting(t)
	w.handOver(t, revision, nil)
	w.awaitComplete(t, 2)
	agree("after the handover")
}

// kind returns an empty unstructured object of an apps/v1 kind.
func kind(name string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(name))
	return u
}
