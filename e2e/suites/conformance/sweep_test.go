package conformance

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers/ownership"
)

// leftovers are users' objects, each with a patch by an older Weir that did not return field ownership.
var leftovers = []struct{ manifest, manager, change string }{
	{`{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}`,
		ownership.Controller, `{"spec":{"selector":{"pod-template-hash":"abc"}}}`},
	{`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 0, selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "example/web:2"}]}}}}`,
		ownership.CommandLine, `{"spec":{"template":{"spec":{"containers":[{"name":"web","image":"example/web:1"}]}}}}`},
	{`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web}, spec: {rules: [{backendRefs: [{name: web, port: 80}]}]}}`,
		ownership.Controller, `{"spec":{"rules":[{"backendRefs":[{"name":"web","port":80,"weight":100}]}]}}`},
}

// TestSweep checks that a sweep lets unforced applies succeed again, even on objects without a Rollout.
func TestSweep(t *testing.T) {
	admin, err := sandbox.Client(framework.Admin, client.Options{Scheme: scheme})
	framework.Must(t, err)
	ns := newNamespace(t, sandbox)
	apply := func(manifest string) (*unstructured.Unstructured, error) {
		u := &unstructured.Unstructured{}
		framework.Must(t, yaml.Unmarshal([]byte(manifest), &u.Object))
		u.SetNamespace(ns)
		return u, admin.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(u), client.FieldOwner("helm"))
	}
	for _, l := range leftovers {
		u, err := apply(l.manifest)
		framework.Must(t, err)
		framework.Must(t, admin.Patch(t.Context(), u, client.RawPatch(types.MergePatchType, []byte(l.change)), client.FieldOwner(l.manager)))
		if _, err := apply(l.manifest); !apierrors.IsConflict(err) {
			t.Errorf("%s: want a conflict over the fields that were left, got %v", u.GetKind(), err)
		}
	}
	w := weir(t, sandbox)
	sweeper := &ownership.Sweeper{Live: w, Client: w, Kinds: []schema.GroupKind{
		{Group: corev1.GroupName, Kind: "Service"}, {Group: appsv1.GroupName, Kind: "Deployment"}, {Group: gatewayv1.GroupName, Kind: "HTTPRoute"},
	}}
	framework.Must(t, sweeper.Sweep(t.Context()))
	for _, l := range leftovers {
		if u, err := apply(l.manifest); err != nil {
			t.Errorf("%s: %v", u.GetKind(), err)
		}
	}
}
