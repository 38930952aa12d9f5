package release

import (
	"context"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestDeletion checks that deleting the Rollout at any stage leaves a plain Deployment that runs stable.
func TestDeletion(t *testing.T) {
	t.Parallel()
	phases := map[string]struct {
		command string
		ready   framework.Condition
	}{
		"idle":         {},
		"progressing":  {ready: framework.AtStep(0)},
		"rolling-back": {command: "abort", ready: framework.InStage(v1alpha1.StageRollingBack)},
		"aborted":      {command: "abort", ready: framework.InStage(v1alpha1.StageAborted)},
		"promoting":    {command: "promote", ready: framework.InStage(v1alpha1.StagePromoting)},
		"adopting":     {command: "promote", ready: framework.InStage(v1alpha1.StageAdopting)},
	}
	for name, phase := range phases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := open(t, "delete-"+name, framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(25)})
			next := f.Follow()
			if phase.ready != nil {
				// Pods that start slowly make each stage last long enough for the deletion to fall into it.
				f.Push("v2", map[string]string{"START_DELAY": "2s"})
			}
			if phase.command != "" {
				f.Await("the first step", framework.AtStep(0))
				f.Weir(0, framework.Admin, phase.command, framework.Name)
			}
			var seen *v1alpha1.Rollout
			if phase.ready != nil {
				seen = next(name, phase.ready)
			}
			f.Delete(&v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)})
			adopting := framework.InStage(v1alpha1.StageAdopting)
			if name == "promoting" { // The handover may have begun before the deletion arrived.
				seen = next("the deletion or the handover", func(r *v1alpha1.Rollout) bool { return r.DeletionTimestamp != nil || adopting(r) })
			}
			promoted := phase.command == "promote" && adopting(seen)
			f.AwaitGone(&v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)})
			f.Must(f.AwaitDeployment(t.Context(), "a plain Deployment", func(d *appsv1.Deployment) bool {
				return !d.Spec.Paused && d.Labels[v1alpha1.RolloutLabel] == "" && *d.Spec.Replicas == 4 && framework.RolledOut(d)
			}))
			f.TrafficRestored()
			d, err := f.Deployment(t.Context())
			f.Must(err)
			version := strings.TrimPrefix(d.Spec.Template.Spec.Containers[0].Image, "weir.dev/shop:")
			if version != "v1" && !promoted {
				framework.Unsafe(t, "the Deployment runs %s, which was never promoted", version)
			}
			f.NoneFailed()
		})
	}
}

// TestGitOpsWriters checks that a tool that reapplies its manifests every second, in any style, neither
// changes a weight nor loses its fields. Without mutating policies, the weights must be left out of Git.
func TestGitOpsWriters(t *testing.T) {
	t.Parallel()
	for _, style := range []string{"apply", "server-side", "replace"} {
		t.Run(style, func(t *testing.T) {
			t.Parallel()
			f := open(t, "gitops-"+style, framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed()})
			inGit := manifests(f, "v2", !framework.PausedMode())
			if style == "replace" && framework.PausedMode() {
				// No mutating policy can restore the pause, so the write is rejected.
				err := apply(t.Context(), f, style, inGit)
				if err == nil || !strings.Contains(err.Error(), "spec.paused must stay true") {
					t.Errorf("a write that drops the pause is not refused as it should be: %v", err)
				}
				return
			}
			stop := applyEachSecond(f, style, inGit)
			defer stop()
			r := f.Await("the promotion", framework.Promoted(1))
			stop()
			f.AtRest()
			f.NoneFailed()
			if r.Status.Release.Number != 1 {
				t.Errorf("the GitOps tool made %d releases of one change", r.Status.Release.Number)
			}
		})
	}
	if framework.PausedMode() {
		t.Run("weights", testConflictingWeights)
	}
}

// testConflictingWeights checks that a release ends, and names the tool, if that tool keeps resetting the weights.
func testConflictingWeights(t *testing.T) {
	t.Parallel()
	f := open(t, "gitops-weights", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	stop := applyEachSecond(f, "server-side", manifests(f, "v2", true))
	defer stop()
	r := f.Await("the rollback", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Stage == v1alpha1.StageAborted })
	stop()
	if message := framework.Message(r); !strings.Contains(message, "HTTPRoute/shop") || !strings.Contains(message, "gitops") {
		t.Errorf("the rollback names neither the route nor its writer: %s", message)
	}
	f.NoneFailed()
}

// manifests returns the shop's manifests as stored in Git.
func manifests(f *framework.Fixture, version string, withRoute bool) string {
	f.T.Helper()
	text, err := f.Manifests(version, withRoute)
	f.Must(err)
	return text
}

// applyEachSecond applies the manifests every second, like a GitOps tool, until stop is called.
func applyEachSecond(f *framework.Fixture, style, manifests string) (stop func()) {
	ctx, cancel := context.WithCancel(f.T.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			if err := apply(ctx, f, style, manifests); err != nil && ctx.Err() == nil {
				f.T.Errorf("the GitOps tool cannot %s: %v", style, err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func apply(ctx context.Context, f *framework.Fixture, style, manifests string) error {
	args := map[string][]string{
		"apply":       {"apply", "-f", "-"},
		"server-side": {"apply", "--server-side", "--force-conflicts", "--field-manager=gitops", "-f", "-"},
		"replace":     {"replace", "-f", "-"},
	}[style]
	_, _, err := f.Kubectl(ctx, framework.Admin, manifests, args...)
	if err != nil && strings.Contains(err.Error(), "object has been modified") {
		return nil // The caller retries in a second.
	}
	return err
}

// TestIntegerPDBAndDrain checks that no request fails while a drain evicts all stable pods during a step.
func TestIntegerPDBAndDrain(t *testing.T) {
	t.Parallel()
	f := open(t, "drain", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: waiting(50)})
	f.Create(&policyv1.PodDisruptionBudget{
		ObjectMeta: f.Meta(framework.Name),
		Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable: ptr.To(intstr.FromInt32(3)),
			Selector:     &metav1.LabelSelector{MatchLabels: framework.Labels()},
		},
	})
	f.Push("v2", nil)
	r := f.Await("the first step", framework.AtStep(0))
	for _, pod := range f.PodsOf(r.Status.Stable.Revision) {
		f.Eventually("an eviction to be allowed", func(ctx context.Context) error {
			return f.Admin.SubResource("eviction").Create(ctx, &pod, &policyv1.Eviction{
				ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
			})
		})
	}
	f.Eventually("stable to have four ready pods again", func(context.Context) error {
		ready := 0
		for _, p := range f.PodsOf(r.Status.Stable.Revision) {
			for _, c := range p.Status.Conditions {
				if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
					ready++
				}
			}
		}
		return framework.Expect(ready == 4, "it has %d", ready)
	})
	f.Weir(0, framework.Admin, "promote", framework.Name)
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	f.NoneFailed()
}

func TestRecreateIsRefused(t *testing.T) {
	t.Parallel()
	f := openWithoutRollout(t, "recreate", framework.ShopOptions{Native: true, Deployment: func(d *appsv1.Deployment) {
		d.Spec.Strategy = appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType}
	}})
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{Steps: timed()}))
	r := f.Await("the refusal", framework.InState(v1alpha1.ReasonUnsupported))
	kstatusIs(f, r, kstatus.InProgressStatus)
	if message := framework.Message(r); !strings.Contains(message, "Recreate") || !strings.Contains(message, "RollingUpdate") {
		t.Errorf("the message does not name the value and the remedy: %q", message)
	}
	f.NoneFailed()
}

// TestTwoRollouts checks that the older of two Rollouts manages a workload, and that the newer one only
// reports the conflict.
func TestTwoRollouts(t *testing.T) {
	t.Parallel()
	f := open(t, "two", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: timed()})
	second := &v1alpha1.Rollout{
		ObjectMeta: f.Meta("second"),
		Spec:       v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: "Deployment", Name: framework.Name}},
	}
	f.Create(second)
	f.Eventually("the second to be refused", func(ctx context.Context) error {
		if err := f.Admin.Get(ctx, f.Key("second"), second); err != nil {
			return err
		}
		message := framework.Message(second)
		return framework.Expect(framework.State(second) == v1alpha1.ReasonInvalidSpec && strings.Contains(message, `"`+framework.Name+`"`), "%s: %s", framework.State(second), message)
	})
	f.Push("v2", nil)
	f.Await("the promotion by the first", framework.Promoted(1))
	f.AtRest()
	f.NoneFailed()
}
