package conformance

import (
	"context"
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/conformance"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/split"
)

// TestOlderGatewayAPI runs the suite with the versions that Linkerd installs before 2.18: v1beta1 of
// HTTPRoute and v1alpha2 of GRPCRoute. It then tests their older schemas, which lack rule names.
func TestOlderGatewayAPI(t *testing.T) {
	ctx := context.Background() // The cleanup runs after t.Context is canceled.
	s, err := framework.Up(ctx, "conformance-older", noTraffic...)
	framework.Must(t, err)
	t.Cleanup(func() {
		if err := s.Down(ctx); err != nil {
			t.Error(err)
		}
	})
	admin, err := s.Client(framework.Admin, client.Options{Scheme: scheme})
	framework.Must(t, err)
	older := gatewayRoutes{older: true}
	for _, kind := range gatewayRouteKinds() {
		serveAs(t, admin, older.groupVersionKind(kind))
	}
	framework.Must(t, errors.Join(install(ctx, s, true), awaitSplit(ctx, s, older, gatewayRouteKinds()...)))
	t.Run("Suite", func(t *testing.T) {
		h := gatewayAPI(t, s, true)
		h.Dialect = older
		conformance.Run(t, h)
	})
	for _, kind := range gatewayRouteKinds() {
		t.Run("Nameless"+kind, func(t *testing.T) { testNameless(t, s, admin, older.groupVersionKind(kind)) })
	}
}

// crdOf reads the CRD of a Gateway API kind.
func crdOf(t *testing.T, admin client.Client, kind schema.GroupVersionKind) *unstructured.Unstructured {
	t.Helper()
	crd := &unstructured.Unstructured{}
	crd.SetGroupVersionKind(schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"})
	plural := map[string]string{"HTTPRoute": "httproutes", "GRPCRoute": "grpcroutes"}[kind.Kind]
	framework.Must(t, admin.Get(t.Context(), client.ObjectKey{Name: plural + "." + kind.Group}, crd))
	return crd
}

// serveAs recreates a CRD with only the given version, using the newest schema.
func serveAs(t *testing.T, admin client.Client, kind schema.GroupVersionKind) {
	t.Helper()
	crd := crdOf(t, admin, kind)
	versions, _, err := unstructured.NestedSlice(crd.Object, "spec", "versions")
	framework.Must(t, err)
	only, _ := versions[0].(map[string]any)
	only["name"], only["served"], only["storage"] = kind.Version, true, true
	fresh := &unstructured.Unstructured{Object: map[string]any{"spec": crd.Object["spec"]}}
	fresh.SetGroupVersionKind(crd.GroupVersionKind())
	fresh.SetName(crd.GetName())
	fresh.SetAnnotations(crd.GetAnnotations()) // The group requires the api-approved annotation.
	framework.Must(t, unstructured.SetNestedSlice(fresh.Object, []any{only}, "spec", "versions"))
	framework.Must(t, admin.Delete(t.Context(), crd))
	framework.Eventually(t, timeout, "the CRD to go and come", func(ctx context.Context) error {
		err := admin.Create(ctx, fresh.DeepCopy())
		if apierrors.IsAlreadyExists(err) { // The old CRD is still being deleted.
			return err
		}
		framework.Must(t, err)
		return nil
	})
	framework.Must(t, awaitKind(t.Context(), admin, kind))
}

// testNameless checks that a schema without rule names supports weights but refuses matches. Weir could
// never find and remove a generated rule that has no name.
func testNameless(t *testing.T, s *framework.Sandbox, admin client.Client, kind schema.GroupVersionKind) {
	crd := crdOf(t, admin, kind)
	dropName(t, crd)
	framework.Must(t, admin.Update(t.Context(), crd))
	ns := newNamespace(t, s)
	manifest := gatewayRoutes{older: true}.Manifest(conformance.Route{
		Kind: kind.Kind, Namespace: ns, Name: "shop",
		Rules: []conformance.Rule{{Backends: []conformance.Backend{{Service: "web", Weight: 1}}}},
	})
	framework.Eventually(t, timeout, "the schema without names", func(ctx context.Context) error {
		probe := manifest.DeepCopy()
		rulesOf(probe)[0]["name"] = "probe"
		if err := admin.Create(ctx, probe, client.DryRunAll); err != nil {
			return err
		}
		if rulesOf(probe)[0]["name"] != nil {
			return errors.New("the name is kept")
		}
		return nil
	})
	route := manifest.DeepCopy()
	delete(rulesOf(route)[0], "name")
	framework.Must(t, user(t, s).Create(t.Context(), route))
	c := weir(t, s)
	p := split.New(c, c, gatewayapi.Part(c))
	matches := &v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Name: "x-cohort", Value: "b"}}}}}
	target := providers.Target{
		Namespace: ns, Owner: "web",
		Routes: []v1alpha1.RouteReference{{Kind: kind.Kind, Name: "shop"}},
		Pairs:  []providers.Pair{{Stable: "web", Canary: "web-canary"}},
	}
	asked := target
	asked.Extras, asked.Planned = matches, []*v1alpha1.Extras{matches}
	err := p.Raise(t.Context(), asked, 0, 1, nil)
	var unsupported *providers.UnsupportedError
	if !errors.As(err, &unsupported) || unsupported.Field != "spec.rules[1].name" {
		t.Errorf("a rule whose name the API server would drop: error is %v", err)
	}
	if err := p.Raise(t.Context(), target, 500, 2, nil); err != nil {
		t.Error(err)
	}
	framework.Must(t, admin.Get(t.Context(), client.ObjectKeyFromObject(route), route))
	if rules := (gatewayRoutes{}).Rules(route); len(rules) != 1 || len(rules[0].Backends) != 2 {
		t.Errorf("rules are %+v, want the user's with the canary's backend", rules)
	}
}

// dropName removes rule names and their validations from a CRD with a single version.
func dropName(t *testing.T, crd *unstructured.Unstructured) {
	t.Helper()
	versions, _, err := unstructured.NestedSlice(crd.Object, "spec", "versions")
	framework.Must(t, err)
	version, _ := versions[0].(map[string]any)
	rules := []string{"schema", "openAPIV3Schema", "properties", "spec", "properties", "rules"}
	unstructured.RemoveNestedField(version, append(rules, "x-kubernetes-validations")...)
	unstructured.RemoveNestedField(version, append(rules, "items", "properties", "name")...)
	framework.Must(t, unstructured.SetNestedSlice(crd.Object, versions, "spec", "versions"))
}
