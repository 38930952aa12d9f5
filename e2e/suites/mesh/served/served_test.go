// Package served checks that a route counts as accepted only once the real Linkerd or Istio control
// plane serves it.
package served

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
	"github.com/weir-dev/weir/e2e/sandbox/control"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/istio"
	istioserved "github.com/weir-dev/weir/providers/istio/served"
	"github.com/weir-dev/weir/providers/linkerd"
	linkerdserved "github.com/weir-dev/weir/providers/linkerd/served"
	"github.com/weir-dev/weir/providers/split"
)

// timeout bounds each wait.
const timeout = 60 * time.Second

var (
	box   *framework.Sandbox
	admin client.Client
)

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "served", []string{"--linkerd", "--istio", "--no-prometheus", "--no-gateway"}, func(_ context.Context, s *framework.Sandbox) (err error) {
		box = s
		admin, err = s.Client(framework.Admin, client.Options{})
		return err
	}))
}

// dial connects to an address inside the sandbox.
func dial(ctx context.Context, address string) (net.Conn, error) {
	return control.NewClient(box.Dir).DialContext(ctx, "tcp", address)
}

func TestServed(t *testing.T) {
	streams := linkerdserved.New(linkerdserved.Options{Address: cluster.LinkerdAddress, Dial: dial})
	proxies := istioserved.New(istioserved.Options{Address: cluster.IstiodXDS, Namespace: "weir-system", Domain: "cluster.local", Dial: dial})
	for _, run := range []func(context.Context) error{streams.Start, proxies.Start} {
		go func() { _ = run(t.Context()) }()
	}
	cases := map[string]struct {
		process, kind, name, object string
		part                        split.Part
	}{
		"Linkerd": {
			cluster.LinkerdDestination, "ServiceProfile", "web.served-linkerd.svc.cluster.local",
			"{apiVersion: linkerd.io/v1alpha2, kind: ServiceProfile, metadata: {name: web.served-linkerd.svc.cluster.local}, spec: {routes: [{name: buy, condition: {pathRegex: /buy}}]}}",
			linkerd.Part(admin, streams),
		},
		"Istio": {
			"istiod", "VirtualService", "web",
			"{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: web}, spec: {hosts: [web], http: [{route: [{destination: {host: web}}]}]}}",
			istio.Part(admin, proxies),
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := &route{t: t, splitter: split.New(admin, admin, tc.part), target: providers.Target{
				Namespace: map[string]string{"Linkerd": "served-linkerd", "Istio": "served-istio"}[name], Owner: "web",
				Routes: []v1alpha1.RouteReference{{Kind: tc.kind, Name: tc.name}},
				Pairs:  []providers.Pair{{Stable: "web", Canary: "web-canary"}},
			}}
			c.create(tc.object)
			c.increase(1000, 1)
			c.accepted("10 percent")
			c.increase(3000, 2)
			c.accepted("30 percent")

			planes := control.NewClient(box.Dir)
			framework.Must(t, planes.Kill(t.Context(), tc.process))
			c.refused()
			framework.Must(t, c.splitter.Lower(t.Context(), c.target, 0, 3))
			c.refused()
			framework.Must(t, planes.StartAgain(t.Context(), tc.process))
			c.accepted("0 percent, by a control plane that is back")
			framework.Must(t, c.splitter.Restore(t.Context(), c.target, 4, nil))
			c.accepted("the route as it was")
		})
	}
}

// route is the route under test.
type route struct {
	t        *testing.T
	splitter *split.Splitter
	target   providers.Target
}

// create creates the namespace, the Services and the route.
func (r *route) create(text string) {
	r.t.Helper()
	object := &unstructured.Unstructured{}
	framework.Must(r.t, yaml.Unmarshal([]byte(text), &object.Object))
	object.SetNamespace(r.target.Namespace)
	objects := []client.Object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.target.Namespace}}}
	for _, name := range []string{"web", "web-canary"} {
		objects = append(objects, &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: r.target.Namespace, Name: name},
			Spec: corev1.ServiceSpec{Selector: map[string]string{"app": name}, Ports: []corev1.ServicePort{
				{Name: "http", Port: 80}, {Name: "tcp-metrics", Port: 9090},
			}},
		})
	}
	for _, o := range append(objects, object) {
		framework.Must(r.t, admin.Create(r.t.Context(), o))
	}
}

// increase calls Raise and logs the observation that follows.
func (r *route) increase(weight int32, token int64) {
	r.t.Helper()
	framework.Must(r.t, r.splitter.Raise(r.t.Context(), r.target, weight, token, nil))
	seen := r.observe()
	r.t.Logf("right after the write: accepted %t, %s", seen.Accepted, seen.Message)
}

func (r *route) observe() providers.Observation {
	r.t.Helper()
	seen, err := r.splitter.Observe(r.t.Context(), r.target, true)
	framework.Must(r.t, err)
	return seen
}

// accepted waits until the control plane serves what is written.
func (r *route) accepted(what string) {
	r.t.Helper()
	framework.Eventually(r.t, timeout, what, func(context.Context) error {
		if seen := r.observe(); !seen.Accepted || !seen.Processed {
			return errors.New(seen.Message)
		}
		return nil
	})
}

// refused waits until Observe reports the route as pending, as it must without a control plane.
func (r *route) refused() {
	r.t.Helper()
	framework.Eventually(r.t, timeout, "a control plane that is gone", func(context.Context) error {
		seen := r.observe()
		if seen.Accepted || seen.Processed || !seen.Unannounced || seen.Message == "" {
			return fmt.Errorf("observed %+v", seen)
		}
		r.t.Log(seen.Message)
		return nil
	})
}
