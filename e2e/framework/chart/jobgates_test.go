package chart

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// TestJobGates checks that Job gates and their permissions are opt-in and limited to the watched
// namespaces. Creating Jobs allows running pods as any ServiceAccount.
func TestJobGates(t *testing.T) {
	for enabled, values := range map[any]any{true: map[string]any{"enabled": true}, nil: nil, false: map[string]any{"enabled": false}} {
		for kind, namespaces := range map[string][]any{"ClusterRole": {}, "Role": {"shop"}} {
			var text, args string
			for _, o := range mustRender(t, map[string]any{"jobGates": values, "watchNamespaces": namespaces}, modern) {
				if o.GetKind() == kind && (kind == "ClusterRole" || o.GetNamespace() == "shop") {
					text += string(roles(t, []*unstructured.Unstructured{o}))
				}
				if o.GetKind() == "Deployment" {
					args = fmt.Sprint(o.Object)
				}
			}
			want := enabled == true
			if strings.Contains(text, "- cronjobs") != want || strings.Contains(text, "- jobs") != want ||
				strings.Contains(text, "- pods/log") != want || strings.Contains(args, "--job-gates") != want {
				t.Errorf("enabled %v, %s: rights and flag differ from %t:\n%s", enabled, kind, want, text)
			}
		}
	}
}
