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
	protocol, taken := policy.GetProtocol(), map[string]string{}
	for _, r := range slices.Concat(protocol.GetDetect().GetHttp1().GetRoutes(), protocol.GetHttp1().GetRoutes(), protocol.GetHttp2().GetRoutes()) {
		if rules := httpRules(r, taken); is(r.GetMetadata()) {
			return rules, nil
		}
	}
	for _, r := range protocol.GetGrpc().GetRoutes() {
		if rules := grpcRules(r, taken); is(r.GetMetadata()) {
			return rules, nil
		}
	}
	return nil, nil
}

// httpRules returns the rules of an HTTP route, and adds their matches to taken. A rule without backendRefs has no weights.
func httpRules(route *outbound.HttpRoute, taken map[string]string) []linkerd.ServedRule {
	rules := make([]linkerd.ServedRule, len(route.GetRules()))
	for i, rule := range route.GetRules() {
		rules[i].ShadowedBy = take(taken, route.GetMetadata().GetResource(), route.GetHosts(), rule.GetMatches())
		for _, b := range rule.GetBackends().GetRandomAvailable().GetBackends() {
			addBackend(&rules[i], b.GetBackend().GetBackend(), b.GetWeight(), b.GetBackend().GetFilters())
		}
	}
	return rules
}

// grpcRules is like httpRules for a gRPC route.
func grpcRules(route *outbound.GrpcRoute, taken map[string]string) []linkerd.ServedRule {
	rules := make([]linkerd.ServedRule, len(route.GetRules()))
	for i, rule := range route.GetRules() {
		rules[i].ShadowedBy = take(taken, route.GetMetadata().GetResource(), route.GetHosts(), rule.GetMatches())
		for _, b := range rule.GetBackends().GetRandomAvailable().GetBackends() {
			addBackend(&rules[i], b.GetBackend().GetBackend(), b.GetWeight(), b.GetBackend().GetFilters())
		}
	}
	return rules
}

// take records route as the owner of a rule's matches, except those that are taken: among equal matches, proxies
// follow the first. If all are taken, it returns the owner of one.
func take[H, M any](taken map[string]string, route *meta.Resource, hosts []H, matches []*M) string {
	if len(matches) == 0 {
		matches = []*M{new(M)}
	}
	owners := make([]string, len(matches))
	for i, match := range matches {
		key := fmt.Sprint(hosts, match)
		owners[i] = taken[key]
		taken[key] = cmp.Or(taken[key], fmt.Sprintf("%s.%s %s/%s", route.GetKind(), route.GetGroup(), route.GetNamespace(), route.GetName()))
	}
	return slices.Min(owners)
}

// addBackend adds a backend to a rule if it has weight.
func addBackend[F interface{ GetFailureInjector() I }, I interface{ GetMessage() string }](rule *linkerd.ServedRule, backend *outbound.Backend, weight uint32, filters []F) {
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
	for _, filter := range filters {
		rule.Failure = cmp.Or(rule.Failure, filter.GetFailureInjector().GetMessage())
	}
}
