package workload

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/harness"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// TestSwitchContract holds the selector of a Service without a route to the contract of all
// providers: writes can be repeated, are fenced and confirmed, survive GitOps tools, and are
// undone completely.
func TestSwitchContract(t *testing.T) {
	t.Parallel()
	w := newWorld(t, sandbox, 3)
	w.rollout.Spec.Traffic = &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}
	must(t, w.admin.Update(t.Context(), w.rollout))
	read := func() *corev1.Service {
		service := &corev1.Service{}
		must(t, w.admin.Get(t.Context(), w.key("web"), service))
		return service
	}
	pin := func(revision string, size int32) decide.Effect {
		return decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: revision, Size: size, Raise: size > 0}
	}
	written, stable := read(), w.rollout.Status.Stable.Revision
	w.push(t, "v2")
	canary := w.startRelease(t, 2)
	w.refused(t, pin(v1alpha1.PinBoth, 1), "the canary has surplus pods")
	w.refused(t, pin(v1alpha1.PinBoth, 3), "the canary lacks pods")

	for _, move := range []struct {
		effect    decide.Effect
		endpoints int
	}{{pin(v1alpha1.PinBoth, 2), 5}, {pin(canary, 2), 2}, {pin(v1alpha1.PinBoth, 0), 5}, {pin(stable, 0), 3}} {
		to := move.effect.Revision
		w.apply(t, move.effect)
		before := read()
		if w.apply(t, move.effect); read().ResourceVersion != before.ResourceVersion {
			t.Errorf("repeating the move to %s wrote the Service", to)
		}
		w.resync(t)
		harness.Eventually(t, patience, "the endpoints of "+to, func(context.Context) error {
			if b, ready := w.observe(t).Backends[0], w.ready(t, "web"); b.Revision != to || b.Seen != to || b.Outdated || ready != move.endpoints {
				return fmt.Errorf("%+v with %d endpoints", b, ready)
			}
			return nil
		})
	}

	old := w.basis()
	old.Rollout = old.Rollout.DeepCopy()
	w.record(t, func(*v1alpha1.RolloutStatus) {})
	if err := w.workload.Apply(t.Context(), old, pin(v1alpha1.PinBoth, 2)); !errors.Is(err, workload.ErrPrecondition) {
		t.Errorf("a move that rests on an older record: got %v", err)
	}
	w.apply(t, pin(stable, 0))
	if err := w.workload.Apply(t.Context(), old, pin(v1alpha1.PinBoth, 2)); !errors.Is(err, workload.ErrFenced) {
		t.Errorf("a move after a newer stamp: got %v", err)
	}

	w.apply(t, pin(v1alpha1.PinBoth, 2))
	w.startAdopting(t)
	if now := read(); !cmp.Equal(written.Spec, now.Spec) || len(now.Labels) != len(written.Labels) || now.Annotations[v1alpha1.SeqAnnotation] != "" {
		t.Errorf("the Service was not restored: %+v", now)
	}
}
