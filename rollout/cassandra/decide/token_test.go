package decide_test

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// TestSuccessor checks that a recreated CassandraRollout continues after its predecessor's fencing tokens.
func TestSuccessor(t *testing.T) {
	r := &v1alpha1.CassandraRollout{}
	r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1"}}
	in := decide.Input{Now: time.Unix(1, 0), Fresh: true, Rollout: r, Ring: ring.New(ring.Normal), Sets: []decide.Set{{
		Datacenter: "eu-1", Name: "cassandra", Observed: true, Replicas: 1, Stamp: 7, UpdateRevision: "a", CurrentRevision: "a",
		Pods: []decide.Pod{{Name: "cassandra-0", Revision: "a", Ready: true, Stamp: 8}},
	}}}
	d := decide.Decide(in)
	if d.Status == nil || d.Status.Record.Seq != 9 {
		t.Fatalf("the first status: %+v", d.Status)
	}
	r.Status = *d.Status
	r.Generation++
	if d = decide.Decide(in); d.Status == nil || d.Status.Record.Seq != 10 {
		t.Errorf("the second status: %+v", d.Status)
	}
}
