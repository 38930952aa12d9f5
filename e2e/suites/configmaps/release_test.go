package configmaps

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestExample releases a change of only the ConfigMap with the example's Rollout, and undoes it.
func TestExample(t *testing.T) {
	t.Parallel()
	s := deploy(t, "example", v1alpha1.KindDeployment)
	s.MustKubectl(framework.Admin, "", "apply", "-f", "../../../docs/examples/39-versioned-configmaps.yaml")
	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Capacity = &v1alpha1.Capacity{ScaleDownDelay: "1s"} }))
	s.EndStep(0)
	s.awaitOptIn()

	noWarnings, versions := s.NoWarningsFromNow(), s.WatchRollout()
	s.setKey("CONTENT", "purple")
	s.Weir(4, framework.Admin, "status", framework.Name, "--wait", "--timeout=3s") // The last success is out of date.
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.AwaitVersions("old", "old", "purple")
	if why := s.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(why, "ConfigMap shop: key CONTENT") || strings.Contains(why, "purple") {
		t.Errorf("want the key without its value, got:\n%s", why)
	}
	s.EndStep(0)
	s.Await("the promotion", framework.Promoted(2))
	s.AwaitVersions("purple", "purple")
	noWarnings()
	for _, r := range versions.Stop() {
		if meta.IsStatusConditionFalse(r.Status.Conditions, v1alpha1.ConditionReady) {
			t.Errorf("not ready during a good release: %s", framework.Describe(r))
		}
	}

	s.Weir(0, framework.Admin, "undo", framework.Name)
	s.Await("the return", framework.Promoted(3))
	s.expectLast(3)
	s.AwaitVersions("old", "old")

	before := s.AllPods()
	s.MustKubectl(framework.Admin, "", "rollout", "restart", "deployment/shop")
	for i := range before {
		s.AwaitGone(&before[i])
	}
	s.AwaitVersions("old", "old")
}

// TestControllerDown pushes a new hashed ConfigMap, prunes the old one and rotates a Secret while Weir is
// down. New stable pods get the old content and the new Secret. It also runs letgo meanwhile.
func TestControllerDown(t *testing.T) {
	shops := []*shop{deploy(t, "down", v1alpha1.KindDeployment), deploy(t, "down-set", v1alpha1.KindStatefulSet)}
	leaving := []*shop{deploy(t, "letgo", v1alpha1.KindDeployment), deploy(t, "letgo-set", v1alpha1.KindStatefulSet)}
	for _, s := range slices.Concat(shops, leaving) {
		s.manage()
	}
	for _, s := range slices.Concat(shops, leaving) {
		s.awaitOptIn()
	}

	resume := shops[0].Suspend("stop", "start", framework.ControllerName)
	for _, s := range shops {
		const next = "shop-env-g2mt8hk6fd"
		s.createConfig(next, "EXTRA", "-extra")
		s.editTemplate(func(template *corev1.PodTemplateSpec) {
			template.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name = next
		})
		s.Delete(&corev1.ConfigMap{ObjectMeta: s.Meta(hashed)})
		s.Must(s.Admin.Update(t.Context(), &corev1.Secret{ObjectMeta: s.Meta(framework.Name), StringData: map[string]string{"PASSWORD": "-rotated"}}))
		s.replacePods()
	}
	for _, s := range leaving {
		s.setKey("CONTENT", "new")
		s.Weir(0, framework.Admin, "letgo", framework.Name)
	}
	for _, s := range shops {
		s.AwaitVersions("old-rotated", "old-rotated")
	}
	for _, s := range leaving {
		s.AwaitVersions("new", "new")
	}
	resume()

	t.Parallel() // The other tests need the controller.
	for _, s := range shops {
		s.Await("the step", framework.ReleaseAtStep(2, 0))
		s.EndStep(0)
	}
	for _, s := range shops {
		s.Await("the promotion", framework.Promoted(2))
		s.AwaitVersions("old-extra-rotated", "old-extra-rotated")
		s.expectLast(2)
	}
	for _, s := range leaving {
		s.awaitPlain()
	}
	checkRequests(t)
}

// TestReplacing rolls back and promotes content where new pods take the place of stable ones.
func TestReplacing(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{v1alpha1.KindDeployment, v1alpha1.KindStatefulSet} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := deploy(t, "replace-"+strings.ToLower(kind), kind)
			s.manage()
			s.awaitOptIn()
			if s.set == nil {
				s.MustKubectl(framework.GitOps, "", "patch", "deployment/shop", "-p", "spec: {strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}")
				s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Capacity.Type = v1alpha1.CapacityReplace }))
			}
			s.setKey("CONTENT", "bad")
			s.Await("the step", framework.ReleaseAtStep(2, 0))
			s.AwaitVersions("old", "bad")
			s.Abort()
			s.AwaitVersions("old", "old")
			s.replacePods()
			s.AwaitVersions("old", "old")

			s.EndStep(0)
			s.push("new")
			s.Await("the promotion", framework.Promoted(3))
			s.AwaitVersions("new", "new")
		})
	}
}

// TestAuthor checks that the user who edits only the ConfigMap is the author, and not the last one who
// changed the template.
func TestAuthor(t *testing.T) {
	t.Parallel()
	s := open(t, "author")
	s.GrantApprove("sre-leads", "rollouts/leads")
	s.EndStep(0)
	s.MustKubectl(framework.Bob, "", "set", "image", "deployment/shop", "shop=weir.dev/shop:v2")
	s.Await("the promotion", framework.Promoted(2))
	s.Must(s.EditRollout(t.Context(), func(r *v1alpha1.Rollout) {
		r.Spec.Steps[0].Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "leads", ChangeAuthor: v1alpha1.ChangeAuthorExcluded}}
	}))

	s.MustKubectl(framework.Alice, "", "patch", "configmap/shop", "-p", `{"data": {"CONTENT": "new"}}`)
	if r := s.Await("the request", framework.InState(v1alpha1.ReasonWaitingForApproval)); r.Status.Release.ChangedBy != "alice" {
		t.Fatalf("the author is %q, want alice", r.Status.Release.ChangedBy)
	}
	if out := s.Weir(1, framework.Alice, "approve", framework.Name, "leads"); !strings.Contains(out, "the author of the change") {
		t.Errorf("the refusal has another reason: %s", out)
	}
	s.Weir(0, framework.Bob, "approve", framework.Name, "leads")
	s.Await("the promotion", framework.Promoted(3))
}
