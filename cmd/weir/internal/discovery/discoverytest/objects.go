package discoverytest

// An ALB Ingress for [Service], its class, and what the chart's value alb creates.
const (
	ALBBackend = `{name: weighted, port: {name: use-annotation}}`
	ALBIngress = `{apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {ingressClassName: aws, defaultBackend: {service: ` + ALBBackend + `}},
  metadata: {name: public, namespace: shop, annotations: {
    alb.ingress.kubernetes.io/actions.weighted: '{"type":"forward","forwardConfig":{"targetGroups":[{"serviceName":"front","servicePort":80}]}}'}}}`
	ALBClass   = `{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: aws}, spec: {controller: ingress.k8s.aws/alb}}`
	ALBBinding = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: weir-alb}}`
)

// The namespace shop in Istio's ambient mode, and a policy for [Service].
const (
	AmbientNamespace    = `{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio.io/dataplane-mode: ambient, istio.io/use-waypoint: waypoint}}}`
	AuthorizationPolicy = `{apiVersion: security.istio.io/v1, kind: AuthorizationPolicy, metadata: {name: guard, namespace: shop}, spec: {targetRefs: [{kind: Service, name: front}]}}`
)
