package chart

import (
	"os"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// TestLeastRights checks what the manual says about the first values under Install.
func TestLeastRights(t *testing.T) {
	page, err := os.ReadFile("../../../docs/start/install.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Install\n")
	_, block, _ := strings.Cut(section, "```yaml\n")
	block, _, _ = strings.Cut(block, "```")
	defaults, least := mustRender(t, nil, modern), mustRender(t, valuesOf(t, block), modern)

	for _, tc := range []struct {
		access
		byDefault, withValues bool
	}{
		{access{"weir", "shop", "patch", "deployments"}, true, true},
		{access{"weir", "shop", "create", "replicasets"}, true, true},
		{access{"weir", "shop", "patch", "services"}, true, true},
		{access{"weir", "shop", "patch", "httproutes"}, true, true},
		{access{"weir", "shop", "create", "pods/eviction"}, true, true},
		{access{"weir", "pay", "patch", "deployments"}, true, false},
		{access{"weir", "pay", "list", "pods"}, true, false},
		{access{"weir", "shop", "patch", "statefulsets"}, true, false},
		{access{"weir", "shop", "delete", "pods"}, true, false},
		{access{"weir", "", "get", "nodes"}, true, false},
		{access{"system:authenticated", "", "list", "freezes"}, true, false},
		{access{"weir", "shop", "get", "secrets"}, false, false},
		{access{"weir", "shop", "get", "configmaps"}, true, true},
		{access{"weir", "pay", "get", "configmaps"}, true, false},
		{access{"weir", "shop", "patch", "configmaps"}, false, false},
		{access{"weir", "shop", "create", "jobs"}, false, false},
		{access{"weir", "shop", "patch", "ingresses"}, false, false},
	} {
		if got := tc.grantedBy(t, defaults); got != tc.byDefault {
			t.Errorf("%v by default: got %t, want %t", tc.access, got, tc.byDefault)
		}
		if got := tc.grantedBy(t, least); got != tc.withValues {
			t.Errorf("%v with the manual's values: got %t, want %t", tc.access, got, tc.withValues)
		}
	}
}

// An access is a request that RBAC allows or denies.
type access struct{ subject, namespace, verb, resource string }

// grantedBy reports whether a binding among objects allows a.
func (a access) grantedBy(t *testing.T, objects []*unstructured.Unstructured) bool {
	t.Helper()
	inScope := slices.DeleteFunc(slices.Clone(objects), func(o *unstructured.Unstructured) bool {
		return o.GetNamespace() != "" && o.GetNamespace() != a.namespace
	})
	for _, o := range inScope {
		if !strings.HasSuffix(o.GetKind(), "RoleBinding") {
			continue
		}
		binding := find[rbacv1.RoleBinding](t, inScope, o.GetKind(), o.GetName())
		if !slices.ContainsFunc(binding.Subjects, func(s rbacv1.Subject) bool { return s.Name == a.subject }) {
			continue
		}
		for _, rule := range find[rbacv1.ClusterRole](t, inScope, binding.RoleRef.Kind, binding.RoleRef.Name).Rules {
			if slices.Contains(rule.Verbs, a.verb) && slices.Contains(rule.Resources, a.resource) {
				return true
			}
		}
	}
	return false
}
