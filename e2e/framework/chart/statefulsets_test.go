package chart

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// TestStatefulSets checks that permissions, policies and the controller's flag agree. A nil value
// removes its key, as reusing the values of an older chart does.
func TestStatefulSets(t *testing.T) {
	on, off, unset := map[string]any{"enabled": true}, map[string]any{"enabled": false}, map[string]any{}
	for name, tc := range map[string]struct {
		statefulSets, cassandra map[string]any
		rollouts, rings         bool
	}{
		"Default":               {unset, unset, true, true},
		"Older":                 {nil, on, true, true},
		"Oldest":                {nil, nil, true, true},
		"WithoutCassandra":      {unset, off, false, false},
		"OlderWithoutCassandra": {nil, off, false, false},
		"OnlyRollouts":          {on, off, true, false},
		"OnlyCassandra":         {off, on, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			objects := mustRender(t, map[string]any{"statefulSets": tc.statefulSets, "cassandra": tc.cassandra}, modern)
			may := func(verb, resource string) bool {
				return slices.ContainsFunc(find[rbacv1.ClusterRole](t, objects, "ClusterRole", "weir").Rules, func(r rbacv1.PolicyRule) bool {
					return slices.Contains(r.Verbs, verb) && slices.Contains(r.Resources, resource)
				})
			}
			args := find[appsv1.Deployment](t, objects, "Deployment", "weir").Spec.Template.Spec.Containers[0].Args
			either := tc.rollouts || tc.rings
			got := map[string]bool{
				"flag": !slices.Contains(args, "--statefulsets=false"), "revisions": may("list", "controllerrevisions"),
				"pods": may("delete", "pods"), "sets": may("patch", "statefulsets"), "rings": may("list", "cassandrarollouts"),
			}
			want := map[string]bool{"flag": tc.rollouts, "revisions": tc.rollouts, "pods": either, "sets": either, "rings": tc.rings}
			for policy, wanted := range map[string]bool{
				"weir-hold-statefulset": either, "weir-keep-hold-statefulset": either, "weir-orphan-statefulset": either,
				"weir-scale-to-zero": either, "weir-scale-statefulset": either,
				"weir-recreated-workload": tc.rollouts, "weir-keep-revision": tc.rollouts, "weir-recreated-statefulset": tc.rings, "weir-stop-datacenter": tc.rings,
			} {
				want[policy] = wanted
				got[policy] = slices.ContainsFunc(objects, func(o *unstructured.Unstructured) bool { return o.GetName() == policy })
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("-want, +got:\n%s", diff)
			}
		})
	}
}
