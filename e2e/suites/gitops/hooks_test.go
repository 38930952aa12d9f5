package gitops

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/sync/common"
	helmcommon "helm.sh/helm/v4/pkg/chart/common"
	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// migration is a hook that must not run unless its version was promoted.
const migration = `
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate-{{ .Values.image.tag }}
  annotations: {helm.sh/hook: post-upgrade, argocd.argoproj.io/hook: PostSync}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: weir.dev/shop:v1, command: ["true"]}]
`

// requireOneApproval sets the values of a release that waits for one approval and for nothing else.
func (h *helm) requireOneApproval() {
	h.set("{autoscaling: {enabled: false}, replicaCount: 1, rollout: {steps: [{weight: 100, gates: {approvals: [{name: test}]}}]}}")
	delete(h.values["rollout"].(map[string]any), "analysis")
}

// errRunning is the result of a push that has not ended.
var errRunning = errors.New("the push has not ended")

// A push applies the chart as a particular tool would. It returns a function that polls for the result.
type push func(*helm) (result func() error)

func byHelm(h *helm) func() error {
	done, result := make(chan error, 1), errRunning
	go func() { done <- h.upgrade() }()
	return func() error {
		select {
		case result = <-done:
		default:
		}
		return result
	}
}

func byArgoCD(h *helm) func() error {
	return h.startSync(func(common.SyncPhase, int, bool) error { return nil })
}

// addTemplate adds text to a template of the chart, which need not exist yet.
func (h *helm) addTemplate(name, text string) {
	name = "templates/" + name
	if i := slices.IndexFunc(h.chart.Templates, func(f *helmcommon.File) bool { return f.Name == name }); i >= 0 {
		h.chart.Templates[i].Data = append(h.chart.Templates[i].Data, text...)
		return
	}
	h.chart.Templates = append(h.chart.Templates, &helmcommon.File{Name: name, Data: []byte(text)})
}

// hookRan reports whether the migration of a version was started.
func (h *helm) hookRan(version string) bool {
	h.T.Helper()
	err := h.Admin.Get(h.T.Context(), h.Key("migrate-"+version), &batchv1.Job{})
	if !apierrors.IsNotFound(err) {
		h.Must(err)
	}
	return err == nil
}

// staysPending checks that a push stays pending for a while and does not run its hook.
func (h *helm) staysPending(when, version string, result func() error) {
	h.T.Helper()
	for until := time.Now().Add(3 * time.Second); time.Now().Before(until); time.Sleep(100 * time.Millisecond) {
		if err, ran := result(), h.hookRan(version); !errors.Is(err, errRunning) || ran {
			h.T.Fatalf("%s, the push of %s has the result %v, and its hook ran: %t", when, version, err, ran)
		}
	}
}

// awaitPush waits for the end of a push, and checks its result and its hook.
func (h *helm) awaitPush(version string, result func() error, promoted bool) {
	h.T.Helper()
	var err error
	h.Eventually("the push of "+version+" to end", func(context.Context) error {
		err = result()
		return framework.Expect(!errors.Is(err, errRunning), "%v", err)
	})
	if ran := h.hookRan(version); (err == nil) != promoted || ran != promoted || errors.Is(err, context.DeadlineExceeded) {
		h.T.Fatalf("%s was promoted: %t. Its push has the result %v, and its hook ran: %t", version, promoted, err, ran)
	}
}

// TestHooks checks that a post-upgrade or PostSync hook runs only after the promotion, even if Weir is slow to
// see the push, and never after a rollback. It is not parallel, because it pauses the controller.
func TestHooks(t *testing.T) {
	example, err := os.ReadFile("../../../docs/examples/22-hook-after-promotion.yaml")
	framework.Must(t, err)
	cases := map[string]struct {
		push  push
		setUp func(*helm)
	}{
		"helm": {byHelm, func(h *helm) {
			h.mode = waiting
			h.addTemplate("rollout.yaml", "  "+strings.ReplaceAll(snippet(h.T, "syncID: {{"), "\nsyncID", "\n  syncID"))
		}},
		"argocd": {byArgoCD, func(h *helm) { h.set("rollout: {readyWhen: Promoted}") }},
		"waiting": {byHelm, func(h *helm) {
			_, hook, _ := strings.Cut(string(example), "---\n") // The chart has a Rollout already.
			h.addTemplate("wait.yaml", strings.ReplaceAll(hook, "web", framework.Name))
		}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			h := newHelm(t, "hooks-"+name, plain)
			h.requireOneApproval()
			h.addTemplate("migration.yaml", migration)
			tc.setUp(h)
			h.Must(h.install())
			h.Await("the first version", framework.InState(v1alpha1.ReasonStable))
			pushUnseen := func(version string) func() error {
				t.Helper()
				resume := h.Suspend("pause", "resume", framework.ControllerName)
				defer resume()
				h.set(good(version))
				result := tc.push(h)
				h.staysPending("before Weir has seen it", version, result)
				return result
			}
			awaitQuestion := func(release int64, result func() error) {
				t.Helper()
				h.Eventually("the approval request", func(ctx context.Context) error {
					_ = result() // A sync advances only when it is polled.
					r, err := h.Rollout(ctx)
					if err != nil {
						return err
					}
					return framework.Expect(r.Status.Release.Number == release && framework.State(r) == v1alpha1.ReasonWaitingForApproval, "%s", framework.Describe(r))
				})
			}

			result := pushUnseen("v2")
			awaitQuestion(1, result)
			h.staysPending("during the release", "v2", result)
			h.promote(1)
			h.awaitPush("v2", result, true)

			h.set(good("v3"))
			result = tc.push(h)
			awaitQuestion(2, result)
			h.Abort()
			h.awaitPush("v3", result, false)

			// Argo CD fails a sync if the Rollout is still degraded after the wave.
			if h.set(good("v4")); name == "argocd" {
				result = h.startSync(h.afterWave)
			} else {
				result = pushUnseen("v4")
			}
			awaitQuestion(3, result)
			h.promote(3)
			h.awaitPush("v4", result, true)
		})
	}
}

// TestKubectlWait checks that with readyWhen Promoted, kubectl wait sees Reconciling during a release,
// Stalled after a rollback and Ready only after a promotion. Released works with either setting.
func TestKubectlWait(t *testing.T) {
	t.Parallel()
	h := newHelm(t, "kubectl-wait", plain)
	h.requireOneApproval()
	h.Must(h.install())
	h.Await("the first version", framework.InState(v1alpha1.ReasonStable))
	check := func(when v1alpha1.ReadyWhen, want ...string) {
		t.Helper()
		h.MustKubectl(framework.Admin, "", "patch", "rollout.weir.dev", framework.Name, "--type=merge", "-p", fmt.Sprintf(`{"spec":{"readyWhen":%q}}`, when))
		r := h.Await("Weir to see the setting", func(r *v1alpha1.Rollout) bool {
			ready := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady)
			return ready.ObservedGeneration == r.Generation && ready.Reason != v1alpha1.ReasonReleasing
		})
		var got []string
		for _, condition := range []string{"Ready", "Reconciling", "Stalled", "Released"} {
			if _, _, err := h.Kubectl(t.Context(), framework.Admin, "", "wait", "-n", h.Namespace, "--timeout=0", "--for=condition="+condition, "rollout.weir.dev/"+framework.Name); err == nil {
				got = append(got, condition)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("in the state %s with readyWhen %s, kubectl wait succeeds for %v, want %v", framework.State(r), when, got, want)
		}
	}
	h.apply("a new version", good("v2"))
	h.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	check(v1alpha1.ReadyWhenStarted, "Ready")
	check(v1alpha1.ReadyWhenPromoted, "Reconciling")
	h.Abort()
	check(v1alpha1.ReadyWhenStarted)
	check(v1alpha1.ReadyWhenPromoted, "Stalled")
	h.apply("a fix", good("v3"))
	h.promote(2)
	check(v1alpha1.ReadyWhenStarted, "Ready", "Released")
	check(v1alpha1.ReadyWhenPromoted, "Ready", "Released")
}

// TestKustomizeSetsSyncID checks that the manual's replacement copies the image into the Rollout.
func TestKustomizeSetsSyncID(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"kustomization.yaml": "resources: [web.yaml]\nimages: [{name: shop, newTag: v2}]\n" + snippet(t, "replacements:"),
		"web.yaml": `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {template: {spec: {containers: [{name: web, image: "shop:v1"}]}}}}
---
{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web}, spec: {readyWhen: Promoted}}`,
	} {
		framework.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	out, _, err := environment.Kubectl(t.Context(), framework.Admin, "", "kustomize", dir)
	if err != nil || !strings.Contains(out, "syncID: shop:v2") {
		t.Errorf("got %v and:\n%s", err, out)
	}
}
