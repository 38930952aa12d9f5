package ringsets

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestEditDatacenters checks that the API server lets users add a datacenter during a release, and correct it.
func TestEditDatacenters(t *testing.T) {
	t.Parallel()
	w := newRing(t, appsv1.ParallelPodManagement)
	type list = []v1alpha1.CassandraDatacenter
	first := w.owner.Spec.Datacenters[0]
	w.owner.Status.Release.Stage = v1alpha1.StageProgressing
	w.owner.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{
		{Name: first.Name, StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "cassandra", From: "a", Revision: "b"}}},
		{Name: "added", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "added", Revision: "b"}}},
	}
	w.Must(w.weir.Status().Update(t.Context(), w.owner))
	added, renamed, edited := first, first, first
	added.Name, renamed.Name, edited.Selector.MatchLabels = "added", "renamed", map[string]string{"app": "other"}
	w.owner.Spec.Datacenters = list{first, added}
	w.Must(w.Admin.Update(t.Context(), w.owner))

	for name, datacenters := range map[string]list{"Reorder": {added, first}, "Correct": {first, renamed}, "Edit": {edited, added}, "Remove": {added}} {
		r := w.owner.DeepCopy()
		r.Spec.Datacenters = datacenters
		err := w.Admin.Update(t.Context(), r, client.DryRunAll)
		if isRefused := slices.Contains([]string{"Edit", "Remove"}, name); (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "abort it first") {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}
