package framework

import (
	"context"
	"fmt"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// Proxy describes a mesh proxy that runs as a pod in a shop's namespace, or as a container of another pod.
type Proxy struct {
	Name string
	// Image, Args and Env of the container.
	Image string
	Args  []string
	Env   []corev1.EnvVar
	// Labels of the pod.
	Labels map[string]string
	// ReadyPath and ReadyPort define the readiness probe.
	ReadyPath string
	ReadyPort int32
}

// metricsEndpoints maps each image to its metrics path and port.
var metricsEndpoints = map[string][2]string{
	"weir.dev/envoy":            {"/stats/prometheus", "15020"},
	"weir.dev/linkerd-outbound": {"/metrics", "4191"},
}

// Inject adds the proxy to a pod as a container, and makes Prometheus scrape it.
func (p Proxy) Inject(meta *metav1.ObjectMeta, spec *corev1.PodSpec) {
	metav1.SetMetaDataAnnotation(meta, "prometheus.io/scrape", "true")
	metav1.SetMetaDataAnnotation(meta, "prometheus.io/path", metricsEndpoints[p.Image][0])
	metav1.SetMetaDataAnnotation(meta, "prometheus.io/port", metricsEndpoints[p.Image][1])
	spec.Containers = append(spec.Containers, corev1.Container{
		Name: p.Name, Image: p.Image, Args: p.Args, Env: p.Env,
		ReadinessProbe: &corev1.Probe{
			ProbeHandler:  corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: p.ReadyPath, Port: intstr.FromInt32(p.ReadyPort)}},
			PeriodSeconds: 1,
		},
	})
}

// StartProxy starts a proxy, waits until it is ready, and returns its address.
func (s *Shop) StartProxy(ctx context.Context, p Proxy) (address string, err error) {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: p.Name, Labels: p.Labels},
		Spec:       corev1.PodSpec{TerminationGracePeriodSeconds: ptr.To[int64](20)},
	}
	p.Inject(&pod.ObjectMeta, &pod.Spec)
	if err := s.Admin.Create(ctx, pod); err != nil {
		return "", fmt.Errorf("cannot create proxy %s: %w", p.Name, err)
	}
	err = wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
		if err := s.Admin.Get(ctx, client.ObjectKeyFromObject(pod), pod); err != nil {
			return false, fmt.Errorf("cannot read proxy %s: %w", p.Name, err)
		}
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
				return true, nil
			}
		}
		return false, nil
	})
	if err != nil {
		return "", fmt.Errorf("cannot wait for proxy %s: %w; its status is %+v", p.Name, err, pod.Status.ContainerStatuses)
	}
	return pod.Status.PodIP, nil
}

// Transport reaches addresses inside the sandbox, with a new connection for each request.
func (s *Sandbox) Transport() *http.Transport {
	return &http.Transport{DialContext: control.NewClient(s.Dir).DialContext, DisableKeepAlives: true}
}
