package workload

import (
	"context"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers/conformance"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// TestSwitchConformance runs the providers' suite on the selector of a Service without a route.
func TestSwitchConformance(t *testing.T) {
	t.Parallel()
	const stablePods, canaryPods = 3, 2
	w := newWeb(t, environment, stablePods)
	w.rollout.Spec.Traffic = &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}
	framework.Must(t, w.Admin.Update(t.Context(), w.rollout))
	service := w.newService()
	service.Spec.Ports[0].TargetPort = intstr.FromInt32(80)
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(service)
	framework.Must(t, err)
	manifest := &unstructured.Unstructured{Object: content}
	stored := manifest.DeepCopy()
	framework.Must(t, w.Admin.Get(t.Context(), w.Key("web"), stored))

	w.push(t, "v2")
	canary := w.startRelease(t, canaryPods)
	positions := map[conformance.Position]struct {
		revision  string
		endpoints int
	}{
		conformance.Stable: {w.rollout.Status.Stable.Revision, stablePods},
		conformance.Both:   {v1alpha1.PinBoth, stablePods + canaryPods},
		conformance.Canary: {canary, canaryPods},
	}
	pin := func(to conformance.Position, size int32) decide.Effect {
		return decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: positions[to].revision, Size: size, Raise: size > 0}
	}
	w.apply(t, pin(conformance.Both, canaryPods)) // This waits until the pods count as available.
	w.apply(t, pin(conformance.Stable, 0))
	w.refused(t, pin(conformance.Both, canaryPods-1), "the canary has surplus pods")
	w.refused(t, pin(conformance.Both, canaryPods+1), "the canary lacks pods")

	conformance.RunSwitch(t, conformance.Switch{
		Weir: w.weir, User: w.GitOps, Manifest: manifest, Stored: stored, Restore: w.startAdopting,
		Decide: func(t *testing.T) conformance.Move {
			w.updateStatus(t, func(*v1alpha1.RolloutStatus) {})
			basis := w.basis()
			basis.Rollout = basis.Rollout.DeepCopy()
			return func(c client.Client, from, to conformance.Position) error {
				effect := pin(to, canaryPods)
				if from == conformance.Canary || to == conformance.Stable {
					effect = pin(to, 0)
				}
				return workload.New(c, c, c).Apply(t.Context(), basis, effect)
			}
		},
		Await: func(t *testing.T, at conformance.Position) {
			want := positions[at]
			framework.Eventually(t, waitTimeout, "the endpoints of "+string(at), func(context.Context) error {
				b, ready := w.observe(t).Backends[0], w.ready(t, "web")
				if b.Revision != want.revision || b.Seen != want.revision || b.Outdated || ready != want.endpoints {
					return fmt.Errorf("%+v with %d endpoints", b, ready)
				}
				return nil
			})
		},
	})
}
