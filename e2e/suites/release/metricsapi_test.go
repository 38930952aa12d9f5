package release

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// backlog is the name of the external metric, and thus of a resource in external.metrics.k8s.io.
const backlog = "backlog"

// metricsAPI makes the API server serve the metrics APIs from custom resources that tests write. An HPA
// cannot tell them from a real adapter.
func metricsAPI(t *testing.T) {
	t.Helper()
	const definition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: PLURAL.GROUP
  annotations: {api-approved.kubernetes.io: "unapproved, for tests alone"}
spec:
  group: GROUP
  scope: Namespaced
  names: {plural: PLURAL, kind: KIND}
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---`
	var manifest strings.Builder
	for _, names := range [][3]string{{"pods", "metrics.k8s.io", "PodMetrics"}, {backlog, "external.metrics.k8s.io", "ExternalMetricValue"}} {
		manifest.WriteString(strings.NewReplacer("PLURAL", names[0], "GROUP", names[1], "KIND", names[2]).Replace(definition))
	}
	_, _, err := environment.Kubectl(t.Context(), framework.Admin, manifest.String(), "apply", "-f", "-")
	framework.Must(t, err)
	environment.AwaitCRDs(t, framework.DefaultTimeout, "crd/pods.metrics.k8s.io", "crd/"+backlog+".external.metrics.k8s.io")
}

// reportMemory keeps reporting a fixed memory usage for every pod of the shop.
func reportMemory(f *framework.Fixture, memory string) {
	ctx, cancel := context.WithCancel(f.T.Context())
	ended := make(chan struct{})
	f.T.Cleanup(func() { cancel(); <-ended })
	go func() {
		defer close(ended)
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if err := measure(ctx, f, memory); err != nil && ctx.Err() == nil {
				f.T.Error(err)
			}
		}, time.Second)
	}()
}

// measure creates metrics for the pods that have none. The metrics are deleted with their pods.
func measure(ctx context.Context, f *framework.Fixture, memory string) error {
	var pods corev1.PodList
	if err := f.Admin.List(ctx, &pods, client.InNamespace(f.Namespace), client.MatchingLabels(framework.Labels())); err != nil {
		return fmt.Errorf("cannot list pods: %w", err)
	}
	for i := range pods.Items {
		pod := &pods.Items[i]
		metrics := metricObject(f, "metrics.k8s.io/v1beta1", "PodMetrics", pod.Name, map[string]any{
			"window":     "1s",
			"containers": []any{map[string]any{"name": framework.Name, "usage": map[string]any{"cpu": "10m", "memory": memory}}},
		})
		metrics.SetLabels(pod.Labels)
		metrics.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}})
		if err := f.Admin.Create(ctx, metrics); err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("cannot write the metrics of pod %s: %w", pod.Name, err)
		}
	}
	return nil
}

// setBacklog sets the value of the shop's external metric.
func setBacklog(f *framework.Fixture, value string) {
	f.T.Helper()
	metric := metricObject(f, "external.metrics.k8s.io/v1beta1", "ExternalMetricValue", backlog, map[string]any{"metricName": backlog, "value": value})
	f.Must(f.Admin.Apply(f.T.Context(), client.ApplyConfigurationFromUnstructured(metric), client.FieldOwner("test"), client.ForceOwnership))
}

func metricObject(f *framework.Fixture, apiVersion, kind, name string, fields map[string]any) *unstructured.Unstructured {
	fields["timestamp"] = time.Now().UTC().Format(time.RFC3339)
	metrics := &unstructured.Unstructured{Object: fields}
	metrics.SetAPIVersion(apiVersion)
	metrics.SetKind(kind)
	metrics.SetNamespace(f.Namespace)
	metrics.SetName(name)
	return metrics
}
