package chart

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// withIngress has one class with two controllers, as during a migration.
var withIngress = map[string]any{"ingress": map[string]any{"nginx": []any{"http://old.example", "https://new.example:9443"}}}

// TestIngress checks that the controller gets every ingress address, and that its NetworkPolicy allows
// the probe requests in both directions.
func TestIngress(t *testing.T) {
	objects := mustRender(t, withIngress, modern)
	got := find[appsv1.Deployment](t, objects, "Deployment", "weir").Spec.Template.Spec.Containers[0].Args
	policy := find[networkingv1.NetworkPolicy](t, objects, "NetworkPolicy", "weir").Spec
	for _, rule := range policy.Egress {
		for _, p := range rule.Ports {
			got = append(got, "out "+p.Port.String())
		}
	}
	for _, rule := range policy.Ingress {
		for _, p := range rule.Ports {
			got = append(got, "in "+p.Port.String())
		}
	}
	for _, want := range []string{
		"--ingress=nginx=http://old.example", "--ingress=nginx=https://new.example:9443",
		"out 80", "out 8000", "out 9443", "in check-stable", "in check-canary",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("%q is missing in %q", want, got)
		}
	}
	for _, bad := range []map[string]any{{"nginx": "a.example"}, {"nginx": "http://a.example/"}, {"nginx": []any{}}, {"NGINX": "http://a.example"}, {"enabled": true}} {
		if _, err := Render(map[string]any{"ingress": bad}, modern); err == nil {
			t.Errorf("ingress %v is accepted", bad)
		}
	}
}
