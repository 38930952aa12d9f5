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
