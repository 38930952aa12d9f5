package render

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestNodeTable(t *testing.T) {
	r := fixture.Ring()
	r.Spec.Datacenters = r.Spec.Datacenters[1:]
	want := `Releasing: us-1 1/2
Datacenter: us-1
--  Address   Host ID  Rack  Node    Version  Template  Load
UN  10.8.1.7  6d1c     r1    c-r1-0  5.0.6    new       1.5 GiB
DN  10.8.1.8  77ab     r2    c-r2-0  5.0.4    old       ?
`
	r.Status.Nodes[0].Load = 3 << 29
	r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "us-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "c-r1", From: "a"}}}}
	var got strings.Builder
	if err := Status(&got, explain.SubjectOf(r).View(fixture.Noon), fixture.Noon); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("the table of nodes: -want, +got:\n%s", diff)
	}
}

func TestProgress(t *testing.T) {
	var out strings.Builder
	report := Progress(&out)
	waiting := fixture.Rollout(v1alpha1.ReasonWaitingForApproval, "", nil)
	waiting.Status.WaitingFor = "approval sre 0/1"
	for _, answer := range []inspect.State{
		snapshotOf(fixture.Rollout(v1alpha1.ReasonReleasing, "", nil)).State, snapshotOf(waiting).State, snapshotOf(waiting).State, {Resolved: snapshotOf(waiting).Resolved, StaleNote: "the API server is away"},
	} {
		report(answer)
	}
	want := "web: Releasing\nweb: WaitingForApproval, waiting for approval sre 0/1\nweb: the API server is away\n"
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("each change must be printed once: -want +got:\n%s", diff)
	}
}
