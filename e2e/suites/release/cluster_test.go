package release

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// These tests inject cluster faults that would affect any version.

// awaitState waits for a state whose message contains all phrases, and checks that "weir why" shows it.
func awaitState(f *framework.Fixture, state string, phrases ...string) *v1alpha1.Rollout {
	f.T.Helper()
	r := f.Await(state+" with "+phrases[0], func(r *v1alpha1.Rollout) bool {
		return framework.InState(state)(r) && strings.Contains(framework.Message(r), phrases[0])
	})
	why := strings.Join(strings.Fields(f.Weir(0, framework.Admin, "why", framework.Name)), " ")
	for _, phrase := range phrases {
		if !strings.Contains(why, phrase) {
			f.T.Errorf("why does not say %q:\n%s", phrase, why)
		}
	}
	if strings.Contains(why, "the release fails") {
		f.T.Errorf("why announces a failure:\n%s", why)
	}
	return r
}

// TestQuota checks that the release goes on when the quota is raised.
func TestQuota(t *testing.T) {
	t.Parallel()
	f := exceedQuota(t, "quota")
	f.MustKubectl(framework.Admin, "", "patch", "quota", "pods", "--patch", `{"spec": {"hard": {"pods": "8"}}}`)
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	f.NoneFailed()
}

// TestLetGoUnderQuota checks that the canary makes room for the Deployment's own rolling update.
func TestLetGoUnderQuota(t *testing.T) {
	t.Parallel()
	f := exceedQuota(t, "quota-letgo")
	f.Weir(0, framework.Admin, "letgo", framework.Name)
	f.Must(f.AwaitDeployment(t.Context(), "the rolling update", func(d *appsv1.Deployment) bool { return !d.Spec.Paused && framework.RolledOut(d) }))
	f.NoneFailed()
}

// exceedQuota starts a release under a quota that fits half of the canary. The release warns at its
// start, and is blocked long before its deadline.
func exceedQuota(t *testing.T, namespace string) *framework.Fixture {
	t.Helper()
	steps := []v1alpha1.Step{framework.Hold(25, "2s"), framework.Hold(50, "2s"), framework.Hold(100, "2s")}
	f := open(t, namespace, framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: steps, ProgressDeadline: "10m"})
	quota := &corev1.ResourceQuota{
		ObjectMeta: f.Meta("pods"),
		Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("6")}},
	}
	f.Create(quota)
	f.Eventually("the quota to be counted", func(ctx context.Context) error {
		if err := f.Admin.Get(ctx, f.Key("pods"), quota); err != nil {
			return err
		}
		used := quota.Status.Used[corev1.ResourcePods]
		return framework.Expect(used.Value() == 4, "%d pods are counted", used.Value())
	})
	f.Push("v2", nil)
	r := awaitState(f, v1alpha1.ReasonHeld, "exceeded quota", "raise the quota", "kubectl weir letgo")
	f.AwaitEvent("LessSafe", "raise it to 8")
	kstatusIs(f, r, kstatus.CurrentStatus)
	if got := len(f.PodsOf(r.Status.Stable.Revision)); got != 4 {
		t.Errorf("stable has %d pods, not 4", got)
	}
	return f
}

// policy is an admission policy and binding for a namespace. It also rejects writes to a Deployment's
// scale, so that tests can detect when it is enforced.
const policy = `
apiVersion: admissionregistration.k8s.io/v1
kind: %[1]sAdmissionPolicy
metadata: {name: %[2]s}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[2]s}}
    resourceRules:
    - {apiGroups: ["*"], apiVersions: ["*"], operations: [%[3]s], resources: [%[4]s]}
    - {apiGroups: ["*"], apiVersions: ["*"], operations: [UPDATE], resources: [deployments/scale]}
  %[5]s
---
apiVersion: admissionregistration.k8s.io/v1
kind: %[1]sAdmissionPolicyBinding
metadata: {name: %[2]s}
spec: {policyName: %[2]s, %[6]s}
`

// enforce creates a policy and waits until it takes effect. It returns a function that deletes the policy.
func enforce(f *framework.Fixture, manifests string) (remove func()) {
	f.T.Helper()
	f.MustKubectl(framework.Admin, manifests, "create", "-f", "-")
	f.Eventually("the policy to be enforced", func(ctx context.Context) error {
		target := &appsv1.Deployment{ObjectMeta: f.Meta(framework.Name)}
		err := f.Admin.SubResource("scale").Patch(ctx, target, client.RawPatch(types.MergePatchType, []byte("{}")), client.DryRunAll)
		return framework.Expect(err != nil && strings.Contains(err.Error(), "denied request"), "a write ends with %v", err)
	})
	return func() { f.MustKubectl(framework.Admin, manifests, "delete", "-f", "-") }
}

// freeze enforces a policy that refuses an operation on a resource.
func freeze(f *framework.Fixture, operation, resource string) (remove func()) {
	f.T.Helper()
	return enforce(f, fmt.Sprintf(policy, "Validating", f.Namespace, operation, resource,
		`validations: [{expression: "false", message: nothing changes today}]`, "validationActions: [Deny]"))
}

// TestRefusedWrite makes a policy reject a write that a release needs. The release must stay blocked
// past its deadline, quote the policy, and continue once the policy is deleted.
func TestRefusedWrite(t *testing.T) {
	t.Parallel()
	for kind, operation := range map[string]string{"httproutes": "UPDATE", "replicasets": "CREATE", "pods": "CREATE"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := open(t, "frozen-"+kind, framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50), ProgressDeadline: "20s"})
			remove := freeze(f, operation, kind)
			f.Push("v2", nil)
			awaitState(f, v1alpha1.ReasonHeld, "nothing changes today")
			f.Consistently("the release to be held", 21*time.Second, framework.InState(v1alpha1.ReasonHeld))
			f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.ProgressDeadline = "" }))
			remove()
			f.Await("the step", func(r *v1alpha1.Rollout) bool {
				return framework.ReleaseAtStep(1, 0)(r) && framework.InState(v1alpha1.ReasonReleasing)(r)
			})
			f.NoneFailed()
		})
	}
}

// TestRefusedRollback checks that a rollback reports when it cannot remove the canary's traffic.
func TestRefusedRollback(t *testing.T) {
	t.Parallel()
	f := open(t, "frozen-rollback", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	f.Push("v2", nil)
	f.Await("the step", framework.AtStep(0))
	remove := freeze(f, "UPDATE", "httproutes")
	f.Weir(0, framework.Admin, "abort", framework.Name)
	awaitState(f, v1alpha1.ReasonHeld, "nothing changes today")
	remove()
	f.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
	f.NoneFailed()
}

// TestRefusedFence checks that a rollback moves a Service to stable although the canary cannot be updated.
func TestRefusedFence(t *testing.T) {
	t.Parallel()
	f := openService(t, "frozen-canary", framework.GatewayRate)
	f.Manage(v1alpha1.RolloutSpec{Traffic: serviceRefs(), Steps: []v1alpha1.Step{gated(100, "finish")}})
	f.Push("v2", nil)
	f.Await("the switch", framework.AtStep(0))
	awaitShare(f, framework.ViaService, "v2", 1)
	remove := freeze(f, "UPDATE", "replicasets")
	f.Weir(0, framework.Admin, "abort", framework.Name)
	awaitShare(f, framework.ViaService, "v1", 1)
	awaitState(f, v1alpha1.ReasonHeld, "nothing changes today")
	remove()
	f.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
	f.NoneFailed()
}

// TestMutatedCanary checks that a release is blocked before any exposure if a policy mutates the canary
// ReplicaSet's template. The Deployment would never adopt that ReplicaSet.
func TestMutatedCanary(t *testing.T) {
	t.Parallel()
	f := open(t, "mutated", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed()})
	enforce(f, fmt.Sprintf(policy, "Mutating", "mutated", "CREATE", "replicasets", `reinvocationPolicy: Never
  mutations:
  - patchType: JSONPatch
    jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/spec/template/spec/automountServiceAccountToken', value: false}]"}`, ""))
	f.Push("v2", nil)
	awaitState(f, v1alpha1.ReasonHeld, "spec.template.spec.automountServiceAccountToken", "make the same change in the Deployment")
	f.NeverServed(framework.ViaGateway, "v2")
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Template.Spec.AutomountServiceAccountToken = new(false) }))
	f.Await("the promotion", framework.Promoted(1))
	f.NoneFailed()
}

// TestVolumeAdded checks that a release that cannot have a canary is blocked, and that the message
// explains how to ship it.
func TestVolumeAdded(t *testing.T) {
	t.Parallel()
	f := open(t, "volume", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed()})
	f.ApplyYAML(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`)
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		d.Spec.Strategy = appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}
		d.Spec.Template.Spec.Volumes = []corev1.Volume{{
			Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}},
		}}
	}))
	awaitState(f, v1alpha1.ReasonUnsupported, "The new version is held", "ReadWriteOnce", "kubectl weir letgo", "delete the Rollout")
	f.Delete(&v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)})
	f.Must(f.AwaitDeployment(t.Context(), "the version to be rolled out", func(d *appsv1.Deployment) bool {
		return !d.Spec.Paused && len(d.Spec.Template.Spec.Volumes) == 1 && d.Status.ObservedGeneration == d.Generation && d.Status.UpdatedReplicas > 0
	}))
}
