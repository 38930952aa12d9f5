package outages

import (
	"context"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// These tests check that a release fails only for faults of the new version.

// push pushes v2 and applies change to its pod spec.
func push(f *framework.Fixture, change func(*corev1.PodSpec)) {
	f.T.Helper()
	f.Must(f.EditDeployment(f.T.Context(), func(d *appsv1.Deployment) {
		container := &d.Spec.Template.Spec.Containers[0]
		container.Image, container.Env[0].Value = "weir.dev/shop:v2", "v2"
		change(&d.Spec.Template.Spec)
	}))
}

// TestRestartsAtStart checks that an app is released normally if it starts on the third try, for example
// because its database or sidecar is late.
func TestRestartsAtStart(t *testing.T) {
	t.Parallel()
	sandbox, err := framework.Binary("sandbox")
	framework.Must(t, err)
	f := openIdle(t, "restarts", framework.ShopOptions{Replicas: 2, Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].Command = []string{"sh", "-c",
			`n=$(cat n 2>/dev/null || echo 0); echo $((n+1)) > n; [ $n -ge 2 ] || exit 1; exec ` + sandbox + ` shop`}
	}}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "2s"), framework.Hold(100, "1s")}})
	f.Push("v2", nil)
	f.Await("the promotion of a version that starts as stable does", framework.Promoted(1))
}

// TestDrainedNodes repeatedly removes the only canary pod, as an upgrade of all nodes would.
func TestDrainedNodes(t *testing.T) {
	t.Parallel()
	f := openIdle(t, "drained", framework.ShopOptions{Replicas: 2}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1h"), framework.Hold(100, "1s")}})
	f.Push("v2", nil)
	for range 4 {
		r := f.Await("the canary to serve", framework.AtStep(0))
		pods := f.PodsOf(r.Status.Canary.Revision)
		for i := range pods {
			f.Delete(&pods[i])
		}
		awaitReady(f, r.Status.Canary.Revision, len(pods))
	}
	f.Await("the canary to serve again", framework.AtStep(0))
	f.Weir(0, framework.Admin, "promote", framework.Name)
	f.Await("the promotion of a version that did nothing wrong", framework.Promoted(1))
}

// TestNodesUpgraded deletes all pods of both versions, one after the other. Each version has at
// least two, so no request may be lost.
func TestNodesUpgraded(t *testing.T) {
	t.Parallel()
	f := openShop(t, "nodes-upgraded", framework.ShopOptions{})
	manage(f, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(60)})
	f.Push("v2", nil)
	status := f.Await("the first step", framework.AtStep(0)).Status
	for _, revision := range []string{status.Stable.Revision, status.Canary.Revision} {
		pods := f.PodsOf(revision)
		for i := range pods {
			f.Delete(&pods[i])
			awaitReady(f, revision, len(pods))
		}
	}
	from, to := f.During(0, 2*time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 0.6, from, to)
	f.NoneFailed()
}

// awaitReady waits until a revision has a number of ready pods that are not being deleted.
func awaitReady(f *framework.Fixture, revision string, want int) {
	f.T.Helper()
	f.Eventually("ready pods of revision "+revision, func(context.Context) error {
		ready := 0
		for _, p := range f.PodsOf(revision) {
			for _, c := range p.Status.Conditions {
				if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
					ready++
				}
			}
		}
		return framework.Expect(ready == want, "it has %d, want %d", ready, want)
	})
}

// TestOwnDeadline checks that Weir honors the Deployment's own progress deadline.
func TestOwnDeadline(t *testing.T) {
	t.Parallel()
	f := openIdle(t, "deadline", framework.ShopOptions{Replicas: 2, Deployment: func(d *appsv1.Deployment) {
		d.Spec.ProgressDeadlineSeconds, d.Spec.MinReadySeconds = ptr.To[int32](1800), 2
	}}, v1alpha1.RolloutSpec{})
	push(f, func(p *corev1.PodSpec) {
		p.Containers[0].Env = append(p.Containers[0].Env, corev1.EnvVar{Name: "READY", Value: "false"})
	})
	r := f.Await("a canary that is not ready", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Deadline != nil && r.Status.Canary.Replicas > 0
	})
	if given := r.Status.Release.Deadline.Sub(r.Status.Release.StartTime.Time).Round(time.Minute); given < 30*time.Minute {
		t.Errorf("the pods have %s to start, and the workload gives them 30 minutes", given)
	}
}

// TestPodsRefused checks that a version whose pods can never run fails at its deadline, with the cause
// in the message.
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
			f := openIdle(t, "refused-"+name, framework.ShopOptions{Replicas: 2}, v1alpha1.RolloutSpec{ProgressDeadline: "25s"})
			push(f, tc.change)
			r := f.Await("the end of what can never start", framework.RolledBack(1))
			if !strings.Contains(r.Status.Release.Message, tc.says) {
				t.Errorf("the message does not say %q: %s", tc.says, r.Status.Release.Message)
			}
		})
	}
}
