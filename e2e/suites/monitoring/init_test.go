package monitoring

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/monitoring"
)

// stack has the default selectors of kube-prometheus-stack, for a Helm release named stack.
const stack = `
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
metadata: {name: stack, namespace: monitoring}
spec:
  podMonitorSelector: {matchLabels: {release: stack}}
  podMonitorNamespaceSelector: {}
  serviceMonitorSelector: {matchLabels: {release: stack}}
  serviceMonitorNamespaceSelector: {}
---
`

// TestFirstInit follows the advice of init for pods that Prometheus does not scrape. It changes the
// configuration of Prometheus, so it does not run in parallel.
func TestFirstInit(t *testing.T) {
	f := environment.NewFixture(t, "monitoring")
	for _, resource := range []string{"prometheuses", "podmonitors", "servicemonitors"} {
		path, err := monitoring.CRD(t.Context(), resource)
		f.Must(err)
		f.MustKubectl(framework.Admin, "", "apply", "--server-side", "-f", path)
		f.Eventually(resource+" to be served", func(ctx context.Context) error {
			_, _, err := f.Kubectl(ctx, framework.Admin, "", "get", resource)
			return err
		})
	}
	f.ApplyYAML(stack)

	t.Run("NoMonitor", func(t *testing.T) {
		f := unscraped(t, "no-monitor")
		out, err := runInit(f)
		if out != "" || err == nil || !strings.Contains(err.Error(), "run init again") {
			t.Fatalf("got %q and %v, want only a failure that says how to go on", out, err)
		}
		manifest, _, _ := strings.Cut(err.Error(), "Error: ")
		f.ApplyYAML(manifest)
		expectRollout(f, "podmonitor")
	})
	t.Run("NoLabel", func(t *testing.T) {
		f := unscraped(t, "no-label")
		for key, value := range chartLabels() {
			f.MustKubectl(framework.Admin, "", "label", "service", framework.Name, key+"="+value)
		}
		f.ApplyYAML(fmt.Sprintf(serviceMonitor, f.Namespace, ""))
		if jobs := selectedJobs(f, "servicemonitor"); len(jobs) > 0 {
			t.Fatalf("the Operator selects a monitor without labels: %v", jobs)
		}
		manifest, err := runInit(f)
		label := regexp.MustCompile(`ServiceMonitor no-label/shop: label it with (\S+),`).FindStringSubmatch(fmt.Sprint(err))
		if manifest != "" || label == nil {
			t.Fatalf("got %q and %v, want only the missing label", manifest, err)
		}
		f.MustKubectl(framework.Admin, "", "label", "servicemonitor", framework.Name, label[1])
		expectRollout(f, "servicemonitor")
	})
}

// unscraped deploys a shop under load. Prometheus ignores its pods' annotations.
func unscraped(t *testing.T, namespace string) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Replicas: 2})
	f.LoadGateway(5)
	return f
}

// runInit returns the standard output of init. The error begins with its messages.
func runInit(f *framework.Fixture) (string, error) {
	f.T.Helper()
	weir, err := framework.Binary("weir")
	f.Must(err)
	cmd := exec.CommandContext(f.T.Context(), weir, "init", framework.Name,
		"--namespace", f.Namespace, "--kubeconfig", f.Kubeconfig(framework.Admin), "--prometheus", f.PrometheusURL)
	var messages strings.Builder
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s%w", &messages, err)
	}
	return string(out), err
}

// selectedJobs returns the jobs that the Operator generates for the shop's stored monitor.
func selectedJobs(f *framework.Fixture, resource string) []monitoring.Job {
	f.T.Helper()
	jobs, err := monitoring.ByMonitors(f.T.Context(), stack+f.MustKubectl(framework.Admin, "", "get", resource, framework.Name, "-o", "yaml"))
	f.Must(err)
	return jobs
}

// expectRollout configures Prometheus for the shop's monitor, after which init must print an analysis of the pods.
func expectRollout(f *framework.Fixture, resource string) {
	f.T.Helper()
	f.Must(monitoring.Scrape(f.T.Context(), f.Sandbox, slices.Concat(commonJobs, selectedJobs(f, resource))))
	var manifests string
	f.Eventually("init to succeed", func(context.Context) (err error) {
		manifests, err = runInit(f)
		return framework.Expect(err == nil && strings.Contains(manifests, "total: http_requests_total"), "%v: %s", err, manifests)
	})
	f.ApplyYAML(manifests)
}
