package controller

import (
	"context"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/rollout"
)

// TestStatefulSetWatches checks that the label of a StatefulSet reaches only the controller of its owner's kind.
func TestStatefulSetWatches(t *testing.T) {
	scheme := daemon.NewScheme()
	stateful := newRollout("db", func(r *v1alpha1.Rollout) { r.Name, r.Spec.WorkloadRef.Kind = "refers", statefulSetKind })
	w := watches{cached: fake.NewClientBuilder().WithScheme(scheme).
		WithIndex(&v1alpha1.Rollout{}, rollout.ReferenceIndex, rollout.IndexReferences).WithObjects(newRollout("db"), stateful).Build()}
	for kind, want := range map[string]string{
		"":                   "Rollouts [shop/refers], rings [shop/owner]",
		v1alpha1.KindRollout: "Rollouts [shop/refers shop/owner], rings []",
	} {
		set := statefulSetMetadata()
		set.Namespace, set.Name = "shop", "db"
		set.Labels, set.Annotations = map[string]string{v1alpha1.RolloutLabel: "owner"}, map[string]string{v1alpha1.OwnerKindAnnotation: kind}
		if got := fmt.Sprintf("Rollouts %v, rings %v", w.rolloutsOfStatefulSet(t.Context(), set), w.byStatefulSet(t.Context(), set)); got != want {
			t.Errorf("owner kind %q: got %s, want %s", kind, got, want)
		}
	}
}

// TestKindsTurnedOff checks that the API server is asked once for each kind that is turned off, and never for a watched one.
func TestKindsTurnedOff(t *testing.T) {
	counting := func(lists *int, err error) client.Reader {
		return interceptor.NewClient(nil, interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
			*lists++
			return err
		}})
	}
	sets, rings := &metav1.PartialObjectMetadataList{}, &v1alpha1.CassandraRolloutList{}
	sets.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("StatefulSetList"))
	for want, answer := range map[int]error{5: nil, 1: apierrors.NewForbidden(appsv1.Resource("statefulsets"), "", nil)} {
		var cached, live int
		c, wantLive := readerOf(counting(&cached, nil), counting(&live, answer), statefulSetMetadata(), &v1alpha1.CassandraRollout{}), 2
		if answer == nil {
			markWatched(c, statefulSetMetadata())
			markWatched(c, &v1alpha1.CassandraRollout{})
			wantLive = 0
		}
		for _, list := range []client.ObjectList{sets, rings, sets, rings, &appsv1.ReplicaSetList{}} {
			if err := c.List(t.Context(), list); err != nil {
				t.Fatal(err)
			}
		}
		if cached != want || live != wantLive {
			t.Errorf("answer %v: got %d cached and %d live lists, want %d and %d", answer, cached, live, want, wantLive)
		}
	}
}
