package discovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
)

// TestUndiscoveredPolicies checks that a failed discovery hides no policy of a well-known kind.
func TestUndiscoveredPolicies(t *testing.T) {
	objects := fake.NewClientBuilder().WithScheme(daemon.NewScheme())
	for kind, spec := range map[string]string{
		"gateway.networking.k8s.io/v1, kind: HTTPRoute":        "parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]",
		"gateway.networking.k8s.io/v1, kind: BackendTLSPolicy": "targetRefs: [{kind: Service, name: web}]",
		"apps/v1, kind: Deployment":                            "template: {metadata: {labels: {app: web}}}",
		"v1, kind: Service":                                    "selector: {app: web}",
	} {
		const format = "{apiVersion: %s, metadata: {namespace: shop, name: web}, spec: {%s}}"
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(fmt.Appendf(nil, format, kind, spec), o); err != nil {
			t.Fatal(err)
		}
		objects.WithObjects(o)
	}
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}
	r.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: "web"}
	r.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
	c := &Cluster{Client: objects.Build(), Policies: &Policies{Namespace: "shop", err: errors.New("overloaded")}}
	found := c.Preflight(t.Context(), c, r)
	if found.Err != nil || found.PoliciesErr == nil || !strings.Contains(found.RouteProblems(), "BackendTLSPolicy/web") {
		t.Errorf("got %+v, want a refusal and a warning", found)
	}
}
