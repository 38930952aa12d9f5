// Package incident tests how fast a team gets out of a version that fails after its promotion. Each Rollout is what
// 'kubectl weir init' prints, so the tests mostly wait, and all run at once.
package incident

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"text/template"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

var environment *framework.Environment

const (
	// rate is the number of requests a second to each app.
	rate = 10
	// quietTime is how long a version must not answer to count as gone.
	quietTime = 10 * time.Second
)

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "incident", framework.Options{}, "--scrape-interval=5s", "--no-audit"))
}

var manifests = template.Must(template.New("").Parse(`
apiVersion: apps/v1
kind: {{.Kind}}
metadata: {name: shop}
spec:
  replicas: 2
  {{if eq .Kind "StatefulSet"}}serviceName: shop{{end}}
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
    spec:
      containers:
      - name: shop
        image: weir.dev/shop:{{.Version}}
        env:
        - {name: VERSION, value: {{.Version}}}
        - {name: LATENCY, value: 60ms}
        - {name: DRAIN, value: 2s}
        - {name: OUTAGE_FILE, value: "{{.OutageFile}}"}
        readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec:
  parentRefs: [{name: sandbox, namespace: default}]
  hostnames: [{{.Host}}]
  rules: [{backendRefs: [{name: shop, port: 80}]}]
`))

// options say how an app is deployed.
type options struct {
	// kind is that of the workload, by default Deployment.
	kind                  string
	usesHelm, withoutWeir bool
}

// An app is a shop under load, whose versions can be made to fail.
type app struct {
	*framework.Fixture
	options
	// dir has the chart, and the files that make versions fail.
	dir string
}

// open deploys v1, starts the load, and applies what init prints.
func open(t *testing.T, namespace string, o options) *app {
	t.Helper()
	a := &app{Fixture: environment.NewFixture(t, namespace), options: o, dir: t.TempDir()}
	a.Timeout = 7 * time.Minute
	if a.kind == "" {
		a.kind = v1alpha1.KindDeployment
	}
	t.Cleanup(func() { // The fixture deletes only Deployments.
		_, _, _ = a.Kubectl(context.WithoutCancel(t.Context()), framework.Admin, "", "delete", "statefulsets", "--all", "--wait=false", "--namespace", namespace)
	})

	a.push("v1")
	a.awaitRollingUpdate()
	a.LoadGateway(rate)
	if a.withoutWeir {
		return a
	}

	var printed string
	a.Eventually("init to print its manifests", func(ctx context.Context) (err error) {
		a.Sample(15 * time.Second) // With a shorter history, it would measure too low a rate.
		printed, err = a.Printed(ctx, a.workload())
		return err
	})
	a.ApplyYAML(printed)
	a.Await("the first version", framework.InState(v1alpha1.ReasonStable))
	return a
}

func (a *app) workload() string { return strings.ToLower(a.kind) + "/" + framework.Name }

func (a *app) awaitRollingUpdate() {
	a.T.Helper()
	a.MustKubectl(framework.Admin, "", "rollout", "status", a.workload(), "--timeout", a.Timeout.String())
}

// push applies the manifests of a version.
func (a *app) push(version string) {
	a.T.Helper()
	var text strings.Builder
	a.Must(manifests.Execute(&text, map[string]string{"Kind": a.kind, "Version": version, "Host": a.Host(), "OutageFile": filepath.Join(a.dir, version)}))
	if !a.usesHelm {
		a.ApplyYAML(text.String())
		return
	}

	chart := filepath.Join(a.dir, "chart")
	a.Must(os.MkdirAll(filepath.Join(chart, "templates"), 0o700))
	a.Must(os.WriteFile(filepath.Join(chart, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o600))
	a.Must(os.WriteFile(filepath.Join(chart, "templates", "shop.yaml"), []byte(text.String()), 0o600))
	a.helm("upgrade", "--install", framework.Name, chart)
}

// helm runs the Helm that the Makefile names in HELM.
func (a *app) helm(args ...string) {
	a.T.Helper()
	args = append(args, "--namespace", a.Namespace, "--kubeconfig", a.Kubeconfig(framework.Admin))
	out, err := exec.CommandContext(a.T.Context(), os.Getenv("HELM"), args...).CombinedOutput()
	if err != nil {
		a.T.Fatalf("cannot run helm %s, which 'make test-incident' installs: %v: %s", args[0], err, out)
	}
}

// weir runs a command of the plugin for the app, and returns its output.
func (a *app) weir(command string) string {
	a.T.Helper()
	return a.Weir(0, framework.Admin, command, framework.Name)
}

// shipV2 makes v2 the stable version, without its steps.
func (a *app) shipV2() {
	a.T.Helper()
	a.push("v2")
	if a.withoutWeir {
		a.awaitRollingUpdate()
		return
	}
	a.weir("promote")
	a.Await("the promotion of v2", framework.Promoted(1))
}

// fail makes a version fail a share of its requests from now on. Each failure takes as long as latency.
func (a *app) fail(version string, share float64, latency string) {
	a.T.Helper()
	a.MarkFaulty(version)
	a.Must(os.WriteFile(filepath.Join(a.dir, version), fmt.Appendf(nil, "%g %s", share, latency), 0o600))
}

// lastAnswer returns when the latest request that a version has answered was due.
func (a *app) lastAnswer(version string) time.Time {
	a.T.Helper()
	last, _ := a.Log(framework.ViaGateway).Last(time.Now(), func(r load.Response) bool { return r.Version == version })
	return last.DueAt()
}

// awaitLastAnswer waits until a version has stopped answering, and returns lastAnswer.
func (a *app) awaitLastAnswer(version string) time.Time {
	a.T.Helper()
	var last time.Time
	a.AwaitTraffic(version+" to lose its traffic", func(context.Context) error {
		_, now := a.Sample(time.Second)
		last = a.lastAnswer(version)
		return framework.Expect(now.Sub(last) >= quietTime, "it has answered %s ago", now.Sub(last))
	})
	return last
}

// failedSince returns the number of failed requests that were due after a time.
func (a *app) failedSince(from time.Time) int {
	a.T.Helper()
	return a.Log(framework.ViaGateway).DueBetween(from, time.Now()).Bad().Total()
}

func isDegraded(r *v1alpha1.Rollout) bool {
	return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionDegraded)
}
