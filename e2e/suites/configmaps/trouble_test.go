package configmaps

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestCannotCopy makes new copies impossible during a release. That release can still be rolled back.
// The next version waits, with the cause in the message, and begins by itself after the repair.
func TestCannotCopy(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		cause, repair func(*shop)
		message       string
	}{
		"missing": {
			cause:   func(s *shop) { s.Delete(&corev1.ConfigMap{ObjectMeta: s.Meta(framework.Name)}) },
			repair:  func(s *shop) { s.createConfig(framework.Name, "CONTENT", "new") },
			message: "does not exist",
		},
		"quota": {
			cause: func(s *shop) {
				s.MustKubectl(framework.Admin, "", "create", "quota", "few", "--hard=configmaps=1")
				s.Eventually("the quota to be enforced", func(ctx context.Context) error {
					err := s.Admin.Create(ctx, &corev1.ConfigMap{ObjectMeta: s.Meta("probe")}, client.DryRunAll)
					return framework.Expect(err != nil && strings.Contains(err.Error(), "exceeded quota"), "got %v", err)
				})
				s.setKey("CONTENT", "new")
			},
			repair:  func(s *shop) { s.Delete(&corev1.ResourceQuota{ObjectMeta: s.Meta("few")}) },
			message: "quota",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := open(t, name)
			s.push("bad")
			s.Await("the step", framework.ReleaseAtStep(2, 0))
			tc.cause(s)
			s.Consistently("the release to go on", pastQuiet, framework.ReleaseAtStep(2, 0))
			s.Weir(0, framework.Admin, "abort", framework.Name)
			s.AwaitVersions("old", "old")
			s.replacePods()
			s.AwaitVersions("old", "old")

			s.Await("the cause", framework.Mentions(`ConfigMap "shop"`, tc.message))
			s.setChecksum("new")
			if out := s.Weir(4, framework.Admin, "status", framework.Name, "--wait", "--timeout=5s"); !strings.Contains(out, tc.message) {
				t.Errorf("a pipeline does not learn the cause: %s", out)
			}
			r := s.Await("the cause to stay", framework.Mentions(`ConfigMap "shop"`, tc.message))
			if framework.State(r) != v1alpha1.ReasonHeld || r.Status.Release.Number != 2 {
				t.Errorf("want Held after release 2, but at release %d %s", r.Status.Release.Number, framework.Describe(r))
			}
			s.EndStep(0)
			tc.repair(s)
			s.Await("the promotion", framework.Promoted(3))
			s.AwaitVersions("new", "new")
		})
	}
}

// TestLargestConfigMap releases and rolls back a ConfigMap that has no room for another byte.
func TestLargestConfigMap(t *testing.T) {
	t.Parallel()
	s := open(t, "largest")
	source := &corev1.ConfigMap{ObjectMeta: s.Meta(framework.Name)}
	// JSON takes six bytes for each of these characters.
	source.Data = map[string]string{"CONTENT": "bad", "page.xml": strings.Repeat("<", 1<<20-len("bad"))}
	s.Must(s.Admin.Update(t.Context(), source))
	s.Await("the step", framework.ReleaseAtStep(2, 0))
	s.AwaitVersions("old", "old", "bad")
	s.Abort()
	s.replacePods()
	s.AwaitVersions("old", "old")
}

// TestWithoutRedirect checks that no step passes if the policy for pods does not apply.
func TestWithoutRedirect(t *testing.T) {
	t.Parallel()
	s := open(t, "no-redirect")
	s.MustKubectl(framework.Admin, "", "patch", "mutatingadmissionpolicybinding/weir-config-pods", "--type=merge", "-p",
		"spec: {matchResources: {namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [no-redirect]}]}}}")
	d, err := s.Deployment(t.Context())
	s.Must(err)
	s.Eventually("the policy to leave the namespace out", func(ctx context.Context) error {
		template := d.Spec.Template.DeepCopy()
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		pod.Namespace, pod.Name = s.Namespace, "probe"
		if err := s.Admin.Create(ctx, pod, client.DryRunAll); err != nil {
			return err
		}
		name := pod.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name
		return framework.Expect(name == hashed, "a pod gets ConfigMap %s", name)
	})

	stable := s.AllPods()
	s.EndStep(0)
	s.push("new")
	r := s.Await("the cause", framework.Mentions("weir-config-pods"))
	s.Consistently("the step not to pass", pastQuiet, framework.Mentions("weir-config-pods"))
	s.Weir(0, framework.Admin, "abort", framework.Name)
	s.AwaitVersions("old", "old")
	s.Survived(stable, r.Status.Stable.Revision)
}
