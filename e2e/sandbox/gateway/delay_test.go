package gateway

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	gwv1 "sigs.k8s.io/gateway-api/apis/v1"
	gatewayfake "sigs.k8s.io/gateway-api/pkg/client/clientset/versioned/fake"

	"github.com/weir-dev/weir/e2e/sandbox/gateway/alb"
	"github.com/weir-dev/weir/e2e/sandbox/internal/proxy"
)

const awsController = "gateway.k8s.aws/alb"

// startSlow starts a slow gateway in a synctest bubble. Service web selects pod 1, and Service canary pod 2.
func startSlow(t *testing.T) *testGateway {
	class := &gwv1.GatewayClass{ObjectMeta: metav1.ObjectMeta{Name: "sandbox"}, Spec: gwv1.GatewayClassSpec{ControllerName: awsController}}
	r := &testGateway{
		t: t, core: fake.NewClientset(newService("shop", "web"), newService("shop", "canary")),
		gw: gatewayfake.NewSimpleClientset(class), proxy: proxy.New(prometheus.NewRegistry(), "test"),
	}
	r.must(r.gw.GatewayV1().Gateways("infra").Create(t.Context(), newGateway(open("http")), metav1.CreateOptions{}))
	r.selects("web", 1)
	r.selects("canary", 2)
	c, err := newController(r.core, r.gw, r.proxy, options{
		controllerNames: []string{ControllerName, awsController}, port: 80, log: slog.New(slog.DiscardHandler),
		routeDelay: 5 * time.Second, endpointDelay: 15 * time.Second,
	})
	r.must(c, err)
	r.must(c, c.sync(t.Context()))
	go c.run(t.Context())
	time.Sleep(time.Minute)
	return r
}

func (r *testGateway) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
	synctest.Wait()
}

func (r *testGateway) selects(service string, pods ...int) {
	var endpoints []discoveryv1.Endpoint
	for _, n := range pods {
		endpoints = append(endpoints, endpoint(fmt.Sprint(n), fmt.Sprint("127.0.0.", n), nil))
	}
	r.setSlice(newSlice(service, service, slicePortOf("", 80), endpoints...))
}

// after checks the applied backends, as SERVICE=WEIGHT[PODS], after some more seconds.
func (r *testGateway) after(seconds int, want string) {
	r.t.Helper()
	time.Sleep(time.Duration(seconds) * time.Second)
	synctest.Wait()
	var backends []string
	for _, rule := range r.proxy.Describe() {
		for _, b := range rule.Backends {
			backends = append(backends, fmt.Sprintf("%s=%d%v", b.Service, b.Weight, b.Endpoints))
		}
	}
	if got := strings.NewReplacer("127.0.0.", "", ":80", "").Replace(strings.Join(backends, " ")); got != want {
		r.t.Errorf("the backends are %q, want %q", got, want)
	}
}

func TestDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startSlow(t)
		r.must(r.gw.GatewayV1().HTTPRoutes("shop").Create(t.Context(), newHTTPRoute("web"), metav1.CreateOptions{}))
		if p := r.route().Status.Parents; len(p) != 1 || p[0].ControllerName != awsController || !meta.IsStatusConditionTrue(p[0].Conditions, "Accepted") {
			t.Errorf("the route is not accepted at once under its class's controller name: %+v", p)
		}
		class, err := r.gw.GatewayV1().GatewayClasses().Get(t.Context(), "sandbox", metav1.GetOptions{})
		r.must(class, err)
		if diff := cmp.Diff(supportedFeatures(), class.Status.SupportedFeatures); diff != "" {
			t.Errorf("the class's features (-want +got):\n%s", diff)
		}
		r.after(4, "")
		r.after(1, "web=1[]")
		r.after(9, "web=1[]")
		r.after(1, "web=1[1]")

		add := func(route *gwv1.HTTPRoute) {
			canary := httpBackend("canary", func(b *gwv1.HTTPBackendRef) { b.Weight = new(int32) })
			route.Spec.Rules[0].BackendRefs = append(route.Spec.Rules[0].BackendRefs, canary)
		}
		r.update(add)
		r.after(14, "web=1[1] canary=0[]")
		r.after(1, "web=1[1] canary=0[2]")

		// A pod that one Service uses is still new to another.
		r.selects("web", 2)
		r.after(0, "web=1[] canary=0[2]")
		r.after(14, "web=1[] canary=0[2]")
		r.after(1, "web=1[2] canary=0[2]")

		// A Service that leaves the route starts over.
		remove := func(route *gwv1.HTTPRoute) { route.Spec.Rules = newHTTPRoute("web").Spec.Rules }
		r.update(remove)
		r.after(1, "web=1[2] canary=0[2]")
		r.update(add)
		r.after(4, "web=1[2]")
		r.after(10, "web=1[2] canary=0[]")
		r.after(1, "web=1[2] canary=0[2]")

		// Until its removal is applied, it can lose its endpoints.
		r.update(remove)
		r.after(1, "web=1[2] canary=0[2]")
		r.selects("canary")
		r.after(0, "web=1[2] canary=0[]")
	})
}

func TestAnErrorFreezesTheIngressGroup(t *testing.T) {
	ingress := func(name, group string, weight int, second string) *networkingv1.Ingress {
		ing := &networkingv1.Ingress{ObjectMeta: aged(name, 0)}
		ing.Annotations = map[string]string{
			"kubernetes.io/ingress.class": "alb", alb.Prefix + "target-type": "ip", alb.Prefix + "group.name": group,
			alb.Prefix + "actions.split": fmt.Sprintf(`{"type": "forward", "forwardConfig": {"targetGroups": [
				{"serviceName": "web", "servicePort": 80, "weight": %d}, {"serviceName": %q, "servicePort": 80, "weight": 0}]}}`, weight, second),
		}
		backend := &networkingv1.IngressServiceBackend{Name: "split", Port: networkingv1.ServiceBackendPort{Name: alb.UseAnnotation}}
		ing.Spec.Rules = []networkingv1.IngressRule{{Host: name}}
		ing.Spec.Rules[0].HTTP = &networkingv1.HTTPIngressRuleValue{Paths: []networkingv1.HTTPIngressPath{{Backend: networkingv1.IngressBackend{Service: backend}}}}
		return ing
	}
	synctest.Test(t, func(t *testing.T) {
		r := startSlow(t)
		ctx, ingresses := t.Context(), r.core.NetworkingV1().Ingresses("shop")
		for name, group := range map[string]string{"a": "one", "b": "one", "c": "two"} {
			r.must(ingresses.Create(ctx, ingress(name, group, 1, "canary"), metav1.CreateOptions{}))
		}
		r.must(ingresses.Update(ctx, ingress("a", "one", 2, "missing"), metav1.UpdateOptions{}))
		r.must(ingresses.Update(ctx, ingress("b", "one", 2, "canary"), metav1.UpdateOptions{}))
		r.must(ingresses.Update(ctx, ingress("c", "two", 2, "canary"), metav1.UpdateOptions{}))
		r.after(15, "web=1[1] canary=0[2] web=1[1] canary=0[2] web=2[1] canary=0[2]")
		events, err := r.core.CoreV1().Events("shop").List(ctx, metav1.ListOptions{})
		r.must(events, err)
		if len(events.Items) == 0 || events.Items[0].Reason != alb.ReasonFailed {
			t.Errorf("the events are %+v, want %s", events.Items, alb.ReasonFailed)
		}
		r.must(r.core.CoreV1().Services("shop").Create(ctx, newService("shop", "missing"), metav1.CreateOptions{}))
		r.after(5, "web=2[1] missing=0[] web=2[1] canary=0[2] web=2[1] canary=0[2]")
	})
}
