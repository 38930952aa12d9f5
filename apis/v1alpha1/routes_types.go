package v1alpha1

// TrafficProvider names the mechanism that splits the traffic.
//
// +kubebuilder:validation:Enum=GatewayAPI;Istio;Linkerd;Ingress;Service;Kubernetes
type TrafficProvider string

// The providers.
const (
	// ProviderGatewayAPI splits by the weights of HTTPRoute and GRPCRoute.
	ProviderGatewayAPI TrafficProvider = "GatewayAPI"
	// ProviderIstio splits by the weights of VirtualService.
	ProviderIstio TrafficProvider = "Istio"
	// ProviderLinkerd splits by the weights of ServiceProfile.
	ProviderLinkerd TrafficProvider = "Linkerd"
	// ProviderIngress splits by the canary annotations of a second Ingress, or by the action of an AWS ALB Ingress.
	ProviderIngress TrafficProvider = "Ingress"
	// ProviderService switches the selector of a Service between the stable version, both
	// versions and the new version.
	ProviderService TrafficProvider = "Service"
	// ProviderKubernetes splits by the number of pods behind the Service.
	ProviderKubernetes TrafficProvider = "Kubernetes"
)

// OtherCallers selects the version for clients that bypass the routes.
//
// +kubebuilder:validation:Enum=Stable;Shared
type OtherCallers string

// The values of OtherCallers.
const (
	// OtherCallersStable pins the user's Service to the stable version during a release.
	OtherCallersStable OtherCallers = "Stable"
	// OtherCallersShared leaves the Service unchanged. Its requests, including those from a route, reach
	// the new version in proportion to its pods.
	OtherCallersShared OtherCallers = "Shared"
)

// Traffic names the routes or Services that carry the workload's traffic.
//
// +kubebuilder:validation:XValidation:rule="has(self.routeRefs) || has(self.serviceRefs) && size(self.serviceRefs) > 0",message="traffic needs routeRefs or serviceRefs: use serviceRefs alone for a Service that has no route"
// +kubebuilder:validation:XValidation:rule="!has(self.otherCallers) || has(self.routeRefs)",message="otherCallers applies to clients that bypass the routes: remove it, or add routeRefs",fieldPath=".otherCallers"
// +kubebuilder:validation:XValidation:rule="!has(self.routeRefs) || self.routeRefs.all(r, r.kind == self.routeRefs[0].kind) || self.routeRefs.all(r, r.kind in ['HTTPRoute', 'GRPCRoute'])",message="routeRefs must all have the same kind: only HTTPRoute and GRPCRoute can be combined",fieldPath=".routeRefs"
// +kubebuilder:validation:XValidation:rule="!has(self.previewServiceName) || !has(self.serviceRefs) || self.serviceRefs.all(s, s.name != self.previewServiceName && s.name + '-canary' != self.previewServiceName)",message="previewServiceName may not be the name of one of serviceRefs or of its canary's Service: the preview is a Service of its own",fieldPath=".previewServiceName"
// +kubebuilder:validation:XValidation:rule="!has(self.sessionAffinity) || has(self.routeRefs) && self.routeRefs.exists(r, r.kind in ['HTTPRoute', 'VirtualService'])",message="sessionAffinity needs a route of kind HTTPRoute or VirtualService: remove it, or use one of these kinds; with an Ingress, use the controller's own cookie affinity",fieldPath=".sessionAffinity"
// +kubebuilder:validation:XValidation:rule="!has(self.sessionAffinity) || !has(self.otherCallers) || self.otherCallers != 'Shared'",message="sessionAffinity needs otherCallers to be Stable: with Shared, users of the stable version would also reach the new one",fieldPath=".sessionAffinity"
type Traffic struct {
	// routeRefs name the routes to split. Weir splits every rule that leads to a Service of the
	// workload. The kind selects the provider: Gateway API (HTTPRoute, GRPCRoute), Istio
	// (VirtualService), Linkerd (ServiceProfile) or an Ingress controller (Ingress). If omitted,
	// serviceRefs is required.
	// +optional
	// +listType=map
	// +listMapKey=kind
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	RouteRefs []RouteReference `json:"routeRefs,omitempty"`

	// sessionAffinity uses a cookie to keep each user on one version. It is off by default.
	// +optional
	SessionAffinity *SessionAffinity `json:"sessionAffinity,omitempty"`

	// otherCallers selects the version for clients that call the Service directly and bypass the
	// routes: Stable, or Shared for both versions. With Shared, the weights do not limit the
	// canary's traffic: it also gets its share by pods of what the routes send to the Service.
	// It requires routeRefs. Defaults to Stable.
	// +optional
	OtherCallers OtherCallers `json:"otherCallers,omitempty"`

	// serviceRefs name Services of the workload. With routeRefs, they limit the split to these
	// backends; the default is every backend that selects the workload's pods. Without
	// routeRefs, Weir switches the selectors of these Services: to the stable version at weight
	// 0, to both versions at 1 to 99, and to the new version at 100.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=8
	ServiceRefs []ServiceReference `json:"serviceRefs,omitempty"`

	// previewServiceName names a Service that Weir creates so that you can test the new version
	// before it gets traffic. It selects the new version during a release, the stable version
	// during a rollback, and all pods of the workload otherwise. It has the ports of the
	// workload's Services and is deleted with the Rollout. Weir never adds it to a route. The
	// name must not be in use. By default there is no preview.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",message="use lowercase letters, digits and hyphens, begin with a letter, and end with a letter or digit, as in web-preview"
	PreviewServiceName string `json:"previewServiceName,omitempty"`

	// ignoreUnreadablePolicies names kinds of policy that apply to none of the workload's rules
	// and Services, by their CRDs, such as logins.example.com. If Weir cannot list such a
	// kind, it releases as if there were no objects of it. By default, it then refuses to copy a
	// named rule for matches or sessions. A policy that Weir can read always counts.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:items:XValidation:rule="self.matches('^[a-z0-9-]+([.][a-z0-9-]+)+$')",message="use the name of the CRD, as in logins.example.com"
	IgnoreUnreadablePolicies []string `json:"ignoreUnreadablePolicies,omitempty"`
}

// RouteReference names a route in the Rollout's namespace.
//
// +kubebuilder:validation:XValidation:rule="self.kind != 'Ingress' || !has(self.ruleNames)",message="the rules of an Ingress have no names: remove ruleNames; Weir splits every path that leads to a Service of the workload",fieldPath=".ruleNames"
type RouteReference struct {
	// kind of the route.
	// +required
	// +kubebuilder:validation:Enum=HTTPRoute;GRPCRoute;VirtualService;ServiceProfile;Ingress
	Kind string `json:"kind"`
	// name of the route.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// ruleNames limit the split to the named rules. Defaults to every rule that leads to the
	// workload.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	RuleNames []string `json:"ruleNames,omitempty"`
}

// ServiceReference names a Service in the Rollout's namespace.
type ServiceReference struct {
	// name of the Service.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
}

// TrafficStatus shows how the traffic is split, and on which objects.
type TrafficStatus struct {
	// provider of the current or most recent release.
	// +optional
	Provider TrafficProvider `json:"provider,omitempty"`
	// loadBalancer names the cloud load balancer that Weir has seen in front of the workload, if
	// any. It decides the default of spec.propagationDelay.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	LoadBalancer string `json:"loadBalancer,omitempty"`
	// services are the Services whose traffic is split.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=63
	Services []string `json:"services,omitempty"`
	// ports records the target ports of the workload's Services as the stable version needs
	// them, such as web:80/TCP=8080.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=128
	Ports []string `json:"ports,omitempty"`
	// routes that are split, as Kind/name.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=320
	Routes []string `json:"routes,omitempty"`
	// previewService is the preview Service that Weir has created or is about to create.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	PreviewService string `json:"previewService,omitempty"`
}

// PreviewServiceName returns the name of the preview Service, or "" if there is none.
func (s *RolloutSpec) PreviewServiceName() string {
	if s.Traffic == nil {
		return ""
	}
	return s.Traffic.PreviewServiceName
}

// Provider returns the traffic provider that the spec selects.
func (s *RolloutSpec) Provider() TrafficProvider {
	switch {
	case s.Traffic == nil:
		return ProviderKubernetes
	case len(s.Traffic.RouteRefs) == 0:
		return ProviderService
	}
	switch s.Traffic.RouteRefs[0].Kind {
	case "VirtualService":
		return ProviderIstio
	case "ServiceProfile":
		return ProviderLinkerd
	case "Ingress":
		return ProviderIngress
	default:
		return ProviderGatewayAPI
	}
}
