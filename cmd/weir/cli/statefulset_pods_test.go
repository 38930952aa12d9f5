package cli

import (
	"runtime"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
)

func TestPodsOfEveryVersion(t *testing.T) {
	s := newStatefulRelease(interceptor.Funcs{}, func(r *v1alpha1.Rollout, _ *appsv1.StatefulSet) { r.Status.Canary.Revision = "web-c" })
	fixture.WantTexts(t, s.views(t), "Updated pods (0 of 4): none.", "Stable pods (2 of 4): web-1 and web-2.", "Pods of revision web-b (2 of 4): web-3 and web-4.")
}

func TestViewsOfHugeStatefulSet(t *testing.T) {
	s := newStatefulRelease(interceptor.Funcs{}, func(_ *v1alpha1.Rollout, set *appsv1.StatefulSet) { *set.Spec.Replicas = 3_000_000 })
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	s.views(t)
	runtime.ReadMemStats(&after)
	if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 32 {
		t.Errorf("the views allocate %d MiB", used)
	}
}
