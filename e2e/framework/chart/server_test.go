package chart

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// serverValues returns the server's values as shown in the documentation.
func serverValues(more map[string]any) map[string]any {
	values := map[string]any{
		"server":  map[string]any{"enabled": true, "clusterName": "prod-eu"},
		"channel": map[string]any{"create": true, "slack": map[string]any{"secretRef": map[string]any{"name": "slack"}}},
	}
	for key, value := range more {
		values[key] = value
	}
	return values
}

// TestServerIsOff checks that the chart renders no server objects by default.
func TestServerIsOff(t *testing.T) {
	for _, o := range mustRender(t, nil, modern) {
		if strings.Contains(o.GetName(), "server") || o.GetKind() == "Channel" {
			t.Errorf("the chart renders %s %s though nobody asked for the server", o.GetKind(), o.GetName())
		}
	}
}

func TestServer(t *testing.T) {
	objects := mustRender(t, serverValues(map[string]any{"watchNamespaces": []any{"shop"}}), modern)
	server := find[appsv1.Deployment](t, objects, "Deployment", "weir-server")
	if args := server.Spec.Template.Spec.Containers[0].Args; args[0] != "server" || !slices.Contains(args, "--cluster-name=prod-eu") || !slices.Contains(args, "--namespace=shop") {
		t.Errorf("the server runs with %q", args)
	}
	// The Service, the budget and the NetworkPolicy of the controller select by its labels.
	controller := find[appsv1.Deployment](t, objects, "Deployment", "weir").Spec.Selector.MatchLabels
	if name := "app.kubernetes.io/name"; server.Spec.Template.Labels[name] == controller[name] {
		t.Error("the pods of the server are taken for the controller's")
	}
	channel := find[v1alpha1.Channel](t, objects, "Channel", "releases")

	if channel.Spec.Slack.SecretRef.Name != "slack" || channel.GetAnnotations()["channel.weir.dev/is-default"] != "true" {
		t.Errorf("want a default Channel by Secret slack, got %+v", channel)
	}
	testGolden(t, serverRoles(t, objects), "rbac-server.golden.yaml")
}

// serverRoles returns the rules of the server's roles, as text.
func serverRoles(t *testing.T, objects []*unstructured.Unstructured) []byte {
	t.Helper()
	return roles(t, slices.DeleteFunc(objects, func(o *unstructured.Unstructured) bool { return !strings.HasPrefix(o.GetName(), "weir-server") }))
}

// TestServerChangesNothing checks that the server, which handles input from the internet, cannot modify
// workloads.
func TestServerChangesNothing(t *testing.T) {
	for _, o := range mustRender(t, serverValues(nil), modern) {
		if !strings.HasSuffix(o.GetKind(), "Role") || !strings.HasPrefix(o.GetName(), "weir-server") {
			continue
		}
		role := find[rbacv1.ClusterRole](t, []*unstructured.Unstructured{o}, o.GetKind(), o.GetName())
		for _, rule := range role.Rules {
			for _, resource := range rule.Resources {
				own := slices.Contains([]string{"channels/status", "leases", "configmaps", "approvals", "localsubjectaccessreviews", "events"}, resource)
				writes := slices.ContainsFunc(rule.Verbs, func(verb string) bool { return !slices.Contains([]string{"get", "list", "watch"}, verb) })
				if writes && !own {
					t.Errorf("%s %s: the server may %v %s", o.GetKind(), o.GetName(), rule.Verbs, resource)
				}
			}
		}
	}
}

func TestServerProxy(t *testing.T) {
	server := map[string]any{"enabled": true, "clusterName": "prod-eu", "proxy": "http://proxy.example.com:3128"}
	ports := addedPorts(t, mustRender(t, map[string]any{"server": server}, modern), "weir-server")
	if diff := cmp.Diff([]int{3128}, ports); diff != "" {
		t.Errorf("further ports that the server may connect to: -want, +got:\n%s", diff)
	}
}

// TestServerPage checks that only the peers listed in the values can reach the dashboard.
func TestServerPage(t *testing.T) {
	screens := map[string]any{"ipBlock": map[string]any{"cidr": "192.0.2.0/24"}}
	for name, tc := range map[string]struct {
		page map[string]any
		// open maps each open port to its number of allowed peers. Zero allows all peers.
		open map[string]int
	}{
		"Off":    {map[string]any{}, map[string]int{"health": 2, "metrics": 0}},
		"Nobody": {map[string]any{"enabled": true}, map[string]int{"health": 2, "metrics": 0}},
		"Some":   {map[string]any{"enabled": true, "hosts": []any{"weir.example.com"}, "from": []any{screens}}, map[string]int{"health": 2, "metrics": 0, "page": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			server := map[string]any{"enabled": true, "clusterName": "prod-eu", "page": tc.page}
			objects := mustRender(t, map[string]any{"server": server}, modern)
			open := map[string]int{}
			for _, rule := range find[networkingv1.NetworkPolicy](t, objects, "NetworkPolicy", "weir-server").Spec.Ingress {
				open[rule.Ports[0].Port.String()] = len(rule.From)
			}
			if diff := cmp.Diff(tc.open, open); diff != "" {
				t.Errorf("open ports: -want, +got:\n%s", diff)
			}
			if name == "Some" {
				args := find[appsv1.Deployment](t, objects, "Deployment", "weir-server").Spec.Template.Spec.Containers[0].Args
				hosts := "--page-host=weir-server-page,weir-server-page.weir-system,weir-server-page.weir-system.svc,weir.example.com"
				if !slices.Contains(args, hosts) || !slices.Contains(args, "--page-bind-address=:8082") {
					t.Errorf("the server runs with %q", args)
				}
				testGolden(t, serverRoles(t, objects), "rbac-server-page.golden.yaml")
			}
		})
	}
}

func TestServerNeedsAName(t *testing.T) {
	_, err := Render(map[string]any{"server": map[string]any{"enabled": true}}, modern)
	if err == nil || !strings.Contains(err.Error(), "clusterName") {
		t.Errorf("messages must say which cluster they are about: want an error that names clusterName, got %v", err)
	}
}
