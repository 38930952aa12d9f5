package sight

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// exitCheckFailed is the exit code of a check that has found a problem.
const exitCheckFailed = 3

// pushUnscraped pushes a version that fails every request, and whose pods have an annotation that keeps Prometheus
// from scraping them.
func pushUnscraped(f *framework.Fixture, annotation, value string) {
	f.T.Helper()

	f.MarkFaulty("v2")
	f.Must(f.EditDeployment(f.T.Context(), func(d *appsv1.Deployment) {
		d.Spec.Template.Annotations[annotation] = value
		d.Spec.Template.Spec.Containers[0].Image = "weir.dev/shop:v2"
		d.Spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "VERSION", Value: "v2"}, {Name: "ERROR_RATE", Value: "1"}}
	}))
}

// isShielded is true for a canary that is at its first step, and has lost its traffic because it is not scraped.
func isShielded(r *v1alpha1.Rollout) bool {
	st := &r.Status

	return st.Release.StepIndex == 0 && st.Release.UnseenSince != nil && st.Exposure.Accepted == "0%"
}

func TestUnscrapedVersion(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct{ annotation, broken, fixed, cause string }{
		"no-target":      {annotation: "prometheus.io/scrape", broken: "false", fixed: "true", cause: "has no target"},
		"failing-scrape": {annotation: "prometheus.io/path", broken: "/healthz", fixed: "/metrics", cause: "up is 0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := open(t, name)

			pushUnscraped(f, tc.annotation, tc.broken)
			exposed := f.Await("the first step", framework.ReleaseAtStep(1, 0)).Status.Release.VerifiedAt
			r := f.Await("the canary to lose its traffic or its first step", func(r *v1alpha1.Rollout) bool {
				return isShielded(r) || r.Status.Release.StepIndex > 0
			})
			if !isShielded(r) {
				t.Fatalf("an unscraped version has passed its first step: %s", framework.Describe(r))
			}
			t.Logf("the canary lost its traffic after %s", time.Since(exposed.Time))

			f.AwaitEvent("CanaryUnseen", tc.cause)
			f.Await("a call for people", framework.InState(v1alpha1.ReasonHeld))
			quiet := time.Now()
			f.Consistently("the canary has no traffic", time.Minute, isShielded)
			f.NoneFailedSince(quiet)

			why := f.Weir(0, framework.Admin, "why", framework.Name)
			check := f.Weir(exitCheckFailed, framework.Admin, "check", framework.Name, "--prometheus", f.PrometheusURL)
			t.Logf("why:\n%s\ncheck:\n%s", why, check)
			if !strings.Contains(why, "Weir cannot see the new version") || !strings.Contains(check, "canary") {
				t.Error("why and check do not both name the canary's scrapes")
			}

			// Once Weir sees the version, it judges it without a person.
			for _, pod := range f.PodsOf(r.Status.Canary.Revision) {
				f.MustKubectl(framework.Admin, "", "annotate", "--overwrite", "pod", pod.Name, tc.annotation+"="+tc.fixed)
			}
			f.Await("the rollback", framework.RolledBack(1))
		})
	}
}

func TestUnscrapedBlueGreen(t *testing.T) {
	t.Parallel()
	f := open(t, "blue-green")
	f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) {
		r.Spec.Steps = []v1alpha1.Step{{Replicas: new(intstr.FromString("100%")), Gates: &v1alpha1.Gates{Hold: "1s"}}, framework.Hold(100, "1m")}
	}))
	f.AwaitObserved()

	pushUnscraped(f, "prometheus.io/scrape", "false")
	r := f.Await("the warning or the switch", func(r *v1alpha1.Rollout) bool { return isShielded(r) || r.Status.Release.StepIndex > 0 })
	if !isShielded(r) {
		t.Fatalf("Weir has switched to an unscraped version: %s", framework.Describe(r))
	}

	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		d.Spec.Template.Annotations["prometheus.io/scrape"] = "true"
		d.Spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "VERSION", Value: "v3"}}
	}))
	f.Await("the promotion of the fix", framework.Promoted(2))
	f.NoneFailed()
}
