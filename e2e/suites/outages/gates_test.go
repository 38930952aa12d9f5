package outages

import (
	"context"
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

func withApproval() v1alpha1.RolloutSpec {
	first := framework.Weight(25)
	first.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "lead"}}}
	return v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{first, framework.Hold(100, "1s")}}
}

// TestRolloutReplaced renames or recreates a Rollout while its version waits. The new one must ask for the approval.
func TestRolloutReplaced(t *testing.T) {
	t.Parallel()
	waits := map[string]struct {
		edit  func(*v1alpha1.RolloutSpec)
		state string
	}{
		"approval": {func(*v1alpha1.RolloutSpec) {}, v1alpha1.ReasonWaitingForApproval},
		"pause":    {func(spec *v1alpha1.RolloutSpec) { spec.Paused = true }, v1alpha1.ReasonPaused},
		"predecessor": {func(spec *v1alpha1.RolloutSpec) {
			spec.ReleaseAfter = []v1alpha1.Predecessor{{PredecessorReference: v1alpha1.PredecessorReference{Name: "api"}}}
		}, ""},
	}
	for wait, tc := range waits {
		for how, name := range map[string]string{"renamed": "renamed", "recreated": framework.Name} {
			t.Run(how+"-"+wait, func(t *testing.T) {
				t.Parallel()
				spec := withApproval()
				tc.edit(&spec)
				f := environment.NewFixture(t, how+"-"+wait)
				f.Deploy(framework.ShopOptions{Replicas: 2})
				spec.Traffic = framework.RouteRefs()
				spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: framework.Name}
				old := &v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name), Spec: spec}
				f.Create(old)
				f.Await("the stable version", func(r *v1alpha1.Rollout) bool { return r.Status.Stable.Revision != "" })
				awaitManaged(f)

				f.Push("v2", nil)
				f.Await("the wait", func(r *v1alpha1.Rollout) bool {
					isWaiting := framework.State(r) == tc.state || r.Status.Next.Revision != ""
					return isWaiting && len(r.Finalizers) > 0 && r.Status.Record.Template.Revision != ""
				})

				next := &v1alpha1.Rollout{ObjectMeta: f.Meta(name), Spec: withApproval()}
				next.Spec.WorkloadRef, next.Spec.Traffic = spec.WorkloadRef, spec.Traffic
				replace(f, old, next)
				expectGated(f, name)
			})
		}
	}
}

// TestRenamedWithAPush renames an idle Rollout in the sync that brings a version.
func TestRenamedWithAPush(t *testing.T) {
	t.Parallel()
	f := openIdle(t, "renamed-with-push", framework.ShopOptions{Replicas: 2}, withApproval())
	old := f.AwaitObserved()
	next := &v1alpha1.Rollout{ObjectMeta: f.Meta("renamed"), Spec: old.Spec}

	f.Create(next)
	f.Push("v2", nil)
	f.Delete(old)
	expectGated(f, next.Name)
}

func awaitManaged(f *framework.Fixture) {
	f.T.Helper()
	f.Must(f.AwaitDeployment(f.T.Context(), "Weir to manage the Deployment", func(d *appsv1.Deployment) bool {
		return d.Labels[v1alpha1.RolloutLabel] != "" && d.Spec.Paused == framework.PausedMode()
	}))
}

// replace creates a Rollout with another name first, as Helm does.
func replace(f *framework.Fixture, old, next *v1alpha1.Rollout) {
	f.T.Helper()
	if next.Name != old.Name {
		f.Create(next)
		f.Delete(old)
		return
	}

	f.Delete(old)
	f.AwaitGone(old)
	f.AwaitEvent("NotReleased", "until another Rollout releases it")
	f.Create(next)
}

// expectGated checks that a Rollout asks for the approval of v2, with one pod of it.
func expectGated(f *framework.Fixture, rollout string) {
	f.T.Helper()
	f.AwaitNamed(rollout, "the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	f.AwaitVersions("v1", "v1", "v2")
}

// TestUnchangedRouteApplied applies the route's manifest more often than a soak time lasts.
func TestUnchangedRouteApplied(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "reapplied")
	f.Deploy(framework.ShopOptions{Replicas: 1})
	manifest := f.MustKubectl(framework.Admin, "", "get", "httproute", framework.Name, "-o",
		`jsonpath={"{"}"apiVersion":"{.apiVersion}","kind":"HTTPRoute","metadata":{"{"}"name":"{.metadata.name}"{"}"},"spec":{.spec}{"}"}`)
	apply := func() { f.MustKubectl(framework.Admin, manifest, "apply", "-f", "-") }
	apply()
	manage(f, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(25, "25s"), framework.Hold(100, "1s")}})

	f.Push("v2", nil)
	for range 20 {
		apply()
		time.Sleep(6 * time.Second)

		var r v1alpha1.Rollout
		if f.Get(framework.Name, &r); framework.Promoted(1)(&r) {
			t.Logf("the split was restored: %q", f.Events("RouteRewritten"))
			return
		}
	}
	t.Errorf("the release has not finished: %s", framework.Describe(f.AwaitObserved()))
}

// TestAbortWithoutStatus aborts a release on a plain Service while a policy refuses the Rollout's status.
func TestAbortWithoutStatus(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "no-status")
	f.Deploy(framework.ShopOptions{Replicas: 1})
	traffic := &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}}
	f.Manage(v1alpha1.RolloutSpec{Traffic: traffic, Steps: framework.HeldSteps(100)})
	f.LoadService(framework.GatewayRate)
	f.Push("v2", nil)
	f.Await("the switch", framework.AtStep(0))
	f.AwaitAnswer(framework.ViaService, "v2", time.Now())

	policy := fmt.Sprintf(refuseStatus, f.Namespace)
	f.MustKubectl(framework.Admin, policy, "apply", "-f", "-")
	f.Eventually("the policy to apply", func(ctx context.Context) error {
		err := f.Admin.Status().Update(ctx, f.AwaitObserved(), client.DryRunAll)
		return framework.Expect(apierrors.IsInvalid(err), "a status update returns %v", err)
	})

	f.Weir(0, framework.Admin, "abort", framework.Name)
	f.AwaitAnswer(framework.ViaService, "v1", time.Now())
	f.AwaitVersions("v1")

	f.MustKubectl(framework.Admin, policy, "delete", "-f", "-")
	f.Await("the rollback to be recorded", framework.InStage(v1alpha1.StageAborted))
}

const refuseStatus = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: %[1]s}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    resourceRules: [{apiGroups: [weir.dev], apiVersions: ["*"], resources: [rollouts/status], operations: [UPDATE]}]
  validations: [{expression: "false"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s, validationActions: [Deny]}
`
