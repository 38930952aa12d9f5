package fleet

import (
	"strings"
	"sync"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestForbiddenPolicy checks that a controller that may not read classes and Freezes rolls back, begins
// no release, and needs no restart when it gets the permission.
func TestForbiddenPolicy(t *testing.T) {
	f := newTeam(t)
	f.Timeout += 30 * time.Second // The controller tries again that often.
	f.start(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(50, 100)})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))

	// rename replaces resources in all ClusterRoles.
	rename := func(names map[string]string) {
		var roles rbacv1.ClusterRoleList
		f.Must(f.Admin.List(t.Context(), &roles))
		for _, role := range roles.Items {
			changed := false
			for _, rule := range role.Rules {
				for i, resource := range rule.Resources {
					if to, ok := names[resource]; ok {
						rule.Resources[i], changed = to, true
					}
				}
			}
			if changed {
				f.Must(f.Admin.Update(t.Context(), &role))
			}
		}
	}
	resume := f.Suspend("stop", "start", framework.ControllerName)
	rename(map[string]string{"freezes": "no-freezes", "rolloutclasses": "no-classes"})
	grant := sync.OnceFunc(func() { rename(map[string]string{"no-freezes": "freezes", "no-classes": "rolloutclasses"}) })
	defer grant()
	resume()

	f.Weir(0, framework.Admin, "abort", framework.Name)
	f.Await("the rollback", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Stage == v1alpha1.StageAborted })
	f.Push("v3", nil)
	f.Await("the remedy", func(r *v1alpha1.Rollout) bool {
		return strings.Contains(meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady).Message, "allow Weir's controller to list")
	})
	f.Consistently("no release", 2*time.Second, func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 1 })
	grant()
	f.Await("the next release", framework.AtStep(0))
}
