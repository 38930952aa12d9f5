package istio

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/structpb"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// ambient is a shop in an ambient namespace. Neither ztunnel nor a waypoint runs, so the tests ask istiod
// what the waypoint would get.
type ambient struct {
	*mesh
	waypointIP string
}

func openAmbient(t *testing.T, namespace string, objects ...string) *ambient {
	t.Helper()
	a := &ambient{mesh: open(t, namespace, objects...)}
	a.label("namespace/"+namespace, "istio.io/dataplane-mode=ambient")
	return a
}

func (a *ambient) label(object, label string) {
	a.T.Helper()
	a.MustKubectl(framework.Admin, "", "-n", a.Namespace, "label", "--overwrite", object, label)
}

// addWaypoint creates a waypoint's Gateway and Service, and a pod that stands in for its proxy.
func (a *ambient) addWaypoint() {
	a.T.Helper()
	pod := framework.Sidecar("waypoint")
	pod.Labels["gateway.networking.k8s.io/gateway-name"] = "waypoint"
	a.waypointIP = a.RunProxy(pod)
	a.ApplyYAML(`
apiVersion: v1
kind: Service
metadata: {name: waypoint, labels: {gateway.istio.io/managed: istio.io-mesh-controller}}
spec: {selector: {app: waypoint}, ports: [{name: mesh, port: 15008, appProtocol: hbone}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: waypoint}
spec: {gatewayClassName: istio-waypoint, listeners: [{name: mesh, port: 15008, protocol: HBONE}]}
`)
}

// filters returns the encoded filters that the waypoint gets for HTTP on port 80, by Service.
func (a *ambient) filters(ctx context.Context) (map[string]string, error) {
	conn, err := grpc.NewClient("passthrough:///"+cluster.IstiodXDS, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			return control.NewClient(a.Dir).DialContext(ctx, "tcp", address)
		}))
	a.Must(err)
	defer func() { _ = conn.Close() }()
	metadata, err := structpb.NewStruct(map[string]any{"NAMESPACE": a.Namespace, "CLUSTER_ID": "Kubernetes"})
	a.Must(err)
	stream, err := discoveryv3.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
	if err == nil {
		err = stream.Send(&discoveryv3.DiscoveryRequest{
			TypeUrl: "type.googleapis.com/envoy.config.listener.v3.Listener",
			Node:    &corev3.Node{Id: fmt.Sprintf("waypoint~%s~waypoint.%s~%[2]s.svc.cluster.local", a.waypointIP, a.Namespace), Metadata: metadata},
		})
	}
	if err != nil {
		return nil, err
	}
	response, err := stream.Recv()
	filters := map[string]string{}
	for _, resource := range response.GetResources() {
		listener := &listenerv3.Listener{}
		a.Must(resource.UnmarshalTo(listener))
		for _, chain := range listener.GetFilterChains() {
			if host, ok := strings.CutPrefix(chain.GetName(), "inbound-vip|80|http|"); ok {
				service, _, _ := strings.Cut(host, ".")
				for _, filter := range chain.GetFilters() {
					filters[service] += string(filter.GetTypedConfig().GetValue())
				}
			}
		}
	}
	return filters, err
}

// awaitFilters waits until the waypoint serves the Services in want, with text in the filters of the true ones.
func (a *ambient) awaitFilters(text string, want map[string]bool) {
	a.T.Helper()
	a.Eventually("the waypoint's filters", func(ctx context.Context) error {
		filters, err := a.filters(ctx)
		got := map[string]bool{}
		for service, config := range filters {
			got[service] = strings.Contains(config, text)
		}
		return framework.Expect(err == nil && maps.Equal(got, want), "%q is in %v, want %v: %v", text, got, want, err)
	})
}

func (a *ambient) awaitRefusal(text string) {
	a.T.Helper()
	a.Await("the refusal with "+text, func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonUnsupported && strings.Contains(framework.Message(r), text) && r.Status.Release.FailedRevision == ""
	})
}

// awaitEndpoints waits until each Service has endpoints or, if want is false, none.
func (a *ambient) awaitEndpoints(want bool, services ...string) {
	a.T.Helper()
	for _, service := range services {
		a.Eventually("the endpoints of "+service, func(ctx context.Context) error {
			list := &discoveryv1.EndpointSliceList{}
			err := a.Admin.List(ctx, list, client.InNamespace(a.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service})
			has := slices.ContainsFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return len(s.Endpoints) > 0 })
			return framework.Expect(err == nil && has == want, "has endpoints: %t, %v", has, err)
		})
	}
}

// protect applies a policy of a kind to Services.
func (a *ambient) protect(kind, spec string, services ...string) {
	a.T.Helper()
	a.ApplyYAML(fmt.Sprintf("apiVersion: %s\nmetadata: {name: guard}\nspec: {%s, targetRefs: [{group: '', kind: Service, name: %s}]}\n",
		kind, spec, strings.Join(services, "}, {group: '', kind: Service, name: ")))
}

const (
	authorization = "security.istio.io/v1\nkind: AuthorizationPolicy"
	denyAdmin     = "action: DENY, rules: [{to: [{operation: {paths: [/admin]}}]}]"
	useWaypoint   = "istio.io/use-waypoint=waypoint"
)

// TestAmbientWaypoint checks that a release waits until the Service has a waypoint that splits its traffic.
func TestAmbientWaypoint(t *testing.T) {
	t.Parallel()
	for kind, text := range map[string]string{"HTTPRoute": httpRoute, "VirtualService": virtualService} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			a := openAmbient(t, "ambient-"+strings.ToLower(kind), text)
			traffic := &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: kind, Name: a.object(text).GetName()}}}
			a.addWaypoint()
			a.label("service/shop", useWaypoint)
			a.Manage(v1alpha1.RolloutSpec{Traffic: traffic, Steps: framework.HeldSteps(30)})
			a.label("service/shop", "istio.io/use-waypoint-")
			a.Push("v2", nil)
			a.awaitRefusal("it has no waypoint")
			a.awaitFilters("", nil)
			a.label("service/shop", "istio.io/use-waypoint=none")
			a.label("namespace/"+a.Namespace, useWaypoint)
			a.awaitRefusal("istio.io/use-waypoint: none")
			a.awaitFilters("", nil)
			a.label("service/shop", "istio.io/use-waypoint-")
			a.Await("the first step", framework.AtStep(0))
			a.awaitFilters("|shop-canary.", map[string]bool{"shop": true, "shop-canary": true})
			a.label("service/shop", "istio.io/use-waypoint=missing")
			a.Eventually("istiod's verdict", func(context.Context) error {
				service := &corev1.Service{}
				a.Get("shop", service)
				return framework.Expect(len(service.Status.Conditions) == 1 && service.Status.Conditions[0].Status == "False", "%v", service.Status)
			})
			a.EndStep(0)
			a.awaitRefusal("istiod cannot use its waypoint")
		})
	}
}

// TestAmbientPolicies checks that no Service of Weir's has endpoints for long without the policies of its original.
func TestAmbientPolicies(t *testing.T) {
	t.Parallel()
	a := openAmbient(t, "ambient-policies", httpRoute,
		"{apiVersion: v1, kind: Service, metadata: {name: admin}, spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}}")
	a.addWaypoint()
	a.label("service/shop", useWaypoint)
	a.label("service/admin", useWaypoint)
	a.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(30), Traffic: &v1alpha1.Traffic{
		RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "shop-http"}}, PreviewServiceName: "shop-preview",
	}})
	all := []string{"shop", "admin", "shop-canary", "admin-canary", "shop-preview"}
	first := func(n int) map[string]bool {
		out := map[string]bool{}
		for i, name := range all {
			out[name] = i < n
		}
		return out
	}
	a.protect(authorization, denyAdmin, all[:2]...)
	a.awaitRefusal(`add Service "shop-canary"`)
	a.Push("v2", nil)
	for n := 3; n < len(all); n++ {
		a.protect(authorization, denyAdmin, all[:n]...)
		a.awaitRefusal(fmt.Sprintf("add Service %q", all[n]))
	}
	a.awaitEndpoints(false, all[2:]...)
	a.protect(authorization, denyAdmin, all...)
	a.Await("the first step", framework.AtStep(0))
	a.awaitFilters("policy[guard]", first(len(all)))

	// Policies that arrive during the release.
	for _, p := range []struct{ kind, spec, filter string }{
		{"security.istio.io/v1\nkind: RequestAuthentication", `jwtRules: [{issuer: shop-login, jwks: '{"keys":[]}'}]`, "shop-login"},
		{"extensions.istio.io/v1alpha1\nkind: WasmPlugin", "url: 'file:///guard.wasm'", a.Namespace + ".guard"},
	} {
		a.protect(p.kind, p.spec, all[:2]...)
		a.awaitFilters(p.filter, first(2))
		a.awaitRefusal(`add Service "shop-canary"`)
		a.awaitEndpoints(false, all[2:]...)
		a.protect(p.kind, p.spec, all...)
		a.awaitFilters(p.filter, first(len(all)))
		a.Await("the first step again", framework.AtStep(0))
		a.awaitEndpoints(true, all...)
	}
	a.protect(authorization, denyAdmin, "shop")
	a.awaitEndpoints(false, "shop-canary")
	a.Weir(0, framework.Admin, "abort", framework.Name)
	a.AwaitGone(&corev1.Service{ObjectMeta: a.Meta("shop-canary")})
	a.Await("the rollback", framework.InStage(v1alpha1.StageAborted))
	a.awaitEndpoints(false, "shop-preview")
	a.awaitEndpoints(true, "shop", "admin")
}

// TestAmbientPreview checks a preview without routes, whose Service gets its waypoint between releases.
func TestAmbientPreview(t *testing.T) {
	t.Parallel()
	a := openAmbient(t, "ambient-preview")
	a.addWaypoint()
	a.protect(authorization, denyAdmin, "shop") // It has no effect without a waypoint.
	a.Manage(v1alpha1.RolloutSpec{Steps: framework.HeldSteps(100), Traffic: &v1alpha1.Traffic{
		ServiceRefs: []v1alpha1.ServiceReference{{Name: "shop"}}, PreviewServiceName: "shop-preview",
	}})
	a.awaitEndpoints(true, "shop-preview")
	a.label("service/shop", useWaypoint)
	a.awaitRefusal(`add Service "shop-preview"`)
	a.awaitEndpoints(false, "shop-preview")
	manual, err := os.ReadFile("../../../../docs/traffic/meshes.md")
	a.Must(err)
	a.ApplyYAML(string(regexp.MustCompile("apiVersion: security.istio.io/v1[^`]+").Find(manual)))
	a.awaitEndpoints(true, "shop-preview")
	a.awaitFilters("policy[guard]", map[string]bool{"shop": true, "shop-preview": true})
	a.label("service/shop", "istio.io/use-waypoint-")
	a.awaitFilters("", nil)
}
