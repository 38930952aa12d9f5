package gitopsreal

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// These objects are a canary that was made by hand, with the names that Weir would use.
const (
	httpRoute = `
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web}
spec:
  rules:
    - matches: [{path: {type: PathPrefix, value: /old}}]
      backendRefs:
        - {group: "", kind: Service, name: web, port: 80, weight: 51}
        - {group: "", kind: Service, name: web-canary, port: 80, weight: 49}
`
	grpcRoute = `
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: web}
spec:
  rules:
    - backendRefs:
        - {group: "", kind: Service, name: web, port: 80, weight: 70}
        - {group: "", kind: Service, name: web-canary, port: 80, weight: 30}
`
	service = `
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web, pod-template-hash: aaaaa}
  ports: [{port: 80}]
`
)

// withDefaults is a Rollout to whose steps the API server adds defaults.
const withDefaults = `
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: web}
spec:
  workloadRef: {kind: Deployment, name: absent}
  steps: [{weight: 25, gates: {approvals: [{name: test}]}}]
`

// TestOtherObjects checks that Argo CD applies every change, after an upgrade from the settings of the last release.
func TestOtherObjects(t *testing.T) {
	needArgoCD(t)
	upgradeSettings(t)
	t.Parallel()
	for name, settings := range map[string]string{
		"recipe":       "{}",
		"default-diff": "metadata: {annotations: null}",
		"respect":      "{metadata: {annotations: null}, spec: {syncPolicy: {syncOptions: [RespectIgnoreDifferences=true]}}}",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t, "other-"+name)
			r.write("deploy/all.yaml", httpRoute+"---"+grpcRoute+"---"+service)
			r.deployWithArgoCD(merge(t, r.application(), settings))
			r.awaitText(httpRoute, "value: /old")
			for _, change := range []struct{ manifest, from, to string }{
				{httpRoute, "weight: 49", "weight: 0"},
				{httpRoute, "weight: 51", "weight: 100"},
				{httpRoute, "value: /old", "value: /new"},
				{grpcRoute, "weight: 30", "weight: 0"},
				{service, "hash: aaaaa", "hash: bbbbb"},
			} {
				r.edit("deploy/all.yaml", change.from, change.to)
				r.commit()
				r.awaitText(change.manifest, change.to)
			}
			for _, weight := range []string{"weight: 25", "weight: 35"} {
				r.write("deploy/rollout.yaml", replace(t, withDefaults, "weight: 25", weight))
				r.commit()
				r.awaitText(withDefaults, weight)
			}
		})
	}
}

// upgradeSettings installs the settings of the last release, and follows the upgrade notes. The result
// must equal a new installation.
func upgradeSettings(t *testing.T) {
	t.Helper()
	read := func() string {
		return kubectl(t, "", "get", "configmap", "argocd-cm", "-n", "argocd", "-o", "jsonpath={.data}")
	}
	want := read()
	previous, err := framework.Binary("previous/chart")
	framework.Must(t, err)
	for _, chart := range []string{previous, root + "charts/weir"} {
		kubectl(t, "", "patch", "configmap", "argocd-cm", "-n", "argocd", "--patch-file", filepath.Join(chart, "files", "argocd-cm.yaml"))
	}
	script, err := framework.ManualBlock("operate/upgrading.md", "for kind in Service")
	framework.Must(t, err)
	program, err := framework.Binary("sandbox-kubectl")
	framework.Must(t, err)
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", `kubectl() { "$0" "$@"; }; `+script, program)
	cmd.Env = []string{"KUBECONFIG=" + environment.Kubeconfig(framework.Admin), "HOME=" + t.TempDir()}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got := read(); got != want {
		t.Fatalf("argocd-cm is %s, want %s", got, want)
	}
}
