package policy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/providers"
)

const login, envoyFilter, istiod = "Login.example.com", "EnvoyFilter.networking.istio.io", "istio.io/gateway-controller"

var errForbidden = apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role"))

func kindNamed(name string) Kind {
	kind := schema.ParseGroupKind(name)
	return Kind{GroupVersionKind: kind.WithVersion("v1"), Resource: strings.ToLower(kind.Kind) + "s", Namespaced: true, NamesRules: true}
}

// objectsOf returns the policies p0, p1 and so on. A spec that begins with @ is in the namespace edge.
func objectsOf(t *testing.T, kind Kind, specs ...string) []unstructured.Unstructured {
	t.Helper()
	objects := make([]unstructured.Unstructured, len(specs))
	for i, spec := range specs {
		namespace := "shop"
		if rest, ok := strings.CutPrefix(spec, "@"); ok {
			namespace, spec = "edge", rest
		}
		if err := yaml.Unmarshal(fmt.Appendf(nil, "{metadata: {name: p%d, namespace: %s}, spec: {%s}}", i, namespace, spec), &objects[i].Object); err != nil {
			t.Fatal(err)
		}
		objects[i].SetGroupVersionKind(kind.GroupVersionKind)
	}
	slices.Reverse(objects) // No result may depend on the order.
	return objects
}

func setOf(t *testing.T, kind string, specs ...string) *Set {
	t.Helper()
	return &Set{Namespace: "shop", Lists: []List{NewList(kindNamed(kind), objectsOf(t, kindNamed(kind), specs...))}}
}

func admin() providers.Rule {
	return providers.Rule{RouteKind: "HTTPRoute", RouteName: "web", RouteLabels: map[string]string{"team": "a"}, Hosts: []string{"web"}, Name: "admin"}
}

func expectRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if _, isRefusal := errors.AsType[*providers.UnsupportedError](err); isRefusal != (want != "") || isRefusal && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestCheckRule(t *testing.T) {
	const route, rule = "targetRef: {kind: HTTPRoute, name: web}", "targetRefs: [{kind: HTTPRoute, name: web, sectionName: admin}]"
	const patches = "EnvoyPatchPolicy.gateway.envoyproxy.io"
	patch := func(host, route string) []string {
		return []string{fmt.Sprintf("@configPatches: [{match: {routeConfiguration: {vhost: {name: %q, route: {name: %q}}}}}]", host, route)}
	}
	for name, tc := range map[string]struct {
		kind  string
		specs []string
		want  string
	}{
		"Rule":           {login, []string{rule, rule}, "Login/p0: spec.targetRefs:"},
		"WholeRoute":     {login, []string{route}, ""},
		"EqualOnRoute":   {login, []string{"realm: a, " + rule, "realm: a, " + route}, ""},
		"WeakerOnRoute":  {"SecurityPolicy.gateway.envoyproxy.io", []string{"realm: a, " + rule, route}, "/p0"},
		"OtherRule":      {login, []string{strings.Replace(rule, "admin", "cart", 1)}, ""},
		"OtherRoute":     {login, []string{strings.Replace(rule, "web", "cart", 1)}, ""},
		"Listener":       {login, []string{strings.Replace(rule, "HTTPRoute", "Gateway", 1)}, ""},
		"OtherNamespace": {login, []string{"@" + rule}, ""},
		"FromElsewhere":  {login, []string{"@targetRef: {kind: HTTPRoute, namespace: shop, name: web, sectionNames: [cart, admin]}"}, "p0 in namespace edge"},
		"Selected":       {login, []string{"targetSelectors: [{kind: HTTPRoute, matchLabels: {team: a}, sectionName: admin}]"}, "spec.targetSelectors"},
		"NotSelected":    {login, []string{"targetSelectors: [{kind: HTTPRoute, matchLabels: {team: b}, sectionName: admin}]"}, ""},
		"Malformed":      {login, []string{"targetRef: 7, targetRefs: [null, x, {name: [], sectionName: {}}]"}, ""},
		"Filter":         {envoyFilter, patch("web.shop.svc.cluster.local:80", "admin"), "spec.configPatches[0]"},
		"FilterOfMatch":  {envoyFilter, patch("", "admin.get"), "/p0"},
		"FilterByIndex":  {envoyFilter, patch("", "shop.web.1"), "/p0"},
		"FilterOfHost":   {envoyFilter, patch("web:80", ""), ""},
		"OtherHost":      {envoyFilter, patch("webmail:80", "admin"), ""},
		"LongerName":     {envoyFilter, patch("", "administration"), ""},
		"Patch":          {patches, []string{`@jsonPatches: [{operation: {jsonPath: '..routes[?(@.name=="httproute/shop/web/rule/1/match/0/x")]'}}]`}, "spec.jsonPatches"},
		"OtherPatch":     {patches, []string{"@jsonPatches: [{name: httproute/edge/web/rule/0}]"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			expectRefusal(t, setOf(t, tc.kind, tc.specs...).CheckRule(admin(), []string{istiod}), tc.want)
		})
	}
}

func TestCheckServices(t *testing.T) {
	const web, canary = "targetRef: {kind: Service, name: web}", "targetRef: {kind: Service, name: web-canary}"
	const azure, lattice, host = "alb.networking.azure.io", "application-networking.k8s.aws", "host: web.shop.svc.cluster.local"
	for name, tc := range map[string]struct {
		kind, controller string
		specs            []string
		// ofBackend and ofService are the wanted refusals of CheckBackend and CheckService.
		ofBackend, ofService string
	}{
		"Unknown":       {login, istiod, []string{web}, "", `create a copy of it for Service "web-canary"`},
		"EqualCopy":     {login, istiod, []string{"realm: a, " + web, "realm: a, " + canary}, "", ""},
		"WeakerCopy":    {login, istiod, []string{"realm: a, " + web, canary}, "", "/p0"},
		"OnePort":       {login, istiod, []string{"targetRefs: [{name: web}, {name: web-canary, sectionName: http}]"}, "", "there, too"},
		"OtherGroup":    {login, istiod, []string{"targetRef: {group: serving.knative.dev, kind: Service, name: web}"}, "", ""},
		"Azure":         {"HealthCheckPolicy." + azure, azure + "/alb-controller", []string{web}, "/p0", ""},
		"OtherValues":   {"HealthCheckPolicy." + azure, azure + "/alb-controller", []string{"host: a, " + web, "host: b, " + canary}, "", ""},
		"OtherGateway":  {"HealthCheckPolicy." + azure, istiod, []string{web}, "", ""},
		"Lattice":       {"TargetGroupPolicy." + lattice, lattice + "/gateway-api-controller", []string{web}, "/p0", ""},
		"NGINX":         {"UpstreamSettingsPolicy.gateway.nginx.org", "example.com/nginx", []string{"targetRefs: [{group: core, kind: Service, name: web}]"}, "/p0", ""},
		"CallersRule":   {destinationRule.String(), istiod, []string{"@trafficPolicy: {}, " + host}, "in namespace edge: spec.host", ""},
		"OpenShift":     {destinationRule.String(), "openshift.io/gateway-controller/v1", []string{"@trafficPolicy: {}, " + host}, "spec.host", ""},
		"RuleBeside":    {destinationRule.String(), istiod, []string{"trafficPolicy: {}, " + host}, "", ""},
		"NoPolicy":      {destinationRule.String(), istiod, []string{"@" + host}, "", ""},
		"PrivateRule":   {destinationRule.String(), istiod, []string{"@trafficPolicy: {}, exportTo: [.], " + host}, "", ""},
		"ClusterName":   {envoyFilter, istiod, []string{"configPatches: [{match: {cluster: {name: outbound|80||web.shop.svc.cluster.local}}}]"}, "there, too", ""},
		"MergedCluster": {"EnvoyPatchPolicy." + envoyGroup, "envoy", []string{"@jsonPatches: [{name: service/shop/web/80}]"}, "spec.jsonPatches", ""},
		"ClusterFilter": {envoyFilter, istiod, []string{"configPatches: [{match: {cluster: {service: web.shop.svc.cluster.local}}}]"}, "/p0", ""},
	} {
		t.Run(name, func(t *testing.T) {
			set := setOf(t, tc.kind, tc.specs...)
			expectRefusal(t, set.CheckBackend(providers.Pair{Stable: "web", Canary: "web-canary"}, []string{tc.controller}), tc.ofBackend)
			expectRefusal(t, set.CheckService("web", "web-canary"), tc.ofService)
		})
	}
}

func TestUnreadableKind(t *testing.T) {
	for name, tc := range map[string]struct {
		change       func(*Set, *providers.Rule)
		refusal      string
		warns, fails bool
	}{
		"Forbidden":    {func(*Set, *providers.Rule) {}, "may not list logins.example.com", true, false},
		"Consent":      {func(s *Set, _ *providers.Rule) { s.IgnoreUnreadable = []string{"logins.example.com"} }, "", false, false},
		"OtherConsent": {func(s *Set, _ *providers.Rule) { s.IgnoreUnreadable = []string{"limits.example.com"} }, IgnoreField, true, false},
		"UnnamedRule":  {func(_ *Set, r *providers.Rule) { r.Name = "" }, "", true, false},
		"NamesNoRules": {func(s *Set, _ *providers.Rule) { s.Lists[0].Kind.NamesRules = false }, "", true, false},
		"OtherGateway": {func(s *Set, _ *providers.Rule) { s.Lists[0].Kind.Group = "networking.gke.io" }, "", false, false},
		"Failed":       {func(s *Set, _ *providers.Rule) { s.Lists[0].Err = context.DeadlineExceeded }, "", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			set, rule := &Set{Lists: []List{{Kind: kindNamed(login), Err: errForbidden}}}, admin()
			tc.change(set, &rule)
			expectRefusal(t, set.CheckRule(rule, []string{istiod}), tc.refusal)
			expectRefusal(t, set.CheckService("web", "web-canary"), "")
			if warning, err := set.Unchecked(); (warning != "") != tc.warns || (err != nil) != tc.fails {
				t.Errorf("got warning %q and error %v", warning, err)
			}
		})
	}
}

func TestRead(t *testing.T) {
	kind := kindNamed(login)
	objects := objectsOf(t, kind, "", "@")
	for name, tc := range map[string]struct {
		byNamespace map[string]error
		items       int
		fails       bool
	}{
		"Everywhere": {nil, 2, false},
		"Role":       {map[string]error{"": errForbidden}, 1, false},
		"Forbidden":  {map[string]error{"": errForbidden, "shop": errForbidden}, 0, true},
		"Slow":       {map[string]error{"": context.DeadlineExceeded}, 0, true},
		"Removed":    {map[string]error{"": apierrors.NewNotFound(schema.GroupResource{}, "")}, 0, false},
	} {
		c := fake.NewClientBuilder().WithObjects(&objects[0], &objects[1]).WithInterceptorFuncs(interceptor.Funcs{
			List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
				if err := tc.byNamespace[new(client.ListOptions).ApplyOptions(opts).Namespace]; err != nil {
					return err
				}
				return c.List(ctx, list, opts...)
			},
		}).Build()
		if got := Read(t.Context(), c, "shop", []Kind{kind})[0]; got.Kind != kind || len(got.Items) != tc.items || (got.Err != nil) != tc.fails {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
