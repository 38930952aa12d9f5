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

// reachable are the other clusters that answer.
type reachable map[string]client.Client

func (r reachable) Connect(_ context.Context, name, _ string) (*region.Cluster, error) {
	if r[name] == nil {
		return nil, errors.New("no route to host")
	}
	return &region.Cluster{Client: r[name]}, nil
}

// withRegion puts a datacenter in cluster us first.
func withRegion(r *v1alpha1.CassandraRollout) {
	us := r.Spec.Datacenters[0]
	us.Name, us.ClusterRef, us.CQLPort = "us-1", &v1alpha1.ClusterReference{Name: "us"}, 9142
	r.Spec.Datacenters = slices.Insert(r.Spec.Datacenters, 0, us)
}

// TestRegionComesAndGoes: a lost region does not keep the others from being held, and the
// CassandraRollout stays until that region has its StatefulSets back.
func TestRegionComesAndGoes(t *testing.T) {
	w, us, regions := newWorld(t, withRegion), newWorld(t, nil), reachable{}
	w.Sets.(*sets.Client).Regions = regions
	expectHeld := func(when string, atHome, inUS bool) {
		t.Helper()
		w.pass(t, decide.Decide)
		for cluster, want := range map[*world]bool{w: atHome, us: inUS} {
			if got := cluster.set(t, "cassandra").Labels[v1alpha1.RolloutLabel] == "shop"; got != want {
				t.Errorf("%s: held %t (at home: %t)", when, got, cluster == w)
			}
		}
	}
	expectHeld("lost from the start", true, false)
	regions["us"] = us.api
	expectHeld("reachable", true, true)
	if inputs, _ := w.pass(t, decide.Decide); inputs[0].Sets[0].Datacenter != "us-1" || w.targets[0].Port != 9042 || w.targets[1].Port != 9142 {
		t.Errorf("sets %+v, targets %+v", inputs[0].Sets, w.targets)
	}
	delete(regions, "us")
	if err := w.api.Delete(t.Context(), w.owner(t)); err != nil {
		t.Fatal(err)
	}
	expectHeld("deleted while lost", false, true)
	w.pass(t, decide.Decide)
	if st := w.owner(t).Status; st.WaitingFor != "datacenter us-1 to be reachable" || st.Nodes[1].Datacenter != "us-1" || st.Nodes[1].State != "?N" {
		t.Errorf("waiting for %q with nodes %+v", st.WaitingFor, st.Nodes)
	}
	regions["us"] = us.api
	expectHeld("back again", false, false)
	w.remove(t)
}

// TestChecksReportProblems: kubectl weir check reads only the checks, so they have to show
// everything that blocks a release.
func TestChecksReportProblems(t *testing.T) {
	taken := manual()
	taken.Labels[v1alpha1.RolloutLabel] = "older"
	w := newWorld(t, func(r *v1alpha1.CassandraRollout) {
		withRegion(r)
		r.Status.CheckedAt = nil
		r.Spec.CQL = &v1alpha1.CassandraCQL{CredentialsSecretRef: &v1alpha1.LocalSecretReference{Name: "hidden"}}
	}, taken)
	w.Sets.(*sets.Client).Regions = reachable{}
	w.pass(t, decide.Decide)
	checks := w.owner(t).Status.Checks
	for _, want := range []string{"OnDelete", "belongs to CassandraRollout older", "may not read Secret", "cannot reach datacenter us-1: no route to host"} {
		if !slices.ContainsFunc(checks, func(c v1alpha1.CassandraCheck) bool {
			return c.Result == v1alpha1.CheckFail && strings.Contains(c.Message, want)
		}) {
			t.Errorf("no check fails with %q: %+v", want, checks)
		}
	}
}

func TestTwinInAnotherCluster(t *testing.T) {
	w := newWorld(t, withRegion)
	us := newWorld(t, func(r *v1alpha1.CassandraRollout) { r.UID, r.Finalizers = "twin", []string{v1alpha1.Finalizer} })
	w.Sets.(*sets.Client).Regions = reachable{"us": us.api}
	inputs, _ := w.pass(t, atRest)
	if p := inputs[0].Problems; len(p) != 1 || !strings.Contains(p[0].Message, "Cluster us also has a CassandraRollout shop") {
		t.Errorf("problems: %+v", p)
	}
}
