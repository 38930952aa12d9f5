package analysis

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestSecondPod: when the only canary pod fails a few requests, a second pod decides whether the
// version is to blame.
func TestSecondPod(t *testing.T) {
	t.Parallel()
	t.Run("BadVersion", func(t *testing.T) {
		t.Parallel()
		s, n := releaseToTwoPods(t, "bad-version", "0.025")
		r, err := s.AwaitRollout(t.Context(), "the rollback", 2*timeout, framework.RolledBack(n))
		must(t, err)
		s.blames(r, "errors")
	})
	t.Run("BadNode", func(t *testing.T) {
		t.Parallel()
		s, n := releaseToTwoPods(t, "bad-node", "0")
		_, err := s.AwaitRollout(t.Context(), "the second pod to clear the version", 2*timeout, func(r *v1alpha1.Rollout) bool {
			return atFirstStep(n)(r) && r.Status.Analysis.Verdict != v1alpha1.VerdictFail && !strings.Contains(r.Status.WaitingFor, "second")
		})
		must(t, err)
		_, _, err = s.CLI(t.Context(), framework.Admin, "promote", framework.Name)
		must(t, err)
		_, err = s.AwaitRollout(t.Context(), "the promotion", 2*timeout, framework.Promoted(n))
		must(t, err)
	})
}

// releaseToTwoPods releases a version whose first pod fails 2.5% of its requests. Later pods
// fail the given share. Each pod reads its share from a ConfigMap, and cannot start without it.
func releaseToTwoPods(t *testing.T, namespace, later string) (*scene, int64) {
	t.Helper()
	const n = 1
	version := versionOf(n)
	s := open(t, namespace, service{rate: rate / 4, past: past / 3}, v1alpha1.RolloutSpec{
		Analysis: template(t, namespace, errorRate("")),
		Steps:    []v1alpha1.Step{framework.Hold(25, "1h"), framework.Weight(100)},
	})
	s.measure()
	ctx := s.t.Context()
	errors := func(share string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: version}, Data: map[string]string{"ERROR_RATE": share}}
	}
	must(s.t, s.Admin.Create(ctx, errors("0.025")))
	must(s.t, s.EditDeployment(ctx, func(d *appsv1.Deployment) {
		c := &d.Spec.Template.Spec.Containers[0]
		c.Env = []corev1.EnvVar{{Name: "VERSION", Value: version}, {Name: "EVEN", Value: "true"}}
		c.EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: version}}}}
	}))
	s.await("the first step", atFirstStep(n))
	must(s.t, s.Admin.Delete(ctx, errors(""))) // The failure takes hundreds of requests to the canary.
	s.await("the request for a second pod", func(r *v1alpha1.Rollout) bool {
		return atFirstStep(n)(r) && r.Status.Release.SecondPodAt != nil
	})
	s.whySays("a second canary pod", "% bad (")
	must(s.t, s.Admin.Create(ctx, errors(later)))
	return s, n
}

// whySays checks the output of kubectl weir why.
func (s *scene) whySays(parts ...string) {
	s.t.Helper()
	out, _, err := s.CLI(s.t.Context(), framework.Admin, "why", framework.Name)
	must(s.t, err)
	s.t.Log(out)
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), part) {
			s.t.Errorf("why does not say %q", part)
		}
	}
}
