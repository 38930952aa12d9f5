package outages

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// A release ends for what its version did, and for nothing that any pod would show.

// open opens a shop with a Rollout. A test that fails says how things stood.
func open(t *testing.T, namespace string, shop framework.ShopOptions, spec v1alpha1.RolloutSpec) *framework.Shop {
	t.Helper()
	s, err := environment.NewShop(t.Context(), namespace, shop)
	must(t, err)
	s.EndWith(t)
	spec.Traffic = framework.RouteRefs()
	must(t, s.CreateRollout(t.Context(), spec))
	return s
}

// push changes the pods of a shop.
func push(t *testing.T, s *framework.Shop, change func(*corev1.PodSpec)) {
	t.Helper()
	must(t, s.EditDeployment(t.Context(), func(d *appsv1.Deployment) {
		version(&d.Spec.Template.Spec.Containers[0], "v2")
		change(&d.Spec.Template.Spec)
	}))
}

// await waits for a state of a shop's Rollout.
func await(t *testing.T, s *framework.Shop, what string, ok framework.Condition) *v1alpha1.Rollout {
	t.Helper()
	r, err := s.AwaitRollout(t.Context(), what, reached, ok)
	must(t, err)
	return r
}

// TestRestartsAtStart: an app that starts at the third try, as where its database or its
// sidecar is up later, is released like any other.
func TestRestartsAtStart(t *testing.T) {
	t.Parallel()
	sandbox, err := framework.Binary("sandbox")
	must(t, err)
	s := open(t, "restarts", framework.ShopOptions{Replicas: 2, Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].Command = []string{"sh", "-c",
			`n=$(cat n 2>/dev/null || echo 0); echo $((n+1)) > n; [ $n -ge 2 ] || exit 1; exec ` + sandbox + ` shop`}
	}}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "2s"), framework.Hold(100, "1s")}})
	push(t, s, func(*corev1.PodSpec) {})
	await(t, s, "the promotion of a version that starts as stable does", framework.Promoted(1))
}

// TestDrainedNodes: the only pod of a canary is taken away again and again, as when all
// nodes are upgraded.
func TestDrainedNodes(t *testing.T) {
	t.Parallel()
	s := open(t, "drained", framework.ShopOptions{Replicas: 2}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1h"), framework.Hold(100, "1s")}})
	push(t, s, func(*corev1.PodSpec) {})
	for range 4 {
		r := await(t, s, "the canary to serve", framework.AtStep(0))
		pods, err := s.Pods(t.Context(), r.Status.Canary.Revision)
		must(t, err)
		for i := range pods {
			must(t, s.Admin.Delete(t.Context(), &pods[i]))
		}
		framework.Eventually(t, reached, "the next pod of the canary", func(ctx context.Context) error {
			next, err := s.Pods(ctx, r.Status.Canary.Revision)
			if err == nil && len(next) == 0 {
				err = errors.New("there is none")
			}
			return err
		})
	}
	await(t, s, "the canary to serve again", framework.AtStep(0))
	_, _, err := s.CLI(t.Context(), framework.Admin, "promote", framework.Name)
	must(t, err)
	await(t, s, "the promotion of a version that did nothing wrong", framework.Promoted(1))
}

// TestOwnDeadline: a workload that says how long its pods may take has that time.
func TestOwnDeadline(t *testing.T) {
	t.Parallel()
	s := open(t, "deadline", framework.ShopOptions{Replicas: 2, Deployment: func(d *appsv1.Deployment) {
		d.Spec.ProgressDeadlineSeconds, d.Spec.MinReadySeconds = ptr.To[int32](1800), 2
	}}, v1alpha1.RolloutSpec{})
	push(t, s, func(p *corev1.PodSpec) {
		p.Containers[0].Env = append(p.Containers[0].Env, corev1.EnvVar{Name: "READY", Value: "false"})
	})
	r := await(t, s, "a canary that is not ready", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Deadline != nil && r.Status.Canary.Replicas > 0
	})
	if given := r.Status.Release.Deadline.Sub(r.Status.Release.StartTime.Time).Round(time.Minute); given < 30*time.Minute {
		t.Errorf("the pods have %s to start, and the workload gives them 30 minutes", given)
	}
}

// TestPodsRefused: a version whose pods can never be there fails at its deadline, and the
// message says why.
func TestPodsRefused(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change func(*corev1.PodSpec)
		says   string
	}{
		"account": {func(p *corev1.PodSpec) { p.ServiceAccountName = "not-there" }, `"not-there" not found`},
		"node":    {func(p *corev1.PodSpec) { p.NodeSelector = map[string]string{"disk": "gold"} }, "node affinity/selector"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := open(t, "refused-"+name, framework.ShopOptions{Replicas: 2}, v1alpha1.RolloutSpec{ProgressDeadline: "25s"})
			push(t, s, tc.change)
			r := await(t, s, "the end of what can never start", framework.RolledBack(1))
			if !strings.Contains(r.Status.Release.Message, tc.says) {
				t.Errorf("the message does not say %q: %s", tc.says, r.Status.Release.Message)
			}
		})
	}
}
