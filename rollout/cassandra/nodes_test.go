package cassandra

import (
	"errors"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestNodeTableFollowsPolls: the table changes with the nodes, even if there is no decision to record.
func TestNodeTableFollowsPolls(t *testing.T) {
	w := newWorld(t, func(r *v1alpha1.CassandraRollout) { r.Status.Release.Stage = v1alpha1.StageProgressing })
	for _, poll := range []struct {
		failure error
		want    string
		written bool
	}{{nil, "UN", true}, {nil, "UN", false}, {errors.New("connection refused"), "?N", true}, {nil, "UN", true}} {
		before := w.owner(t).ResourceVersion
		w.refuses = poll.failure
		w.pass(t, atRest)
		r := w.owner(t)
		if nodes := r.Status.Nodes; len(nodes) != 1 || nodes[0].State != poll.want || (r.ResourceVersion != before) != poll.written {
			t.Errorf("%+v: got %+v, version %s after %s", poll, nodes, r.ResourceVersion, before)
		}
	}
}
