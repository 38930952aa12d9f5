package outages

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestRestartAfterRollback restarts the workload while the version that was rolled back is still its
// template: the pods that serve are restarted, and the bad version is not released again.
func TestRestartAfterRollback(t *testing.T) {
	t.Parallel()
	s := openShop(t, "restart-after-rollback", framework.ShopOptions{})
	s.manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(25, "1h")}})
	s.release("v2", nil)
	s.await("v2 at its step", framework.AtStep(0))
	for _, args := range [][]string{{"abort", framework.Name}, {"restart", framework.Name}} {
		if args[0] == "restart" {
			s.await("the rollback", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Stage == v1alpha1.StageAborted })
		}
		before := s.podsOfStable()
		out, code, err := s.CLI(t.Context(), framework.Admin, args...)
		must(t, err)
		if code != 0 {
			t.Fatalf("weir %v left with %d: %s", args, code, out)
		}
		if args[0] == "abort" {
			continue
		}
		r := s.await("all pods to be restarted", func(r *v1alpha1.Rollout) bool {
			if r.Status.Release.RestartAt != nil || r.Status.Release.Number != 1 {
				return false
			}
			for uid := range s.podsOfStable() {
				if before[uid] {
					return false
				}
			}
			return true
		})
		if r.Status.Release.Stage != v1alpha1.StageAborted {
			t.Errorf("the bad version is released again: %s", framework.Describe(r))
		}
	}
	if bad := s.answers(timeout).Bad(); bad.Total() > 0 {
		t.Errorf("requests failed during the restart: %v", bad)
	}
}

// podsOfStable are the pods of the stable version that are not on their way out.
func (s *scene) podsOfStable() map[types.UID]bool {
	s.t.Helper()
	r, err := s.Rollout(s.t.Context())
	must(s.t, err)
	pods, err := s.Pods(s.t.Context(), r.Status.Stable.Revision)
	must(s.t, err)
	found := map[types.UID]bool{}
	for i := range pods {
		if p := &pods[i]; p.DeletionTimestamp == nil && p.Status.Phase == corev1.PodRunning {
			found[p.UID] = true
		}
	}
	return found
}
