package cli

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/explain"
)

// gatedObjects returns the fleet, a ring, and the Rollout lab/back whose previous version would skip its steps.
func gatedObjects(t *testing.T) []client.Object {
	t.Helper()
	named := metav1.ObjectMeta{Namespace: "lab", Name: "back", UID: "back"}
	r, old := &v1alpha1.Rollout{ObjectMeta: named}, &appsv1.ReplicaSet{ObjectMeta: named}
	r.Spec = v1alpha1.RolloutSpec{
		WorkloadRef: v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: "back"}, Expedite: &v1alpha1.Expedite{RevertsWithin: "1h"},
		Steps: []v1alpha1.Step{{Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "qa"}}, Jobs: []v1alpha1.JobGate{{Name: "smoke"}}}}},
	}
	r.Status.Release.Number, r.Status.Workload.ManagedBy = 2, v1alpha1.ToolHelm
	r.Status.History = []v1alpha1.HistoryEntry{
		{Number: 2, Result: v1alpha1.ResultPromoted, Revision: "new", Tag: "v2", Core: "b", Replaced: "old", ReplacedCore: "a", EndTime: new(metav1.Now())},
		{Number: 1, Result: v1alpha1.ResultPromoted, Revision: "old", Tag: "v1", Core: "a"},
	}
	old.Labels, old.OwnerReferences = map[string]string{revisionLabel: "old"}, []metav1.OwnerReference{{UID: "back"}}
	ring := fixture.LateRing()
	ring.ObjectMeta = named
	ring.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "c", From: "old", Revision: "new"}}}}
	return append(fleetObjects(t), r, old, ring, &appsv1.Deployment{ObjectMeta: named})
}

func TestSkippingGatesAsks(t *testing.T) {
	t.Setenv("KUBECONFIG", "testdata/fleet/kubeconfig")
	for command, want := range map[string][]string{
		"promote pay -n bank":            {"This skips the rest of step 1/2", "To pass only the gate sre-leads", "Promote release 7 of bank/pay (revision new)?"},
		"expedite fix -n bank":           {"This skips Freezes", "waits for Freeze sale", "Expedite release 8 of bank/fix"},
		"undo back -n lab":               {"Helm still has the newer template", "the approval qa, the smoke test smoke", "back to version v1?"},
		"letgo back -n lab":              {"the approval qa, the smoke test smoke", "away from Weir?"},
		"abort wcr/back --revert -n lab": {"old templates in eu-1", "without soak times"},
		"abort pay -n bank":              nil,
	} {
		for name, tc := range map[string]struct {
			isTerminal   bool
			input, flags string
		}{"No": {true, "\n", ""}, "Yes": {true, "y\n", ""}, "Flag": {true, "", " --yes"}, "Script": {false, "n\n", ""}} {
			t.Run(command+"/"+name, func(t *testing.T) {
				api := &apiServer{store: newStore(gatedObjects(t))}
				server := httptest.NewServer(api)
				out, err := runWith(t, func(...any) bool { return tc.isTerminal }, tc.input, strings.Fields(command+tc.flags+" --server "+server.URL)...)
				server.Close()
				asks := want != nil && tc.isTerminal && tc.flags == ""
				declines := asks && tc.input != "y\n"
				if strings.Contains(out, "[y/N]") != asks || errors.Is(err, errDeclined) != declines || (api.writes == nil) != declines {
					t.Errorf("got the writes %q, the error %v and the output:\n%s", api.writes, err, out)
				}
				if asks {
					fixture.WantTexts(t, out, want...)
				}
			})
		}
	}
}

// TestOnlyExpediteSkipsPredecessors also covers the state Held, in which a predecessor needs a person.
func TestOnlyExpediteSkipsPredecessors(t *testing.T) {
	for _, state := range []string{v1alpha1.ReasonWaitingForPredecessor, v1alpha1.ReasonHeld} {
		s := explain.SubjectOf(fixture.Rollout(state, "", func(r *v1alpha1.Rollout) {
			r.Spec.ReleaseAfter = []v1alpha1.Predecessor{{PredecessorReference: v1alpha1.PredecessorReference{Name: "api"}}}
			r.Status.Release.Stage, r.Status.Wait.Reason, r.Status.WaitingFor = v1alpha1.StageProgressing, v1alpha1.WaitPredecessor, "the release of api"
		}))
		promotion := &v1alpha1.Approval{Spec: v1alpha1.ApprovalSpec{Action: v1alpha1.ActionPromote, Release: s.Release.Number}}
		fixture.WantTexts(t, deferral(s, promotion), "waits for the release of api", "kubectl weir expedite")
		fixture.WantTexts(t, expediteSkips(s), "api (spec.releaseAfter)", "now waits for the release of api")
	}
}
