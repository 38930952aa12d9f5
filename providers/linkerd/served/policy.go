package served

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/linkerd/linkerd2-proxy-api/go/meta"
	"github.com/linkerd/linkerd2-proxy-api/go/outbound"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/types"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/providers/linkerd"
)

// PolicyClient asks one policy controller. It is safe for concurrent use.
type PolicyClient struct{ client *Client }

var _ linkerd.Policies = &PolicyClient{}

// NewPolicyClient returns a client that connects when it is first asked.
func NewPolicyClient(options Options) *PolicyClient {
	return &PolicyClient{named("Linkerd's policy controller", options)}
}

// Start closes the connection when the context ends.
func (p *PolicyClient) Start(ctx context.Context) error { return p.client.Start(ctx) }

// Rules implements linkerd.Policies.
func (p *PolicyClient) Rules(ctx context.Context, authority, kind string, route types.NamespacedName) ([]linkerd.ServedRule, error) {
	var policy *outbound.OutboundPolicy
	err := p.client.call(func(conn *grpc.ClientConn) (err error) {
		policy, err = outbound.NewOutboundPoliciesClient(conn).Get(ctx, &outbound.TrafficSpec{
			SourceWorkload: route.Namespace + ":weir", // The controller uses only the namespace.
			Target:         &outbound.TrafficSpec_Authority{Authority: authority},
		})
		if err != nil && status.Code(err) != codes.NotFound {
			return fmt.Errorf("cannot ask %s: %w", p.client.options.Address, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	is := func(m *meta.Metadata) bool {
		r := m.GetResource()
		return r.GetGroup() == gatewayv1.GroupName && r.GetKind() == kind && r.GetNamespace() == route.Namespace && r.GetName() == route.Name
	}
	// Only one of these is set. Where proxies detect the protocol, HTTP/1 and HTTP/2 have the same routes.
	protocol := policy.GetProtocol()
	for _, r := range slices.Concat(protocol.GetDetect().GetHttp1().GetRoutes(), protocol.GetHttp1().GetRoutes(), protocol.GetHttp2().GetRoutes()) {
		if is(r.GetMetadata()) {
			return httpRules(r), nil
		}
	}
	for _, r := range protocol.GetGrpc().GetRoutes() {
		if is(r.GetMetadata()) {
			return grpcRules(r), nil
		}
	}
	return nil, nil
}

// httpRules returns the rules of an HTTP route. A rule without backendRefs has no weights.
func httpRules(route *outbound.HttpRoute) []linkerd.ServedRule {
	rules := make([]linkerd.ServedRule, len(route.GetRules()))
	for i, rule := range route.GetRules() {
		for _, b := range rule.GetBackends().GetRandomAvailable().GetBackends() {
			failure := ""
			for _, filter := range b.GetBackend().GetFilters() {
				failure = cmp.Or(failure, filter.GetFailureInjector().GetMessage())
			}
			addBackend(&rules[i], b.GetBackend().GetBackend(), b.GetWeight(), failure)
		}
	}
	return rules
}

// grpcRules is like httpRules for a gRPC route.
func grpcRules(route *outbound.GrpcRoute) []linkerd.ServedRule {
	rules := make([]linkerd.ServedRule, len(route.GetRules()))
	for i, rule := range route.GetRules() {
		for _, b := range rule.GetBackends().GetRandomAvailable().GetBackends() {
			failure := ""
			for _, filter := range b.GetBackend().GetFilters() {
				failure = cmp.Or(failure, filter.GetFailureInjector().GetMessage())
			}
			addBackend(&rules[i], b.GetBackend().GetBackend(), b.GetWeight(), failure)
		}
	}
	return rules
}

// addBackend adds a backend to a rule if it has weight.
func addBackend(rule *linkerd.ServedRule, backend *outbound.Backend, weight uint32, failure string) {
	if weight == 0 {
		return
	}
	var key types.NamespacedName
	if r := backend.GetMetadata().GetResource(); r.GetKind() == "Service" {
		key = types.NamespacedName{Namespace: r.GetNamespace(), Name: r.GetName()}
	}
	if rule.Weights == nil {
		rule.Weights = map[types.NamespacedName]int64{}
	}
	rule.Weights[key] += int64(weight)
	rule.Failure = cmp.Or(rule.Failure, failure)
}
