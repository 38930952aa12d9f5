package controller

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
)

func TestNewServiceWakesReleases(t *testing.T) {
	scheme := daemon.NewScheme()
	created := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	began := func(after time.Duration, canary string) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) {
			r.Status.Release.StartTime, r.Status.Canary.Revision = &metav1.Time{Time: created.Add(after)}, canary
		}
	}
	var told []string
	w := watches{
		serviceCreated: func(name types.NamespacedName) { told = append(told, name.String()) },
		cached: fake.NewClientBuilder().WithScheme(scheme).WithObjects(newRollout("running", began(0, "w1")), newRollout("later", began(time.Second, "w1")),
			newRollout("ended", began(-time.Hour, "")), newRollout("far", began(0, "w1"), elsewhere)).Build(),
	}
	cached, err := minimalMetadata(&metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "new", CreationTimestamp: metav1.NewTime(created)}})
	service, ok := cached.(*metav1.PartialObjectMetadata)
	if !ok {
		t.Fatal(err)
	}
	if got := w.byNewService(t.Context(), service); len(got) != 1 || !slices.Equal(told, []string{"shop/running"}) {
		t.Errorf("got the requests %v, and live reads for %v", got, told)
	}
}
