package configmaps

import (
	"context"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// adopt returns a shop with a checksum, whose Rollout says nothing about ConfigMaps. Its pods are older than the Rollout.
func adopt(t *testing.T, namespace, kind string) *shop {
	t.Helper()

	s := deploy(t, namespace, kind, func(template *corev1.PodTemplateSpec) { template.Annotations["checksum/config"] = "old" })
	before := s.AllPods()
	s.createRollout(v1alpha1.RolloutSpec{Steps: framework.HeldPods("1")})
	r := s.Await("the stable version", framework.InState(v1alpha1.ReasonStable))
	s.AwaitKept(r.Status.Stable.Revision)

	if r.Status.Release.Number != 0 || !slices.EqualFunc(before, s.AllPods(), func(a, b corev1.Pod) bool { return a.UID == b.UID }) {
		t.Fatalf("the Rollout has started a release or replaced pods: %s", framework.Describe(r))
	}

	return s
}

func forEachKind(t *testing.T, namespace string, test func(*shop)) {
	t.Helper()

	for _, kind := range []string{v1alpha1.KindDeployment, v1alpha1.KindStatefulSet} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(adopt(t, namespace+"-"+strings.ToLower(kind), kind))
		})
	}
}

// awaitCopiesInPods waits until no pod refers to a user's ConfigMap, whose content a restarted container would read.
func (s *shop) awaitCopiesInPods(source string) {
	s.T.Helper()

	s.Eventually("all pods to refer to copies", func(context.Context) error {
		uses := slices.ContainsFunc(s.AllPods(), func(pod corev1.Pod) bool {
			c := &pod.Spec.Containers[0]
			return c.EnvFrom[0].ConfigMapRef.Name == source || c.Env[0].ValueFrom.ConfigMapKeyRef.Name == source
		})

		return framework.Expect(!uses, "a pod refers to ConfigMap %s", source)
	})
	s.Await("the end of the restart", func(r *v1alpha1.Rollout) bool { return r.Status.Release.RestartAt == nil })
}

func isDegraded(r *v1alpha1.Rollout) bool {
	return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionDegraded)
}

// TestKeptChecksum rolls back the very first push, which edits a ConfigMap in place, and then promotes its fix.
func TestKeptChecksum(t *testing.T) {
	t.Parallel()

	forEachKind(t, "checksum", func(s *shop) {
		s.push("bad")
		s.Await("the step", framework.ReleaseAtStep(1, 0))
		s.Abort()
		s.awaitCopiesInPods(framework.Name)
		s.AwaitVersions("old", "old")

		s.replacePods()
		s.AwaitVersions("old", "old")
		if r := s.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack)); isDegraded(r) || framework.Mentions("not restored")(r) {
			s.T.Errorf("nothing is lost, but %s", framework.Describe(r))
		}

		s.EndStep(0)
		s.push("new")
		s.Await("the promotion", framework.Promoted(2))
		s.AwaitVersions("new", "new")

		// Without the Rollout, the pods stay, and new ones get the user's ConfigMap.
		pods := s.AllPods()
		s.Delete(&v1alpha1.Rollout{ObjectMeta: s.Meta(framework.Name)})
		s.AwaitGone(&v1alpha1.ConfigIndex{ObjectMeta: s.Meta(v1alpha1.ConfigIndexName)})
		s.Get(pods[0].Spec.Containers[0].Env[0].ValueFrom.ConfigMapKeyRef.Name, &corev1.ConfigMap{})
		s.setKey("CONTENT", "plain")
		s.Delete(&pods[0])
		s.AwaitVersions("new", "plain")
	})
}

// TestKeptHashedName prunes the stable version's ConfigMap in the very first push.
func TestKeptHashedName(t *testing.T) {
	t.Parallel()

	forEachKind(t, "pruned", func(s *shop) {
		const next = "shop-env-c6f8g2d5bk"
		s.createConfig(next, "EXTRA", "-extra")
		s.editTemplate(func(template *corev1.PodTemplateSpec) {
			template.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name = next
		})
		s.Delete(&corev1.ConfigMap{ObjectMeta: s.Meta(hashed)})
		s.Await("the step", framework.ReleaseAtStep(1, 0))
		s.Abort()
		s.awaitCopiesInPods(hashed)

		s.replacePods()
		s.AwaitVersions("old", "old")
		if r := s.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack)); isDegraded(r) {
			s.T.Errorf("nothing is lost, but %s", framework.Describe(r))
		}
	})
}

// TestLostSecret prunes a Secret, which Weir can neither keep nor read.
func TestLostSecret(t *testing.T) {
	t.Parallel()

	s := adopt(t, "secret", v1alpha1.KindDeployment)
	old := &corev1.Secret{ObjectMeta: s.Meta(framework.Name), StringData: map[string]string{"PASSWORD": ""}}
	s.Create(&corev1.Secret{ObjectMeta: s.Meta("shop-next"), StringData: old.StringData})
	s.editTemplate(func(template *corev1.PodTemplateSpec) {
		template.Spec.Containers[0].EnvFrom[1].SecretRef.Name = "shop-next"
	})
	if r := s.Await("the step", framework.ReleaseAtStep(1, 0)); isDegraded(r) {
		t.Errorf("the Secret still exists, but %s", framework.Describe(r))
	}

	s.Delete(old.DeepCopy())
	s.Await("the loss", isDegraded)
	s.Abort()
	why := s.Weir(0, framework.Admin, "why", framework.Name)
	if flat := strings.Join(strings.Fields(why), " "); strings.Contains(flat, "Not affected") || !strings.Contains(flat, "Secret shop, which is gone. Create it again") {
		t.Errorf("why does not name the Secret and the remedy:\n%s", why)
	}

	s.Create(old)
	s.Await("the recovery", func(r *v1alpha1.Rollout) bool { return !isDegraded(r) })

	controller, err := s.Client(framework.Weir, client.Options{Scheme: framework.Scheme()})
	s.Must(err)
	if err := controller.Create(t.Context(), &corev1.Secret{ObjectMeta: s.Meta("own")}); !apierrors.IsForbidden(err) {
		t.Errorf("the controller may create a Secret: %v", err)
	}
	if err := controller.Get(t.Context(), s.Key(framework.Name), &corev1.Secret{}); !apierrors.IsForbidden(err) {
		t.Errorf("the controller may read a Secret: %v", err)
	}
}

// TestKeptWhileDown pushes and loses all pods while the controller does not run.
func TestKeptWhileDown(t *testing.T) { //nolint:paralleltest // It stops the controller.
	s := adopt(t, "kept-down", v1alpha1.KindDeployment)
	defer s.Suspend("stop", "start", framework.ControllerName)()

	s.push("bad")
	s.Delete(&corev1.ConfigMap{ObjectMeta: s.Meta(hashed)})
	s.replacePods()
	s.AwaitVersions("old", "old")
}
