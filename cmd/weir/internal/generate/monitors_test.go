package generate

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
)

func TestMonitors(t *testing.T) {
	const stack = `{apiVersion: monitoring.coreos.com/v1, kind: Prometheus, metadata: {name: main, namespace: monitoring}, spec: {
  podMonitorSelector: {matchLabels: {release: stack}}, podMonitorNamespaceSelector: {},
  serviceMonitorSelector: {matchLabels: {release: stack}}, serviceMonitorNamespaceSelector: {}}}`
	changed := func(from, to string) []string { return []string{strings.Replace(stack, from, to, 1)} }
	monitor := func(kind, release, app string) string {
		return fmt.Sprintf(`{apiVersion: monitoring.coreos.com/v1, kind: %s, metadata: {name: web, namespace: shop, labels: {release: %s}},
  spec: {selector: {matchLabels: {app: %s}}}}`, kind, release, app)
	}
	withPorts := func(ports string) string {
		return strings.Replace(fake.Deployment, "readinessProbe", "ports: ["+ports+"], readinessProbe", 1)
	}
	onePort, twoPorts := withPorts("{name: http, containerPort: 80}"), withPorts("{name: http, containerPort: 80}, {containerPort: 81}")
	cases := map[string]testCase{
		"New": {want: []string{
			"kind: PodMonitor metadata: name: web namespace: shop labels: release: stack spec: selector: matchLabels: app: web podMetricsEndpoints: - port: http",
		}},
		"NamedPort":   {workload: withPorts("{name: http, containerPort: 80}, {name: metrics, containerPort: 81}"), want: []string{"- port: metrics"}},
		"ProbedPort":  {workload: withPorts("{containerPort: 80}"), want: []string{"- portNumber: 80"}},
		"NotHTTP":     {workload: withPorts("{name: redis, containerPort: 6379}"), want: []string{"ERROR", "which port"}},
		"UnclearPort": {workload: twoPorts, want: []string{"ERROR", "labeled release=stack", "which port"}},
		"Annotations": {
			workload: strings.Replace(twoPorts, "metadata: {labels", `metadata: {annotations: {prometheus.io/port: "81", prometheus.io/path: /stats}, labels`, 1),
			want:     []string{"- portNumber: 81 path: /stats"},
		},
		"Actuator":       {workload: strings.Replace(onePort, "/healthz", "/actuator/health", 1), want: []string{"path: /actuator/prometheus"}},
		"Expression":     {objects: changed("matchLabels: {release: stack}", "matchExpressions: [{key: team, operator: In, values: [a, b]}]"), want: []string{"labels: team: a"}},
		"WrongLabel":     {objects: []string{stack, monitor("ServiceMonitor", "web", "web")}, want: []string{"ignores ServiceMonitor shop/web: label it with release=stack"}},
		"Selected":       {objects: []string{stack, monitor("PodMonitor", "stack", "web")}, want: []string{"selects PodMonitor shop/web: wait"}},
		"NameTaken":      {objects: []string{stack, monitor("PodMonitor", "stack", "other")}, want: []string{"ERROR", "labeled release=stack"}},
		"NoSelector":     {objects: changed("podMonitorSelector", "other"), want: []string{"set its spec.podMonitorSelector"}},
		"OwnNamespace":   {objects: changed("podMonitorNamespaceSelector", "other"), want: []string{"only in its own namespace"}},
		"NamespaceLabel": {objects: changed("{}", "{matchLabels: {team: a}}"), want: []string{"label the namespace with team=a"}},
		"OtherServer":    {objects: changed("namespace: monitoring", "namespace: team"), want: []string{"ERROR", "!release"}},
		"ServerHidden":   {forbidden: "Prometheus", want: []string{"ask an administrator which labels"}},
		"MonitorsHidden": {forbidden: "PodMonitor", want: []string{"ERROR", "labeled release=stack"}},
	}
	for name, tc := range cases {
		if tc.objects == nil {
			tc.objects = []string{stack}
		}
		tc.workload, tc.series = cmp.Or(tc.workload, onePort), fake.Gateway
		cases[name] = tc
	}
	metricsService := strings.NewReplacer("front", "metrics", "labels: {app: web}", "labels: {app: metrics}").Replace(fake.Service)
	for release, want := range map[string]string{"stack": "!will miss", "web": "will miss the canary"} {
		cases["CanaryWithLabel-"+release] = testCase{
			objects: []string{stack, fake.Route, metricsService, monitor("ServiceMonitor", "stack", "metrics"), monitor("PodMonitor", release, "web")},
			want:    []string{"kind: Rollout", want},
		}
	}
	run(t, cases, fake.Source(""), `{apiVersion: v1, kind: Namespace, metadata: {name: shop}}`)
}
