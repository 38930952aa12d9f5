package configmaps

import (
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// runHook replaces ConfigMap shop as Helm does before an upgrade.
func (s *shop) runHook(content string) {
	s.T.Helper()
	source := &corev1.ConfigMap{ObjectMeta: s.Meta(framework.Name), Data: map[string]string{"CONTENT": content}}
	source.Annotations = map[string]string{"helm.sh/hook": "pre-install,pre-upgrade"}
	s.Delete(source.DeepCopy())
	s.Create(source)
}

// TestHalfAPush writes what Helm does for a chart whose ConfigMap is a hook: an upgrade that stops after the
// hook, one that completes, a rollback, and an upgrade that changes only the ConfigMap.
func TestHalfAPush(t *testing.T) {
	t.Parallel()
	s, waits := open(t, "half"), framework.Mentions("New content of ConfigMap shop waits")
	s.runHook("new")
	if r := s.Await("the content to wait", waits); framework.State(r) != v1alpha1.ReasonHeld || r.Status.Release.Number != 1 {
		t.Fatalf("want Held after release 1, but at release %d %s", r.Status.Release.Number, framework.Describe(r))
	}
	s.Scale(3)
	s.AwaitVersions("old", "old", "old")
	s.Scale(2)

	s.setChecksum("new")
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.AwaitVersions("old", "old", "new")

	s.editTemplate(func(template *corev1.PodTemplateSpec) { delete(template.Annotations, "checksum/config") })
	s.Await("the content to wait again", func(r *v1alpha1.Rollout) bool { return waits(r) && framework.State(r) == v1alpha1.ReasonHeld })
	s.expectLast(2)
	s.AwaitVersions("old", "old")

	why := s.Weir(0, framework.Admin, "why", framework.Name)
	command := regexp.MustCompile(`'kubectl (annotate [^']+)'`).FindStringSubmatch(why)
	if command == nil {
		t.Fatalf("why does not say how to release the content:\n%s", why)
	}
	t.Log(why)
	s.EndStep(0)
	s.MustKubectl(framework.Admin, "", strings.Fields(command[1])...)
	s.Await("the promotion", framework.Promoted(3))
	s.AwaitVersions("new", "new")
}

// TestEditWaitsForChecksum writes the ConfigMap of a push whose Deployment is refused, and then one in the other order.
func TestEditWaitsForChecksum(t *testing.T) {
	t.Parallel()
	s := deploy(t, "refused", v1alpha1.KindDeployment)
	s.setChecksum("old")
	s.AwaitDeploymentNamed(framework.Name)
	s.manage()
	s.awaitOptIn()
	s.setKey("CONTENT", "new")
	s.Await("the content to wait", framework.Mentions("checksum/config"))
	s.expectLast(1)

	s.setKey("CONTENT", "old")
	s.setChecksum("newer")
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.setKey("CONTENT", "newer")
	s.AwaitVersions("old", "old", "newer")
}

// TestOnlyTemplateIsReverted reverts only the Deployment of a failed push. Its checksum shows that the content is not its own.
func TestOnlyTemplateIsReverted(t *testing.T) {
	t.Parallel()
	s := deploy(t, "template-revert", v1alpha1.KindDeployment)
	s.setChecksum("old")
	s.AwaitDeploymentNamed(framework.Name)
	s.manage()
	s.awaitOptIn()
	s.setKey("CONTENT", "new")
	s.setChecksum("new")
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.Abort()
	s.setChecksum("old")
	s.Await("the content to wait", framework.Mentions("checksum/config"))
	s.expectLast(2)
}

// TestHalfARevert reverts only the ConfigMap of a failed push.
func TestHalfARevert(t *testing.T) {
	t.Parallel()
	s := open(t, "half-revert")
	s.setKey("CONTENT", "new")
	s.editTemplate(func(template *corev1.PodTemplateSpec) { template.Spec.Containers[0].Image = "weir.dev/shop:v2" })
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.Abort()
	s.setKey("CONTENT", "old")
	s.Await("the content to wait", framework.Mentions("still has the version that has failed. Revert the pod template too"))
	s.expectLast(2)
}
