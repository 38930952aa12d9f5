package lint_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/cli/lint"
)

func manifest(apiVersion, kind, metadata, spec string) string {
	return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n", apiVersion, kind, metadata, spec)
}

func shopRollout(traffic, step string) string {
	return manifest("weir.dev/v1alpha1", "Rollout", "shop", "workloadRef: {kind: Deployment, name: shop}, traffic: {"+traffic+"}, steps: ["+step+"{weight: 20}]")
}

func routedBy(kind, traffic, step string) string {
	return shopRollout("routeRefs: [{kind: "+kind+", name: shop}], "+traffic, step)
}

func shopIngress(metadata, class string, backends ...string) string {
	var paths string
	for i, b := range backends {
		paths += fmt.Sprintf("{path: /%d, pathType: Prefix, backend: {service: %s}}, ", i, b)
	}
	return manifest("networking.k8s.io/v1", "Ingress", metadata, "ingressClassName: "+class+", rules: [{http: {paths: ["+paths+"]}}]")
}

// refusal is a set of files, named by their index, and the start and a part of their only finding, if any.
type refusal struct {
	files    []string
	at, text string
}

func refusals() map[string]refusal {
	const (
		aws, nginx = "alb.ingress.kubernetes.io/", "nginx.ingress.kubernetes.io/"
		gatewayAPI = "gateway.networking.k8s.io/v1"
		group      = `{"serviceName":"shop","servicePort":80,"weight":1}`
		direct     = "{name: shop, port: {number: 80}}"
		other      = "{name: images, port: {number: 80}}"
		byAction   = "{name: shop, port: {name: use-annotation}}"
		toShop     = "backendRefs: [{name: shop, port: 80}]"
		toImages   = "backendRefs: [{name: images, port: 80}]"
		match      = "{matches: [{headers: [{name: a, value: b}]}]}, "
		mirror     = "{mirror: {}}, "
		sessions   = "sessionAffinity: {}"
		atAction   = "1: warning: Ingress/shop: metadata.annotations[" + aws + "actions.shop]"
		atIngress  = "1: warning: Ingress/shop: "
		atRoute    = "1: warning: HTTPRoute/shop: spec."
		atRollout  = "0: warning: Rollout/shop: spec.traffic"
		host       = "shop.prod.svc.cluster.local"
	)
	edit := func(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	files := func(texts ...string) []string { return texts }
	action := func(groups, annotations string, backends ...string) string {
		return shopIngress(`shop, annotations: {`+aws+`actions.shop: '{"type":"forward","forwardConfig":{"targetGroups":[`+groups+`]}}', `+annotations+`}`, "alb", append(backends, byAction)...)
	}
	service := func(metadata, spec string) string {
		return manifest("v1", "Service", metadata, "selector: {app: shop}, "+spec)
	}
	route := func(rules string) string {
		return manifest(gatewayAPI, "HTTPRoute", "shop", "parentRefs: [{name: edge}], rules: ["+rules+"]")
	}
	gateway := func(controller string) string {
		return manifest(gatewayAPI, "Gateway", "edge", "gatewayClassName: c") + "---\n" + manifest(gatewayAPI, "GatewayClass", "c", "controllerName: "+controller)
	}
	virtual := func(rules string) string {
		return manifest("networking.istio.io/v1beta1", "VirtualService", "shop", "hosts: [shop], http: ["+rules+"]")
	}
	profile := func(spec string) string { return manifest("linkerd.io/v1alpha2", "ServiceProfile", host, spec) }
	var (
		onIngress, onRoute, onVirtual = routedBy("Ingress", "", ""), routedBy("HTTPRoute", "", ""), routedBy("VirtualService", "", "")

		onProfile   = shopRollout("routeRefs: [{kind: ServiceProfile, name: "+host+"}]", "")
		onRule      = shopRollout("routeRefs: [{kind: HTTPRoute, name: shop, ruleNames: [web]}]", "")
		switched    = shopRollout("serviceRefs: [{name: shop}]", "")
		inProd      = edit(onRoute, "metadata: {", "metadata: {namespace: prod, ")
		deployment  = manifest("apps/v1", "Deployment", "shop", "template: {metadata: {labels: {app: shop}}}")
		linkerd     = edit(deployment, "labels:", "annotations: {linkerd.io/inject: enabled}, labels:")
		shop        = service("shop", "")
		foreign     = edit(shop, "app: shop", "app: images")
		plain       = route("{" + toShop + "}")
		meshed      = edit(plain, "{name: edge}", `{group: "", kind: Service, name: shop}`)
		traefik     = gateway("traefik.io/gateway-controller")
		albClass    = manifest("networking.k8s.io/v1", "IngressClass", `public, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}`, "controller: ingress.k8s.aws/alb")
		tls         = manifest(gatewayAPI, "BackendTLSPolicy", "tls", `targetRefs: [{group: "", kind: Service, name: shop}]`)
		destination = manifest("networking.istio.io/v1", "DestinationRule", "shop", "host: shop, trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}")
		guard       = manifest("security.istio.io/v1", "AuthorizationPolicy", "guard", `targetRefs: [{group: "", kind: Service, name: shop}]`)
		waypoint    = service("shop, labels: {istio.io/use-waypoint: w}", "")
		heavy       = `,{"targetGroupARN":"arn","weight":999}`
	)
	return map[string]refusal{
		"ALB":              {files: files(onIngress, action(group, ""), shop, deployment)},
		"ALBOtherBackend":  {files: files(onIngress, action(group, "", other))},
		"ALBComma":         {files(onIngress, action(group+",", "")), atAction, "is not a valid action"},
		"ALBCurlyQuotes":   {files(onIngress, action(edit(group, `"shop"`, "“shop”"), "", other)), atAction, "is not a valid action"},
		"ALBActionName":    {files(onIngress, edit(action(group, ""), "actions.shop", "actions.web")), atAction, "is missing"},
		"ALBByAction":      {files(onIngress, shopIngress("shop", "edge", byAction)), atAction, "is missing"},
		"ALBDirect":        {files(onIngress, shopIngress("shop", "alb", direct)), atIngress, "names Service shop directly"},
		"ALBAllDirect":     {files(onIngress, shopIngress("shop", "alb", direct, other)), atIngress, "directly"},
		"ALBByClass":       {files(onIngress, shopIngress("shop", "public", other, direct), albClass, shop, deployment), atIngress, "names Service shop directly"},
		"ALBDefaultClass":  {files(onIngress, shopIngress("shop", "null", direct), albClass), atIngress, "directly"},
		"ALBMatch":         {files(routedBy("Ingress", "", match), action(group, "")), atIngress, "an ALB action has only weights"},
		"ALBLogin":         {files(onIngress, action(group, ""), service("shop, annotations: {"+aws+"auth-type: oidc}", "")), "2: warning: Service/shop: metadata.annotations", "this login"},
		"ALBSticky":        {files(onIngress, action(group, aws+"target-group-attributes: stickiness.enabled=true"), shop), atAction, "sticky targets"},
		"ALBControlPort":   {files(onIngress, action(group, aws+"target-control-port.shop.80: '3000'"), shop), atIngress, "target-control-port.shop-canary.80"},
		"ALBCanary":        {files(onIngress, action(group+","+edit(group, "shop", "shop-canary"), "")), atAction, "that Weir did not add"},
		"ALBGroups":        {files(onIngress, action(group+heavy+edit(heavy, "arn", "b")+edit(heavy, "arn", "c")+edit(heavy, "arn", "d"), "")), atAction, "6 target groups"},
		"ALBWeights":       {files(onIngress, action(group+heavy, "")), atAction, "no weight above 999"},
		"IngressMissing":   {files: files(onIngress, shop, deployment)},
		"IngressHeader":    {files(routedBy("Ingress", "", edit(match, "value: b", "value: a@b"))), atRollout, `a value with "@"`},
		"IngressNoClass":   {files: files(routedBy("Ingress", "", match), shopIngress("shop", "null", direct, other))},
		"IngressSplit":     {files(onIngress, shopIngress("shop", "nginx", direct), shopIngress("old, annotations: {"+nginx+"canary: 'true'}", "nginx", other)), atIngress, "Ingress old already splits"},
		"IngressToCanary":  {files(onIngress, shopIngress("shop", "nginx", direct), shopIngress("test", "nginx", edit(direct, "shop", "shop-canary"))), "2: warning: Ingress/test: spec.rules", "the canary's Service"},
		"IngressDefault":   {files(onIngress, edit(shopIngress("shop", "nginx", direct), "rules:", "defaultBackend: {service: "+direct+"}, rules:")), atIngress, "only rules can be split"},
		"Route":            {files: files(routedBy("HTTPRoute", sessions, match+mirror), plain)},
		"RouteMissing":     {files: files(routedBy("HTTPRoute", "serviceRefs: [{name: shop}]", ""), shop, deployment)},
		"RouteDelegated":   {files: files(onRoute, edit(plain, "{name: edge}", ""))},
		"RoutePatched":     {files: files(onRule, plain, route("{name: web, "+toShop+"}"))},
		"RouteInSameFile":  {files(route(""), onRule+"---\n"+plain), atRoute, `no rule has the name "web"`},
		"RouteElsewhere":   {files: files(inProd, edit(route("{sessionPersistence: {}, "+toShop+"}"), "metadata: {", "metadata: {namespace: test, "))},
		"RouteOtherGroup":  {files: files(onRule, edit(plain, gatewayAPI, "policy.linkerd.io/v1beta3"))},
		"RouteNamespace":   {files(onRule, edit(plain, "metadata: {", "metadata: {namespace: prod, ")), atRoute, `no rule has the name "web"`},
		"RuleUnknown":      {files: files(onRule, route("{"+toShop+"}, {name: web, "+toImages+"}"), shop, deployment)},
		"RuleQualified":    {files: files(onRule, route("{"+toImages+"}, {name: web, backendRefs: [{name: shop, namespace: prod, port: 80}]}"))},
		"RuleForeign":      {files(onRule, route("{"+toShop+"}, {name: web, "+toImages+"}"), edit(shop, "shop", "images"), deployment), atRollout, "no backend of these routes"},
		"SecondRoute":      {files(shopRollout("serviceRefs: [{name: shop}], routeRefs: [{kind: HTTPRoute, name: shop}, {kind: HTTPRoute, name: b}]", ""), route("{"+toImages+"}")), atRoute, "no rule has a backend"},
		"Persistence":      {files(onRoute, route("{sessionPersistence: {}, "+toShop+"}")), atRoute + "rules[0].sessionPersistence", "(blocks Rollout shop)"},
		"OtherPersistence": {files: files(onRoute, route("{"+toShop+"}, {sessionPersistence: {}, "+toImages+"}"))},
		"NoWeight":         {files(onRoute, edit(plain, "port: 80", "port: 80, weight: 0")), atRoute, "is 0 for shop"},
		"TooManyRules":     {files(routedBy("HTTPRoute", "", match), route(strings.Repeat("{"+toShop+"}, ", 9))), atRoute, "at most 16"},
		"DefaultPath": {
			files(routedBy("HTTPRoute", "serviceRefs: [{name: shop}]", match), route("{"+toShop+"}, {matches: [{path: {value: /}, queryParams: [{name: c, value: d}]}], "+toImages+"}")), atRoute, "rules[1]",
		},
		"GRPCRoute":       {files(routedBy("GRPCRoute", "", match), edit(route("{matches: [{headers: [{name: a, value: c}]}], "+toShop+"}"), "HTTP", "GRPC")), "1: warning: GRPCRoute/shop", `has "a" already`},
		"Features":        {files(routedBy("HTTPRoute", "", mirror), plain, gateway("example.com/c")+"status: {supportedFeatures: [{name: HTTPRoute}]}"), atRoute, "HTTPRouteRequestMirror"},
		"TraefikMirror":   {files(routedBy("HTTPRoute", "", mirror), plain, traefik), atRoute, "Traefik"},
		"TraefikQuery":    {files(routedBy("HTTPRoute", "", edit(match, "headers", "queryParams")), route("{"+toShop+"}"+strings.Repeat(", {matches: [{path: {value: /a}}]}", 9)), traefik), atRoute, "queryParams alone"},
		"TraefikNoStatus": {files: files(routedBy("HTTPRoute", sessions, ""), plain, traefik)},
		"AWSWeights":      {files(routedBy("HTTPRoute", "", "{weight: 0.01%}, "), plain, gateway("gateway.k8s.aws/alb")), atRoute, "at most 999"},
		"RulePolicy": {
			files(routedBy("HTTPRoute", "sessionAffinity: {}", ""), strings.Replace(plain, "backendRefs:", "name: admin, backendRefs:", 1),
				manifest("example.com/v1", "Login", "staff", "targetRef: {kind: HTTPRoute, name: shop, sectionName: admin}")),
			"2: warning: Login/staff: spec.targetRef", "sessionAffinity",
		},
		"TLSPolicy":       {files(onRoute, plain, tls), "2: warning: BackendTLSPolicy/tls: spec.targetRefs", "shop-canary"},
		"TLSPolicyCopied": {files: files(onRoute, plain, tls, edit(tls, "tls", "copy", "shop", "shop-canary"))},
		"GKEPolicy": {
			files(onRoute, plain, manifest("networking.gke.io/v1", "HealthCheckPolicy", "health", `targetRef: {group: "", kind: Service, name: shop}`), gateway("networking.gke.io/gateway")),
			"2: warning: HealthCheckPolicy/health", "shop-canary",
		},
		"VirtualService":     {files: files(routedBy("VirtualService", sessions, match+mirror), virtual("{match: [{uri: {prefix: /}}], route: [{destination: {host: "+host+"}, weight: 100}]}"), shop, deployment)},
		"Delegate":           {files(onVirtual, virtual("{delegate: {name: inner}}")), "1: warning: VirtualService/shop: spec.http[0].delegate", "inner"},
		"DestinationRule":    {files(onVirtual, virtual("{route: [{destination: {host: "+host+"}}]}"), destination), "2: warning: DestinationRule/shop", "shop-canary"},
		"Ambient":            {files(inProd, meshed, shop, deployment, manifest("v1", "Namespace", "prod, labels: {istio.io/dataplane-mode: ambient}", "")), "2: warning: Service/shop", "no waypoint"},
		"AmbientNoNamespace": {files: files(inProd, meshed, shop, edit(deployment, "app:", "istio.io/dataplane-mode: ambient, app:"))},
		"Authorization":      {files(onRoute, meshed, waypoint, guard), atRollout, "AuthorizationPolicy/guard"},
		"PreviewBypass":      {files(shopRollout("serviceRefs: [{name: shop}], previewServiceName: next", ""), waypoint, guard), atRollout, `Weir's Service "next"`},
		"UnknownMesh":        {files: files(routedBy("HTTPRoute", "", mirror), meshed, deployment)},
		"LinkerdMirror":      {files(routedBy("HTTPRoute", "", mirror), meshed, linkerd), atRoute, "mirrors nothing"},
		"LinkerdFilter":      {files(onRoute, edit(meshed, "backendRefs", "filters: [{type: URLRewrite}], backendRefs"), linkerd), atRoute, "is a URLRewrite"},
		"LinkerdPort":        {files(onRoute, edit(meshed, ", port: 80", ""), linkerd), atRoute, "port: is missing"},
		"LinkerdHeadless":    {files(onRoute, meshed, linkerd, service("shop", "clusterIP: None")), atRoute, "is headless"},
		"LinkerdOpaque":      {files(onRoute, meshed, linkerd, service("shop", "ports: [{port: 80, appProtocol: tcp}]")), atRoute, "appProtocol"},
		"LinkerdProfile":     {files(inProd, meshed, profile(""), linkerd), "2: warning: ServiceProfile/" + host, "pass over"},
		"Profile":            {files: files(onProfile, profile("dstOverrides: [{authority: "+host+", weight: 500m}]"), shop, deployment)},
		"ProfileEmpty":       {files(onProfile, profile("")), "1: warning: ServiceProfile/" + host + ": spec.routes", "is empty"},
		"Malformed":          {files(onProfile, profile("dstOverrides: [null]")), atRollout, "--dry-run=server"},
		"NoBackend":          {files(onRoute, plain, foreign, deployment), atRollout, "no backend of these routes"},
		"CanaryNameTaken":    {files(onRoute, plain, service("shop-canary", "")), atRollout, "needs the name for the canary"},
		"PreviewNameTaken":   {files(routedBy("HTTPRoute", "previewServiceName: next", ""), plain, service("next", "")), atRollout, `"next"`},
		"PreviewRouted":      {files: files(routedBy("HTTPRoute", "previewServiceName: images", ""), route("{"+toShop+"}, {"+toImages+"}"))},
		"SwitchNoService":    {files: files(switched, deployment)},
		"SwitchNoWorkload":   {files: files(switched, foreign)},
		"SwitchSelector":     {files(switched, foreign, deployment), atRollout, "does not select the pods"},
		"SwitchNotReady":     {files(switched, service("shop", "publishNotReadyAddresses: true")), atRollout, "publishNotReadyAddresses"},
		"SwitchNoDelay": {
			files(edit(switched, "steps:", "propagationDelay: 0s, steps:"), manifest("elbv2.k8s.aws/v1beta1", "TargetGroupBinding", "b", "targetType: ip, serviceRef: {name: shop}")), atRollout, "TargetGroupBinding",
		},
	}
}

func readAll(t *testing.T, files []string) []lint.Object {
	t.Helper()
	var in lint.Input
	for i, text := range files {
		if err := in.Add(fmt.Sprint(i), strings.NewReader(text)); err != nil {
			t.Fatal(err)
		}
	}
	return in.Objects
}

func TestRefusals(t *testing.T) {
	l := newLinter(t)
	for name, tc := range refusals() {
		t.Run(name, func(t *testing.T) {
			switch findings, _ := l.Check(t.Context(), readAll(t, tc.files)); {
			case tc.at == "" && len(findings) > 0:
				t.Errorf("want no finding, got %v", findings)
			case tc.at != "" && (len(findings) != 1 || !strings.HasPrefix(findings[0].String(), tc.at) || !strings.Contains(findings[0].String(), tc.text)):
				t.Errorf("want one finding at %q with %q, got %v", tc.at, tc.text, findings)
			}
		})
	}
}

// TestCrowdedNamespace checks that a route is still checked among more Ingresses than are compared.
func TestCrowdedNamespace(t *testing.T) {
	tc := refusals()["IngressDefault"]
	for i := range 500 {
		tc.files = append(tc.files, shopIngress(fmt.Sprint("app", i), "nginx"))
	}
	if findings, _ := newLinter(t).Check(t.Context(), readAll(t, tc.files)); !strings.Contains(fmt.Sprint(findings), tc.text) {
		t.Errorf("want %q, got %v", tc.text, findings)
	}
}
