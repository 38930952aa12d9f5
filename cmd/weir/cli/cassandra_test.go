package cli

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// shopRing returns a CassandraRollout whose release is in the second of two datacenters.
func shopRing() *v1alpha1.CassandraRollout {
	r := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop"}}
	r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1"}, {Name: "us-1"}}
	r.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Hold: "30m"}}}
	r.Spec.Between = &v1alpha1.Gates{Hold: "1h", Approvals: []v1alpha1.ApprovalGate{{Name: "next"}}}
	r.Status = v1alpha1.CassandraRolloutStatus{
		Datacenter: "us-1", Updated: "1/2", WaitingFor: "c-r1-0 and c-r2-0 to connect",
		Conditions: []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonReleasing, Message: "c-r2-0 has received nothing from c-r1-0."}},
		Release: v1alpha1.CassandraReleaseStatus{
			ReleaseStatus: v1alpha1.ReleaseStatus{Number: 7, Stage: v1alpha1.StageProgressing, Gates: []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "next", State: v1alpha1.GateWaiting}}},
		},
		Nodes: []v1alpha1.CassandraNodeStatus{
			{Name: "c-r1-0", Datacenter: "us-1", Rack: "r1", HostID: "6d1c", Address: "10.8.1.7", State: "UN", Version: "5.0.6", Updated: true},
			{Name: "c-r2-0", Datacenter: "us-1", Rack: "r2", HostID: "77ab", Address: "10.8.1.8", State: "DN", Version: "5.0.4"},
			{Name: "d-0", Datacenter: "eu-1", Rack: "r1"}, {Name: "d-1", Datacenter: "eu-1", Rack: "r2"},
		},
		Checks: []v1alpha1.CassandraCheck{{Name: "drain-hook", Result: v1alpha1.CheckWarn, Message: "StatefulSet c has no preStop hook."}, {Name: "grace-period", Result: v1alpha1.CheckPass}},
	}
	return r
}

func TestNodeTable(t *testing.T) {
	r := shopRing()
	r.Spec.Datacenters = r.Spec.Datacenters[1:]
	want := `Releasing: us-1 1/2
Datacenter: us-1
--  Address   Host ID  Rack  Node    Version  Template
UN  10.8.1.7  6d1c     r1    c-r1-0  5.0.6    new
DN  10.8.1.8  77ab     r2    c-r2-0  5.0.4    old
`
	if diff := cmp.Diff(want, nodeTable(r)); diff != "" {
		t.Errorf("the table of nodes: -want, +got:\n%s", diff)
	}
}

func TestExplainCassandra(t *testing.T) {
	e := explain.NewRing(shopRing())
	want := `shop/shop is Releasing: release 7, us-1 1/2.
c-r2-0 has received nothing from c-r1-0.

Gates:
  Waiting  Approval next

Checks:
  - Warn drain-hook: StatefulSet c has no preStop hook.

Next steps:
  - To continue the release, run: kubectl weir approve wcr/shop next -n shop --release 7
  - To roll back the updated nodes of this datacenter, run: kubectl weir abort wcr/shop -n shop --release 7
`
	if diff := cmp.Diff(want, ringText(&e)); diff != "" {
		t.Errorf("the explanation: -want, +got:\n%s", diff)
	}
}

func TestRingPlan(t *testing.T) {
	r := shopRing()
	r.Spec.Datacenters[1].Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "10m"}}}
	p := makeRingPlan(r, map[string][]time.Duration{"eu-1": {time.Minute, 90 * time.Second, 48 * time.Hour}, "us-1": {0}}, 0)
	want := `A release takes about 1h55m, if all goes well:
  before the first node: 2m, until the templates have stopped changing
  eu-1: 3 nodes, one after another: 6m (based on their last starts); holds of 35m
  us-1: 1 node, one after another: 2m (a guess: their start times are unknown); holds of 10m
  between datacenters: 1h
It also waits for approvals: next.
A node needs about 30s after its start to show that it is connected. Add the time that each
takes to drain. In a large ring with little traffic, the first restart may wait some minutes more.
`
	if diff := cmp.Diff(want, p.text()); diff != "" {
		t.Errorf("the plan: -want, +got:\n%s", diff)
	}
}

func TestRingPlanByRack(t *testing.T) {
	r := shopRing()
	r.Spec.RestartBy, r.Spec.Steps, r.Status.Nodes = v1alpha1.RestartByRack, nil, nil
	for _, rack := range []string{"a", "b", "c"} {
		r.Status.Nodes = append(r.Status.Nodes, v1alpha1.CassandraNodeStatus{Datacenter: "eu-1", Rack: rack})
	}
	for result, want := range map[v1alpha1.CheckResult]string{v1alpha1.CheckPass: "30 nodes, rack by rack: 12m", v1alpha1.CheckWarn: "30 nodes, one after another: 1h30m"} {
		r.Status.Checks = []v1alpha1.CassandraCheck{{Name: "whole-racks", Result: result}}
		if got := makeRingPlan(r, map[string][]time.Duration{"eu-1": slices.Repeat([]time.Duration{time.Minute}, 30)}, 2*time.Minute).text(); !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

// TestRestartAcrossClusters checks that restart patches a StatefulSet only in its own cluster, and
// prints the command if that cluster has no context.
func TestRestartAcrossClusters(t *testing.T) {
	r := shopRing()
	r.Spec.Datacenters[1].ClusterRef = &v1alpha1.ClusterReference{Name: "us"}
	r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "us-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "c"}}}}
	for _, contexts := range [][]string{{""}, {"", "us"}} {
		clusters := ringClusters{}
		for _, name := range contexts {
			set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "c", Labels: map[string]string{v1alpha1.RolloutLabel: "shop"}}}
			clusters[name] = fake.NewClientBuilder().WithScheme(newScheme()).WithObjects(set).Build()
		}
		sets, err := clusters.statefulSets(t.Context(), r, "us-1")
		if err != nil {
			t.Fatal(err)
		}
		err = (&session{out: io.Discard}).restartSets(t.Context(), r, sets)
		if (err == nil) != (clusters["us"] != nil) || err != nil && !strings.Contains(err.Error(), "kubectl -n shop rollout restart statefulset/c") {
			t.Errorf("with contexts %q: %v", contexts, err)
		}
		for name, api := range clusters {
			list := &appsv1.StatefulSetList{}
			if err := api.List(t.Context(), list); err != nil {
				t.Fatal(err)
			}
			if changed := list.Items[0].Spec.Template.Annotations[restartedAt] != ""; changed != (name == "us") {
				t.Errorf("with contexts %q, cluster %q changed: %t", contexts, name, changed)
			}
		}
	}
}

// TestAwaitRefusedRing checks that a brief refusal is ignored, because a file may list a
// CassandraRollout before its dependencies. A lasting refusal is a failure, even with a short timeout.
func TestAwaitRefusedRing(t *testing.T) {
	for _, refusal := range []string{v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonWorkloadNotFound} {
		for later, want := range map[string]outcome{v1alpha1.ReasonStable: outcomeDone, refusal: outcomeFailed} {
			r := shopRing()
			r.Status.Conditions[0].Reason = later
			clusters := ringClusters{"": fake.NewClientBuilder().WithScheme(newScheme()).WithObjects(r.DeepCopy()).Build()}
			r.Status.Conditions[0].Reason = refusal
			synctest.Test(t, func(t *testing.T) {
				if got, _, err := awaitCassandra(t.Context(), clusters, r, failureGrace/2, io.Discard); got != want || err != nil {
					t.Errorf("%s and then %s: the outcome is %d, not %d: %v", refusal, later, got, want, err)
				}
			})
		}
	}
}

func TestInRack(t *testing.T) {
	set := func(datacenter, name string) ringSet {
		return ringSet{StatefulSet: &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: name}}, datacenter: datacenter}
	}
	sets := []ringSet{set("us-1", "c-r1"), set("us-1", "c-r2"), set("eu-1", "d")}
	cases := map[string]struct {
		sets       []ringSet
		rack, want string
	}{
		"All":     {sets, "", ""},
		"One":     {sets[:2], "r2", ""},
		"Shared":  {sets, "r1", "StatefulSet d has nodes in rack r2, too"},
		"Unknown": {sets[:2], "r9", "the racks are r1, r2"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := shopRing()
			r.Status.Nodes = append(r.Status.Nodes, v1alpha1.CassandraNodeStatus{Name: "d-2", Datacenter: "eu-1"}) // This node is unreachable.
			got, err := inRack(r, tc.sets, tc.rack)
			if tc.want != "" {
				if err == nil || !strings.Contains(err.Error(), tc.want) {
					t.Errorf("got %v, want an error with %q", err, tc.want)
				}
				return
			}
			if err != nil || tc.rack != "" && (len(got) != 1 || got[0].Name != "c-"+tc.rack) || tc.rack == "" && len(got) != 3 {
				t.Errorf("got %v, %v", got, err)
			}
		})
	}
}

func TestCassandraArguments(t *testing.T) {
	t.Setenv("KUBECONFIG", "/does/not/exist")
	for args, want := range map[string]string{
		"check shop":                         "set KUBECONFIG or --kubeconfig",
		"restart shop":                       "set KUBECONFIG or --kubeconfig",
		"restart shop --node a":              "write wcr/shop",
		"restart wcr/shop --node a --rack b": "--node names one node",
		"get web wcr/shop":                   "name Rollouts or CassandraRollouts, not both",
		"get wcr wcr/shop":                   "wcr stands for all CassandraRollouts",
		"why wcr/shop":                       "set KUBECONFIG or --kubeconfig",
	} {
		if _, err := run(t, strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", args, err, want)
		}
	}
}

// TestRestartAfterFailure checks that restart refuses a failed template, which the annotation would turn
// into a new revision.
func TestRestartAfterFailure(t *testing.T) {
	r := shopRing()
	for revision, refused := range map[string]bool{"failed": true, "fix": false} {
		r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "d", Revision: revision, FailedRevision: "failed"}}}}
		set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "d", Labels: map[string]string{v1alpha1.RolloutLabel: "shop"}}}
		api := fake.NewClientBuilder().WithScheme(newScheme()).WithObjects(set).Build()
		err := (&session{out: io.Discard}).restartSets(t.Context(), r, []ringSet{{set, "eu-1", api}})
		if changed := set.Spec.Template.Annotations[restartedAt] != ""; changed == refused || refused && (err == nil || !strings.Contains(err.Error(), "--revert")) {
			t.Errorf("with the revision %q, changed: %t, error: %v", revision, changed, err)
		}
	}
}

// TestRestartIsHeld checks that restart holds each StatefulSet in the write that changes its template,
// and changes nothing if any StatefulSet is unmanaged.
func TestRestartIsHeld(t *testing.T) {
	r := shopRing()
	set := func(name, label string) *appsv1.StatefulSet {
		s := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{v1alpha1.RolloutLabel: label}}}
		s.Spec.UpdateStrategy.Type = appsv1.RollingUpdateStatefulSetStrategyType
		return s
	}
	for label, held := range map[string]bool{"shop": true, "off": false, "": false} {
		api := fake.NewClientBuilder().WithScheme(newScheme()).WithObjects(set("a", "shop"), set("b", label)).Build()
		list := &appsv1.StatefulSetList{}
		if err := api.List(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		s := &session{out: io.Discard}
		if err := s.restartSets(t.Context(), r, []ringSet{{&list.Items[0], "eu-1", api}, {&list.Items[1], "eu-1", api}}); (err == nil) != held {
			t.Errorf("with the label %q: %v", label, err)
		}
		if err := api.List(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		for _, after := range list.Items {
			strategy := after.Spec.UpdateStrategy.RollingUpdate
			if changed := after.Spec.Template.Annotations[restartedAt] != ""; changed != held || changed && (strategy == nil || *strategy.Partition != 1000000) {
				t.Errorf("with the label %q %s changed: %t, strategy %+v", label, after.Name, changed, strategy)
			}
		}
	}
}
