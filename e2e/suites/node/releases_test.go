package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// reasons maps each fault to the text that its rollback message must contain.
var reasons = map[string]string{
	"oom-at-start": "OOMKilled", "oom-later": "OOMKilled", "oom-no-probe": "OOMKilled",
	"crash-later": "exit code 3", "init": "container setup", "sidecar": "container proxy",
	"liveness": "failed liveness probe", "liveness-only": "failed liveness probe",
	"secret-volume": `secret "missing" not found`, "secret-env": `secret "missing" not found`, "claim": `"missing" not found`,
	"image": "cannot get its image", "command": "/missing", "post-start": "PostStartHook",
	"evicted-at-start": "exceeds the limit", "refused": "SysctlForbidden",
}

// TestFaultyVersions releases each fault. Weir rolls it back with the kubelet's reason, and promotes
// versions whose pods are resized or drained. It also rolls back a StatefulSet whose image is missing.
func TestFaultyVersions(t *testing.T) {
	n := start(t)
	install(t, n)
	environment := environmentOf(n)
	awaitController(environment.FixtureIn(t, "default"), "weir-dev/weir:"+version)
	// All releases run at once, whatever -parallel says, because they mostly wait.
	var group sync.WaitGroup
	run := func(name string, test func(*framework.Fixture)) {
		group.Go(func() { t.Run(name, func(t *testing.T) { test(environment.NewFixture(t, name)) }) })
	}
	for name, reason := range reasons {
		run(name, func(f *framework.Fixture) {
			deadline := v1alpha1.Duration("1m")
			if name == "evicted-at-start" {
				deadline = "150s" // The kubelet measures volumes only every minute or two.
			}
			release(f, faults[name], deadline)
			if r := f.Await("the rollback", framework.RolledBack(1)); !strings.Contains(r.Status.Release.Message, reason) {
				f.T.Errorf("the message lacks %q: %s", reason, r.Status.Release.Message)
			} else {
				f.T.Log(r.Status.Release.Message)
			}
		})
	}
	run("resized", func(f *framework.Fixture) {
		survives(f, func(pod *corev1.Pod, round int) {
			patch := fmt.Appendf(nil, `{"spec": {"containers": [{"name": "web", "resources": {"limits": {"memory": "%dMi"}}}]}}`, 56+8*round)
			f.Must(f.Admin.SubResource("resize").Patch(f.T.Context(), pod, client.RawPatch(types.StrategicMergePatchType, patch)))
		})
	})
	run("drained", func(f *framework.Fixture) {
		survives(f, func(pod *corev1.Pod, _ int) {
			f.Must(f.Admin.SubResource("eviction").Create(f.T.Context(), pod, &policyv1.Eviction{}))
		})
	})
	run("statefulset", func(f *framework.Fixture) {
		f.Timeout = faultTimeout + time.Minute
		s := f.NewStatefulSet(3)
		s.Manifest.Spec.Template.Spec = fault{}.spec(f.T)
		s.CheckMissingImage(faults["image"].spec(f.T).Containers[0].Image, "1m")
	})
	group.Wait()
}

// release deploys a healthy pod, and pushes a fault to a Rollout whose only step lasts until it is ended.
func release(f *framework.Fixture, to fault, deadline v1alpha1.Duration) {
	t := f.T
	f.Timeout = faultTimeout + time.Minute
	f.Create(&appsv1.Deployment{ObjectMeta: f.Meta(framework.Name), Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: framework.Labels()},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: framework.Labels()}, Spec: fault{}.spec(t)},
	}})
	f.Must(f.CreateRolloutOnly(t.Context(), v1alpha1.RolloutSpec{ProgressDeadline: deadline, Steps: framework.HeldSteps(50)}))
	f.Await("the first version", framework.InState(v1alpha1.ReasonStable))
	f.Must(f.EditDeployment(t.Context(), func(d *appsv1.Deployment) { d.Spec.Template.Spec = to.spec(t) }))
}

// survives checks that a healthy version is promoted although its pod is restarted or replaced three times.
func survives(f *framework.Fixture, disturb func(pod *corev1.Pod, round int)) {
	release(f, faults["resized"], "2m")
	canary := f.Await("the step", framework.AtStep(0)).Status.Canary.Revision
	var last corev1.Pod
	for round := range 4 {
		f.Eventually("the pod to serve again", func(context.Context) error {
			pods := f.PodsOf(canary)
			i := slices.IndexFunc(pods, func(p corev1.Pod) bool {
				again := p.UID != last.UID || first(&p).RestartCount > first(&last).RestartCount
				return again && p.DeletionTimestamp == nil && servingAfter("", first(&p).RestartCount).reached(&p)
			})
			if i >= 0 {
				last = pods[i]
			}
			return framework.Expect(i >= 0, "none of %d pods does", len(pods))
		})
		if round < 3 {
			disturb(last.DeepCopy(), round)
		}
	}
	f.EndStep(0)
	if r := f.Await("the promotion", framework.Promoted(1)); r.Status.Release.PodFailures.Count != 0 || r.Status.Record.Lowerings != 0 {
		f.T.Errorf("it has counted against the version: %+v, %d weight decreases", r.Status.Release.PodFailures, r.Status.Record.Lowerings)
	}
}
