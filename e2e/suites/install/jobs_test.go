package install

import (
	"context"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// smoke is the namespace of smokeScenario.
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

// smokeScenario runs a Job that is suspended by an abort and deleted by the next release.
func smokeScenario(f *framework.Fixture) {
	t := f.T
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 2})
	f.MustKubectl(framework.Admin, endlessTest, "apply", "-f", "-")
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Jobs: []v1alpha1.JobGate{{Name: "smoke", CronJobRef: v1alpha1.CronJobReference{Name: "smoke"}}}}
	f.Manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}})
	onlyJob := func(release string, isSuspended bool) {
		t.Helper()
		f.Eventually(fmt.Sprintf("only the Job of release %s, with suspend %t", release, isSuspended), func(ctx context.Context) error {
			var list batchv1.JobList
			if err := f.Admin.List(ctx, &list, client.InNamespace(f.Namespace)); err != nil {
				return err
			}
			if jobs := list.Items; len(jobs) != 1 || jobs[0].Annotations[v1alpha1.ReleaseAnnotation] != release || ptr.Deref(jobs[0].Spec.Suspend, false) != isSuspended {
				return fmt.Errorf("the Jobs are %+v", jobs)
			}
			return nil
		})
	}
	f.Push("v2", nil)
	onlyJob("1", false)
	f.MustKubectl(framework.Admin, "", "wait", "--for=jsonpath={.status.ready}=1", "--timeout=2m", "jobs", "--all") // Then it has a log to save.
	f.Weir(0, framework.Admin, "abort", framework.Name)
	onlyJob("1", true)
	f.Push("v3", nil)
	onlyJob("2", false)
}
