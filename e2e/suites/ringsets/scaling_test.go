package ringsets

import (
	"context"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestScaleUpAtGate checks that no node is added while it would get a template that waits at a gate, and that a later
// CassandraRollout learns of that gate.
func TestScaleUpAtGate(t *testing.T) {
	t.Parallel()
	w := newRing(t, appsv1.ParallelPodManagement)
	w.push(t, "v2")
	seen := w.observe(t)
	w.owner.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{
		Name: "eu-1", GatesPending: true,
		StatefulSets: []v1alpha1.StatefulSetStatus{{Name: seen.Name, From: seen.CurrentRevision, Revision: seen.UpdateRevision, Partition: new(int32(2))}},
	}}
	w.remember(t)

	for how, scale := range w.scalers() {
		framework.Eventually(t, waitTimeout, "the refusal of "+how, func(ctx context.Context) error {
			err := scale(ctx, 4)
			return framework.Expect(strings.Contains(fmt.Sprint(err), "spec.replicas may not grow"), "got %v", err)
		})
		framework.Must(t, scale(t.Context(), 2))
	}

	facts, err := w.sets.Observe(t.Context(), w.owner)
	framework.Must(t, err)
	if got := facts.Memories(&v1alpha1.CassandraRolloutStatus{}); len(got) != 1 || !got[0].Datacenter.GatesPending {
		t.Errorf("a new CassandraRollout gets the memories %+v", got)
	}

	w.owner.Status.Datacenters[0].GatesPending = false
	w.remember(t)
	for how, scale := range w.scalers() {
		framework.Eventually(t, waitTimeout, how+" after the gates", func(ctx context.Context) error { return scale(ctx, 4) })
	}
}

// remember writes the annotations that follow from the status.
func (w *ring) remember(t *testing.T) {
	t.Helper()
	framework.Eventually(t, waitTimeout, "the annotations", func(ctx context.Context) error {
		facts, err := w.sets.Observe(ctx, w.owner)
		if err != nil {
			return err
		}

		return w.sets.Remember(ctx, w.owner, facts)
	})
}

// scalers returns both ways to scale the StatefulSet, as dry runs.
func (w *ring) scalers() map[string]func(context.Context, int32) error {
	set := func() *appsv1.StatefulSet { return &appsv1.StatefulSet{ObjectMeta: w.Meta("cassandra")} }

	return map[string]func(context.Context, int32) error{
		"a patch": func(ctx context.Context, replicas int32) error {
			after := set()
			after.Spec.Replicas = &replicas
			return w.Admin.Patch(ctx, after, client.MergeFrom(set()), client.DryRunAll)
		},
		"kubectl scale": func(ctx context.Context, replicas int32) error {
			scale := &autoscalingv1.Scale{ObjectMeta: w.Meta("cassandra"), Spec: autoscalingv1.ScaleSpec{Replicas: replicas}}
			return w.Admin.SubResource("scale").Update(ctx, set(), client.WithSubResourceBody(scale), client.DryRunAll)
		},
	}
}
