package cassandra

import (
	"context"
	"errors"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
)

// contended is a cluster in which someone else always writes first.
type contended struct{ Sets }

func (contended) Apply(_ context.Context, _ *v1alpha1.CassandraRollout, e decide.Effect) error {
	return apierrors.NewConflict(appsv1.Resource("statefulsets"), e.Set, errors.New("the object has been modified"))
}

// TestConflicts checks that conflicts are no failed writes. Only the wait that they prolong is reported.
func TestConflicts(t *testing.T) {
	f := newFixture(t, nil)
	f.Sets = contended{f.Sets}
	for _, want := range []string{v1alpha1.ReasonReleasing, v1alpha1.ReasonReleasing, v1alpha1.ReasonHeld} {
		f.reconcile(t, decide.Decide)
		if st := f.owner(t).Status; st.Conditions[0].Reason != want || st.Wait.Reason != v1alpha1.WaitWorkload {
			t.Errorf("got %s with %+v, want %s", st.Conditions[0].Reason, st.Wait, want)
		}
		f.clock = f.clock.Add(failingFor)
	}
}

// TestObstacleOfCheck checks that a failed check and the wait of an idle ring name the same obstacle.
func TestObstacleOfCheck(t *testing.T) {
	for want, change := range map[v1alpha1.RingObstacle]func(*v1alpha1.CassandraRollout){
		{UnreachableDatacenter: "us-1"}: withRegion,
		{Type: string(ring.WrongName)}:  func(r *v1alpha1.CassandraRollout) { r.Spec.Datacenters[0].Name = "typo" },
	} {
		f := newFixture(t, change)
		f.Sets.(*sets.Client).Regions, f.clock = reachable{}, f.clock.Add(checkEvery)
		f.reconcile(t, decide.Decide)
		f.reconcile(t, decide.Decide)
		st := f.owner(t).Status
		if st.Conditions[0].Reason != v1alpha1.ReasonBlocked || st.Wait.Obstacle != want || st.Checks[0].Obstacle != want && st.Checks[1].Obstacle != want {
			t.Errorf("got %s with %+v and %+v, want %+v", st.Conditions[0].Reason, st.Wait, st.Checks, want)
		}
	}
}

func TestRefusedStatus(t *testing.T) {
	f, recorder := newFixture(t, nil), events.NewFakeRecorder(10)
	f.Events, f.Decide = recorder, decide.Decide
	f.Writer = interceptor.NewClient(f.api.(client.WithWatch), interceptor.Funcs{
		SubResourceUpdate: func(context.Context, client.Client, string, client.Object, ...client.SubResourceUpdateOption) error {
			return apierrors.NewBadRequest("the webhook denies it")
		},
	})
	_, err := f.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(f.owner(t))})
	if err == nil || len(recorder.Events) != 1 || !strings.HasPrefix(<-recorder.Events, "Warning WriteFailed") {
		t.Errorf("want an error and the event WriteFailed, got the error %v", err)
	}
}
