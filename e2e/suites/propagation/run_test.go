package propagation

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/gateway/alb"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// A front is a way from the gateway to a Service.
type front string

const (
	httpRoute  front = "HTTPRoute" // of a controller that Weir does not know
	awsRoute   front = "AWSRoute"
	albIngress front = "ALB"
)

const scrape = "prometheus.io/scrape"

const routeManifest = `
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: %[1]s}
spec:
  parentRefs: [{namespace: default, name: %[3]s}]
  hostnames: [%[2]s]
  rules: [{backendRefs: [{name: %[1]s, port: 80}]}]
`

const ingressManifest = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: %[1]s
  annotations:
    alb.ingress.kubernetes.io/target-type: ip
    alb.ingress.kubernetes.io/actions.%[1]s: >-
      {"type": "forward", "forwardConfig": {"targetGroups": [{"serviceName": "%[1]s", "servicePort": 80}]}}
spec:
  ingressClassName: alb
  rules:
  - host: %[2]s
    http:
      paths: [{path: /, pathType: Prefix, backend: {service: {name: %[1]s, port: {name: use-annotation}}}}]
`

// A run is one story behind one front. Each Service has a route and a load of its name.
type run struct {
	*framework.Fixture
	front front
	// routes are as the user wrote them.
	routes []*unstructured.Unstructured
}

func (r *run) host(service string) string { return service + "." + r.Host() }

// deploy starts two pods of v1, and sends requests to the shop's Service and to copies of it.
func (r *run) deploy(change func(*appsv1.Deployment), copies ...string) {
	r.Deploy(framework.ShopOptions{Replicas: 2, Native: true, Deployment: change, Template: func(pod *corev1.PodTemplateSpec) {
		// The suite runs over a hundred pods, so spare the machine most probes and scrapes.
		pod.Spec.Containers[0].ReadinessProbe.PeriodSeconds = 10
		pod.Annotations[scrape] = "false"
	}})
	r.expose(framework.Name)
	var s corev1.Service
	r.Get(framework.Name, &s)
	for _, name := range copies {
		r.Create(&corev1.Service{ObjectMeta: r.Meta(name), Spec: corev1.ServiceSpec{Selector: s.Spec.Selector, Ports: s.Spec.Ports}})
		r.expose(name)
	}
	time.Sleep(endpointDelay)
	for _, route := range r.routes {
		name := route.GetName()
		r.awaitServed(r.host(name))
		r.LoadHost(name, r.host(name), load.HTTP, rate)
		r.AwaitAnswer(name, "v1", time.Now())
	}
	r.CheckWeights()
}

func (r *run) expose(service string) {
	text := map[front]string{
		httpRoute:  fmt.Sprintf(routeManifest, service, r.host(service), "sandbox"),
		awsRoute:   fmt.Sprintf(routeManifest, service, r.host(service), "aws"),
		albIngress: fmt.Sprintf(ingressManifest, service, r.host(service)),
	}[r.front]
	route := &unstructured.Unstructured{}
	r.Must(yaml.Unmarshal([]byte(text), route))
	route.SetNamespace(r.Namespace)
	r.Create(route)
	r.routes = append(r.routes, route)
}

func (r *run) awaitServed(host string) {
	r.Eventually("the gateway to serve "+host, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodHead, r.GatewayURL, nil)
		r.Must(err)
		request.Host = host
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		_ = response.Body.Close()
		return framework.Expect(response.StatusCode == http.StatusOK, "it answers %s", response.Status)
	})
}

// spec returns a spec for the shop's route, with the delay.
func (r *run) spec(steps ...v1alpha1.Step) v1alpha1.RolloutSpec {
	traffic := framework.RouteRefs()
	if r.front == albIngress {
		traffic.RouteRefs[0].Kind = "Ingress"
	}
	return v1alpha1.RolloutSpec{Traffic: traffic, PropagationDelay: delay, Steps: steps}
}

// serves waits until a version answers through the shop's route.
func (r *run) serves(version string) {
	r.T.Helper()
	r.AwaitAnswer(framework.Name, version, time.Now())
}

// ends waits for the end of a release, and checks that only one version serves, that nothing is left
// behind, and that no request has failed except in the bad versions.
func (r *run) ends(end framework.Condition, version string, bad ...string) {
	r.T.Helper()
	status := r.Await("the end of the release", end).Status
	from, to := r.Sample(routeDelay + 2*time.Second) // The gateway has yet to apply the last writes.
	r.NoneFailed(bad...)
	for _, route := range r.routes {
		r.ShareIs(route.GetName(), version, 1, from, to)
		r.RouteRestored(route)
		if got := r.Live(route).GetAnnotations(); !maps.Equal(got, route.GetAnnotations()) {
			r.T.Errorf("%s is left with the annotations %v", route.GetName(), got)
		}
	}
	var services corev1.ServiceList
	r.Must(r.Admin.List(r.T.Context(), &services, client.InNamespace(r.Namespace)))
	for _, s := range services.Items {
		want := framework.Labels()
		// Nothing confirms the routes of AWS, so Weir keeps the canary's Service for the stable pods.
		kept := r.front != httpRoute && s.Name == framework.Name+"-canary"
		if kept {
			want[appsv1.DefaultDeploymentUniqueLabelKey] = status.Stable.Revision
		}
		if !maps.Equal(s.Spec.Selector, want) || !kept && r.Loads[s.Name] == nil {
			r.T.Errorf("Service %s is left with the selector %v", s.Name, s.Spec.Selector)
		}
	}
	if notes := r.Events(alb.ReasonFailed); len(notes) > 0 {
		framework.Unsafe(r.T, "the load balancer has refused the Ingress: %q", notes)
	}
}

// report logs how many requests no pod has answered, and when.
func (r *run) report() {
	for name := range r.Loads {
		log := r.Log(name)
		var seconds []string
		for _, response := range log.Responses() {
			at := response.At.UTC().Format(time.TimeOnly)
			if response.Version == "" && (len(seconds) == 0 || seconds[len(seconds)-1] != at) {
				seconds = append(seconds, at)
			}
		}
		r.T.Logf("%s/%s: %d of %d requests reached no pod %v", r.Namespace, name, log.All().Of("").Total(), log.All().Total(), seconds)
	}
}
