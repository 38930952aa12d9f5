package cassandra

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/region"
)

// reachable implements sets.Regions. Clusters that are not in the map are unreachable.
type reachable map[string]client.Client

func (r reachable) Connect(_ context.Context, name, _ string) (*region.Cluster, error) {
	if r[name] == nil {
		return nil, errors.New("no route to host")
	}
	return &region.Cluster{Client: r[name]}, nil
}

// withRegion prepends a datacenter in the remote cluster "us".
func withRegion(r *v1alpha1.CassandraRollout) {
	us := r.Spec.Datacenters[0]
	us.Name, us.ClusterRef, us.CQLPort = "us-1", &v1alpha1.ClusterReference{Name: "us"}, 9142
	r.Spec.Datacenters = slices.Insert(r.Spec.Datacenters, 0, us)
}

// TestRegionComesAndGoes checks that an unreachable region does not prevent holding the others, and that
// deletion waits until its StatefulSets are freed.
func TestRegionComesAndGoes(t *testing.T) {
	f, us, regions := newFixture(t, withRegion), newFixture(t, nil), reachable{}
	f.Sets.(*sets.Client).Regions = regions
	expectHeld := func(when string, inLocal, inUS bool) {
		t.Helper()
		f.reconcile(t, decide.Decide)
		for cluster, want := range map[*fixture]bool{f: inLocal, us: inUS} {
			if got := cluster.set(t, "cassandra").Labels[v1alpha1.RolloutLabel] == "shop"; got != want {
				t.Errorf("%s: held %t (local: %t)", when, got, cluster == f)
			}
		}
	}
	expectHeld("lost from the start", true, false)
	regions["us"] = us.api
	expectHeld("reachable", true, true)
	if inputs, _ := f.reconcile(t, decide.Decide); inputs[0].Sets[0].Datacenter != "us-1" || f.targets[0].Port != 9042 || f.targets[1].Port != 9142 {
		t.Errorf("sets %+v, targets %+v", inputs[0].Sets, f.targets)
	}
	delete(regions, "us")
	if err := f.api.Delete(t.Context(), f.owner(t)); err != nil {
		t.Fatal(err)
	}
	expectHeld("deleted while lost", false, true)
	f.reconcile(t, decide.Decide)
	if st := f.owner(t).Status; st.WaitingFor != "datacenter us-1 to be reachable" || st.Nodes[1].Datacenter != "us-1" || st.Nodes[1].State != "?N" {
		t.Errorf("waiting for %q with nodes %+v", st.WaitingFor, st.Nodes)
	}
	regions["us"] = us.api
	expectHeld("back again", false, false)
	f.remove(t)
}

// TestChecksReportProblems checks that every Problem appears in status.checks, which is all that kubectl
// weir check reads.
func TestChecksReportProblems(t *testing.T) {
	taken := manual()
	taken.Labels[v1alpha1.RolloutLabel] = "older"
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) {
		withRegion(r)
		r.Status.CheckedAt = nil
		r.Spec.CQL = &v1alpha1.CassandraCQL{CredentialsSecretRef: &v1alpha1.LocalSecretReference{Name: "hidden"}}
	}, taken)
	f.Sets.(*sets.Client).Regions = reachable{}
	f.reconcile(t, decide.Decide)
	checks := f.owner(t).Status.Checks
	for _, want := range []string{"OnDelete", "belongs to CassandraRollout older", "may not read Secret", "cannot reach datacenter us-1: no route to host"} {
		if !slices.ContainsFunc(checks, func(c v1alpha1.CassandraCheck) bool {
			return c.Result == v1alpha1.CheckFail && strings.Contains(c.Message, want)
		}) {
			t.Errorf("no check fails with %q: %+v", want, checks)
		}
	}
}

func TestDuplicateInAnotherCluster(t *testing.T) {
	f := newFixture(t, withRegion)
	us := newFixture(t, func(r *v1alpha1.CassandraRollout) { r.UID, r.Finalizers = "duplicate", []string{v1alpha1.Finalizer} })
	f.Sets.(*sets.Client).Regions = reachable{"us": us.api}
	inputs, _ := f.reconcile(t, atRest)
	if p := inputs[0].Problems; len(p) != 1 || !strings.Contains(p[0].Message, "Cluster us also has a CassandraRollout shop") {
		t.Errorf("problems: %+v", p)
	}
}
