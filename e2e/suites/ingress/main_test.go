// Package ingress runs releases through Ingresses with two versions of the real Traefik.
package ingress

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

const (
	timeout = 3 * time.Minute
	// weirIP is where the controller under test listens in the sandbox.
	weirIP = "10.0.0.4"
	// Traefik obeys canary annotations since 3.7.
	obeying, ignoring = "3.7.1", "3.6.12"
)

// addresses maps each class to its controller. Traefik 3.7 serves "nginx", nothing serves "silent", and
// the other classes belong to one test each.
var addresses = map[string]string{"nginx": "10.0.0.20", "changing": "10.0.0.21", "silent": "10.0.0.22", "undisturbed": "10.0.0.23"}

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "ingress", []string{"--scrape-interval=1s"}, prepare))
}

// values returns the chart's values.
func values() map[string]any {
	classes := map[string]any{}
	for class, address := range addresses {
		classes[class] = "http://" + address
	}
	// A wide limit needs few requests for a verdict.
	signals := map[string]any{"create": true, "maxErrorRatio": "10%", "latencyRole": "Advisory"}
	return map[string]any{"ingress": classes, "analysisTemplates": map[string]any{"goldenSignals": signals}}
}

func prepare(ctx context.Context, s *framework.Sandbox) (err error) {
	if err := audit.Log(ctx, s, chart.ControllerUsername); err != nil {
		return err
	}
	if environment, err = framework.NewEnvironment(ctx, s, framework.Options{WithoutController: true}); err != nil {
		return err
	}
	both := values()
	both["alb"] = true // Its policy must neither block canary Ingresses nor lift the limits on them.
	if err := chart.Install(ctx, environment.Admin, chart.InstallOptions{WithoutController: true, Values: both}); err != nil {
		return err
	}
	for class := range addresses {
		err := environment.Admin.Create(ctx, &networkingv1.IngressClass{
			ObjectMeta: metav1.ObjectMeta{Name: class}, Spec: networkingv1.IngressClassSpec{Controller: "k8s.io/ingress-" + class},
		})
		if err != nil {
			return err
		}
	}
	if _, err := startTraefik(ctx, "nginx", obeying); err != nil {
		return err
	}
	return startWeir(ctx)
}

// startWeir starts the controller with the chart's flags for Ingresses. It is not a pod, so the
// Services of the check get their endpoints here, with the ports of the chart's container.
func startWeir(ctx context.Context) error {
	objects, err := chart.Render(values(), chart.Cluster{})
	if err != nil {
		return err
	}
	var deployment appsv1.Deployment
	for _, o := range objects {
		if o.GetKind() == "Deployment" {
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &deployment); err != nil {
				return err
			}
		}
	}
	container := deployment.Spec.Template.Spec.Containers[0]
	var services corev1.ServiceList
	if err := environment.Admin.List(ctx, &services, client.InNamespace(chart.Namespace)); err != nil {
		return err
	}
	for _, service := range services.Items {
		port := service.Spec.Ports[0]
		target := container.Ports[slices.IndexFunc(container.Ports, func(p corev1.ContainerPort) bool { return p.Name == port.TargetPort.StrVal })]
		err := environment.Admin.Create(ctx, &discoveryv1.EndpointSlice{
			ObjectMeta:  metav1.ObjectMeta{Namespace: chart.Namespace, Name: service.Name, Labels: map[string]string{discoveryv1.LabelServiceName: service.Name}},
			AddressType: discoveryv1.AddressTypeIPv4,
			Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{weirIP}, Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(true), Serving: ptr.To(true)}}},
			Ports:       []discoveryv1.EndpointPort{{Name: &port.Name, Port: &target.ContainerPort}},
		})
		if err != nil {
			return err
		}
	}
	args := slices.DeleteFunc(container.Args, func(arg string) bool { return !strings.HasPrefix(arg, "--ingress") })
	return environment.StartController(ctx, framework.ControllerName, args...)
}

// startTraefik runs a version of Traefik for a class.
func startTraefik(ctx context.Context, class, version string) (*corev1.Pod, error) {
	return environment.StartTraefik(ctx, version, addresses[class],
		"--providers.kubernetesingressnginx.ingressclass="+class,
		"--providers.kubernetesingressnginx.controllerclass=k8s.io/ingress-"+class)
}
