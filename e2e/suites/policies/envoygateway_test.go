package policies

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// securityPolicy is a format for a policy on the shop's route. It takes more fields of the reference.
const securityPolicy = `
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: SecurityPolicy
metadata: {name: login}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: ` + framework.Name + `, %s}]
  authorization: {defaultAction: Deny}
`

// translatorInput is a format that takes a namespace, the name of the shop, a route and a policy.
const translatorInput = `
gatewayClass: {metadata: {name: envoy}, spec: {controllerName: gateway.envoyproxy.io/gatewayclass-controller}}
gateways:
  - metadata: {name: sandbox, namespace: default}
    spec: {gatewayClassName: envoy, listeners: [{name: web, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}
namespaces: [{metadata: {name: default}}, {metadata: {name: %[1]s}}]
services:
  - {metadata: {namespace: %[1]s, name: %[2]s}, spec: {clusterIP: 192.0.2.1, ports: [{port: 80, protocol: TCP}]}}
  - {metadata: {namespace: %[1]s, name: %[2]s-canary}, spec: {clusterIP: 192.0.2.2, ports: [{port: 80, protocol: TCP}]}}
secrets: [{metadata: {name: envoy}}] # The client certificate of the proxies.
httpRoutes: [%[3]s]
securityPolicies: [%[4]s]
`

func envoyGatewayFile(t testing.TB, name string) string {
	t.Helper()
	program, err := framework.Binary("envoy-gateway/translate")
	framework.Must(t, err)
	return filepath.Join(filepath.Dir(program), name)
}

// unprotected returns the proxy routes that Envoy Gateway makes of a route without the stored policy's authorization.
func unprotected(f *framework.Fixture, route *gatewayv1.HTTPRoute) []string {
	f.T.Helper()
	route.Kind, route.Status = "HTTPRoute", gatewayv1.HTTPRouteStatus{}
	written, err := json.Marshal(route)
	f.Must(err)
	policy := strings.ReplaceAll(f.MustKubectl(framework.Admin, "", "get", "securitypolicy/login", "-o", "json"), "\n", "")
	translate := exec.CommandContext(f.T.Context(), envoyGatewayFile(f.T, "translate"))
	translate.Stdin, translate.Stderr = strings.NewReader(fmt.Sprintf(translatorInput, f.Namespace, framework.Name, written, policy)), os.Stderr
	out, err := translate.Output()
	f.Must(err)
	var routes []struct {
		Name        string
		Destination any
		Security    struct{ Authorization any }
	}
	if f.Must(json.Unmarshal(out, &routes)); len(routes) < len(route.Spec.Rules) {
		f.T.Fatalf("Envoy Gateway does not serve all rules of %s: %s", written, out)
	}
	var names []string
	for _, r := range routes {
		if r.Destination == nil {
			f.T.Errorf("Envoy Gateway has no backend for %s of %s", r.Name, written)
		}
		if r.Security.Authorization == nil {
			names = append(names, r.Name)
		}
	}
	return names
}

// TestEnvoyGateway installs Envoy Gateway's kinds of policy while Weir runs with the chart's roles.
func TestEnvoyGateway(t *testing.T) {
	crds, err := filepath.Glob(envoyGatewayFile(t, "crds/*policies.yaml"))
	framework.Must(t, err)
	_, _, err = environment.Kubectl(t.Context(), framework.Admin, "", "apply", "--server-side", "-f", strings.Join(crds, ","))
	framework.Must(t, err)
	environment.AwaitCRDs(t, framework.DefaultTimeout, "-f", strings.Join(crds, ","))
	for name, p := range plans() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			releaseWithPolicy(open(t, "envoy-"+name, p), p)
		})
	}
	t.Run("late", func(t *testing.T) {
		t.Parallel()
		addPolicyLate(open(t, "envoy-late", plans()["sessions"]))
	})
}

// releaseWithPolicy checks that every version of the route keeps the policy of its rule. A plan that copies rules
// is released only after the policy is attached to the whole route.
func releaseWithPolicy(f *framework.Fixture, p plan) {
	alwaysProtected := func(act func()) {
		versions, err := framework.Watch[*gatewayv1.HTTPRoute](f.T.Context(), f.Admin, &gatewayv1.HTTPRouteList{}, framework.Named(f.Key(framework.Name))...)
		f.Must(err)
		act()
		var generation int64
		for _, r := range append(versions.Stop(), route(f)) {
			if r.Generation == generation {
				continue
			}
			generation = r.Generation
			if names := unprotected(f, r); len(names) > 0 {
				framework.Unsafe(f.T, "%v lack the policy in %+v", names, r.Spec.Rules)
			}
		}
	}
	f.ApplyYAML(fmt.Sprintf(securityPolicy, "sectionName: admin"))
	alwaysProtected(func() {
		if f.Push("v2", nil); p.copiesRules {
			expectNoRelease(f, "SecurityPolicy/login", `"admin"`)
		} else {
			promote(f)
		}
	})
	if p.copiesRules {
		if out := f.Weir(3, framework.Admin, "check", framework.Name); !strings.Contains(out, "SecurityPolicy/login") {
			f.T.Errorf("check does not name the policy:\n%s", out)
		}
		alwaysProtected(func() {
			f.ApplyYAML(fmt.Sprintf(securityPolicy, ""))
			promote(f)
		})
	}
	for _, note := range f.Events("LessSafe") {
		if strings.Contains(note, "may not list") {
			f.T.Errorf("the chart lacks a right: %s", note)
		}
	}
}

// addPolicyLate checks that a policy counts from when it names a copied rule, whichever of the two has changed.
func addPolicyLate(f *framework.Fixture) {
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	copied := route(f)
	f.ApplyYAML(fmt.Sprintf(securityPolicy, "sectionName: admin"))
	expectWithdrawal(f, "SecurityPolicy/login")
	if before, after := unprotected(f, copied), unprotected(f, route(f)); len(before) == 0 || len(after) > 0 {
		framework.Unsafe(f.T, "the policy was missing on %v, and is missing on %v", before, after)
	}

	f.ApplyYAML(fmt.Sprintf(securityPolicy, "sectionName: staff"))
	f.Await("the first step again", framework.AtStep(0))
	nameRule(f, "staff")
	expectWithdrawal(f, "SecurityPolicy/login", `"staff"`)
	f.Weir(0, framework.Admin, "abort", framework.Name)
	f.Await("the rollback", framework.InStage(v1alpha1.StageAborted))
	f.TrafficRestored()
	f.NoneFailed()
}
