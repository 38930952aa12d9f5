package cassandra

import (
	"errors"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestNodeTableFollowsPolls checks that status.nodes is updated even if the decision has no status.
func TestNodeTableFollowsPolls(t *testing.T) {
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) { r.Status.Release.Stage = v1alpha1.StageProgressing })
	for _, poll := range []struct {
		failure error
		want    string
		written bool
	}{{nil, "UN", true}, {nil, "UN", false}, {errors.New("connection refused"), "?N", true}, {nil, "UN", true}} {
		before := f.owner(t).ResourceVersion
		f.refuses = poll.failure
		f.reconcile(t, atRest)
		r := f.owner(t)
		if nodes := r.Status.Nodes; len(nodes) != 1 || nodes[0].State != poll.want || (r.ResourceVersion != before) != poll.written {
			t.Errorf("%+v: got %+v, version %s after %s", poll, nodes, r.ResourceVersion, before)
		}
	}
}
