package cli

import (
	"io"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
)

// TestRestartAcrossClusters checks that restart patches a StatefulSet only in its own cluster, and
// prints the command if that cluster has no context.
func TestRestartAcrossClusters(t *testing.T) {
	r := fixture.Ring()
	r.Spec.Datacenters[1].ClusterRef = &v1alpha1.ClusterReference{Name: "us"}
	r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "us-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "c"}}}}
	for _, contexts := range [][]string{{""}, {"", "us"}} {
		clusters := inspect.Clusters{}
		for _, name := range contexts {
			set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "c", Labels: map[string]string{v1alpha1.RolloutLabel: "shop"}}}
			clusters[name] = fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(set).Build()
		}
		sets, err := clusters.StatefulSets(t.Context(), r, "us-1")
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

func TestInRack(t *testing.T) {
	set := func(datacenter, name string) inspect.RingSet {
		return inspect.RingSet{StatefulSet: &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: name}}, Datacenter: datacenter}
	}
	sets := []inspect.RingSet{set("us-1", "c-r1"), set("us-1", "c-r2"), set("eu-1", "d")}
	cases := map[string]struct {
		sets       []inspect.RingSet
		rack, want string
	}{
		"All":     {sets, "", ""},
		"One":     {sets[:2], "r2", ""},
		"Shared":  {sets, "r1", "StatefulSet d has nodes in rack r2, too"},
		"Unknown": {sets[:2], "r9", "the racks are r1, r2"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := fixture.Ring()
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
	r := fixture.Ring()
	for revision, refused := range map[string]bool{"failed": true, "fix": false} {
		r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "d", Revision: revision, FailedRevision: "failed"}}}}
		set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "d", Labels: map[string]string{v1alpha1.RolloutLabel: "shop"}}}
		api := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(set).Build()
		err := (&session{out: io.Discard}).restartSets(t.Context(), r, []inspect.RingSet{{StatefulSet: set, Datacenter: "eu-1", API: api}})
		if changed := set.Spec.Template.Annotations[restartedAt] != ""; changed == refused || refused && (err == nil || !strings.Contains(err.Error(), "--revert")) {
			t.Errorf("with the revision %q, changed: %t, error: %v", revision, changed, err)
		}
	}
}

// TestRestartIsHeld checks that restart holds each StatefulSet in the write that changes its template,
// and changes nothing if any StatefulSet is unmanaged.
func TestRestartIsHeld(t *testing.T) {
	r := fixture.Ring()
	set := func(name, label string) *appsv1.StatefulSet {
		s := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{v1alpha1.RolloutLabel: label}}}
		s.Spec.UpdateStrategy.Type = appsv1.RollingUpdateStatefulSetStrategyType
		return s
	}
	for label, held := range map[string]bool{"shop": true, "off": false, "": false} {
		api := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(set("a", "shop"), set("b", label)).Build()
		list := &appsv1.StatefulSetList{}
		if err := api.List(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		s := &session{out: io.Discard}
		if err := s.restartSets(t.Context(), r, []inspect.RingSet{{StatefulSet: &list.Items[0], Datacenter: "eu-1", API: api}, {StatefulSet: &list.Items[1], Datacenter: "eu-1", API: api}}); (err == nil) != held {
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
