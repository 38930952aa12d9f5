package workload

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

func TestReplaceEffects(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	on := func(kind decide.EffectKind, size int32) decide.Effect {
		return decide.Effect{Kind: kind, Name: "web-" + v2, Revision: v2, Size: size, Raise: kind == decide.EffectAttachCanary}
	}
	attached := func(rs *appsv1.ReplicaSet) { rs.Labels["app"], rs.OwnerReferences[0].Controller = "web", new(true) }
	newer := func(rs *appsv1.ReplicaSet) { rs.Annotations[v1alpha1.SeqAnnotation] = "11" }
	resumed := func(d *appsv1.Deployment) { d.Spec.Paused = false }
	updating := func(d *appsv1.Deployment) {
		d.Annotations = map[string]string{v1alpha1.HandoverAnnotation: v2}
	}
	with := func(canary *appsv1.ReplicaSet, edit ...func(*appsv1.Deployment)) []client.Object {
		return []client.Object{deployment(edit...), owned(stableHash, "v1", 4-*canary.Spec.Replicas), canary}
	}
	patch := func(name, metadata, rest string) []string {
		return []string{"patch " + name + ` {"metadata":{` + metadata + `,"resourceVersion":"999"}` + rest + "}"}
	}
	const owner = `"kind":"Deployment","name":"web","uid":"target-uid"}]`
	scaleStable := decide.Effect{Kind: decide.EffectScaleStable, Name: "web-" + stableHash, Revision: stableHash, Size: 1}
	attaches := patch("web-"+v2,
		`"annotations":{"deployment.kubernetes.io/max-replicas":"4","weir.dev/seq":"10"},"labels":{"app":"web"},"ownerReferences":[{"apiVersion":"apps/v1","controller":true,`+owner,
		`,"spec":{"replicas":1}`)
	pushed := func(d *appsv1.Deployment) { d.Spec.Template.Spec = podTemplate("v3").Spec }
	queuing := rollout()
	queuing.Status.Release.QueuedRevision = revisionOf(podTemplate("v3"))
	for name, tc := range map[string]effectCase{
		"AttachAfterPush":          {objs: with(canarySet(0), pushed), effect: on(decide.EffectAttachCanary, 1), err: ErrPrecondition},
		"AttachWithQueuedTemplate": {rollout: queuing, objs: with(canarySet(0), pushed), effect: on(decide.EffectAttachCanary, 1), want: attaches},
		"Attach":                   {objs: with(canarySet(0)), effect: on(decide.EffectAttachCanary, 1), want: attaches},
		"AttachAllReplicas":        {objs: with(canarySet(0)), effect: on(decide.EffectAttachCanary, 4), err: ErrPrecondition},
		"AttachNotHeld":            {objs: with(canarySet(0), resumed), effect: on(decide.EffectAttachCanary, 1), err: ErrPrecondition},
		"AttachFenced":             {objs: with(canarySet(0, newer)), effect: on(decide.EffectAttachCanary, 1), err: ErrFenced},
		"Detach": {objs: with(canarySet(1, attached)), effect: on(decide.EffectDetachCanary, 0), want: patch("web-"+v2,
			`"annotations":{"weir.dev/seq":"10"},"labels":{"app":null},"ownerReferences":[{"apiVersion":"apps/v1",`+owner, `,"spec":{"replicas":0}`)},
		// The update is about to remove the last stable pod.
		"DetachDuringUpdate": {objs: with(canarySet(3, attached), resumed, updating), effect: on(decide.EffectDetachCanary, 1), err: ErrPrecondition},
		"DetachShrunk":       {objs: with(canarySet(1, attached)), effect: on(decide.EffectDetachCanary, 2), err: ErrPrecondition},
		"DetachAgain":        {objs: with(canarySet(0)), effect: on(decide.EffectDetachCanary, 0)},
		"DetachNotHeld":      {objs: with(canarySet(1, attached), resumed), effect: on(decide.EffectDetachCanary, 0), err: ErrPrecondition},
		"DetachKept":         {objs: with(owned(v2, "v2", 4)), effect: on(decide.EffectDetachCanary, 0), err: ErrPrecondition},
		"Keep": {objs: with(canarySet(4, attached)), effect: on(decide.EffectKeepCanary, 0),
			want: patch("web-"+v2, `"annotations":null,"labels":{"weir.dev/managed-by":null}`, "")},
		"KeepDetached": {objs: with(canarySet(4)), effect: on(decide.EffectKeepCanary, 0), err: ErrPrecondition},
		"ScaleStable": {objs: with(canarySet(2, attached)), effect: scaleStable,
			want: patch(scaleStable.Name, `"annotations":{"deployment.kubernetes.io/max-replicas":"4"}`, `,"spec":{"replicas":1}`)},
		"ScaleStableDetached": {objs: with(canarySet(2)), effect: scaleStable, err: ErrPrecondition},
		"BeginUpdate": {objs: with(canarySet(1, attached)), routes: &unsplit, effect: on(decide.EffectBeginUpdate, 0),
			want: patch("web", `"annotations":{"weir.dev/handover":"`+v2+`"}`, `,"spec":{"paused":null}`)},
		"BeginUpdateSplit": {objs: with(canarySet(1)), routes: &split, effect: on(decide.EffectBeginUpdate, 0), err: ErrPrecondition},
	} {
		t.Run(name, tc.run)
	}
}

func TestReplaceRequirements(t *testing.T) {
	for _, tc := range []struct {
		routed        bool
		surge         string
		history, pods int32
		want          string
	}{
		{false, "0", 2, 0, ""}, {false, "0%", 2, 0, ""}, {false, "25%", 2, 0, "has maxSurge 25%"},
		{true, "25%", 2, 5, ""}, {true, "25%", 1, 5, "revisionHistoryLimit 1"},
	} {
		spec := &rollout().Spec
		if spec.Capacity = (&v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}); !tc.routed {
			spec.Traffic = nil
		}
		d := deployment(func(d *appsv1.Deployment) {
			d.Spec.Replicas, d.Spec.RevisionHistoryLimit = new(int32(20)), &tc.history
			d.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxSurge: new(intstr.Parse(tc.surge))}
		})
		if got := ReplaceProblems(spec, d); (len(got) == 0) != (tc.want == "") || len(got) > 0 && !strings.Contains(got[0].Message, tc.want) {
			t.Errorf("%+v: the problems are %v", tc, got)
		}
		if got := extraPods(spec, d); got != tc.pods {
			t.Errorf("%+v: the release needs %d more pods", tc, got)
		}
	}
}

func TestReplaceUnderQuota(t *testing.T) {
	canary := canarySet(2, func(rs *appsv1.ReplicaSet) {
		rs.Labels["app"], rs.OwnerReferences[0].Controller = "web", new(true)
		rs.Status.Conditions = []appsv1.ReplicaSetCondition{{
			Type: appsv1.ReplicaSetReplicaFailure, Status: corev1.ConditionTrue, Reason: "FailedCreate", Message: exceededQuota,
		}}
	})
	for _, ready := range []bool{true, false} {
		r := rollout()
		c, _ := newTestClient(t, append(podsOf(canary, 1, func(p *corev1.Pod) {
			if !ready {
				p.Status.Conditions = nil
			}
		}), r, deployment(), canary.DeepCopy())...)
		if err := c.Apply(t.Context(), Basis{Rollout: r}, decide.Effect{Kind: decide.EffectRetryPods, Name: canary.Name}); err != nil {
			t.Fatal(err)
		}
		facts, err := c.Observe(t.Context(), r, nil, true)
		if err != nil {
			t.Fatal(err)
		}
		if got := facts.Sets[0]; !got.Attached || got.Retried.IsZero() || (got.Obstacle != "") != ready {
			t.Errorf("with a pod that is ready (%t), the canary is %+v", ready, got)
		}
	}
}
