package install

import (
	"context"
	"fmt"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// smoke is the namespace of smokeStory.
const smoke = "smoke"

const endlessTest = `apiVersion: batch/v1
kind: CronJob
metadata: {name: smoke, labels: {weir.dev/gate: "true"}}
spec:
  schedule: "0 0 1 1 *"
  suspend: true
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: test, image: test, command: [sleep, "3600"]}]
`

// smokeStory has a Job that is created, suspended by an abort, and deleted by the next release.
func smokeStory(t *testing.T, s *framework.Shop) {
	must(t, s.CreateShop(t.Context(), framework.ShopOptions{Native: true, Replicas: 2}))
	_, _, err := s.Kubectl(t.Context(), framework.Admin, endlessTest, "apply", "-n", s.Namespace, "-f", "-")
	must(t, err)
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Jobs: []v1alpha1.JobGate{{Name: "smoke", CronJobRef: v1alpha1.CronJobReference{Name: "smoke"}}}}
	must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}}))
	onlyJob := func(release string, isSuspended bool) {
		t.Helper()
		framework.Eventually(t, patience, fmt.Sprintf("only the Job of release %s, with suspend %t", release, isSuspended), func(ctx context.Context) error {
			var list batchv1.JobList
			if err := s.Admin.List(ctx, &list, client.InNamespace(s.Namespace)); err != nil {
				return err
			}
			if jobs := list.Items; len(jobs) != 1 || jobs[0].Annotations[v1alpha1.ReleaseAnnotation] != release || ptr.Deref(jobs[0].Spec.Suspend, false) != isSuspended {
				return fmt.Errorf("the Jobs are %+v", jobs)
			}
			return nil
		})
	}
	must(t, s.Release(t.Context(), "v2", nil))
	onlyJob("1", false)
	run(t, s, "abort", framework.Name)
	onlyJob("1", true)
	must(t, s.Release(t.Context(), "v3", nil))
	onlyJob("2", false)
}
