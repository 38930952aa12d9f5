package outages

import (
	"context"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/rollout/decide"
)

// TestRestore restores a namespace from a backup, as Velero does: kind by kind, without status and
// owners. The stable pods are not ready when the Rollout arrives.
func TestRestore(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]framework.Condition{"step": framework.AtStep(0), "abort": framework.RolledBack(1)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			slow := func(p *corev1.PodTemplateSpec) {
				p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{Name: "START_DELAY", Value: "6s"})
			}
			f := openIdle(t, "backup-"+name, framework.ShopOptions{Replicas: 2, Template: slow}, v1alpha1.RolloutSpec{Steps: framework.HeldSteps(25)})
			f.Push("v2", nil)
			stable := f.Await("v2 at its step", framework.AtStep(0)).Status.Stable.Revision
			if name == "abort" {
				f.Abort()
			}
			var backup unstructured.UnstructuredList
			f.Must(backup.UnmarshalJSON([]byte(f.MustKubectl(framework.Admin, "", "get", "rs,svc,deploy,httproute,rollouts.weir.dev", "-o", "json"))))

			restored := environment.NewFixture(t, "restored-"+name)
			for _, saved := range backup.Items {
				if saved.GetKind() == v1alpha1.KindRollout {
					time.Sleep(2 * time.Second) // Let Weir see the other objects first.
				}
				restored.Create(asRestored(&saved, restored.Namespace))
			}
			r := restored.Await("the state of the backup", want)
			var d appsv1.Deployment
			restored.Get(framework.Name, &d)
			if r.Status.Stable.Revision != stable || !d.Spec.Paused {
				t.Errorf("stable was %s, the Deployment is paused: %t; %s", stable, d.Spec.Paused, framework.Describe(r))
			}
			restored.Eventually("only the pods that the state allows", func(ctx context.Context) error {
				var sets appsv1.ReplicaSetList
				restored.Must(restored.Admin.List(ctx, &sets, client.InNamespace(restored.Namespace)))
				var others int32
				for _, set := range sets.Items {
					if !strings.HasSuffix(set.Name, stable) {
						others += *set.Spec.Replicas
					}
				}
				return framework.Expect(others == r.Status.Canary.Replicas, "v2 has %d pods", others)
			})
		})
	}
}

// TestLeftoverServesAlone takes the status, as a restore does, while only the canary has pods. When the time for a
// restore is over, the canary gets all traffic, or keeps its share if it needs an approval.
func TestLeftoverServesAlone(t *testing.T) {
	t.Parallel()

	gated := framework.Hold(50, "0s")
	gated.Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "sre"}}

	for name, tc := range map[string]struct {
		step  v1alpha1.Step
		state framework.Condition
		share float64
	}{
		"gated":   {gated, func(r *v1alpha1.Rollout) bool { return r.Status.Wait.Reason == v1alpha1.WaitStable }, 0.5},
		"ungated": {framework.HeldSteps(50)[0], framework.AtStep(0), 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			f := loseStablePods(t, "leftover-"+name, gated, 0)
			pods := f.PodsOf(f.Await("the first step", framework.AtStep(0)).Status.Canary.Revision)

			f.MustKubectl(framework.Admin, "", "patch", "rollouts.weir.dev", framework.Name,
				"--subresource=status", "--type=json", "-p", `[{"op": "remove", "path": "/status"}]`)
			f.Await("the wait for stable pods", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 0 && r.Status.Stable.Revision != "" })
			f.Must(f.EditRollout(t.Context(), func(r *v1alpha1.Rollout) { r.Spec.Steps[0] = tc.step }))

			f.Timeout = decide.RestoreTime + time.Minute
			f.Await("the end of the time for a restore", tc.state)

			from, to := f.Sample(2 * propagation)
			requests := f.Log(framework.ViaGateway).DueBetween(from, to)
			least, most := load.ShareBounds(tc.share, requests.Total(), framework.Deviations)

			if share := float64(requests.Of("v2").Total()) / float64(requests.Total()); share < least || share > most {
				t.Errorf("v2 answers %.2f of the requests, want %.2f to %.2f", share, least, most)
			}

			for i := range pods {
				f.Get(pods[i].Name, &corev1.Pod{})
			}
		})
	}
}

// asRestored returns an object as a restore into a namespace creates it.
func asRestored(saved *unstructured.Unstructured, namespace string) client.Object {
	o := &unstructured.Unstructured{Object: map[string]any{"spec": saved.Object["spec"]}}
	o.SetGroupVersionKind(saved.GroupVersionKind())
	o.SetNamespace(namespace)
	o.SetName(saved.GetName())
	o.SetLabels(saved.GetLabels())
	o.SetAnnotations(saved.GetAnnotations())
	unstructured.RemoveNestedField(o.Object, "spec", "clusterIP")
	unstructured.RemoveNestedField(o.Object, "spec", "clusterIPs")
	if o.GetKind() == "HTTPRoute" { // The original still has its host.
		_ = unstructured.SetNestedStringSlice(o.Object, []string{namespace + ".example.com"}, "spec", "hostnames")
	}
	return o
}
