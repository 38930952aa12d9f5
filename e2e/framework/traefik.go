package framework

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// TraefikVariable names the environment variable with which [MainWithWeir] replaces the sandbox's gateway
// by Traefik. Its value is a version.
const TraefikVariable = "WEIR_E2E_TRAEFIK"

// traefikThrottle is how long Traefik may by default keep its former routes after it has accepted new ones.
const traefikThrottle = 2 * time.Second

// StartTraefik runs a version of Traefik on port 80 of an address, as a pod that Prometheus scrapes.
// The flags enable its providers.
func (e *Environment) StartTraefik(ctx context.Context, version, address string, flags ...string) (*corev1.Pod, error) {
	binary, err := Binary("traefik-" + version)
	if err != nil {
		return nil, fmt.Errorf("run 'make traefik' first: %w", err)
	}
	config := filepath.Join(e.Dir, "traefik-"+address+".yaml")
	if err := writeCertificate(config); err != nil {
		return nil, err
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault, GenerateName: "traefik-",
			Annotations: map[string]string{"prometheus.io/scrape": "true", "prometheus.io/port": "9100"},
		},
		Spec: corev1.PodSpec{
			TerminationGracePeriodSeconds: ptr.To[int64](1),
			Containers: []corev1.Container{{
				Name: "traefik", Image: "traefik:" + version,
				Command: append([]string{
					binary, "--global.checknewversion=false", "--global.sendanonymoususage=false",
					"--providers.file.filename=" + config, "--providers.file.watch=false",
					"--entrypoints.web.address=" + address + ":80",
					"--entrypoints.metrics.address=$(POD_IP):9100", "--metrics.prometheus.entrypoint=metrics",
					"--metrics.prometheus.buckets=0.005,0.01,0.025,0.05,0.1,0.25,0.5,1,2.5,5",
				}, flags...),
				Env: []corev1.EnvVar{
					{Name: "POD_IP", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "status.podIP"}}},
					// Pods in the sandbox have no token.
					{Name: "KUBERNETES_SERVICE_HOST"},
					{Name: "KUBECONFIG", Value: filepath.Join(e.Dir, "kubeconfigs", "admin.yaml")},
				},
			}},
		},
	}
	return pod, e.Admin.Create(ctx, pod)
}

// writeCertificate gives Traefik a default certificate, or it generates an RSA key at each reload.
func writeCertificate(file string) error {
	certificate, key, err := cert.GenerateSelfSignedCertKey("example.com", nil, nil)
	if err != nil {
		return err
	}
	const config = "tls: {stores: {default: {defaultCertificate: {certFile: %q, keyFile: %q}}}}"
	return os.WriteFile(file, fmt.Appendf(nil, config, certificate, key), 0o600)
}

const traefikGateway = `
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: sandbox, namespace: default}
spec:
  gatewayClassName: traefik
  listeners: [{name: web, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]
`

// useTraefik makes Traefik serve the shops' Gateway, in a sandbox that has no gateway of its own.
func (e *Environment) useTraefik(ctx context.Context, version string) error {
	Settle += traefikThrottle
	module, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "sigs.k8s.io/gateway-api").Output()
	if err != nil {
		return fmt.Errorf("cannot find the CRDs of Gateway API: %w", err)
	}
	// Traefik serves nothing until it can watch these kinds too.
	crds := filepath.Join(strings.TrimSpace(string(module)), "config/crd/standard/gateway.networking.k8s.io_")
	if _, _, err := e.Kubectl(ctx, Admin, traefikGateway, "create", "-f", crds+"backendtlspolicies.yaml", "-f", crds+"tlsroutes.yaml", "-f", "-"); err != nil {
		return err
	}
	if _, err := e.StartTraefik(ctx, version, strings.TrimPrefix(gatewayURL, "http://"), "--providers.kubernetesgateway"); err != nil {
		return err
	}
	key := client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: "sandbox"}
	_, err = Await(ctx, e.Admin, &gatewayv1.GatewayList{}, key, DefaultTimeout, func(g *gatewayv1.Gateway) bool {
		return meta.IsStatusConditionTrue(g.Status.Conditions, string(gatewayv1.GatewayConditionProgrammed))
	})
	if err != nil {
		return fmt.Errorf("cannot wait for Traefik to serve the Gateway: %w", err)
	}
	return nil
}
