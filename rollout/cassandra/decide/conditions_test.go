package decide_test

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// TestReadyWhenPromoted checks that a ring is ready only if all nodes are known to run the newest template.
func TestReadyWhenPromoted(t *testing.T) {
	// The statuses of Ready, Reconciling, Stalled and Released.
	const waiting, done, failed = "Unknown True False Unknown", "True False False True", "False False True False"
	cases := map[string]struct {
		change func(*decide.Input)
		want   string
	}{
		"Stable":     {func(*decide.Input) {}, done},
		"Unobserved": {func(in *decide.Input) { in.Sets[0].Observed = false }, waiting},
		"Pushed":     {func(in *decide.Input) { in.Sets[0].UpdateRevision = "b" }, waiting},
		"NoNodes":    {func(in *decide.Input) { in.Problems = []decide.Problem{{Reason: v1alpha1.ReasonWorkloadNotFound}} }, failed},
	}
	for name, tc := range cases {
		r := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Name: "shop", Generation: 1, Finalizers: []string{v1alpha1.Finalizer}}}
		r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "cassandra"}}}}
		r.Spec.ReadyWhen = v1alpha1.ReadyWhenPromoted
		in := decide.Input{Now: time.Unix(100, 0), Fresh: true, Rollout: r, Ring: ring.New(ring.Normal), Sets: []decide.Set{{
			Datacenter: "eu-1", Name: "cassandra", Label: "shop", Partition: decide.Held, Observed: true, Replicas: 1, UpdateRevision: "a", CurrentRevision: "a",
			Pods: []decide.Pod{{Name: "cassandra-0", Revision: "a", Ready: true}},
		}}}
		r.Status = *decide.Decide(in).Status
		tc.change(&in)
		if d := decide.Decide(in); d.Status != nil {
			r.Status = *d.Status
		}
		c := r.Status.Conditions
		if got := fmt.Sprintf("%s %s %s %s", c[0].Status, c[1].Status, c[2].Status, c[3].Status); got != tc.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, c[0].Message, tc.want)
		}
	}
}
