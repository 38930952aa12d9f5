package gitops

import (
	"context"
	"testing"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/health"
	"github.com/fluxcd/cli-utils/pkg/kstatus/polling/statusreaders"
	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"github.com/fluxcd/pkg/apis/kustomize"
	"github.com/fluxcd/pkg/runtime/cel"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
)

// object decodes an object from YAML.
func object(t testing.TB, text string) *unstructured.Unstructured {
	t.Helper()
	json, err := yaml.YAMLToJSON([]byte(text))
	framework.Must(t, err)
	obj := &unstructured.Unstructured{}
	framework.Must(t, obj.UnmarshalJSON(json))
	return obj
}

// fluxStatus returns an object's status as seen by a Flux Kustomization with wait and the chart's health checks.
func fluxStatus(t *testing.T, obj *unstructured.Unstructured) status.Status {
	t.Helper()
	var kustomization struct {
		Spec struct {
			Wait   bool                          `json:"wait"`
			Checks []kustomize.CustomHealthCheck `json:"healthCheckExprs"`
		} `json:"spec"`
	}
	shipped(t, "flux-wait.yaml", &kustomization)
	checks, err := cel.NewStatusReader(kustomization.Spec.Checks)
	framework.Must(t, err)
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(obj.GroupVersionKind(), meta.RESTScopeNamespace)
	result, err := statusreaders.NewStatusReader(mapper, checks(mapper)).ReadStatusForObject(context.Background(), nil, obj)
	framework.Must(t, err)
	framework.Must(t, result.Error)
	return result.Status
}

// TestDeploymentHealth checks that Argo CD and Flux treat a Deployment paused by Weir as ready, and that
// the health of other Deployments is unchanged.
func TestDeploymentHealth(t *testing.T) {
	t.Parallel()
	const (
		head     = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop, generation: 3"
		rolled   = "replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2"
		complete = "conditions: [{type: Available, status: 'True'}, {type: Progressing, status: 'True', reason: NewReplicaSetAvailable}]"
	)
	cases := map[string]struct {
		reason, deployment string
		argo               health.HealthStatusCode
		flux               status.Status
	}{
		"Held": {
			"the new version is the Rollout's business",
			head + ", labels: {weir.dev/rollout: web}}, spec: {replicas: 2, paused: true}, status: {observedGeneration: 3, replicas: 2, readyReplicas: 2, availableReplicas: 2}}",
			health.HealthStatusHealthy, status.CurrentStatus,
		},
		"Paused": {
			"a user has paused it",
			head + "}, spec: {replicas: 2, paused: true}, status: {observedGeneration: 3, " + rolled + "}}",
			health.HealthStatusSuspended, status.InProgressStatus,
		},
		"TakenOut": {
			"it is not in Weir's hands",
			head + ", labels: {weir.dev/rollout: 'off'}}, spec: {replicas: 2, paused: true}, status: {observedGeneration: 3, " + rolled + "}}",
			health.HealthStatusSuspended, status.InProgressStatus,
		},
		"Rolled": {
			"it runs its template",
			head + ", labels: {weir.dev/rollout: web}}, spec: {replicas: 2}, status: {observedGeneration: 3, " + rolled + ", " + complete + "}}",
			health.HealthStatusHealthy, status.CurrentStatus,
		},
		"Rolling": {
			"one pod is new",
			head + "}, spec: {replicas: 2}, status: {observedGeneration: 3, replicas: 2, updatedReplicas: 1, readyReplicas: 2, availableReplicas: 2}}",
			health.HealthStatusProgressing, status.InProgressStatus,
		},
		"Terminating": {
			"one old pod is left",
			head + "}, spec: {replicas: 2}, status: {observedGeneration: 3, replicas: 3, updatedReplicas: 2, readyReplicas: 3, availableReplicas: 3}}",
			health.HealthStatusProgressing, status.InProgressStatus,
		},
		"Starting": {
			"one pod is not ready",
			head + "}, spec: {replicas: 2}, status: {observedGeneration: 3, replicas: 2, updatedReplicas: 2, readyReplicas: 1, availableReplicas: 1}}",
			health.HealthStatusProgressing, status.InProgressStatus,
		},
		"Unseen": {
			"its controller has not looked",
			head + "}, spec: {replicas: 2}, status: {observedGeneration: 2, " + rolled + ", " + complete + "}}",
			health.HealthStatusProgressing, status.InProgressStatus,
		},
		"Created": {"it has no pods yet", head + "}, spec: {replicas: 2}, status: {}}", health.HealthStatusProgressing, status.InProgressStatus},
		"Stuck": {
			"its new pods do not get ready",
			head + "}, spec: {replicas: 2}, status: {observedGeneration: 3, replicas: 3, updatedReplicas: 1, availableReplicas: 2, " +
				"conditions: [{type: Progressing, status: 'False', reason: ProgressDeadlineExceeded}]}}",
			health.HealthStatusDegraded, status.FailedStatus,
		},
	}
	settings := readArgoSettings(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			obj := object(t, tc.deployment)
			got, err := health.GetResourceHealth(obj, settings)
			framework.Must(t, err)
			if got.Status != tc.argo {
				t.Errorf("%s: for Argo CD it is %s (%s), not %s", tc.reason, got.Status, got.Message, tc.argo)
			}
			if native, err := health.GetResourceHealth(obj, nil); err != nil || name != "Held" && *native != *got {
				t.Errorf("%s: for Argo CD it is %v, and without the script %v (%v)", tc.reason, got, native, err)
			}
			if got := fluxStatus(t, obj); got != tc.flux {
				t.Errorf("%s: for Flux it is %s, not %s", tc.reason, got, tc.flux)
			}
			if native, err := status.Compute(obj); err != nil || name != "Held" && native.Status != tc.flux {
				t.Errorf("%s: for Flux it is %s, and without the check %v (%v)", tc.reason, tc.flux, native, err)
			}
		})
	}
}

// TestRolloutHealth checks that a Rollout is healthy unless a user has to act. No tool may treat a
// failure as final if another manifest can fix it.
func TestRolloutHealth(t *testing.T) {
	t.Parallel()
	const head = "{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop, generation: 3}, status: {observedGeneration: "
	cases := map[string]struct {
		reason, rollout string
		argo            health.HealthStatusCode
		kstatus         status.Status
	}{
		"New": {
			"the controller has not looked",
			"{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop, generation: 1}}",
			health.HealthStatusHealthy, status.CurrentStatus,
		},
		"Releasing": {
			"a release may take days",
			head + "3, conditions: [{type: Ready, status: 'True', reason: Releasing, message: step 1}, {type: Reconciling, status: 'False'}, {type: Stalled, status: 'False'}]}}",
			health.HealthStatusHealthy, status.CurrentStatus,
		},
		"RolledBack": {
			"the next apply may bring the fix",
			head + "3, conditions: [{type: Ready, status: 'False', reason: RolledBack, message: errors}, {type: Reconciling, status: 'False'}, {type: Stalled, status: 'False'}]}}",
			health.HealthStatusDegraded, status.InProgressStatus,
		},
		"EditedAfterFailure": {
			"the failure is one of the former spec",
			head + "2, conditions: [{type: Ready, status: 'False', reason: InvalidSpec, message: weight}, {type: Stalled, status: 'True'}]}}",
			health.HealthStatusHealthy, status.InProgressStatus,
		},
		"AwaitsPromotion": {
			"readyWhen is Promoted",
			head + "3, conditions: [{type: Ready, status: Unknown, reason: Releasing, message: step 1}, {type: Reconciling, status: 'True'}, {type: Stalled, status: 'False'}]}}",
			health.HealthStatusProgressing, status.InProgressStatus,
		},
		"NewSyncID": {
			"the success is that of the previous push",
			head + "2, conditions: [{type: Ready, status: 'True', reason: Stable, message: stable}]}, spec: {readyWhen: Promoted, syncID: b}}",
			health.HealthStatusProgressing, status.InProgressStatus,
		},
		"BrokenClass": {
			"its Rollouts cannot release",
			"{apiVersion: weir.dev/v1alpha1, kind: RolloutClass, metadata: {name: standard, generation: 1}, " +
				"status: {observedGeneration: 1, conditions: [{type: Ready, status: 'False', reason: TemplateNotFound, message: errors}]}}",
			health.HealthStatusDegraded, status.InProgressStatus,
		},
		"WrongSpec": {
			"only an edit helps",
			head + "3, conditions: [{type: Ready, status: 'False', reason: InvalidSpec, message: weight}, {type: Stalled, status: 'True'}]}}",
			health.HealthStatusDegraded, status.FailedStatus,
		},
	}
	settings := readArgoSettings(t)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			obj := object(t, tc.rollout)
			got, err := health.GetResourceHealth(obj, settings)
			framework.Must(t, err)
			if got.Status != tc.argo {
				t.Errorf("%s: for Argo CD it is %s (%s), not %s", tc.reason, got.Status, got.Message, tc.argo)
			}
			if got := fluxStatus(t, obj); got != tc.kstatus {
				t.Errorf("%s: kstatus reads %s, not %s", tc.reason, got, tc.kstatus)
			}
		})
	}
}
