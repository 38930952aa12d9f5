package workload

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestForget(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	going := func(rs *appsv1.ReplicaSet) {
		rs.DeletionTimestamp = &metav1.Time{Time: epoch}
		rs.Finalizers = []string{metav1.FinalizerDeleteDependents}
	}
	of := func(rollout string) func(*appsv1.ReplicaSet) {
		return func(rs *appsv1.ReplicaSet) { rs.Labels[v1alpha1.ManagedLabel] = rollout }
	}
	locked := func(rs *appsv1.ReplicaSet) {
		rs.Annotations = map[string]string{v1alpha1.HandoverAnnotation: v2, v1alpha1.SeqAnnotation: "9"}
	}
	cases := map[string]struct {
		reason string
		objs   []client.Object
		want   []string
		// going is true if Forget must be called again.
		going bool
	}{
		"Set": {
			reason: "The canary's pods are removed first, because an unpinned Service would select them.",
			objs:   []client.Object{canarySet(2), service(pinned(stableHash)), canaryService()},
			want:   []string{`patch web-` + v2 + ` {"metadata":{"resourceVersion":"999"},"spec":{"replicas":0}}`},
			going:  true,
		},
		"Switched": {
			reason: "A Service that selects only the canary is unpinned before its pods go.",
			objs:   []client.Object{canarySet(2), service(pinned(v2))},
			want:   []string{`patch web {"metadata":{"labels":null,"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":null}}}`},
			going:  true,
		},
		"SetIsGoing": {
			reason: "Some canary pods are not terminating yet.",
			objs:   []client.Object{canarySet(2, going), service(pinned(stableHash))},
			going:  true,
		},
		"EmptySet": {
			reason: "Deleting an empty ReplicaSet triggers no reconcile, so the caller must poll.",
			objs:   []client.Object{canarySet(0), service(pinned(stableHash))},
			want:   []string{"delete web-" + v2 + " Background"},
			going:  true,
		},
		"SlowPods": {
			reason: "Terminating pods do not delay the cleanup.",
			objs: []client.Object{canarySet(2, going, func(rs *appsv1.ReplicaSet) {
				rs.Status.Replicas = 0
			}), service(pinned(stableHash))},
			want: []string{`patch web {"metadata":{"labels":null,"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":null}}}`},
		},
		"Services": {
			reason: "Once the canary is gone, the user's Service is restored and the canary Service is deleted.",
			objs:   []client.Object{service(pinned(stableHash)), canaryService()},
			want: []string{
				`patch web {"metadata":{"labels":null,"resourceVersion":"999"},"spec":{"selector":{"pod-template-hash":null}}}`,
				"delete web-canary Background",
			},
		},
		"AttachedInUpdate": {
			reason: "A later undo would bring the lock back.",
			objs:   []client.Object{owned(v2, "v2", 2, of("web"), locked), deployment()},
			want:   []string{`patch web-` + v2 + ` {"metadata":{"annotations":null,"labels":{"weir.dev/managed-by":null},"resourceVersion":"999"}}`},
		},
		"AttachedUnobserved": {
			reason: "The Deployment controller may still copy the lock.",
			objs:   []client.Object{owned(v2, "v2", 2, of("web"), locked), deployment(func(d *appsv1.Deployment) { d.Generation++ })},
			going:  true,
		},
		"AttachedInStep": {
			reason: "A new Rollout has to recognize an untested version.",
			objs:   []client.Object{owned(v2, "v2", 2, of("web")), deployment()},
		},
		"AttachedAndResumed": {
			reason: "A user has released the version.",
			objs:   []client.Object{owned(v2, "v2", 2, of("web")), deployment(func(d *appsv1.Deployment) { d.Spec.Paused = false })},
			want:   []string{`patch web-` + v2 + ` {"metadata":{"labels":{"weir.dev/managed-by":null},"resourceVersion":"999"}}`},
		},
		"Adopted": {
			reason: "The ReplicaSet of a deleted Deployment is left to the garbage collector.",
			objs:   []client.Object{owned(v2, "v2", 4, of("web")), service()},
		},
		"LabeledByUser": {
			reason: "A Service that Weir has not marked is left alone.",
			objs:   []client.Object{service(func(s *corev1.Service) { s.Labels = map[string]string{v1alpha1.RolloutLabel: "web"} })},
		},
		"OfOthers": {
			reason: "Another Rollout's objects are left alone.",
			objs:   []client.Object{canarySet(2, of("cart"))},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c, api := newTestClient(t, tc.objs...)
			w := record(api)
			c.fence.Writer = w
			if done, err := c.Forget(t.Context(), namespace, "web"); err != nil || done == tc.going {
				t.Errorf("%s Got done %t, %v", tc.reason, done, err)
			}
			if diff := cmp.Diff(tc.want, w.requests); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}
