package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

type trafficCase struct {
	// spec and status are fields of the Rollout. edits are pairs of old and new text for all objects.
	spec, status           string
	edits, forbidden, want []string
}

func runTraffic(t *testing.T, kind string, common []string, cases map[string]trafficCase) {
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			objects := append([]string{fake.Deployment, fake.Service, fmt.Sprintf(`{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop},
  spec: {workloadRef: {kind: Deployment, name: web}, traffic: {routeRefs: [{kind: %s, name: public}]}, %s}, status: {%s}}`, kind, tc.spec, tc.status)}, common...)
			for i := range objects {
				objects[i] = strings.NewReplacer(tc.edits...).Replace(objects[i])
			}
			c, r := fake.New(t, objects, fake.FastAPI, tc.forbidden...), &v1alpha1.Rollout{}
			if err := c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, r); err != nil {
				t.Fatal(err)
			}
			report, text := Run(t.Context(), c, Input{Rollout: r, Now: time.Now()}), ""
			for _, l := range report.Lines {
				text += fmt.Sprintf("%s %s: %s\n", l.Result, l.Name, l.Message)
			}
			if fake.Expect(t, text, tc.want...); report.IsIncomplete {
				t.Error("the report is incomplete, which changes the exit code")
			}
		})
	}
}

func annotateService(annotation string) []string {
	return []string{"metadata: {name: front,", "metadata: {name: front, annotations: {" + annotation + "},"}
}

func TestALB(t *testing.T) {
	const nginx = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: old, namespace: shop},
  spec: {ingressClassName: nginx, rules: [{http: {paths: [{path: /, backend: {service: {name: front, port: {number: 80}}}}]}}]}}`
	clusterWide, login := []string{"IngressClass", "ValidatingAdmissionPolicyBinding"}, annotateService("alb.ingress.kubernetes.io/auth-type: oidc")
	runTraffic(t, "Ingress", []string{fake.ALBIngress, fake.ALBClass, fake.ALBBinding, nginx}, map[string]trafficCase{
		"Works":          {want: []string{"Pass route", "Pass propagation", "(AWS ALB) 1m"}},
		"DelayOff":       {spec: "propagationDelay: 0s", want: []string{"Warn propagation"}},
		"PlainBackend":   {edits: []string{fake.ALBBackend, "{name: front, port: {number: 80}}"}, want: []string{"Fail route", `actions.front: '{"type":"forward"`}},
		"NotEnabled":     {edits: []string{"weir-alb", "other"}, want: []string{"Fail route", "set alb to true"}},
		"Login":          {edits: login, forbidden: clusterWide, want: []string{"Fail route", "login"}},
		"Match":          {spec: "steps: [{matches: [{headers: [{name: a, value: b}]}]}]", want: []string{"Fail route", "only weights"}},
		"Forbidden":      {forbidden: clusterWide, want: []string{"Unknown route", "alb: true"}},
		"ClassForbidden": {forbidden: clusterWide[:1], want: []string{"Unknown route", "whether the IngressClass"}},
		"KnownByStatus":  {forbidden: clusterWide, status: "traffic: {loadBalancer: AWS ALB}", want: []string{"Pass route"}},
		"BesideNGINX":    {edits: []string{"routeRefs: [", "routeRefs: [{kind: Ingress, name: old}, "}, want: []string{"Fail route", "ingress.nginx", "(AWS ALB)"}},
	})
}

func TestPropagation(t *testing.T) {
	const binding = `{apiVersion: elbv2.k8s.aws/v1beta1, kind: TargetGroupBinding, metadata: {name: targets, namespace: shop}, spec: {serviceRef: {name: other}}}`
	bindings := []string{"TargetGroupBinding"}
	runTraffic(t, "HTTPRoute", []string{fake.Route, binding}, map[string]trafficCase{
		"None":       {want: []string{"!propagation", "!policies"}},
		"Set":        {spec: "propagationDelay: 20s", forbidden: bindings, want: []string{"Pass propagation: Weir waits 20s"}},
		"Gateway":    {edits: []string{"example.com/gateway", "networking.gke.io/gateway"}, want: []string{"(GKE Gateway) 1m"}},
		"Annotation": {edits: annotateService("cloud.google.com/neg-status: a"), forbidden: bindings, want: []string{"(GKE network endpoint group) 1m"}},
		"Binding":    {edits: []string{"other", "front"}, want: []string{"(AWS target group) 1m"}},
		"Forbidden":  {forbidden: bindings, want: []string{"Unknown propagation"}},
	})
}

func TestGatewayFeatures(t *testing.T) {
	const (
		mirror   = "steps: [{mirror: {weight: 100}}]"
		features = "{name: HTTPRouteResponseHeaderModification}"
		gateway  = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: main}}`
		class    = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: main}, spec: {controllerName: example.com/gateway}, status: {supportedFeatures: [` + features + `]}}`
	)
	runTraffic(t, "HTTPRoute", []string{fake.Route, gateway, class}, map[string]trafficCase{
		"Declared":    {spec: mirror, edits: []string{features, "{name: HTTPRouteRequestMirror}"}, want: []string{"Pass route"}},
		"Lacking":     {spec: mirror, want: []string{"Fail route", "lacks HTTPRouteRequestMirror"}},
		"Undeclared":  {spec: mirror, edits: []string{features, ""}, want: []string{"Warn route", "has no status.supportedFeatures"}},
		"Forbidden":   {spec: mirror, forbidden: []string{"GatewayClass"}, want: []string{"Unknown route", "cannot read the supportedFeatures"}},
		"OnlyWeights": {forbidden: []string{"Gateway", "GatewayClass"}, want: []string{"Pass route"}},
		"TraefikSessions": {
			edits: []string{"example.com/gateway", "traefik.io/gateway-controller", "routeRefs:", "sessionAffinity: {}, routeRefs:"}, want: []string{"Fail route", "upgrade Traefik"},
		},
	})
}

func TestAmbient(t *testing.T) {
	const (
		route = `{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: public, namespace: shop}, spec: {hosts: [front], http: [{route: [{destination: {host: front}}]}]}}`
		pod   = `{apiVersion: v1, kind: Pod, metadata: {name: web-a, namespace: shop, labels: {app: web}}}`
		peers = `{apiVersion: v1, kind: Service, metadata: {name: peers, namespace: shop}, spec: {selector: {app: web}, publishNotReadyAddresses: true}}`
	)
	noWaypoint, onPeers := []string{"istio.io/use-waypoint", "other"}, []string{"Service, name: front", "Service, name: peers"}
	runTraffic(t, "VirtualService", []string{route, pod, peers, fake.AmbientNamespace, fake.AuthorizationPolicy}, map[string]trafficCase{
		"NoWaypoint":      {edits: noWaypoint, want: []string{"Fail route", "deploy a waypoint", "!policies"}},
		"PodsForbidden":   {edits: noWaypoint, forbidden: []string{"Pod"}, want: []string{"Unknown route", "ambient"}},
		"Bypassed":        {want: []string{"Pass route", "Fail policies", `add Service "front-canary"`}},
		"Covered":         {edits: []string{"targetRefs: [", "targetRefs: [{kind: Service, name: front-canary}, "}, want: []string{"!policies"}},
		"PolicyForbidden": {forbidden: []string{"AuthorizationPolicy"}, want: []string{"Unknown policies"}},
		"Peers":           {edits: onPeers, want: []string{"!policies"}},
		"Unrouted":        {edits: append(onPeers, "Addresses: true", "Addresses: false"), want: []string{"Fail policies", "peers-canary"}},
		"Preview": {
			edits: []string{"routeRefs: [{kind: VirtualService, name: public}]", "serviceRefs: [{name: front}], previewServiceName: next"},
			want:  []string{"Fail policies", `add Service "next"`, "!front-canary"},
		},
	})
}
