package chart

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestRemoteAccess checks that the ServiceAccount for another cluster is trusted only on request, and
// works only in the listed namespaces.
func TestRemoteAccess(t *testing.T) {
	if _, err := Render(map[string]any{"cassandra": map[string]any{"remoteAccess": true}}, modern); err == nil || !strings.Contains(err.Error(), "remoteNamespaces is empty") {
		t.Errorf("without namespaces: %v", err)
	}
	for _, tc := range []struct {
		enabled    bool
		namespaces []any
		want       []string
	}{
		{false, []any{}, nil},
		{true, []any{"shop"}, []string{"ClusterRoleBinding /weir-remote", "RoleBinding shop/weir-remote-work"}},
	} {
		for _, cluster := range []Cluster{modern, {}} {
			var bindings []string
			trusted := false
			for _, o := range mustRender(t, map[string]any{"cassandra": map[string]any{"remoteAccess": tc.enabled, "remoteNamespaces": tc.namespaces}}, cluster) {
				if strings.Contains(fmt.Sprint(o.Object["subjects"]), "weir-remote") {
					bindings = append(bindings, o.GetKind()+" "+o.GetNamespace()+"/"+o.GetName())
				}
				trusted = trusted || strings.Contains(fmt.Sprint(o.Object["spec"]), ":weir-remote'")
			}
			slices.Sort(bindings)
			if diff := cmp.Diff(tc.want, bindings); diff != "" || trusted != tc.enabled {
				t.Errorf("%+v: trusted by the policy: %t; bindings -want, +got:\n%s", tc, trusted, diff)
			}
		}
	}
}
