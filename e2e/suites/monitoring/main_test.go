// Package monitoring releases versions whose pods are scraped in the ways that people have:
// by the labels of a chart's Service through a ServiceMonitor, by a PodMonitor, and by the
// annotations of the Service. What Prometheus is told for monitors is written by the
// Prometheus Operator.
package monitoring

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/monitoring"
)

// environment is shared by all tests; each has a namespace of its own, in which Prometheus
// scrapes in one way.
var environment *framework.Environment

// Namespaces of the tests.
const (
	byLabels, byJobLabel, byPods, byAnnotations, sharedCallers = "by-labels", "by-job-label", "by-pods", "by-annotations", "shared-callers"
)

// serviceMonitor selects Services by the labels by which the charts of `helm create` do.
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
		return monitoring.Scrape(ctx, s, append(jobs, annotated...))
	}))
}
