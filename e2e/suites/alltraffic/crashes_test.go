package alltraffic

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestCrashesAfterPromotion checks that the watch reports crashing pods, which no metric shows.
func TestCrashesAfterPromotion(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"with-analysis", "without-analysis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := environment.NewFixture(t, "crashes-"+name)
			f.Timeout = 3 * time.Minute
			f.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
			spec := v1alpha1.RolloutSpec{Steps: framework.HeldPods("100%")}
			if name == "with-analysis" {
				spec.Analysis = f.ErrorAnalysis()
			}
			f.Manage(spec)
			f.Push("v2", map[string]string{"CRASH_AFTER": "30s"})
			f.Await("the step", framework.AtStep(0))
			f.Weir(0, framework.Admin, "promote", framework.Name)
			f.Await("the promotion", framework.Promoted(1))
			f.Await("the report", func(r *v1alpha1.Rollout) bool {
				c := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionDegraded)
				return c != nil && c.Reason == v1alpha1.ReasonPodsFailing
			})
			f.AwaitEvent(v1alpha1.ConditionDegraded, "kubectl weir undo")
			if why := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(strings.Join(strings.Fields(why), " "), "does not stay up") {
				t.Errorf("why lacks the crash:\n%s", why)
			}
			if list := f.Weir(0, framework.Admin, "get"); !strings.Contains(list, "Degraded") && !strings.Contains(list, "ServiceDown") {
				t.Errorf("get hides the crashes:\n%s", list)
			}
		})
	}
}
