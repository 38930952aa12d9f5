package dashboard

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/explain"
)

var cut = v1alpha1.RingObstacle{From: v1alpha1.PodReference{Name: "r1-0", Datacenter: "eu"}, To: v1alpha1.PodReference{Name: "r4-0", Datacenter: "us"}, Broken: true}

// ringWith returns a ring with racks r1 to r3 in eu and r4 to r6 in us.
func ringWith(obstacle v1alpha1.RingObstacle, perRack int) *v1alpha1.CassandraRollout {
	r := &v1alpha1.CassandraRollout{}
	r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu"}, {Name: "us"}}
	r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonReleasing}}
	r.Status.Wait.Obstacle = obstacle
	r.Status.Release.Stage, r.Status.Datacenter = v1alpha1.StageProgressing, "eu"
	r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "r1", From: "a", Revision: "b"}}}}
	for i := range 6 * perRack {
		rack := i / perRack
		r.Status.Nodes = append(r.Status.Nodes, v1alpha1.CassandraNodeStatus{
			Name: fmt.Sprintf("r%d-%d", rack+1, i%perRack), Datacenter: r.Spec.Datacenters[rack/3].Name, Rack: fmt.Sprint("rack", rack+1), State: "UN", Version: "5.0.4", Updated: true,
		})
	}
	return r
}

func drawRing(t *testing.T, r *v1alpha1.CassandraRollout) string {
	t.Helper()
	d := newDashboard(Options{})
	var b strings.Builder
	if err := d.pages.ExecuteTemplate(&b, "ring", ringOf(r, explain.SubjectOf(r).View(listTime).Obstacles)); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestRingNodes(t *testing.T) {
	for perRack, named := range map[int]int{3: 18, 50: 6} {
		r := ringWith(cut, perRack)
		r.Status.Restarting = &v1alpha1.RestartingNode{Datacenter: "eu", Pod: "r1-1"}
		r.Status.Ill = []v1alpha1.DownNode{{Datacenter: "eu", Pod: "r3-0", MissedWrites: true}}
		second := r.Status.Nodes[perRack:]
		second[0].State, second[0].Rack, second[1].State = "DN", "", "?N"
		text := drawRing(t, r)
		inOrder(t, text, "Broken connection", "r1-0 (eu)", "r4-0 (us)", "eu <small>in progress", "1 down",
			"rack1", `is-cut" title="r1-0: up, updated`, "r1-1: restarting", "r1-2: up, updated", "rack2", "r2-0: down", "r2-1: unknown", `r2-2: up"`,
			"rack3", "r3-0: missed writes", "rack4", `is-cut" title="r4-0: up"`, "Node table", "updated (UN), broken connection", "down (DN)")
		if all, names := strings.Count(text, `"ring-node `), strings.Count(text, "</i><span>"); all != 6*perRack || names != named {
			t.Errorf("got %d nodes and %d names, want %d and %d", all, names, 6*perRack, named)
		}
		if perRack > 10 {
			inOrder(t, text, "r1-9:", "r1-10:")
		}
	}
}

func TestFinishedDatacenter(t *testing.T) {
	v := visitWith(t, Options{ClusterFlags: " --context x"}, fixture.LateRing())
	inOrder(t, v.reads("/cassandrarollouts/shop/shop"), "No node of us-1 restarts", "eu-1 finished in an earlier release", "Load: 60.0 GiB before", "crashed 1 time",
		"Host ID</th><th scope=\"col\">Load", "3.0 GiB</td></tr>", "Other options", "--revert", "controllerrevision $r -n shop --context x -o")
}

func TestRingProblems(t *testing.T) {
	inOrder(t, drawRing(t, ringWith(v1alpha1.RingObstacle{UnreachableDatacenter: "us"}, 1)), "us <small>unreachable")

	r := ringWith(cut, 1)
	r.Status.Nodes[1].State, r.Status.Nodes[2].State = "UL", "DN"
	inOrder(t, drawRing(t, r), "r2-0: leaving", "down (DN)</td><td>5.0.4</td><td>current")

	r.Status.Checks = []v1alpha1.CassandraCheck{{Result: v1alpha1.CheckFail, Obstacle: cut}}
	r.Status.Wait.Obstacle.Broken = false
	if text := drawRing(t, r); strings.Contains(text, "is-cut") || !strings.Contains(text, "Unproven connection") {
		t.Errorf("with an old check and an unproven connection, got\n%s", text)
	}
	r.Status.Release.Stage = v1alpha1.StageIdle
	inOrder(t, drawRing(t, r), "Broken connection", "r1-0 (eu)", "r4-0 (us)")
}
