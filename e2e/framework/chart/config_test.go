package chart

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// TestVersionedConfigMaps checks that the rights come only with the policies that limit them. Pods with a stamp keep
// their copies when the value is turned off.
func TestVersionedConfigMaps(t *testing.T) {
	off := map[string]any{"versionedConfigMaps": map[string]any{"enabled": false}}
	enabled := func(role string) []string {
		return []string{
			role + " configmaps [get list watch create delete]", role + " secrets [create]",
			"weir-config-author", "weir-config-copies", "weir-config-kept", "weir-config-leave", "weir-config-orphan", "weir-config-pods", "weir-config-secrets",
		}
	}
	for name, tc := range map[string]struct {
		values  map[string]any
		cluster Cluster
		want    []string
	}{
		"Default":      {nil, modern, enabled("ClusterRole /weir")},
		"OlderValues":  {map[string]any{"versionedConfigMaps": nil}, modern, enabled("ClusterRole /weir")},
		"Namespaces":   {map[string]any{"watchNamespaces": []any{"shop"}}, modern, enabled("Role shop/weir-work")},
		"Off":          {off, modern, []string{"--versioned-config-maps=false", "weir-config-leave", "weir-config-pods"}},
		"OlderCluster": {nil, Cluster{}, []string{"ClusterRole /weir configmaps [get list watch]", "ClusterRole /weir secrets [create]", "weir-config-secrets"}},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, configParts(t, mustRender(t, tc.values, tc.cluster))); diff != "" {
				t.Errorf("-want, +got:\n%s", diff)
			}
		})
	}
}

// configParts returns the flag, the rights and the policies for ConfigMaps among objects, sorted.
func configParts(t *testing.T, objects []*unstructured.Unstructured) (parts []string) {
	t.Helper()
	const flag = "--versioned-config-maps=false"
	if slices.Contains(find[appsv1.Deployment](t, objects, "Deployment", "weir").Spec.Template.Spec.Containers[0].Args, flag) {
		parts = append(parts, flag)
	}
	for _, o := range objects {
		switch kind, name := o.GetKind(), o.GetName(); {
		case strings.HasSuffix(kind, "PolicyBinding") && strings.HasPrefix(name, "weir-config-"):
			parts = append(parts, name)
		case strings.HasSuffix(kind, "Role"):
			for _, rule := range find[rbacv1.ClusterRole](t, objects, kind, name).Rules {
				if slices.Contains(rule.Resources, "configmaps") || slices.Contains(rule.Resources, "secrets") && o.GetNamespace() != Namespace {
					parts = append(parts, fmt.Sprintf("%s %s/%s %s %v", kind, o.GetNamespace(), name, rule.Resources[0], rule.Verbs))
				}
			}
		}
	}
	slices.Sort(parts)
	return parts
}
