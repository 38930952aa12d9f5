package discovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestUndiscoveredPolicies checks that a failed discovery hides no policy of a well-known kind.
func TestUndiscoveredPolicies(t *testing.T) {
	objects := fake.NewClientBuilder()
	for kind, spec := range map[string]string{
		"HTTPRoute":        "parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]",
		"BackendTLSPolicy": "targetRefs: [{kind: Service, name: web}]",
	} {
		const format = "{apiVersion: gateway.networking.k8s.io/v1, kind: %s, metadata: {namespace: shop, name: web}, spec: {%s}}"
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(fmt.Appendf(nil, format, kind, spec), o); err != nil {
			t.Fatal(err)
		}
		objects.WithObjects(o)
	}
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}
	r.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
	c := &Cluster{Client: objects.Build(), Policies: &Policies{Namespace: "shop", err: errors.New("overloaded")}}
	found, err := c.Observe(t.Context(), r, []corev1.Service{{ObjectMeta: r.ObjectMeta}})
	if err != nil || !found.IsPartial || !strings.Contains(fmt.Sprint(found.Problem), "BackendTLSPolicy/web") {
		t.Errorf("got problem %v, warnings %q and error %v, want a refusal and a warning", found.Problem, found.Warnings, err)
	}
}
