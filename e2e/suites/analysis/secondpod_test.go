package analysis

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestSecondPod checks that when the only canary pod fails a few requests, a second pod decides whether
// the version is to blame.
func TestSecondPod(t *testing.T) {
	t.Parallel()
	t.Run("BadVersion", func(t *testing.T) {
		t.Parallel()
		f, n := releaseToTwoPods(t, "bad-version", "0.025")
		expectFailedMetric(f, f.Await("the rollback", framework.RolledBack(n)), "errors")
	})
	t.Run("BadNode", func(t *testing.T) {
		t.Parallel()
		f, n := releaseToTwoPods(t, "bad-node", "0")
		f.Await("the second pod to clear the version", func(r *v1alpha1.Rollout) bool {
			return framework.ReleaseAtStep(n, 0)(r) && r.Status.Analysis.Verdict != v1alpha1.VerdictFail && !strings.Contains(r.Status.WaitingFor, "second")
		})
		f.Weir(0, framework.Admin, "promote", framework.Name)
		f.Await("the promotion", framework.Promoted(n))
	})
}

// releaseToTwoPods releases a version whose first pod fails 2.5% of its requests. Later pods
// fail the given share. Each pod reads its share from a ConfigMap, and cannot start without it.
func releaseToTwoPods(t *testing.T, namespace, later string) (*framework.Fixture, int64) {
	t.Helper()
	const n = 1
	version := versionOf(n)
	f := open(t, namespace, rate/4, "", holdAt(20), errorRate("")) // A higher weight begins with two pods.
	errors := func(share string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: f.Meta(version), Data: map[string]string{"ERROR_RATE": share}}
	}
	f.Create(errors("0.025"))
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		c := &d.Spec.Template.Spec.Containers[0]
		c.Env = []corev1.EnvVar{{Name: "VERSION", Value: version}, {Name: "EVEN", Value: "true"}}
		c.EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: version}}}}
	}))
	f.Await("the first step", framework.ReleaseAtStep(n, 0))
	f.Delete(errors("")) // The failure takes hundreds of requests to the canary.
	f.Await("the request for a second pod", func(r *v1alpha1.Rollout) bool {
		return framework.ReleaseAtStep(n, 0)(r) && r.Status.Release.SecondPodAt != nil
	})
	expectWhy(f, "a second canary pod", "% bad (")
	f.Create(errors(later))
	return f, n
}

// expectWhy checks the output of kubectl weir why.
func expectWhy(f *framework.Fixture, parts ...string) {
	f.T.Helper()
	out := f.Weir(0, framework.Admin, "why", framework.Name, "--details")
	for _, text := range parts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			f.T.Errorf("why does not say %q:\n%s", text, out)
		}
	}
}
