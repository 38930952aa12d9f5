package gitops

import (
	"context"
	"fmt"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/monitoring"
)

// serviceMonitor is in the chart, and finds the Service by the chart's labels.
const serviceMonitor = `
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: shop
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: shop
      app.kubernetes.io/instance: shop
  endpoints:
    - {port: http, interval: 1s, scrapeTimeout: 1s}
`

// monitorKind is a minimal ServiceMonitor CRD. It needs no schema, because the Prometheus Operator's
// code parses the spec.
const monitorKind = `
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors, singular: servicemonitor, listKind: ServiceMonitorList}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`

// scrapeByMonitors installs the ServiceMonitor CRD, and makes Prometheus scrape only through the
// ServiceMonitors of the given namespaces.
func scrapeByMonitors(ctx context.Context, s *framework.Sandbox, namespaces ...string) error {
	documents := make([]string, 0, len(namespaces))
	for _, namespace := range namespaces {
		documents = append(documents, strings.Replace(serviceMonitor, "name: shop", "name: shop\n  namespace: "+namespace, 1))
	}
	jobs, err := monitoring.ByMonitors(ctx, strings.Join(documents, "---"))
	if err != nil {
		return err
	}
	if err := monitoring.Scrape(ctx, s, jobs); err != nil {
		return err
	}
	scheme := runtime.NewScheme()
	if err := apiextensionsv1.AddToScheme(scheme); err != nil {
		return fmt.Errorf("cannot read the kind ServiceMonitor: %w", err)
	}
	admin, err := s.Client(framework.Admin, client.Options{Scheme: scheme})
	if err != nil {
		return err
	}
	var kind apiextensionsv1.CustomResourceDefinition
	if err := yaml.Unmarshal([]byte(monitorKind), &kind); err != nil {
		return fmt.Errorf("cannot read the kind ServiceMonitor: %w", err)
	}
	if err := admin.Create(ctx, &kind); err != nil {
		return fmt.Errorf("cannot create the kind ServiceMonitor: %w", err)
	}
	return wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, framework.DefaultTimeout, true, func(ctx context.Context) (bool, error) {
		err := admin.Get(ctx, client.ObjectKeyFromObject(&kind), &kind)
		for _, c := range kind.Status.Conditions {
			if c.Type == apiextensionsv1.Established && c.Status == apiextensionsv1.ConditionTrue {
				return true, err
			}
		}
		return false, err
	})
}
