// Package monitoring tests releases whose pods are scraped through a ServiceMonitor, a PodMonitor or
// Service annotations. The Prometheus Operator generates the scrape configuration for the monitors.
package monitoring

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/monitoring"
)

// environment is shared by all tests. Each test has its own namespace and scrape method.
var environment *framework.Environment

// commonJobs scrape the pods in the namespaces below.
var commonJobs []monitoring.Job

// Namespaces of the tests.
const (
	byLabels, byJobLabel, byPods, byAnnotations, sharedCallers = "by-labels", "by-job-label", "by-pods", "by-annotations", "shared-callers"
)

// serviceMonitor selects Services by the labels that `helm create` charts use.
const serviceMonitor = `
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: shop, namespace: %s}
spec:
  %s
  selector: {matchLabels: {app.kubernetes.io/name: shop, app.kubernetes.io/instance: my-shop}}
  endpoints: [{port: http}]
---`

const podMonitor = `
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: shop, namespace: %s}
spec:
  selector: {matchLabels: {app: shop}}
  podMetricsEndpoints: [{port: http}]
`

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "monitoring", []string{"--scrape-interval=1s"}, func(ctx context.Context, s *framework.Sandbox) (err error) {
		if environment, err = framework.NewEnvironment(ctx, s, framework.Options{}); err != nil {
			return err
		}
		monitors := fmt.Sprintf(serviceMonitor, byLabels, "") + fmt.Sprintf(serviceMonitor, sharedCallers, "") +
			fmt.Sprintf(serviceMonitor, byJobLabel, "jobLabel: app.kubernetes.io/name") + fmt.Sprintf(podMonitor, byPods)
		jobs, err := monitoring.ByMonitors(ctx, monitors)
		if err != nil {
			return err
		}
		annotated, err := monitoring.ByServiceAnnotations()
		if err != nil {
			return err
		}
		commonJobs = append(jobs, annotated...)
		return monitoring.Scrape(ctx, s, commonJobs)
	}))
}
