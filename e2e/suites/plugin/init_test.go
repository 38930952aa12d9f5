package plugin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
)

// TestFirstRelease runs the README's example. The sandbox's Prometheus is reached through a forwarded port.
func TestFirstRelease(t *testing.T) {
	t.Parallel()
	w := newWorkstation(t, "first")
	w.Timeout = 6 * time.Minute
	w.Deploy(framework.ShopOptions{})
	w.LoadGateway(200)
	args := framework.Name + " --prometheus " + w.PrometheusURL
	w.awaitSuccess("kubectl weir init " + args + " | kubectl weir lint -f -")

	setup, err := framework.ManualBlock("../README.md", "$ kubectl weir init")
	w.Must(err)
	setup = strings.NewReplacer("$ ", "", "web", args).Replace(setup)
	w.expect(setup, `(?s)shop created.*Pass +controller.*Pass +hold.*Pass +route.*Pass +source.*Pass +metric errors.*Pass +share`)
	w.expect(setup+"kubectl get wro,wat -o jsonpath='{..generation}'", `\n1 1$`) // A second run changes nothing.
	w.expect("kubectl weir init "+args+" 2>&1 | grep -c 'changes the metrics' || true", `^0`)

	w.Push("v2", map[string]string{"ERROR_RATE": "0.3"})
	w.expect("kubectl weir watch shop --until-end || echo exit $?", `(?s)Rolled back.*errors .*%.* Fail`)

	w.run(`kubectl patch wro shop --type merge -p '{"spec":{"analysis":null}}'`)
	w.expect("kubectl weir check "+args+" || echo exit $?", `(?s)Fail +analysis +No analysis.*exit 3`)
	w.expect("kubectl weir why shop", "No analysis")
	w.expect("kubectl weir plan shop --rate 10", "No analysis")
}

// TestInitFindsPrometheus is not parallel, because it removes the MetricSource.
func TestInitFindsPrometheus(t *testing.T) {
	w := newWorkstation(t, "finds")
	w.DeployUnderLoad(framework.ShopOptions{Replicas: 2})
	w.run(`kubectl get metricsources -o yaml > ~/sources; kubectl delete metricsources --all`)
	defer w.run(`kubectl create -f ~/sources`)
	w.expect("kubectl weir init deploy shop || echo exit $?", `^[^\n]*--prometheus URL\nTo go on without metrics[^\n]*\nexit 1`)

	// The API server proxies only to pods, so one that never runs gets the address of the sandbox's Prometheus.
	w.run(`kubectl run prometheus-server --image none --port 9090 --overrides '{"spec":{"schedulerName":"none"}}'
kubectl patch pod prometheus-server --subresource status --type merge -p '{"status":{"podIP":"10.0.0.2","podIPs":[{"ip":"10.0.0.2"}]}}'`)
	w.ApplyYAML(`
apiVersion: v1
kind: Service
metadata: {name: prometheus-server}
spec: {ports: [{name: http, port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: prometheus-server, labels: {kubernetes.io/service-name: prometheus-server}}
addressType: IPv4
ports: [{name: http, port: 9090}]
endpoints: [{addresses: [10.0.0.2], conditions: {ready: true}, targetRef: {kind: Pod, namespace: finds, name: prometheus-server}}]
`)
	w.awaitSuccess("kubectl weir init deploy/shop")
	w.expect("kubectl weir init shop | kubectl apply --dry-run=server -f -", `(?s)http://prometheus-server.finds.svc:80.*prometheus created.*shop created.*shop created`)
}

// awaitSuccess repeats a script until it succeeds.
func (w workstation) awaitSuccess(script string) {
	w.T.Helper()
	w.Eventually(script, func(ctx context.Context) error {
		out, err := w.command(ctx, script).CombinedOutput()
		return framework.Expect(err == nil, "%v: %s", err, out)
	})
}
