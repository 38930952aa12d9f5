package gateways

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/linkerd"
	"github.com/weir-dev/weir/providers/split"
)

type fields = map[string]any

// A step is one kind of step, on one kind of route.
type step struct {
	kind    string
	extras  *v1alpha1.Extras
	session *providers.Session
	filters []any // of the user's rule
	// reason is a word that a refusal must have.
	reason string
}

func steps() map[string]step {
	exact := []v1alpha1.ValueMatch{{Name: "beta", Value: "yes"}}
	pattern := []v1alpha1.ValueMatch{{Type: v1alpha1.MatchRegularExpression, Name: "beta", Value: "y.*"}}
	matching := func(m v1alpha1.Match) *v1alpha1.Extras { return &v1alpha1.Extras{Matches: []v1alpha1.Match{m}} }
	mirroring := func(weight int32) *v1alpha1.Extras { return &v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: weight}} }
	audit := fields{"type": "RequestMirror", "requestMirror": fields{"backendRef": fields{"name": "audit"}}}
	return map[string]step{
		"Weights":      {},
		"gRPC":         {kind: "GRPCRoute", reason: "GRPCRoute"},
		"Headers":      {extras: matching(v1alpha1.Match{Headers: exact})},
		"Patterns":     {extras: matching(v1alpha1.Match{Headers: pattern}), reason: "RegularExpression"},
		"Cookies":      {extras: matching(v1alpha1.Match{Cookies: exact}), reason: "cookies"},
		"Query":        {extras: matching(v1alpha1.Match{QueryParams: exact}), reason: "queryParams"},
		"Mirrors":      {extras: mirroring(100), reason: "mirror"},
		"PartMirrored": {extras: mirroring(20), reason: "mirror"},
		"SecondMirror": {extras: mirroring(100), filters: []any{audit}, reason: "mirror"},
		"Sessions":     {session: &providers.Session{Cookie: "weir", MaxAge: time.Hour, Release: "a-1", Weight: 500, Before: 100}, reason: "sessionAffinity"},
	}
}

func object(kind, namespace string, spec, status fields) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: fields{
		"apiVersion": gatewayv1.GroupVersion.String(), "kind": kind,
		"metadata": fields{"namespace": namespace, "name": "web"}, "spec": spec, "status": status,
	}}
}

// newCluster returns a route for the step, in a cluster whose class lists the report's features.
func newCluster(t *testing.T, r report, s step) (client.Client, *unstructured.Unstructured) {
	t.Helper()
	var listed []any
	for _, name := range r.features {
		if r.isLegacy() {
			listed = append(listed, name)
		} else {
			listed = append(listed, fields{"name": name})
		}
	}
	controller, parent := cmp.Or(r.controller, "example.com/gateway"), fields{"name": "web"}
	if !r.hasGateways {
		parent["group"], parent["kind"] = "", "Service"
	}
	rule := fields{"filters": append([]any{}, s.filters...), "backendRefs": []any{fields{"name": "web", "port": int64(80), "weight": int64(1)}}}
	route := object(cmp.Or(s.kind, "HTTPRoute"), "shop", fields{"parentRefs": []any{parent}, "rules": []any{rule}},
		fields{"parents": []any{fields{"controllerName": controller, "parentRef": parent, "conditions": []any{fields{"type": "Accepted", "status": "True"}}}}})
	scheme := runtime.NewScheme()
	must(t, corev1.AddToScheme(scheme))
	tracker := clienttesting.NewObjectTracker(scheme, serializer.NewCodecFactory(scheme).UniversalDecoder()) // Faster than with managed fields.
	return fake.NewClientBuilder().WithScheme(scheme).WithObjectTracker(tracker).WithObjects(
		route,
		object("Gateway", "shop", fields{"gatewayClassName": "web"}, fields{}),
		object("GatewayClass", "", fields{"controllerName": controller}, fields{"supportedFeatures": listed}),
		&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}},
	).Build(), route
}

// release runs a step through the providers. It returns the features that the written route uses, or the refusal.
func release(t *testing.T, r report, s step) ([]string, error) {
	t.Helper()
	c, route := newCluster(t, r, s)
	p, before := split.New(c, c, gatewayapi.Part(c), linkerd.Part(c, nil)), route.GetResourceVersion()
	target := providers.Target{
		Namespace: "shop", Owner: "web", Releasing: true, Starting: true, Session: s.session,
		Routes: []v1alpha1.RouteReference{{Kind: route.GetKind(), Name: "web"}},
		Pairs:  []providers.Pair{{Stable: "web", Canary: "web-canary"}},
	}
	if s.extras != nil {
		target.Planned = []*v1alpha1.Extras{s.extras}
	}
	if _, err := p.Observe(t.Context(), target, true); err != nil {
		return nil, err
	}
	target.Starting, target.Extras = false, s.extras
	must(t, p.Raise(t.Context(), target, 500, 1, nil)) // Any refusal must come before the release begins.
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(route), route))
	if route.GetResourceVersion() == before {
		t.Fatalf("%s: the route was not written", r.file)
	}
	var written gatewayv1.HTTPRoute // A GRPCRoute has the same form in these fields.
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(route.Object, &written))
	return usedFeatures(&written), nil
}

// usedFeatures returns the features that a gateway needs for a route. It returns an unknown filter's type, which
// no gateway declares.
func usedFeatures(route *gatewayv1.HTTPRoute) []string {
	used := []string{route.Kind}
	add := func(is bool, feature string) {
		if is {
			used = append(used, feature)
		}
	}
	for _, rule := range route.Spec.Rules {
		for _, m := range rule.Matches {
			add(len(m.QueryParams) > 0, query)
			for _, h := range m.Headers {
				add(*h.Type != gatewayv1.HeaderMatchExact, patterns)
			}
		}
		filters, mirrors := rule.Filters, 0
		for _, b := range rule.BackendRefs {
			add(len(b.Filters) > 0, backendFilters)
			filters = append(filters, b.Filters...)
		}
		for _, f := range filters {
			switch {
			case f.RequestMirror != nil:
				mirrors++
				add(f.RequestMirror.Percent != nil || f.RequestMirror.Fraction != nil, percentage)
			case f.ResponseHeaderModifier != nil:
				used = append(used, "HTTPRouteResponseHeaderModification")
			default:
				used = append(used, string(f.Type))
			}
		}
		add(mirrors > 0, mirror)
		add(mirrors > 1, "HTTPRouteRequestMultipleMirrors")
	}
	return used
}

// TestReports checks that Weir writes a step if an implementation serves the result, and otherwise says why not.
func TestReports(t *testing.T) {
	reports := readReports(t)
	for name, s := range steps() {
		t.Run(name, func(t *testing.T) {
			wouldUse, err := release(t, report{hasGateways: true}, s) // Weir refuses nothing on an unknown gateway.
			must(t, err)
			for _, r := range reports {
				if s.kind != "" && r.isLegacy() && !r.serves(s.kind) {
					continue // Such a gateway never accepts the user's route, and its list may predate the kind's name.
				}
				used, err := release(t, r, s)
				refusal, refused := errors.AsType[*providers.UnsupportedError](err)
				switch missing := slices.DeleteFunc(used, r.serves); {
				case len(missing) > 0:
					t.Errorf("%s: the route uses %v, which the gateway does not serve", r.file, missing)
				case err == nil:
				case !refused || !strings.Contains(refusal.Problem, s.reason) || refusal.Remedy == "":
					t.Errorf("%s: got %v, want a refusal with %q and a remedy", r.file, err, s.reason)
				case len(slices.DeleteFunc(slices.Clone(wouldUse), r.serves)) == 0:
					t.Errorf("%s: the gateway serves the step, but: %v", r.file, err)
				}
			}
		})
	}
}
