package decide_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// TestStaleCheck checks that a check that failed during a release does not mark the finished release as Blocked.
func TestStaleCheck(t *testing.T) {
	const ended = 100
	for checked, want := range map[int64]string{ended - 1: v1alpha1.ReasonStable, ended + 1: v1alpha1.ReasonBlocked} {
		r := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Name: "shop", Generation: 1, Finalizers: []string{v1alpha1.Finalizer}}}
		r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "cassandra"}}}}
		r.Status.History = []v1alpha1.HistoryEntry{{EndTime: new(metav1.Unix(ended, 0))}}
		r.Status.Checks, r.Status.CheckedAt = []v1alpha1.CassandraCheck{{Result: v1alpha1.CheckFail}}, new(metav1.Unix(checked, 0))
		d := decide.Decide(decide.Input{Now: time.Unix(ended+2, 0), Fresh: true, Rollout: r, Ring: ring.New(ring.Normal), Sets: []decide.Set{{
			Datacenter: "eu-1", Name: "cassandra", Label: "shop", Partition: decide.Held, Observed: true, Replicas: 1, UpdateRevision: "a", CurrentRevision: "a",
			Pods: []decide.Pod{{Name: "cassandra-0", Revision: "a", Ready: true}},
		}}})
		if got := d.Status.Conditions[0]; got.Reason != want {
			t.Errorf("checked at %d: got %+v, want %s", checked, got, want)
		}
	}
}
